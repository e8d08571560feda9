/*
 * Encodes, decodes and validates the frames of rpc's wire protocol.
 *
 * Frames are encoded with codec/wire: integers are big-endian, and strings are length-prefixed.
 */
#include "codec/protocol/call.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	/* three strings with their lengths, and the retention period */
	HELLO_BYTES_MAX =
		CALL_SCOPE_BYTES + CALL_SERVER_ID_BYTES + CALL_CALLER_BYTES_MAX + 3 * 4 + 8
};

/* Return the largest payload, in bytes, that a frame of this type may have. */
static size_t payload_max(enum call_type type)
{
	switch (type) {
	case CALL_START:
	case CALL_SUBMIT:
		return CALL_START_BYTES_MAX;
	case CALL_JOB_REQUEST:
	case CALL_JOB:
		return CALL_JOB_BYTES_MAX;
	case CALL_INPUT:
	case CALL_OUTPUT:
	case CALL_ERRORS:
		return CALL_DATA_BYTES_MAX;
	case CALL_REFUSED: /* two texts, a length, and room for the other small fields */
		return 2 * CALL_REASON_BYTES_MAX + 4 + CALL_HEAD_BYTES;
	case CALL_HELLO:
		return HELLO_BYTES_MAX;
	case CALL_INPUT_END:
	case CALL_CANCEL:
	case CALL_CREDIT:
	case CALL_END:
	case CALL_TYPES:
		break;
	}
	return CALL_HEAD_BYTES; /* these payloads are no larger than a header */
}

static bool is_known_type(uint8_t type)
{
	return type != 0 && type < CALL_TYPES;
}

int64_t call_read(struct span bytes, struct call_frame *out)
{
	struct wire w = wire_reader(bytes);
	uint8_t type = wire_u8(&w);
	uint32_t size;

	if (bytes.len < CALL_HEAD_BYTES) {
		/* The header is incomplete, but its first byte can be rejected already. */
		if (bytes.len > 0 && !is_known_type(type))
			return -EBADMSG;
		return 0;
	}
	*out = (struct call_frame){ .type = type, .call = wire_u32(&w) };
	size = wire_u32(&w);
	if (!is_known_type(type) || size > payload_max(out->type))
		return -EBADMSG;
	if (bytes.len - CALL_HEAD_BYTES < size)
		return 0;
	out->payload = wire_raw(&w, size);
	return (int64_t)CALL_HEAD_BYTES + size;
}

static void put_head(struct wire_writer *w, enum call_type type, uint32_t call, size_t size)
{
	wire_put_u8(w, (uint8_t)type);
	wire_put_u32(w, call);
	wire_put_u32(w, (uint32_t)size);
}

/* Commit a frame. The only possible error is an overflow, which the buffer records itself. */
static void finish_frame(struct wire_writer *w)
{
	if (wire_end(w) < 0)
		return;
}

void call_write(struct buf *out, enum call_type type, uint32_t call, struct span payload)
{
	struct wire_writer w = wire_buf(out);

	put_head(&w, type, call, payload.len);
	wire_put_raw(&w, payload);
	finish_frame(&w);
}

/*
 * --- START: repeat flag, timeout, method, key, argument count, NUL-terminated arguments, and the
 * input hash unless it is 0. SUBMIT has one more flag before these.
 */

/* Return the total size of the arguments, including their NULs. */
static size_t size_of(const struct call_start *start, const char *const *arguments)
{
	size_t size = 0;

	for (uint32_t i = 0; i < start->count; i++)
		size += strlen(arguments[i]) + 1;
	return size;
}

int call_start_validate(const struct call_start *start, const char *const *arguments,
			struct err *err)
{
	static const char hint[] = "pass them on standard input";

	if (start->method.len > CALL_METHOD_BYTES_MAX)
		return err_set(err, -E2BIG, "the method name is longer than 96 bytes");
	if (start->count > CALL_ARGUMENTS_MAX)
		return err_set_hinted(err, -E2BIG, "more than 65536 arguments", "%s", hint);
	if (size_of(start, arguments) > CALL_START_BYTES_MAX - CALL_REASON_BYTES_MAX)
		return err_set_hinted(err, -E2BIG, "the arguments exceed 3 MiB", "%s", hint);
	return 0;
}

uint64_t call_input_hash(struct span input)
{
	return input.len == 0 ? 0 : xxh3(input, 0) | 1;
}

/* The first byte of START. */
enum {
	START_FIRST,
	START_REPEATED,
	START_LOOKUP
};

void call_write_start(struct buf *out, uint32_t call, const struct call_start *start,
		      const char *const *arguments)
{
	struct wire_writer w = wire_buf(out);
	/* Mode, timeout, method and key with their lengths, and count and size of the arguments. */
	size_t fields_size = 1 + 8 + 4 + start->method.len + 4 + start->key.len + 4 + 4;
	size_t arguments_size = size_of(start, arguments);

	fields_size += start->input_hash != 0 ? 8 : 0; /* a hash of 0 is omitted */
	if (start->is_detached) { /* a job: SUBMIT is one flag followed by the fields of START */
		put_head(&w, CALL_SUBMIT, call, 1 + fields_size + arguments_size);
		wire_put_bool(&w, start->is_key_generated);
	} else {
		put_head(&w, CALL_START, call, fields_size + arguments_size);
	}
	if (start->is_lookup) /* only fetch the stored result */
		wire_put_u8(&w, START_LOOKUP);
	else if (start->is_repeated) /* a retry; an earlier attempt may have started the command */
		wire_put_u8(&w, START_REPEATED);
	else
		wire_put_u8(&w, START_FIRST);
	wire_put_u64(&w, start->timeout_ms);
	wire_put_bytes(&w, start->method);
	wire_put_bytes(&w, start->key);
	wire_put_u32(&w, start->count);
	wire_put_u32(&w, (uint32_t)arguments_size);
	for (uint32_t i = 0; i < start->count; i++)
		wire_put_raw(&w, span_of(arguments[i], strlen(arguments[i]) + 1));
	if (start->input_hash != 0)
		wire_put_u64(&w, start->input_hash);
	finish_frame(&w);
}

struct span call_argument(struct span *rest)
{
	struct span argument = span_of(rest->data, span_find(*rest, '\0'));

	*rest = span_from(*rest, argument.len + 1);
	return argument;
}

/* Return whether the last argument ends with a NUL. nul_count is the number of all NULs. */
static bool is_terminated(const struct span *arguments, uint32_t nul_count)
{
	if (nul_count == 0)
		return arguments->len == 0;
	return arguments->len != 0 && arguments->data[arguments->len - 1] == '\0';
}

int call_read_start(struct span payload, struct call_start *out)
{
	struct wire w = wire_reader(payload);
	uint8_t mode = wire_u8(&w);
	uint32_t nul_count = 0;

	*out = (struct call_start){ .is_repeated = mode == START_REPEATED,
				    .is_lookup = mode == START_LOOKUP };
	out->timeout_ms = wire_u64(&w);
	out->method = wire_bytes(&w, CALL_METHOD_BYTES_MAX);
	out->key = wire_bytes(&w, CALL_KEY_BYTES_MAX);
	if (mode > START_LOOKUP)
		wire_fail(&w); /* an unknown mode */
	else if (mode == START_LOOKUP && out->key.len == 0)
		wire_fail(&w); /* a lookup needs a key */
	out->count = wire_u32(&w);
	out->arguments = wire_bytes(&w, CALL_START_BYTES_MAX);
	/* wire_done fails if bytes remain. They are the optional input hash, which is never 0. */
	if (wire_error(&w) == 0 && wire_done(&w) < 0) {
		out->input_hash = wire_u64(&w);
		if (out->input_hash == 0)
			wire_fail(&w);
	}
	/* Each argument ends with a NUL, so their number must be the declared count. */
	for (size_t i = 0; wire_error(&w) == 0 && i < out->arguments.len; i++)
		if (out->arguments.data[i] == '\0')
			nul_count++;
	if (nul_count != out->count || nul_count > CALL_ARGUMENTS_MAX ||
	    !is_terminated(&out->arguments, nul_count))
		wire_fail(&w);
	return wire_done(&w);
}

int call_read_submit(struct span payload, struct call_start *out)
{
	struct wire w = wire_reader(payload);
	bool is_key_generated = wire_bool(&w);

	if (wire_error(&w) < 0 || call_read_start(span_from(payload, 1), out) < 0 || out->is_lookup)
		return -EBADMSG;
	out->is_detached = true;
	out->is_key_generated = is_key_generated;
	return 0;
}

/* --- CREDIT, END and REFUSED. */

void call_write_credit(struct buf *out, uint32_t call, unsigned stream, uint32_t bytes)
{
	struct wire_writer w = wire_buf(out);

	put_head(&w, CALL_CREDIT, call, 5);
	wire_put_u8(&w, (uint8_t)stream);
	wire_put_u32(&w, bytes);
	finish_frame(&w);
}

int call_read_credit(struct span payload, unsigned *stream_out, uint32_t *bytes_out)
{
	struct wire w = wire_reader(payload);

	*stream_out = wire_u8(&w);
	*bytes_out = wire_u32(&w);
	if (*stream_out > 2)
		wire_fail(&w);
	return wire_done(&w);
}

static void put_end(struct wire_writer *w, const struct call_end *e)
{
	wire_put_u8(w, e->code);
	wire_put_bool(w, e->is_late);
	wire_put_bool(w, e->is_replayed);
	wire_put_bool(w, e->is_cut);
	wire_put_bool(w, e->is_flooded);
}

static void get_end(struct wire *w, struct call_end *out)
{
	out->code = wire_u8(w);
	out->is_late = wire_bool(w);
	out->is_replayed = wire_bool(w);
	out->is_cut = wire_bool(w);
	out->is_flooded = wire_bool(w);
}

void call_write_end(struct buf *out, uint32_t call, const struct call_end *e)
{
	struct wire_writer w = wire_buf(out);

	put_head(&w, CALL_END, call, 5);
	put_end(&w, e);
	finish_frame(&w);
}

int call_read_end(struct span payload, struct call_end *out)
{
	struct wire w = wire_reader(payload);

	get_end(&w, out);
	return wire_done(&w);
}

static const char *text_of(enum call_refusal why)
{
#define CALL_REFUSAL_CASE(name, number, text) \
	case name: \
		return text;
	switch (why) {
		CALL_REFUSALS(CALL_REFUSAL_CASE)
	}
#undef CALL_REFUSAL_CASE
	return "refused";
}

void call_explain_refusal(const struct call_refused *refused, struct err *out)
{
	char again[32] = "";

	if (refused->retry_ms > 0)
		(void)snprintf(again, sizeof(again), "; retry in %u ms", refused->retry_ms);
	(void)err_set(out, 0, "%s%s%.*s%s", text_of(refused->why),
		      refused->text.len > 0 ? ": " : "", (int)refused->text.len, refused->text.data,
		      again);
	if (refused->hint.len > 0)
		(void)err_hint(out, 0, "%.*s", (int)refused->hint.len, refused->hint.data);
}

void call_write_hello(struct buf *out, const struct call_hello *hello)
{
	uint8_t payload[HELLO_BYTES_MAX];
	struct wire_writer w = wire_writer(payload, sizeof(payload));

	wire_put_bytes(&w, span_of(hello->scope, sizeof(hello->scope)));
	wire_put_bytes(&w, span_of(hello->server_id, sizeof(hello->server_id)));
	wire_put_u64(&w, hello->retention_ms);
	wire_put_bytes(&w, span_str(hello->caller));
	call_write(out, CALL_HELLO, 0, span_of(payload, w.used));
}

int call_read_hello(struct span payload, struct call_hello *out)
{
	struct wire w = wire_reader(payload);
	struct span scope = wire_bytes(&w, CALL_SCOPE_BYTES);
	struct span server_id = wire_bytes(&w, CALL_SERVER_ID_BYTES);
	uint64_t retention_ms = wire_u64(&w);
	struct span caller = wire_bytes(&w, CALL_CALLER_BYTES_MAX);

	if (wire_done(&w) < 0 || scope.len != CALL_SCOPE_BYTES ||
	    server_id.len != CALL_SERVER_ID_BYTES)
		return -EBADMSG;
	*out = (struct call_hello){ .retention_ms = retention_ms };
	memcpy(out->scope, scope.data, scope.len);
	memcpy(out->server_id, server_id.data, server_id.len);
	memcpy(out->caller, caller.data, caller.len);
	return 0;
}

void call_write_refused(struct buf *out, uint32_t call, const struct call_refused *refused)
{
	struct wire_writer w = wire_buf(out);
	struct span text = refused->text, hint = refused->hint;

	if (text.len > CALL_REASON_BYTES_MAX)
		text.len = CALL_REASON_BYTES_MAX;
	if (hint.len > CALL_REASON_BYTES_MAX)
		hint.len = CALL_REASON_BYTES_MAX;
	/* The reason code, the retry time, and each text with its length. The hint is optional. */
	put_head(&w, CALL_REFUSED, call, 1 + 4 + 4 + text.len + (hint.len > 0 ? 4 + hint.len : 0));
	wire_put_u8(&w, (uint8_t)refused->why);
	wire_put_u32(&w, refused->retry_ms);
	wire_put_bytes(&w, text);
	if (hint.len > 0)
		wire_put_bytes(&w, hint);
	finish_frame(&w);
}

int call_read_refused(struct span payload, struct call_refused *out)
{
	struct wire w = wire_reader(payload);

	out->why = wire_u8(&w);
	out->retry_ms = wire_u32(&w);
	out->text = wire_bytes(&w, CALL_REASON_BYTES_MAX);
	/*
	 * A hint follows only if bytes remain after the reason code, the retry time and the text.
	 */
	out->hint = payload.len > 1 + 4 + 4 + out->text.len ? wire_bytes(&w, CALL_REASON_BYTES_MAX)
							    : SPAN_LITERAL("");
	return wire_done(&w);
}

/* --- JOB_REQUEST and JOB. */

void call_write_job_request(struct buf *out, uint32_t call, const struct call_job_request *request)
{
	struct wire_writer w = wire_buf(out);

	put_head(&w, CALL_JOB_REQUEST, call, 1 + 4 + request->id.len + 8);
	wire_put_u8(&w, (uint8_t)request->action);
	wire_put_bytes(&w, request->id);
	wire_put_u64(&w, request->bytes);
	finish_frame(&w);
}

int call_read_job_request(struct span payload, struct call_job_request *out)
{
	struct wire w = wire_reader(payload);

	out->action = wire_u8(&w);
	out->id = wire_bytes(&w, CALL_JOB_ID_BYTES_MAX);
	out->bytes = wire_u64(&w);
	if (out->action < CALL_JOB_LIST || out->action > CALL_JOB_RESOLVE)
		wire_fail(&w);
	return wire_done(&w);
}

void call_write_job(struct buf *out, uint32_t call, const struct call_job *job)
{
	struct wire_writer w = wire_buf(out);
	size_t texts_size = job->id.len + job->method.len + job->caller.len + job->reason.len +
			    job->delivery.len + job->event.len + job->arguments.len;

	/*
	 * Seven texts with their lengths, state and refusal, the five bytes of put_end, and six
	 * numbers.
	 */
	put_head(&w, CALL_JOB, call, 7 * 4 + texts_size + 2 + 5 + 6 * 8);
	wire_put_bytes(&w, job->id);
	wire_put_bytes(&w, job->method);
	wire_put_bytes(&w, job->caller);
	wire_put_bytes(&w, job->reason);
	wire_put_bytes(&w, job->delivery);
	wire_put_bytes(&w, job->event);
	wire_put_bytes(&w, job->arguments);
	wire_put_u8(&w, (uint8_t)job->state);
	wire_put_u8(&w, (uint8_t)job->refusal);
	put_end(&w, &job->end);
	wire_put_u64(&w, job->submitted_ms);
	wire_put_u64(&w, job->started_ms);
	wire_put_u64(&w, job->ended_ms);
	wire_put_u64(&w, job->output_bytes);
	wire_put_u64(&w, job->dropped_bytes);
	wire_put_u64(&w, job->offset);
	finish_frame(&w);
}

int call_read_job(struct span payload, struct call_job *out)
{
	struct wire w = wire_reader(payload);

	out->id = wire_bytes(&w, CALL_JOB_ID_BYTES_MAX);
	out->method = wire_bytes(&w, CALL_METHOD_BYTES_MAX);
	out->caller = wire_bytes(&w, CALL_REASON_BYTES_MAX);
	out->reason = wire_bytes(&w, CALL_REASON_BYTES_MAX);
	out->delivery = wire_bytes(&w, CALL_KEY_BYTES_MAX);
	out->event = wire_bytes(&w, CALL_REASON_BYTES_MAX);
	out->arguments = wire_bytes(&w, CALL_JOB_BYTES_MAX);
	out->state = wire_u8(&w);
	out->refusal = wire_u8(&w);
	get_end(&w, &out->end);
	out->submitted_ms = wire_u64(&w);
	out->started_ms = wire_u64(&w);
	out->ended_ms = wire_u64(&w);
	out->output_bytes = wire_u64(&w);
	out->dropped_bytes = wire_u64(&w);
	out->offset = wire_u64(&w);
	if (out->id.len == 0 || out->state < CALL_JOB_QUEUED || out->state > CALL_JOB_UNKNOWN)
		wire_fail(&w);
	return wire_done(&w);
}
