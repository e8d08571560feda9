/*
 * The decision logic of `hbmon live` and `hbmon wait`, which check a list of names, such as hosts
 * or URLs. It decides which names count as live, and when `hbmon live` runs the user's command with
 * the list of live names. In that mode, hbmon is called a controller.
 *
 * A round is one pass over all names, which lists or drops each name. A controller alternates
 * between rounds and runs of its command. No name is checked while the command runs, and the
 * command always gets the list from the round that has just ended.
 */
#ifndef CORE_DETECT_LIVE_H
#define CORE_DETECT_LIVE_H

#include <stdint.h>

enum live_state {
	LIVE_NEW, /* it has had no verdict yet */
	LIVE_LISTED,
	LIVE_DROPPED
};

/* The state of one name. Zero it, or start with LIVE_DROPPED to require `rise` passes. */
struct live_health {
	enum live_state state;
	uint64_t streak; /* private: consecutive passes while dropped, and otherwise failures */
};

/*
 * Add the result of a check. Return true if h->state is the name's verdict for this round, and
 * false if the round must check it again. A verdict is LIVE_LISTED only if this check has passed.
 *
 * - A new or listed name is listed by one pass, and dropped by `fall` failures in one round.
 * - A dropped name gets one check in each round, and returns after `rise` consecutive passes.
 */
bool live_health_add(struct live_health *h, bool has_passed, uint64_t rise, uint64_t fall);

/* Return whether the name is dropped, and has passed no check since its latest failure. */
bool live_health_is_failing(const struct live_health *h);

/* The schedule of a controller. Set the first three members, and zero the others. */
struct live_schedule {
	uint64_t every_ms; /* from the end of a successful run to its repetition */
	uint64_t retries; /* consecutive failures that are retried; UINT64_MAX for all */
	uint64_t rise; /* rounds before a repetition, so that a repaired service is listed first */
	uint64_t due_ms; /* the earliest time of the next repetition */
	uint64_t failures; /* consecutive failed runs */
	uint64_t backoffs; /* private: those of them since the list last changed */
	uint64_t rounds_left; /* private */
};

/* Add a round that has ended, and return whether the command must run now. */
bool live_schedule_add_round(struct live_schedule *s, bool has_changed, uint64_t now_ms);

/*
 * Add a run that has ended. After a failure, the delay doubles from one second up to every_ms.
 * Return false if no retry is left.
 */
bool live_schedule_add_run(struct live_schedule *s, bool has_succeeded, uint64_t now_ms);

#endif
