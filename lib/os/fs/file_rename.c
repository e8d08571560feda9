/*
 * Renames a file over an existing file, with a workaround for SMB shares.
 *
 * If any process on this host has the target open, Linux's SMB client deletes the target and then
 * fails the rename. On SMB, this module therefore first moves the target to a temporary name. Each
 * rename on SMB passes RENAME_NOREPLACE, because another process may create a file under the
 * target's name while that name is free.
 */
#include "os/fs/file_rename.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "os/random.h"

#include "base/banned.h"

enum {
	ASIDE_NAME_BYTES = 64,
	TRIES_MAX = 10,
	PAUSE_MS = 200,
};

static int rename_to_free_name(int dir_fd, const char *from, const char *to)
{
	return renameat2(dir_fd, from, dir_fd, to, RENAME_NOREPLACE) < 0 ? -errno : 0;
}

/*
 * Rename the file `name` to a new temporary name, and store that name in `aside`. If `aside`
 * already names an older version that an earlier call has moved, remove that version.
 */
static int move_aside(int dir_fd, const char *name, char aside[static ASIDE_NAME_BYTES])
{
	char next[ASIDE_NAME_BYTES];
	uint64_t number;
	struct stat st;
	int r;

	if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	if (S_ISDIR(st.st_mode))
		return -EISDIR;
	/* Never reuse a name: a removed file keeps it until the last reader has closed the file. */
	random_fill(&number, sizeof(number));
	(void)snprintf(next, sizeof(next), ".holdfast-old-%016" PRIx64 ".tmp", number);
	r = rename_to_free_name(dir_fd, name, next);
	if (r < 0)
		return r;
	if (aside[0] != '\0')
		(void)unlinkat(dir_fd, aside, 0); /* directory walks skip a leftover */
	memcpy(aside, next, sizeof(next));
	return 0;
}

/*
 * Rename `from` over `to` by moving the old `to` aside first. Repeat that while other clients get
 * in the way. Return 0, -EBUSY if the target keeps reappearing, or another negative errno.
 */
static int rename_on_smb(int dir_fd, const char *from, const char *to)
{
	char aside[ASIDE_NAME_BYTES] = ""; /* the temporary name of the old target, if any */
	int r = rename_to_free_name(dir_fd, from, to);

	/* -EEXIST: the target is in the way. -EIO: another client has the file open. */
	for (unsigned tries = 0; (r == -EEXIST || r == -EIO) && tries < TRIES_MAX; tries++) {
		if (r == -EEXIST)
			r = move_aside(dir_fd, to, aside);
		if (r == -EIO || r == -ENOENT) /* another client has opened or moved the file */
			clock_pause(PAUSE_MS);
		else if (r < 0)
			break;
		r = rename_to_free_name(dir_fd, from, to);
	}
	/* Remove the old target after a success, and put it back after a failure. */
	if (aside[0] != '\0') {
		if (r == 0)
			(void)unlinkat(dir_fd, aside, 0); /* directory walks skip a leftover */
		else if (rename_to_free_name(dir_fd, aside, to) < 0)
			log_warning("%s: the old version remains in its directory as %s", to,
				    aside);
	}
	return r == -EEXIST ? -EBUSY : r;
}

int file_rename_over(int dir_fd, const char *from, const char *to)
{
	if (mount_point_is_smb(dir_fd))
		return rename_on_smb(dir_fd, from, to);
	return renameat(dir_fd, from, dir_fd, to) < 0 ? -errno : 0;
}

int file_rename_new(int dir_fd, const char *from, const char *to)
{
	const int r = rename_to_free_name(dir_fd, from, to);

	return r == 0 || r == -EEXIST ? r : file_rename_over(dir_fd, from, to);
}
