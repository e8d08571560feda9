/*
 * Input: records of a decision log, each as kind, number and length in a byte, and the body.
 * Whatever they say, all that is not ended can be restored and asks for a limited number of things,
 * and a transaction whose decision is in the log does nothing against it.
 */
#include "core/txn/txn_table.h"

#include "fuzz/fuzz.h"

static void recover(const struct journal_txn *t)
{
	struct txn txn;
	struct txn_effect e;
	size_t steps = 0;

	if (!journal_restore(t, &txn))
		return;
	while (txn_next(&txn, &e)) {
		fuzz_require(++steps < 4 * TXN_BRANCHES_MAX + TXN_RECORDS);
		if (!e.is_record && t->last == TXN_RECORD_COMMIT)
			fuzz_require(e.verb == TXN_COMMIT);
		if (!e.is_record && t->last == TXN_RECORD_ABORT)
			fuzz_require(e.verb == TXN_ROLLBACK);
		if (e.is_record && e.is_forced)
			txn_recorded(&txn, &e, false);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct journal j;
	size_t at = 0;

	journal_init(&j);
	while (size - at >= 4) {
		size_t length = data[at + 2] | (size_t)data[at + 3] << 8;
		struct journal_record r = { .kind = data[at], .number = data[at + 1] & 0x7f };

		at += 4;
		length = length < size - at ? length : size - at;
		r.is_lost = data[at - 3] >> 7 != 0;
		r.body = r.is_lost ? span_of(NULL, 0) : span_of(data + at, length);
		at += length;
		(void)journal_apply(&j, &r);
	}
	for (struct journal_txn *t = journal_first(&j); t != NULL; t = journal_next(t))
		if (!t->is_ended)
			recover(t);
	while (journal_first(&j) != NULL)
		journal_remove(&j, journal_first(&j));
	journal_release(&j);
	return 0;
}
