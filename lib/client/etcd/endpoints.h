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

struct cluster;

enum {
	CLUSTER_ROUNDS_ALONE = 5 /* without a single connection: no server is there */
};

struct cluster_answer {
	const ProtobufCMessage *message; /* of STORE_DONE; in the arena of the call */
	enum kv_error error; /* of STORE_REFUSED, as in struct etcd_refusal */
};

struct cluster_config {
	const char
		*urls; /* "http://h1:2379,h2:2379"; a URL without a scheme has the previous one's */
	const char *login; /* NAME:PASSWORD, or NULL; it is copied */
	uint64_t timeout_ms; /* of one request, including its retries */
	bool is_default; /* the user named no store, so an error says how to name one */
};

int cluster_open(struct cluster **out, const struct cluster_config *config, struct err *err)
	__attribute__((warn_unused_result));
void cluster_free(struct cluster *c);

enum store_result cluster_ask(struct cluster *c, const struct etcd_call *call,
			      struct cluster_answer *out, struct err *err);

/*
 * From now on only servers of this cluster are the store. Without this those of a URL must be of
 * one cluster, whichever it is.
 */
void cluster_require(struct cluster *c, uint64_t id);

/* The cluster that is required, or was found; 0: none yet. */
uint64_t cluster_id(const struct cluster *c);

/* --- For callers that send requests of their own. */

struct http_client *cluster_http(struct cluster *c);

/*
 * Finds out whose the servers are, once, where several are named or a cluster is required, and
 * makes one of them the current server. STORE_UNAVAILABLE where they are no one store, or silent.
 */
enum store_result cluster_identify(struct cluster *c, struct err *err);

/*
 * Logs in to a store with authentication, again if the token has expired. STORE_REFUSED: there is
 * no user, or no need to log in. Not for callbacks.
 */
enum store_result cluster_log_in(struct cluster *c, struct err *err);

/* For callbacks, which log in by themselves; NULL: none is configured. */
struct user *cluster_user(struct cluster *c);

/*
 * After an answer of another cluster: the servers may have been restored, each of them, and then
 * their cluster is a new one. It counts once more than half of them are of it.
 */
void cluster_identify_again(struct cluster *c);

/* Whether that was the reason. */
bool cluster_is_split(const struct cluster *c);

/* False where the header of an answer is of another cluster than the store. */
bool cluster_has(const struct cluster *c, const Api__ResponseHeader *header);

/* The header that came of the last login, or NULL; valid until the next call to the cluster. */
const char *cluster_authorization(const struct cluster *c);
uint64_t cluster_timeout_ms(const struct cluster *c);
size_t cluster_count(const struct cluster *c);

/* "http://h1:2379", valid as long as the cluster. */
const char *cluster_url(const struct cluster *c, size_t index);

/* The server that is asked first; cluster_skip takes the next one. */
size_t cluster_current(const struct cluster *c);
void cluster_skip(struct cluster *c);

/* What to add to a message that no server was reached; may be "". */
const char *cluster_advice(const struct cluster *c);

/* The pause before the attempt that follows so many failed rounds. */
uint64_t cluster_pause_ms(struct cluster *c, unsigned rounds);

/* Serves what is under way for this long. */
void cluster_wait(struct cluster *c, uint64_t ms);

#endif
