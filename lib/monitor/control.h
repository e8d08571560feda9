/*
 * The control socket, through which status, top, set, ack and forget reach a monitor on this host.
 * A request is one line of text, and the response is a sequence of lines.
 *
 * By default, the socket is a file in a directory that other users cannot write, so they cannot
 * take its name. The monitor accepts root and its own user. A client accepts a monitor that runs as
 * root, as the client's user, or as the owner of the socket's directory.
 */
#ifndef MONITOR_CONTROL_H
#define MONITOR_CONTROL_H

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "daemon/audit.h"
#include "net/loop.h"
#include "os/out.h"

struct control;
struct control_connection;

/*
 * Parse the port of a HOST:PORT address. Return false if the address is invalid or the port is 0.
 */
bool control_port(struct span address, uint16_t *out);

/* Write the response to a query. */
typedef void control_fn(void *arg, struct out *out);

/* Apply a request and write the response. Return false if it is invalid or matches nothing. */
typedef bool control_change_fn(void *arg, struct span request, struct out *out);

/* Return true to take over a request, and reply to it now or later; see daemon/control.h. */
typedef bool control_claim_fn(void *arg, struct control_connection *c, struct span request);

struct control_config {
	struct loop *loop;
	const char *path; /* socket path, or NULL for the default */
	uint16_t port; /* the monitor's listening port; part of the default path */
	control_fn *report; /* handles the status request */
	control_fn *report_pending; /* handles the request "pending"; may be NULL */
	control_change_fn *change; /* handles all other requests; may be NULL */
	control_claim_fn *claim; /* sees each request first; may be NULL */
	void *arg; /* passed to all callbacks */
	struct audit *audit; /* records changes and refused connections; may be NULL */
};

#define CONTROL_PATH_OPTION(config, member) \
	{ .name = "control", \
	  .kind = OPT_TEXT, \
	  .argument = "PATH", \
	  .hint = OPT_HINT_FILE, \
	  .offset = offsetof(config, member), \
	  .help = "the monitor's control socket (default: named after the port)" }

/*
 * Create the socket and start serving requests. Return 0, or a negative errno if config->path
 * cannot be used. If the default path cannot be used, log a warning, set *out to NULL and return 0:
 * monitoring matters more than queries.
 */
int control_open(struct control **out, const struct control_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Stop serving and remove the socket. c may be NULL. */
void control_free(struct control *c);

/* --- Client side. */

/* The monitor that a client queries. At most one of address and path may be set. */
struct control_target {
	const char *address; /* --listen; selects the default socket for this port */
	const char *path; /* --control */
	uint64_t work_ms; /* additional time to wait for the response */
};

/* clang-format off */
#define CONTROL_OPTIONS(config) \
	{ .name = "listen", .letter = 'l', .kind = OPT_TEXT, .argument = "ADDRESS", \
	  .offset = offsetof(config, monitor.address), \
	  .help = "the monitor's address; only the port is used (default: 127.0.0.1:7788)" }, \
	CONTROL_PATH_OPTION(config, monitor.path)
/* clang-format on */

/* Return the name of the target for messages. */
const char *control_target_name(const struct control_target *target);

/*
 * Send a request, or ask for the state of all senders if request is NULL, and append the response
 * to text, which must be empty. A successful response ends with an empty line. Return 0 or a
 * negative errno:
 *
 *	-EINVAL		the target is invalid
 *	-ECONNREFUSED	no monitor is running there
 *	-EACCES		one side does not trust the other's user
 *	-ENOENT		the request is invalid or matches nothing
 *	-ETIMEDOUT	the monitor did not respond within five seconds plus work_ms
 */
int control_ask(const struct control_target *target, const char *request, struct buf *text,
		struct err *err) __attribute__((warn_unused_result));

/* Return the exit status for an error of control_ask. */
enum exit_code control_exit(int error);

#endif
