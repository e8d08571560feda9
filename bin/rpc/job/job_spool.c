/*
 * Reads and writes the spool files that hold a job's input, output and result.
 *
 * Output is stored as a sequence of pieces, each with its size. One process appends to an output
 * file while others read it, so a reader ignores a last piece that is still incomplete.
 */
#include "bin/rpc/job/job_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/assert.h"
#include "codec/wire.h"
#include "os/fd.h"

#include "base/banned.h"

static_assert(JOB_OUTPUT_PIECE_BYTES == UINT16_MAX + 1, "every size field is valid");

enum {
	RESERVE_BYTES_MAX = 4 << 20
};

static const char *const suffixes[JOB_FILES] = { ".in", ".out", ".events", ".control" };

struct name {
	char text[JOB_ID_BYTES + sizeof(".control")];
};

static const char *name_of(struct name *name, const char *id, enum job_file file)
{
	(void)snprintf(name->text, sizeof(name->text), "%s%s", id, suffixes[file]);
	return name->text;
}

int job_spool_open(int spool_fd, const char *id, enum job_file file, int flags)
{
	struct name name = { "" };

	(void)name_of(&name, id, file);
	if (file == JOB_FILE_EVENTS || file == JOB_FILE_CONTROL) {
		if ((flags & O_CREAT) != 0 && mkfifoat(spool_fd, name.text, 0600) < 0 &&
		    errno != EEXIST)
			return -errno;
		flags = (flags & ~O_CREAT) | O_NONBLOCK;
	}
	return fd_open_at(spool_fd, name.text, flags | O_NOFOLLOW, 0600);
}

uint64_t job_spool_size(int spool_fd, const char *id, enum job_file file)
{
	struct name name = { "" };
	struct stat st;

	return fstatat(spool_fd, name_of(&name, id, file), &st, 0) < 0 ? 0 : (uint64_t)st.st_size;
}

uint64_t job_spool_remove(int spool_fd, const char *id, enum job_file file)
{
	uint64_t size = job_spool_size(spool_fd, id, file);
	struct name name = { "" };

	return unlinkat(spool_fd, name_of(&name, id, file), 0) < 0 ? 0 : size;
}

bool job_spool_parse_name(const char *name, char id[static JOB_ID_BYTES + 1], enum job_file *file)
{
	if (!job_id_is_valid(span_of(name, strcspn(name, "."))))
		return false;
	for (int i = 0; i < JOB_FILES; i++) {
		if (strcmp(name + JOB_ID_BYTES, suffixes[i]) != 0)
			continue;
		memcpy(id, name, JOB_ID_BYTES);
		id[JOB_ID_BYTES] = '\0';
		*file = (enum job_file)i;
		return true;
	}
	return false;
}

int job_spool_write_input(int spool_fd, const char *id, struct span input)
{
	int fd = job_spool_open(spool_fd, id, JOB_FILE_INPUT, O_WRONLY | O_CREAT | O_EXCL);
	int r = fd < 0 ? fd : fd_write(fd, input);

	if (r == 0)
		r = fd_sync(fd);
	if (r == 0)
		r = fd_sync(spool_fd);
	fd_release(fd); /* the sync has reported any error */
	return r;
}

int job_spool_read_result(int fd, struct job_info *info)
{
	char bytes[JOB_RESULT_BYTES];
	int64_t n = fd_read_at(fd, bytes, sizeof(bytes), 0);

	return n < 0 ? (int)n : job_result_decode(span_of(bytes, (size_t)n), info);
}

void job_spool_read_progress(int spool_fd, struct job_info *info)
{
	char bytes[16];
	int fd = job_spool_open(spool_fd, info->id, JOB_FILE_OUTPUT, O_RDONLY);
	int64_t n = fd < 0 ? 0 : fd_read_at(fd, bytes, sizeof(bytes), JOB_RESULT_BYTES);
	struct wire w = wire_reader(span_of(bytes, n < 0 ? 0 : (size_t)n));

	fd_release(fd);
	info->output_bytes = wire_u64(&w);
	info->dropped_bytes = wire_u64(&w);
}

int job_spool_write_dropped(int fd, uint64_t bytes)
{
	char field[8];
	struct wire_writer w = wire_writer(field, sizeof(field));

	wire_put_u64(&w, bytes);
	return fd_write_at(fd, span_of(field, sizeof(field)), JOB_RESULT_BYTES + 8);
}

struct job_space job_spool_space(int spool_fd)
{
	struct statvfs st;
	uint64_t eighth;

	if (fstatvfs(spool_fd, &st) < 0 || st.f_blocks == 0)
		return (struct job_space){ .available = UINT64_MAX / 2 };
	eighth = (uint64_t)st.f_blocks * st.f_frsize / 8;
	if (eighth > RESERVE_BYTES_MAX)
		eighth = RESERVE_BYTES_MAX;
	return (struct job_space){ .available = (uint64_t)st.f_bavail * st.f_frsize,
				   .reserve = eighth };
}

uint64_t job_cursor_offset(const struct job_cursor *at)
{
	return JOB_OUTPUT_HEAD_BYTES + at->pieces * JOB_PIECE_HEAD_BYTES + at->bytes;
}

int job_spool_write_piece(int fd, struct job_cursor *at, int stream, struct span piece)
{
	/* The stream, and the size minus 1 as a big-endian u16. */
	uint8_t head[JOB_PIECE_HEAD_BYTES] = { (uint8_t)stream, (uint8_t)((piece.len - 1) >> 8),
					       (uint8_t)(piece.len - 1) };
	struct iovec parts[] = { { head, sizeof(head) },
				 { (void *)(uintptr_t)piece.data, piece.len } };
	int r = fd_write_pieces_at(fd, parts, 2, job_cursor_offset(at));
	char progress[8];
	struct wire_writer w = wire_writer(progress, sizeof(progress));

	if (r < 0)
		return r;
	at->pieces++;
	at->bytes += piece.len;
	/* Publish the new size of the output in the progress field, which follows the result. */
	wire_put_u64(&w, at->bytes);
	return fd_write_at(fd, span_of(progress, sizeof(progress)), JOB_RESULT_BYTES);
}

size_t job_spool_read_piece(int fd, struct job_cursor *at, int *stream, char *room)
{
	uint64_t offset = job_cursor_offset(at);
	uint8_t head[JOB_PIECE_HEAD_BYTES];
	size_t size;

	if (fd_read_at(fd, head, sizeof(head), offset) != sizeof(head) ||
	    (head[0] != STDOUT_FILENO && head[0] != STDERR_FILENO))
		return 0;
	size = ((size_t)head[1] << 8 | head[2]) + 1;
	if (fd_read_at(fd, room, size, offset + sizeof(head)) != (int64_t)size)
		return 0;
	*stream = head[0];
	at->pieces++;
	at->bytes += size;
	return size;
}

int job_spool_discard_output(int spool_fd, const char *id)
{
	static const char no_progress[JOB_OUTPUT_HEAD_BYTES - JOB_RESULT_BYTES];
	int fd, r;

	if (job_spool_size(spool_fd, id, JOB_FILE_OUTPUT) < JOB_OUTPUT_HEAD_BYTES)
		return 0; /* extending a damaged file would make the job appear unstarted */
	fd = job_spool_open(spool_fd, id, JOB_FILE_OUTPUT, O_WRONLY);
	if (fd < 0)
		return fd;
	r = ftruncate(fd, JOB_OUTPUT_HEAD_BYTES) < 0 ? -errno : 0;
	if (r == 0)
		r = fd_write_at(fd, span_of(no_progress, sizeof(no_progress)), JOB_RESULT_BYTES);
	fd_release(fd);
	return r;
}
