/*
 * Fuzzes the bundle of file changes. The input is parsed as it is, and again with a valid checksum
 * appended. An accepted bundle has only safe changes, and is written back byte for byte.
 */
#include "core/txn/file_bundle.h"

#include "base/path.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "fuzz/fuzz.h"

static void check(struct span bytes)
{
	struct buf again = BUF_INIT(FILE_BUNDLE_BYTES);
	struct arena arena = ARENA_INIT;
	struct file_bundle bundle;

	if (file_bundle_read(&bundle, bytes, &arena, NULL) == 0) {
		fuzz_require(bundle.changes.validator_count == 0);
		fuzz_require(bundle.changes.unchecked_count == 0);
		for (size_t i = 0; i < bundle.changes.count; i++) {
			const struct file_change *c = &bundle.changes.items[i];

			fuzz_require(path_is_inside(span_str(c->name)));
			fuzz_require((c->source != NULL) == (c->kind == FILE_LINK));
			fuzz_require(c->kind != FILE_PUT || !c->has_mode || c->mode <= 0777);
			if (c->kind == FILE_LINK && file_change_link_stays_inside(c))
				fuzz_require(c->source[0] != '/');
		}
		fuzz_require(file_bundle_write(&bundle, &again) == 0);
		fuzz_require(span_equal(buf_span(&again), bytes));
	}
	buf_release(&again);
	arena_release(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf sealed = BUF_INIT(size + 8);
	struct wire_writer w = wire_buf(&sealed);

	check(span_of(data, size));
	wire_put_raw(&w, span_of(data, size));
	wire_put_u64(&w, xxh64(span_of(data, size), 0));
	fuzz_require(wire_end(&w) == 0);
	check(buf_span(&sealed));
	buf_release(&sealed);
	return 0;
}
