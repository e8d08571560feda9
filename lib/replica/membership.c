/*
 * Carries out changes to the membership of a cluster, and tracks whether this member has joined or
 * been removed.
 *
 * A configuration is a member list that is stored in a log entry. The member that receives a
 * request for a change takes the last configuration that it has applied (the base), computes the
 * new configuration from it, and sends this message to the leader:
 *
 *	u64 index of the base configuration, the complete new configuration
 *
 * The leader proposes the new configuration only if the base is still the latest one, so it is safe
 * to resend a change. If two changes have the same base, the later change is computed again.
 *
 * When a process connects that is not a member, this member sends it the log index of the current
 * configuration. If that process was once a member and knows only an older configuration, it
 * concludes that it has been removed.
 */
#include "replica/membership.h"

#include <stdio.h>

#include "base/assert.h"
#include "codec/wire_buf.h"

#include "base/banned.h"

enum {
	CATCH_UP_MS = 1000, /* a member has caught up if it completes a read in this time */
	OWN_TIMEOUT_MS = 5000,
	NOOP_MS = 2000,
	CONFIG_BYTES = 8 + CORE_HEAD_BYTES_MAX + CORE_MEMBERS_MAX * sizeof(struct cluster_member)
};

static uint64_t applied_config_index(const struct replica_membership *membership)
{
	return membership->node->state.membership.since;
}

static const struct cluster_member *find_self(const struct replica_membership *membership,
					      const struct cluster_members *members)
{
	return cluster_members_find(members, membership->node->config.self);
}

/* --- This member's status. */

/*
 * Return true if the configuration's record of this member must be updated, and store the change in
 * *out. Return false if the record is current or this member has not joined.
 */
static bool must_announce_self(const struct replica_membership *membership,
			       struct cluster_change *out)
{
	const struct cluster_member *self =
		find_self(membership, &membership->node->config.members);

	if (self == NULL || find_self(membership, &membership->node->members) == NULL)
		return false; /* the local settings or the cluster do not list this member */
	if (!membership->has_joined || membership->is_removed)
		return false;
	*out = (struct cluster_change){ .type = CLUSTER_INTRODUCE, .member = *self };
	return !cluster_members_have(&membership->node->members, out);
}

void replica_membership_set_client_urls(struct replica_membership *membership, const char *urls)
{
	const struct cluster_member *found =
		find_self(membership, &membership->node->config.members);
	struct cluster_member self;
	struct cluster_change change;

	if (found == NULL)
		return;
	self = *found;
	if (urls != NULL)
		(void)snprintf(self.client_urls, sizeof(self.client_urls), "%s", urls);
	/* This replaces the member's existing entry, and so cannot fail. */
	(void)cluster_members_put(&membership->node->config.members, &self);
	/* The cluster must be told if its record of this member now differs. */
	membership->must_announce = must_announce_self(membership, &change);
}

void replica_membership_start(struct replica_membership *membership)
{
	struct replica_config *config = &membership->node->config;
	const struct cluster_member *self = find_self(membership, &config->members);

	/* A learner has not joined until it applies a configuration that includes it. */
	membership->has_joined = self != NULL && self->role == CORE_VOTER;
	replica_membership_set_client_urls(membership, NULL);
}

void replica_membership_on_replay(struct replica_membership *membership,
				  const struct core_entry *entry)
{
	struct cluster_members members;

	if (entry->kind != CORE_CONFIG || entry->blob == NULL ||
	    cluster_members_decode(&members, blob_span(entry->blob)) < 0)
		return;
	membership->replayed = members;
	membership->replayed_index = entry->index;
}

void replica_membership_reload(struct replica_membership *membership)
{
	struct cluster_members members;
	struct cluster_change change;

	if (cluster_members_decode(&members, buf_span(&membership->node->state.config)) < 0)
		return; /* no configuration has been applied yet */
	/* A list without this member means a removal only if the member had joined before. */
	if (find_self(membership, &members) != NULL)
		membership->has_joined = true;
	else if (membership->has_joined)
		membership->is_removed = true;
	else
		return; /* the list is older than this member's addition, so keep the current one */
	membership->node->members = members;
	membership->must_announce = must_announce_self(membership, &change);
	membership->node->next_check_ms = 0; /* a pending change may be complete */
	/* Notify any connected peer that is no longer a member. */
	for (size_t i = 0; i < REPLICA_LINKS_MAX; i++)
		if (membership->node->links[i].peer != 0)
			replica_membership_notify_removed(membership,
							  membership->node->links[i].peer,
							  membership->node->links[i].session);
}

void replica_membership_notify_removed(struct replica_membership *membership, uint64_t peer,
				       uint64_t session)
{
	uint64_t index = applied_config_index(membership);

	if (membership->has_joined && index != 0 &&
	    cluster_members_find(&membership->node->members, peer) == NULL)
		replica_node_send(membership->node, peer, session, REPLICA_FRAME_REMOVED, &index, 1,
				  span_of(NULL, 0));
}

void replica_membership_on_removed(struct replica_membership *membership, uint64_t peer,
				   struct span payload)
{
	struct wire w = wire_reader(payload);
	uint64_t index = wire_u64(&w);

	if (membership->node->config.is_proven != NULL &&
	    !membership->node->config.is_proven(membership->node->config.send_arg, peer))
		return; /* an impostor could shut this member down */

	/* Ignore an old index: a lagging sender may not know that this member was added. */
	if (wire_done(&w) == 0 && membership->has_joined &&
	    index > applied_config_index(membership))
		membership->is_removed = true;
}

/* --- Proposing a change. */

/* Propose a no-op, so that an idle log advances past a configuration lost in a leader change. */
static void append_noop(struct replica_membership *membership)
{
	uint64_t now_ms = loop_now_ms(membership->node->config.loop);

	if (now_ms < membership->noop_ms)
		return;
	membership->noop_ms = now_ms + NOOP_MS;
	replica_writes_add(membership->writes, &(struct kv_entry){ .type = KV_ENTRY_NOOP },
			   OWN_TIMEOUT_MS, replica_ignore_result, NULL);
}

void replica_membership_on_proposal(struct replica_membership *membership, struct span payload)
{
	struct wire w = wire_reader(payload);
	uint64_t base_index = wire_u64(&w);
	struct span bytes = wire_raw(&w, w.left);
	const struct core_blob *blob;
	struct cluster_members members;

	if (!membership->node->is_leader || wire_done(&w) < 0)
		return;
	if (base_index != applied_config_index(membership))
		return; /* the sender's base is not the latest configuration */
	if (cluster_members_decode(&members, bytes) < 0)
		return;
	/*
	 * Wait while the log may hold another configuration that is not yet applied. If that one
	 * was lost in a leader change, the no-op advances an idle log past its index.
	 */
	if (membership->log->config_index > membership->node->state.applied) {
		append_noop(membership);
		return;
	}
	blob = blob_new(bytes, span_of(NULL, 0));
	/* If the proposal is rejected or lost, its sender retries. */
	replica_driver_step(membership->driver,
			    (struct core_event){ .type = CORE_PROPOSE,
						 .cookie = REPLICA_COOKIE_FORWARDED,
						 .kind = CORE_CONFIG,
						 .blob = blob });
	blob_unref(blob);
}

/*
 * Submit a new configuration to the leader, which may be this member. Without a link to the leader,
 * do nothing; the change is retried later.
 */
static void send_to_leader(struct replica_membership *membership,
			   const struct cluster_members *members)
{
	struct buf bytes = BUF_INIT(CONFIG_BYTES);
	struct wire_writer w = wire_buf(&bytes);
	uint64_t session = replica_node_session(membership->node, membership->node->leader);
	struct span part;
	int error;

	wire_put_u64(&w, applied_config_index(membership));
	cluster_members_encode(members, &w);
	error = wire_end(&w);
	assert(error == 0);
	part = buf_span(&bytes);
	if (membership->node->is_leader)
		replica_membership_on_proposal(membership, part);
	else if (session != 0)
		replica_node_send(membership->node, membership->node->leader, session,
				  REPLICA_FRAME_MEMBERS, NULL, 0, part);
	buf_release(&bytes);
}

/* --- Pending changes. */

/* Return true if this member and its connected peers are a majority of the given voters. */
static bool has_majority(const struct replica_membership *membership,
			 const struct cluster_members *members)
{
	uint32_t reachable_voters = 0;

	for (uint32_t i = 0; i < members->count; i++) {
		uint64_t id = members->all[i].id;

		if (members->all[i].role != CORE_VOTER)
			continue;
		if (id == membership->node->config.self ||
		    replica_node_session(membership->node, id) != 0)
			reachable_voters++;
	}
	return reachable_voters > cluster_members_count(members, CORE_VOTER) / 2;
}

static enum cluster_refusal compute_members(const struct replica_membership *membership,
					    const struct cluster_change *change,
					    struct cluster_members *out)
{
	enum cluster_refusal refusal;

	*out = membership->node->members;
	refusal = cluster_members_change(out, change);
	if (refusal == CLUSTER_OK && change->type == CLUSTER_REMOVE &&
	    !has_majority(membership, out))
		return CLUSTER_TOO_FEW;
	return refusal;
}

enum cluster_refusal replica_membership_validate(const struct replica_membership *membership,
						 const struct cluster_change *change)
{
	struct cluster_members next;

	return compute_members(membership, change, &next);
}

static void complete_change(struct replica_pending_change *c, enum replica_result result)
{
	replica_done_fn *done = c->done;

	c->done = NULL;
	done(c->arg, result, NULL);
}

/* Return true if change removes this member, and the member has learned that it is removed. */
static bool is_own_completed_removal(const struct replica_membership *membership,
				     const struct cluster_change *change)
{
	return membership->is_removed && change->type == CLUSTER_REMOVE &&
	       change->member.id == membership->node->config.self;
}

/*
 * Complete a pending change if it has taken effect, timed out or become invalid. Otherwise, submit
 * it again.
 */
static void retry_change(struct replica_membership *membership, struct replica_pending_change *c)
{
	struct cluster_members next;
	enum cluster_refusal refusal;

	if (cluster_members_have(&membership->node->members, &c->what) ||
	    is_own_completed_removal(membership, &c->what)) {
		complete_change(c, REPLICA_DONE);
		return;
	}
	if (loop_now_ms(membership->node->config.loop) >= c->deadline_ms) {
		complete_change(c, REPLICA_UNKNOWN);
		return;
	}
	refusal = compute_members(membership, &c->what, &next);
	/*
	 * Too few voters are reachable. If the change was already sent to the leader, it may still
	 * be committed when they return, so keep waiting instead of reporting a refusal.
	 */
	if (refusal == CLUSTER_TOO_FEW && c->was_forwarded)
		return;
	if (refusal != CLUSTER_OK) {
		complete_change(c, REPLICA_REFUSED);
		return;
	}
	c->was_forwarded = true;
	send_to_leader(membership, &next);
}

static void start_change(struct replica_membership *membership, struct replica_pending_change *c,
			 const struct cluster_change *what, uint64_t timeout_ms)
{
	c->what = *what;
	c->was_forwarded = false;
	c->deadline_ms = loop_now_ms(membership->node->config.loop) + timeout_ms;
	membership->node->next_check_ms = 0; /* submit it in this turn */
}

void replica_membership_change(struct replica_membership *membership,
			       const struct cluster_change *change, uint64_t timeout_ms,
			       replica_done_fn *done, void *arg)
{
	struct replica_pending_change *c = &membership->changes[REPLICA_CHANGE_CLIENT];

	if (membership->node->has_failed || c->done != NULL) {
		done(arg, membership->node->has_failed ? REPLICA_NO_LEADER : REPLICA_BUSY, NULL);
		return;
	}
	c->done = done;
	c->arg = arg;
	start_change(membership, c, change, timeout_ms);
}

void replica_membership_cancel(struct replica_membership *membership, const void *arg)
{
	struct replica_pending_change *c = &membership->changes[REPLICA_CHANGE_CLIENT];

	if (c->done != NULL && c->arg == arg)
		c->done = NULL;
}

void replica_membership_release(struct replica_membership *membership)
{
	for (size_t i = 0; i < REPLICA_CHANGES; i++)
		if (membership->changes[i].done != NULL)
			complete_change(&membership->changes[i], REPLICA_UNKNOWN);
}

/* --- Announcing this member. */

/* Announce this member, now that a read has shown whether it has caught up with the log. */
static void caught_up(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	struct replica_membership *membership = arg;
	struct replica_pending_change *c = &membership->changes[REPLICA_CHANGE_OWN];
	struct cluster_change what;

	(void)reply;
	membership->is_catching_up = false;
	if (result != REPLICA_DONE || membership->node->has_failed)
		return;
	if (c->done != NULL || !must_announce_self(membership, &what))
		return; /* an announcement is already pending, or is no longer needed */
	c->done = replica_ignore_result;
	start_change(membership, c, &what, OWN_TIMEOUT_MS);
}

bool replica_membership_is_pending(const struct replica_membership *membership)
{
	for (size_t i = 0; i < REPLICA_CHANGES; i++)
		if (membership->changes[i].done != NULL)
			return true;
	return membership->must_announce;
}

void replica_membership_advance(struct replica_membership *membership)
{
	for (size_t i = 0; i < REPLICA_CHANGES; i++)
		if (membership->changes[i].done != NULL)
			retry_change(membership, &membership->changes[i]);
	if (!membership->must_announce || membership->is_catching_up ||
	    membership->changes[REPLICA_CHANGE_OWN].done != NULL)
		return;
	membership->is_catching_up = true;
	replica_reads_add(membership->reads, CATCH_UP_MS, caught_up, membership);
}
