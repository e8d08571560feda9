/*
 * Names, finds and creates the files of --output-dir.
 */
#include "bin/once/batch/output_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "bin/once/batch/items.h"

#include "base/banned.h"

int output_dir_open(struct output_dir *dir)
{
	dir->fd = -1;
	if (mkdir(dir->path, 0777) < 0 && errno != EEXIST)
		return -errno;
	dir->fd = fd_open(dir->path, O_RDONLY | O_DIRECTORY, 0);
	if (dir->fd < 0)
		return dir->fd;
	return faccessat(dir->fd, ".", W_OK, AT_EACCESS) < 0 ? -errno : 0;
}

static bool needs_escape(uint8_t byte, bool is_first)
{
	return byte < ' ' || byte == 0x7f || strchr(is_first ? "/%#.-" : "/%#", byte) != NULL;
}

const char *output_dir_path(const struct output_dir *dir, const char *item, struct arena *arena)
{
	const char *slash = span_ends(span_str(dir->path), SPAN_LITERAL("/")) ? "" : "/";
	struct buf name = BUF_INIT(SIZE_MAX / 2);
	const char *path;

	for (const char *at = item; *at != '\0'; at++) {
		if (needs_escape((uint8_t)*at, at == item))
			buf_addf(&name, "%%%02X", (uint8_t)*at);
		else
			buf_add_char(&name, *at);
	}
	path = arena_join(arena, dir->path, slash, item_shorten(buf_span(&name), NAME_MAX, arena));
	buf_release(&name);
	return path;
}

int output_dir_has(const struct output_dir *dir, const char *item)
{
	struct arena arena = ARENA_INIT;
	struct stat st;
	int r = 1;

	if (fstatat(dir->fd, path_name(output_dir_path(dir, item, &arena)), &st, 0) < 0)
		r = file_is_absent(-errno) ? 0 : -errno;
	else if (!S_ISREG(st.st_mode))
		r = 0;
	arena_release(&arena);
	return r;
}

int output_dir_create(const struct output_dir *dir, const char *item, struct file_replace *file)
{
	struct arena arena = ARENA_INIT;
	const int r = file_replace_open_at(file, dir->fd, output_dir_path(dir, item, &arena), NULL);

	arena_release(&arena);
	return r < 0 ? r : file_set_default_mode(file, NULL);
}

/* --- Markers. */

struct marker {
	char name[sizeof(".holdfast-0123456789abcdef.tmp")];
};

static struct marker marker_of(const char *file_name)
{
	struct marker m;

	(void)snprintf(m.name, sizeof(m.name), ".holdfast-%016" PRIx64 ".tmp",
		       xxh3(span_str(file_name), 0)); /* always fits */
	return m;
}

static bool has_marker(int dir_fd, const char *name)
{
	struct stat file, marker;

	if (fstatat(dir_fd, name, &file, AT_SYMLINK_NOFOLLOW) < 0 ||
	    fstatat(dir_fd, marker_of(name).name, &marker, AT_SYMLINK_NOFOLLOW) < 0)
		return false;
	return file.st_mtim.tv_sec == marker.st_mtim.tv_sec &&
	       file.st_mtim.tv_nsec == marker.st_mtim.tv_nsec;
}

/* Failures are ignored, because a file without its marker is merely never replaced. */
static void add_marker(const struct file_replace *file)
{
	const struct marker m = marker_of(file->name);
	struct stat st;
	int fd;

	(void)unlinkat(file->dir_fd, m.name, 0);
	fd = fd_open_at(file->dir_fd, m.name, O_WRONLY | O_CREAT | O_EXCL, 0666);
	if (fd >= 0 && fd_stat(file->fd, &st) == 0)
		(void)futimens(fd, (struct timespec[]){ st.st_atim, st.st_mtim });
	fd_release(fd);
}

bool output_dir_is_marked(const struct output_dir *dir, const char *item)
{
	struct arena arena = ARENA_INIT;
	const bool is_marked = has_marker(dir->fd, path_name(output_dir_path(dir, item, &arena)));

	arena_release(&arena);
	return is_marked;
}

void output_dir_unmark(const struct output_dir *dir, const char *item)
{
	struct arena arena = ARENA_INIT;
	const struct marker m = marker_of(path_name(output_dir_path(dir, item, &arena)));

	(void)unlinkat(dir->fd, m.name, 0); /* after a failure, the next call tries again */
	arena_release(&arena);
}

int output_dir_name(const struct output_dir *dir, struct file_replace *file, bool is_done)
{
	/* Without a sync, a network file system reports a failed write only at a close. */
	const int r = dir->skips_sync ? fd_close(dup(file->fd)) : fd_sync(file->fd);
	struct stat st;

	if (r < 0)
		return r;
	/* The old file goes first, because a kill must not leave it beside the new marker. */
	if (has_marker(dir->fd, file->name) && unlinkat(dir->fd, file->name, 0) < 0)
		return -errno;
	if (fstatat(dir->fd, file->name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return -EEXIST;
	if (!file_is_absent(-errno))
		return -errno;
	if (!is_done)
		add_marker(file);
	return file_replace_rename(file, /* may_overwrite */ false, nullptr);
}
