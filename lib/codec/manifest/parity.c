/*
 * Encodes and decodes the metadata in the RAID-like parity files of `ckcheck parity`: a header, and
 * a table of the protected files and their block checksums.
 *
 * Counts in a table are validated before memory is allocated for them, so a malicious file cannot
 * cause allocations of more than a few times its own size.
 */
#include "codec/manifest/parity.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096 /* of the parity within its file */
};

static const char magic[] = { 'H', 'F', 'P', 'A', 'R', 'I', 'T', 'Y' };

struct parity_set *parity_new(void)
{
	return mem_zalloc(1, sizeof(struct parity_set));
}

void parity_free(struct parity_set *set)
{
	if (set == NULL)
		return;
	for (size_t f = 0; f < set->data_count + set->parity_count; f++) {
		mem_free(set->files[f].name);
		mem_free(set->files[f].crcs);
	}
	mem_free(set);
}

static size_t count_blocks(uint64_t size, uint64_t block_size)
{
	return (size_t)(size / block_size + (size % block_size != 0));
}

void parity_add(struct parity_set *set, struct span name, uint64_t size, bool is_parity)
{
	struct parity_file *f = &set->files[set->data_count + set->parity_count];
	size_t *count = is_parity ? &set->parity_count : &set->data_count;

	assert(is_parity || set->parity_count == 0);
	assert(*count < (is_parity ? PARITY_SUMS_MAX : PARITY_DATA_MAX));
	++*count;
	f->name = mem_copy(name.data, name.len);
	f->size = size;
	f->block_count = count_blocks(size, set->block_size);
	f->crcs = mem_zalloc(f->block_count, sizeof(*f->crcs));
}

uint64_t parity_block_size(uint64_t size)
{
	uint64_t block_size = PARITY_BLOCK_BYTES;

	while (count_blocks(size, block_size) > PARITY_BLOCKS_MAX)
		block_size *= 2;
	return block_size;
}

uint64_t parity_offset(size_t table_size)
{
	return (PARITY_HEAD_BYTES + table_size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

int parity_write(const struct parity_set *set, struct buf *table)
{
	struct wire_writer w = wire_buf(table);

	wire_put_u64(&w, set->block_size);
	wire_put_u8(&w, (uint8_t)set->data_count);
	wire_put_u8(&w, (uint8_t)set->parity_count);
	for (size_t i = 0; i < set->data_count + set->parity_count; i++) {
		const struct parity_file *f = &set->files[i];

		wire_put_u64(&w, f->size);
		wire_put_bytes(&w, span_str(f->name));
		for (size_t b = 0; b < f->block_count; b++)
			wire_put_u32(&w, f->crcs[b]);
	}
	return wire_end(&w);
}

void parity_write_head(struct span table, char head[static PARITY_HEAD_BYTES])
{
	struct wire_writer w = wire_writer(head, PARITY_HEAD_BYTES);
	int r;

	wire_put_raw(&w, span_of(magic, sizeof(magic)));
	wire_put_u32(&w, PARITY_VERSION);
	wire_put_u64(&w, table.len);
	wire_put_u32(&w, crc32c(0, table));
	wire_put_u32(&w, crc32c(0, span_of(head, PARITY_HEAD_BYTES - sizeof(uint32_t))));
	r = wire_end(&w);
	assert(r == 0);
}

uint32_t parity_read_version(const char head[static PARITY_HEAD_BYTES])
{
	const struct span checked = span_of(head, PARITY_HEAD_BYTES - sizeof(uint32_t));
	struct wire version = wire_reader(span_from(checked, sizeof(magic)));
	struct wire crc = wire_reader(span_of(head + checked.len, sizeof(uint32_t)));

	if (memcmp(head, magic, sizeof(magic)) != 0 || wire_u32(&crc) != crc32c(0, checked))
		return 0;
	return wire_u32(&version);
}

/*
 * Return the table size in a header and store the table's CRC. Return 0 if the header is invalid.
 */
static size_t read_head(const char head[static PARITY_HEAD_BYTES], uint32_t *table_crc)
{
	struct wire w = wire_reader(span_of(head, PARITY_HEAD_BYTES));
	uint64_t size;

	(void)wire_raw(&w, sizeof(magic) + sizeof(uint32_t)); /* up to the end of the version */
	size = wire_u64(&w);
	*table_crc = wire_u32(&w);
	if (parity_read_version(head) != PARITY_VERSION || size > LIMIT_PARITY_TABLE_BYTES)
		return 0;
	return (size_t)size;
}

size_t parity_read_head(const char head[static PARITY_HEAD_BYTES])
{
	uint32_t ignored;

	return read_head(head, &ignored);
}

bool parity_fits(const char head[static PARITY_HEAD_BYTES], struct span table)
{
	uint32_t crc;

	return read_head(head, &crc) == table.len && crc32c(0, table) == crc;
}

static struct parity_file *last_file(struct parity_set *set)
{
	return &set->files[set->data_count + set->parity_count - 1];
}

/* Decode one file with its checksums and add it to the set. Return false if it is invalid. */
static bool read_file(struct parity_set *set, struct wire *w, bool is_parity)
{
	uint64_t size = wire_u64(w);
	struct span name = wire_bytes(w, PATH_MAX);
	/* SIZE_MAX makes the check below reject an impossible file size. */
	size_t blocks = size > INT64_MAX ? SIZE_MAX : count_blocks(size, set->block_size);
	struct parity_file *file;
	struct wire crcs;

	if (wire_error(w) < 0 || blocks > PARITY_BLOCKS_MAX || !path_is_inside(name))
		return false;
	crcs = wire_reader(wire_raw(w, blocks * sizeof(uint32_t)));
	if (wire_error(w) < 0)
		return false;
	parity_add(set, name, size, is_parity);
	file = last_file(set);
	for (size_t b = 0; b < blocks; b++)
		file->crcs[b] = wire_u32(&crcs);
	return true;
}

uint64_t parity_length(const struct parity_set *set)
{
	uint64_t largest = 0;

	for (size_t f = 0; f < set->data_count; f++)
		largest = set->files[f].size > largest ? set->files[f].size : largest;
	return largest + largest % 2;
}

int parity_read(struct parity_set *set, struct span table, struct err *err)
{
	struct wire w = wire_reader(table);
	size_t data_count, parity_count;
	bool is_valid;

	set->block_size = wire_u64(&w);
	data_count = wire_u8(&w);
	parity_count = wire_u8(&w);
	/* The Reed-Solomon code works on 16-bit words, so the block size must be even. */
	is_valid = wire_error(&w) == 0 && set->block_size >= PARITY_BLOCK_BYTES &&
		   set->block_size % 2 == 0 && data_count > 0 && parity_count > 0 &&
		   parity_count <= PARITY_SUMS_MAX;
	/* read_file increments the set's counts. */
	while (is_valid && set->data_count < data_count)
		is_valid = read_file(set, &w, /* is_parity */ false);
	/* Each parity file must have the length that the data files determine. */
	while (is_valid && set->parity_count < parity_count)
		is_valid = read_file(set, &w, /* is_parity */ true) &&
			   last_file(set)->size == parity_length(set);
	if (!is_valid || wire_done(&w) < 0)
		return err_set(err, -EBADMSG, "the table of the set is damaged");
	return 0;
}

void parity_add_crc(struct parity_file *file, uint64_t block_size, uint64_t at, struct span bytes)
{
	while (bytes.len > 0) {
		uint64_t left = block_size - at % block_size;
		size_t size = left < bytes.len ? (size_t)left : bytes.len;
		uint32_t *crc = &file->crcs[at / block_size];

		*crc = crc32c(*crc, span_of(bytes.data, size));
		bytes = span_from(bytes, size);
		at += size;
	}
}
