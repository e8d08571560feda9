/*
 * Notifies the service manager of the daemon's state, such as ready or reloading.
 *
 * A leading "@" in NOTIFY_SOCKET denotes an abstract socket name; see sd_notify(3).
 */
#include "daemon/readiness.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "cli/init_process.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

void readiness_notify(const char *path, const char *message)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	size_t size = path == NULL ? 0 : strlen(path);

	if (size == 0 || size >= sizeof(address.sun_path))
		return;
	memcpy(address.sun_path, path, size);
	if (path[0] == '@')
		address.sun_path[0] = '\0';
	init_process_send(&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size),
			  span_str(message));
}

void readiness_announce(int ready_fd, const char *notify_socket)
{
	if (ready_fd != 0) {
		int r = fd_write(ready_fd, SPAN_LITERAL("\n"));

		(void)r; /* the reader may have exited */
		fd_release(ready_fd);
	}
	readiness_notify(notify_socket, "READY=1");
}

void readiness_announce_reload(const char *notify_socket)
{
	struct timespec now = clock_deadline(0); /* systemd compares it with CLOCK_MONOTONIC */
	char message[64];

	(void)snprintf(message, sizeof(message), "RELOADING=1\nMONOTONIC_USEC=%llu",
		       (unsigned long long)now.tv_sec * 1000000 +
			       (unsigned long long)now.tv_nsec / 1000);
	readiness_notify(notify_socket, message);
}
