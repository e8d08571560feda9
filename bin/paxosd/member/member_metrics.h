/*
 * The metrics of a member's replica, store and peer links. paxosd(1) lists the metrics;
 * bin/paxosd adds those of client requests.
 */
#ifndef PAXOSD_MEMBER_MEMBER_METRICS_H
#define PAXOSD_MEMBER_MEMBER_METRICS_H

#include <stdint.h>

#include "daemon/metrics.h"
#include "net/peer/peer.h"
#include "replica/replica.h"

/* The measurements that the components report through callbacks. Start it zeroed. */
struct member_metrics {
	struct metrics_histogram syncs, elections;
	struct peer_metrics {
		uint64_t id; /* 0: unused */
		uint64_t disconnects, received_bytes, sent_bytes;
		struct metrics_histogram round_trips;
	} peers[CORE_MEMBERS_MAX];
};

/* Record a duration in the struct member_metrics at arg. Matches replica_config.on_duration. */
void member_metrics_on_duration(void *arg, enum replica_duration what, uint64_t duration_us);

/* Follow a change of the membership. Measurements of peers that are not members are discarded. */
void member_metrics_set_members(struct member_metrics *m, const struct cluster_members *members);

/* Record a round trip to a peer, or the loss of the link to it. */
void member_metrics_on_round_trip(struct member_metrics *m, uint64_t peer, uint64_t duration_us);
void member_metrics_on_disconnect(struct member_metrics *m, uint64_t peer);

/* Record a frame from or to a peer. */
void member_metrics_on_received(struct member_metrics *m, uint64_t peer, size_t size);
void member_metrics_on_sent(struct member_metrics *m, uint64_t peer, const struct span *parts,
			    size_t count);

/* Write the measurements, and the current state of replica and peers. */
void member_metrics_write(const struct member_metrics *m, const struct replica *replica,
			  const struct peer_net *peers, struct metrics_writer *w);

#endif
