/*
 * Fuzzes RPC frame decoding. The input is what a client or server sends after the preamble. Decoded
 * frames must be within their limits, and those that start a call or concern a job must encode to
 * the same bytes.
 */
#include "codec/protocol/call.h"

#include <string.h>

#include "fuzz/fuzz.h"

static void check_start(const struct call_frame *frame)
{
	const char *arguments[CALL_ARGUMENTS_MAX];
	struct buf again = BUF_INIT(2 * CALL_START_BYTES_MAX);
	struct call_start start;
	struct span rest;

	if ((frame->type == CALL_SUBMIT ? call_read_submit(frame->payload, &start)
					: call_read_start(frame->payload, &start)) < 0)
		return;
	rest = start.arguments;
	for (uint32_t i = 0; i < start.count; i++)
		arguments[i] = call_argument(&rest).data;
	fuzz_require(rest.len == 0);
	call_write_start(&again, frame->call, &start, arguments);
	fuzz_require(span_equal(span_from(buf_span(&again), CALL_HEAD_BYTES), frame->payload));
	buf_release(&again);
}

static void check_job(const struct call_frame *frame)
{
	struct buf again = BUF_INIT(CALL_HEAD_BYTES + CALL_JOB_BYTES_MAX);
	struct call_job_request request;
	struct call_job job;

	if (call_read_job_request(frame->payload, &request) == 0)
		call_write_job_request(&again, frame->call, &request);
	else if (call_read_job(frame->payload, &job) == 0)
		call_write_job(&again, frame->call, &job);
	else
		return;
	fuzz_require(span_equal(span_from(buf_span(&again), CALL_HEAD_BYTES), frame->payload));
	buf_release(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span rest = span_of(data, size);
	struct call_frame frame;
	int64_t used;

	while ((used = call_read(rest, &frame)) > 0) {
		struct call_end end;
		struct call_refused refused;
		struct call_hello hello;
		unsigned stream;
		uint32_t bytes;

		fuzz_require((size_t)used == CALL_HEAD_BYTES + frame.payload.len);
		check_start(&frame);
		check_job(&frame);
		if (call_read_credit(frame.payload, &stream, &bytes) == 0)
			fuzz_require(stream <= 2);
		if (call_read_end(frame.payload, &end) == 0)
			fuzz_require(frame.payload.len == 5);
		if (call_read_hello(frame.payload, &hello) == 0)
			fuzz_require(hello.caller[CALL_CALLER_BYTES_MAX] == '\0');
		if (call_read_refused(frame.payload, &refused) == 0)
			fuzz_require(refused.text.len <= CALL_REASON_BYTES_MAX);
		rest = span_from(rest, (size_t)used);
	}
	return 0;
}
