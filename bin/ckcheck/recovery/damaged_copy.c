/*
 * Saves a private copy of a damaged file before a repair replaces it.
 *
 * The contents are copied instead of linked, because the recovery directory may be on another disk,
 * and because a link would keep the owner and the set-ID bits of the original.
 */
#include "bin/ckcheck/recovery/damaged_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/repair/restore_access.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

enum {
	SUFFIX_MAX = 9999,
	STEM_BYTES = NAME_MAX - 5, /* leaves room for the suffix */
	PIECE_BYTES = 256 << 10,
	SECTOR_BYTES = 4096
};

static bool is_empty(int dir_fd)
{
	struct directory d = directory_open(dir_fd, ".");
	bool has_entry = directory_next(&d);

	return directory_close(&d) == 0 && !has_entry;
}

/*
 * Create a new file, or open a directory, creating it if necessary. Return the descriptor, -EEXIST
 * if the name is taken by something that cannot be used, or another negative errno.
 */
static int open_entry(int dir_fd, const char *name, bool is_directory)
{
	bool is_new;
	int fd, r;

	if (!is_directory)
		return fd_open_at(dir_fd, name, O_WRONLY | O_CREAT | O_EXCL, 0600);
	is_new = mkdirat(dir_fd, name, 0700) == 0;
	if (!is_new && errno != EEXIST)
		return -errno;
	/* Make the name of the directory durable, and then open it. */
	r = fd_sync(dir_fd);
	fd = r == 0 ? fd_open_at(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0) : r;
	/*
	 * Root gives a new directory to the owner of its parent. It must still be empty, because
	 * that owner may have substituted an existing directory for it.
	 */
	if (fd >= 0 && is_new && is_empty(fd))
		restore_access_hand_over(fd, dir_fd, NULL, 0); /* it reveals no file */
	if (fd == -ENOTDIR || fd == -ELOOP)
		return -EEXIST; /* a file or a symbolic link has the name */
	return fd;
}

/*
 * Open one path component in c->dir_fd under the first usable name among PART, PART.2, PART.3 and
 * so on, and append that name to c->path. Return the descriptor or a negative errno.
 */
static int open_component(struct damaged_copy *c, struct span part, bool is_directory)
{
	struct buf name = BUF_INIT(NAME_MAX + 1);
	int fd = -EEXIST;

	/* The copy must stay below the chosen directory. */
	if (span_equal(part, SPAN_LITERAL("..")))
		part = SPAN_LITERAL("__");
	for (unsigned i = 1; fd == -EEXIST && i <= SUFFIX_MAX; i++) {
		const bool has_suffix = i > 1;
		const bool must_shorten = has_suffix && part.len > STEM_BYTES;

		buf_reset(&name);
		buf_add(&name, must_shorten ? span_of(part.data, STEM_BYTES) : part);
		if (has_suffix)
			buf_addf(&name, ".%u", i);
		fd = buf_error(&name) < 0 ? -ENAMETOOLONG
					  : open_entry(c->dir_fd, name.data, is_directory);
	}
	if (fd >= 0)
		buf_addf(&c->path, "/%s", name.data);
	buf_release(&name);
	return fd;
}

/* Descend into the subdirectory `part` of c->dir_fd, creating it if necessary. */
static int enter_directory(struct damaged_copy *c, struct span part)
{
	int fd = open_component(c, part, true);

	if (fd < 0)
		return fd;
	fd_release(c->dir_fd);
	c->dir_fd = fd;
	return 0;
}

/*
 * Create the empty file DIRECTORY/NAME and the directories above it, and store its actual path in
 * c->path. Return its descriptor or a negative errno.
 */
static int create(struct damaged_copy *c, const char *directory, const char *name, struct err *err)
{
	const char *file_name = path_name(name);
	struct span directories = span_of(name, (size_t)(file_name - name)), part;
	char *parent = path_dir(directory);
	int r;

	/* Start in the parent of `directory`, which may itself have to be created. */
	c->dir_fd = subtree_open(&subtree_own, parent, O_RDONLY | O_DIRECTORY);
	mem_free(parent);
	if (c->dir_fd < 0)
		return subtree_explain(err, c->dir_fd);
	/* c->path starts with that parent, without its final slash. */
	buf_add(&c->path, span_of(directory, path_prefix(directory).len - 1));
	r = enter_directory(c, span_str(path_name(directory)));
	while (r == 0 && directories.len > 0 && span_cut(&directories, '/', &part))
		if (part.len > 0 && !span_equal(part, SPAN_LITERAL(".")))
			r = enter_directory(c, part);
	if (r == 0)
		r = open_component(c, span_str(file_name), false); /* a file, not a directory */
	if (r < 0)
		buf_reset(&c->path);
	return r < 0 ? err_set_errno(err, r) : r;
}

/* Read `size` bytes. After an I/O error, read each sector alone, and zero those that fail. */
static int read_piece(int fd, char *piece, size_t size, uint64_t offset)
{
	int64_t n = fd_read_at(fd, piece, size, offset);

	progress_add(NULL, NULL, size); /* for the rate limit */
	if (n != -EIO) {
		if (n == (int64_t)size)
			return 0;
		return n < 0 ? (int)n : -EAGAIN; /* a short read: the file has shrunk */
	}
	for (size_t at = 0; at < size; at += SECTOR_BYTES) {
		size_t part = size - at < SECTOR_BYTES ? size - at : SECTOR_BYTES;

		if (fd_read_at(fd, piece + at, part, offset + at) != (int64_t)part)
			memset(piece + at, 0, part);
	}
	return 0;
}

int damaged_copy_write(int from, int to, uint64_t size)
{
	char *piece = mem_alloc(PIECE_BYTES);
	int r = 0;

	for (uint64_t at = 0; at < size && r == 0; at += PIECE_BYTES) {
		size_t part = size - at < PIECE_BYTES ? (size_t)(size - at) : PIECE_BYTES;

		r = read_piece(from, piece, part, at);
		if (r == 0)
			r = fd_write(to, span_of(piece, part));
	}
	mem_free(piece);
	return r;
}

/* Copy the file `name` to `to`, and sync it. Return -EAGAIN if it no longer matches `seen`. */
static int copy_contents(const struct subtree *tree, const char *name, const struct stat *seen,
			 int to)
{
	const struct timespec times[2] = { seen->st_atim, seen->st_mtim };
	struct stat st;
	int from = subtree_open_regular(tree, name, &st), r = from < 0 ? from : 0;

	if (r == 0 && restore_has_changed(seen, &st))
		r = -EAGAIN;
	if (r == 0)
		r = damaged_copy_write(from, to, (uint64_t)seen->st_size);
	(void)futimens(to, times); /* the mtime is only informative */
	fd_release(from);
	return r < 0 ? r : fd_sync(to);
}

int damaged_copy_save(struct damaged_copy *c, const char *directory, const struct subtree *tree,
		      const char *name, const struct stat *seen, struct err *err)
{
	int fd = create(c, directory, name, err), r = fd;

	if (fd >= 0) {
		/* If root runs this, the copy may go to the owner of the original. */
		restore_access_hand_over(fd, c->dir_fd, seen, 1);
		r = copy_contents(tree, name, seen, fd);
		if (fd_close(fd) < 0 && r == 0)
			r = -EIO;
		if (r == 0)
			r = fd_sync(c->dir_fd);
		if (r == -EAGAIN)
			(void)err_set(err, r, "it changed during the repair");
		else if (r < 0)
			(void)err_set_errno(err, r);
	}
	if (r == 0)
		return 0;
	damaged_copy_remove(c);
	return err_wrap(err, r, "cannot save the current version in %s", directory);
}

void damaged_copy_remove(struct damaged_copy *c)
{
	if (c->path.size > 0)
		(void)unlinkat(c->dir_fd, path_name(c->path.data), 0); /* a leftover is harmless */
	buf_reset(&c->path);
}

void damaged_copy_release(struct damaged_copy *c)
{
	fd_release(c->dir_fd);
	c->dir_fd = -1;
	buf_release(&c->path);
}
