/*
 * An abstract socket needs no writable directory and vanishes with its run. It has no permissions,
 * and any user can bind its name afterwards, so both sides check the user of the other.
 */
#include "address.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "base/num.h"
#include "codec/hash/xxh.h"
#include "os/fd.h"

#include "base/banned.h"

uint64_t run_address_stream(int fd)
{
	struct stat st;

	return fd_stat(fd, &st) < 0 ? 0 : xxh3(span_of(&st.st_ino, sizeof(st.st_ino)), st.st_dev);
}

void run_address_format(const struct run_address *a, char text[static RUN_VARIABLE_BYTES])
{
	(void)snprintf(text, RUN_VARIABLE_BYTES,
		       RUN_VARIABLE "=%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64 ":%" PRIu64,
		       a->socket, a->scope, a->streams[0], a->streams[1], a->streams[2]);
	if (a->socket == 0)
		text[sizeof(RUN_VARIABLE) - 1] = '\0';
}

bool run_address_parse(const char *text, struct run_address *out)
{
	uint64_t *const fields[] = { &out->socket, &out->scope, &out->streams[0], &out->streams[1],
				     &out->streams[2] };
	struct span rest = span_str(text), word;

	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
		if (!span_cut(&rest, ':', &word) || num_parse(word, 0, UINT64_MAX, fields[i]) < 0)
			return false;
	return true;
}

socklen_t run_address_socket(uint64_t name, struct sockaddr_un *out)
{
	int size;

	*out = (struct sockaddr_un){ .sun_family = AF_UNIX };
	size = snprintf(out->sun_path + 1, sizeof(out->sun_path) - 1, "holdfast-once-%" PRIu64,
			name);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

pid_t run_address_peer(int fd)
{
	struct ucred peer;
	socklen_t size = sizeof(peer);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) < 0 || peer.uid != geteuid())
		return -1;
	return peer.pid;
}
