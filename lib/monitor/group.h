/*
 * A member of a group (core/detect/swim) on the network: its datagrams, their MACs, and the
 * members that it is to find first.
 */
#ifndef MONITOR_GROUP_H
#define MONITOR_GROUP_H

#include "core/detect/swim.h"
#include "monitor/keyring.h"
#include "net/address.h"
#include "net/loop.h"

struct group;

struct group_config {
	struct loop *loop;
	const char *name;
	struct keyring *keys;
	const char *join; /* HOST:PORT,... of other members; NULL: they come to this one */
	uint64_t interval_ms;
	membership_fn *on_change;
	void *arg;
};

/* The config's texts and keys stay the caller's. 0 or a negative errno. */
int group_open(struct group **out, const struct group_config *config, const struct address *listen,
	       struct err *err) __attribute__((warn_unused_result));

/* Where a member is: text, or "-" for this one. */
const char *group_address_text(const struct gossip_address *address,
			       char text[static ADDRESS_TEXT_BYTES]);

/* Tells others that this member leaves, and is silent from then on. */
void group_leave(struct group *g);

/* The same, and frees it. Not while the loop has background work. NULL is fine. */
void group_free(struct group *g);

#endif
