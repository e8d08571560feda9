/*
 * Fuzzes recovery from the decision log. Each record is preceded by its kind (1 byte), number (1
 * byte, whose top bit marks a lost body) and length (2 bytes). Recovering an unfinished transaction
 * must take a bounded number of steps and must never contradict its logged decision.
 */
#include "core/txn/txn_table.h"

#include "fuzz/fuzz.h"

static void recover(const struct txn_entry *t)
{
	struct txn txn;
	struct txn_effect e;
	size_t steps = 0;

	if (!txn_entry_restore(t, &txn))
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

/* Spread the upper half of a byte over the agents at both ends of the range, and beyond it. */
static uint16_t kind_of(uint8_t byte)
{
	if (byte < 128)
		return byte;
	return (uint16_t)(TXN_LOG_AGENT + (byte < 192 ? byte - 128 : byte + 16));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct txn_table j;
	size_t at = 0;

	txn_table_init(&j);
	while (size - at >= 4) {
		size_t length = data[at + 2] | (size_t)data[at + 3] << 8;
		struct txn_log_record r = { .kind = kind_of(data[at]),
					    .number = data[at + 1] & 0x7f };

		at += 4;
		length = length < size - at ? length : size - at;
		r.is_lost = data[at - 3] >> 7 != 0;
		r.body = r.is_lost ? span_of(NULL, 0) : span_of(data + at, length);
		at += length;
		(void)txn_table_apply(&j, &r);
	}
	for (struct txn_entry *t = txn_table_first(&j); t != NULL; t = txn_table_next(t))
		if (!t->is_ended)
			recover(t);
	while (txn_table_first(&j) != NULL)
		txn_table_remove(&j, txn_table_first(&j));
	txn_table_release(&j);
	return 0;
}
