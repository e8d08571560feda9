/*
 * Writes, reads, finds and removes the snapshot files of a cluster member. A snapshot file is a
 * sequence of pieces, each of which is compressed and checksummed separately.
 *
 * Each piece has this format:
 *
 *	u32 CRC-32C, u32 size, u32 compressed size, u32 piece number, u64 snapshot index, gzip data
 *
 * The checksum covers the rest of the piece. The last piece has size 0, so truncation is detected.
 */
#include "storage/snapshot_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/path.h"
#include "codec/archive/gz.h"
#include "codec/crc/crc.h"
#include "codec/hex.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	HEAD_BYTES = 24,
	SUM_BYTES = 4,
	DIGITS = 16,
	PACKED_BYTES = SNAPSHOT_PIECE_BYTES + (64 << 10)
};

static char *path_of(const char *dir, uint64_t index, const char *end)
{
	char name[64];

	(void)snprintf(name, sizeof(name), "snapshot.%016llx%s", (unsigned long long)index, end);
	return path_join(span_str(dir), span_str(name));
}

char *snapshot_path(const char *dir, uint64_t index)
{
	return path_of(dir, index, "");
}

char *snapshot_part_path(const char *dir, uint64_t index)
{
	return path_of(dir, index, ".part");
}

/* --- Writing. */

int snapshot_write_open(struct snapshot_writer *w, const char *dir, uint64_t index)
{
	char *path = path_of(dir, index, ".new");

	*w = (struct snapshot_writer){ .index = index, .dir = mem_copy(dir, strlen(dir)) };
	buf_init(&w->packed, HEAD_BYTES + PACKED_BYTES);
	w->fd = fd_open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	mem_free(path);
	return w->fd < 0 ? w->fd : 0;
}

/* Compress a piece, put its header in front of it, and append it to the file. */
static int write_piece(struct snapshot_writer *w, struct span piece)
{
	struct wire_writer head;
	int r;

	buf_reset(&w->packed);
	(void)buf_room(&w->packed, HEAD_BYTES); /* the header always fits */
	buf_commit(&w->packed, HEAD_BYTES);
	r = gz_compress(piece, &w->packed);
	if (r < 0)
		return r;
	/* Fill in the header's fields, and then the checksum that precedes them. */
	head = wire_writer(w->packed.data + SUM_BYTES, HEAD_BYTES - SUM_BYTES);
	wire_put_u32(&head, (uint32_t)piece.len);
	wire_put_u32(&head, (uint32_t)(w->packed.size - HEAD_BYTES));
	wire_put_u32(&head, w->number++);
	wire_put_u64(&head, w->index);
	head = wire_writer(w->packed.data, SUM_BYTES);
	wire_put_u32(&head, crc32c(0, span_from(buf_span(&w->packed), SUM_BYTES)));
	r = fd_write(w->fd, buf_span(&w->packed));
	if (r == 0)
		r = fd_write_out(w->fd, w->size, w->packed.size);
	w->size += w->packed.size;
	return r;
}

int snapshot_write(struct snapshot_writer *w, struct span piece)
{
	assert(piece.len > 0);
	assert(piece.len <= SNAPSHOT_PIECE_BYTES);
	return write_piece(w, piece);
}

/* Durably rename a synced temporary file to its final name. */
static int name_file(const char *dir, uint64_t index, const char *end)
{
	char *from = path_of(dir, index, end), *to = snapshot_path(dir, index);
	int dir_fd = fd_open(dir, O_RDONLY | O_DIRECTORY, 0);
	int r = dir_fd < 0 ? dir_fd : 0;

	if (r == 0 && rename(from, to) < 0)
		r = -errno;
	if (r == 0)
		r = fd_sync(dir_fd);
	fd_release(dir_fd); /* already synced */
	mem_free(from);
	mem_free(to);
	return r;
}

int snapshot_write_end(struct snapshot_writer *w)
{
	int r = write_piece(w, span_of(NULL, 0));

	if (r == 0)
		r = fd_sync(w->fd);
	if (r == 0) {
		r = fd_close(w->fd);
		w->fd = -1;
	}
	return r < 0 ? r : name_file(w->dir, w->index, ".new");
}

void snapshot_write_release(struct snapshot_writer *w)
{
	char *path;

	if (w->dir == NULL)
		return;
	path = path_of(w->dir, w->index, ".new");
	(void)unlink(path); /* a finished snapshot has been renamed */
	fd_release(w->fd);
	mem_free(path);
	mem_free(w->dir);
	buf_release(&w->packed);
	*w = (struct snapshot_writer)SNAPSHOT_WRITER_INIT;
}

int snapshot_accept(const char *dir, uint64_t index)
{
	char *path = snapshot_part_path(dir, index);
	int r = file_sync_path(path);

	mem_free(path);
	return r < 0 ? r : name_file(dir, index, ".part");
}

/* --- Reading. */

int snapshot_read_open(struct snapshot_reader *s, const char *path)
{
	*s = (struct snapshot_reader){ .fd = fd_open(path, O_RDONLY, 0) };
	buf_init(&s->packed, PACKED_BYTES);
	return s->fd < 0 ? s->fd : 0;
}

int snapshot_read(struct snapshot_reader *s, struct buf *out)
{
	char head[HEAD_BYTES], *room;
	struct wire w = wire_reader(span_of(head, sizeof(head)));
	uint32_t sum, size, packed_size, number;
	uint64_t index;

	if (fd_read_at(s->fd, head, sizeof(head), s->offset) != sizeof(head))
		return -EBADMSG;
	sum = wire_u32(&w);
	size = wire_u32(&w);
	packed_size = wire_u32(&w);
	number = wire_u32(&w);
	index = wire_u64(&w);
	if (packed_size > PACKED_BYTES || size > SNAPSHOT_PIECE_BYTES)
		return -EBADMSG;
	/* The pieces must be consecutive, and belong to the same snapshot as the first. */
	if (number != s->number || (number > 0 && index != s->index))
		return -EBADMSG;
	buf_reset(&s->packed);
	buf_reset(out);
	room = buf_room(&s->packed, packed_size);
	if (room == NULL ||
	    fd_read_at(s->fd, room, packed_size, s->offset + HEAD_BYTES) != packed_size)
		return -EBADMSG;
	buf_commit(&s->packed, packed_size);
	/* The checksum covers the rest of the header, and then the compressed data. */
	if (sum != crc32c(crc32c(0, span_of(head + SUM_BYTES, HEAD_BYTES - SUM_BYTES)),
			  buf_span(&s->packed)))
		return -EBADMSG;
	if (gz_decompress(buf_span(&s->packed), size, out) < 0)
		return -EBADMSG;
	s->index = index;
	s->number++;
	s->offset += HEAD_BYTES + packed_size;
	return size > 0; /* an empty piece ends the file */
}

void snapshot_read_release(struct snapshot_reader *s)
{
	fd_release(s->fd);
	buf_release(&s->packed);
	s->fd = -1;
}

/* --- The directory. */

/*
 * Parse the index in a snapshot's file name, and point *end_out to any suffix. Return false for
 * other names.
 */
static bool name_index(const char *name, uint64_t *index_out, const char **end_out)
{
	static const char start[] = "snapshot.";
	const char *at = name + sizeof(start) - 1;

	if (strncmp(name, start, sizeof(start) - 1) != 0 || strspn(at, "0123456789abcdef") < DIGITS)
		return false;
	*end_out = at + DIGITS;
	return hex_number(span_of(at, DIGITS), index_out) == 0;
}

uint64_t snapshot_find(const char *dir, uint64_t below)
{
	struct directory d = directory_open(AT_FDCWD, dir);
	uint64_t found = 0, index;
	const char *end;

	while (directory_next(&d))
		if (name_index(d.name, &index, &end) && *end == '\0' && index < below &&
		    index > found)
			found = index;
	if (directory_close(&d) < 0 && d.error != -ENOENT)
		log_warning("cannot list snapshots in %s: %s", dir, strerror(-d.error));
	return found;
}

/* Remove the files below an index that have this suffix (NULL: any). Later calls retry failures. */
static void remove_files(const char *dir, uint64_t below, const char *suffix)
{
	struct directory d = directory_open(AT_FDCWD, dir);
	uint64_t index;
	const char *end;

	while (directory_next(&d))
		if (name_index(d.name, &index, &end) && index < below &&
		    (suffix == NULL || strcmp(end, suffix) == 0))
			(void)unlinkat(d.fd, d.name, 0);
	(void)directory_close(&d);
}

void snapshot_clean(const char *dir, uint64_t below)
{
	remove_files(dir, below, NULL);
}

void snapshot_clean_parts(const char *dir, uint64_t below)
{
	remove_files(dir, below, ".part");
}

void snapshot_sweep(const char *dir)
{
	remove_files(dir, UINT64_MAX, ".new");
}
