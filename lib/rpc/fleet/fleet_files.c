/*
 * Every file is created with O_EXCL, so a link that was planted in the directory is never followed.
 */
#include "rpc/fleet/fleet_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "os/fd.h"
#include "os/safe_path.h"

#include "base/banned.h"

enum {
	STEM_BYTES_MAX = 200, /* a longer name is shortened, and ends in a digest */
	DIGEST_BYTES = 16
};

static const char *const suffixes[] = { ".out", ".err", ".status" };

static bool is_kept(char c, bool is_first)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
	       (!is_first && strchr("._:-", c) != NULL);
}

const char *fleet_files_name(const char *host, const char *suffix,
			     char name[static FLEET_FILES_NAME_BYTES])
{
	const char *at = host;
	size_t used = 0;

	for (; *at != '\0' && used < STEM_BYTES_MAX; at++) {
		if (is_kept(*at, at == host)) {
			name[used++] = *at;
			continue;
		}
		name[used++] = '%';
		hex_encode(span_of(at, 1), name + used);
		used += 2;
	}
	if (*at != '\0') {
		struct sha256 hash = sha256_start(sha256_portable);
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

static int close_streams(struct fleet_files *f, struct err *err)
{
	int first = fd_close(f->fds[0]), second = fd_close(f->fds[1]);

	f->fds[0] = f->fds[1] = -1;
	return first < 0 || second < 0 ? err_set_errno(err, first < 0 ? first : second) : 0;
}

int fleet_files_prepare(const char *path, const struct fleet_host *hosts, size_t count,
			struct err *err)
{
	char name[FLEET_FILES_NAME_BYTES];
	int dir_fd, r = 0;

	if (mkdir(path, 0777) < 0 && errno != EEXIST)
		return err_set_errno(err, -errno);
	dir_fd = safe_path_open(path, O_RDONLY | O_DIRECTORY, 0, err);
	if (dir_fd < 0)
		return dir_fd;
	for (size_t i = 0; i < 3 * count && r == 0; i++)
		r = remove_file(dir_fd, fleet_files_name(hosts[i / 3].name, suffixes[i % 3], name),
				err);
	if (r == 0)
		return dir_fd;
	(void)fd_close(dir_fd); /* nothing was written through it */
	return r;
}

int fleet_files_open(struct fleet_files *f, int dir_fd, const char *host, struct err *err)
{
	int r = close_streams(f, err);

	for (int i = 0; i < 2 && r >= 0; i++) {
		r = create_file(dir_fd, host, suffixes[i], err);
		f->fds[i] = r < 0 ? -1 : r;
	}
	return r < 0 ? r : 0;
}

int fleet_files_write(const struct fleet_files *f, int stream, struct span piece, struct err *err)
{
	int r = fd_write(f->fds[stream], piece);

	return r < 0 ? err_set_errno(err, r) : 0;
}

int fleet_files_finish(struct fleet_files *f, int dir_fd, const struct fleet_host *h,
		       struct err *err)
{
	char line[2 * LIMIT_ERR_BYTES], code[16] = "-";
	int fd, closed, r = close_streams(f, err);

	if (r < 0)
		return r;
	if (h->has_exited)
		(void)snprintf(code, sizeof(code), "%u", (unsigned)h->code);
	(void)snprintf(line, sizeof(line), "%s\t%s\t%s\n", fleet_host_state_name(h->state), code,
		       h->reason.text);
	fd = create_file(dir_fd, h->name, suffixes[2], err);
	if (fd < 0)
		return fd;
	r = fd_write(fd, span_str(line));
	closed = fd_close(fd);
	return r < 0 || closed < 0 ? err_set_errno(err, r < 0 ? r : closed) : 0;
}
