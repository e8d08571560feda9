/*
 * One member's view of a group, following SWIM (Das, Gupta and Motivala, DSN 2002, section 4.2).
 *
 * An update with a higher incarnation wins. At equal incarnations, left overrides dead, which
 * overrides suspect, which overrides alive. Only a member itself increases its incarnation, to
 * refute a suspicion.
 *
 * A suspect member that does not refute is declared dead. The timeout shrinks as more members
 * confirm the suspicion (Dadgar, Phillips and Currey, Lifeguard, DSN 2018). The caller supplies
 * monotonic times, in microseconds.
 */
#ifndef CORE_DETECT_MEMBERSHIP_H
#define CORE_DETECT_MEMBERSHIP_H

#include <stdbool.h>
#include <stddef.h>

#include "codec/protocol/gossip.h"
#include "codec/protocol/heartbeat.h"
#include "collections/map.h"

enum {
	MEMBERSHIP_MAX = 10000, /* when full, dead and departed members are evicted */
	MEMBERSHIP_ACCUSERS = 4 /* the first accuser and three confirmations */
};

struct membership_entry {
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct gossip_address address;
	enum gossip_state state, previous;
	bool is_known; /* false while it is being added and has no previous state */
	uint64_t incarnation;
	uint64_t changes; /* number of state changes */
	uint64_t heard_us; /* time of its last direct message, or 0 */
	/* private */
	uint64_t suspected_us;
	uint32_t accusers[MEMBERSHIP_ACCUSERS];
	uint8_t accuser_count;
	uint8_t sends; /* remaining transmissions of its last update */
	struct heartbeat_window window;
};

/*
 * Called when another member changes state or is first seen, unless it is first seen as having
 * left. It must not modify the table.
 */
typedef void membership_fn(void *arg, const struct membership_entry *e);

struct membership {
	struct membership_entry *all; /* the local member comes first */
	size_t count, alive_count; /* alive_count includes suspect members */
	uint64_t generation; /* incremented when entries move within `all` */
	uint64_t interval_us; /* the probe interval */
	membership_fn *on_change; /* not NULL */
	void *arg;
	/* private */
	struct map names;
	size_t cap, cursor;
	uint32_t own_hash;
	bool is_leaving;
};

/*
 * Initialize m with only the local member. The caller sets interval_us, on_change and arg first.
 * name must satisfy heartbeat_name_is_valid.
 */
void membership_init(struct membership *m, struct span name, uint64_t incarnation);

/* Free the memory that m holds. */
void membership_release(struct membership *m);

/* Return the member with this name, or NULL. The pointer is valid until the next update. */
struct membership_entry *membership_find(const struct membership *m, struct span name);

/*
 * Apply an update. Return true if it accused the local member, which has increased its incarnation
 * and should spread the refutation soon. is_of_list marks an entry of a full member list, which may
 * be stale, so a death in it only makes a live member suspect. An update about a new member is
 * dropped if the table is full of live members.
 */
bool membership_update(struct membership *m, const struct gossip_update *u, bool is_of_list,
		       uint64_t now_us);

/* Suspect e after a failed probe by the local member. */
void membership_suspect(struct membership *m, struct membership_entry *e, uint64_t now_us);

/* Mark the local member as having left, and stop refuting suspicions. */
void membership_leave(struct membership *m);

/* Declare the members dead whose suspicion has timed out. */
void membership_tick(struct membership *m, uint64_t now_us);

/* Return the time of the next suspicion timeout, or UINT64_MAX. */
uint64_t membership_due_us(const struct membership *m);

/* Return whether any update still needs to be disseminated. */
bool membership_has_updates(const struct membership *m);

/*
 * Append as many pending updates to a message as fit. If the recipient `to` is not considered
 * alive, its own entry comes first, so that it can refute. `to` may be NULL.
 */
void membership_write_updates(struct membership *m, const struct membership_entry *to,
			      struct wire_writer *w);

/* Append members starting at *index, and advance *index. Return true if some did not fit. */
bool membership_write_list(const struct membership *m, size_t *index, struct wire_writer *w);

#endif
