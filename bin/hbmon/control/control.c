/*
 * Implements both sides of the control socket, through which commands such as `hbmon status` reach
 * a monitor on this host. The monitor opens the socket, and clients send requests to it.
 *
 * Both sides derive the socket's default path from the port on which the monitor receives
 * heartbeats, so a client needs no configuration.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/hbmon/control/control.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "net/address.h"
#include "net/interface.h"
#include "net/unix_socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/user_path.h"
#include "os/log.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	NAME_BYTES = 48,
	ANSWER_MS = 5000,
	ANSWER_MS_MIN = 1000
};

static const char system_directory[] = "/run/hbmon";

bool control_port(struct span address, uint16_t *out)
{
	struct span port = address;
	uint64_t number;

	while (span_find(port, ':') < port.len)
		port = span_from(port, span_find(port, ':') + 1);
	if (!address_is_valid(address) || num_parse(port, 1, UINT16_MAX, &number) < 0)
		return false;
	*out = (uint16_t)number;
	return true;
}

/* Return the ID of the network namespace, or 0 if the kernel is older than Linux 5.14. */
static uint64_t network_namespace(void)
{
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	uint64_t cookie = 0;
	socklen_t size = sizeof(cookie);

	(void)getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &size);
	fd_release(fd);
	return cookie;
}

/*
 * Return the default path in the system's directory or the user's; the caller frees it. A port
 * identifies a monitor only within one network namespace.
 */
static char *default_path(bool is_system, uint16_t port)
{
	char *own = is_system ? NULL : user_path_state("hbmon"), *path;
	char name[NAME_BYTES];

	(void)snprintf(name, sizeof(name), "%u-%" PRIu64 ".sock", port, network_namespace());
	path = path_join(span_str(is_system ? system_directory : own), span_str(name));
	mem_free(own);
	return path;
}

static bool is_owner(const char *directory, uint32_t user)
{
	struct stat st;

	return stat(directory, &st) == 0 && st.st_uid == user;
}

static int make_system_directory(struct err *err)
{
	if (mkdir(system_directory, 0755) < 0 && errno != EEXIST)
		return err_wrap(err, err_set_errno(err, -errno), "cannot create %s",
				system_directory);
	return 0;
}

/* A service user gets the system's directory if it owns that directory. */
static bool uses_system_directory(void)
{
	return geteuid() == 0 || is_owner(system_directory, geteuid());
}

char *control_own_path(const char *path, uint16_t port)
{
	char directory[PATH_MAX];
	struct sockaddr_un name;

	if (path == NULL)
		return default_path(uses_system_directory(), port);
	if (path[0] == '/' || getcwd(directory, sizeof(directory)) == NULL ||
	    strlen(directory) + 1 + strlen(path) >= sizeof(name.sun_path))
		return mem_copy(path, strlen(path));
	return path_join(span_str(directory), span_str(path));
}

struct control_server *control_open_default(struct control_server_config config, uint16_t port)
{
	bool is_system = uses_system_directory();
	char *path = default_path(is_system, port);
	struct control_server *server = NULL;
	struct err err;
	int r = is_system ? make_system_directory(&err) : shared_file_make_parents(path, &err);

	config.path = path;
	if (r == 0)
		r = control_server_open(&server, &config, &err);
	if (r < 0)
		log_warning_hint(LOG_TEXT("hbmon status will not find this process: %s", err.text),
				 "choose another socket with --control PATH");
	mem_free(path);
	return server;
}

/* --- Client side. */

/* Refuse a server whose user merely took the name in a directory such as /tmp. */
static int check_server(int fd, const char *path, struct err *err)
{
	char *directory = path_dir(path);
	uint32_t user = 0;
	int r = socket_user(fd, &user);

	if (r < 0)
		(void)err_set_errno(err, r);
	else if (user != 0 && user != geteuid() && !is_owner(directory, user))
		r = err_set(err, -EACCES,
			    "the socket is served by user %" PRIu32 ", who does not own %s", user,
			    directory);
	mem_free(directory);
	return r;
}

static struct timeval answer_timeout(const struct control_target *target)
{
	uint64_t now_ms = clock_now_ms(), wait_ms = ANSWER_MS + target->work_ms;

	if (target->deadline_ms != 0)
		wait_ms = num_min(wait_ms,
				  num_max(target->deadline_ms, now_ms + ANSWER_MS_MIN) - now_ms);
	return (struct timeval){ .tv_sec = (time_t)(wait_ms / 1000),
				 .tv_usec = (suseconds_t)(wait_ms % 1000 * 1000) };
}

/* The monitor disconnects other users without a response, which looks the same as its death. */
static int explain_failure(int fd, int error, struct err *err)
{
	uint32_t user = 0;

	if (error == -ETIMEDOUT)
		return err_set(err, error, "the monitor does not respond");
	if (error != -ECONNRESET)
		return err_set_errno(err, error);
	if (geteuid() != 0 && socket_user(fd, &user) == 0 && user != geteuid())
		return err_set_errno(err, -EACCES);
	return err_set(err, error, "the monitor closed the connection");
}

/*
 * Send a request to the socket at target->path, and append the response to text. Return 0 or a
 * negative errno, which is -ECONNREFUSED if no monitor listens there.
 */
static int ask_at(const struct control_target *target, const char *request, struct buf *text,
		  struct err *err)
{
	struct timeval timeout = answer_timeout(target);
	const char *path = target->path;
	int fd = unix_socket_try_connect(path, NULL), r;

	if (fd == -ENOENT || fd == -ECONNREFUSED)
		return err_set(err, -ECONNREFUSED, "no monitor (hbmon watch) is listening on %s",
			       path);
	if (fd < 0) /* -EAGAIN means that the monitor's backlog is full */
		return explain_failure(fd, fd == -EAGAIN ? -ETIMEDOUT : fd, err);
	r = check_server(fd, path, err);
	if (r == 0) {
		/* Make the socket blocking, with a timeout for the response. */
		if (fcntl(fd, F_SETFL, 0) < 0 ||
		    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0)
			r = -errno;
		else
			r = control_exchange(fd, span_str(request), text, err);
		/* control_exchange has already explained a mismatch of versions in err. */
		if (r < 0 && r != -EPROTONOSUPPORT)
			r = explain_failure(fd, r, err);
	}
	fd_release(fd);
	return r;
}

/* Return the path that the options or the environment specify, or NULL if the port decides. */
static const char *explicit_path(const struct control_target *target)
{
	const char *inherited = getenv(CONTROL_VARIABLE);

	if (target->path != NULL || target->address != NULL)
		return target->path;
	return inherited != NULL && inherited[0] != '\0' ? inherited : NULL;
}

static int ask_at_default(struct control_target target, bool is_system, uint16_t port,
			  const char *request, struct buf *text, struct err *err)
{
	char *path = default_path(is_system, port);
	int r;

	target.path = path;
	r = ask_at(&target, request, text, err);
	mem_free(path);
	return r;
}

/* Return whether a monitor listens in the user's directory, and this user can reach it. */
static bool has_own_monitor(uint16_t port)
{
	char *path = default_path(/* is_system */ false, port);
	int fd = unix_socket_try_connect(path, NULL);

	mem_free(path);
	if (fd < 0)
		return fd == -EAGAIN;
	fd_release(fd);
	return true;
}

/* Like ask_at. Without an explicit path, look first where this user's monitor would listen. */
static int ask(const struct control_target *target, const char *request, struct buf *text,
	       struct err *err)
{
	struct control_target found = *target;
	int r = -ECONNREFUSED;
	uint16_t port;

	if (target->path != NULL && target->address != NULL)
		return err_set(err, -EINVAL, "--control and --listen cannot be used together");
	found.path = explicit_path(target);
	if (found.path != NULL)
		return ask_at(&found, request, text, err);
	if (!control_target_port(target, &port))
		return err_set(err, -EINVAL, "invalid address; expected HOST:PORT");
	if (!uses_system_directory())
		r = ask_at_default(found, /* is_system */ false, port, request, text, err);
	if (r == -ECONNREFUSED)
		r = ask_at_default(found, /* is_system */ true, port, request, text, err);
	/* The monitor may have started before its user owned the system's directory. */
	if (r == -ECONNREFUSED && geteuid() != 0 && has_own_monitor(port))
		r = ask_at_default(found, /* is_system */ false, port, request, text, err);
	return r;
}

const char *control_validate_address(const char *address)
{
	struct address_list list = { .count = 0 };

	if (!address_is_valid(span_str(address)))
		return "invalid address; expected HOST:PORT";
	if (address_resolve(span_str(address), &list, NULL) < 0)
		return "cannot resolve the name; for a monitor on this host, use 127.0.0.1";
	for (uint32_t i = 0; i < list.count; i++)
		if (address_is_any(&list.all[i]) || interface_has_address(&list.all[i]))
			return NULL;
	return "not an address of this host; run the command on the monitor's host";
}

const char *control_target_name(const struct control_target *target)
{
	const char *path = explicit_path(target);

	if (path != NULL)
		return path;
	return target->address != NULL ? target->address : "127.0.0.1:7788";
}

bool control_target_port(const struct control_target *target, uint16_t *out)
{
	return explicit_path(target) == NULL &&
	       control_port(span_str(control_target_name(target)), out);
}

const char *control_target_option(const struct control_target *target)
{
	return explicit_path(target) != NULL ? "--control" : "--listen";
}

int control_ask(const struct control_target *target, const char *request, struct buf *text,
		struct err *err)
{
	int r = ask(target, request == NULL ? "status" : request, text, err);

	return r == 0 && text->size == 0 ? err_set_errno(err, -ENOENT) : r;
}

enum exit_code control_exit(int error)
{
	switch (error) {
	case -EINVAL:
		return EXIT_USAGE;
	case -EACCES:
		return EXIT_DENIED;
	case -ECONNREFUSED:
	case -ECONNRESET:
	case -ETIMEDOUT:
	case -EPROTONOSUPPORT:
		return EXIT_UNAVAILABLE;
	case -ENOENT:
		return EXIT_NO_INPUT;
	default:
		return EXIT_IO;
	}
}
