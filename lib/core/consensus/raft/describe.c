/*
 * Formats the header of a Raft message as text, for traces and test scenarios. The caller appends
 * the text for any log entries in the message.
 */
#include "core/consensus/raft/raft.h"
#include "core/consensus/text.h"

#include "base/assert.h"

#include "base/banned.h"

static void describe_vote(struct text *t, const struct raft_message *m)
{
	text_word(t, m->type == RAFT_VOTE ? "vote? term" : "prevote? term");
	text_number(t, m->term);
	text_word(t, "last");
	text_position(t, m->index, m->epoch);
	if (m->is_transfer)
		text_word(t, "by order of the leader");
}

static void describe_vote_reply(struct text *t, const struct raft_message *m)
{
	text_word(t, m->type == RAFT_VOTE_REPLY ? "vote" : "prevote");
	text_word(t, m->is_ok ? "yes term" : "no term");
	text_number(t, m->term);
}

/* Describe an acknowledgement or a rejection of an append. */
static void describe_append_reply(struct text *t, const struct raft_message *m)
{
	assert(m->type == RAFT_APPEND_REPLY);
	text_word(t, m->is_ok ? "have term" : "refuse term");
	text_number(t, m->term);
	if (m->is_ok) {
		text_word(t, "up to");
		text_number(t, m->index);
		return;
	}
	/*
	 * In a rejection, m->commit is the index that preceded the rejected entries, and m->index
	 * is the hint at which the leader should try again.
	 */
	text_word(t, "after");
	text_number(t, m->commit);
	text_word(t, m->needs_snapshot ? "needs a snapshot" : "try");
	if (!m->needs_snapshot)
		text_position(t, m->index, m->epoch);
}

static void describe_leading(struct text *t, const struct raft_message *m)
{
	text_number(t, m->term);
	if (m->type == RAFT_APPEND) {
		text_word(t, "after");
		text_position(t, m->index, m->epoch);
	}
	text_word(t, "commit");
	text_number(t, m->commit);
	if (m->round > 0) {
		text_word(t, "round");
		text_number(t, m->round);
	}
}

size_t raft_describe(const uint8_t *head, size_t size, char *text, size_t cap)
{
	struct text t = text_in(text, cap);
	struct raft_message m;

	if (!raft_decode(head, size, &m)) {
		text_word(&t, "no message of raft");
		return t.used;
	}
	switch (m.type) {
	case RAFT_PREVOTE:
	case RAFT_VOTE:
		describe_vote(&t, &m);
		break;
	case RAFT_PREVOTE_REPLY:
	case RAFT_VOTE_REPLY:
		describe_vote_reply(&t, &m);
		break;
	case RAFT_APPEND_REPLY:
		describe_append_reply(&t, &m);
		break;
	case RAFT_APPEND:
		text_word(&t, "append term");
		describe_leading(&t, &m);
		break;
	case RAFT_HEARTBEAT:
		text_word(&t, "heartbeat term");
		describe_leading(&t, &m);
		break;
	case RAFT_HEARTBEAT_REPLY:
		text_word(&t, "heard term");
		text_number(&t, m.term);
		text_word(&t, "round");
		text_number(&t, m.round);
		break;
	case RAFT_WANT:
		text_word(&t, m.needs_snapshot ? "want a snapshot of" : "want");
		text_position(&t, m.index, m.epoch);
		break;
	case RAFT_BODIES:
		text_word(&t, "bodies");
		break;
	case RAFT_TIMEOUT_NOW:
		text_word(&t, "take over term");
		text_number(&t, m.term);
		break;
	}
	return t.used;
}
