/*
 * Places for connections that have not proven who they are. Anybody can take one, for as long as
 * net/peer/link waits for a proof; so who comes when all are taken has that of the one who came
 * first, and the hosts of members have places of their own, which nobody else can take.
 */
#ifndef NET_PEER_PENDING_AUTH_H
#define NET_PEER_PENDING_AUTH_H

#include "net/peer/link.h"

enum {
	PENDING_AUTH_MAX = 64, /* of all other hosts */
	PENDING_AUTH_OF_HOST_MAX = 16 /* of each host where a member listens */
};

/* Which link must go now that the newcomer is among them, the newest first; NULL: none. */
struct link *pending_auth_select_victim(struct link *links, const struct link *new_link);

#endif
