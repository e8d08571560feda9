/*
 * Passes open descriptors along with bytes over a Unix socket; see unix(7). Both calls retry after
 * EINTR.
 */
#ifndef OS_FD_PASSING_H
#define OS_FD_PASSING_H

#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

constexpr size_t PASSED_FDS_MAX = 2;

struct passed_fds {
	int fds[PASSED_FDS_MAX];
	size_t count;
	bool is_cut; /* the kernel has dropped some, as when the receiver has too many open */
};

/*
 * Call sendmsg(2) with these flags and MSG_NOSIGNAL. The descriptors accompany the first byte, and
 * stay open. Return the number of bytes sent, or a negative errno.
 */
int64_t fd_passing_send(int socket, struct iovec *pieces, size_t piece_count,
			const struct passed_fds *passed, int flags);

/*
 * Receive size bytes, or one message if the socket keeps boundaries. Return the number of bytes,
 * which is 0 at the end of input, or a negative errno. The caller owns the descriptors in *out,
 * which are close-on-exec.
 */
[[nodiscard]] int64_t fd_passing_receive(int socket, void *bytes, size_t size,
					 struct passed_fds *out);

#endif
