/*
 * Reads the central directory of a zip archive, and verifies each entry against it.
 *
 * The format is defined in PKWARE's APPNOTE.TXT 6.3, sections 4.3 to 4.5.
 *
 * If other data precedes the archive, as in a self-extracting program, all recorded offsets are off
 * by the size of that data. That size can be computed, because the central directory must end
 * exactly where the "end of central directory" record begins.
 *
 * A zip bomb expands without bound by letting entries share their compressed data. Verification
 * therefore stops as soon as the total compressed size of the entries exceeds the size of the file.
 */
#include "codec/archive/zip.h"

#include <errno.h>
#include <string.h>

#include "codec/archive/container.h"
#include "codec/crc/crc.h"
#include "codec/little_endian.h"

#include "base/banned.h"

enum {
	END_BYTES = 22, /* end of central directory record, without its comment */
	COMMENT_BYTES_MAX = UINT16_MAX,
	END64_BYTES = 56,
	LOCATOR_BYTES = 20,
	ENTRY_BYTES = 46, /* central directory entry, without its variable-length fields */
	LOCAL_BYTES = 30, /* local file header, without its variable-length fields */
	EXTRA_HEAD_BYTES = 4,
	EXTRA_ZIP64 = 1,
	IS_ENCRYPTED = 1, /* general-purpose flags */
	HAS_SUMS_BEHIND = 8, /* the CRC and sizes are in a data descriptor after the data */
	STORED = 0, /* compression methods */
	DEFLATED = 8
};

struct zip {
	struct byte_reader *data;
	struct inflater *inflater;
	uint64_t start; /* offset of the central directory */
	uint64_t shift; /* added to every offset recorded in the archive */
	uint64_t count; /* number of entries according to the end record */
	uint64_t compressed; /* total compressed size of the entries so far */
	uint64_t damaged, opaque; /* numbers of damaged and of untestable entries */
};

struct entry {
	struct span name;
	unsigned flags, method;
	uint32_t crc;
	uint64_t compressed, size, offset;
};

bool zip_has_magic(struct span first)
{
	return span_starts(first, SPAN_LITERAL("PK\3\4")) ||
	       span_starts(first, SPAN_LITERAL("PK\5\6"));
}

static int fail(const struct byte_reader *r, struct err *err, const char *why)
{
	return r->error < 0 ? err_set_errno(err, r->error) : err_set(err, -EBADMSG, "%s", why);
}

/* --- Locating the central directory. */

/* Return the last end record whose comment fits in the file, or NULL. Other data may follow it. */
static const char *find_end(struct span tail)
{
	for (size_t at = tail.len < END_BYTES ? 0 : tail.len - END_BYTES + 1; at-- > 0;)
		if (memcmp(tail.data + at, "PK\5\6", 4) == 0 &&
		    little_endian_read(tail.data + at + 20, 2) <= tail.len - at - END_BYTES)
			return tail.data + at;
	return NULL;
}

/*
 * Read the zip64 end record, if there is one. *end is the offset of the ordinary end record on
 * entry, and is updated to that of the zip64 record.
 */
static int read_end64(struct zip *z, uint64_t *end, uint64_t *size, struct err *err)
{
	const char *why = "the zip64 directory is damaged";
	struct span bytes;
	uint64_t at;

	if (*end < LOCATOR_BYTES + END64_BYTES)
		return 0;
	byte_reader_seek(z->data, *end - LOCATOR_BYTES);
	bytes = byte_reader_peek(z->data, LOCATOR_BYTES);
	if (!span_starts(bytes, SPAN_LITERAL("PK\6\7")))
		return z->data->error < 0 ? err_set_errno(err, z->data->error) : 0;
	/* The record directly precedes its locator unless it is extended; then use the offset. */
	at = little_endian_read(bytes.data + 8, 8);
	byte_reader_seek(z->data, *end - LOCATOR_BYTES - END64_BYTES);
	bytes = byte_reader_peek(z->data, END64_BYTES);
	if (!span_starts(bytes, SPAN_LITERAL("PK\6\6"))) {
		if (at > *end - LOCATOR_BYTES - END64_BYTES)
			return fail(z->data, err, why);
		byte_reader_seek(z->data, at);
		bytes = byte_reader_peek(z->data, END64_BYTES);
	}
	if (bytes.len < END64_BYTES || !span_starts(bytes, SPAN_LITERAL("PK\6\6")))
		return fail(z->data, err, why);
	*end = byte_reader_offset(z->data);
	z->count = little_endian_read(bytes.data + 32, 8);
	*size = little_endian_read(bytes.data + 40, 8);
	z->start = little_endian_read(bytes.data + 48, 8);
	return 0;
}

static int find_directory(struct zip *z, uint64_t *trailing_out, struct err *err)
{
	uint64_t file_size = z->data->source->size, end, size, trailing;
	uint64_t tail_size = END_BYTES + COMMENT_BYTES_MAX;
	struct span tail;
	const char *found;
	int r;

	tail_size = tail_size < file_size ? tail_size : file_size;
	byte_reader_seek(z->data, file_size - tail_size);
	tail = byte_reader_peek(z->data, tail_size);
	found = find_end(tail);
	if (found == NULL)
		return fail(z->data, err,
			    "the central directory is missing: the file is truncated");
	end = file_size - tail_size + (uint64_t)(found - tail.data);
	trailing = file_size - end - END_BYTES - little_endian_read(found + 20, 2);
	z->count = little_endian_read(found + 10, 2);
	size = little_endian_read(found + 12, 4);
	z->start = little_endian_read(found + 16, 4);
	r = read_end64(z, &end, &size, err);
	if (r < 0)
		return r;
	if (size > end || z->start > end - size)
		return fail(z->data, err, "the central directory is damaged");
	z->shift = end - size - z->start;
	/* A zeroed end record, or that of a nested archive, can resemble a self-extracting one. */
	byte_reader_seek(z->data, 0);
	if (z->shift > 0 && (size == 0 || zip_has_magic(byte_reader_peek(z->data, 4))))
		return fail(z->data, err, "the central directory does not match the first entries");
	z->start += z->shift;
	*trailing_out = trailing;
	return 0;
}

/* --- Verifying entries. */

/* Read the values that exceed 32 bits from the zip64 extra field, which has them in this order. */
static void read_extra(struct span extra, struct entry *e)
{
	uint64_t *const numbers[] = { &e->size, &e->compressed, &e->offset };

	while (extra.len >= EXTRA_HEAD_BYTES) {
		size_t size = (size_t)little_endian_read(extra.data + 2, 2);
		struct span field = span_from(extra, EXTRA_HEAD_BYTES);

		field.len = field.len < size ? field.len : size;
		for (size_t i = 0; little_endian_read(extra.data, 2) == EXTRA_ZIP64 && i < 3; i++) {
			if (*numbers[i] != UINT32_MAX || field.len < 8)
				continue;
			*numbers[i] = little_endian_read(field.data, 8);
			field = span_from(field, 8);
		}
		extra = span_from(extra, EXTRA_HEAD_BYTES + size);
	}
}

static bool has_entry_magic(struct span bytes)
{
	return span_starts(bytes, SPAN_LITERAL("PK\1\2"));
}

/* Read the next central directory entry. Its name is valid until the next read from `directory`. */
static int read_entry(struct byte_reader *directory, struct entry *e, struct err *err)
{
	struct span bytes = byte_reader_peek(directory, ENTRY_BYTES);
	size_t name, extra, size;

	if (bytes.len < ENTRY_BYTES || !has_entry_magic(bytes))
		return fail(directory, err, "the central directory is damaged");
	name = (size_t)little_endian_read(bytes.data + 28, 2);
	extra = (size_t)little_endian_read(bytes.data + 30, 2);
	size = ENTRY_BYTES + name + extra + (size_t)little_endian_read(bytes.data + 32, 2);
	bytes = byte_reader_peek(directory, size);
	if (bytes.len < size)
		return fail(directory, err, "the central directory is truncated");
	*e = (struct entry){ .name = span_of(bytes.data + ENTRY_BYTES, name),
			     .flags = (unsigned)little_endian_read(bytes.data + 8, 2),
			     .method = (unsigned)little_endian_read(bytes.data + 10, 2),
			     .crc = (uint32_t)little_endian_read(bytes.data + 16, 4),
			     .compressed = little_endian_read(bytes.data + 20, 4),
			     .size = little_endian_read(bytes.data + 24, 4),
			     .offset = little_endian_read(bytes.data + 42, 4) };
	read_extra(span_of(bytes.data + ENTRY_BYTES + name, extra), e);
	byte_reader_skip(directory, size);
	return 0;
}

/* Check an entry's local header, and position the reader at its compressed data. */
static int find_data(struct zip *z, const struct entry *e, struct err *err)
{
	struct span head;
	uint64_t size, crc;
	size_t name;

	if (e->offset > z->start - z->shift)
		return fail(z->data, err, "invalid local header offset");
	byte_reader_seek(z->data, e->offset + z->shift);
	head = byte_reader_peek(z->data, LOCAL_BYTES + e->name.len);
	if (head.len < LOCAL_BYTES || !span_starts(head, SPAN_LITERAL("PK\3\4")))
		return fail(z->data, err, "the local header is damaged");
	if (little_endian_read(head.data + 8, 2) != e->method)
		return fail(z->data, err,
			    "the compression method differs between the local "
			    "header and the central directory");
	crc = little_endian_read(head.data + 14, 4);
	if ((e->flags & HAS_SUMS_BEHIND) == 0 && crc != 0 && crc != e->crc)
		return fail(z->data, err,
			    "the CRC-32 differs between the local header and the "
			    "central directory");
	name = (size_t)little_endian_read(head.data + 26, 2);
	if (name != e->name.len || !span_starts(span_from(head, LOCAL_BYTES), e->name))
		return fail(z->data, err,
			    "the name differs between the local header and the central directory");
	size = LOCAL_BYTES + name + little_endian_read(head.data + 28, 2);
	byte_reader_seek(z->data, byte_reader_offset(z->data) + size);
	if (byte_reader_offset(z->data) > z->start ||
	    e->compressed > z->start - byte_reader_offset(z->data))
		return fail(z->data, err, "invalid compressed size");
	return 0;
}

static int sum_stored(struct zip *z, uint64_t size, uint32_t *crc, struct err *err)
{
	while (size > 0) {
		struct span bytes = byte_reader_peek(z->data, 1);

		if (bytes.len == 0)
			return fail(z->data, err, "the entry is truncated");
		bytes.len = bytes.len < size ? bytes.len : (size_t)size;
		*crc = crc32_gzip(*crc, bytes);
		byte_reader_skip(z->data, bytes.len);
		size -= bytes.len;
	}
	return 0;
}

static int test_entry(struct zip *z, const struct entry *e, struct err *err)
{
	uint64_t size = e->compressed;
	uint32_t crc = 0;
	int r = find_data(z, e, err);

	if (r < 0)
		return r;
	if ((e->flags & IS_ENCRYPTED) != 0)
		return err_set(err, -ENOTSUP, "the entry is encrypted");
	if (e->method != STORED && e->method != DEFLATED)
		return err_set(err, -ENOTSUP, "unsupported compression method %u", e->method);
	if (e->method == STORED) {
		r = sum_stored(z, e->compressed, &crc, err);
	} else {
		r = inflater_read(z->inflater, INFLATE_BARE, z->data, e->compressed, err);
		size = inflater_size(z->inflater);
		crc = inflater_crc(z->inflater);
	}
	if (r < 0)
		return r;
	if (size != e->size)
		return err_set(err, -EBADMSG, "the uncompressed size differs");
	return crc == e->crc ? 0 : err_set(err, -EBADMSG, "the CRC-32 differs");
}

/*
 * Verify an entry and count its failure, keeping the first message in err. Return an error only if
 * the whole test must stop.
 */
static int verify_entry(struct zip *z, const struct entry *e, struct err *err)
{
	struct err why;
	int r;

	z->compressed += e->compressed;
	if (e->compressed > z->data->source->size || z->compressed > z->data->source->size)
		return err_set(err, -EBADMSG,
			       "entries overlap: this is a zip bomb, or the central directory "
			       "is damaged");
	r = test_entry(z, e, &why);
	if (r == 0)
		return 0;
	if (r != -EBADMSG && r != -ENOTSUP)
		return err_copy(err, r, &why);
	/* A damaged entry takes precedence over one that cannot be tested. */
	if (z->damaged == 0 && (z->opaque == 0 || r == -EBADMSG))
		(void)err_wrap(err, err_copy(err, r, &why), "%.*s", (int)e->name.len, e->name.data);
	if (r == -EBADMSG)
		z->damaged++;
	else
		z->opaque++;
	return 0;
}

/*
 * Verify every entry that is present, even beyond the count in the end record, which may be
 * damaged. Without zip64, some tools store only the low 16 bits of the count.
 */
static int verify_entries(struct zip *z, struct byte_reader *directory, struct err *err)
{
	uint64_t count = 0;

	for (; count < z->count || has_entry_magic(byte_reader_peek(directory, ENTRY_BYTES));
	     count++) {
		struct entry entry = { .flags = 0 };
		int r = read_entry(directory, &entry, err);

		if (r == 0)
			r = verify_entry(z, &entry, err);
		if (r < 0)
			return r;
	}
	return count % (UINT16_MAX + 1) == z->count % (UINT16_MAX + 1)
		       ? 0
		       : fail(directory, err,
			      "the central directory has more entries than its end record "
			      "declares");
}

int zip_test(struct byte_reader *reader, struct inflater *inflater, uint64_t *trailing_out,
	     struct err *err)
{
	struct zip z = { .data = reader, .inflater = inflater };
	struct byte_reader directory;
	uint64_t trailing = 0, others;
	int r;

	if (reader->source->size == UINT64_MAX)
		return err_set(err, -ENOTSUP, "cannot test a zip archive from a pipe");
	r = find_directory(&z, &trailing, err);
	if (r < 0)
		return r;
	byte_reader_open(&directory, reader->source, CONTAINER_ROOM_BYTES);
	byte_reader_seek(&directory, z.start);
	r = verify_entries(&z, &directory, err);
	byte_reader_release(&directory);
	if (r < 0)
		return r;
	if (z.damaged + z.opaque > 0) {
		r = z.damaged > 0 ? -EBADMSG : -ENOTSUP;
		others = (z.damaged > 0 ? z.damaged : z.opaque) - 1;
		return others == 0 ? r
				   : err_wrap(err, r, "%llu entries, the first is",
					      (unsigned long long)others + 1);
	}
	*trailing_out = trailing;
	return 0;
}
