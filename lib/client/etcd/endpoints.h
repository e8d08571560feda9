/*
 * Sends a request to the servers of a store, one after the other, until one answers. A request is
 * repeated, after a growing random pause, only if that cannot make it happen twice.
 */
#ifndef CLIENT_ETCD_ENDPOINTS_H
#define CLIENT_ETCD_ENDPOINTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "client/etcd/etcd.h"
#include "client/etcd/user.h"
#include "client/store.h"
#include "net/http/http_client.h"

struct endpoints;

enum {
	ENDPOINTS_ROUNDS_ALONE = 5 /* without a single connection: no server is there */
};

struct endpoints_response {
	const ProtobufCMessage *message; /* of STORE_DONE; in the arena of the call */
	enum kv_error error; /* of STORE_REFUSED, as in struct etcd_refusal */
};

struct endpoints_config {
	const char
		*urls; /* "http://h1:2379,h2:2379"; a URL without a scheme has the previous one's */
	const char *login; /* NAME:PASSWORD, or NULL; it is copied */
	uint64_t timeout_ms; /* of one request, including its retries */
	bool is_default; /* the user named no store, so an error says how to name one */
};

int endpoints_open(struct endpoints **out, const struct endpoints_config *config, struct err *err)
	__attribute__((warn_unused_result));
void endpoints_free(struct endpoints *c);

enum store_result endpoints_request(struct endpoints *c, const struct etcd_call *call,
				    struct endpoints_response *out, struct err *err);

/*
 * From now on only servers of this cluster are the store. Without this those of a URL must be of
 * one cluster, whichever it is.
 */
void endpoints_require_cluster(struct endpoints *c, uint64_t id);

/* The cluster that is required, or was found; 0: none yet. */
uint64_t endpoints_cluster_id(const struct endpoints *c);

/* --- For callers that send requests of their own. */

struct http_client *endpoints_http(struct endpoints *c);

/*
 * Finds out whose the servers are, once, where several are named or a cluster is required, and
 * makes one of them the current server. STORE_UNAVAILABLE where they are no one store, or silent.
 */
enum store_result endpoints_identify(struct endpoints *c, struct err *err);

/*
 * Logs in to a store with authentication, again if the token has expired. STORE_REFUSED: there is
 * no user, or no need to log in. Not for callbacks.
 */
enum store_result endpoints_log_in(struct endpoints *c, struct err *err);

/* For callbacks, which log in by themselves; NULL: none is configured. */
struct user *endpoints_user(struct endpoints *c);

/*
 * After an answer of another cluster: the servers may have been restored, each of them, and then
 * their cluster is a new one. It counts once more than half of them are of it.
 */
void endpoints_identify_again(struct endpoints *c);

/* Whether that was the reason. */
bool endpoints_is_split(const struct endpoints *c);

/* False where the header of an answer is of another cluster than the store. */
bool endpoints_is_same_cluster(const struct endpoints *c, const Api__ResponseHeader *header);

/* The header that came of the last login, or NULL; valid until the next call to the cluster. */
const char *endpoints_authorization(const struct endpoints *c);
uint64_t endpoints_timeout_ms(const struct endpoints *c);
size_t endpoints_count(const struct endpoints *c);

/* "http://h1:2379", valid as long as the cluster. */
const char *endpoints_url(const struct endpoints *c, size_t index);

/* The server that is asked first; endpoints_skip takes the next one. */
size_t endpoints_current(const struct endpoints *c);
void endpoints_skip(struct endpoints *c);

/* What to add to a message that no server was reached; may be "". */
const char *endpoints_hint(const struct endpoints *c);

/* The pause before the attempt that follows so many failed rounds. */
uint64_t endpoints_pause_ms(struct endpoints *c, unsigned rounds);

/* Serves what is under way for this long. */
void endpoints_wait(struct endpoints *c, uint64_t ms);

#endif
