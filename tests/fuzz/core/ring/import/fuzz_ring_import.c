/*
 * Fuzzes ring import. The first byte selects the format, and the rest is a configuration file. A
 * successful import must produce a valid ring file.
 */
#include "core/ring/import/import.h"
#include "core/ring/spec.h"

#include "fuzz/fuzz.h"

enum {
	RING_MAX = 1 << 20
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf ring = BUF_INIT(RING_MAX);
	struct err err = { .text = "" };
	struct ring_import_section section = { .skipped = 0 };
	struct ring_spec spec;

	if (size < 1)
		return 0;
	if (ring_import(
		    (enum ring_import_format)(data[0] >= 0xf0 ? RING_IMPORT_KETAMA : data[0] % 5),
		    span_of(data + 1, size - 1), &section, &ring, &err) == 0) {
		fuzz_require(ring_spec_parse(&spec, buf_span(&ring), -1, &err) == 0);
		ring_spec_release(&spec);
	} else {
		fuzz_require(err.text[0] != '\0');
	}
	buf_release(&ring);
	return 0;
}
