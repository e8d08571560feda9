/*
 * An HTTP server for tests that copies each request to standard output.
 *
 *	receiver PORT STATUS... >requests
 *
 * It responds with the given statuses in order and then repeats the last one. A status may be
 * followed by a response body, as in '200 {}'.
 */
#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
	REQUEST_BYTES = 1 << 16
};

/* Return whether text contains the complete headers and body. */
static int is_whole(const char *text, size_t size)
{
	const char *length = strstr(text, "Content-Length: "), *body = strstr(text, "\r\n\r\n");

	return body != NULL && length != NULL &&
	       (size_t)(text + size - body - 4) >= strtoull(length + 16, NULL, 10);
}

static void serve(int fd, const char *answer)
{
	const char *blank = strchr(answer, ' '), *body = blank == NULL ? "" : blank + 1;
	static char text[REQUEST_BYTES];
	size_t size = 0;
	ssize_t n = 1;

	text[0] = '\0';
	while (!is_whole(text, size) && n > 0) {
		n = read(fd, text + size, REQUEST_BYTES - 1 - size);
		size += n > 0 ? (size_t)n : 0;
		text[size] = '\0';
	}
	fputs(text, stdout);
	fflush(stdout);
	dprintf(fd, "HTTP/1.1 %.3s X\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s", answer,
		strlen(body), body);
	close(fd);
}

int main(int argc, char **argv)
{
	struct sockaddr_in here = { .sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM, 0), one = 1, next = 2;

	if (argc < 3)
		return 64;
	here.sin_port = htons((unsigned short)strtoul(argv[1], NULL, 10));
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	if (bind(fd, (struct sockaddr *)&here, sizeof(here)) < 0 || listen(fd, 16) < 0)
		return 74;
	for (;;) {
		int peer = accept(fd, NULL, NULL);

		if (peer >= 0)
			serve(peer, argv[next]);
		next += next + 1 < argc;
	}
}
