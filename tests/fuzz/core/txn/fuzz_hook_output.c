/*
 * Input: the standard output of a hook. The result must not depend on how the output is split into
 * pieces, and output without the marker must pass through unchanged.
 */
#include <string.h>

#include "core/txn/hook_output.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct hook_output whole = { .matched = 0 }, split = { .matched = 0 };
	struct buf whole_rest = BUF_INIT(size + 1), split_rest = BUF_INIT(size + 1);
	struct span whole_word = SPAN_LITERAL(""), split_word = SPAN_LITERAL("");
	bool has_marker = size > 0 && memmem(data, size, "tpc-answer:", 11) != NULL;
	int r;

	hook_output_feed(&whole, span_of(data, size), &whole_rest);
	for (size_t i = 0; i < size; i++)
		hook_output_feed(&split, span_of(data + i, 1), &split_rest);
	r = hook_output_end(&whole, &whole_rest, &whole_word, NULL);
	fuzz_require(hook_output_end(&split, &split_rest, &split_word, NULL) == r);
	fuzz_require(span_equal(whole_word, split_word));
	fuzz_require(span_equal(buf_span(&whole_rest), buf_span(&split_rest)));
	fuzz_require(has_marker == (r < 0 || whole_word.len > 0));
	fuzz_require(has_marker || span_equal(buf_span(&whole_rest), span_of(data, size)));
	buf_release(&whole_rest);
	buf_release(&split_rest);
	return 0;
}
