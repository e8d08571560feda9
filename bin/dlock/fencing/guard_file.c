/*
 * Records the highest fencing token in a file, and refuses stale tokens.
 *
 * The file is one line of fixed length, with a checksum, that is overwritten in place.
 */
#include "bin/dlock/fencing/guard_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/num.h"
#include "cli/announced_lock.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "storage/unlink_check.h"

#include "base/banned.h"

enum {
	TOKEN_DIGITS = 20,
	LINE_BYTES = TOKEN_DIGITS + 1 + 16 + 1 /* token, checksum and newline; one write */
};

static void write_line(uint64_t token, char line[static LINE_BYTES + 1])
{
	(void)snprintf(line, TOKEN_DIGITS + 1, "%0*" PRIu64, TOKEN_DIGITS, token);
	(void)snprintf(line + TOKEN_DIGITS, LINE_BYTES + 1 - TOKEN_DIGITS, " %016" PRIx64 "\n",
		       xxh64(span_of(line, TOKEN_DIGITS), 0));
}

/*
 * Read the token in the file, or 0 if the file is empty. Return -EBADMSG for a wrong size or
 * checksum, and the error of num_parse for a malformed number.
 */
static int read_token(int fd, uint64_t *out)
{
	char line[LINE_BYTES], expected[LINE_BYTES + 1];
	int64_t size = fd_read_at(fd, line, sizeof(line), 0);
	int r;

	*out = 0;
	if (size <= 0)
		return (int)size;
	if (size != LINE_BYTES)
		return -EBADMSG;
	r = num_parse(span_of(line, TOKEN_DIGITS), 0, UINT64_MAX, out);
	/* Verify the checksum by formatting the line again. */
	write_line(*out, expected);
	return r == 0 && memcmp(line, expected, LINE_BYTES) != 0 ? -EBADMSG : r;
}

static int write_token(int fd, uint64_t token)
{
	char line[LINE_BYTES + 1];

	write_line(token, line);
	return fd_write_at(fd, span_of(line, LINE_BYTES), 0);
}

/*
 * Log an error about a guard file, and return the exit status. -EINVAL and -ERANGE come from
 * parsing the token, and mean a corrupt file like -EBADMSG.
 */
static enum exit_code refuse(const char *what, int error)
{
	struct err err;

	if (error == -EBADMSG || error == -EINVAL || error == -ERANGE)
		err_set(&err, error, "corrupt, or not a guard file");
	else
		err_set_errno(&err, error);
	log_error_cause(&err, "%s", what);
	return exit_from_errno(error == -EINVAL || error == -ERANGE ? -EBADMSG : error);
}

enum exit_code guard_file_admit(const char *path, uint64_t token, int *lock_fd)
{
	uint64_t highest = 0;
	int fd, r;

	fd = announced_lock_path(path, O_RDWR | O_CREAT, 0666);
	if (fd < 0)
		return refuse(path, fd);
	r = read_token(fd, &highest);
	if (r == 0 && highest == 0)
		unlink_check_warn_temporary(path); /* the file is new */
	if (r == 0 && token < highest) {
		log_error("%s: fencing token %" PRIu64 " is stale: token %" PRIu64
			  " has already been used",
			  path, token, highest);
		return EXIT_LOST;
	}
	/* Sync the name before the first token, so that a token shows that the name is durable. */
	if (r == 0 && highest == 0 && token > 0)
		r = file_sync_parent(path);
	if (r == 0 && token > highest)
		r = write_token(fd, token);
	if (r == 0)
		r = fd_sync(fd); /* also for an equal token, whose writer may have been killed */
	if (r < 0)
		return refuse(path, r);
	*lock_fd = fd;
	return EXIT_YES;
}
