/*
 * Sums up the results of a probe's health checks in time buckets, and saves and restores those
 * buckets as lines of the journal.
 *
 * Each time range (an hour, a day and 30 days) has a ring buffer of buckets, in which a bucket's
 * start time determines its index.
 *
 * A saved line is "checks NAME RANGE START TOTAL CHECKS FAILED MAX LOST", separated by tabs. The
 * last six fields are the members of struct probe_bucket. LOST can be negative, and is written as
 * an unsigned number in two's complement.
 */
#include "bin/hbmon/probe/probe_history.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/array.h"
#include "base/num.h"

#include "base/banned.h"

static const uint64_t bucket_ms[PROBE_HISTORY_RANGES] = { 60000, 24 * 60000, 12 * 3600000 };

void probe_history_read(const struct probe_history *h, uint64_t range_ms, uint64_t now_ms,
			struct probe_bucket out[static PROBE_HISTORY_BUCKETS])
{
	size_t r = 0;

	while (r + 1 < PROBE_HISTORY_RANGES && bucket_ms[r] * PROBE_HISTORY_BUCKETS < range_ms)
		r++;
	for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++) {
		uint64_t n = now_ms / bucket_ms[r] + 1 + i - PROBE_HISTORY_BUCKETS;

		out[i] = (struct probe_bucket){ .start_ms = n * bucket_ms[r] };
		if (h != NULL && h->rings[r][n % PROBE_HISTORY_BUCKETS].start_ms == out[i].start_ms)
			out[i] = h->rings[r][n % PROBE_HISTORY_BUCKETS];
	}
}

static void add(struct probe_bucket *sum, const struct probe_bucket *b)
{
	sum->total_us += b->total_us;
	sum->checks += b->checks;
	sum->failed += b->failed;
	sum->max_us = (uint32_t)num_max(sum->max_us, b->max_us);
	sum->lost_ms = (int32_t)((int64_t)sum->lost_ms + b->lost_ms);
}

void probe_history_restore(struct probe_history *h, const struct probe_record *record)
{
	for (size_t r = 0; r < PROBE_HISTORY_RANGES; r++) {
		uint64_t n = record->bucket.start_ms / bucket_ms[r];
		struct probe_bucket *b = &h->rings[r][n % PROBE_HISTORY_BUCKETS];

		/* A saved bucket belongs to one range, whereas new checks belong to all. */
		if (record->range != r && record->range != PROBE_HISTORY_RANGES)
			continue;
		/* A saved bucket replaces the slot, and so do checks from another period. */
		if (record->range == r || b->start_ms != n * bucket_ms[r])
			*b = (struct probe_bucket){ .start_ms = n * bucket_ms[r] };
		add(b, &record->bucket);
	}
}

void probe_history_add(struct probe_history *h, const struct probe_bucket *checks)
{
	probe_history_restore(
		h, &(struct probe_record){ .range = PROBE_HISTORY_RANGES, .bucket = *checks });
	add(&h->unsaved, checks);
	h->unsaved.start_ms = checks->start_ms;
}

static void save(const struct probe_bucket *b, size_t range, const char *name,
		 journal_line_fn *each, void *arg)
{
	char line[HEARTBEAT_NAME_BYTES + 8 * NUM_TEXT_BYTES];

	(void)snprintf(line, sizeof(line),
		       "checks\t%s\t%zu\t%" PRIu64 "\t%" PRIu64 "\t%u\t%u\t%u\t%u", name, range,
		       b->start_ms, b->total_us, b->checks, b->failed, b->max_us,
		       (uint32_t)b->lost_ms);
	if (b->checks > 0)
		each(arg, span_str(line));
}

void probe_history_save(struct probe_history *h, const char *name, bool is_checkpoint,
			journal_line_fn *each, void *arg)
{
	save(&h->unsaved, PROBE_HISTORY_RANGES, name, each, arg);
	h->unsaved = (struct probe_bucket){ .checks = 0 };
	for (size_t r = 0; is_checkpoint && r < PROBE_HISTORY_RANGES; r++)
		for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++)
			save(&h->rings[r][i], r, name, each, arg);
}

bool probe_history_parse(struct span line, struct probe_record *out)
{
	/* The numeric fields of a line. Those before CHECKS have 64 bits, and the others 32. */
	enum {
		RANGE,
		START,
		TOTAL,
		CHECKS,
		FAILED,
		MAX,
		LOST,
		FIELD_COUNT
	};
	struct span field;
	uint64_t numbers[FIELD_COUNT];

	if (!span_cut(&line, '\t', &field) || !span_equal(field, SPAN_LITERAL("checks")) ||
	    !span_cut(&line, '\t', &out->name) || !heartbeat_name_is_valid(out->name))
		return false;
	for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
		if (!span_cut(&line, '\t', &field) ||
		    num_parse(field, 0, i < CHECKS ? UINT64_MAX : UINT32_MAX, &numbers[i]) < 0)
			return false;
	out->range = (size_t)numbers[RANGE];
	out->bucket = (struct probe_bucket){ .start_ms = numbers[START],
					     .total_us = numbers[TOTAL],
					     .checks = (uint32_t)numbers[CHECKS],
					     .failed = (uint32_t)numbers[FAILED],
					     .max_us = (uint32_t)numbers[MAX],
					     .lost_ms = (int32_t)numbers[LOST] };
	return numbers[RANGE] <= PROBE_HISTORY_RANGES && numbers[FAILED] <= numbers[CHECKS];
}
