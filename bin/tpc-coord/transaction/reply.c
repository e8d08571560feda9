/*
 * Collects the result of a transaction in a struct txn_reply, which can be printed or sent to a
 * client. The result comes either from a running transaction or from the transaction's entry in the
 * decision log, which has fewer details.
 */
#include "bin/tpc-coord/transaction/reply.h"

#include "base/assert.h"
#include "core/txn/branch_id.h"

#include "base/banned.h"

/* A list of all participant names fits in a reply, so it is never truncated. */
static_assert(TXN_BRANCHES_MAX * (BRANCH_GID_BYTES + 1) <= TXN_REPLY_BYTES, "names fit");

static struct span collect_text(const struct transaction *t, struct arena *texts,
				void (*list)(const struct transaction *, struct buf *))
{
	struct buf text = BUF_INIT(TXN_REPLY_BYTES);
	const char *copy;

	list(t, &text);
	copy = arena_copy(texts, buf_span(&text));
	buf_release(&text);
	return span_str(copy);
}

void reply_collect(const struct transaction *t, struct txn_reply *reply, struct arena *texts)
{
	*reply =
		(struct txn_reply){ .outcome = (uint8_t)transaction_outcome(t),
				    .is_late = transaction_timed_out(t),
				    .is_retryable = transaction_is_retryable(t),
				    .has_passed = transaction_has_passed(t),
				    .pending = collect_text(t, texts, transaction_list_pending),
				    .mixed = collect_text(t, texts, transaction_list_mixed),
				    .why = span_str(transaction_abort_reason(t)),
				    .failure = transaction_failure(t),
				    .failures = collect_text(t, texts, transaction_list_failures) };
	if (transaction_has_expired(t))
		reply_mark_expired(reply);
}

void reply_mark_expired(struct txn_reply *reply)
{
	*reply = (struct txn_reply){ .outcome = TRANSACTION_UNKNOWN,
				     .pending = reply->pending,
				     .mixed = reply->pending };
}

static enum transaction_outcome outcome_of(const struct txn_entry *t)
{
	if (t->is_mixed)
		return TRANSACTION_MIXED;
	if (t->last == TXN_RECORD_COMMIT)
		return TRANSACTION_COMMITTED;
	if (txn_entry_is_outcome_unknown(t))
		return TRANSACTION_UNKNOWN;
	return t->is_ended || t->last == TXN_RECORD_ABORT ? TRANSACTION_ABORTED : TRANSACTION_OPEN;
}

/*
 * Until the transaction ends, any branch that has a second phase may be pending, unless the log
 * records that it has confirmed its commit (is_out).
 */
static bool may_be_pending(const struct txn_entry *t, uint32_t branch)
{
	const struct txn_participant *part = &t->description.parts[branch];

	return !t->is_ended && !part->is_out && (part->capabilities & TXN_CAN_PREPARE) != 0;
}

/* Return whether a reply names this branch: as one that an operator must check, or as pending. */
static bool is_mixed_or_pending(const struct txn_entry *t, uint32_t branch)
{
	if (t->is_mixed)
		return t->answers[branch] >= TXN_HEURISTIC_COMMIT;
	return txn_entry_is_outcome_unknown(t) || may_be_pending(t, branch);
}

void reply_collect_logged(const struct txn_entry *t, struct txn_reply *reply, struct buf *names)
{
	bool needs_operator = t->is_mixed || txn_entry_is_outcome_unknown(t);

	for (uint32_t i = 0; i < t->description.count; i++) {
		if (!is_mixed_or_pending(t, i))
			continue;
		if (names->size > 0)
			buf_add_char(names, ',');
		buf_add(names, t->description.parts[i].name);
	}
	/* An abort that has ended without releasing its name can no longer be retried. */
	*reply = (struct txn_reply){ .outcome = (uint8_t)outcome_of(t),
				     .is_late = t->is_late,
				     .is_retryable = t->description.is_retryable &&
						     (!t->is_ended || t->is_released),
				     .pending = needs_operator ? span_str("") : buf_span(names),
				     .mixed = needs_operator ? buf_span(names) : span_str(""),
				     .why = span_str(t->is_late ? "the deadline has passed" : "") };
}
