/*
 * Opens a manifest from a file, standard input or a URL, and splits it into records.
 *
 * A compressed or UTF-16 manifest is first converted to plain text (manifest_unpack.h). The
 * encoding is detected from the first block alone, because a pipe cannot be read twice. The records
 * keep their carriage returns and byte order marks, so that update can write them back.
 */
#include "bin/ckcheck/manifest/manifest_file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/text.h"
#include "codec/line.h"
#include "codec/manifest/manifest.h"
#include "codec/manifest/manifest_join.h"
#include "net/http/download.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/safe_path.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/manifest/manifest_unpack.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	BATCH = 256,
	READ_CONVERTED = 1, /* a result of read_records */
	ZEROS_BYTES = 4096, /* no manifest starts with so many NULs */
	JUNK_RECORDS_MAX = 1 << 20 /* empty or malformed ones in a row; endless input has more */
};

/* Size limit for an authenticated manifest. */
static const uint64_t verified_bytes_max = (uint64_t)4 << 30;

static bool starts_with_zeros(struct span block)
{
	static const char zeros[ZEROS_BYTES];

	return span_starts(block, span_of(zeros, sizeof(zeros)));
}

/*
 * Copy the rest of `from` into a memfd. Return the memfd, rewound, or a negative errno. Zeros may
 * be endless, so only their first block is copied, which then fails as a manifest.
 */
static int copy_into_memory(int from, uint64_t size_max)
{
	int memory = memfd_create("manifest", MFD_CLOEXEC);
	int r = memory < 0 ? -errno : 0;
	char *block = mem_alloc(LIMIT_BLOCK_BYTES);
	uint64_t size = 0;
	int64_t n = 1;

	while (r == 0 && n > 0) {
		n = fd_read(from, block, LIMIT_BLOCK_BYTES);
		size += n < 0 ? 0 : (uint64_t)n;
		if (n < 0)
			r = (int)n;
		else if (size > size_max)
			r = -EFBIG;
		else
			r = fd_write(memory, span_of(block, (size_t)n));
		if (r == 0 && size == (uint64_t)n && starts_with_zeros(span_of(block, (size_t)n)))
			break;
	}
	mem_free(block);
	if (r == 0 && lseek(memory, 0, SEEK_SET) == 0)
		return memory;
	fd_release(memory);
	return r;
}

/* Download a manifest completely before using it, because a truncated manifest looks valid. */
static int fetch(const char *url, const struct download_tls *tls, struct err *err)
{
	struct download *download;
	struct err why;
	int r = download_open(&download, url, MANIFEST_PACKED_BYTES_MAX, tls, err), memory;

	if (r < 0)
		return r;
	memory = copy_into_memory(download_fd(download), MANIFEST_PACKED_BYTES_MAX);
	r = download_close(download, &why);
	if (r == 0 && memory >= 0)
		return memory;
	fd_release(memory);
	/* An error of the download takes precedence over an error in copying it. */
	return r < 0 ? err_copy(err, r, &why) : err_set_errno(err, memory);
}

/*
 * Return an authenticated in-memory copy of the manifest. Using the copy prevents the file from
 * being changed between verification and use.
 */
static int open_verified(int fd, struct span key, struct err *err)
{
	int memory = copy_into_memory(fd, verified_bytes_max);
	int r = memory < 0 ? err_set_errno(err, memory) : mac_verify(memory, key, err);

	if (r == 0)
		return memory;
	fd_release(memory);
	return r;
}

/* A manifest that the user names may be a pipe. */
static int open_local(const struct subtree *tree, const char *path, struct err *err)
{
	int fd;

	if (tree == &subtree_own)
		return safe_path_open(path, O_RDONLY, 0, err); /* which explains a refused link */
	fd = tree == &subtree_anywhere ? subtree_open(tree, path, O_RDONLY)
				       : subtree_open_regular(tree, path, NULL);
	return fd < 0 ? subtree_explain(err, fd) : fd;
}

int manifest_file_open(const struct subtree *tree, const char *path, struct span key,
		       const struct download_tls *tls, struct err *err)
{
	bool is_stdin = strcmp(path, "-") == 0;
	const int r = is_stdin ? 0 : file_refuse_named_pipe(path, err);
	int fd, copy;

	if (r < 0)
		return r;
	if (is_stdin)
		log_if_stdin_is_terminal();
	fd = is_stdin ? STDIN_FILENO : open_local(tree, path, err);
	/* A local file whose name looks like a URL takes precedence. */
	if (fd < 0 && download_is_url(path))
		fd = fetch(path, tls, err);
	if (fd < 0)
		return fd;
	if (key.len == 0)
		return fd;
	copy = open_verified(fd, key, err);
	manifest_file_close(fd);
	return copy;
}

void manifest_file_close(int fd)
{
	if (fd != STDIN_FILENO)
		fd_release(fd);
}

/* --- Compressed and UTF-16 manifests. */

int manifest_file_check_plain(const char *path, struct err *err)
{
	char begin[4];
	const struct span text = subtree_read_head(&subtree_own, path, begin, sizeof(begin));

	if (manifest_unpack_is_compressed(text))
		return err_set_hinted(err, -EINVAL, "the manifest is compressed",
				      "decompress it with gunzip");
	if (manifest_unpack_is_needed(text, /* is_name_list */ false))
		return err_set_hinted(err, -EINVAL, "the manifest is in UTF-16",
				      "convert it with iconv -f UTF-16 -t UTF-8");
	return 0;
}

/* --- Records. */

/* Return whether a read from fd would block. */
static bool would_block(int fd)
{
	struct pollfd input = { .fd = fd, .events = POLLIN };

	return poll(&input, 1, 0) == 0;
}

/*
 * Detect from the first block whether records end with NUL. -z (is_requested) matters only if the
 * block has neither a NUL nor a newline, because the user may have meant it only for the output.
 */
static bool is_nul_terminated(struct span block, bool is_requested)
{
	bool has_line = span_find(block, '\n') < block.len;

	return span_find(block, '\0') < block.len || (is_requested && !has_line);
}

/* Read until a NUL arrives, the buffer is full or the input ends. */
static int64_t read_until_nul(int fd, char *buffer, size_t size)
{
	size_t used = 0;
	int64_t n;

	do {
		n = fd_read(fd, buffer + used, size - used);
		used += n < 0 ? 0 : (size_t)n;
	} while (n > 0 && used < size && memchr(buffer + used - n, '\0', (size_t)n) == NULL);
	return n < 0 ? n : (int64_t)used;
}

/*
 * Return 0, or -EBADMSG if a record shows that the input is no usable manifest. is_rest says that
 * it is the unterminated end. *empty_count counts the empty records in a row.
 */
static int check_record(const struct manifest_file_handler *handler, struct span record,
			bool is_rest, uint64_t *empty_count, struct err *err)
{
	*empty_count = record.len == 0 ? *empty_count + 1 : 0;
	if (*empty_count > JUNK_RECORDS_MAX)
		return err_set(err, -EBADMSG, "not a manifest: it has over a million %s in a row",
			       *handler->is_zero ? "NUL bytes" : "empty lines");
	if (handler->junk_count != NULL && *handler->junk_count > JUNK_RECORDS_MAX)
		return err_set(err, -EBADMSG,
			       "not a manifest: it has over a million malformed lines in a row");
	/* Newlines in the rest show that a stray NUL has made the manifest look NUL-terminated. */
	if (is_rest && *handler->is_zero && span_find(record, '\n') < record.len)
		return err_set(err, -EBADMSG,
			       "corrupt manifest: newline-terminated lines follow a NUL byte");
	return manifest_unpack_check_unsigned(handler, record, err);
}

/*
 * Pass the complete buffered records to the handler, or to `join`, which first combines the lines
 * of a multi-line entry. is_end says that the input has ended. Return 0, -ECANCELED if the handler
 * stops, or -EBADMSG for a signed or corrupt manifest.
 */
static int deliver_records(struct line *line, const struct manifest_file_handler *handler,
			   struct manifest_join *join, bool is_end, uint64_t *empty_count,
			   struct err *err)
{
	const bool joins = handler->joins_lines && !*handler->is_zero;
	struct span records[BATCH];
	size_t count;

	while ((count = line_batch(line, records, BATCH)) > 0) {
		for (size_t i = 0; i < count; i++)
			if (check_record(handler, records[i], is_end, empty_count, err) < 0)
				return -EBADMSG;
		if (is_end && line->number == 1 && !*handler->is_zero &&
		    text_check_line_ends(records[0], err) < 0)
			return -EBADMSG;
		for (size_t i = 0; i < count; i++) {
			const uint64_t number = line->number + i;
			const bool continues =
				joins ? manifest_join_add(join, records[i], number)
				      : handler->record(handler->context, records[i], number);

			if (!continues)
				return -ECANCELED;
		}
	}
	return is_end && !manifest_join_flush(join) ? -ECANCELED : 0;
}

/*
 * Deliver all records of fd to the handler, and return 0 or a negative errno. If the input is
 * compressed or in UTF-16 and `copy` is not NULL, deliver nothing. Instead, store a descriptor of
 * the plain text or a negative errno in *copy, and return READ_CONVERTED.
 */
static int read_records(int fd, const struct manifest_file_handler *handler, int *copy,
			struct err *err)
{
	struct manifest_join join;
	struct line line;
	uint64_t empty_count = 0;
	bool is_first_block = true;
	int64_t n = 1; /* of the latest read: a size, 0 at the end, or a negative errno */
	int r = 0; /* of delivering the records, or READ_CONVERTED */

	manifest_join_init(&join, handler->record, handler->context);
	line_open(&line, *handler->is_zero ? '\0' : '\n', LIMIT_RECORD_BYTES);
	while (n > 0 && r == 0) {
		size_t size;
		char *buffer = line_room(&line, &size);
		struct span block;

		if (buffer == NULL)
			n = -EMSGSIZE; /* one record fills the whole buffer */
		else if (is_first_block && *handler->is_zero)
			n = read_until_nul(fd, buffer, size); /* enough to confirm the terminator */
		else
			n = fd_read(fd, buffer, size);
		if (n < 0)
			break;
		block = span_of(buffer, (size_t)n);
		if (is_first_block && copy != NULL &&
		    manifest_unpack_is_needed(block, handler->is_name_list)) {
			*copy = manifest_unpack(fd, block, handler, err);
			r = READ_CONVERTED;
			break;
		}
		if (is_first_block) { /* it decides whether records end with NUL or newline */
			*handler->is_zero = is_nul_terminated(block, *handler->is_zero);
			line.separator = *handler->is_zero ? '\0' : '\n';
		}
		is_first_block = false;
		line_fed(&line, (size_t)n);
		r = deliver_records(&line, handler, &join, /* is_end */ n == 0, &empty_count, err);
		/* Tell the handler if the next read must wait for input, as from a pipe. */
		if (n > 0 && r == 0 && handler->pause != NULL && would_block(fd))
			handler->pause(handler->context);
	}
	manifest_join_release(&join);
	line_release(&line);
	if (n == -EMSGSIZE)
		return err_set(err, (int)n, "a line is longer than %d bytes", LIMIT_RECORD_BYTES);
	if (n < 0)
		return err_set_errno(err, (int)n);
	return r == -ECANCELED ? 0 : r; /* a stop by the handler is no error */
}

int manifest_file_read(int fd, const struct manifest_file_handler *handler, struct err *err)
{
	int copy = -1, r;

	if (fd != STDIN_FILENO)
		(void)lseek(fd, 0, SEEK_SET); /* fails harmlessly on a pipe */
	r = read_records(fd, handler, &copy, err);
	if (r <= 0)
		return r;
	/* The result was READ_CONVERTED, so read the plain text from `copy` instead. */
	if (copy < 0)
		return copy;
	r = read_records(copy, handler, NULL, err);
	fd_release(copy);
	return r;
}
