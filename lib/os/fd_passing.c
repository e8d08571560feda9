/*
 * Builds and reads the control data with which a Unix socket passes descriptors.
 */
#include "os/fd_passing.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/banned.h"

struct rights {
	alignas(struct cmsghdr) char bytes[CMSG_SPACE(PASSED_FDS_MAX * sizeof(int))];
};

int64_t fd_passing_send(int socket, struct iovec *pieces, size_t piece_count,
			const struct passed_fds *passed, int flags)
{
	const size_t fd_bytes = passed->count * sizeof(int);
	const struct cmsghdr head = { .cmsg_len = CMSG_LEN(fd_bytes),
				      .cmsg_level = SOL_SOCKET,
				      .cmsg_type = SCM_RIGHTS };
	struct rights rights = {};
	const struct msghdr message = { .msg_iov = pieces,
					.msg_iovlen = piece_count,
					.msg_control = rights.bytes,
					.msg_controllen =
						fd_bytes == 0 ? 0 : CMSG_SPACE(fd_bytes) };
	ssize_t n;

	memcpy(rights.bytes, &head, sizeof(head));
	memcpy(rights.bytes + CMSG_LEN(0), passed->fds, fd_bytes);
	do
		n = sendmsg(socket, &message, flags | MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : n;
}

int64_t fd_passing_receive(int socket, void *bytes, size_t size, struct passed_fds *out)
{
	struct rights rights;
	struct msghdr message = { .msg_iov = &(struct iovec){ bytes, size },
				  .msg_iovlen = 1,
				  .msg_control = rights.bytes,
				  .msg_controllen = sizeof(rights.bytes) };
	const struct cmsghdr *head;
	ssize_t n;

	*out = (struct passed_fds){};
	do
		n = recvmsg(socket, &message, MSG_CMSG_CLOEXEC | MSG_WAITALL);
	while (n < 0 && errno == EINTR);
	if (n < 0)
		return -errno;
	out->is_cut = (message.msg_flags & MSG_CTRUNC) != 0;
	head = CMSG_FIRSTHDR(&message);
	if (head != nullptr && head->cmsg_type == SCM_RIGHTS) {
		out->count = (head->cmsg_len - CMSG_LEN(0)) / sizeof(int);
		memcpy(out->fds, rights.bytes + CMSG_LEN(0), out->count * sizeof(int));
	}
	return n;
}
