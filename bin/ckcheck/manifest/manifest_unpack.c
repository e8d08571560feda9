/*
 * Decompresses and decodes a whole manifest into a memfd.
 *
 * That can take a gigabyte, so a sample from the start is converted and parsed first. An archive or
 * a disk image that was given by mistake is then refused at once.
 */
#include "bin/ckcheck/manifest/manifest_unpack.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/text.h"
#include "codec/archive/gz.h"
#include "codec/manifest/manifest.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	PLAIN_BYTES_MAX = 1 << 30,
	SAMPLE_BYTES = 1 << 20,
	JUNK_PER_ENTRY_MAX = 8 /* in the sample of a manifest */
};

int manifest_unpack_check_unsigned(const struct manifest_file_handler *handler, struct span text,
				   struct err *err)
{
	const char *why = handler->refuses_signed ? manifest_refuse_signed(text) : NULL;

	if (why == NULL)
		return 0;
	return err_set_hinted(err, -EBADMSG, why, "%s", manifest_signed_hint(text));
}

bool manifest_unpack_is_compressed(struct span begin)
{
	return span_starts(begin, SPAN_LITERAL("\x1f\x8b"));
}

/* Return whether exactly one of the two bytes at `at` is NUL, as in ASCII as UTF-16. */
static bool has_one_nul(struct span text, size_t at)
{
	return text.len > at + 1 && (text.data[at] == '\0') != (text.data[at + 1] == '\0');
}

/*
 * Like text_detect. But a manifest starts with two ASCII characters, which show UTF-16 even without
 * a byte order mark. In a list of names, the same bytes are short names that end with NUL.
 */
static int detect(struct span begin, bool is_name_list, enum text_encoding *out, struct err *err)
{
	const bool is_binary = !is_name_list && begin.len > 3 && !has_one_nul(begin, 2);

	if (!has_one_nul(begin, 0) || is_binary)
		return text_detect(begin, out, err);
	*out = begin.data[0] == '\0' ? TEXT_UTF16_BIG_ENDIAN : TEXT_UTF16_LITTLE_ENDIAN;
	if (is_name_list && !(begin.len > 3 && span_find(begin, '\n') < begin.len))
		*out = TEXT_BYTES;
	return 0;
}

bool manifest_unpack_is_needed(struct span begin, bool is_name_list)
{
	enum text_encoding encoding = TEXT_BYTES;

	return manifest_unpack_is_compressed(begin) ||
	       detect(begin, is_name_list, &encoding, NULL) < 0 || encoding != TEXT_BYTES;
}

static int decompress(struct buf *data, size_t size_max, struct err *err)
{
	struct buf plain = BUF_INIT(size_max);
	const int r = gz_decompress_all(buf_span(data), &plain);

	buf_release(data);
	*data = plain;
	if (r == -EBADMSG)
		return err_set(err, r, "corrupt gzip data");
	return r < 0 ? err_set_errno(err, r) : 0;
}

static int decode(struct buf *data, size_t size_max, bool is_name_list, struct err *err)
{
	enum text_encoding encoding = TEXT_BYTES;
	struct buf plain = BUF_INIT(size_max);
	struct span rest = buf_span(data);
	int r = detect(rest, is_name_list, &encoding, err);

	if (r < 0 || encoding == TEXT_BYTES)
		return r;
	r = text_convert(&plain, &rest, encoding, /* is_end */ true, err);
	buf_release(data);
	*data = plain;
	return r == 0 && buf_error(data) < 0 ? err_set_errno(err, -EMSGSIZE) : r;
}

/* Return whether the records of a text, which may end anywhere, are mostly not checksum lines. */
static bool is_mostly_junk(struct span text)
{
	struct manifest_reader reader = { .is_zero = span_find(text, '\0') < text.len };
	struct buf names = BUF_INIT(LIMIT_RECORD_BYTES);
	uint64_t entries = 0, junk = 0;

	while (text.len > 0) {
		const size_t size = span_find(text, reader.is_zero ? '\0' : '\n');
		struct manifest_entry entry;
		const char *why = NULL;
		const enum manifest_kind kind =
			manifest_read(&reader, span_of(text.data, size), &names, &entry, &why);

		if (size == 0 || size == text.len ||
		    (kind == MANIFEST_MALFORMED && !entry.is_unsupported))
			junk++;
		else
			entries++; /* a comment or a header is as good */
		text = span_from(text, size + 1);
	}
	buf_release(&names);
	return junk > JUNK_PER_ENTRY_MAX * entries;
}

/* Return -EBADMSG if `start` unpacks to a large text that is no manifest, and otherwise 0. */
static int check_sample(struct span start, struct err *err)
{
	struct buf sample = BUF_INIT(SIZE_MAX);
	bool is_junk;

	/* The sample is cut off, so both conversions may fail. A real error recurs later. */
	buf_add(&sample, start);
	if (manifest_unpack_is_compressed(start))
		(void)decompress(&sample, SAMPLE_BYTES, NULL);
	(void)decode(&sample, (size_t)2 * SAMPLE_BYTES, /* is_name_list */ false, NULL);
	is_junk = sample.size >= SAMPLE_BYTES / 4 && is_mostly_junk(buf_span(&sample));
	buf_release(&sample);
	return is_junk ? err_set(err, -EBADMSG, "not a manifest: it starts with other data") : 0;
}

/* Append the rest of fd to `data`, unless its start is no manifest. */
static int read_packed(int fd, struct buf *data, const struct manifest_file_handler *handler,
		       struct err *err)
{
	char *room = buf_room(data, SAMPLE_BYTES);
	const int64_t n = room == NULL ? -EMSGSIZE : fd_read_full(fd, room, SAMPLE_BYTES);
	int r;

	if (n < 0)
		return err_set_errno(err, (int)n);
	buf_commit(data, (size_t)n);
	r = handler->is_name_list ? 0 : check_sample(buf_span(data), err);
	if (r == 0 && n == SAMPLE_BYTES)
		r = file_read_fd(fd, data, err);
	/* The conversion would hide a signature that gpgv finds in the original bytes. */
	return r < 0 ? r : manifest_unpack_check_unsigned(handler, buf_span(data), err);
}

static int write_to_memory(struct span text, struct err *err)
{
	const int memory = memfd_create("manifest", MFD_CLOEXEC);
	const int r = memory < 0 ? -errno : fd_write_at(memory, text, 0);

	if (r == 0)
		return memory;
	fd_release(memory);
	return err_set_errno(err, r);
}

int manifest_unpack(int fd, struct span begin, const struct manifest_file_handler *handler,
		    struct err *err)
{
	/* A manifest that `check -r` has found, and the user has not chosen, gets lower limits. */
	const bool is_found = handler->is_found;
	const size_t packed_max =
		is_found ? (size_t)MANIFEST_FOUND_BYTES_MAX : (size_t)MANIFEST_PACKED_BYTES_MAX;
	const size_t plain_max =
		is_found ? (size_t)MANIFEST_FOUND_BYTES_MAX : (size_t)PLAIN_BYTES_MAX;
	struct buf data = BUF_INIT(packed_max);
	int r;

	buf_add(&data, begin);
	r = read_packed(fd, &data, handler, err);
	if (r == 0 && manifest_unpack_is_compressed(begin))
		r = decompress(&data, plain_max, err);
	if (r == 0)
		r = decode(&data, plain_max, handler->is_name_list, err);
	if (r == 0)
		r = write_to_memory(buf_span(&data), err);
	buf_release(&data);
	if (r == -EMSGSIZE && is_found)
		return err_set_hinted(err, r,
				      ERR_TEXT("refused: -r unpacks at most %d MiB",
					       MANIFEST_FOUND_BYTES_MAX >> 20),
				      "if you trust this file, check it by name");
	return r;
}
