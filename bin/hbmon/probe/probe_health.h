/*
 * Decides whether the target of a probe (a periodic health check) is up, suspect or down, from this
 * monitor's checks and the votes of the other monitors. This module does no I/O.
 *
 * Each monitor votes "passing", "failing" or "unconfirmed". The last means that its checks were
 * failing, but that it has no current result. A probe goes down when a quorum of the monitors vote
 * "failing", and stays down while a quorum vote "failing" or "unconfirmed". An outdated failure can
 * thus prolong an outage until the next checks, but cannot start one.
 */
#ifndef HBMON_PROBE_PROBE_HEALTH_H
#define HBMON_PROBE_PROBE_HEALTH_H

#include "base/buf.h"
#include "core/detect/streak.h"
#include "bin/hbmon/probe/probe_result.h"

enum probe_vote {
	PROBE_VOTE_PASSING, /* or it has not failed often enough yet */
	PROBE_VOTE_UNCONFIRMED, /* it was failing, but no current check confirms that */
	PROBE_VOTE_FAILING
};

enum {
	PROBE_VOTE_BYTES = 64 + LIMIT_ERR_BYTES
};

/* A zeroed struct describes a probe that has never been checked. */
struct probe_health {
	enum peer_state state; /* the result of probe_health_decide */
	bool is_blind; /* likewise: it is suspect because this monitor is unable to check */
	bool is_stale; /* the state was restored, and no check has confirmed or changed it */
	/* private */
	struct streak failures, warnings;
	struct streak warning_streaks[PROBE_WARNINGS];
	unsigned present, reported; /* sets of warnings: of the last result, and of the events */
	uint64_t recent_failures; /* a bit for each of the last checks, set if it failed */
	unsigned recent_count;
	uint64_t unchecked; /* consecutive results of PROBE_UNCHECKED */
	bool is_doubtful; /* the last result gives grounds for suspicion */
	bool is_confirmed; /* the last result was a failure, and is current */
};

/* The votes of the live monitors, including this one. */
struct probe_tally {
	uint32_t failing, unconfirmed, quorum;
	bool is_settled; /* otherwise votes may be missing */
};

/*
 * Continue from a state that was reported before a restart, or before the probe's settings changed.
 * was_failing makes recovery take `rise` checks.
 */
void probe_health_restore(struct probe_health *h, enum peer_state state, bool was_failing,
			  bool was_degraded);

/* Return the number of consecutive failed checks, or 0 once they have made the vote "failing". */
uint64_t probe_health_failure_count(const struct probe_health *h);

/* Continue from a result of probe_health_failure_count. Call this after probe_health_restore. */
void probe_health_restore_failure_count(struct probe_health *h, uint64_t count);

/*
 * Add the result of a check. rise and fall are the thresholds of core/detect/streak. If it has
 * passed, but many recent checks have failed, add a warning to it.
 */
void probe_health_add(struct probe_health *h, struct probe_result *result, uint64_t rise,
		      uint64_t fall);

/* Mark the last result as outdated, because this monitor was stalled. */
void probe_health_expire(struct probe_health *h);

/* Return this monitor's vote. */
enum probe_vote probe_health_vote(const struct probe_health *h);

/* Update h->state and h->is_blind, and return whether either has changed. */
bool probe_health_decide(struct probe_health *h, const struct probe_tally *tally);

/* Return whether the warnings have lasted long enough to be reported. */
bool probe_health_is_degraded(const struct probe_health *h);

/* Mark the set of warnings of an earlier event as reported. */
void probe_health_restore_warnings(struct probe_health *h, uint64_t warnings);

/*
 * Return the cause of a lasting warning that has not been reported yet, or CAUSE_NONE. A warning is
 * reported again only after it has been absent from `rise` checks.
 */
enum event_cause_kind probe_health_new_warning(const struct probe_health *h);

/* Mark all warnings of the last result as reported. */
void probe_health_mark_reported(struct probe_health *h);

/* Append a vote, with the cause, blame and detail of a failure, for the shared state. */
void probe_health_write_vote(enum probe_vote vote, const struct probe_result *failure,
			     struct buf *out);

/*
 * Parse a vote. Malformed text yields PROBE_VOTE_PASSING. For PROBE_VOTE_FAILING, store the cause,
 * blame and detail in *failure_out, unless that is NULL.
 */
enum probe_vote probe_health_read_vote(struct span text, struct probe_result *failure_out);

#endif
