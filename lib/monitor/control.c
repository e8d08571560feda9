/*
 * The response is a file in memory whose descriptor is passed to the client, so that a slow reader
 * cannot delay the monitor.
 */
#include "monitor/control.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "client/open/options.h"
#include "net/address.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "os/log.h"
#include "storage/shared_file.h"

#include "base/banned.h"

enum {
	NAME_BYTES = 48,
	QUESTIONS_MAX = 16, /* whose request has not come yet */
	ANSWER_S = 5,
	REQUEST_BYTES = 512,
	PIECE_BYTES = 1 << 16
};

static const char status_request[] = "status";
static const char system_directory[] = "/run/hbmon";

struct question {
	struct control *owner;
	int fd; /* -1: free */
	struct loop_poll *poll;
};

struct control {
	struct control_config config;
	char *path;
	int fd;
	struct loop_poll *poll;
	struct question questions[QUESTIONS_MAX];
	size_t next; /* the place of the next one; who is there has waited for long */
};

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
	(void)fd_close(fd); /* it was never connected */
	return cookie;
}

/*
 * Return the default path in the system's directory or the user's; the caller frees it. A port
 * identifies a monitor only within one network namespace.
 */
static char *default_path(bool is_system, uint16_t port)
{
	char *own = is_system ? NULL : store_options_own_path("hbmon"), *path;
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

static bool is_trusted_client(int fd)
{
	uint32_t user;

	return socket_user(fd, &user) == 0 && (user == 0 || user == geteuid());
}

union descriptor_room {
	struct cmsghdr head;
	char bytes[CMSG_SPACE(sizeof(int))];
};

static void hand_over(int to, int fd)
{
	union descriptor_room room = { .bytes = { 0 } };
	char byte = 0;
	struct iovec part = { .iov_base = &byte, .iov_len = 1 };
	struct msghdr message = { .msg_iov = &part,
				  .msg_iovlen = 1,
				  .msg_control = room.bytes,
				  .msg_controllen = sizeof(room.bytes) };

	room.head = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof(int)),
				      .cmsg_level = SOL_SOCKET,
				      .cmsg_type = SCM_RIGHTS };
	memcpy(CMSG_DATA(&room.head), &fd, sizeof(fd));
	(void)sendmsg(to, &message, MSG_NOSIGNAL | MSG_DONTWAIT); /* who asked may be gone */
}

static void end_question(struct question *q)
{
	if (q->fd < 0)
		return;
	loop_poll_free(q->poll);
	(void)fd_close(q->fd); /* the answer has left */
	q->fd = -1;
}

/* The last line is empty: where there is none the request is refused. False: it was not written. */
static bool write_answer(const struct control *c, struct span request, int fd)
{
	bool is_good = span_equal(request, span_str(status_request));
	struct out out;

	out_open(&out, fd);
	if (is_good)
		c->config.report(c->config.arg, &out);
	else if (c->config.change != NULL)
		is_good = c->config.change(c->config.arg, request, &out);
	if (is_good)
		out_char(&out, '\n');
	return out_finish(&out) == 0;
}

static void on_request(void *arg, unsigned events)
{
	struct question *q = arg;
	char request[REQUEST_BYTES];
	ssize_t size = recv(q->fd, request, sizeof(request), MSG_DONTWAIT);
	int answer = size <= 0 ? -1 : memfd_create("hbmon", MFD_CLOEXEC);

	(void)events;
	if (answer >= 0) {
		if (write_answer(q->owner, span_of(request, (size_t)size), answer))
			hand_over(q->fd, answer);
		(void)fd_close(answer); /* whoever asked has it now */
	}
	end_question(q);
}

static void on_connection(void *arg, unsigned events)
{
	struct control *c = arg;
	int fd = accept4(c->fd, NULL, NULL, SOCK_CLOEXEC);
	struct question *q = &c->questions[c->next];

	(void)events;
	if (fd < 0)
		return;
	if (!is_trusted_client(fd)) {
		(void)fd_close(fd); /* nothing was said */
		return;
	}
	end_question(q);
	c->next = (c->next + 1) % QUESTIONS_MAX;
	q->fd = fd;
	q->poll = loop_poll_new(c->config.loop, fd, on_request, q);
	if (q->poll == NULL)
		end_question(q);
	else
		loop_poll_set(q->poll, LOOP_READABLE);
}

/* Set c->path. A service user gets the system's directory if it owns that directory. */
static int choose_path(struct control *c, struct err *err)
{
	bool is_system = geteuid() == 0 || is_owner(system_directory, geteuid());

	if (c->config.path != NULL) {
		c->path = mem_copy(c->config.path, strlen(c->config.path));
		return 0;
	}
	c->path = default_path(is_system, c->config.port);
	if (!is_system)
		return shared_file_make_parents(c->path, err);
	if (mkdir(system_directory, 0755) < 0 && errno != EEXIST)
		return err_wrap(err, err_set_errno(err, -errno), "cannot create %s",
				system_directory);
	return 0;
}

static int start_listening(struct control *c, struct err *err)
{
	int r = choose_path(c, err);

	if (r < 0)
		return r;
	c->fd = unix_socket_listen(c->path, err);
	if (c->fd < 0)
		return c->fd;
	if (fcntl(c->fd, F_SETFL, O_NONBLOCK) == 0)
		c->poll = loop_poll_new(c->config.loop, c->fd, on_connection, c);
	if (c->poll == NULL)
		return err_set(err, -ENOSPC, "cannot poll %s", c->path);
	loop_poll_set(c->poll, LOOP_READABLE);
	return 0;
}

int control_open(struct control **out, const struct control_config *config, struct err *err)
{
	struct control *c = mem_zalloc(1, sizeof(*c));
	int r;

	c->config = *config;
	c->fd = -1;
	for (size_t i = 0; i < QUESTIONS_MAX; i++)
		c->questions[i] = (struct question){ .owner = c, .fd = -1 };
	r = start_listening(c, err);
	*out = r == 0 ? c : NULL;
	if (r == 0)
		return 0;
	control_free(c);
	if (config->path != NULL)
		return r;
	log_warning("hbmon status will not find this process: %s", err->text);
	log_warning("hint: choose another socket with --control PATH");
	return 0;
}

void control_free(struct control *c)
{
	if (c == NULL)
		return;
	for (size_t i = 0; i < QUESTIONS_MAX; i++)
		end_question(&c->questions[i]);
	loop_poll_free(c->poll);
	if (c->fd >= 0)
		(void)unlink(c->path); /* otherwise the next monitor replaces it */
	(void)fd_close(c->fd); /* nobody asks any more */
	mem_free(c->path);
	mem_free(c);
}

/* --- For who asks. */

static int receive(int from)
{
	union descriptor_room room = { .bytes = { 0 } };
	char byte;
	struct iovec part = { .iov_base = &byte, .iov_len = 1 };
	struct msghdr message = { .msg_iov = &part,
				  .msg_iovlen = 1,
				  .msg_control = room.bytes,
				  .msg_controllen = sizeof(room.bytes) };
	const struct cmsghdr *head;
	ssize_t n = recvmsg(from, &message, MSG_CMSG_CLOEXEC);
	int fd;

	if (n < 0) /* it hangs up on other users without reading what they want */
		return errno == EAGAIN ? -ETIMEDOUT : errno == ECONNRESET ? -EACCES : -errno;
	head = CMSG_FIRSTHDR(&message);
	if (n == 0 || head == NULL || head->cmsg_type != SCM_RIGHTS)
		return -EACCES;
	memcpy(&fd, CMSG_DATA(head), sizeof(fd));
	return lseek(fd, 0, SEEK_SET) < 0 ? -errno : fd;
}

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

/* Return a descriptor from which the response can be read, or a negative errno. */
static int ask_at(const char *path, const char *request, struct err *err)
{
	struct timeval timeout = { .tv_sec = ANSWER_S };
	int fd = unix_socket_try_connect(path, NULL), r;

	if (fd == -ENOENT || fd == -ECONNREFUSED)
		return err_set(err, -ECONNREFUSED, "no monitor (hbmon watch) is listening on %s",
			       path);
	if (fd < 0)
		return err_set_errno(err, fd == -EAGAIN ? -ETIMEDOUT : fd);
	r = check_server(fd, path, err);
	if (r == 0) {
		if (fcntl(fd, F_SETFL, 0) < 0 ||
		    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
		    send(fd, request, strlen(request), MSG_NOSIGNAL) < 0)
			r = errno == EPIPE ? -EACCES : -errno;
		else
			r = receive(fd);
		if (r < 0)
			(void)err_set_errno(err, r);
	}
	(void)fd_close(fd); /* the response is another descriptor */
	return r;
}

/* Like ask_at. Without an explicit path, try the user's own monitor and then the system's. */
static int ask(const struct control_target *target, const char *request, struct err *err)
{
	int r = -ECONNREFUSED;
	uint16_t port;

	if (target->path != NULL && target->address != NULL)
		return err_set(err, -EINVAL, "--control and --listen cannot be used together");
	if (target->path != NULL)
		return ask_at(target->path, request, err);
	if (!control_port(span_str(control_target_name(target)), &port))
		return err_set(err, -EINVAL, "not an address such as 127.0.0.1:7788");
	for (int is_system = geteuid() == 0; is_system <= 1 && r == -ECONNREFUSED; is_system++) {
		char *path = default_path(is_system != 0, port);

		r = ask_at(path, request, err);
		mem_free(path);
	}
	return r;
}

const char *control_target_name(const struct control_target *target)
{
	if (target->path != NULL)
		return target->path;
	return target->address != NULL ? target->address : "127.0.0.1:7788";
}

int control_ask(const struct control_target *target, const char *request, struct buf *text,
		struct err *err)
{
	int fd = ask(target, request == NULL ? status_request : request, err), r = 0;

	if (fd < 0)
		return fd;
	for (int64_t n = 1; n > 0 && r == 0;) {
		char *room = buf_room(text, PIECE_BYTES);

		n = room == NULL ? -EMSGSIZE : fd_read(fd, room, PIECE_BYTES);
		r = n < 0 ? (int)n : 0;
		buf_commit(text, n > 0 ? (size_t)n : 0);
	}
	(void)fd_close(fd); /* it was read */
	if (r == 0 && text->size == 0)
		r = -ENOENT;
	return r < 0 ? err_set_errno(err, r) : 0;
}

enum exit_code control_exit(int error)
{
	return error == -EINVAL         ? EXIT_USAGE
	       : error == -EACCES       ? EXIT_DENIED
	       : error == -ECONNREFUSED ? EXIT_UNAVAILABLE
	       : error == -ENOENT       ? EXIT_NO_INPUT
					: EXIT_IO;
}
