/*
 * Pure functions for the decisions that a `kubernetes:` store bases on time, above all whether the
 * lease of a lock has expired.
 *
 * Kubernetes does not expire these leases, so the clients must decide when to remove one. Their
 * decision is safe under two assumptions: all monotonic clocks run at the same rate, and the wall
 * clocks of a client and of its API server are not both wrong by more than KUBE_SKEW_S seconds.
 */
#ifndef CLIENT_KUBERNETES_KUBE_TIME_H
#define CLIENT_KUBERNETES_KUBE_TIME_H

#include <stdint.h>

enum {
	KUBE_TTL_MAX_S = 60, /* also the length of a recovery period */
	KUBE_SKEW_S = 60,
	KUBE_WRITE_RATE = 512 << 10, /* bytes per second */
	KUBE_WRITE_BURST = 8 << 20
};

/* The limit of all Unix times, which keeps their arithmetic from overflowing. */
#define KUBE_TIME_MAX_S (UINT64_C(1) << 40)

/* The clocks of a client at one moment. */
struct kube_clocks {
	uint64_t now_ms; /* monotonic */
	uint64_t wall_s; /* the client's Unix time */
	uint64_t date_s; /* the API server's Unix time */
};

/* What a grant or renewal records. */
struct kube_term {
	uint64_t ttl_s;
	uint64_t start_s; /* by the API server's clock */
	uint64_t deadline_s; /* by the later of the renewer's two clocks */
};

/* Return the term of a lease that is granted or renewed now. */
struct kube_term kube_time_term(uint64_t ttl_s, struct kube_clocks clocks);

/*
 * Return the time until this client may end a lease, or 0 if it may do so now. seen_ms is when the
 * client first received the latest renewal.
 */
uint64_t kube_time_until_expiry_ms(struct kube_term term, uint64_t seen_ms,
				   struct kube_clocks clocks);

/* Return the time for which no client will end a lease, if the API servers' clocks agree. */
uint64_t kube_time_assured_ms(struct kube_term term, struct kube_clocks clocks);

/* Return the revision to which the store is raised before a change. */
uint64_t kube_time_revision(uint64_t date_s);

/* A leaky bucket of written bytes. */
struct kube_load {
	uint64_t bytes;
	uint64_t date_s; /* when it was last drained */
};

/* Return the load at date_s, if renewals take renewal_rate bytes per second of KUBE_WRITE_RATE. */
struct kube_load kube_time_drain(struct kube_load load, uint64_t renewal_rate, uint64_t date_s);

#endif
