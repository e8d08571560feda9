/*
 * Limits the number of connections that have not authenticated yet.
 *
 * When the limit is reached, a new connection evicts the oldest. Each cluster member's host has a
 * separate quota, so a flood from other hosts cannot keep members from connecting.
 */
#ifndef NET_PEER_PENDING_AUTH_H
#define NET_PEER_PENDING_AUTH_H

#include "net/peer/link.h"

enum {
	PENDING_AUTH_MAX = 64, /* shared by all other hosts */
	PENDING_AUTH_OF_HOST_MAX = 16 /* for each host of a member */
};

/*
 * Return the link to close now that new_link has been accepted, or NULL if no limit is exceeded.
 * links is ordered newest first and includes new_link.
 */
struct link *pending_auth_select_victim(struct link *links, const struct link *new_link);

#endif
