/*
 * Executes a request to a `kubernetes:` store on the client's in-memory copy of that store
 * (kube_state.h). The requests are those of database stores (docs/design/DATABASES.md), but only
 * the ones that locks need are supported. This module uses no clock and does no I/O.
 */
#ifndef CLIENT_KUBERNETES_KUBE_VERBS_H
#define CLIENT_KUBERNETES_KUBE_VERBS_H

#include "client/database/database_request.h"
#include "client/kubernetes/kube_state.h"

/*
 * A client's latest grant, until it appears in the store. It is written with its first key or
 * renewal, so an attempt on a lock that is held writes nothing.
 */
struct kube_grant {
	uint64_t id; /* 0: none */
	uint64_t ttl_s;
	bool has_process;
};

struct kube_execution {
	const struct database_call *call;
	struct kube_state *state;
	struct kube_grant *grant;
	struct kube_clocks clocks;
	uint64_t revision; /* a change gets a higher revision than this */
	uint64_t beat; /* for a grant or renewal */
	uint64_t recovery_ms; /* what is left of the recovery period */
	struct database_request *reply;
};

enum kube_verdict {
	KUBE_VERDICT_READ, /* the reply is valid; discard the state */
	KUBE_VERDICT_WRITE, /* the reply is valid once the state has been written */
	KUBE_VERDICT_FULL, /* there is no room for another lease */
	KUBE_VERDICT_UNSUPPORTED
};

/* Execute the request, and replace the fields of exec->reply. */
enum kube_verdict kube_verbs_execute(const struct kube_execution *exec);

/* Return whether a request has this verb. */
bool kube_verbs_is(const struct database_call *call, const char *verb);

/* Return a numeric field of a request. Field 0 is SEEN, and the arguments start at field 2. */
uint64_t kube_verbs_number(const struct database_call *call, size_t index);

/* Return whether a request may attach a key to the lease with this ID. */
bool kube_verbs_attaches(const struct database_call *call, uint64_t id);

#endif
