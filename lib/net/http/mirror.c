/*
 * Counts the failures of a mirror, and delays the requests that follow them.
 */
#include "net/http/mirror.h"

#include <string.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"

#include "base/banned.h"

bool mirror_health_is_dropped(struct mirror_health h)
{
	return h.failures >= MIRROR_FAILURES_MAX;
}

void mirror_health_record(struct mirror_health *h, struct mirror_outcome outcome, uint64_t now_ms)
{
	uint64_t pause_ms = num_min(outcome.retry_after_ms, MIRROR_PAUSE_MAX_MS);

	if (mirror_health_is_dropped(*h))
		return;
	if (!outcome.is_failure) {
		h->failures = 0;
		return;
	}
	if (outcome.round == h->round) {
		pause_ms = num_max(pause_ms,
				   backoff_ms(MIRROR_PAUSE_MS, MIRROR_PAUSE_MAX_MS, h->failures));
		h->failures++;
		h->round++;
		h->failed_ms = now_ms;
	}
	h->ready_ms = num_max(h->ready_ms, now_ms + pause_ms);
}

void mirror_init(struct mirror *m, const char *url)
{
	const size_t size = strcspn(url, "?#");

	*m = (struct mirror){ .directory = mem_copy(url, size),
			      .query = mem_copy(url + size, strcspn(url + size, "#")) };
	pthread_mutex_init(&m->lock, NULL);
}

void mirror_release(struct mirror *m)
{
	pthread_mutex_destroy(&m->lock);
	mem_free(m->directory);
	mem_free(m->query);
}

char *mirror_add_query(const struct mirror *m, const char *url)
{
	struct buf whole = BUF_INIT(SIZE_MAX);

	buf_add_str(&whole, url);
	if (strchr(url, '?') == NULL)
		buf_add_str(&whole, m->query);
	return buf_detach(&whole, NULL);
}

struct mirror_health mirror_health(struct mirror *m)
{
	struct mirror_health health;

	pthread_mutex_lock(&m->lock);
	health = m->health;
	pthread_mutex_unlock(&m->lock);
	return health;
}

bool mirror_wait(struct mirror *m, uint64_t *round)
{
	for (;;) {
		const struct mirror_health health = mirror_health(m);
		const uint64_t now_ms = clock_now_ms();

		*round = health.round;
		if (mirror_health_is_dropped(health))
			return false;
		if (now_ms >= health.ready_ms)
			return true;
		clock_pause(health.ready_ms - now_ms);
	}
}

bool mirror_record(struct mirror *m, struct mirror_outcome outcome)
{
	bool is_first;

	pthread_mutex_lock(&m->lock);
	is_first = outcome.is_failure && m->health.round == 0;
	mirror_health_record(&m->health, outcome, clock_now_ms());
	pthread_mutex_unlock(&m->lock);
	return is_first;
}
