/*
 * Tests the record of a denied audit.
 */
#include "bin/tpc-coord/log/timelines.h"
#include "unit/unit.h"

static void apply(void *arg, const struct txn_log_record *record)
{
	assert_true(timelines_apply(arg, record->body));
}

static void test_a_denied_audit_stays_due_and_reported_after_compaction(void **state)
{
	const struct span address = SPAN_LITERAL("pg:dbname=ledger");
	const uint32_t recorded[] = { 1, 2 | TIMELINES_DENIED };
	struct timelines original, copy;

	(void)state;
	timelines_init(&original);
	timelines_init(&copy);
	for (size_t i = 0; i < 2; i++) {
		uint8_t room[TIMELINES_RECORD_BYTES];
		const struct txn_log_record record = timelines_record(address, recorded[i], room);

		apply(&original, &record);
	}
	timelines_copy(&original, apply, &copy);
	assert_true(timelines_was_denied(&copy, address, 2));
	assert_false(timelines_was_denied(&copy, address, 3));
	assert_true(timelines_needs_audit(&copy, address, 2));
	assert_false(timelines_needs_audit(&copy, address, 1));
	timelines_release(&original);
	timelines_release(&copy);
}
