/*
 * Input: lines of a recording. Each one that is read is written again as the same line, and applied
 * to one sender as long as time does not go back.
 */
#include "core/detect/input.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct peer_rules rules = { .detect_us = 3000000 };
	struct peer peer = { .state = PEER_UNKNOWN };
	struct span rest = span_of(data, size), line, name, name_again;
	struct buf again = BUF_INIT(1 << 17);
	struct input in, in_again;
	uint64_t now_us = 0;

	if (size > 1 << 16)
		return 0;
	while (span_cut(&rest, '\n', &line)) {
		if (!input_read(&in, &name, line))
			continue;
		buf_reset(&again);
		input_write(&in, name, &again);
		fuzz_require(input_read(&in_again, &name_again, buf_span(&again)));
		fuzz_require(span_equal(name, name_again));
		fuzz_require(in.kind == in_again.kind && in.at_us == in_again.at_us);
		fuzz_require(in.a == in_again.a && in.b == in_again.b && in.c == in_again.c);
		if (in.at_us < now_us)
			continue;
		now_us = in.at_us;
		(void)input_apply(&peer, &rules, &in);
		(void)peer_due_us(&peer, &rules);
	}
	buf_release(&again);
	return 0;
}
