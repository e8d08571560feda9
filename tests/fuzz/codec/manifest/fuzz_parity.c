/*
 * Fuzzes the table of a parity set, bypassing its checksum. An accepted table must be within the
 * limits and must encode to the same bytes.
 */
#include "base/path.h"
#include "codec/manifest/parity.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct parity_set *set = parity_new();
	struct buf again = BUF_INIT(LIMIT_PARITY_TABLE_BYTES);
	struct span table = span_of(data, size);

	if (size >= PARITY_HEAD_BYTES)
		fuzz_require(parity_read_head((const char *)data) <= LIMIT_PARITY_TABLE_BYTES);
	if (parity_read(set, table, NULL) == 0) {
		fuzz_require(set->data_count > 0 && set->data_count <= PARITY_DATA_MAX);
		fuzz_require(set->parity_count > 0 && set->parity_count <= PARITY_SUMS_MAX);
		for (size_t f = 0; f < set->data_count + set->parity_count; f++) {
			fuzz_require(path_is_inside(span_str(set->files[f].name)));
			fuzz_require(set->files[f].block_count <= PARITY_BLOCKS_MAX);
		}
		fuzz_require(parity_write(set, &again) == 0);
		fuzz_require(span_equal(buf_span(&again), table));
	}
	buf_release(&again);
	parity_free(set);
	return 0;
}
