/*
 * Dispatches the requests on a monitor's control socket: the status, test alerts, and the changes
 * that an operator makes.
 */
#include "bin/hbmon/verbs/watch_control.h"

#include <string.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "os/fd.h"
#include "bin/hbmon/alert/test_alert.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/status/status_table.h"

#include "base/banned.h"

enum {
	CONNECTIONS_MAX = 16,
	REQUEST_BYTES = 512
};

struct watch_control {
	struct watch_control_config config;
	struct control_server *server; /* NULL if there is no socket */
	struct test_alert_server tests;
};

/* Write an audit record for an operator request that has changed the monitor's state. */
static void audit_change(const struct control_connection *connection, struct span request)
{
	char *words = mem_copy(request.data, request.len);

	for (char *tab = words; (tab = strchr(tab, '\t')) != NULL;)
		*tab = ' ';
	control_audit_admin(connection, "operator request", words);
	mem_free(words);
}

/*
 * Execute a request, and write the response to fd. A successful response ends with an empty line,
 * and the response to a refused request does not. Return false on a write error.
 */
static bool write_response(struct watch_control *c, const struct control_connection *connection,
			   struct span request, int fd)
{
	const struct status_source source = c->config.get_source(c->config.arg);
	struct out out;

	out_open(&out, fd);
	if (span_equal(request, SPAN_LITERAL("status")))
		status_table_write(&source, &out);
	else if (span_equal(request, SPAN_LITERAL("pending")))
		operator_requests_write_pending(c->config.requests, &out);
	else if (operator_requests_apply(c->config.requests, request, &out))
		audit_change(connection, request);
	else
		return out_finish(&out) == 0; /* the request was refused */
	out_char(&out, '\n');
	return out_finish(&out) == 0;
}

/*
 * Handle a request on the control socket. The response is written to an in-memory file, whose
 * descriptor is passed to the client, so that a client that reads slowly cannot delay the monitor.
 */
static void on_request(void *arg, struct control_connection *connection, struct span request)
{
	struct watch_control *c = arg;
	const struct config_sections *sections = daemon_settings_sections(
		c->config.settings, daemon_settings_values(c->config.settings));
	const struct test_alert_source source = { .monitor = c->config.name,
						  .page_url = c->config.page_url,
						  .sections_hash = config_sections_hash(sections),
						  .alerter = c->config.alerter };
	int fd;

	if (test_alert_server_handle(&c->tests, &source, connection, request))
		return; /* the request was from hbmon test-alert */
	/* An empty request gets no response. */
	fd = request.len == 0 ? -1 : memfd_create("hbmon", MFD_CLOEXEC);
	if (fd >= 0 && write_response(c, connection, request, fd))
		control_reply_file(connection, fd);
	else
		control_reply(connection, span_str("")); /* closes the connection without a reply */
	fd_release(fd); /* the client has its own descriptor */
}

int watch_control_open(struct watch_control **out, const struct watch_control_config *config,
		       struct err *err)
{
	struct watch_control *c = mem_zalloc(1, sizeof(*c));
	const struct control_server_config server = { .loop = config->loop,
						      .path = config->path,
						      .request_bytes = REQUEST_BYTES,
						      .connections_max = CONNECTIONS_MAX,
						      .checks_peer = true,
						      .on_request = on_request,
						      .arg = c,
						      .audit = config->audit };
	int r = 0;

	c->config = *config;
	if (config->path != NULL)
		r = control_server_open(&c->server, &server, err);
	else
		c->server = control_open_default(server, config->port);
	if (r < 0) {
		mem_free(c);
		return r;
	}
	*out = c;
	return 0;
}

void watch_control_stop(struct watch_control *c)
{
	if (c == NULL)
		return;
	test_alert_server_disconnect(&c->tests);
	control_server_free(c->server);
	c->server = NULL;
}

void watch_control_free(struct watch_control *c)
{
	if (c == NULL)
		return;
	watch_control_stop(c);
	test_alert_server_release(&c->tests);
	mem_free(c);
}
