/*
 * Encodes and decodes the two disk formats of a job: its record in the server's database, and the
 * result in its output file.
 *
 * All integers are big-endian, and texts have a 32-bit length; see codec/wire.h.
 */
#include "bin/rpc/job/stored_job.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "codec/crc/crc.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	VERSION = 1,
	CHECKED_BYTES = JOB_RESULT_BYTES - 4
};

const char *job_state_name(enum call_job_state state)
{
	static const char *const names[] = {
		[CALL_JOB_QUEUED] = "queued",   [CALL_JOB_RUNNING] = "running",
		[CALL_JOB_EXITED] = "exited",   [CALL_JOB_CANCELED] = "canceled",
		[CALL_JOB_REFUSED] = "refused", [CALL_JOB_UNKNOWN] = "unknown",
	};

	return state >= CALL_JOB_QUEUED && state <= CALL_JOB_UNKNOWN ? names[state] : "unknown";
}

bool job_state_is_final(enum call_job_state state)
{
	return state > CALL_JOB_RUNNING;
}

bool job_id_is_valid(struct span id)
{
	for (size_t i = 0; i < id.len; i++)
		if (id.data[i] == '\0' || strchr("0123456789abcdef", id.data[i]) == NULL)
			return false;
	return id.len == JOB_ID_BYTES;
}

/* Read a text without NUL bytes into a zeroed array of `size` bytes. */
static void get_text(struct wire *w, char *out, size_t size)
{
	struct span text = wire_bytes(w, size - 1);

	if (text.len == 0)
		return;
	if (memchr(text.data, '\0', text.len) != NULL)
		wire_fail(w);
	memcpy(out, text.data, text.len);
}

static void put_result(struct wire_writer *w, const struct job_info *info)
{
	wire_put_u8(w, VERSION);
	wire_put_u8(w, (uint8_t)info->state);
	wire_put_u64(w, info->started_ms);
	if (!job_state_is_final(info->state))
		return;
	wire_put_u64(w, info->ended_ms);
	wire_put_u8(w, info->end.code);
	wire_put_bool(w, info->end.is_late);
	wire_put_bool(w, info->end.is_replayed);
	wire_put_bool(w, info->end.is_cut);
	wire_put_bool(w, info->end.is_flooded);
	wire_put_u8(w, (uint8_t)info->refusal);
	wire_put_bytes(w, span_str(info->reason));
	wire_put_u64(w, info->output_bytes);
	wire_put_u64(w, info->dropped_bytes);
}

/* Read what put_result has written. Only a job that has ended has fields after started_ms. */
static void get_result(struct wire *w, struct job_info *info)
{
	uint8_t version = wire_u8(w), state = wire_u8(w);

	if (version != VERSION || state < CALL_JOB_QUEUED || state > CALL_JOB_UNKNOWN)
		wire_fail(w);
	info->state = (enum call_job_state)state;
	info->started_ms = wire_u64(w);
	if (!job_state_is_final(info->state))
		return;
	info->ended_ms = wire_u64(w);
	info->end.code = wire_u8(w);
	info->end.is_late = wire_bool(w);
	info->end.is_replayed = wire_bool(w);
	info->end.is_cut = wire_bool(w);
	info->end.is_flooded = wire_bool(w);
	info->refusal = (enum call_refusal)wire_u8(w);
	memset(info->reason, 0, sizeof(info->reason));
	get_text(w, info->reason, sizeof(info->reason));
	info->output_bytes = wire_u64(w);
	info->dropped_bytes = wire_u64(w);
}

void stored_job_encode(const struct stored_job *record, struct buf *out)
{
	struct wire_writer w = wire_buf(out);

	put_result(&w, &record->info);
	wire_put_bytes(&w, span_str(record->info.id));
	wire_put_bytes(&w, span_str(record->info.method));
	wire_put_bytes(&w, span_str(record->info.caller));
	wire_put_bytes(&w, span_str(record->info.key));
	wire_put_bytes(&w, span_str(record->info.delivery));
	wire_put_bytes(&w, span_str(record->info.event));
	wire_put_bytes(&w, span_of(record->info.arguments, record->info.arguments_bytes));
	wire_put_u64(&w, record->input_bytes);
	wire_put_u64(&w, record->info.submitted_ms);
	wire_put_raw(&w, span_of(record->digest, sizeof(record->digest)));
	wire_put_bytes(&w, span_str(record->info.owner));
	wire_put_u64(&w, record->input_hash);
	wire_put_u64(&w, record->rerun_id);
	wire_put_bool(&w, record->is_keyed_call);
	wire_put_bool(&w, record->lacks_input);
	wire_put_bool(&w, record->is_direct);
	/* Only a job that a later server may have to start needs the remaining fields. */
	if (!job_state_is_final(record->info.state) && !record->is_direct) {
		wire_put_bool(&w, record->is_canceled);
		wire_put_u8(&w, record->attempts);
		wire_put_u8(&w, (uint8_t)record->caller_kind);
		wire_put_u32(&w, record->uid);
		wire_put_bool(&w, record->is_trusted);
		wire_put_bytes(&w, span_str(record->credential));
		wire_put_u64(&w, record->timeout_ms);
		wire_put_bytes(&w, record->arguments);
	}
	/* The only possible failure is an overflow, which the caller sees in `out`. */
	if (wire_end(&w) < 0)
		assert(buf_error(out) < 0);
}

static void get_command(struct wire *w, struct stored_job *stored)
{
	stored->is_canceled = wire_bool(w);
	stored->attempts = wire_u8(w);
	stored->caller_kind = (enum caller_kind)wire_u8(w);
	stored->uid = wire_u32(w);
	stored->is_trusted = wire_bool(w);
	get_text(w, stored->credential, sizeof(stored->credential));
	stored->timeout_ms = wire_u64(w);
	stored->arguments = wire_bytes(w, CALL_START_BYTES_MAX);
	for (size_t i = 0; i < stored->arguments.len; i++)
		stored->count += stored->arguments.data[i] == '\0';
	if (stored->arguments.len > 0 && stored->arguments.data[stored->arguments.len - 1] != '\0')
		wire_fail(w);
}

int stored_job_decode(struct span bytes, struct stored_job *out)
{
	struct wire w = wire_reader(bytes);
	struct stored_job job = { .count = 0 };
	struct span digest, arguments;

	get_result(&w, &job.info);
	get_text(&w, job.info.id, sizeof(job.info.id));
	get_text(&w, job.info.method, sizeof(job.info.method));
	get_text(&w, job.info.caller, sizeof(job.info.caller));
	get_text(&w, job.info.key, sizeof(job.info.key));
	get_text(&w, job.info.delivery, sizeof(job.info.delivery));
	get_text(&w, job.info.event, sizeof(job.info.event));
	arguments = wire_bytes(&w, sizeof(job.info.arguments));
	job.input_bytes = wire_u64(&w);
	job.info.submitted_ms = wire_u64(&w);
	digest = wire_raw(&w, sizeof(job.digest));
	get_text(&w, job.info.owner, sizeof(job.info.owner));
	job.input_hash = wire_u64(&w);
	job.rerun_id = wire_u64(&w);
	job.is_keyed_call = wire_bool(&w);
	job.lacks_input = wire_bool(&w);
	job.is_direct = wire_bool(&w);
	/* Only a job that may still have to be started has the fields of its command. */
	if (!job_state_is_final(job.info.state) && !job.is_direct)
		get_command(&w, &job);
	if (wire_done(&w) < 0 || !job_id_is_valid(span_str(job.info.id)))
		return -EBADMSG;
	memcpy(job.digest, digest.data, sizeof(job.digest));
	memcpy(job.info.arguments, arguments.data, arguments.len);
	job.info.arguments_bytes = arguments.len;
	*out = job;
	return 0;
}

void job_result_encode(const struct job_info *info, char out[static JOB_RESULT_BYTES])
{
	struct wire_writer w = wire_writer(out, CHECKED_BYTES);
	struct wire_writer sum = wire_writer(out + CHECKED_BYTES, 4);

	memset(out, 0, JOB_RESULT_BYTES);
	put_result(&w, info);
	wire_put_u32(&sum, crc32c(0, span_of(out, CHECKED_BYTES)));
}

int job_result_decode(struct span bytes, struct job_info *info)
{
	struct job_info result = *info;
	struct wire w, sum;
	size_t zeros = 0;

	while (zeros < bytes.len && bytes.data[zeros] == '\0')
		zeros++;
	if (zeros == bytes.len)
		return -ENODATA; /* no result has been written yet */
	if (bytes.len != JOB_RESULT_BYTES)
		return -EBADMSG;
	/* The last four bytes are the checksum of the others. */
	w = wire_reader(span_of(bytes.data, CHECKED_BYTES));
	sum = wire_reader(span_from(bytes, CHECKED_BYTES));
	get_result(&w, &result);
	if (wire_error(&w) < 0 || wire_u32(&sum) != crc32c(0, span_of(bytes.data, CHECKED_BYTES)))
		return -EBADMSG;
	*info = result;
	return 0;
}
