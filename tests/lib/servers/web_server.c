/*
 * An HTTP server for tests that serves the files in the current directory. It handles one request
 * at a time and logs the method and path of each to standard output.
 *
 *	web_server PORT
 *
 * Paths:
 *
 *	/NAME        the file; Range is honored if If-Range matches its ETag
 *	/to/NAME     a redirect to /NAME
 *	/cut/NAME    the file, but the connection closes after 100000 bytes
 *	/old/NAME    like /cut, but Range is ignored
 *	/new/NAME    like /cut, but the ETag changes with every request
 *	/status/N    status N with a short body
 *	/endless     endless zeros without a Content-Length
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
	REQUEST_BYTES = 1 << 14,
	CUT_BYTES = 100000
};

/* Read the request line and headers into text. Return 0 if the connection ends first. */
static int read_request(int peer, char *text)
{
	size_t size = 0;
	ssize_t n;

	do {
		n = read(peer, text + size, REQUEST_BYTES - 1 - size);
		size += n > 0 ? (size_t)n : 0;
		text[size] = '\0';
	} while (n > 0 && strstr(text, "\r\n\r\n") == NULL);
	return n > 0;
}

struct way {
	const char *headers; /* request headers; "" to ignore them */
	int is_cut;
	long long tag; /* the ETag; 0: use the inode number */
};

static void send_file(int peer, const char *path, struct way way)
{
	const char *range = strstr(way.headers, "\nRange: bytes=");
	const char *known = strstr(way.headers, "If-Range: \"");
	int fd = open(path, O_RDONLY);
	struct stat st;
	off_t at = 0, end;
	ssize_t n = 1;

	if (fd < 0 || fstat(fd, &st) < 0) {
		dprintf(peer, "HTTP/1.1 404 X\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
		return;
	}
	way.tag = way.tag == 0 ? (long long)st.st_ino : way.tag;
	if (known == NULL || strtoll(known + strlen("If-Range: \""), NULL, 10) != way.tag)
		range = NULL;
	if (range != NULL)
		at = (off_t)strtoll(range + strlen("\nRange: bytes="), NULL, 10);
	dprintf(peer, "HTTP/1.1 %d X\r\nContent-Length: %lld\r\nConnection: close\r\n",
		range == NULL ? 200 : 206, (long long)(st.st_size - at));
	if (range != NULL)
		dprintf(peer, "Content-Range: bytes %lld-%lld/%lld\r\n", (long long)at,
			(long long)st.st_size - 1, (long long)st.st_size);
	dprintf(peer, "ETag: \"%lld\"\r\n\r\n", way.tag);
	end = way.is_cut && st.st_size - at > CUT_BYTES ? at + CUT_BYTES : st.st_size;
	while (at < end && n > 0)
		n = sendfile(peer, fd, &at, (size_t)(end - at));
	close(fd);
}

/* Decode percent escapes in place. */
static void unescape(char *path)
{
	char *to = path;

	for (const char *from = path; *from != '\0'; from++) {
		char code[3] = { 0 };

		if (*from == '%') {
			memcpy(code, from + 1, 2);
			*to++ = (char)strtoul(code, NULL, 16);
			from += 2;
		} else {
			*to++ = *from;
		}
	}
	*to = '\0';
}

static void serve(int peer)
{
	static char text[REQUEST_BYTES], zeros[REQUEST_BYTES];
	static long long answers;
	char *path, *end;

	if (!read_request(peer, text))
		return;
	path = strchr(text, '/') + 1;
	end = strpbrk(path, " \r");
	*end = '\0';
	puts(text);
	fflush(stdout);
	unescape(path);
	if (strcmp(path, "endless") == 0) {
		dprintf(peer, "HTTP/1.1 200 X\r\nConnection: close\r\n\r\n");
		while (write(peer, zeros, sizeof(zeros)) > 0)
			;
	} else if (strncmp(path, "status/", 7) == 0) {
		dprintf(peer, "HTTP/1.1 %s X\r\nConnection: close\r\n\r\nword", path + 7);
	} else if (strncmp(path, "to/", 3) == 0) {
		dprintf(peer,
			"HTTP/1.1 302 X\r\nLocation: /%s\r\nContent-Length: 0\r\n"
			"Connection: close\r\n\r\n",
			path + 3);
	} else if (strncmp(path, "cut/", 4) == 0) {
		send_file(peer, path + 4, (struct way){ end + 1, 1, 0 });
	} else if (strncmp(path, "old/", 4) == 0) {
		send_file(peer, path + 4, (struct way){ "", 1, 0 });
	} else if (strncmp(path, "new/", 4) == 0) {
		send_file(peer, path + 4, (struct way){ end + 1, 1, ++answers });
	} else {
		send_file(peer, path, (struct way){ end + 1, 0, 0 });
	}
}

int main(int argc, char **argv)
{
	struct sockaddr_in here = { .sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int fd = socket(AF_INET, SOCK_STREAM, 0), one = 1;

	if (argc != 2)
		return 64;
	here.sin_port = htons((unsigned short)strtoul(argv[1], NULL, 10));
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
	(void)signal(SIGPIPE, SIG_IGN);
	if (bind(fd, (struct sockaddr *)&here, sizeof(here)) < 0 || listen(fd, 16) < 0)
		return 74;
	for (;;) {
		int peer = accept(fd, NULL, NULL);

		if (peer >= 0) {
			serve(peer);
			close(peer);
		}
	}
}
