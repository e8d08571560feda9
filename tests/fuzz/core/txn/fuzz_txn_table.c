/*
 * Fuzzes recovery from the decision log. Each record is preceded by its kind (1 byte), number (1
 * byte, whose top bit marks a lost body) and length (2 bytes). Recovering an unfinished transaction
 * must take a bounded number of steps and must never contradict its logged decision.
 */
#include "core/txn/txn_table.h"

#include "fuzz/fuzz.h"

/* The data of a saga step must encode to the records from which it was read. */
static void check_saga_step(const struct saga_step *step)
{
	struct buf body = BUF_INIT(SAGA_RECORD_BYTES);

	if (step->input_record.len > 0) {
		saga_write_input(step->branch, saga_record_name(step->input_record), &step->input,
				 &body);
		fuzz_require(span_equal(buf_span(&body), step->input_record));
	}
	buf_reset(&body);
	if (step->output_record.len > 0) {
		saga_write_output(step->branch, saga_record_name(step->output_record), step->output,
				  &body);
		fuzz_require(span_equal(buf_span(&body), step->output_record));
	}
	buf_release(&body);
}

static void recover(const struct txn_entry *t)
{
	struct txn txn;
	struct txn_effect e;
	size_t steps = 0;

	for (const struct saga_step *step = t->saga.first; step != NULL; step = step->next)
		check_saga_step(step);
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

/* Spread the upper three quarters of a byte over the steps and agents at both ends of the range. */
static uint16_t kind_of(uint8_t byte)
{
	if (byte < 64)
		return byte;
	if (byte < 192)
		return (uint16_t)((byte < 128 ? TXN_LOG_STEP : TXN_LOG_AGENT) + byte % 64);
	return (uint16_t)((byte < 224 ? TXN_LOG_STEP : TXN_LOG_AGENT) + byte + 16);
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
