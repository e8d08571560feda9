/*
 * Formats the header of a Paxos message as text, for traces and test scenarios. The caller appends
 * the text for any log entries in the message.
 */
#include "base/array.h"
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/text.h"

#include "base/assert.h"

#include "base/banned.h"

static void field(struct text *t, const char *name, uint64_t value)
{
	assert(name != NULL);
	text_word(t, name);
	text_number(t, value);
}

static void describe_accepted(struct text *t, const struct paxos_message *m)
{
	assert(m->type == PAXOS_ACCEPTED);
	if (m->is_stuck) {
		text_word(t, m->last == 0 ? "busy with a snapshot" : "needs a snapshot");
		return;
	}
	field(t, m->is_last ? "up to" : "chosen", m->chosen);
	if (m->first > m->chosen) {
		field(t, "and", m->first);
		field(t, "to", m->last);
	}
}

size_t paxos_describe(const uint8_t *head, size_t size, char *text, size_t cap)
{
	static const char *const names[] = {
		[PAXOS_ASK] = "prepare?",    [PAXOS_AGREE] = "agree",
		[PAXOS_PREPARE] = "prepare", [PAXOS_PROMISE] = "promise",
		[PAXOS_ACCEPT] = "accept",   [PAXOS_ACCEPTED] = "accepted",
		[PAXOS_REFUSE] = "refuse",   [PAXOS_TAKE_OVER] = "take over",
	};
	struct core_entry entries[CORE_BATCH_ENTRIES_MAX];
	struct text t = text_in(text, cap);
	struct paxos_message m;

	if (!paxos_decode(head, size, &m, entries)) {
		text_word(&t, "no message of paxos");
		return t.used;
	}
	assert(m.type < ARRAY_COUNT(names));
	if (m.type == PAXOS_ACCEPT && m.count == 0)
		text_word(&t, "heartbeat");
	else if (m.type == PAXOS_ACCEPTED && !m.is_last)
		text_word(&t, "heard"); /* the response to a heartbeat */
	else
		text_word(&t, names[m.type]);
	field(&t, "ballot", m.ballot);
	if (m.type == PAXOS_ACCEPTED)
		describe_accepted(&t, &m);
	else if (m.type != PAXOS_AGREE && m.type != PAXOS_REFUSE)
		field(&t, "chosen", m.chosen);
	/* Only phase 2 uses this field for the round that confirms reads. */
	if (m.round > 0 && (m.type == PAXOS_ACCEPT || m.type == PAXOS_ACCEPTED))
		field(&t, "round", m.round);
	if (m.type == PAXOS_PROMISE && !m.is_last)
		text_word(&t, "and more");
	return t.used;
}
