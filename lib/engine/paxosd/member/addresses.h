/*
 * Chooses the peer addresses at which a member listens and looks for the other members.
 *
 * A member has a recorded address, in the log, and may have a configured one, under its name in
 * --cluster. Either can be outdated: the log cannot change without a quorum, and --cluster does not
 * follow `member update`. Both are therefore used. An address grants no membership, because the
 * handshake checks the IDs of the cluster and of the member that answers.
 */
#ifndef ENGINE_PAXOSD_MEMBER_ADDRESSES_H
#define ENGINE_PAXOSD_MEMBER_ADDRESSES_H

#include "daemon/log.h"
#include "engine/paxosd/member/data_setup.h"
#include "engine/paxosd/member/settings.h"
#include "net/peer/peer.h"

/* Pass the addresses of a member of the log to peer_net_put, unless it has none. */
void addresses_put(const struct settings *settings, const struct cluster_member *recorded,
		   struct peer_net *peers);

/*
 * Warn if a member's addresses differ, or log that they no longer do. before is the member's
 * previous entry, or NULL. Nothing is logged if the recorded address is the same as before.
 */
void addresses_report(const struct settings *settings, const struct cluster_member *before,
		      const struct cluster_member *recorded, const struct daemon_log *log);

/*
 * Return -EADDRINUSE if this member is about to listen away from the address in self, its entry in
 * the log, and the same member still answers there. Otherwise return 0. This blocks, and must
 * precede addresses_listen and any contact with peers, which would take a copy for the original.
 */
int addresses_check_vacated(const struct settings *settings, const struct cluster_member *self,
			    const struct data_directory *directory, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Listen for peers at --listen-peer or the port that --dev reserved, or else at whichever of this
 * member's addresses can be bound. self is this member's entry in the log. Its peer_urls are
 * replaced by the configured address if the member listens there, on this host. This may block to
 * resolve names, and warns if a name other than localhost resolves only to loopback.
 *
 * Return 0, or a negative errno if the member has addresses but can use none.
 */
int addresses_listen(const struct settings *settings, struct cluster_member *self,
		     struct peer_net *peers, const struct daemon_log *log, struct err *err)
	__attribute__((warn_unused_result));

#endif
