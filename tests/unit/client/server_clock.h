/*
 * Drives unit/fake_clock.h for a blocking client of unit/http_servers.h. Time passes only while the
 * client waits and every server is idle. Thus a silent server causes a timeout, but a server that
 * is waiting for a processor does not.
 */
#ifndef UNIT_CLIENT_SERVER_CLOCK_H
#define UNIT_CLIENT_SERVER_CLOCK_H

#include <sys/epoll.h>

#include "unit/fake_clock.h"
#include "unit/http_servers.h"

/* Return whether the process is a child that neither sleeps nor has exited. */
static inline bool server_is_busy(pid_t pid)
{
	char path[64], state;
	FILE *file;
	int parent, count;

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	file = fopen(path, "r");
	if (file == NULL)
		return false;
	count = fscanf(file, "%*d %*s %c %d", &state, &parent);
	fclose(file);
	return count == 2 && parent == getpid() && state != 'S' && state != 'Z';
}

/* This overrides the C library's function, in which net/http/http_client waits. */
int epoll_wait(int fd, struct epoll_event *events, int events_max, int timeout_ms)
{
	int count = epoll_pwait(fd, events, events_max, timeout_ms, NULL);

	if (count != 0)
		return count;
	for (size_t i = 0; i < server_count; i++)
		if (server_is_busy(server_pids[i]))
			return 0;
	count = epoll_pwait(fd, events, events_max, 0, NULL); /* a server may just have responded */
	if (count == 0)
		fake_clock_advance_ms((uint64_t)timeout_ms);
	return count;
}

#endif
