/*
 * Parses the manifest lines that the programs hashdeep and cksum write.
 *
 * A hashdeep line can have several digests of one file, but only one of them is verified: the one
 * whose algorithm comes first in enum digest_id, so SHA-256 is preferred to SHA-1 and MD5. File
 * names are not escaped and can contain commas.
 */
#include "codec/manifest/manifest_columns.h"

#include <string.h>

#include "base/num.h"
#include "codec/hex.h"

#include "base/banned.h"

bool manifest_columns_parse(struct span line, struct manifest_columns *out)
{
	struct manifest_columns columns = { .is_known = true, .best = -1 /* none yet */ };
	struct span rest = span_from(line, strlen("%%%% ")), name;

	if (!span_starts(line, SPAN_LITERAL("%%%% ")))
		return false;
	while (span_cut(&rest, ',', &name) && !span_equal(name, SPAN_LITERAL("filename"))) {
		/* Of the columns with a supported algorithm, verify the one with the lowest ID. */
		for (int id = 0; id < DIGEST_COUNT; id++)
			if (span_equal(name, span_str(digest_names[id])) &&
			    (columns.best < 0 || id < columns.id)) {
				columns.best = (int)columns.count;
				columns.id = id;
			}
		/* The file size is recognized only in the first column. */
		columns.has_size |= columns.count == 0 && span_equal(name, SPAN_LITERAL("size"));
		columns.count++;
	}
	*out = columns;
	return true;
}

const char *manifest_columns_read(const struct manifest_columns *columns, struct span line,
				  struct manifest_entry *entry)
{
	struct span column;

	/* `best` is the index of the column to verify, or -1, and `id` is its algorithm. */
	if (!columns->is_known || columns->best < 0)
		return "none of the digests in the header is supported";
	entry->algs = (uint32_t)1 << columns->id;
	entry->style = MANIFEST_HASHDEEP;
	entry->has_size = columns->has_size;
	entry->digest_size = digest_alg((enum digest_id)columns->id)->size;
	for (unsigned i = 0; i < columns->count; i++) {
		if (!span_cut(&line, ',', &column))
			return "fewer columns than the header has";
		if (i == 0 && columns->has_size &&
		    num_parse(column, 0, UINT64_MAX, &entry->size) < 0)
			return "no size in the first column";
		if ((int)i == columns->best &&
		    (column.len != 2 * entry->digest_size || hex_decode(column, entry->digest) < 0))
			return "not a digest of the algorithm in the header";
	}
	entry->name = line; /* all that follows the last column, including commas */
	return NULL;
}

bool manifest_columns_cksum(struct span line, struct manifest_entry *e)
{
	struct span crc, size;
	uint64_t value;
	const char *why;

	if (!span_cut(&line, ' ', &crc) || !span_cut(&line, ' ', &size) || line.len == 0)
		return false;
	if (num_parse(crc, 0, UINT32_MAX, &value) < 0 ||
	    num_parse(size, 0, UINT64_MAX, &e->size) < 0)
		return false;
	/* The CRC of cksum is not a digest algorithm, so e->checksum describes it instead. */
	if (!checksum_parse(SPAN_LITERAL("cksum"), &e->checksum, &why))
		return false;
	e->algs = 0;
	e->style = MANIFEST_CKSUM;
	e->has_size = true;
	e->digest_size = checksum_size(&e->checksum);
	/* Store the CRC in big-endian order. */
	for (size_t i = 0; i < e->digest_size; i++)
		e->digest[i] = (uint8_t)(value >> (8 * (e->digest_size - 1 - i)));
	e->name = line;
	return true;
}
