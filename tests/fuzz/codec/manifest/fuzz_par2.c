/*
 * Fuzzes PAR2 packet parsing. The input is a sequence of packet bodies, each preceded by its type
 * (1 byte) and size (2 bytes). Packet hashes are bypassed, since a fuzzer could not satisfy them.
 * An accepted set must be within the limits and must round-trip.
 */
#include <string.h>

#include "codec/manifest/par2.h"

#include "fuzz/fuzz.h"

static void check_set(const struct par2_set *set)
{
	size_t slices = 0;

	fuzz_require(set->slice_size > 0 && set->slice_size % 4 == 0);
	fuzz_require(set->slice_size <= LIMIT_PAR2_SLICE_BYTES);
	fuzz_require(set->slice_count <= PAR2_SLICES_MAX);
	for (size_t f = 0; f < set->file_count; f++) {
		const struct par2_file *file = &set->files[f];

		fuzz_require(file->slice_first == slices);
		fuzz_require(file->slice_count == par2_slices_of(file->size, set->slice_size));
		fuzz_require(file->name[0] != '\0' && file->name[0] != '/');
		fuzz_require(strncmp(file->name, "../", 3) != 0);
		fuzz_require(strstr(file->name, "/../") == NULL);
		slices += file->slice_count;
	}
	fuzz_require(slices == set->slice_count);
}

/* Build a set from the packets written by par2_write(). */
static struct par2_set *read_written(struct span bytes)
{
	struct par2_set *set = par2_new();

	while (bytes.len > 0) {
		struct par2_header h;

		fuzz_require(bytes.len >= PAR2_HEADER_BYTES);
		fuzz_require(par2_header_read(bytes.data, &h));
		fuzz_require(h.size <= bytes.len);
		fuzz_require(par2_add(set, h.type,
				      span_of(bytes.data + PAR2_HEADER_BYTES,
					      h.size - PAR2_HEADER_BYTES),
				      NULL) == 0);
		bytes = span_from(bytes, h.size);
	}
	return set;
}

static void write_again(const struct par2_set *set)
{
	struct buf bytes = BUF_INIT(LIMIT_PAR2_INDEX_BYTES);
	struct par2_set *again;

	par2_write(set, "fuzz", &bytes);
	again = read_written(buf_span(&bytes));
	fuzz_require(par2_finish(again, NULL) == 0);
	check_set(again);
	fuzz_require(again->file_count == set->file_count);
	for (size_t f = 0; f < set->file_count; f++)
		fuzz_require(strcmp(again->files[f].name, set->files[f].name) == 0);
	par2_free(again);
	buf_release(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct par2_set *set = par2_new();
	struct par2_header header;

	if (size >= PAR2_HEADER_BYTES && par2_header_read((const char *)data, &header))
		fuzz_require(header.size >= PAR2_HEADER_BYTES && header.size % 4 == 0);
	fuzz_require(par2_find(span_of(data, size)) <= size);
	while (size > 3) {
		size_t body = (size_t)data[1] | (size_t)data[2] << 8;
		enum par2_type type = (enum par2_type)(data[0] % (PAR2_OTHER + 1));

		body = body < size - 3 ? body : size - 3;
		if (par2_add(set, type, span_of(data + 3, body), NULL) < 0)
			break;
		data += 3 + body;
		size -= 3 + body;
	}
	if (par2_finish(set, NULL) == 0) {
		check_set(set);
		write_again(set);
	}
	par2_free(set);
	return 0;
}
