/*
 * Formats the header of a Zab message as text, for traces and test scenarios. The caller appends
 * the text for any log entries in the message.
 */
#include "core/consensus/zab/zab.h"

#include "base/assert.h"
#include "core/consensus/text.h"

#include "base/banned.h"

enum {
	EPOCH = 1,
	PLACE = 2,
	ID = 4,
	ROUND = 8,
	COMMIT = 16
};

static const struct {
	const char *name;
	unsigned fields;
} types[ZAB_TYPES] = {
	[ZAB_VOTE] = { "vote", ID | PLACE | ROUND },
	[ZAB_FOLLOWERINFO] = { "followerinfo", EPOCH }, /* the last epoch promised */
	[ZAB_LEADERINFO] = { "leaderinfo", EPOCH | PLACE },
	[ZAB_ACKEPOCH] = { "ackepoch", EPOCH | PLACE },
	[ZAB_TRUNC] = { "trunc", EPOCH | PLACE },
	[ZAB_DIFF] = { "diff", EPOCH | COMMIT },
	[ZAB_NEWLEADER] = { "newleader", EPOCH | COMMIT },
	[ZAB_UPTODATE] = { "uptodate", EPOCH | COMMIT },
	[ZAB_PROPOSE] = { "propose", EPOCH | COMMIT },
	[ZAB_ACK] = { "ack", EPOCH },
	[ZAB_COMMIT] = { "commit", EPOCH | COMMIT },
	[ZAB_PING] = { "ping", EPOCH | ROUND },
	[ZAB_PONG] = { "pong", EPOCH | ROUND },
	[ZAB_LEAVE] = { "leave", EPOCH | ID },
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
	fields = types[h->type].fields;
	assert(types[h->type].name != NULL);
	text_word(&t, types[h->type].name);
	if ((fields & EPOCH) != 0) {
		text_word(&t, "epoch");
		text_number(&t, h->promised);
	}
	if ((fields & ID) != 0) {
		text_word(&t, h->type == ZAB_VOTE ? "for" : "to");
		text_number(&t, h->id);
	}
	if ((fields & PLACE) != 0) {
		text_word(&t, "at");
		text_position(&t, h->index, h->epoch);
	}
	if (h->type == ZAB_ACK) {
		text_word(&t, "up to");
		text_number(&t, h->index);
	}
	if ((fields & ROUND) != 0) {
		text_word(&t, "round");
		text_number(&t, h->round);
	}
	if ((fields & COMMIT) != 0) {
		text_word(&t, h->type == ZAB_COMMIT ? "up to" : "commit");
		text_number(&t, h->commit);
	}
	describe_flags(&t, h);
	return t.used;
}
