/*
 * Records the write errors of file systems in /dev/shm, which still works when a disk does not, is
 * writable in most sandboxes, and is emptied by a reboot.
 *
 *	holdfast-UID-MAJOR:MINOR.errors		its size is the count
 *	holdfast-UID-MAJOR:MINOR.dead		exists while every flush fails
 *
 * Anyone can create files there, so a file counts only if it belongs to this user or to root.
 */
#include "process/flush/flush_errors.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/fs/trust.h"

#include "base/banned.h"

struct record_path {
	char text[80];
};

static struct record_path path_of(uid_t user, uint64_t device, const char *suffix)
{
	struct record_path path;

	(void)snprintf(path.text, sizeof(path.text),
		       "/dev/shm/holdfast-%u-%" PRIu64 ":%" PRIu64 ".%s", user, device >> 32,
		       device & UINT32_MAX, suffix);
	return path;
}

static bool is_record(const struct stat *st)
{
	return S_ISREG(st->st_mode) && trust_has_owner(st) && st->st_nlink == 1;
}

/* Return the size of a user's record, or 0 if there is none. */
static uint64_t size_of(uid_t user, uint64_t device, const char *suffix)
{
	const struct record_path path = path_of(user, device, suffix);
	struct stat st;

	return lstat(path.text, &st) == 0 && is_record(&st) ? (uint64_t)st.st_size : 0;
}

/* Enlarge this user's record, which may be new. A hole takes no space, even if /dev/shm is full. */
static void enlarge(uint64_t device, const char *suffix)
{
	const struct record_path path = path_of(geteuid(), device, suffix);
	const int fd = fd_open(path.text, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0600);
	struct stat st;

	if (fd >= 0 && fd_stat(fd, &st) == 0 && is_record(&st))
		(void)!ftruncate(fd, st.st_size + 1); /* this flush reports the error anyway */
	fd_release(fd);
}

uint64_t flush_errors_count(uint64_t device)
{
	const uid_t user = geteuid();

	return size_of(user, device, "errors") + (user == 0 ? 0 : size_of(0, device, "errors"));
}

void flush_errors_add(uint64_t device)
{
	enlarge(device, "errors");
}

bool flush_errors_is_dead(uint64_t device)
{
	return size_of(geteuid(), device, "dead") > 0;
}

void flush_errors_set_dead(uint64_t device, bool is_dead)
{
	const struct record_path path = path_of(geteuid(), device, "dead");

	if (is_dead == flush_errors_is_dead(device))
		return;
	if (is_dead)
		enlarge(device, "dead");
	else
		(void)unlink(path.text); /* another flush may have removed it */
}
