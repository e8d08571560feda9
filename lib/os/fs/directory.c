/*
 * Lists the entries of directories, and removes directory trees.
 *
 * A removal keeps each directory open while it deletes that directory's entries, so another process
 * cannot redirect the removal by renaming a directory.
 */
#include "os/fs/directory.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

struct directory directory_of_fd(int fd)
{
	DIR *stream = fd < 0 ? NULL : fdopendir(fd);
	int error = fd < 0 ? fd : -errno;

	if (stream != NULL)
		return (struct directory){ .fd = fd, .stream = stream };
	fd_release(fd);
	return (struct directory){ .fd = -1, .error = error };
}

struct directory directory_open(int dir_fd, const char *path)
{
	return directory_of_fd(fd_open_at(dir_fd, path, O_RDONLY | O_DIRECTORY, 0));
}

bool directory_next(struct directory *d)
{
	while (d->error == 0) {
		const struct dirent *entry;

		errno = 0;
		entry = readdir(d->stream);
		if (entry == NULL) {
			d->error = -errno; /* 0 at the end of the directory */
			break;
		}
		d->name = entry->d_name;
		d->type = entry->d_type;
		if (strcmp(d->name, ".") != 0 && strcmp(d->name, "..") != 0)
			return true;
	}
	return false;
}

int directory_close(struct directory *d)
{
	if (d->stream != NULL)
		(void)closedir(d->stream); /* nothing was written */
	d->stream = NULL;
	return d->error;
}

uint64_t directory_count_descriptors(void)
{
	static const char path[] = "/proc/self/fd";
	struct directory d;
	uint64_t count = 0;
	struct stat st;

	/* Since Linux 6.2 the size is the count, which saves listing thousands of connections. */
	if (stat(path, &st) == 0 && st.st_size > 0)
		return (uint64_t)st.st_size;
	d = directory_open(AT_FDCWD, path);
	while (directory_next(&d))
		count++;
	return directory_close(&d) < 0 || count == 0 ? 0 : count - 1; /* without d.fd */
}

/* Remove a file, or a directory with all its contents. depth is 1 for the top of the tree. */
static int remove_entry(int dir_fd, const char *name, unsigned depth)
{
	struct directory d;

	if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR)
		return -errno;
	if (depth > DIRECTORY_DEPTH_MAX)
		return -ELOOP;
	/*
	 * Make the directory writable so that it can be emptied. Root needs no permission, and must
	 * not risk a chmod by name.
	 */
	if (geteuid() != 0)
		(void)!fchmodat(dir_fd, name, 0700, 0); /* the next steps report a failure */
	d = directory_of_fd(fd_open_at(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0));
	while (directory_next(&d))
		d.error = remove_entry(d.fd, d.name, depth + 1); /* an error ends the listing */
	if (directory_close(&d) != 0)
		return d.error;
	return unlinkat(dir_fd, name, AT_REMOVEDIR) < 0 ? -errno : d.error;
}

int directory_remove(int dir_fd, const char *name)
{
	return remove_entry(dir_fd, name, 1);
}
