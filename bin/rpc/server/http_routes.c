/*
 * Serves /livez, /readyz and /metrics on the --listen addresses of `rpc serve`.
 *
 * The client has already been authenticated when its connection was accepted. The metrics reveal
 * the name of every method, so /metrics also requires a trusted caller (is_trusted in struct
 * caller).
 */
#include "bin/rpc/server/http_routes.h"

#include "bin/rpc/server/connection.h"

#include "base/banned.h"

static const char no_route[] = "this address serves /livez, /readyz and /metrics; send a webhook "
			       "to /hooks/METHOD at the server's hook-listen address\n";

void http_routes_serve(void *arg, struct http_request *request)
{
	struct rpc_server *server = arg;
	const struct caller *caller = http_peer_of(request);

	if (span_equal(request->path, SPAN_LITERAL("/metrics")) && !caller->is_trusted) {
		audit_refusal(server->audit,
			      &(struct audit_event){ .what = "request denied",
						     .identity = span_str(caller->name),
						     .detail = "this user may not read metrics" });
		http_reply(request, 403, "text/plain",
			   SPAN_LITERAL("this user may not read metrics\n"));
	} else if (!metrics_respond(&server->metrics, request)) {
		http_reply(request, 404, "text/plain", span_str(no_route));
	}
}
