/*
 * What one member of a group believes of all others, by the rules of SWIM (Das, Gupta and
 * Motivala, DSN 2002, section 4.2): of two updates about a member that with the higher incarnation
 * counts; at the same one suspect counts more than alive, and dead more than suspect. Only the
 * member itself takes a higher incarnation, to say that it lives.
 *
 * A suspicion is given up when the member answers it, and otherwise ends with its death. How long
 * that takes depends on how many others suspect it too (Dadgar, Phillips and Currey, Lifeguard, DSN
 * 2018). Pure: times are the caller's, in microseconds, and never go back.
 */
#ifndef CORE_DETECT_MEMBERSHIP_H
#define CORE_DETECT_MEMBERSHIP_H

#include <stdbool.h>
#include <stddef.h>

#include "codec/protocol/gossip.h"
#include "codec/protocol/heartbeat.h"
#include "collections/map.h"

enum {
	MEMBERSHIP_MAX = 10000, /* those that are gone make room first */
	MEMBERSHIP_ACCUSERS = 4 /* who suspects a member first, and three that agree */
};

struct membership_entry {
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct gossip_address address;
	enum gossip_state state, previous;
	bool is_known; /* false: it is only just being added, and had no state before */
	uint64_t incarnation;
	uint64_t changes; /* of the state */
	uint64_t heard_us; /* when it last sent something itself; 0: never */
	/* private */
	uint64_t suspected_us;
	uint32_t accusers[MEMBERSHIP_ACCUSERS];
	uint8_t accuser_count;
	uint8_t sends; /* how often the last change is still to be sent */
	struct heartbeat_window window;
};

typedef void membership_fn(void *arg, const struct membership_entry *e);

struct membership {
	struct membership_entry *all; /* the first one is this member itself */
	size_t count, alive_count; /* alive: or suspect */
	uint64_t generation; /* another one when members have moved to other places in `all` */
	uint64_t interval_us; /* between two probes */
	membership_fn *on_change;
	void *arg;
	/* private, as the rest */
	struct map names;
	size_t cap, cursor;
	uint32_t own_hash;
	bool is_leaving;
};

/* interval_us, on_change and arg are set; the rest is not. */
void membership_init(struct membership *m, struct span name, uint64_t incarnation);
void membership_release(struct membership *m);

/* NULL: there is none of this name. Valid until the next update. */
struct membership_entry *membership_find(const struct membership *m, struct span name);

/*
 * True where it says that this member is not alive, which has a higher incarnation now and should
 * tell others soon. Of a list, which may be old, a death counts as a suspicion.
 */
bool membership_update(struct membership *m, const struct gossip_update *u, bool is_of_list,
		       uint64_t now_us);

/* This member suspects another one. */
void membership_suspect(struct membership *m, struct membership_entry *e, uint64_t now_us);

/* Says from now on that it leaves. */
void membership_leave(struct membership *m);

/* Ends suspicions whose time is over. */
void membership_tick(struct membership *m, uint64_t now_us);
uint64_t membership_due_us(const struct membership *m);

/* Whether there are changes that few members know yet. */
bool membership_has_updates(const struct membership *m);

/*
 * Adds updates to a message as long as there is room: first, if `to` is not alive, that it is
 * believed to be so (NULL: an unknown one); then what few members know yet.
 */
void membership_write_updates(struct membership *m, const struct membership_entry *to,
			      struct wire_writer *w);

/* Adds members from *index on, and moves it; false once all are written. */
bool membership_write_list(const struct membership *m, size_t *index, struct wire_writer *w);

#endif
