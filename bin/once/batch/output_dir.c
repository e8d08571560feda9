/*
 * Names, finds and creates the files of --output-dir.
 */
#include "bin/once/batch/output_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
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

int output_dir_name(const struct output_dir *dir, struct file_replace *file)
{
	/* Without a sync, a network file system reports a failed write only at a close. */
	const int r = dir->skips_sync ? fd_close(dup(file->fd)) : fd_sync(file->fd);

	return r < 0 ? r : file_replace_rename(file, /* may_overwrite */ true, nullptr);
}
