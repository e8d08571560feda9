/*
 * A minimal scripted HTTP server for tests. It runs in a child process, handles each request as the
 * next letter of its script specifies, and exits with the number of requests that it received.
 *
 *	a  respond with {"n":N}, where N is the number of the request
 *	c  close the connection without responding
 *	s  stay silent until the client disconnects
 *	l  read a large body to its end, then respond as for `a`
 *	x  reject a large body with status 413, and close once a byte arrives on `go`
 *	t  send the next of server_texts byte by byte, then close the connection
 *	p  respond in two chunks; send the second once a byte arrives on the pipe `go`
 *	h  send part of a response, then close the connection
 *	d  respond as to a successful write
 *	e  respond with status 503: the cluster has no leader
 *	n  respond with status 400: authentication is required
 *	u  respond with status 503: the request timed out inside the cluster
 *	w  stream the response of the next pair in server_streams, then close the connection;
 *	   exit with SERVER_SURPRISED if the request lacks the pair's expected text
 */
#ifndef UNIT_HTTP_SERVERS_H
#define UNIT_HTTP_SERVERS_H

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "net/socket.h"
#include "unit/unit.h"

enum {
	SERVER_SURPRISED = 99,
	SERVER_STARTS_MAX = 1024,
	SERVER_REQUEST_BYTES = 4096
};

/*
 * Set these before server_start(). server_streams holds pairs: a text that the request must
 * contain, and the stream to send in response.
 */
static const char *const *server_streams;
static const char *const *server_texts;
static const char *server_host = "127.0.0.1"; /* or "localhost" or "[::1]" */

/* The servers that have been started. */
static pid_t server_pids[SERVER_STARTS_MAX];
static size_t server_count;

struct http_server_child {
	pid_t pid;
	int go; /* write a byte here to resume the actions p and x */
	char url[64];
};

static inline void server_say(int fd, const char *text)
{
	(void)!write(fd, text, strlen(text)); /* the client may have disconnected */
}

/* Read one request, whose body must end with a brace. Return false if the connection ends first. */
static inline bool server_read(int fd, char text[static SERVER_REQUEST_BYTES])
{
	size_t size = 0;
	ssize_t n;

	while ((n = read(fd, text + size, SERVER_REQUEST_BYTES - 1 - size)) > 0) {
		size += (size_t)n;
		text[size] = '\0';
		if (strstr(text, "\r\n\r\n") != NULL &&
		    (strncmp(text, "GET", 3) == 0 || text[size - 1] == '}'))
			return true;
	}
	return false;
}

static inline void server_answer(int fd, const char *status, const char *body)
{
	char text[1024];

	(void)snprintf(text, sizeof(text), "HTTP/1.1 %s\r\nContent-Length: %zu\r\n\r\n%s", status,
		       strlen(body), body);
	server_say(fd, text);
}

static inline void server_read_on(int fd, const char *request)
{
	const char *length = strstr(request, "Content-Length: "),
		   *end = strstr(request, "\r\n\r\n");
	size_t left = strtoul(length + strlen("Content-Length: "), NULL, 10) - strlen(end + 4);
	char bytes[SERVER_REQUEST_BYTES];
	ssize_t n = 1;

	for (; left > 0 && n > 0; left -= (size_t)n)
		n = read(fd, bytes, left < sizeof(bytes) ? left : sizeof(bytes));
}

static inline void server_spell(int fd, const char *text)
{
	for (; *text != '\0'; text++)
		(void)!write(fd, text, 1); /* the client may have disconnected */
}

static inline void server_pieces(int fd, int go)
{
	char byte;

	server_say(fd, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\none\n\r\n");
	if (read(go, &byte, 1) == 1)
		server_say(fd, "4\r\ntwo\n\r\n0\r\n\r\n");
}

static inline void server_stream(int fd, const char *request)
{
	char text[SERVER_REQUEST_BYTES];

	if (strstr(request, server_streams[0]) == NULL)
		_exit(SERVER_SURPRISED);
	(void)snprintf(text, sizeof(text),
		       "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%zx\r\n%s\r\n",
		       strlen(server_streams[1]), server_streams[1]);
	server_say(fd, text);
	server_streams += 2;
}

/* Perform one action of the script. Return false if the connection should be closed. */
static inline bool server_act(int fd, const char *request, char action, int go, int number)
{
	char text[64];

	switch (action) {
	case 'l':
		server_read_on(fd, request);
		/* fall through */
	case 'a':
		(void)snprintf(text, sizeof(text), "{\"n\":%d}", number);
		server_answer(fd, "200 OK", text);
		return true;
	case 'd':
		server_answer(fd, "200 OK", "{\"header\":{\"revision\":\"2\"}}");
		return true;
	case 'e':
		server_answer(fd, "503 Service Unavailable",
			      "{\"error\":\"etcdserver: no leader\",\"code\":14}");
		return true;
	case 'n':
		server_answer(fd, "400 Bad Request",
			      "{\"error\":\"etcdserver: user name is empty\",\"code\":3}");
		return true;
	case 'u':
		server_answer(fd, "503 Service Unavailable",
			      "{\"error\":\"etcdserver: request timed out\",\"code\":14}");
		return true;
	case 'x':
		server_answer(fd, "413 Payload Too Large", "no");
		(void)!read(go, text, 1);
		return false;
	case 't':
		server_spell(fd, *server_texts++);
		return false;
	case 'p':
		server_pieces(fd, go);
		return true;
	case 's':
		(void)!read(fd, text, 1); /* returns when the client disconnects */
		return false;
	case 'w':
		server_stream(fd, request);
		return false;
	case 'h':
		server_say(fd, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{");
		return false;
	default:
		return false;
	}
}

static inline void server_run(int listener, int go, const char *script)
{
	char request[SERVER_REQUEST_BYTES];
	int number = 0;

	while (script[number] != '\0') {
		int fd = accept(listener, NULL, NULL);

		while (script[number] != '\0' && server_read(fd, request)) {
			number++;
			if (!server_act(fd, request, script[number - 1], go, number))
				break;
		}
		close(fd);
	}
	_exit(number);
}

static inline struct http_server_child server_start(const char *script)
{
	const char *any = server_host[0] == '[' ? "[::1]:0" : "127.0.0.1:0";
	struct address address;
	struct http_server_child server;
	char text[ADDRESS_TEXT_BYTES];
	int listener, ends[2];

	assert_true(address_parse(span_str(any), &address));
	/* Reserve the port until this process exits, so that no other server can reuse it. */
	assert_true(socket_reserve(&address, &address) >= 0);
	listener = socket_listen(&address, &address);
	assert_true(listener >= 0);
	assert_int_equal(fcntl(listener, F_SETFL, 0), 0); /* the child blocks in accept() */
	assert_int_equal(pipe(ends), 0);
	(void)snprintf(server.url, sizeof(server.url), "http://%s%s", server_host,
		       strrchr(address_text(&address, text), ':'));
	fflush(NULL);
	server.pid = fork();
	assert_true(server.pid >= 0);
	if (server.pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		signal(SIGPIPE, SIG_IGN);
		server_run(listener, ends[0], script);
	}
	close(listener);
	close(ends[0]);
	server.go = ends[1];
	assert_true(server_count < SERVER_STARTS_MAX);
	server_pids[server_count++] = server.pid;
	return server;
}

/*
 * Wait for the server to exit. Return the number of requests that it received, or -1 if a signal
 * killed it. The server exits only after running its whole script.
 */
static inline int server_end(const struct http_server_child *server)
{
	int status;

	close(server->go);
	assert_int_equal(waitpid(server->pid, &status, 0), server->pid);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

#endif
