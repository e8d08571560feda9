/*
 * Chooses the addresses at which a paxosd member listens for the other members (its peers) and
 * connects to them.
 *
 * Each member has an address that is recorded in the replicated log, and may have another that is
 * configured under its name in --cluster. Either address can be outdated: the log cannot change
 * without a quorum, and `paxosctl member update` does not change --cluster. Both addresses are
 * therefore used. A wrong address cannot let a stranger into the cluster, because the handshake
 * checks the cluster ID and the member ID of the process that answers.
 */
#ifndef PAXOSD_MEMBER_ADDRESSES_H
#define PAXOSD_MEMBER_ADDRESSES_H

#include "daemon/log.h"
#include "net/peer/peer.h"
#include "bin/paxosd/member/data_setup.h"
#include "bin/paxosd/member/settings.h"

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
[[nodiscard]] int addresses_check_vacated(const struct settings *settings,
					  const struct cluster_member *self,
					  const struct data_directory *directory, struct err *err);

/*
 * Listen for peers at --listen-peer or the port that --dev reserved, or else at whichever of this
 * member's addresses can be bound. self is this member's entry in the log. Its peer_urls are
 * replaced by the configured address if the member listens there, on this host. This may block to
 * resolve names, and warns if a name other than localhost resolves only to loopback.
 *
 * Return 0, or a negative errno if the member has addresses but can use none.
 */
[[nodiscard]] int addresses_listen(const struct settings *settings, struct cluster_member *self,
				   struct peer_net *peers, const struct daemon_log *log,
				   struct err *err);

#endif
