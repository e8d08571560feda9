/*
 * Writes and reads the file that lists the changes which a transaction has prepared in a directory.
 *
 * The file consists of the number of changes, the changes, and an XXH64 checksum. Each change has
 * its kind, the file name, the requested owner, and a number that identifies the file. A deletion
 * also records whether it has the option missing=ok.
 */
#include "bin/tpc-coord/participant/file/file_list.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>

#include "base/buf.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	LIST_BYTES = 64 << 20,
	CHECKSUM_BYTES = 8
};

int file_list_write(int fd, const struct file_changes *changes)
{
	struct buf b = BUF_INIT(LIST_BYTES);
	struct wire_writer w = wire_buf(&b);
	int r;

	wire_put_u32(&w, (uint32_t)changes->count);
	for (size_t i = 0; i < changes->count; i++) {
		wire_put_u8(&w, (uint8_t)changes->items[i].kind);
		wire_put_bytes(&w, span_str(changes->items[i].name));
		wire_put_bool(&w, changes->items[i].has_uid);
		wire_put_u32(&w, changes->items[i].uid);
		wire_put_u64(&w, changes->items[i].identity);
		if (changes->items[i].kind == FILE_DELETE)
			wire_put_bool(&w, changes->items[i].is_missing_ok);
	}
	r = wire_end(&w);
	if (r == 0) {
		uint64_t sum = xxh64(buf_span(&b), 0);

		w = wire_buf(&b);
		wire_put_u64(&w, sum);
		r = wire_end(&w);
	}
	if (r == 0)
		r = fd_write(fd, buf_span(&b));
	buf_release(&b);
	return r;
}

/* Read the whole file `name` into b. Return 0 or a negative errno. */
static int read_bytes(int dir_fd, const char *name, struct buf *b)
{
	int fd = fd_open_at(dir_fd, name, O_RDONLY | O_NOFOLLOW, 0);
	struct stat st = { .st_size = 0 };
	/* The number of bytes that have been read, or a negative errno. */
	int64_t n = fd < 0 ? fd : fd_stat(fd, &st);

	if (n == 0 && st.st_size > 0) {
		char *room = buf_room(b, (size_t)st.st_size);

		n = room == NULL ? -EMSGSIZE : fd_read_full(fd, room, (size_t)st.st_size);
	}
	if (n > 0)
		buf_commit(b, (size_t)n);
	fd_release(fd);
	return n < 0 ? (int)n : 0;
}

/* Return the size of the part of a list that precedes its checksum; 0 if the list is too short. */
static size_t body_size(const struct buf *list)
{
	return list->size < CHECKSUM_BYTES ? 0 : list->size - CHECKSUM_BYTES;
}

int file_list_read(int dir_fd, const char *name, struct arena *a, struct file_changes *out,
		   struct err *err)
{
	struct buf b = BUF_INIT(LIST_BYTES);
	int r = read_bytes(dir_fd, name, &b);
	struct wire w, checksum;
	uint32_t count;

	if (r < 0) {
		buf_release(&b);
		return err_set_errno(err, r);
	}
	/* The file ends with a checksum of its body. A file that is too short yields none. */
	w = wire_reader(span_of(b.data, body_size(&b)));
	checksum = wire_reader(
		span_from(buf_span(&b), b.size < CHECKSUM_BYTES ? b.size : body_size(&b)));
	count = wire_u32(&w);
	if (wire_u64(&checksum) != xxh64(span_of(b.data, body_size(&b)), 0) ||
	    wire_done(&checksum) < 0 || count > FILE_CHANGES_MAX) {
		buf_release(&b);
		return err_set(err, -EBADMSG, ".tpc/%s: damaged", name);
	}
	out->items = arena_zalloc(a, count, sizeof(out->items[0]));
	out->count = count;
	for (uint32_t i = 0; i < count; i++) {
		out->items[i].kind = (enum file_change_kind)wire_u8(&w);
		out->items[i].name = arena_copy(a, wire_bytes(&w, PATH_MAX));
		out->items[i].has_uid = wire_bool(&w);
		out->items[i].uid = wire_u32(&w);
		out->items[i].identity = wire_u64(&w);
		if (out->items[i].kind == FILE_DELETE)
			out->items[i].is_missing_ok = wire_bool(&w);
	}
	buf_release(&b);
	return wire_done(&w) < 0 ? err_set(err, -EBADMSG, ".tpc/%s: damaged", name) : 0;
}
