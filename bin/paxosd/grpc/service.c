/*
 * Routes each gRPC call of paxosd to its API handler by the call's path, which has the form
 * /SERVICE/METHOD.
 */
#include "bin/paxosd/grpc/service.h"

#include <stdio.h>

#include "base/mem.h"
#include "daemon/audit.h"
#include "net/grpc/grpc_server.h"
#include "bin/paxosd/api/call.h"
#include "bin/paxosd/transport/grpc.h"

#include "base/banned.h"

enum {
	NAME_BYTES_SHOWN = 100 /* of an unknown service or method */
};

struct api_grpc {
	struct api *api;
	struct grpc_server *server;
};

static const char health_service[] = "grpc.health.v1.Health";

/* --- The health service. As in etcd, it does not depend on a quorum. */

static void forget(struct api_request *request)
{
	(void)request;
}

static void fail_health(struct api_request *request, enum api_code code, const char *text)
{
	request->transport->fail(request, &(struct api_error){ code, text, "", "" });
}

/* Fill in the status of the requested service. On a bad request, end it and return false. */
static bool read_health(struct api *api, struct api_request *request,
			Api__HealthCheckResponse *response)
{
	ProtobufCMessage *message;
	struct err err;

	arena_reset(&api->arena);
	if (request->transport->receive(request, &api__health_check_request__descriptor,
					&api->arena, &message, &err) < 0) {
		fail_health(request, API_INTERNAL, err.text);
		return false;
	}
	api__health_check_response__init(response);
	/* Only the empty name, which stands for the whole server, is known. */
	if (((const Api__HealthCheckRequest *)message)->service[0] == '\0')
		response->status = API__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING;
	else
		response->status = API__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN;
	return true;
}

static void check_health(void *api, const void *method, struct api_request *request)
{
	Api__HealthCheckResponse response;

	(void)method;
	if (!read_health(api, request, &response))
		return;
	if (response.status != API__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING)
		fail_health(request, API_NOT_FOUND, "unknown service");
	else if (request->transport->answer(request, &response.base) < 0)
		request->transport->drop(request);
}

/* The status never changes, so the stream has one message and then stays open. */
static void watch_health(void *api, const void *method, struct api_request *request)
{
	Api__HealthCheckResponse response;

	(void)method;
	if (!read_health(api, request, &response))
		return;
	request->on_gone = forget;
	request->transport->start_stream(request);
	if (request->transport->send(request, &response.base) < 0)
		request->transport->drop(request);
}

/* --- Routing */

/* Start the call of an API route. Fail it at once if it requires a leader and none is known. */
static void start_route(void *arg, const void *route, struct api_request *request)
{
	struct api *api = arg;
	struct api_call *call = api_start(api, request, route);
	struct replica_status status;

	if (request->requires_leader) {
		replica_status(api->replica, &status);
		if (status.leader == 0) {
			api_fail_result(call, REPLICA_NO_LEADER);
			return;
		}
	}
	arena_reset(&api->arena);
	api_dispatch(call);
}

/* There is no older version to downgrade to, and the other two are not etcd's methods. */
static bool is_offered(const struct api_route *route)
{
	return route->handler != api_downgrade && route->handler != api_raise_revision &&
	       route->handler != api_auth_rotate_key;
}

static const struct api_route *find_route(struct span service, struct span method)
{
	size_t count;
	const struct api_route *routes = api_routes(&count);

	for (size_t i = 0; i < count; i++)
		if (span_equal(method, span_str(routes[i].method)) &&
		    span_equal(service, span_str(routes[i].service)))
			return is_offered(&routes[i]) ? &routes[i] : NULL;
	return NULL;
}

static bool is_known_service(struct span service)
{
	size_t count;
	const struct api_route *routes = api_routes(&count);

	for (size_t i = 0; i < count; i++)
		if (span_equal(service, span_str(routes[i].service)))
			return true;
	return span_equal(service, span_str(health_service));
}

static int shown_bytes(struct span name)
{
	return name.len < NAME_BYTES_SHOWN ? (int)name.len : NAME_BYTES_SHOWN;
}

/* Refuse a call with the text of grpc-go. */
static void refuse(struct grpc_call *call, struct span service, struct span method)
{
	char text[2 * NAME_BYTES_SHOWN + 50];

	if (is_known_service(service))
		(void)snprintf(text, sizeof(text), "unknown method %.*s for service %.*s",
			       shown_bytes(method), method.data, shown_bytes(service),
			       service.data);
	else
		(void)snprintf(text, sizeof(text), "unknown service %.*s", shown_bytes(service),
			       service.data);
	grpc_finish(call, GRPC_UNIMPLEMENTED, text);
}

static void split_path(struct span path, struct span *service_out, struct span *method_out)
{
	path = span_from(path, span_starts(path, SPAN_LITERAL("/")) ? 1 : 0);
	*service_out = span_of(path.data, span_find(path, '/'));
	*method_out = span_from(path, service_out->len + 1);
}

/* Route a new gRPC call to an API handler or to the health service, or refuse it. */
static void on_call(void *arg, struct grpc_call *call)
{
	struct api_grpc *grpc = arg;
	struct api_grpc_method serving = { .arg = grpc->api };
	const struct api_route *route;
	struct span service, method;

	split_path(call->path, &service, &method);
	route = find_route(service, method);
	if (route != NULL) {
		serving.has_input_stream = route->shape == API_BIDI_STREAM;
		serving.has_output_stream = route->shape != API_UNARY;
		serving.needs_admission = true;
		serving.start = start_route;
		serving.method = route;
	} else if (span_equal(service, span_str(health_service))) {
		serving.has_output_stream = span_equal(method, SPAN_LITERAL("Watch"));
		if (serving.has_output_stream)
			serving.start = watch_health;
		else if (span_equal(method, SPAN_LITERAL("Check")))
			serving.start = check_health;
	}
	if (serving.start == NULL)
		refuse(call, service, method);
	else
		api_grpc_accept(grpc->api->loop, call, &serving);
}

static void on_disconnect(void *arg, const struct address *address, const char *reason)
{
	struct audit *audit = ((struct api_grpc *)arg)->api->config.audit;
	const struct audit_event event = { .what = "connection closed",
					   .address = address,
					   .detail = reason };

	if (audit != NULL)
		audit_refusal(audit, &event);
}

struct api_grpc *api_grpc_new(struct api *api, struct http_server *http)
{
	struct api_grpc *grpc = mem_zalloc(1, sizeof(*grpc));

	grpc->api = api;
	grpc->server = grpc_server_new(
		&(struct grpc_server_config){ .loop = api->loop,
					      .http = http,
					      .handler = on_call,
					      .on_disconnect = on_disconnect,
					      .message_bytes_max = api_message_bytes_max(api),
					      .arg = grpc });
	return grpc;
}

void api_grpc_free(struct api_grpc *grpc)
{
	if (grpc == NULL)
		return;
	grpc_server_free(grpc->server);
	mem_free(grpc);
}
