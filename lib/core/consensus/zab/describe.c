/*
 * Formats the header of a Zab message as text, for traces and test scenarios. The caller appends
 * the text for any log entries in the message.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"
#include "core/consensus/text.h"

#include "base/banned.h"

enum {
	FIELD_EPOCH = 1,
	FIELD_POSITION = 2,
	FIELD_ID = 4,
	FIELD_ROUND = 8,
	FIELD_COMMIT = 16
};

static const struct {
	const char *name;
	unsigned fields;
} types[ZAB_TYPES] = {
	[ZAB_VOTE] = { "vote", FIELD_ID | FIELD_POSITION | FIELD_ROUND },
	[ZAB_FOLLOWERINFO] = { "followerinfo", FIELD_EPOCH }, /* the last epoch promised */
	[ZAB_LEADERINFO] = { "leaderinfo", FIELD_EPOCH | FIELD_POSITION },
	[ZAB_ACKEPOCH] = { "ackepoch", FIELD_EPOCH | FIELD_POSITION },
	[ZAB_TRUNC] = { "trunc", FIELD_EPOCH | FIELD_POSITION },
	[ZAB_DIFF] = { "diff", FIELD_EPOCH | FIELD_COMMIT },
	[ZAB_NEWLEADER] = { "newleader", FIELD_EPOCH | FIELD_COMMIT },
	[ZAB_UPTODATE] = { "uptodate", FIELD_EPOCH | FIELD_COMMIT },
	[ZAB_PROPOSE] = { "propose", FIELD_EPOCH | FIELD_COMMIT },
	[ZAB_ACK] = { "ack", FIELD_EPOCH },
	[ZAB_COMMIT] = { "commit", FIELD_EPOCH | FIELD_COMMIT },
	[ZAB_PING] = { "ping", FIELD_EPOCH | FIELD_ROUND },
	[ZAB_PONG] = { "pong", FIELD_EPOCH | FIELD_ROUND },
	[ZAB_LEAVE] = { "leave", FIELD_EPOCH | FIELD_ID },
};

static void describe_flags(struct text *t, const struct zab_head *h)
{
	assert(h->type < ZAB_TYPES);
	if (h->type == ZAB_ACKEPOCH && !h->is_end)
		text_word(t, "not the end");
	if (h->type == ZAB_ACKEPOCH && !h->is_new)
		text_word(t, "does not count");
	if (h->is_leading)
		text_word(t, "leads");
}

size_t zab_describe(const uint8_t *head, size_t size, char *text, size_t cap)
{
	struct text t = text_in(text, cap);
	struct zab_message m;
	const struct zab_head *h = &m.head;
	unsigned fields;

	if (!zab_decode(head, size, &m)) {
		text_word(&t, "no message of zab");
		return t.used;
	}
	/* The table gives the name of each type, and the set of fields that the type uses. */
	fields = types[h->type].fields;
	assert(types[h->type].name != NULL);
	text_word(&t, types[h->type].name);
	if ((fields & FIELD_EPOCH) != 0) {
		text_word(&t, "epoch");
		text_number(&t, h->promised);
	}
	if ((fields & FIELD_ID) != 0) {
		text_word(&t, h->type == ZAB_VOTE ? "for" : "to");
		text_number(&t, h->id);
	}
	if ((fields & FIELD_POSITION) != 0) {
		text_word(&t, "at");
		text_position(&t, h->index, h->epoch);
	}
	if (h->type == ZAB_ACK) {
		text_word(&t, "up to");
		text_number(&t, h->index);
	}
	if ((fields & FIELD_ROUND) != 0) {
		text_word(&t, "round");
		text_number(&t, h->round);
	}
	if ((fields & FIELD_COMMIT) != 0) {
		text_word(&t, h->type == ZAB_COMMIT ? "up to" : "commit");
		text_number(&t, h->commit);
	}
	describe_flags(&t, h);
	return t.used;
}
