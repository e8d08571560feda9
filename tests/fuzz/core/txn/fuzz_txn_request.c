/*
 * Fuzzes the decoders for coordinator requests and replies. An accepted message must encode to the
 * same bytes, and so must the rows and warnings that it contains.
 */
#include "codec/wire_buf.h"
#include "core/txn/request.h"
#include "bin/tpc-coord/participant/report_queue.h"

#include "fuzz/fuzz.h"

static void add_report(void *arg, const char *name, const struct participant_report *report)
{
	fuzz_require(report_queue_add(arg, name, report));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span bytes = span_of(data, size);
	struct buf again = BUF_INIT(TXN_REQUEST_BYTES);
	struct wire_writer w = wire_buf(&again);
	struct arena arena = ARENA_INIT;
	struct txn_request request;
	struct txn_reply reply;

	if (txn_request_read(bytes, &arena, &request) == 0) {
		txn_request_write(&w, &request);
		fuzz_require(wire_end(&w) == 0);
		fuzz_require(span_equal(buf_span(&again), bytes));
		buf_reset(&again);
		w = wire_buf(&again);
	}
	if (txn_reply_read(bytes, &reply) == 0) {
		txn_reply_write(&w, &reply);
		fuzz_require(wire_end(&w) == 0);
		fuzz_require(span_equal(buf_span(&again), bytes));
		buf_reset(&again);
		if (report_queue_deliver(reply.reports, add_report, &again) == 0)
			fuzz_require(span_equal(buf_span(&again), reply.reports));
	}
	arena_release(&arena);
	buf_release(&again);
	return 0;
}
