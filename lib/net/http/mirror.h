/*
 * A directory on a web server, with the record of failures that concurrent downloads from it share.
 */
#ifndef NET_HTTP_MIRROR_H
#define NET_HTTP_MIRROR_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

enum {
	MIRROR_FAILURES_MAX = 3, /* consecutive failures after which a mirror is dropped */
	MIRROR_PAUSE_MS = 1000, /* after the first failure; doubles with each further one */
	MIRROR_PAUSE_MAX_MS = 60000 /* also limits Retry-After */
};

/* The record of failures, which starts zeroed. */
struct mirror_health {
	unsigned failures; /* consecutive */
	uint64_t round; /* number of failures that were ever counted */
	uint64_t failed_ms; /* time of the latest one, or 0 */
	uint64_t ready_ms; /* no request may start earlier */
};

/* The outcome of one request. */
struct mirror_outcome {
	uint64_t round; /* of the health when the request started */
	bool is_failure; /* false for every definite answer, including "no such file" */
	uint64_t retry_after_ms;
};

/* Record an outcome. Concurrent requests that fail count as one failure. Dropping is final. */
void mirror_health_record(struct mirror_health *h, struct mirror_outcome outcome, uint64_t now_ms);

bool mirror_health_is_dropped(struct mirror_health h);

struct mirror {
	char *directory; /* the URL without its query, which may be a secret */
	char *query; /* private, like the rest; empty, or starts with '?' */
	pthread_mutex_t lock;
	struct mirror_health health;
};

/* Initialize a mirror from a copy of `url`. */
void mirror_init(struct mirror *m, const char *url);
void mirror_release(struct mirror *m);

/* Append the mirror's query to a URL below m->directory. The caller frees the result. */
char *mirror_add_query(const struct mirror *m, const char *url);

/* Return the current health. This and the following functions are thread-safe. */
struct mirror_health mirror_health(struct mirror *m);

/* Wait until a request may start, and store its round. Return false if the mirror is dropped. */
bool mirror_wait(struct mirror *m, uint64_t *round);

/* Record an outcome, and return whether it is the mirror's first failure. */
bool mirror_record(struct mirror *m, struct mirror_outcome outcome);

#endif
