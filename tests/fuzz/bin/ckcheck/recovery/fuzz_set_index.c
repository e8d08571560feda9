/*
 * Fuzzes the lines of index.tsv. An accepted base must be valid, and must be read back after it has
 * been written again.
 */
#include "bin/ckcheck/recovery/member_packet.h"
#include "bin/ckcheck/recovery/set_index.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf base = BUF_INIT(LIMIT_SET_NAME_BYTES), again = BUF_INIT(LIMIT_SET_NAME_BYTES);
	struct span rest = span_of(data, size), line, name;
	struct out text;

	out_open(&text, -1);
	while (span_cut(&rest, '\n', &line)) {
		if (!set_index_parse(line, &name, &base))
			continue;
		fuzz_require(member_packet_is_base(buf_span(&base)));
		set_index_write(&text, "name", base.size == 0 ? "" : base.data);
		line = out_drain(&text);
		fuzz_require(span_find(line, '\n') == line.len - 1);
		fuzz_require(set_index_parse(span_of(line.data, line.len - 1), &name, &again));
		fuzz_require(span_equal(name, SPAN_LITERAL("name")));
		fuzz_require(span_equal(buf_span(&again), buf_span(&base)));
	}
	out_release(&text);
	buf_release(&again);
	buf_release(&base);
	return 0;
}
