/*
 * Simulates a power cut, which undoes some of the writes to logs and downloads that no sync has
 * covered. A write is undone completely or not at all, and changes to directories are kept.
 */
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/mem.h"

#include "sim/replica/world.h"

/* What one write has replaced. */
struct undo {
	struct undo *older;
	off_t at, file_size;
	size_t size; /* 0 if the write has extended the file */
	char bytes[];
};

/* The files that have unsynced writes. */
static struct dirty_file {
	struct dirty_file *next;
	int member, fd;
	ino_t inode;
	struct undo *newest;
} *dirty_files;

static struct stat status_of(int fd)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		fail("cannot examine a file");
	return st;
}

/* Return the link that points to the file, or the NULL at the end of the list. */
static struct dirty_file **find_file(ino_t inode)
{
	struct dirty_file **link = &dirty_files;

	while (*link != NULL && (*link)->inode != inode)
		link = &(*link)->next;
	return link;
}

static void forget_file(struct dirty_file **link)
{
	struct dirty_file *file = *link;

	while (file->newest != NULL) {
		struct undo *undo = file->newest;

		file->newest = undo->older;
		mem_free(undo);
	}
	*link = file->next;
	(void)close(file->fd);
	mem_free(file);
}

static void remember_write(int fd, off_t at, size_t size)
{
	struct dirty_file **link;
	struct undo *undo;
	struct stat st;

	if (!has_habit(POWER_CUTS))
		return;
	st = status_of(fd);
	link = find_file(st.st_ino);
	if (*link == NULL) {
		*link = mem_alloc(sizeof(**link));
		**link = (struct dirty_file){ NULL, world.running, dup(fd), st.st_ino, NULL };
	}
	if (at + (off_t)size > st.st_size)
		size = 0;
	undo = mem_alloc(sizeof(*undo) + size);
	*undo = (struct undo){ (*link)->newest, at, st.st_size, size };
	if (pread((*link)->fd, undo->bytes, size, at) != (ssize_t)size)
		fail("cannot remember a write");
	(*link)->newest = undo;
}

static void undo_write(int fd, const struct undo *undo)
{
	if (undo->size == 0 && ftruncate(fd, undo->file_size) < 0)
		fail("cannot undo an append");
	if (pwrite(fd, undo->bytes, undo->size, undo->at) != (ssize_t)undo->size)
		fail("cannot undo a write");
}

int __real_fd_write_at(int fd, struct span bytes, uint64_t offset);
int __real_fd_write_pieces_at(int fd, struct iovec *pieces, size_t count, uint64_t offset);

int __wrap_fd_write_at(int fd, struct span bytes, uint64_t offset)
{
	remember_write(fd, offset, bytes.len);
	return __real_fd_write_at(fd, bytes, offset);
}

int __wrap_fd_write_pieces_at(int fd, struct iovec *pieces, size_t count, uint64_t offset)
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += pieces[i].iov_len;
	remember_write(fd, offset, size);
	return __real_fd_write_pieces_at(fd, pieces, count, offset);
}

void power_on_synced(int fd)
{
	struct dirty_file **link;

	if (dirty_files == NULL)
		return;
	link = find_file(status_of(fd).st_ino);
	if (*link != NULL)
		forget_file(link);
}

void power_cut(int i)
{
	const bool loses_all = below(2) == 0;

	note("%d loses power", i + 1);
	for (struct dirty_file **link = &dirty_files; *link != NULL;) {
		if ((*link)->member != i) {
			link = &(*link)->next;
			continue;
		}
		for (const struct undo *undo = (*link)->newest; undo != NULL; undo = undo->older)
			if (loses_all || below(2) == 0)
				undo_write((*link)->fd, undo);
		forget_file(link);
	}
}
