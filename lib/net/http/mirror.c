/*
 * Implements the retry policy for downloads from a mirror (a directory on a web server): counts the
 * mirror's failures, delays further requests with exponential backoff, and decides when to give up.
 */
#include "net/http/mirror.h"

#include <string.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

bool mirror_health_is_dropped(struct mirror_health h)
{
	return h.strikes >= MIRROR_FAILURES_MAX;
}

struct mirror_outcome mirror_outcome_of(const struct http_get_result *result, uint64_t round)
{
	return (struct mirror_outcome){
		.round = round,
		.is_failure =
			(result->is_temporary || result->is_unreachable) && !result->has_advanced,
		.is_final = !result->is_temporary,
		.may_serve_others = result->may_serve_others,
		.retry_after_ms = result->retry_after_ms,
	};
}

/* Return whether a failure counts toward dropping the mirror. */
static bool is_strike(const struct mirror_health *h, const struct mirror_outcome *outcome)
{
	return outcome->is_final || !h->is_patient;
}

/*
 * `failures` counts consecutive failures, and sets the length of the pause. `strikes` counts those
 * that lead to dropping the mirror. ready_ms is the end of the pause, and asked_ms the end of the
 * part that the server has asked for. is_patient means that the caller keeps trying.
 */
void mirror_health_record(struct mirror_health *health, struct mirror_outcome outcome,
			  uint64_t now_ms)
{
	/* The end of the pause that the server has asked for with Retry-After. */
	const uint64_t asked_ms = now_ms + num_min(outcome.retry_after_ms, MIRROR_PATIENCE_MS);
	uint64_t pause_ms = MIRROR_PAUSE_MS;

	if (mirror_health_is_dropped(*health))
		return;
	if (!outcome.is_failure) {
		health->failures = health->strikes = 0;
		/*
		 * A server that limits its connections now has a free one. If the caller keeps
		 * trying, end the backoff, and keep only the pause that the server has asked for.
		 */
		if (health->is_patient)
			health->ready_ms = health->asked_ms;
		return;
	}
	/*
	 * Concurrent requests that fail together count as one failure. `round` advances with each
	 * counted failure, so it differs if another was counted since this request started.
	 */
	if (outcome.round == health->round) {
		pause_ms = backoff_ms(MIRROR_PAUSE_MS, MIRROR_PAUSE_MAX_MS, health->failures);
		health->failures++;
		/* For a patient caller, a temporary failure is no strike. */
		health->strikes += is_strike(health, &outcome) ? 1 : 0;
		health->round++;
		health->failed_ms = now_ms;
	}
	if (outcome.is_final)
		return; /* the request is not repeated, so it needs no pause */
	health->may_serve_others = outcome.may_serve_others;
	health->asked_ms = num_max(health->asked_ms, asked_ms);
	health->ready_ms = num_max(health->ready_ms, num_max(asked_ms, now_ms + pause_ms));
}

uint64_t mirror_health_due_ms(struct mirror_health h, bool is_retry)
{
	return h.may_serve_others && !is_retry ? h.asked_ms : h.ready_ms;
}

void mirror_patience_renew(struct mirror_patience *p)
{
	p->end_ms = 0;
}

bool mirror_patience_wait(struct mirror_patience *p, uint64_t due_ms)
{
	uint64_t now_ms = clock_now_ms();

	if (p->end_ms == 0) /* the first wait since the last progress */
		p->end_ms = now_ms + MIRROR_PATIENCE_MS;
	if (now_ms >= p->end_ms) {
		log_warning("giving up after a minute without progress");
		return false;
	}
	if (now_ms < due_ms && !p->is_announced) {
		log_warning("waiting to retry, until a minute passes without progress");
		p->is_announced = true;
	}
	for (; now_ms < due_ms; now_ms = clock_now_ms())
		clock_pause(due_ms - now_ms);
	return true;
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

bool mirror_may_retry(struct mirror *m, struct mirror_patience *patience, unsigned failures)
{
	return patience == NULL ? failures < MIRROR_FAILURES_MAX
				: mirror_patience_wait(patience, mirror_health(m).ready_ms);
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
