/*
 * Keeps a temporary file in memory until it grows, and then moves it to TMPDIR.
 *
 * The descriptor is the only state. A file in memory is recognized by accepting seals, which those
 * of file_open_temporary do not.
 */
#include "os/fs/spill_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

int spill_file_open(void)
{
	const int fd = memfd_create("temporary", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	return fd < 0 ? file_open_temporary() : fd;
}

static bool is_in_memory(int fd)
{
	const int seals = fd > STDERR_FILENO ? fcntl(fd, F_GET_SEALS) : -1;

	return seals >= 0 && (seals & F_SEAL_SEAL) == 0;
}

static int move_to_disk(int fd)
{
	const int disk_fd = file_open_temporary();
	char *bytes = mem_alloc(SPILL_FILE_MEMORY_BYTES);
	const int64_t n = disk_fd < 0 ? disk_fd : fd_read_at(fd, bytes, SPILL_FILE_MEMORY_BYTES, 0);
	int r = n < 0 ? (int)n : fd_write(disk_fd, span_of(bytes, (size_t)n));

	if (r == 0 && dup3(disk_fd, fd, O_CLOEXEC) < 0)
		r = -errno;
	fd_release(disk_fd); /* it has been duplicated, or is not needed */
	mem_free(bytes);
	return r;
}

int spill_file_prepare(int fd, size_t size)
{
	struct stat st;

	if (!is_in_memory(fd) || fd_stat(fd, &st) < 0)
		return 0;
	if ((size_t)st.st_size > SPILL_FILE_MEMORY_BYTES)
		return 0; /* the copy has failed, and the caller has chosen to continue */
	return size > SPILL_FILE_MEMORY_BYTES - (size_t)st.st_size ? move_to_disk(fd) : 0;
}
