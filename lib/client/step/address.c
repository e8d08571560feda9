/*
 * Formats and parses the variable ONCE_RUN, which tells a `once step` command how to connect to its
 * run (the `once` process that has started the script), and authenticates both ends of that
 * connection.
 *
 * The run listens on an abstract Unix socket, which needs no writable directory and disappears when
 * the run exits. Such a socket has no permissions, and any user can bind its name after the run has
 * exited. Each side therefore checks the other side's user ID and secret.
 */
#include "client/step/address.h"

#include <errno.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "base/array.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"

#include "base/banned.h"

uint64_t run_address_stream(int fd)
{
	struct stat st;

	return fd_stat(fd, &st) < 0 ? 0 : xxh3(span_of(&st.st_ino, sizeof(st.st_ino)), st.st_dev);
}

#define FIELDS(a) \
	{ &(a)->socket,          &(a)->of_step.words[0], &(a)->of_step.words[1], \
	  &(a)->of_run.words[0], &(a)->of_run.words[1],  &(a)->token, \
	  &(a)->streams[0],      &(a)->streams[1],       &(a)->streams[2] }

void run_address_format(const struct run_address *a, char text[static RUN_VARIABLE_BYTES])
{
	const uint64_t *const fields[] = FIELDS(a);
	int size = snprintf(text, RUN_VARIABLE_BYTES, RUN_VARIABLE "=");

	for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
		size += snprintf(text + size, RUN_VARIABLE_BYTES - (size_t)size, "%" PRIu64 ":",
				 *fields[i]);
}

bool run_address_parse(const char *text, struct run_address *out)
{
	uint64_t *const fields[] = FIELDS(out);
	struct span rest = span_str(text), word;

	for (size_t i = 0; i < ARRAY_COUNT(fields); i++)
		if (!span_cut(&rest, ':', &word) || num_parse(word, 0, UINT64_MAX, fields[i]) < 0)
			return false;
	return num_parse(rest, 0, UINT64_MAX, &out->pid) == 0;
}

socklen_t run_address_socket(uint64_t name, struct sockaddr_un *out)
{
	int size;

	*out = (struct sockaddr_un){ .sun_family = AF_UNIX };
	size = snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1, "holdfast-once-%" PRIu64,
			name);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

bool run_secret_send(int fd, const struct run_secret *secret)
{
	return send(fd, secret, sizeof(*secret), MSG_NOSIGNAL) == sizeof(*secret);
}

int run_secret_check(int fd, const struct run_secret *expected)
{
	struct run_secret shown = { { 0 } };
	int64_t n = fd_read(fd, &shown, sizeof(shown));
	uint64_t difference =
		(shown.words[0] ^ expected->words[0]) | (shown.words[1] ^ expected->words[1]);

	if (n == -EAGAIN)
		return -EAGAIN;
	return n == sizeof(shown) && difference == 0 ? 0 : -EACCES;
}

pid_t run_address_peer(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.uid != geteuid())
		return -1;
	return peer.pid;
}
