/*
 * Elects a Raft leader by requesting and granting votes. See sections 5.2 and 5.4.1 of the Raft
 * paper; raft.h has the full references for "paper" and "thesis".
 *
 * Before a member starts a new term, it asks whether it would win (pre-vote, thesis 9.6). This
 * keeps a member that rejoins after a partition from deposing the leader. A leader steps down when
 * it loses contact with a quorum (thesis 6.2); leader.c checks that.
 */
#include "core/consensus/raft/raft.h"

#include "base/assert.h"
#include "base/splitmix.h"

#include "base/banned.h"

void raft_reset_election(struct raft *r)
{
	assert(r->config.election_ms > 0);
	r->election_deadline_ms = r->now_ms + r->config.election_ms +
				  splitmix_below(&r->random_state, r->config.election_ms);
}

/*
 * If the connection to the leader closes, the leader has usually exited, so campaign soon. The
 * voters campaign one after another in order of ID, because a split vote would cost a full election
 * timeout.
 */
void raft_miss_leader(struct raft *r)
{
	uint64_t step_ms = r->config.heartbeat_ms / 2, earlier_voters = 0;

	assert(r->leader != 0);
	assert(r->role == RAFT_FOLLOWER);
	/* Count the voters with a lower ID, except for the lost leader. */
	for (uint32_t i = 0; i < r->members.now.count; i++)
		earlier_voters += r->members.now.all[i].id < r->config.self &&
				  r->members.now.all[i].id != r->leader &&
				  raft_is_voter(r, r->members.now.all[i].id);
	r->misses_leader = true;
	r->election_deadline_ms = r->now_ms + earlier_voters * step_ms +
				  splitmix_below(&r->random_state, step_ms / 2 + 1);
}

static void clear_ballots(struct raft *r)
{
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++) {
		r->peers[i].ballot = BALLOT_NONE;
		r->peers[i].owes_vote_request = false;
	}
}

void raft_follow(struct raft *r, uint64_t term, uint64_t leader)
{
	assert(leader != r->config.self);
	assert(term >= r->term);
	if (r->role == RAFT_LEADER)
		reads_refuse(&r->reads); /* they can no longer be confirmed */
	/* Tell the host if the leader or the term changes. */
	if (r->role == RAFT_LEADER || r->leader != leader || term != r->term)
		r->owes_role = true;
	if (term > r->term) {
		r->term = term;
		r->vote = 0;
		r->owes_state = true; /* persist the new term */
	}
	r->role = RAFT_FOLLOWER;
	r->leader = leader;
	r->transfer_to = 0;
	r->is_transfer_election = r->misses_leader = false;
	clear_ballots(r);
	raft_reset_election(r);
	assert(r->term == term);
}

static bool has_ballot(const struct raft *r, const struct raft_peer *peer, uint64_t wanted)
{
	assert(wanted != BALLOT_NONE);
	(void)r; /* a candidate always votes for itself */
	return peer == NULL ? wanted == BALLOT_YES : (uint64_t)peer->ballot == wanted;
}

static void ask_for_votes(struct raft *r)
{
	assert(r->role != RAFT_FOLLOWER);
	assert(r->log.damaged == UINT64_MAX);
	clear_ballots(r);
	for (uint32_t i = 0; i < RAFT_PEERS_MAX; i++)
		r->peers[i].owes_vote_request = raft_is_voter(r, r->peers[i].id);
	raft_reset_election(r);
}

static void become_candidate(struct raft *r)
{
	assert(raft_may_lead(r));
	assert(r->log.damaged == UINT64_MAX);
	assert(r->role != RAFT_LEADER);
	r->role = RAFT_CANDIDATE;
	r->term++;
	r->vote = r->config.self;
	r->leader = 0;
	r->owes_state = true;
	r->owes_role = true;
	ask_for_votes(r);
	if (raft_has_quorum(r, has_ballot, BALLOT_YES))
		raft_lead(r); /* a sole voter wins without any reply */
}

/*
 * Start an election, unless this member may not lead or is installing a snapshot. is_transfer means
 * that the leader has asked for the election, which then needs no pre-vote.
 */
void raft_campaign(struct raft *r, bool is_transfer)
{
	assert(r->is_started);
	assert(r->role != RAFT_LEADER);
	raft_reset_election(r);
	if (r->snapshots.install_index != 0)
		return;
	/*
	 * log.damaged is the first entry whose payload (body) is corrupt on disk, if any. A leader
	 * must be able to send every entry, so fetch that body before campaigning. A learner
	 * fetches it too, because that entry may be the one that made it a voter.
	 */
	if (r->log.damaged != UINT64_MAX) {
		if (r->leader != 0) /* forget the leader, which is gone or is handing over */
			raft_follow(r, r->term, RAFT_NO_LEADER);
		raft_want_bodies(r);
		return;
	}
	if (!raft_may_lead(r))
		return;
	r->is_transfer_election = is_transfer;
	if (is_transfer) {
		become_candidate(r);
		return;
	}
	/* Start the pre-vote, and tell the host if this member has thus lost its leader. */
	if (r->leader != 0)
		r->owes_role = true;
	r->role = RAFT_PRECANDIDATE;
	r->leader = 0;
	ask_for_votes(r);
	/* A sole voter wins without any reply. */
	if (raft_has_quorum(r, has_ballot, BALLOT_YES))
		become_candidate(r);
}

/*
 * Return true if the candidate's log is at least as up-to-date as this member's log (paper 5.4.1).
 * Damaged entries count as present, because this member may have acknowledged them.
 */
static bool is_up_to_date(const struct raft *r, const struct raft_message *m)
{
	uint64_t epoch = log_last_epoch(&r->log);

	assert(m->term >= r->term);
	return m->epoch > epoch || (m->epoch == epoch && m->index >= r->log.last);
}

/*
 * Return true if the leader is known to be alive. This member then denies votes to other
 * candidates, except during a leadership transfer (thesis 4.2.3).
 */
static bool has_live_leader(const struct raft *r)
{
	assert(r->heard_leader_ms <= r->now_ms);
	return r->role == RAFT_LEADER || (r->leader != 0 && !r->misses_leader &&
					  r->now_ms - r->heard_leader_ms < r->config.election_ms);
}

static void owe_vote_reply(const struct raft *r, struct raft_peer *to, enum raft_type type,
			   uint64_t term, bool is_ok)
{
	assert(to->is_up);
	assert(term >= r->term);
	(void)r; /* the sender is filled in when the reply is sent */
	to->owes_vote_reply = true;
	to->vote_reply = (struct raft_message){ .type = type, .term = term, .is_ok = is_ok };
}

void raft_on_prevote(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	bool is_ok =
		m->term > r->term && is_up_to_date(r, m) && (!has_live_leader(r) || m->is_transfer);

	assert(m->type == RAFT_PREVOTE);
	assert(from->is_up);
	owe_vote_reply(r, from, RAFT_PREVOTE_REPLY, is_ok ? m->term : r->term, is_ok);
}

void raft_on_vote(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	bool is_granted;

	assert(m->type == RAFT_VOTE);
	assert(from->is_up);
	if (m->term > r->term) {
		/* Only a leadership transfer may depose a live leader (thesis 4.2.3). */
		if (has_live_leader(r) && !m->is_transfer)
			return;
		raft_follow(r, m->term, RAFT_NO_LEADER);
	}
	/*
	 * Grant the vote only in the current term, if this member has voted for no other candidate,
	 * knows of no leader, and does not have a more recent log.
	 */
	is_granted = m->term == r->term && (r->vote == 0 || r->vote == from->id) &&
		     r->leader == 0 && is_up_to_date(r, m);
	if (is_granted && r->vote == 0) {
		r->vote = from->id;
		r->owes_state = true;
	}
	if (is_granted)
		raft_reset_election(r);
	owe_vote_reply(r, from, RAFT_VOTE_REPLY, r->term, is_granted);
	assert(!is_granted || r->vote == from->id);
}

void raft_on_vote_reply(struct raft *r, struct raft_peer *from, const struct raft_message *m)
{
	bool is_prevote = m->type == RAFT_PREVOTE_REPLY;

	assert(from->is_up);
	if (r->role != (is_prevote ? RAFT_PRECANDIDATE : RAFT_CANDIDATE))
		return; /* this member is no longer in that stage of the election */
	/* A pre-vote is granted for the next term, which this member has not yet started. */
	if (m->is_ok && m->term != r->term + (is_prevote ? 1 : 0))
		return; /* a reply from an earlier election */
	from->ballot = m->is_ok ? BALLOT_YES : BALLOT_NO;
	if (raft_has_quorum(r, has_ballot, BALLOT_YES)) {
		if (is_prevote)
			become_candidate(r);
		else
			raft_lead(r);
	} else if (raft_has_quorum(r, has_ballot, BALLOT_NO)) {
		raft_follow(r, r->term, RAFT_NO_LEADER); /* the election is lost */
	}
}

void raft_tick(struct raft *r)
{
	assert(r->is_started);
	if (r->role == RAFT_LEADER)
		raft_tick_leader(r);
	else if (r->now_ms >= r->election_deadline_ms)
		raft_campaign(r, false);
}
