/*
 * Which changes of a sender, job or service are announced: to hooks, webhooks and people. Three
 * conditions lie over its state and never change it:
 *
 * - maintenance, until a given time: nothing is announced. When it ends, the state is announced if
 *   it is not the one that was announced last.
 * - flapping, after too many failures and recoveries in a short time. The start and the end of
 *   flapping are announced. In between, a change is announced only if it lasts for the hold time
 *   (the half-life divided by SUPPRESSION_HOLDS_PER_HALF_LIFE), or if it is a failure and nothing
 *   has been announced for a half-life. Orderly exits and restarts do not count as flapping.
 * - degraded: it is up, but says that something is wrong.
 *
 *	struct suppression o = { .half_life_ms = SUPPRESSION_HALF_LIFE_MS };
 *	switch (suppression_change(&o, peer.state, peer.cause, now_ms)) ...
 *	if (now_ms >= suppression_due_ms(&o))
 *		switch (suppression_tick(&o, now_ms)) ...
 *
 * Pure: times are the caller's, in milliseconds, and never go back. What must outlive the caller's
 * process are maintenance_until_ms, announced_state, announced_degraded and has_hidden_failure.
 */
#ifndef CORE_DETECT_SUPPRESSION_H
#define CORE_DETECT_SUPPRESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "core/detect/peer.h"

enum {
	SUPPRESSION_HALF_LIFE_MS = 15 * 60000, /* the usual one */
	SUPPRESSION_HOLDS_PER_HALF_LIFE = 60
};

/* What the caller announces. All but the first come with the state, and whether it is degraded. */
enum suppression_result {
	SUPPRESSION_QUIET,
	SUPPRESSION_CHANGED,
	SUPPRESSION_FLAPPING, /* it changes too often: brief changes are suppressed from now on */
	SUPPRESSION_STABLE
};

struct suppression {
	uint64_t maintenance_until_ms; /* 0: none; UINT64_MAX: until it is ended */
	uint64_t penalty_ms;
	uint64_t changed_ms; /* time of the last change */
	uint64_t announced_ms; /* time of the last announcement */
	float penalty; /* as it was at penalty_ms */
	uint32_t half_life_ms; /* of the penalty for changes; 0: it never flaps */
	enum peer_state state; /* the last one that was no suspicion */
	bool is_degraded;
	bool is_flapping;
	bool is_suspect;
	bool has_hidden_failure; /* it is down, and this failure has not been announced */
	enum peer_state announced_state;
	bool announced_degraded;
};

/*
 * For each change of a peer, job or streak. Suspicions are never announced, nor is the end of one;
 * a restart is, and so is each failure of a job, also where the last run has failed too.
 */
enum suppression_result suppression_change(struct suppression *o, enum peer_state state,
					   enum peer_cause cause, uint64_t now_ms);

/* For what a sender that is up says of itself, or a check of it. */
enum suppression_result suppression_degrade(struct suppression *o, bool is_degraded,
					    uint64_t now_ms);

/* Begins maintenance, or moves its end; until_ms = 0 ends it, and suppression_due_ms is now. */
void suppression_maintain(struct suppression *o, uint64_t until_ms);

/* Call this at suppression_due_ms, which is UINT64_MAX while nothing is pending. */
enum suppression_result suppression_tick(struct suppression *o, uint64_t now_ms);
uint64_t suppression_due_ms(const struct suppression *o);

/* The conditions, in ascending order of precedence. */
enum suppression_condition {
	SUPPRESSION_CONDITION_NONE,
	SUPPRESSION_CONDITION_DEGRADED,
	SUPPRESSION_CONDITION_FLAPPING,
	SUPPRESSION_CONDITION_MAINTENANCE
} __attribute__((packed));

/* The name of each condition in output. */
extern const char *const suppression_condition_names[];

/* Return the condition with the highest precedence among those that apply. */
enum suppression_condition suppression_condition(const struct suppression *o, uint64_t now_ms);

#endif
