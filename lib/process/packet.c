/*
 * Sends and receives packets. Each begins with its size, to which the descriptors are attached.
 */
#include "process/packet.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/mem.h"
#include "os/fd.h"

#include "base/banned.h"

struct packet_rights {
	alignas(struct cmsghdr) char bytes[CMSG_SPACE(PACKET_FDS_MAX * sizeof(int))];
};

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

/* Remove the bytes that have been sent from the front of the message. */
static void skip_sent(struct msghdr *message, size_t size)
{
	message->msg_controllen = 0;
	while (message->msg_iovlen > 0 && size >= message->msg_iov->iov_len) {
		size -= message->msg_iov->iov_len;
		message->msg_iov++;
		message->msg_iovlen--;
	}
	if (message->msg_iovlen == 0)
		return;
	message->msg_iov->iov_base = (char *)message->msg_iov->iov_base + size;
	message->msg_iov->iov_len -= size;
}

int packet_send(int socket, struct process_packet *p)
{
	const size_t fd_bytes = p->fd_count * sizeof(int);
	const struct cmsghdr head = { .cmsg_len = CMSG_LEN(fd_bytes),
				      .cmsg_level = SOL_SOCKET,
				      .cmsg_type = SCM_RIGHTS };
	struct iovec parts[] = { { &p->bytes.size, sizeof(p->bytes.size) },
				 { p->bytes.data, p->bytes.size } };
	struct packet_rights rights = {};
	struct msghdr message = { .msg_iov = parts,
				  .msg_iovlen = 2,
				  .msg_control = rights.bytes,
				  .msg_controllen = fd_bytes == 0 ? 0 : CMSG_SPACE(fd_bytes) };
	int r = 0;

	memcpy(rights.bytes, &head, sizeof(head));
	memcpy(rights.bytes + CMSG_LEN(0), p->fds, fd_bytes);
	while (r == 0 && message.msg_iovlen > 0) {
		const ssize_t size = sendmsg(socket, &message, MSG_NOSIGNAL);

		if (size >= 0)
			skip_sent(&message, (size_t)size);
		else if (errno != EINTR)
			r = -errno;
	}
	buf_release(&p->bytes);
	return r;
}

bool packet_receive(int socket, struct process_packet *p)
{
	size_t size = 0;
	struct packet_rights rights;
	struct msghdr message = { .msg_iov = &(struct iovec){ &size, sizeof(size) },
				  .msg_iovlen = 1,
				  .msg_control = rights.bytes,
				  .msg_controllen = sizeof(rights.bytes) };
	const struct cmsghdr *head;
	ssize_t n;

	buf_reset(&p->bytes);
	p->fd_count = 0;
	do
		n = recvmsg(socket, &message, MSG_CMSG_CLOEXEC | MSG_WAITALL);
	while (n < 0 && errno == EINTR);
	if (n != sizeof(size))
		return false;
	head = CMSG_FIRSTHDR(&message);
	if (head != NULL) {
		p->fd_count = (head->cmsg_len - CMSG_LEN(0)) / sizeof(int);
		memcpy(p->fds, rights.bytes + CMSG_LEN(0), p->fd_count * sizeof(int));
	}
	if (fd_read_full(socket, buf_room(&p->bytes, size), size) == (int64_t)size) {
		buf_commit(&p->bytes, size);
		return true;
	}
	while (p->fd_count > 0)
		fd_release(p->fds[--p->fd_count]);
	return false;
}

static struct span take(struct span *rest, size_t size)
{
	const struct span taken = span_of(rest->data, size);

	assert(size <= rest->len);
	*rest = span_from(*rest, size);
	return taken;
}

void packet_take(struct span *rest, void *out, size_t size)
{
	memcpy(out, take(rest, size).data, size);
}

struct span packet_take_bytes(struct span *rest)
{
	size_t size;

	packet_take(rest, &size, sizeof(size));
	return take(rest, size);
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
