/*
 * Encodes and decodes the messages between a `once step` command in a script and the `once` process
 * that runs the script.
 *
 * Each message carries a protocol version, because a script may upgrade holdfast itself. Its later
 * steps then run a newer `once` than the process that they talk to.
 */
#include "codec/protocol/step_message.h"

#include <errno.h>

#include "base/array.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	LENGTH_BYTES = 4
};

bool step_name_is_valid(struct span name)
{
	for (size_t i = 0; i < name.len; i++)
		if ((unsigned char)name.data[i] < ' ' || name.data[i] == '/')
			return false;
	return name.len > 0;
}

int step_message_encode(const struct step_message *m, struct buf *out)
{
	const struct span texts[] = { m->name,      m->program, m->text,  m->value,    m->log,
				      m->directory, m->key,     m->group, m->variables };
	size_t start = out->size;
	struct wire_writer w = wire_buf(out), length_writer;

	wire_put_u32(&w, 0); /* the length, which is filled in at the end */
	wire_put_u8(&w, STEP_VERSION);
	wire_put_u8(&w, (uint8_t)m->type);
	wire_put_u8(&w, m->code);
	wire_put_u32(&w, m->flags);
	wire_put_u64(&w, m->token);
	wire_put_u64(&w, m->print);
	wire_put_u64(&w, m->attempt);
	wire_put_u64(&w, m->time_ms);
	wire_put_u64(&w, m->grace_ms);
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
		wire_put_bytes(&w, texts[i]);
	if (wire_end(&w) < 0 || out->size - start > STEP_MESSAGE_BYTES)
		return -EMSGSIZE;
	length_writer = wire_writer(out->data + start, LENGTH_BYTES);
	wire_put_u32(&length_writer, (uint32_t)(out->size - start - LENGTH_BYTES));
	return 0;
}

int step_message_decode(struct span *input, struct step_message *m)
{
	struct span *const texts[] = { &m->name,      &m->program, &m->text,  &m->value,    &m->log,
				       &m->directory, &m->key,     &m->group, &m->variables };
	struct wire w = wire_reader(*input);
	size_t size = wire_u32(&w);

	if (size > STEP_MESSAGE_BYTES - LENGTH_BYTES)
		return -EBADMSG;
	if (input->len < LENGTH_BYTES + size)
		return -EAGAIN;
	if (size == 0)
		return -EBADMSG; /* not even a version */
	w = wire_reader(wire_raw(&w, size));
	m->version = wire_u8(&w);
	if (m->version != STEP_VERSION)
		return -EPROTONOSUPPORT;
	m->type = wire_u8(&w);
	m->code = wire_u8(&w);
	m->flags = wire_u32(&w);
	m->token = wire_u64(&w);
	m->print = wire_u64(&w);
	m->attempt = wire_u64(&w);
	m->time_ms = wire_u64(&w);
	m->grace_ms = wire_u64(&w);
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
		*texts[i] = wire_bytes(&w, STEP_MESSAGE_BYTES);
	if (wire_done(&w) < 0 || m->type > STEP_RESULT) /* STEP_RESULT is the last type */
		return -EBADMSG;
	*input = span_from(*input, LENGTH_BYTES + size);
	return 0;
}
