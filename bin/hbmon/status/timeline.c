/*
 * Records the health history of each subject (such as a sender, job or probe) for the status page,
 * and computes its availability. Each subject has a row, which is a bounded array of time segments.
 *
 * Most senders never change state, so a row grows only on demand. One extra row records when the
 * monitor itself was running, and the times in the other rows are weighted by that row. A restart
 * of the monitor thus adds no segments to the subjects' rows.
 *
 * A saved row is "TYPE<tab>NAME", or "-<tab>-" for the monitor, followed by a field
 * "START HEALTH UP DOWN" for each segment.
 */
#include "bin/hbmon/status/timeline.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "collections/tree.h"
#include "bin/hbmon/event/subject_table.h"

#include "base/banned.h"

enum {
	FULL_SHARE = 1 << 30, /* the share that stands for all of a segment */
	TIME_BITS = 56
};

/* A segment lasts until the next one starts. */
struct segment {
	__extension__ uint64_t start_ms : TIME_BITS;
	__extension__ uint64_t health : 8;
	uint32_t up_share, down_share;
};

struct history {
	struct segment *segments;
	uint8_t count, cap;
};

struct timeline {
	struct tree rows; /* subject_key -> struct history */
	size_t total_cap; /* of the segments of all rows */
	struct history monitor; /* up while the monitor was running with a quorum, or unknown */
	bool is_isolated; /* it has no quorum */
};

/* --- Rows. */

static struct history *find(const struct timeline *t, struct span name, enum subject_type type)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	const struct tree_node *n = tree_find(&t->rows, subject_key(name, type, key));

	return n == NULL ? NULL : n->value;
}

static struct history *find_or_add(struct timeline *t, struct span name, enum subject_type type)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct tree_node *n = tree_add(&t->rows, subject_key(name, type, key));

	if (n->value == NULL)
		n->value = mem_zalloc(1, sizeof(struct history));
	return n->value;
}

static void remove_row(struct timeline *t, struct tree_node *n)
{
	struct history *h = n->value;

	t->total_cap -= h->cap;
	mem_free(h->segments);
	mem_free(h);
	tree_remove(&t->rows, n);
}

static void forget(struct timeline *t, struct span name, enum subject_type type)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct tree_node *n = tree_find(&t->rows, subject_key(name, type, key));

	if (n != NULL)
		remove_row(t, n);
}

/* --- Segments. */

static struct segment segment_of(uint64_t start_ms, enum health health)
{
	enum availability_state state = health_availability(health);

	return (struct segment){ .start_ms = start_ms & ((UINT64_C(1) << TIME_BITS) - 1),
				 .health = health,
				 .up_share = state == AVAILABILITY_UP ? FULL_SHARE : 0,
				 .down_share = state == AVAILABILITY_DOWN ? FULL_SHARE : 0 };
}

static uint64_t start_of(const struct history *h, size_t index)
{
	return index < h->count ? (uint64_t)h->segments[index].start_ms : UINT64_MAX;
}

/* Return the health that represents two periods. Any data takes precedence over none. */
static enum health more_urgent(enum health a, enum health b)
{
	if (a == HEALTH_UNKNOWN || b == HEALTH_UNKNOWN)
		return a == HEALTH_UNKNOWN ? b : a;
	return a < b ? a : b;
}

static void remove_segment(struct history *h, size_t index)
{
	h->count--;
	memmove(h->segments + index, h->segments + index + 1,
		(h->count - index) * sizeof(h->segments[0]));
}

static uint32_t mean_share(uint32_t first, uint32_t second, double second_weight)
{
	return (uint32_t)(first + ((double)second - first) * second_weight + 0.5);
}

/*
 * Free one slot by merging the two adjacent segments that are shortest relative to their age. The
 * last segment, which has not ended, is never merged.
 */
static void merge_segments(struct history *h, uint64_t now_ms)
{
	double least_cost = 0, second_weight;
	struct segment *pair;
	size_t best = 0;

	for (size_t i = 0; i + 2 < h->count; i++) {
		/* The combined length of segments i and i + 1, divided by their age. */
		double cost = (double)(start_of(h, i + 2) - start_of(h, i)) /
			      (double)(now_ms - start_of(h, i));

		if (i == 0 || cost < least_cost) {
			least_cost = cost;
			best = i;
		}
	}
	pair = &h->segments[best];
	/* The shares of uptime and downtime are averaged, weighted by the segments' lengths. */
	second_weight = (double)(start_of(h, best + 2) - start_of(h, best + 1)) /
			(double)(start_of(h, best + 2) - start_of(h, best));
	pair->up_share = mean_share(pair[0].up_share, pair[1].up_share, second_weight);
	pair->down_share = mean_share(pair[0].down_share, pair[1].down_share, second_weight);
	pair->health = more_urgent((enum health)pair[0].health, (enum health)pair[1].health);
	remove_segment(h, best + 1);
}

/* Make room for one more segment: drop those that have expired, grow the row, or merge two. */
static void make_room(struct timeline *t, struct history *h, uint64_t now_ms)
{
	/* Once the total limit is reached, only the monitor's row and very short rows grow. */
	bool may_grow = t->total_cap < TIMELINE_SEGMENTS_TOTAL || h == &t->monitor ||
			h->cap < TIMELINE_SEGMENTS_MIN;

	/* The first segment has expired if the second began at least TIMELINE_MS ago. */
	while (h->count > 1 && start_of(h, 1) + TIMELINE_MS <= now_ms)
		remove_segment(h, 0);
	if (h->count < h->cap)
		return;
	if (!may_grow || h->cap == TIMELINE_SEGMENTS_MAX) {
		merge_segments(h, now_ms);
		return;
	}
	t->total_cap -= h->cap;
	h->cap = h->cap == 0 ? 1 : (uint8_t)(2 * h->cap);
	t->total_cap += h->cap;
	h->segments = mem_resize(h->segments, h->cap, sizeof(h->segments[0]));
}

/* Append a segment. If the clock was set back, it replaces the segments that start later. */
static void append(struct timeline *t, struct history *h, struct segment added)
{
	const struct segment *last;

	while (h->count > 0 && start_of(h, h->count - 1U) >= (uint64_t)added.start_ms)
		h->count--;
	last = h->count == 0 ? NULL : &h->segments[h->count - 1];
	if (last != NULL && last->health == added.health && last->up_share == added.up_share &&
	    last->down_share == added.down_share)
		return; /* the last segment goes on */
	make_room(t, h, added.start_ms);
	h->segments[h->count++] = added;
}

void timeline_add(struct timeline *t, const struct event *e)
{
	struct span name = span_str(e->name);

	if (e->type == SUBJECT_QUORUM) {
		t->is_isolated = e->state == PEER_DOWN;
		append(t, &t->monitor,
		       segment_of(e->time_ms, t->is_isolated ? HEALTH_UNKNOWN : HEALTH_UP));
	}
	if (e->reason.kind == CAUSE_FORGOTTEN)
		forget(t, name, e->type);
	else
		append(t, find_or_add(t, name, e->type), segment_of(e->time_ms, health_of(e)));
}

void timeline_add_gap(struct timeline *t, uint64_t from_ms, uint64_t to_ms)
{
	append(t, &t->monitor, segment_of(from_ms, HEALTH_UNKNOWN));
	append(t, &t->monitor, segment_of(to_ms, t->is_isolated ? HEALTH_UNKNOWN : HEALTH_UP));
}

/* --- Summaries. */

struct timeline_summary timeline_summary_empty(void)
{
	struct timeline_summary sum = { .up_ms = 0 };

	memset(sum.cells, HEALTH_UNKNOWN, sizeof(sum.cells));
	return sum;
}

void timeline_summary_add(struct timeline_summary *sum, const struct timeline_summary *other)
{
	sum->up_ms += other->up_ms;
	sum->down_ms += other->down_ms;
	for (size_t i = 0; i < TIMELINE_CELLS; i++)
		sum->cells[i] = more_urgent(sum->cells[i], other->cells[i]);
}

double timeline_summary_percent(const struct timeline_summary *s, unsigned steps)
{
	double fraction = (double)s->up_ms / (double)(s->up_ms + s->down_ms);

	return (double)(uint64_t)(fraction * 100 * steps) / steps;
}

struct summary_builder {
	struct timeline_summary sum;
	uint64_t from_ms, cell_ms;
	double gap_ms[TIMELINE_CELLS]; /* time in each cell when the monitor was not running */
};

/*
 * Add a part of segment s to the summary's uptime and downtime, and to each cell that the part
 * overlaps. running is the fraction of the part during which the monitor was running.
 */
static void add_part(struct summary_builder *builder, const struct segment *s,
		     struct timeline_period part, double running)
{
	double watched_ms = (double)(part.to_ms - part.from_ms) * running;

	/* Each share is a fraction of FULL_SHARE. Adding 0.5 rounds to the nearest. */
	builder->sum.up_ms += (uint64_t)(watched_ms * s->up_share / FULL_SHARE + 0.5);
	builder->sum.down_ms += (uint64_t)(watched_ms * s->down_share / FULL_SHARE + 0.5);
	/* Cut the part at the boundaries of the cells; i is the index of the cell. */
	for (uint64_t i = (part.from_ms - builder->from_ms) / builder->cell_ms;
	     part.from_ms < part.to_ms; i++) {
		uint64_t end_ms =
			num_min(builder->from_ms + (i + 1) * builder->cell_ms, part.to_ms);

		builder->gap_ms[i] += (double)(end_ms - part.from_ms) * (1 - running);
		if (running > 0)
			builder->sum.cells[i] =
				more_urgent(builder->sum.cells[i], (enum health)s->health);
		part.from_ms = end_ms;
	}
}

struct timeline_summary timeline_summarize(const struct timeline *t, const char *name,
					   enum subject_type type, struct timeline_period period)
{
	const struct history *history = find(t, span_str(name), type), *monitor = &t->monitor;
	struct summary_builder builder = { .sum = timeline_summary_empty(),
					   .from_ms = period.from_ms,
					   .cell_ms = (period.to_ms - period.from_ms) /
						      TIMELINE_CELLS };
	struct timeline_period part = { .from_ms = period.from_ms };
	/* The index of the first segment after part.from_ms, in each of the two histories. */
	size_t next = 0, next_monitor = 0;

	/*
	 * Walk through the parts of the period in which neither the subject's history nor that of
	 * the monitor itself changes.
	 */
	for (; history != NULL && part.from_ms < period.to_ms; part.from_ms = part.to_ms) {
		uint32_t running_share;

		while (start_of(history, next) <= part.from_ms)
			next++;
		while (start_of(monitor, next_monitor) <= part.from_ms)
			next_monitor++;
		part.to_ms = num_min(start_of(history, next), start_of(monitor, next_monitor));
		part.to_ms = num_min(part.to_ms, period.to_ms);
		/* Before its first segment, the monitor counts as running. */
		running_share = next_monitor == 0 ? FULL_SHARE
						  : monitor->segments[next_monitor - 1].up_share;
		if (next > 0) /* otherwise the subject's history begins later */
			add_part(&builder, &history->segments[next - 1], part,
				 (double)running_share / FULL_SHARE);
	}
	/* A cell that the monitor has mostly missed is not shown as up. */
	for (size_t i = 0; i < TIMELINE_CELLS; i++)
		if (builder.sum.cells[i] == HEALTH_UP &&
		    builder.gap_ms[i] > (double)builder.cell_ms / 2)
			builder.sum.cells[i] = HEALTH_UNKNOWN;
	return builder.sum;
}

uint64_t timeline_flapping_up_ms(const struct timeline *t, const char *name, enum subject_type type,
				 uint64_t from_ms, uint64_t to_ms)
{
	const struct history *h = find(t, span_str(name), type);
	double up_ms = 0;

	for (size_t i = 0; h != NULL && i < h->count; i++) {
		const struct segment *s = &h->segments[i];
		uint64_t start_ms = start_of(h, i), end_ms = start_of(h, i + 1);
		/* A flapping subject is degraded while it is up. */
		bool is_pause = s->health == HEALTH_DEGRADED && s->up_share == FULL_SHARE;
		bool is_merged_inside = s->down_share > 0 && end_ms <= to_ms;

		if (start_ms >= from_ms && start_ms < to_ms && (is_pause || is_merged_inside))
			up_ms += (double)(num_min(end_ms, to_ms) - start_ms) * s->up_share /
				 FULL_SHARE;
	}
	return (uint64_t)up_ms;
}

/* --- Saving and restoring. */

static struct span encode(struct buf *line, const char *type, struct span name,
			  const struct history *h)
{
	buf_reset(line);
	buf_addf(line, "%s\t%.*s", type, (int)name.len, name.data);
	for (size_t i = 0; i < h->count; i++)
		buf_addf(line, "\t%" PRIu64 " %s %" PRIu32 " %" PRIu32, start_of(h, i),
			 health_names[h->segments[i].health], h->segments[i].up_share,
			 h->segments[i].down_share);
	return buf_span(line);
}

void timeline_save(const struct timeline *t, timeline_line_fn *each, void *arg)
{
	struct buf line = BUF_INIT(LIMIT_BLOCK_BYTES);

	if (t->monitor.count > 0)
		each(arg, encode(&line, "-", SPAN_LITERAL("-"), &t->monitor));
	for (const struct tree_node *n = tree_first(&t->rows); n != NULL; n = tree_next(n))
		each(arg, encode(&line, subject_type_names[tree_key(n).data[0] - 'a'],
				 span_from(tree_key(n), 1), n->value));
	buf_release(&line);
}

static bool parse_segment(struct span text, struct segment *out)
{
	struct span start, health, up;
	uint64_t start_ms, up_share, down_share;

	if (!span_cut(&text, ' ', &start) || !span_cut(&text, ' ', &health) ||
	    !span_cut(&text, ' ', &up) || num_parse(start, 0, UINT64_MAX, &start_ms) < 0 ||
	    num_parse(up, 0, FULL_SHARE, &up_share) < 0 ||
	    num_parse(text, 0, FULL_SHARE, &down_share) < 0)
		return false;
	*out = segment_of(start_ms, health_parse(health));
	out->up_share = (uint32_t)up_share;
	out->down_share = (uint32_t)down_share;
	return true;
}

/* Return the history that the first two fields of a saved line name, or NULL if invalid. */
static struct history *find_saved(struct timeline *t, struct span type, struct span name)
{
	if (span_equal(type, SPAN_LITERAL("-")))
		return &t->monitor;
	for (int i = 0; i < SUBJECT_TYPES; i++)
		if (span_equal(type, span_str(subject_type_names[i])) &&
		    heartbeat_name_is_valid(name))
			return find_or_add(t, name, (enum subject_type)i);
	return NULL;
}

bool timeline_restore(struct timeline *t, struct span line)
{
	struct segment segments[TIMELINE_SEGMENTS_MAX];
	struct span type, name, field;
	struct history *history;
	size_t count = 0;

	if (!span_cut(&line, '\t', &type) || !span_cut(&line, '\t', &name))
		return false;
	while (span_cut(&line, '\t', &field)) {
		if (count == TIMELINE_SEGMENTS_MAX || !parse_segment(field, &segments[count]))
			return false;
		count++;
	}
	if (count == 0)
		return false;
	history = find_saved(t, type, name);
	if (history == NULL)
		return false;
	history->count = 0; /* discard the previous history */
	for (size_t i = 0; i < count; i++)
		append(t, history, segments[i]);
	return true;
}

/* --- Lifecycle. */

struct timeline *timeline_new(void)
{
	return mem_zalloc(1, sizeof(struct timeline));
}

void timeline_free(struct timeline *t)
{
	if (t == NULL)
		return;
	while (t->rows.count > 0)
		remove_row(t, tree_first(&t->rows));
	mem_free(t->monitor.segments);
	mem_free(t);
}
