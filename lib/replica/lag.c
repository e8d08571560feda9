/*
 * Measures how far this member is behind the leader, to decide whether the member can serve
 * clients. The member asks the leader for its commit index (a read index request), and compares the
 * answer with the index of the last entry that it has applied itself.
 */
#include "replica/lag.h"

#include "base/knob.h"

#include "base/banned.h"

enum {
	TOLERATED_ENTRIES = 16, /* a lag up to this size is ignored */
	GRACE_MS = 100 /* how long a larger lag may last before requests are rejected */
};

static bool is_late(const struct replica_lag *lag)
{
	return loop_now_ms(lag->node->config.loop) - lag->since_ms > GRACE_MS;
}

static bool is_far(const struct replica_lag *lag)
{
	return lag->index > lag->node->state.applied + KNOB(TOLERATED_ENTRIES);
}

static void ask_leader(struct replica_lag *lag)
{
	lag->since_ms = loop_now_ms(lag->node->config.loop);
	replica_node_request_read_index(lag->node, lag->id, span_of(NULL, 0));
}

void replica_lag_measure(struct replica_lag *lag)
{
	lag->id = lag->since_ms = lag->index = 0;
	if (!lag->node->is_leader && replica_node_session(lag->node, lag->node->leader) != 0) {
		lag->id = replica_driver_new_read_id(lag->driver);
		ask_leader(lag);
	}
}

void replica_lag_on_read_index(struct replica_lag *lag, uint64_t id, uint64_t index)
{
	if (lag->id != id || lag->index != 0)
		return;
	lag->index = index;
	lag->since_ms = loop_now_ms(lag->node->config.loop); /* the round trip is not a lag */
}

void replica_lag_update(struct replica_lag *lag)
{
	if (lag->id == 0 || is_far(lag))
		return;
	if (is_late(lag) && lag->index == 0)
		ask_leader(lag); /* with the same ID, because the response may still arrive */
	else if (is_late(lag))
		replica_lag_measure(lag); /* catching up took so long that the response is stale */
	else if (lag->index != 0)
		lag->id = lag->index = 0; /* this member has caught up */
}

bool replica_lag_is_suspected(const struct replica_lag *lag)
{
	return lag->id != 0 && (lag->index == 0 || is_far(lag));
}

static bool is_lagging(const struct replica_lag *lag)
{
	return is_far(lag) && is_late(lag);
}

bool replica_lag_is_cut_off(const struct replica_lag *lag)
{
	if (replica_node_is_held_up(lag->node, REPLICA_DISK_STALLED))
		return true;
	if (lag->node->leader_lost_ms == 0)
		return is_lagging(lag);
	/* In some protocols, a member that is receiving a snapshot does not know the leader yet. */
	return lag->transfer->download != NULL ||
	       loop_now_ms(lag->node->config.loop) - lag->node->leader_lost_ms >
		       lag->node->config.leader_wait_ms;
}
