/*
 * Opens Unix domain stream sockets, and reads the credentials of their peers; see unix(7).
 */
#include "net/unix_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/trace.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	BACKLOG = 128
};

int unix_socket_check_path(const char *path, struct err *err)
{
	struct sockaddr_un name;

	if (path[0] == '\0' || strlen(path) >= sizeof(name.sun_path))
		return err_set(err, -ENAMETOOLONG, "%s: a socket path must be 1 to %zu bytes long",
			       path, sizeof(name.sun_path) - 1);
	return 0;
}

static int open_socket(const char *path, int flags, struct sockaddr_un *name, struct err *err)
{
	int r = unix_socket_check_path(path, err), fd;

	*name = (struct sockaddr_un){ .sun_family = AF_UNIX };
	if (r < 0)
		return r;
	memcpy(name->sun_path, path, strlen(path));
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | flags, 0);
	return fd < 0 ? err_set_errno(err, -errno) : fd;
}

static int connect_to(const char *path, int flags, struct err *err)
{
	struct sockaddr_un name;
	int fd = open_socket(path, flags, &name, err), r;

	TRACE("connect socket=%s", path);
	if (fd < 0 || connect(fd, (const struct sockaddr *)&name, sizeof(name)) == 0)
		return fd;
	r = err_set_errno(err, -errno);
	TRACE("connect-failure reason=%s", strerror(-r));
	fd_release(fd);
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
	other = unix_socket_try_connect(path, NULL);
	fd_release(other);
	return other == -ECONNREFUSED;
}

/*
 * Return a socket that listens at path and has this mode, or a negative errno. A socket file on
 * which no process is listening is replaced.
 */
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
	fd_release(fd);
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

/* fchmod does not accept an O_PATH descriptor, but chmod accepts its name in /proc. */
static int set_mode(int fd, mode_t mode)
{
	char name[sizeof("/proc/self/fd/4294967295")];
	struct stat file;

	if (fstat(fd, &file) < 0)
		return -errno;
	if (!S_ISSOCK(file.st_mode) || file.st_uid != geteuid() || file.st_nlink != 1)
		return -ENOTSOCK;
	(void)snprintf(name, sizeof(name), "/proc/self/fd/%u", (unsigned)fd);
	return chmod(name, mode) < 0 ? -errno : 0;
}

int unix_socket_set_public(const char *path, bool is_public, struct err *err)
{
	int fd = fd_open(path, O_PATH | O_NOFOLLOW, 0);
	int r = fd < 0 ? fd : set_mode(fd, is_public ? 0666 : 0600);

	fd_release(fd);
	if (r == 0)
		return 0;
	return err_wrap(err, err_set_errno(err, r), "cannot change the mode of %s", path);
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
