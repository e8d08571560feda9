/*
 * Writes each host's output and status files for rpc fleet --output-dir.
 *
 * Every file is created with O_EXCL, so a link that was planted in the directory is never followed.
 */
#include "bin/rpc/fleet/fleet_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/safe_path.h"

#include "base/banned.h"

enum {
	STEM_BYTES_MAX = 200, /* a longer name is shortened, and ends in a digest */
	DIGEST_BYTES = 16
};

/* Indexes of suffixes and old_suffixes. */
enum {
	OUT_FILE,
	ERR_FILE,
	STATUS_FILE
};

static const char *const suffixes[] = { ".out", ".err", ".status" };
static const char *const old_suffixes[] = { ".out.old", ".err.old", ".status.old" };

static bool is_safe_in_name(char c, bool is_first)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       (!is_first && strchr("._:-", c) != NULL);
}

const char *fleet_files_name(const char *host, const char *suffix,
			     char name[static FLEET_FILES_NAME_BYTES])
{
	const char *at = host;
	size_t used = 0;

	/* Escape unsafe characters as %XX. */
	for (; *at != '\0' && used < STEM_BYTES_MAX; at++) {
		if (is_safe_in_name(*at, at == host)) {
			name[used++] = *at;
			continue;
		}
		name[used++] = '%';
		hex_encode(span_of(at, 1), name + used);
		used += 2;
	}
	/* The name was cut short, so append a digest of all of it to keep it unique. */
	if (*at != '\0') {
		struct sha256 hash = sha256_start();
		uint8_t sum[SHA256_BYTES];

		sha256_add(&hash, span_str(host));
		sha256_end(&hash, sum);
		name[used++] = '~';
		hex_encode(span_of(sum, DIGEST_BYTES), name + used);
		used += 2 * DIGEST_BYTES;
	}
	(void)snprintf(name + used, FLEET_FILES_NAME_BYTES - used, "%s", suffix);
	return name;
}

static int file_error(struct err *err, int error, const char *name)
{
	return err_wrap(err, err_set_errno(err, error), "%s", name);
}

static int remove_file(int dir_fd, const char *name, struct err *err)
{
	return unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT ? 0
								 : file_error(err, -errno, name);
}

static int create_file(int dir_fd, const char *host, const char *suffix, struct err *err)
{
	char name[FLEET_FILES_NAME_BYTES];
	int r = remove_file(dir_fd, fleet_files_name(host, suffix, name), err);

	if (r < 0)
		return r;
	r = fd_open_at(dir_fd, name, O_WRONLY | O_CREAT | O_EXCL, 0666);
	return r < 0 ? file_error(err, r, name) : r;
}

int fleet_files_close(struct fleet_files *f, struct err *err)
{
	int first = fd_close(f->fds[0]), second = fd_close(f->fds[1]);

	f->fds[0] = f->fds[1] = -1;
	if (first < 0)
		return err_set_errno(err, first);
	return second < 0 ? err_set_errno(err, second) : 0;
}

static int remove_files(int dir_fd, const char *host, const char *const list[static 3],
			struct err *err)
{
	char name[FLEET_FILES_NAME_BYTES];
	int r = 0;

	for (int i = 0; i < 3 && r == 0; i++)
		r = remove_file(dir_fd, fleet_files_name(host, list[i], name), err);
	return r;
}

/* Return 1 if the file exists, 0 if not, or a negative errno. */
static int has_file(int dir_fd, const char *host, const char *suffix, struct err *err)
{
	char name[FLEET_FILES_NAME_BYTES];
	struct stat info;

	if (fstatat(dir_fd, fleet_files_name(host, suffix, name), &info, AT_SYMLINK_NOFOLLOW) == 0)
		return 1;
	return file_is_absent(-errno) ? 0 : file_error(err, -errno, name);
}

/*
 * Rename the files that the previous run has left for a host to their .old names.
 *
 * If .old files still exist, the previous run got no complete result. Its files are then deleted,
 * and the .old ones are kept.
 *
 * NAME.out stands for the whole set of files, and is therefore renamed last.
 */
static int set_aside(int dir_fd, const char *host, struct err *err)
{
	char from[FLEET_FILES_NAME_BYTES], to[FLEET_FILES_NAME_BYTES];
	/* Each is 1, 0, or a negative errno. */
	int has_current = has_file(dir_fd, host, suffixes[OUT_FILE], err);
	int has_old =
		has_current > 0 ? has_file(dir_fd, host, old_suffixes[OUT_FILE], err) : has_current;

	if (has_old < 0)
		return has_old;
	/* Without NAME.out, the other files are leftovers. An .old set is never replaced. */
	if (has_current == 0 || has_old > 0)
		return remove_files(dir_fd, host, suffixes, err);
	for (int i = STATUS_FILE; i >= OUT_FILE; i--)
		if (renameat(dir_fd, fleet_files_name(host, suffixes[i], from), dir_fd,
			     fleet_files_name(host, old_suffixes[i], to)) < 0 &&
		    errno != ENOENT)
			return file_error(err, -errno, from);
	return 0;
}

int fleet_files_prepare(const char *path, const struct fleet_host *hosts, size_t count,
			struct err *err)
{
	int dir_fd, r = 0;

	if (mkdir(path, 0777) < 0 && errno != EEXIST)
		return err_set_errno(err, -errno);
	dir_fd = safe_path_open(path, O_RDONLY | O_DIRECTORY, 0, err);
	if (dir_fd < 0)
		return dir_fd;
	for (size_t i = 0; i < count && r == 0; i++)
		r = set_aside(dir_fd, hosts[i].name, err);
	if (r == 0)
		return dir_fd;
	fd_release(dir_fd);
	return r;
}

int fleet_files_open(struct fleet_files *f, int dir_fd, const char *host, struct err *err)
{
	int r = fleet_files_close(f, err);

	f->sizes[0] = f->sizes[1] = 0;
	f->is_truncated = f->has_write_failed = false;
	for (int i = 0; i < 2 && r >= 0; i++) {
		r = create_file(dir_fd, host, suffixes[i], err);
		f->fds[i] = r < 0 ? -1 : r;
	}
	return r < 0 ? r : 0;
}

int fleet_files_write(struct fleet_files *f, int stream, struct span piece, struct err *err)
{
	int r;

	if (piece.len > f->bytes_max - f->sizes[stream]) {
		piece.len = (size_t)(f->bytes_max - f->sizes[stream]);
		f->is_truncated = true;
	}
	f->sizes[stream] += piece.len;
	r = fd_write(f->fds[stream], piece);
	if (r == 0)
		return 0;
	f->has_write_failed = true;
	return err_set_errno(err, r);
}

int fleet_files_finish(struct fleet_files *f, int dir_fd, const struct fleet_host *h,
		       struct err *err)
{
	char line[2 * LIMIT_ERR_BYTES], code[16] = "-";
	bool is_truncated = f->is_truncated || f->has_write_failed || h->is_truncated;
	/* The old files may be the only complete copy of the output that was replayed. */
	bool is_partial_replay = h->is_replayed && is_truncated;
	int fd, close_error, r = fleet_files_close(f, err);

	/* A host without output or an exit status keeps no empty files. */
	if (r == 0 && f->sizes[0] + f->sizes[1] == 0 && !h->has_exited)
		r = remove_files(dir_fd, h->name, suffixes, err);
	/* A new result supersedes the files of the earlier run. */
	if (r == 0 && h->has_exited && !is_partial_replay)
		r = remove_files(dir_fd, h->name, old_suffixes, err);
	if (r < 0)
		return r;
	/* The status file has one line: the state, the exit status or "-", and the reason. */
	if (h->has_exited)
		(void)snprintf(code, sizeof(code), "%u", (unsigned)h->code);
	(void)snprintf(line, sizeof(line), "%s\t%s\t%s%s%s\n", fleet_host_state_name(h->state),
		       code, h->reason.text, is_truncated && h->reason.text[0] != '\0' ? "; " : "",
		       is_truncated ? "output truncated" : "");
	fd = create_file(dir_fd, h->name, suffixes[STATUS_FILE], err);
	if (fd < 0)
		return fd;
	r = fd_write(fd, span_str(line));
	close_error = fd_close(fd);
	if (r < 0)
		return err_set_errno(err, r);
	return close_error < 0 ? err_set_errno(err, close_error) : 0;
}
