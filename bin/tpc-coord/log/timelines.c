/*
 * Tracks the PostgreSQL timeline on which each participant has committed, to decide whether a
 * failover has happened since. If so, an audit must check the server for lost commits.
 *
 * The timelines are derived from the log records that end transactions, so a commit needs no
 * additional record. Separate timeline records are written only by an audit and by a compaction of
 * the log.
 */
#include "bin/tpc-coord/log/timelines.h"

#include <string.h>

#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "codec/hex.h"

#include "base/banned.h"

#define TAG_PREFIX SPAN_LITERAL("pg:#")

enum {
	SEVERAL = 0, /* in place of a timeline: the commits are not all confirmed on one */
	TIMELINE_DIGITS = 8
};

struct participant_timeline {
	uint32_t confirmed; /* the timeline that has all commits, or SEVERAL */
	uint32_t audited; /* the timeline of the latest audit; SEVERAL if that is outdated */
	uint32_t denied; /* the timeline on which a denied audit has been reported, or 0 */
};

void timelines_init(struct timelines *timelines)
{
	tree_init(&timelines->participants);
}

void timelines_release(struct timelines *timelines)
{
	for (struct tree_node *n = tree_first(&timelines->participants); n != NULL;
	     n = tree_next(n))
		mem_free(n->value);
	tree_release(&timelines->participants);
}

struct span timelines_tag(struct span address, char room[static TIMELINES_TAG_BYTES])
{
	uint8_t hash[sizeof(uint64_t)];
	struct wire_writer w = wire_writer(hash, sizeof(hash));

	if (address.len == TIMELINES_TAG_BYTES && span_starts(address, TAG_PREFIX)) {
		memcpy(room, address.data, address.len); /* it is already a tag */
	} else {
		wire_put_u64(&w, xxh3(address, 0));
		memcpy(room, TAG_PREFIX.data, TAG_PREFIX.len);
		hex_encode(span_of(hash, sizeof(hash)), room + TAG_PREFIX.len);
	}
	return span_of(room, TIMELINES_TAG_BYTES);
}

static struct participant_timeline *find(const struct timelines *timelines, struct span address)
{
	char room[TIMELINES_TAG_BYTES];
	const struct tree_node *node =
		tree_find(&timelines->participants, timelines_tag(address, room));

	return node == NULL ? NULL : node->value;
}

static struct participant_timeline *find_or_add(struct timelines *timelines, struct span address,
						uint32_t timeline)
{
	char room[TIMELINES_TAG_BYTES];
	struct tree_node *node = tree_add(&timelines->participants, timelines_tag(address, room));
	struct participant_timeline *p = node->value;

	if (p == NULL) {
		node->value = p = mem_zalloc(1, sizeof(*p));
		p->confirmed = timeline;
	}
	return p;
}

/*
 * Return the timeline on which a branch did its work, or 0 if it is not a PostgreSQL branch with
 * changes. A nonzero result guarantees that the evidence is safe within an SQL string.
 * The evidence is "TXID:TIMELINE:LSN", and ":1" after a prepare; see participant/sql/pg.c.
 */
static uint32_t timelines_of_branch(const struct txn_participant *part)
{
	struct span rest = part->evidence, txid, digits;
	uint64_t timeline;

	if (!span_starts(part->address, SPAN_LITERAL("pg:")) || rest.len > TIMELINES_EVIDENCE_BYTES)
		return 0;
	for (size_t i = 0; i < rest.len; i++)
		if (rest.data[i] == '\0' || strchr("0123456789ABCDEF:/", rest.data[i]) == NULL)
			return 0;
	if (rest.len == 0 || !span_cut(&rest, ':', &txid) || !span_cut(&rest, ':', &digits) ||
	    digits.len != TIMELINE_DIGITS || hex_number(digits, &timeline) < 0)
		return 0;
	return (uint32_t)timeline;
}

uint32_t timelines_of_commit(const struct txn_entry *t, uint32_t branch)
{
	if (!t->is_ended || t->is_abandoned || t->last != TXN_RECORD_COMMIT ||
	    t->answers[branch] > TXN_HEURISTIC_COMMIT)
		return 0;
	return timelines_of_branch(&t->description.parts[branch]);
}

void timelines_add_commits(struct timelines *timelines, const struct txn_entry *t)
{
	for (uint32_t i = 0; i < t->description.count; i++) {
		uint32_t timeline = timelines_of_commit(t, i);
		struct participant_timeline *p;

		if (timeline == 0)
			continue; /* it is not a PostgreSQL branch that has committed changes */
		p = find_or_add(timelines, t->description.parts[i].address, timeline);
		if (p->confirmed != timeline)
			p->confirmed = SEVERAL;
		if (p->audited != timeline)
			p->audited = SEVERAL; /* an audit in progress may miss this commit */
	}
}

bool timelines_has_commits(const struct timelines *timelines, struct span address)
{
	return find(timelines, address) != NULL;
}

bool timelines_needs_audit(const struct timelines *timelines, struct span address,
			   uint32_t timeline)
{
	const struct participant_timeline *p = find(timelines, address);

	return timeline != 0 && p != NULL && p->confirmed != timeline;
}

bool timelines_was_denied(const struct timelines *timelines, struct span address, uint32_t timeline)
{
	const struct participant_timeline *p = find(timelines, address);

	return p != NULL && p->denied == timeline;
}

void timelines_begin_audit(struct timelines *timelines, struct span address, uint32_t timeline)
{
	find_or_add(timelines, address, SEVERAL)->audited = timeline;
}

bool timelines_is_audit_outdated(const struct timelines *timelines, struct span address)
{
	const struct participant_timeline *p = find(timelines, address);

	return p == NULL || p->audited == SEVERAL;
}

struct txn_log_record timelines_record(struct span address, uint32_t timeline,
				       uint8_t room[static TIMELINES_RECORD_BYTES])
{
	struct wire_writer w = wire_writer(room, TIMELINES_RECORD_BYTES);
	char tag[TIMELINES_TAG_BYTES];

	wire_put_u32(&w, timeline);
	wire_put_raw(&w, timelines_tag(address, tag));
	return (struct txn_log_record){ .kind = TXN_LOG_TIMELINE, .body = span_of(room, w.used) };
}

bool timelines_apply(struct timelines *timelines, struct span body)
{
	struct wire w = wire_reader(body);
	uint32_t timeline = wire_u32(&w);
	struct span tag = wire_raw(&w, TIMELINES_TAG_BYTES);

	if (wire_done(&w) < 0)
		return false;
	if (timeline & TIMELINES_DENIED)
		find_or_add(timelines, tag, SEVERAL)->denied = timeline & ~TIMELINES_DENIED;
	else
		find_or_add(timelines, tag, timeline)->confirmed = timeline;
	return true;
}

void timelines_copy(const struct timelines *timelines, txn_table_copy_fn *copy, void *arg)
{
	for (struct tree_node *n = tree_first(&timelines->participants); n != NULL;
	     n = tree_next(n)) {
		const struct participant_timeline *p = n->value;
		uint8_t room[TIMELINES_RECORD_BYTES];
		struct txn_log_record r;

		/* The server has denied an audit on this timeline, and that was reported. */
		if (p->denied != 0) {
			r = timelines_record(tree_key(n), p->denied | TIMELINES_DENIED, room);
			copy(arg, &r);
		}
		/* The timeline on which all of the participant's commits are known to exist. */
		r = timelines_record(tree_key(n), p->confirmed, room);
		copy(arg, &r);
	}
}
