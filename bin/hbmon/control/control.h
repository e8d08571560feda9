/*
 * The control socket of a monitor: a Unix socket through which `hbmon status`, `top`, `set`, `ack`
 * and `forget` reach a monitor on this host. A request is one line of text, and the response is a
 * sequence of lines.
 *
 * By default, the socket is in a directory that other users cannot write to, so they cannot create
 * a socket at that path first. The monitor accepts clients that run as root or as its own user. A
 * client accepts a monitor that runs as root, as the client's user, or as the owner of the socket's
 * directory.
 */
#ifndef HBMON_CONTROL_CONTROL_H
#define HBMON_CONTROL_CONTROL_H

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "daemon/control.h"

/*
 * Parse the port of a HOST:PORT address. Return false if the address is invalid or the port is 0.
 */
bool control_port(struct span address, uint16_t *out);

#define CONTROL_PATH_OPTION(config, member) \
	OPT_TEXT("control", 0, config, member, "PATH", \
		 "the monitor's control socket (default: named after the port)", \
		 .hint = OPT_HINT_FILE)

/*
 * Open a server at the default path for the monitor's port. If that path cannot be used, log a
 * warning and return NULL: monitoring matters more than queries.
 */
struct control_server *control_open_default(struct control_server_config config, uint16_t port);

/* The environment variable in which a hook receives the path of its monitor's socket. */
#define CONTROL_VARIABLE "HBMON_CONTROL"

/*
 * Return the path of this monitor's socket, which is path or, if that is NULL, the default
 * for the port. It is made absolute if it then still fits in a socket address. The caller frees it.
 */
char *control_own_path(const char *path, uint16_t port);

/* --- Client side. */

/*
 * The monitor that a client queries. At most one of address and path may be set. With neither,
 * CONTROL_VARIABLE applies, and then the default port.
 */
struct control_target {
	const char *address; /* --listen; selects the default socket for this port */
	const char *path; /* --control */
	uint64_t work_ms; /* additional time to wait for the response */
	uint64_t deadline_ms; /* if not 0, shortens that wait, but to no less than a second */
};

/*
 * Return the reason why address cannot name a monitor on this host, or NULL. This is a validator
 * for struct opt, and blocks while it resolves a name.
 */
const char *control_validate_address(const char *address);

#define CONTROL_OPTIONS(config) \
	OPT_TEXT("listen", 'l', config, monitor.address, "ADDRESS", \
		 "the address of a monitor on this host (default: 127.0.0.1:7788)", \
		 .validate = control_validate_address), \
		CONTROL_PATH_OPTION(config, monitor.path)

/* Return the name of the target for messages. */
const char *control_target_name(const struct control_target *target);

/*
 * Store the port that selects the monitor, whose host may differ from the one in the target's name.
 * Return false if a path selects it, or if the address is invalid.
 */
bool control_target_port(const struct control_target *target, uint16_t *out);

/* Return the option that takes the result of control_target_name: "--control" or "--listen". */
const char *control_target_option(const struct control_target *target);

/*
 * Send a request, or ask for the state of all senders if request is NULL, and append the response
 * to text, which must be empty. A successful response ends with an empty line. Return 0 or a
 * negative errno:
 *
 *	-EINVAL		the target is invalid
 *	-ECONNREFUSED	no monitor is running there
 *	-ECONNRESET	the monitor closed the connection, as when it is killed
 *	-EACCES		one side does not trust the other's user
 *	-ENOENT		the request is invalid or matches nothing
 *	-ETIMEDOUT	the monitor did not respond within five seconds plus work_ms
 */
[[nodiscard]] int control_ask(const struct control_target *target, const char *request,
			      struct buf *text, struct err *err);

/* Return the exit status for an error of control_ask. */
enum exit_code control_exit(int error);

#endif
