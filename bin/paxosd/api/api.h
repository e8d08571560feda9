/*
 * Serves the etcd v3 API on top of a replica. paxosd-api(7) lists the routes and the differences
 * from etcd. api_serve takes JSON requests; bin/paxosd/grpc/service.h adds gRPC.
 *
 *	api = api_new(&(struct api_config){ .loop = loop, .replica = replica, ... });
 *	server = http_server_new(&(struct http_server_config){ .handler = api_serve,
 *							       .arg = api, ... });
 *	...
 *	http_server_free(server);       // first, because it ends the open requests
 *	api_free(api);
 *	replica_close(replica);
 */
#ifndef PAXOSD_API_API_H
#define PAXOSD_API_API_H

#include <stdint.h>

struct audit;
struct http_request;
struct loop;
struct api;
struct metrics_source;
struct metrics_writer;
struct replica;

struct api_config {
	struct loop *loop;
	struct replica *replica;
	/* The seed for IDs and secrets. It must be securely random and differ at every start. */
	uint8_t random_bytes[32];
	/* Answers /metrics, and supplies the check "serving"; borrowed. May be NULL. */
	const struct metrics_source *metrics;
	unsigned password_cost; /* of the bcrypt hash of a new password; 0: BCRYPT_COST */
	/* While authentication is disabled, refuse remote clients without a certificate. */
	bool needs_passwords;
	uint64_t timeout_ms; /* default and maximum request timeout; 0: 7 s, as in etcd */
	uint64_t watch_progress_ms; /* interval of progress notifications; 0: 10 minutes */
	uint32_t txn_ops_max; /* operations in a list of a transaction; 0: LIMIT_KV_TXN_OPS */
	uint32_t request_bytes_max; /* of a request in protobuf; 0: LIMIT_REQUEST_BYTES */
	uint32_t connections_max; /* of the HTTP server; 0: LIMIT_HTTP_CONNECTIONS */
	/* Receives authentication failures, refusals and administrative actions; may be NULL. */
	struct audit *audit;
};

/*
 * Create the API, copying config. It registers hooks with the replica, so a replica can have only
 * one API. The replica must not run after the API is freed. The API also registers a hook with the
 * loop; register the hooks that send to other members first.
 */
struct api *api_new(const struct api_config *config);

/* Return the size limits of a gRPC message and of a JSON body, for their servers. */
uint32_t api_message_bytes_max(const struct api *api);
uint32_t api_body_bytes_max(const struct api *api);

/* Change api_config.needs_passwords for future requests. */
void api_set_needs_passwords(struct api *api, bool needs_passwords);

/* Change api_config.watch_progress_ms, also for the existing watches. */
void api_set_watch_progress_ms(struct api *api, uint64_t interval_ms);

/*
 * Respond to /health, /livez[/CHECK] or /readyz[/CHECK] and return true. Return false, without
 * responding, for any other path. The request may come from any HTTP server on the API's loop.
 */
bool api_serve_checks(struct api *api, struct http_request *request);

/* Start no more password hashes. Call it with loop_stop, which waits for the running ones. */
void api_stop(struct api *api);

/* Free the API. No request may be open. api may be NULL. */
void api_free(struct api *api);

/* Handle a request, responding now or later. This is the server's http_handler. */
void api_serve(void *api, struct http_request *request);

/* Write the metrics of client requests, watches and lock queues. */
void api_write_metrics(const struct api *api, struct metrics_writer *w);

/* Reject a request whose body is too large. This is the server's on_too_large callback. */
void node_api_too_large(void *api, struct http_request *request);

#endif
