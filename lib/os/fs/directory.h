/*
 * Lists the entries of a directory, and removes directory trees. An error ends a listing and is
 * returned by directory_close, so the caller checks for errors only once:
 *
 *	struct directory d = directory_open(AT_FDCWD, path);
 *
 *	while (directory_next(&d))
 *		use(d.fd, d.name);
 *	r = directory_close(&d);
 */
#ifndef OS_FS_DIRECTORY_H
#define OS_FS_DIRECTORY_H

#include <dirent.h>
#include <fcntl.h>
#include <stdint.h>

enum {
	DIRECTORY_DEPTH_MAX = 200 /* of a tree that directory_remove can remove */
};

struct directory {
	int fd; /* for calls such as unlinkat(2) */
	int error; /* 0 or a negative errno; the caller may set it to end the listing */
	const char *name; /* of the current entry; valid until the next call */
	unsigned char type; /* of that entry, as in d_type */
	DIR *stream; /* private */
};

/* Start listing an open directory, and take ownership of fd. fd may be a negative errno. */
struct directory directory_of_fd(int fd);

/* Start listing a path relative to dir_fd. Symbolic links are followed. */
struct directory directory_open(int dir_fd, const char *path);

/* Advance to the next entry other than "." and "..". Return false at the end or after an error. */
bool directory_next(struct directory *d);

/* End a listing, which need not be complete, and return d->error. */
int directory_close(struct directory *d);

/* Return the number of descriptors that /proc lists for this process, or 0 if it is unknown. */
uint64_t directory_count_descriptors(void);

/*
 * Remove `name` and everything below it, without following symbolic links. No other user may be
 * able to rename entries of dir_fd, because that user could substitute another tree. Return 0, also
 * if the entry does not exist, or a negative errno.
 */
int directory_remove(int dir_fd, const char *name);

#endif
