/*
 * Notifies a service manager, such as systemd or s6, of the daemon's state.
 */
#ifndef DAEMON_READINESS_H
#define DAEMON_READINESS_H

/*
 * Announce that clients can connect. Write a newline to ready_fd (0: none) and close it, as s6
 * expects, and send READY=1 to notify_socket, which is the value of NOTIFY_SOCKET or NULL. Errors
 * are ignored.
 */
void readiness_announce(int ready_fd, const char *notify_socket);

/* Announce the start of a reload, as Type=notify-reload requires. Send READY=1 when it ends. */
void readiness_announce_reload(const char *notify_socket);

/* Send an sd_notify(3) message such as "STOPPING=1". Errors and a NULL socket are ignored. */
void readiness_notify(const char *notify_socket, const char *message);

#endif
