/*
 * Sends and receives packets. Each begins with its size, to which the descriptors are attached.
 */
#include "process/packet.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/mem.h"
#include "os/fd.h"

#include "base/banned.h"

int packet_open_pair(int ends[static 2])
{
	return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 ? -errno : 0;
}

void packet_add_string(struct process_packet *p, const char *text)
{
	buf_add(&p->bytes, span_of(text, strlen(text) + 1));
}

void packet_add_strings(struct process_packet *p, char *const *texts)
{
	for (; *texts != NULL; texts++)
		packet_add_string(p, *texts);
}

void packet_add_bytes(struct process_packet *p, struct span bytes)
{
	buf_add(&p->bytes, span_of(&bytes.len, sizeof(bytes.len)));
	buf_add(&p->bytes, bytes);
}

int packet_send(int socket, struct process_packet *p)
{
	struct iovec pieces[] = { { &p->bytes.size, sizeof(p->bytes.size) },
				  { p->bytes.data, p->bytes.size } };
	int64_t n = fd_passing_send(socket, pieces, ARRAY_COUNT(pieces), &p->passed, 0);

	/* A signal can cut the call short. The rest then follows without the descriptors. */
	for (struct iovec *piece = pieces; n >= 0 && piece < pieces + ARRAY_COUNT(pieces);) {
		if ((size_t)n >= piece->iov_len) {
			n -= (int64_t)piece->iov_len;
			piece++;
			continue;
		}
		*piece = (struct iovec){ (char *)piece->iov_base + n, piece->iov_len - (size_t)n };
		n = fd_passing_send(socket, piece, 1, &(struct passed_fds){}, 0);
	}
	buf_release(&p->bytes);
	return n < 0 ? (int)n : 0;
}

bool packet_receive(int socket, struct process_packet *p)
{
	size_t size = 0;

	buf_reset(&p->bytes);
	if (fd_passing_receive(socket, &size, sizeof(size), &p->passed) == sizeof(size) &&
	    fd_read_full(socket, buf_room(&p->bytes, size), size) == (int64_t)size) {
		buf_commit(&p->bytes, size);
		return true;
	}
	while (p->passed.count > 0)
		fd_release(p->passed.fds[--p->passed.count]);
	return false;
}

static struct span consume(struct span *rest, size_t size)
{
	const struct span consumed = span_of(rest->data, size);

	assert(size <= rest->len);
	*rest = span_from(*rest, size);
	return consumed;
}

void packet_consume(struct span *rest, void *out, size_t size)
{
	memcpy(out, consume(rest, size).data, size);
}

struct span packet_consume_bytes(struct span *rest)
{
	size_t size;

	packet_consume(rest, &size, sizeof(size));
	return consume(rest, size);
}

char **packet_strings(const struct process_packet *p, size_t offset)
{
	char *const start = p->bytes.data + offset, *const end = p->bytes.data + p->bytes.size;
	size_t count = 0;
	char **texts;

	for (const char *text = start; text < end; text += strlen(text) + 1)
		count++;
	texts = mem_zalloc(count + 1, sizeof(texts[0]));
	count = 0;
	for (char *text = start; text < end; text += strlen(text) + 1)
		texts[count++] = text;
	return texts;
}
