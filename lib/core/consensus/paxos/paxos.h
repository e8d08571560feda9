/*
 * The inside of the Multi-Paxos core, for the files of this folder alone. Sources: Lamport, Paxos
 * Made Simple (2001), "simple"; Lamport, The Part-Time Parliament (1998), "parliament"; Chandra,
 * Griesemer and Redstone, Paxos Made Live (2007), "live"; Howard, Malkhi and Spiegelman, Flexible
 * Paxos (2016), "flexible".
 *
 * Each member is proposer, acceptor and learner. A leader asks once for promises for all slots to
 * come, then proposes in many slots at a time. Slots are accepted and chosen in any order and
 * applied in the order of the log. Two laws carry the rest:
 *
 *	agreement  Once a value is chosen in a slot, each higher ballot proposes it again there.
 *	reach      A value is proposed in slot n only by who knows that all slots up to n - reach
 *	           are chosen. So an accepted slot tells that all so far below it are chosen.
 *
 * Handlers change the state and note what is owed; emit.c turns what is owed into effects as far as
 * there is room, so that a full core_out never loses anything.
 */
#ifndef CORE_CONSENSUS_PAXOS_PAXOS_H
#define CORE_CONSENSUS_PAXOS_PAXOS_H

#include "core/consensus/core.h"
#include "core/consensus/reads.h"
#include "core/consensus/records.h"
#include "core/consensus/snapshots.h"

enum {
	PAXOS_PEERS_MAX = 2 * CORE_MEMBERS_MAX,
	PAXOS_SELF_BIT = 1 << PAXOS_PEERS_MAX, /* among sets of peers */
	PAXOS_REACH_MAX = 1024,
	PAXOS_TAGS =
		100000, /* a ballot is a round and its owner's tag: 300002 is round 3 of member 2 */
	PAXOS_LOST = 0, /* in a report: the kind of an entry whose body is lost */
};

/* Of others; so there is always a higher one, and messages may carry it. */
#define PAXOS_BALLOT_MAX (UINT64_MAX / 4)

enum paxos_role {
	PAXOS_FOLLOWER,
	PAXOS_ASKING, /* whether others miss the leader too */
	PAXOS_PREPARING, /* phase 1 */
	PAXOS_LEADER /* phase 2, for ever */
};

enum paxos_type {
	PAXOS_ASK = 1, /* would you promise? */
	PAXOS_AGREE,
	PAXOS_PREPARE, /* phase 1a */
	PAXOS_PROMISE, /* phase 1b */
	PAXOS_ACCEPT, /* phase 2a; without entries a heartbeat */
	PAXOS_ACCEPTED, /* phase 2b */
	PAXOS_REFUSE, /* a higher ballot was promised */
	PAXOS_TAKE_OVER, /* from a leader that hands over */
};

/* A message without its entries. Fields that a type does not use are 0. */
struct paxos_message {
	enum paxos_type type;
	uint32_t count; /* entries: slots first, first + 1, ... */
	uint64_t cluster, from;
	uint64_t ballot;
	uint64_t chosen; /* all slots up to it are chosen; ACCEPTED: or accepted under the ballot */
	uint64_t first, last; /* ACCEPTED: a run of slots further up that is accepted too */
	uint64_t round; /* of reads; ASK and PREPARE: the rules that both must share */
	uint64_t number; /* ACCEPT: counts those with entries by places; ACCEPTED says it back */
	/* PROMISE: nothing follows; ACCEPT: an answer is wanted; ACCEPTED: it is on disk */
	bool is_last;
	bool is_forced; /* by order of the leader, or by the leader itself */
	bool is_stuck; /* ACCEPTED: only a snapshot of `last` or later helps */
};

/* Half a cache line, so that counting an answer touches one. */
struct paxos_slot {
	uint64_t index, ballot; /* another index than asked for: the slot is empty */
	const struct core_blob *blob; /* NULL: accepted, but its body is lost */
	uint32_t acks; /* peers that accepted it under the leader's ballot */
	uint8_t kind;
	bool is_chosen; /* known to the leader that counted */
	bool is_unsaved; /* no record carries it yet */
};

/* Slots to send again: [next, end). */
struct paxos_lane {
	uint64_t next, end;
};

/* All that is known of and owed to another member, or to one that merely speaks to us. */
struct paxos_peer {
	uint64_t id; /* 0: free */
	enum core_role role; /* 0: none, a stranger */
	uint64_t session;
	bool is_up;
	/* while leading */
	bool is_match_known; /* it has told how far it is, in this session */
	bool is_load_out, is_snapshot_out, needs_snapshot;
	uint64_t match; /* it has all slots up to here */
	uint64_t fresh; /* next new proposal for it, which overtake what it missed; 0: none yet */
	struct paxos_lane old;
	uint64_t sent, answered; /* messages with entries, by their places */
	uint64_t match_known_from; /* number of the first message whose answer may place it */
	uint64_t heard_ms, round_acked;
	bool owes_beat, owes_chosen, owes_take_over;
	/* while electing */
	bool owes_request, has_losses;
	/* as acceptor */
	bool owes_agree, owes_refusal, owes_promise, owes_answer, owes_accepted;
	bool has_ignored; /* proposals, while a snapshot was wanted or put in place */
	uint64_t agreed_ballot, report_next; /* of AGREE; of PROMISE */
	uint64_t round, number, first, last; /* of ACCEPTED */
};

struct paxos {
	struct core_config config;
	uint64_t rules; /* reach and quorums, as one number */
	uint64_t reach;
	uint64_t now_ms, draws; /* the state of base/splitmix */
	bool is_started, has_other_rules;
	/* hard state; saved: `chosen` as the last state record has it */
	uint64_t promised, saved;
	bool owes_state, is_bound; /* is_bound: by what the next state record says */
	/* slots */
	uint64_t chosen, commit_emitted,
		applied; /* all up to here are chosen; the host knows; it applied */
	uint64_t accepted; /* all up to here are chosen or accepted under `promised` */
	uint64_t last; /* highest slot that is not empty */
	uint64_t floor; /* the ring has none of the slots up to here */
	uint64_t disk_floor; /* nor has the disk of those up to here */
	uint64_t unsaved_first, unsaved_last; /* around the slots that no record carries */
	bool is_stuck; /* the body of a chosen slot is lost and its place in the ring as well */
	struct paxos_slot *ring;
	/* election */
	enum paxos_role role;
	uint64_t leader; /* 0: not known */
	uint64_t ballot; /* asked for or led under */
	uint64_t seen; /* the highest ballot that anyone spoke of */
	uint64_t learned; /* who promised knows that all up to here are chosen */
	uint32_t promises; /* peers */
	bool is_forced, misses_leader, owes_role;
	uint64_t election_deadline_ms, heartbeat_deadline_ms, quorum_deadline_ms;
	uint64_t heard_leader_ms;
	/* members */
	struct core_members members; /* of all slots that are not chosen yet */
	uint32_t voters, quorum_elect, quorum_commit;
	uint64_t change; /* highest slot with a configuration that is not chosen, or 0 */
	/* disk */
	uint64_t seq, state_seq; /* of the last record; of the last state that binds us */
	struct records records; /* of the leader */
	uint64_t durable; /* own slots of this ballot up to here are on disk */
	struct snapshots snapshots;
	uint64_t snapshot_index; /* of the latest one */
	/* leading */
	uint64_t start; /* last slot that an earlier leader may have used */
	uint64_t transfer_to, transfer_deadline_ms;
	struct paxos_peer peers[PAXOS_PEERS_MAX];
	uint32_t peer_count; /* used ones are before it */
	struct reads reads;
	/* what CORE_LOADED brought, while its step lasts */
	uint64_t loaded_for;
	const struct core_entry *loaded;
	uint32_t loaded_count;
};

extern const struct core_ops paxos_ops;

/* message.c */
bool paxos_decode(const uint8_t *head, size_t size, struct paxos_message *out,
		  struct core_entry entries[CORE_BATCH_ENTRIES_MAX]);
size_t paxos_encode(const struct paxos_message *m, const struct core_entry *entries, uint8_t *head,
		    size_t cap);

/* check.c */
void paxos_check(const struct paxos *r);

/* describe.c */
size_t paxos_describe(const uint8_t *head, size_t size, char *text, size_t cap);

/* slots.c */
static inline struct paxos_slot *paxos_slot(const struct paxos *r, uint64_t index)
{
	struct paxos_slot *slot = &r->ring[index & (r->config.window - 1)];

	return slot->index == index ? slot : NULL;
}
void paxos_put(struct paxos *r, const struct core_entry *entry);
void paxos_choose(struct paxos *r, uint64_t index);
void paxos_extend(struct paxos *r);
void paxos_replay(struct paxos *r, const struct core_record *record);
void paxos_on_snapshot(struct paxos *r, const struct core_event *event);

/* election.c */
void paxos_follow(struct paxos *r, uint64_t ballot, uint64_t leader);
void paxos_campaign(struct paxos *r, bool is_forced);
void paxos_reset_election(struct paxos *r);
void paxos_miss_leader(struct paxos *r);
void paxos_on_ask(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m);
void paxos_on_agree(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m);
void paxos_on_prepare(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m);
void paxos_on_promise(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m,
		      const struct core_entry *entries);
void paxos_on_refuse(struct paxos *r, const struct paxos_message *m);

/* acceptor.c */
void paxos_on_accept(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m,
		     const struct core_entry *entries);

/* leader.c */
void paxos_lead(struct paxos *r);
void paxos_on_accepted(struct paxos *r, struct paxos_peer *from, const struct paxos_message *m);
void paxos_on_persisted(struct paxos *r, uint64_t seq);
void paxos_propose(struct paxos *r, const struct core_event *event, struct core_out *out);
void paxos_read(struct paxos *r, const struct core_event *event, struct core_out *out);
void paxos_transfer(struct paxos *r, uint64_t target);
void paxos_tick_leader(struct paxos *r);
void paxos_on_sent(struct paxos *r, const struct core_event *event);
reads_confirmed paxos_is_confirmed;

/* Whether a ballot of somebody else is one that we may promise, or know of. */
static inline bool paxos_is_plausible_ballot(const struct paxos *r, uint64_t ballot)
{
	uint64_t highest = r->promised > r->seen ? r->promised : r->seen;

	return ballot <= PAXOS_BALLOT_MAX &&
	       !core_is_implausible_jump(highest / PAXOS_TAGS, ballot / PAXOS_TAGS, CORE_JUMP_MAX);
}

/* members.c */
static inline uint64_t paxos_tag(uint64_t id)
{
	return id % PAXOS_TAGS;
}
bool paxos_quorums_are_valid(const struct core_config *config, const struct core_members *members);
bool paxos_may_follow(const struct paxos *r, const struct core_members *next);
void paxos_set_members(struct paxos *r, const struct core_members *members);
struct paxos_peer *paxos_peer(struct paxos *r, uint64_t id); /* NULL: not known */
struct paxos_peer *paxos_peer_make(struct paxos *r, uint64_t id); /* NULL: no room */
uint32_t paxos_bit(const struct paxos *r, const struct paxos_peer *peer);
uint32_t paxos_count(uint32_t peers); /* of a set */

/* emit.c; the first two give NULL or false, and set out->more, when there is no room */
const struct core_entry *paxos_copy(const struct paxos *r, struct core_out *out, uint64_t first,
				    uint32_t count);
bool paxos_send(struct paxos *r, struct core_out *out, const struct paxos_peer *to, uint64_t seq,
		struct paxos_message m, const struct core_entry *entries);
void paxos_emit(struct paxos *r, struct core_out *out, bool is_more);

/* lanes.c */
void paxos_emit_far(struct paxos *r, struct core_out *out, struct paxos_peer *p);
void paxos_emit_lanes(struct paxos *r, struct core_out *out, struct paxos_peer *p);
void paxos_emit_loaded(struct paxos *r, struct core_out *out);

#endif
