/*
 * The store's API over HTTP: the routes of the etcd v3 JSON API, whose list, with all that differs
 * from etcd, is in paxosd-api(7).
 *
 *	api = api_new(&(struct api_config){ .loop = loop, .replica = replica, ... });
 *	server = http_server_new(&(struct http_server_config){ .handler = api_serve,
 *							       .arg = api, ... });
 *	...
 *	http_server_free(server);       // first: it tells of the requests that end
 *	api_free(api);
 *	replica_close(replica);
 */
#ifndef API_API_H
#define API_API_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

struct address;
struct http_request;
struct loop;
struct api;
struct replica;

struct api_config {
	struct loop *loop;
	struct replica *replica;
	/* From the system, others at every start: ids and secrets grow from it. */
	uint8_t random_bytes[32];
	uint32_t password_rounds; /* of hashing a new password; 0: PASSWORD_ROUNDS */
	/* Others can reach it: they are let in once there are passwords, and not before. */
	bool needs_passwords;
	uint64_t timeout_ms; /* for requests whose clients say nothing; 0: 7 s, as etcd */
	uint64_t watch_turn_us; /* that all watches have together in a turn; 0: 5 ms */
	uint32_t connections_max; /* of the HTTP server; 0: LIMIT_HTTP_CONNECTIONS */
	/*
	 * Called when a stream or a login is refused; may be NULL. reason is a string literal,
	 * address may be NULL and user may be empty.
	 */
	void (*on_refusal)(void *arg, const char *reason, const struct address *address,
			   struct span user);
	void *refusal_arg;
};

/*
 * Hooks itself to the replica, so there is one for a replica and it lives as long; and to the loop,
 * where what leaves for other members should come first.
 */
struct api *api_new(const struct api_config *config);

/* Start no more password hashes. Call it with loop_stop, which waits for the running ones. */
void api_stop(struct api *api);

/* No request may be open. NULL is fine. */
void api_free(struct api *api);

/* Serves a request, now or later: the http_handler of a server, whose arg is the api. */
void api_serve(void *api, struct http_request *request);

/* Answers where the body has no room, as on_too_large of that server. */
void node_api_too_large(void *api, struct http_request *request);

#endif
