/*
 * Runs a SWIM group member (core/detect/swim) on the network: sends and authenticates its UDP
 * datagrams, and contacts the seed members.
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
	const char *name; /* this member's name; must be unique in the group */
	struct keyring *keys;
	const char *join; /* seed members as HOST:PORT,..., or NULL to wait for contact */
	uint64_t interval_ms; /* the SWIM protocol period */
	membership_fn *on_change; /* required; receives each membership change */
	void *arg;
};

/*
 * Create a member that listens at the given address. The strings and keys in config must outlive
 * it. Return 0 or a negative errno.
 */
int group_open(struct group **out, const struct group_config *config, const struct address *listen,
	       struct err *err) __attribute__((warn_unused_result));

/* Format a member's address in text and return it. Return "-" for the local member. */
const char *group_address_text(const struct gossip_address *address,
			       char text[static ADDRESS_TEXT_BYTES]);

/* Announce that this member is leaving, and stop sending and receiving. */
void group_leave(struct group *g);

/* Leave the group and free g, which may be NULL. The loop must have no background work. */
void group_free(struct group *g);

#endif
