/*
 * Unix domain stream sockets and the credentials of their peers; see unix(7).
 */
#include "net/unix_socket.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "os/fd.h"

#include "base/banned.h"

enum {
	BACKLOG = 128
};

static int open_socket(const char *path, int flags, struct sockaddr_un *name, struct err *err)
{
	size_t size = strlen(path);
	int fd;

	*name = (struct sockaddr_un){ .sun_family = AF_UNIX };
	if (size == 0 || size >= sizeof(name->sun_path))
		return err_set(err, -ENAMETOOLONG, "%s: a socket path must be 1 to %zu bytes long",
			       path, sizeof(name->sun_path) - 1);
	memcpy(name->sun_path, path, size);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	return fd < 0 ? err_set_errno(err, -errno) : fd;
}

static int connect_to(const char *path, int flags, struct err *err)
{
	struct sockaddr_un name;
	int fd = open_socket(path, flags, &name, err), r;

	if (fd < 0 || connect(fd, (const struct sockaddr *)&name, sizeof(name)) == 0)
		return fd;
	r = err_set_errno(err, -errno);
	(void)fd_close(fd); /* report the first error */
	return err_wrap(err, r, "%s", path);
}

int unix_socket_connect(const char *path, struct err *err)
{
	return connect_to(path, 0, err);
}

int unix_socket_try_connect(const char *path, struct err *err)
{
	return connect_to(path, SOCK_NONBLOCK, err);
}

/* The umask sets the mode. A later chmod could be redirected to another file by a symlink. */
static int bind_to(int fd, const struct sockaddr_un *name, mode_t mode)
{
	mode_t before = umask(0777 & ~mode);
	int r = bind(fd, (const struct sockaddr *)name, sizeof(*name)) < 0 ? -errno : 0;

	(void)umask(before);
	return r;
}

/* Return whether path is a socket on which no process is listening. */
static bool is_stale_socket(const char *path)
{
	struct stat file;
	int other;

	if (lstat(path, &file) < 0 || !S_ISSOCK(file.st_mode))
		return false;
	other = unix_socket_connect(path, NULL);
	if (other >= 0)
		(void)fd_close(other); /* the connection was only a probe */
	return other == -ECONNREFUSED;
}

static int listen_at(const char *path, mode_t mode, struct err *err)
{
	struct sockaddr_un name;
	int fd = open_socket(path, 0, &name, err), r;

	if (fd < 0)
		return fd;
	r = bind_to(fd, &name, mode);
	if (r == -EADDRINUSE && is_stale_socket(path) && unlink(path) == 0)
		r = bind_to(fd, &name, mode);
	if (r == 0 && listen(fd, BACKLOG) < 0)
		r = -errno;
	if (r == 0)
		return fd;
	(void)fd_close(fd); /* report the first error */
	(void)err_set_errno(err, r);
	return err_wrap(err, r, "cannot listen at %s", path);
}

int unix_socket_listen(const char *path, struct err *err)
{
	return listen_at(path, 0600, err);
}

int unix_socket_listen_public(const char *path, struct err *err)
{
	return listen_at(path, 0666, err);
}

int socket_user(int fd, uint32_t *uid_out)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0)
		return -errno;
	if (peer.uid == (uid_t)-1) /* the kernel's answer for a socket without credentials */
		return -ENOTCONN;
	*uid_out = peer.uid;
	return 0;
}
