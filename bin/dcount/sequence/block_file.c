/*
 * Encodes the block file of `dcount next --file`. Its size never shrinks, so that each version
 * overwrites the previous one with a single write.
 */
#include "bin/dcount/sequence/block_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "cli/announced_lock.h"
#include "codec/crc/crc.h"
#include "codec/hex.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	LINE_BYTES = 51, /* two numbers of 20 characters and a checksum */
	ORIGIN_BYTES = 34, /* a NUL and two hashes */
	FILE_BYTES = LINE_BYTES + LIMIT_NAME_BYTES + ORIGIN_BYTES
};

/* Write the first line, whose checksum also covers the rest, and then the rest. */
static void encode(struct buf *out, const struct block *block, struct span rest)
{
	uint32_t sum;

	buf_addf(out, "%020" PRId64 " %020" PRId64, block->next, block->last);
	sum = crc32c(crc32c(0, buf_span(out)), rest);
	buf_addf(out, " %08" PRIx32 "\n", sum);
	buf_add(out, rest);
}

static bool decode_origin(struct span origin, struct block *out)
{
	struct span url, identity;

	return span_word(&origin, &url) && span_word(&origin, &identity) &&
	       hex_number(url, &out->url_hash) == 0 &&
	       hex_number(identity, &out->identity_hash) == 0;
}

/* Return false if the file is malformed. *name_out points into the file. */
static bool decode(struct span file, struct block *out, struct span *name_out)
{
	struct span line = file, next, last, rest;
	struct buf expected = BUF_INIT(FILE_BYTES);
	bool is_intact;

	if (file.len <= LINE_BYTES || !span_word(&line, &next) || !span_word(&line, &last) ||
	    num_parse_signed(next, &out->next) < 0 || num_parse_signed(last, &out->last) < 0)
		return false;
	/* Verify the checksum and the layout by encoding the block again. */
	rest = span_from(file, LINE_BYTES);
	encode(&expected, out, rest);
	is_intact = span_equal(buf_span(&expected), file);
	buf_release(&expected);
	*name_out = span_of(rest.data, span_find(rest, '\0'));
	if (name_out->len == rest.len)
		return is_intact;
	return is_intact && decode_origin(span_from(rest, name_out->len + 1), out);
}

static enum exit_code report(const struct block_file *file, int error)
{
	struct err err;

	err_set_errno(&err, error);
	log_error_cause(&err, "%s", file->path);
	return exit_not_written(error);
}

enum exit_code block_file_open(struct block_file *file, struct block *out)
{
	char bytes[FILE_BYTES];
	struct span owner;
	int64_t size;

	crc_load(); /* before a block is reserved */
	*out = (struct block){ .next = 1, .last = 0 };
	file->fd = announced_lock_path(file->path, O_RDWR | O_CREAT, 0666);
	size = file->fd < 0 ? file->fd : fd_read_full(file->fd, bytes, sizeof(bytes));
	if (size <= 0)
		return size < 0 ? report(file, (int)size) : EXIT_YES;
	if (!decode(span_of(bytes, (size_t)size), out, &owner)) {
		log_error("%s: corrupt, or not a dcount block file", file->path);
		return EXIT_MALFORMED;
	}
	if (span_equal(owner, span_str(file->name)))
		return EXIT_YES;
	log_error("%s: block file belongs to another counter, %.*s", file->path, (int)owner.len,
		  owner.data);
	return EXIT_MALFORMED;
}

enum exit_code block_file_save(const struct block_file *file, const struct block *block)
{
	struct buf rest = BUF_INIT(FILE_BYTES), bytes = BUF_INIT(FILE_BYTES);
	int r = lseek(file->fd, 0, SEEK_SET) < 0 ? -errno : 0;

	buf_addf(&rest, "%s%c%016" PRIx64 " %016" PRIx64, file->name, '\0', block->url_hash,
		 block->identity_hash);
	encode(&bytes, block, buf_span(&rest));
	if (r == 0)
		r = fd_write(file->fd, buf_span(&bytes));
	if (r == 0)
		r = fd_sync(file->fd);
	buf_release(&rest);
	buf_release(&bytes);
	return r < 0 ? report(file, r) : EXIT_YES;
}
