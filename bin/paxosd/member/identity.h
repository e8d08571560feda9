/*
 * Determines which member runs on this host, so that all members can share one configuration file.
 */
#ifndef PAXOSD_MEMBER_IDENTITY_H
#define PAXOSD_MEMBER_IDENTITY_H

#include "base/err.h"
#include "core/cluster/members.h"
#include "net/address.h"

/*
 * Read the member's entry in the initial member list of its data directory, without locking or
 * changing the directory. Return false if the directory is empty or damaged, or has no member list.
 */
[[nodiscard]] bool identity_read(struct cluster_member *out, const char *dir);

/* Write the name of this host, without its domain. */
void identity_host_name(char name[static CORE_ADDRESS_BYTES_MAX + 1]);

/*
 * Return whether the peer address of member belongs to this host and, unless listen_peer is NULL,
 * whether that listening address includes it. This resolves names, so it may block.
 */
bool identity_is_local(const struct cluster_member *member, const char *listen_peer);

/*
 * Find this member in the list of --cluster and copy its name. It is the member whose name or peer
 * host is the name of this host, or else the one with a local peer address. listen_peer, which may
 * be NULL, selects among several of those. Return 0, -EINVAL if there is more than one such member,
 * -ENOENT if there is none, or -EHOSTUNREACH if there is none and an address cannot be resolved.
 */
[[nodiscard]] int identity_find(char name[static CORE_ADDRESS_BYTES_MAX + 1],
				const struct cluster_members *members, const char *listen_peer,
				struct err *err);

#endif
