/*
 * Passes a command's output to standard error through the log queue.
 */
#include "process/relay/log_relay.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/fd.h"
#include "os/log_queue.h"

#include "base/banned.h"

static void copy_to_queue(int fd)
{
	char bytes[PIPE_BUF];
	ssize_t size;

	while ((size = fd_read(fd, bytes, sizeof(bytes))) > 0)
		(void)log_queue_write(span_of(bytes, (size_t)size), /* is_urgent */ false);
	log_queue_flush();
}

bool log_relay_start(struct log_relay *relay)
{
	struct stat st;
	int ends[2];
	pid_t pid;

	*relay = (struct log_relay){ .fd = -1 };
	if (fd_stat(STDERR_FILENO, &st) < 0 || !(S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode)))
		return false;
	if (pipe2(ends, O_CLOEXEC) < 0)
		return false;
	pid = fork();
	if (pid == 0) {
		fd_release(ends[1]);
		fd_release(STDOUT_FILENO);
		copy_to_queue(ends[0]);
		_exit(0);
	}
	fd_release(ends[0]);
	if (pid < 0) {
		fd_release(ends[1]);
		return false;
	}
	*relay = (struct log_relay){ .fd = ends[1], .pid = pid };
	return true;
}

void log_relay_finish(const struct log_relay *relay)
{
	uint64_t end_ms = clock_now_ms() + LOG_QUEUE_STALL_MS;

	if (relay->pid == 0)
		return;
	fd_release(relay->fd);
	while (waitpid(relay->pid, NULL, WNOHANG) == 0 && clock_now_ms() < end_ms)
		(void)poll(NULL, 0, 1); /* only a delay */
}
