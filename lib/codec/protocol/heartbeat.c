/*
 * Encodes, decodes and authenticates the frames of hbmon's heartbeat protocol, and derives the
 * secret key of each sender from the monitor's key.
 *
 * Every heartbeat carries the sender's name, which has two benefits. A monitor that has just
 * started can derive the sender's key and verify the first heartbeat that it gets. Also, a response
 * is never longer than its request, which prevents traffic amplification attacks.
 */
#include "codec/protocol/heartbeat.h"

#include <errno.h>

#include "base/assert.h"
#include "base/version.h"
#include "codec/hash/xxh.h"
#include "codec/hex.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	VERSION = 2, /* also covers the records that monitors share */
	VERSION_AT = 2,
	SIZE_AT = 46,
	FIELD_NAME = 1,
	FIELD_STATUS = 2,
	FIELD_OUTPUT = 3,
	FIELD_VIEWS = 4,
	FIELD_TOKEN = 5,
	TOKEN_BYTES = 8,
	VIEW_BYTES = 14, /* excluding the name */
	FIELD_HEAD_BYTES = 4,
	FIELDS_BYTES_MAX = HEARTBEAT_BYTES_MAX - HEARTBEAT_HEAD_BYTES - HEARTBEAT_MAC_BYTES
};

static_assert((int)HEARTBEAT_NAME_BYTES + 1 + (int)HEARTBEAT_OUTPUT_BYTES +
			      3 * (int)FIELD_HEAD_BYTES <=
		      (int)FIELDS_BYTES_MAX,
	      "all fields have room");

bool heartbeat_name_is_valid(struct span name)
{
	if (name.len == 0 || name.len > HEARTBEAT_NAME_BYTES)
		return false;
	for (size_t i = 0; i < name.len; i++)
		if (name.data[i] <= ' ' || name.data[i] > '~')
			return false;
	return true;
}

void heartbeat_key(struct hmac *hmac, struct span name, uint8_t key[static HMAC_BYTES])
{
	hmac_add(hmac, SPAN_LITERAL("hbmon sender "));
	hmac_add(hmac, name);
	hmac_end(hmac, key);
}

void heartbeat_observer_key(struct hmac *hmac, struct span name, uint8_t key[static HMAC_BYTES])
{
	hmac_add(hmac, SPAN_LITERAL("hbmon observer "));
	hmac_add(hmac, name);
	hmac_end(hmac, key);
}

uint16_t heartbeat_key_number(struct hmac *hmac)
{
	uint8_t sum[HMAC_BYTES];

	if (hmac == NULL)
		return 0;
	hmac_add(hmac, SPAN_LITERAL("hbmon key number"));
	hmac_end(hmac, sum);
	return (uint16_t)(1 + (sum[0] << 8 | sum[1]) % UINT16_MAX);
}

size_t heartbeat_key_write(struct span name, const uint8_t key[static HMAC_BYTES],
			   char text[static HEARTBEAT_KEY_TEXT_BYTES])
{
	assert(heartbeat_name_is_valid(name));
	memcpy(text, name.data, name.len);
	text[name.len] = '\t';
	hex_encode(span_of(key, HMAC_BYTES), text + name.len + 1);
	return name.len + 1 + (size_t)2 * HMAC_BYTES;
}

bool heartbeat_key_read(struct span text, struct span *name, uint8_t key[static HMAC_BYTES])
{
	struct span rest = text, first;

	if (!span_cut(&rest, '\t', &first) || !heartbeat_name_is_valid(first) ||
	    rest.len != (size_t)2 * HMAC_BYTES || hex_decode(rest, key) < 0)
		return false;
	*name = first;
	return true;
}

/* Compute the MAC of bytes, or zeros if hmac is NULL. */
static void compute_mac(struct hmac *hmac, struct span bytes, uint8_t mac[static HMAC_BYTES])
{
	memset(mac, 0, HMAC_BYTES);
	if (hmac == NULL)
		return;
	hmac_add(hmac, bytes);
	hmac_end(hmac, mac);
}

static void put_field(struct wire_writer *w, uint16_t type, struct span bytes)
{
	wire_put_u16(w, type);
	wire_put_u16(w, (uint16_t)bytes.len);
	wire_put_raw(w, bytes);
}

static void put_token(struct wire_writer *w, uint64_t token)
{
	wire_put_u16(w, FIELD_TOKEN);
	wire_put_u16(w, TOKEN_BYTES);
	wire_put_u64(w, token);
}

/* Return whether a message reports the exit status of a command. */
static bool has_status(const struct heartbeat *h)
{
	if (h->type == HEARTBEAT_PONG)
		return (h->flags & HEARTBEAT_START_FAILED) != 0;
	return h->type == HEARTBEAT_EXIT || h->type == HEARTBEAT_JOB_END;
}

/* Write the fields that follow the header: the sender's name, and those that the type calls for. */
static void put_fields(struct wire_writer *w, const struct heartbeat *h)
{
	bool is_job = h->type == HEARTBEAT_JOB_BEGIN || h->type == HEARTBEAT_JOB_END;

	put_field(w, FIELD_NAME, h->name);
	if (has_status(h))
		put_field(w, FIELD_STATUS, span_of(&h->status, 1));
	if (h->type == HEARTBEAT_PONG && h->token != 0)
		put_token(w, h->token); /* the fencing token of the sender's lock */
	if (h->views.len > 0)
		put_field(w, FIELD_VIEWS, h->views); /* between monitors: their views of senders */
	/* This field carries the payload of a message between monitors, or a job's last output. */
	if (h->type == HEARTBEAT_RELAY || h->type == HEARTBEAT_SHARED ||
	    (is_job && h->output.len > 0))
		put_field(w, FIELD_OUTPUT, h->output);
}

size_t heartbeat_sign(const struct heartbeat *h, struct hmac *hmac,
		      uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	struct wire_writer w = wire_writer(frame, HEARTBEAT_BYTES_MAX);
	uint8_t mac[HMAC_BYTES];
	size_t fields_size;

	assert(heartbeat_name_is_valid(h->name));
	assert(h->output.len <= HEARTBEAT_OUTPUT_BYTES);
	assert(h->views.len <= HEARTBEAT_VIEWS_BYTES);
	assert(h->views.len == 0 || h->output.len == 0);
	wire_put_raw(&w, SPAN_LITERAL("HB"));
	wire_put_u8(&w, VERSION);
	wire_put_u8(&w, (uint8_t)h->type);
	wire_put_u16(&w, h->flags);
	wire_put_u16(&w, heartbeat_key_number(hmac));
	wire_put_u64(&w, xxh3(h->name, 0));
	wire_put_u64(&w, h->incarnation);
	wire_put_u64(&w, h->number);
	wire_put_u64(&w, h->sent_us);
	wire_put_u32(&w, h->interval_us);
	wire_put_u32(&w, 0); /* two zero bytes, and a placeholder for the size of the fields */
	put_fields(&w, h);
	/* Fill in the placeholder, and then append the MAC of everything so far. */
	fields_size = w.used - HEARTBEAT_HEAD_BYTES;
	frame[SIZE_AT] = (uint8_t)(fields_size >> 8);
	frame[SIZE_AT + 1] = (uint8_t)fields_size;
	compute_mac(hmac, span_of(frame, w.used), mac);
	wire_put_raw(&w, span_of(mac, HEARTBEAT_MAC_BYTES));
	assert(wire_end(&w) == 0);
	return w.used;
}

size_t heartbeat_size(struct span head)
{
	struct wire w = wire_reader(head);
	size_t fields;

	if (head.len < HEARTBEAT_HEAD_BYTES || !span_starts(head, SPAN_LITERAL("HB")))
		return 0;
	(void)wire_raw(&w, SIZE_AT);
	fields = wire_u16(&w);
	return fields > FIELDS_BYTES_MAX ? 0 : HEARTBEAT_HEAD_BYTES + fields + HEARTBEAT_MAC_BYTES;
}

int heartbeat_check_version(struct span frame, struct err *err)
{
	if (frame.len <= VERSION_AT || !span_starts(frame, SPAN_LITERAL("HB")))
		return 0;
	return version_check("heartbeat", (uint8_t)frame.data[VERSION_AT], VERSION, err);
}

static uint64_t read_token(struct span bytes)
{
	struct wire w = wire_reader(bytes);

	return wire_u64(&w);
}

/* Decode the fields. Unknown ones are skipped, for compatibility with later versions. */
static int read_fields(struct heartbeat *h, struct span fields)
{
	struct wire w = wire_reader(fields);

	while (wire_done(&w) < 0 && wire_error(&w) == 0) { /* while valid bytes remain */
		uint16_t type = wire_u16(&w);
		struct span bytes = wire_raw(&w, wire_u16(&w));

		if (type == FIELD_NAME)
			h->name = bytes;
		else if (type == FIELD_STATUS && bytes.len == 1)
			h->status = (uint8_t)bytes.data[0];
		else if (type == FIELD_OUTPUT && bytes.len <= HEARTBEAT_OUTPUT_BYTES)
			h->output = bytes;
		else if (type == FIELD_VIEWS && bytes.len <= HEARTBEAT_VIEWS_BYTES)
			h->views = bytes;
		else if (type == FIELD_TOKEN && bytes.len == TOKEN_BYTES)
			h->token = read_token(bytes);
	}
	return wire_error(&w);
}

int heartbeat_read(struct heartbeat *out, struct span frame)
{
	struct heartbeat h = { .status = 0 };
	struct wire w = wire_reader(frame);
	struct span fields;
	uint64_t name_hash;
	uint8_t type;

	if (heartbeat_size(frame) != frame.len || frame.len == 0)
		return -EBADMSG; /* heartbeat_size returns 0 for an invalid header */
	if (frame.data[VERSION_AT] != VERSION)
		return -EBADMSG;
	(void)wire_raw(&w, 3); /* "HB" and the version */
	type = wire_u8(&w);
	h.flags = wire_u16(&w);
	h.key_number = wire_u16(&w);
	name_hash = wire_u64(&w);
	h.type = (enum heartbeat_type)type;
	h.incarnation = wire_u64(&w);
	h.number = wire_u64(&w);
	h.sent_us = wire_u64(&w);
	h.interval_us = wire_u32(&w);
	(void)wire_u16(&w); /* zero */
	fields = wire_raw(&w, wire_u16(&w));
	if (wire_error(&w) < 0 || read_fields(&h, fields) < 0)
		return -EBADMSG;
	if (type < HEARTBEAT_BEAT || type > HEARTBEAT_SHARED)
		return -EBADMSG; /* an unknown type */
	if (h.output.len > 0 && h.views.len > 0)
		return -EBADMSG; /* no message has both */
	if (!heartbeat_name_is_valid(h.name) || xxh3(h.name, 0) != name_hash)
		return -EBADMSG;
	*out = h;
	return 0;
}

bool heartbeat_verify(struct hmac *hmac, struct span frame)
{
	size_t size = frame.len - HEARTBEAT_MAC_BYTES;
	uint8_t mac[HMAC_BYTES];

	assert(frame.len > HEARTBEAT_MAC_BYTES);
	compute_mac(hmac, span_of(frame.data, size), mac);
	return hmac_equal(mac, (const uint8_t *)frame.data + size, HEARTBEAT_MAC_BYTES);
}

bool heartbeat_view_add(struct buf *views, const struct heartbeat_view *v)
{
	uint8_t bytes[VIEW_BYTES + HEARTBEAT_NAME_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	wire_put_u8(&w, v->view);
	wire_put_u32(&w, v->silent_ms);
	wire_put_u64(&w, v->incarnation);
	wire_put_u8(&w, (uint8_t)v->name.len);
	wire_put_raw(&w, v->name);
	assert(wire_end(&w) == 0);
	if (views->size + w.used > HEARTBEAT_VIEWS_BYTES)
		return false;
	buf_add(views, span_of(bytes, w.used));
	return true;
}

bool heartbeat_view_next(struct span *views, struct heartbeat_view *out)
{
	struct wire w = wire_reader(*views);
	struct heartbeat_view v;

	v.view = wire_u8(&w);
	v.silent_ms = wire_u32(&w);
	v.incarnation = wire_u64(&w);
	v.name = wire_raw(&w, wire_u8(&w));
	if (wire_error(&w) < 0 || !heartbeat_name_is_valid(v.name))
		return false;
	*views = span_from(*views, VIEW_BYTES + v.name.len);
	*out = v;
	return true;
}

bool heartbeat_window_add(struct heartbeat_window *w, uint64_t number)
{
	uint64_t ahead = number - w->highest, behind = w->highest - number;

	if (number > w->highest) {
		w->seen = (ahead < 64 ? w->seen << ahead : 0) | 1;
		w->highest = number;
		return true;
	}
	if (behind >= 64 || (w->seen >> behind & 1) != 0)
		return false;
	w->seen |= (uint64_t)1 << behind;
	return true;
}
