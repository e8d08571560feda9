/*
 * Saves and loads small files that survive the corruption of one copy of their contents.
 *
 * The file consists of two identical copies, each in this format:
 *
 *	u32 CRC-32C of the rest, u32 size, contents, zero padding to a multiple of 4 KiB
 *
 * If the file has the wrong length, the first copy may still be intact.
 */
#include "storage/mirrored_file.h"

#include <errno.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	SUM_BYTES = 4,
	HEAD_BYTES = 8,
	SECTOR_BYTES = 4096,
	COPIES = 2
};

static size_t copy_size(size_t size)
{
	return (HEAD_BYTES + size + SECTOR_BYTES - 1) / SECTOR_BYTES * SECTOR_BYTES;
}

/* Extract the contents of the copy at the start of `from`. Return false if it is corrupt. */
static bool read_copy(struct span from, struct span *out)
{
	struct wire w = wire_reader(from);
	uint32_t sum = wire_u32(&w), size = wire_u32(&w);

	*out = wire_raw(&w, size);
	if (wire_error(&w) < 0 || copy_size(size) > from.len)
		return false;
	from.len = copy_size(size);
	return sum == crc32c(0, span_from(from, SUM_BYTES));
}

int mirrored_file_load(const char *dir, const char *name, struct buf *out, struct err *err)
{
	char *path = path_join(span_str(dir), span_str(name));
	struct buf b = BUF_INIT(COPIES * copy_size(buf_left(out)));
	struct span first, second = span_of(NULL, 0);
	int r = file_read(path, &b, err);

	/* Even if the file is too long (-EMSGSIZE), its first copy may be intact. */
	if (r == 0 || r == -EMSGSIZE) {
		bool has_first = read_copy(buf_span(&b), &first);
		bool has_second = read_copy(span_from(buf_span(&b), b.size / COPIES), &second);

		if (has_first || has_second)
			buf_add(out, has_first ? first : second);
		if (has_first && has_second)
			r = 0;
		else if (has_first || has_second)
			r = 1; /* success, but one copy is corrupt */
		else
			r = err_set(err, -EBADMSG, "the file is corrupt");
	}
	if (r < 0)
		(void)err_wrap(err, r, "cannot read %s", path);
	buf_release(&b);
	mem_free(path);
	return r;
}

int mirrored_file_save(const char *dir, const char *name, struct span bytes, struct err *err)
{
	char *path = path_join(span_str(dir), span_str(name));
	struct file_replace file = FILE_REPLACE_INIT;
	size_t size = copy_size(bytes.len);
	uint8_t *copy = mem_zalloc(size, 1);
	struct wire_writer w = wire_writer(copy + SUM_BYTES, size - SUM_BYTES);
	int r;

	/* Build one copy: first the size and the contents, then the checksum in front of them. */
	wire_put_u32(&w, (uint32_t)bytes.len);
	wire_put_raw(&w, bytes);
	w = wire_writer(copy, SUM_BYTES);
	wire_put_u32(&w, crc32c(0, span_of(copy + SUM_BYTES, size - SUM_BYTES)));
	r = file_replace_open(&file, path, err);
	for (int i = 0; i < COPIES && r == 0; i++) {
		r = fd_write(file.fd, span_of(copy, size));
		if (r < 0)
			err_set_errno(err, r);
	}
	if (r == 0)
		r = file_replace_commit(&file, err);
	file_replace_release(&file);
	mem_free(copy);
	if (r < 0)
		(void)err_wrap(err, r, "cannot write %s", path);
	mem_free(path);
	return r;
}
