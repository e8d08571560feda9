/*
 * Detects that several processes send heartbeats under the same sender name.
 *
 * The failure detector follows one process per name, the tracked process. This module keeps a
 * record of every other process that answers pings under that name. A short overlap is normal when
 * a new process takes over from an old one. A process that overlaps for longer is a duplicate, and
 * the sender is then reported as degraded.
 *
 * When a duplicate falls silent, it swaps roles with the tracked process, so that the failure
 * detector and the other monitors examine it like any other silent sender.
 */
#ifndef HBMON_HEARTBEAT_DUPLICATES_H
#define HBMON_HEARTBEAT_DUPLICATES_H

#include "bin/hbmon/heartbeat/monitor.h"

enum {
	DUPLICATES_MAX = 8, /* records per name; further processes are ignored */
	DUPLICATES_WARNING = 1, /* in event.warnings: a duplicate has made the sender degraded */
	DUPLICATES_HANDOVER_DETECTS = 5 /* detection times for which processes may overlap */
};

struct duplicates;

/* A process that is not tracked. */
struct duplicate {
	uint64_t incarnation, token;
	uint64_t heard_us; /* time of its last pong */
	/* Send times of its first and its latest message, on its own clock. */
	uint64_t first_sent_us, last_sent_us;
	uint32_t interval_us;
	struct address address;
	struct keyring_key key;
	enum locate_view view; /* what to tell other observers about it */
	bool is_confirmed; /* it has outlasted a handover */
	bool has_ended; /* it is down or has left; the record remains for other observers */
};

struct duplicates_config {
	struct loop *loop;
	struct subject_table *subjects;
	const struct peer_rules *rules;
	/* Make the sender track this silent process, which means calling duplicates_exchange. */
	void (*examine)(struct sender *s, const struct duplicate *process);
	/* Ping the tracked process, so that it learns of its duplicates. */
	void (*notify)(struct sender *s);
};

/* Create an empty table. config is copied. */
struct duplicates *duplicates_new(const struct duplicates_config *config);

/* Free the table, which may be NULL. */
void duplicates_free(struct duplicates *d);

/*
 * Record that an untracked process has answered a ping. The members first_sent_us, view,
 * is_confirmed and has_ended of process are ignored.
 */
void duplicates_add_answer(struct duplicates *d, struct sender *s, const struct duplicate *process);

/* Record that an untracked process has left. */
void duplicates_add_leave(struct duplicates *d, struct sender *s, uint64_t incarnation);

/*
 * Drop the record of the process that s is about to track, if it has one. If that process is a
 * confirmed duplicate, record the process that s has tracked until now in its place.
 */
void duplicates_exchange(struct duplicates *d, struct sender *s, uint64_t incarnation);

/* Set or clear the degraded condition as necessary. Call this after each state change of s. */
void duplicates_report(struct duplicates *d, struct sender *s);

/* Clear the condition that s had before a restart, unless a duplicate is confirmed again. */
void duplicates_restore(struct duplicates *d, struct sender *s);

/* Return the record of a process, or NULL. It is valid until the next change to the table. */
const struct duplicate *duplicates_find(const struct duplicates *d, const struct sender *s,
					uint64_t incarnation);

/* Return whether a confirmed duplicate of s is running. */
bool duplicates_exist(const struct duplicates *d, const struct sender *s);

/*
 * Return the highest incarnation that ran when the tracked process, which has just failed, was last
 * heard. Return 0 if that process had no duplicate, or if a later process has been heard since.
 */
uint64_t duplicates_newest_survivor(const struct duplicates *d, const struct sender *s);

/* Return whether the table refers to s, which therefore must not be freed. */
bool duplicates_refer_to(const struct duplicates *d, const struct sender *s);

#endif
