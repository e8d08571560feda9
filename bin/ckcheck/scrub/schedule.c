/*
 * Orders the files for `ckcheck scrub`, and decides how many of them the run's budget (a limit on
 * bytes or time) allows it to read. The files are read in three groups:
 *
 * 1. Rechecks: files that were not OK in an earlier run. They come first, so that a file that has
 *    been fixed does not stay marked. They may use at most half of the budget, which guarantees
 *    progress on the other files. They include files that may have failed by another line.
 * 2. Old files: all files in neither of the other groups, the least recently verified first. Those
 *    that were never verified lead, in random order, so that every file is eventually read even if
 *    the record of verifications keeps getting lost.
 * 3. Arrivals ("new files" in the manual): unverified files whose ctime is later than the oldest
 *    verification of any old file. The ctime is used because the birth time would miss a file that
 *    is rewritten in place.
 *
 * Arrivals must never keep the old files from being reread. With a size budget, they get a separate
 * budget of the same size. With a time budget, they get the second half of the time that the
 * rechecks leave. An arrival that no run reaches becomes an old file once all old files have been
 * verified again.
 *
 * The queue holds the three groups in this order. s->unit is the unit of the budget: UNIT_BYTES,
 * UNIT_MS, or UNIT_NONE if there is no budget. A "place" is the sort key of a file in the queue.
 */
#include "bin/ckcheck/scrub/schedule.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/splitmix.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/random.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"

#include "base/banned.h"

enum {
	SHARE_WHOLE = 100000
};

/* Parse a percentage, duration or size into *out. Return its unit, or UNIT_NONE if invalid. */
static enum budget_unit parse_budget(const char *text, uint64_t *out)
{
	struct span s = span_str(text);
	bool has_unit = s.len > 0 && (s.data[s.len - 1] < '0' || s.data[s.len - 1] > '9');

	if (span_ends(s, SPAN_LITERAL("%")))
		return num_parse_decimal(span_of(s.data, s.len - 1), 1, SHARE_WHOLE, out) == 0
			       ? UNIT_SHARE
			       : UNIT_NONE;
	if (has_unit && num_parse_duration(s, 1, UINT64_MAX / 2, out) == 0)
		return UNIT_MS;
	return has_unit && num_parse_size(s, 1, UINT64_MAX / 2, out) == 0 ? UNIT_BYTES : UNIT_NONE;
}

const char *scrub_validate_budget(const char *text)
{
	uint64_t ignored;

	return parse_budget(text, &ignored) == UNIT_NONE
		       ? "must be a percentage, size or duration, such as 5%, 20G or 2h"
		       : NULL;
}

static void set_budget(struct scrub *s)
{
	if (s->config->budget != NULL)
		s->unit = parse_budget(s->config->budget, &s->budget);
	if (s->unit != UNIT_SHARE)
		return;
	s->unit = s->budget == SHARE_WHOLE ? UNIT_NONE : UNIT_BYTES;
	s->budget = (uint64_t)((double)s->bytes * (double)s->budget / SHARE_WHOLE);
	if (s->budget == 0) /* for example, all files are empty */
		s->budget = 1;
}

/* Return whether a file exists. Other errors are reported when the file is read. */
static bool survey_file(struct scrub *s, struct subtree_cursor *cursor, size_t index,
			struct stat *st)
{
	struct subtree_file file;
	int r = line_birth_examine(&s->lines, cursor, index, &file);

	if (r < 0) {
		*st = (struct stat){ .st_nlink = 0 };
		return !subtree_is_missing(cursor->tree, r);
	}
	*st = file.st;
	s->files[index].size = (uint64_t)st->st_size;
	s->files[index].ctime_s = (uint32_t)st->st_ctim.tv_sec;
	return true;
}

static void mark_missing(struct scrub *s, size_t index)
{
	s->files[index].finding = FINDING_MISSING;
	do {
		line_verdict_set_missing(&s->lines, &s->lines.items[index]);
		index = s->lines.items[index].next;
	} while (index != 0);
}

/*
 * Times have a resolution of one second. If a file was verified in the current second, move all
 * times back by one, so that the files of this run will still be the most recent ones.
 */
static void make_room_in_time(struct manifest_edit *edit)
{
	const uint64_t now_s = clock_wall_ms() / 1000;
	bool is_tied = false;

	for (size_t i = 0; i < edit->count && !is_tied; i++)
		is_tied = edit->items[i].verified_s == now_s;
	for (size_t i = 0; i < edit->count && is_tied; i++)
		if (edit->items[i].verified_s > 1)
			edit->items[i].verified_s--;
}

struct place {
	uint32_t group, time, shuffle, line;
};

enum {
	GROUP_FAILED,
	GROUP_CHANGED,
	GROUP_OLD,
	GROUP_UNVERIFIED /* after group_unverified, only the arrivals */
};

/*
 * Return whether a file of a tree that is only scrubbed may have failed by a line that has since
 * been renamed or converted, so that this run drops the failure.
 */
static bool may_have_failed(const struct scrub *s, size_t index)
{
	const uint64_t size = s->files[index].size;

	return s->lines.history.updated_s == 0 && !s->lines.items[index].has_record &&
	       map_find(&s->lines.stray_sizes, span_of(&size, sizeof(size))) != NULL;
}

/*
 * Return the sort key of a file for the queue: its group, and a time that orders it within the
 * group. For a file that was OK, that is when it was last verified.
 */
static struct place place_of(const struct scrub *s, size_t index)
{
	const struct manifest_edit_line *line = &s->lines.items[index];
	enum file_condition condition = line_verdict_worst(&s->lines, line)->condition;
	struct place p = { .group = GROUP_OLD, .time = line->verified_s, .line = (uint32_t)index };

	if (may_have_failed(s, index)) /* it leads, because a known failure is reported unread */
		return (struct place){ .group = GROUP_FAILED, .line = (uint32_t)index };
	if (condition != CONDITION_GOOD) {
		/*
		 * A recheck. The most recently changed file is the most likely to have been fixed,
		 * so invert the ctime to sort it first.
		 */
		p.group = line_verdict_is_failure(condition) ? GROUP_FAILED : GROUP_CHANGED;
		p.time = ~s->files[index].ctime_s;
		return p;
	}
	/*
	 * Use the latest verification among the file's lines. A line whose algorithm is unavailable
	 * is never verified, and must not keep the file at the head of the queue.
	 */
	for (size_t i = line->next; i != 0; i = s->lines.items[i].next)
		if (s->lines.items[i].verified_s > p.time)
			p.time = s->lines.items[i].verified_s;
	if (p.time == 0)
		p.group = GROUP_UNVERIFIED;
	return p;
}

static int compare_places(const void *a, const void *b)
{
	const struct place *x = a, *y = b;

	if (x->group != y->group)
		return x->group < y->group ? -1 : 1;
	if (x->time != y->time)
		return x->time < y->time ? -1 : 1;
	if (x->shuffle != y->shuffle)
		return x->shuffle < y->shuffle ? -1 : 1;
	return x->line < y->line ? -1 : x->line > y->line;
}

/*
 * Append the sort key ("place") of a file to `places`. Hard links to one file share a place, which
 * `inodes` finds. The most urgent name holds it, and the others are chained to that name through
 * next_name, which is a line index plus 1.
 */
static void add_place(struct scrub *s, struct place *places, struct map *inodes, size_t index,
		      const struct stat *st)
{
	const uint64_t key[] = { st->st_dev, st->st_ino };
	const struct place own = place_of(s, index);
	struct place *shared;

	/* A file with one name, or the first name of its inode, gets a new place. */
	if (st->st_nlink < 2 || map_add(inodes, span_of(key, sizeof(key)), s->queue_count)) {
		s->bytes += s->files[index].size;
		places[s->queue_count++] = own;
		return;
	}
	shared = &places[*map_find(inodes, span_of(key, sizeof(key)))];
	if (compare_places(&own, shared) < 0) { /* this name becomes the head of the chain */
		s->files[index].next_name = shared->line + 1;
		*shared = own;
	} else { /* insert it after the head */
		s->files[index].next_name = s->files[shared->line].next_name;
		s->files[shared->line].next_name = own.line + 1;
	}
}

/* Return the time after which an unverified file is an arrival, or UINT64_MAX if none is. */
static uint64_t find_arrival_time(const struct scrub *s, const struct place *places)
{
	const uint64_t created_s = s->lines.history.created_s;
	uint64_t oldest_s = UINT64_MAX;

	for (size_t i = 0; i < s->queue_count; i++)
		if (places[i].group == GROUP_OLD)
			oldest_s = num_min(oldest_s, places[i].time);
	/* make_room_in_time can backdate a verification to before the state was created. */
	return created_s <= clock_wall_ms() / 1000 ? num_max(oldest_s, created_s) : oldest_s;
}

/*
 * Put the files that were never verified into random order, and move all but the recent arrivals to
 * the group of old files. Without a budget, all files are read, so there is no shuffling and no
 * group of arrivals.
 */
static void group_unverified(const struct scrub *s, struct place *places)
{
	const bool has_budget = s->unit != UNIT_NONE;
	/* An unverified file is an arrival if its ctime is later than this. */
	const uint64_t arrival_s = has_budget ? find_arrival_time(s, places) : UINT64_MAX;
	uint64_t seed;

	random_fill(&seed, sizeof(seed));
	for (size_t i = 0; i < s->queue_count; i++) {
		if (places[i].group != GROUP_UNVERIFIED)
			continue;
		if (has_budget)
			places[i].shuffle = (uint32_t)splitmix_next(&seed);
		if (s->files[places[i].line].ctime_s <= arrival_s)
			places[i].group = GROUP_OLD;
	}
}

void schedule_build(struct scrub *s)
{
	struct place *places = mem_zalloc(s->lines.count, sizeof(*places));
	struct subtree_cursor cursor;
	struct map inodes;
	struct stat st;

	map_init(&inodes, 0);
	subtree_cursor_init(&cursor, &s->lines.tree);
	if (s->config->budget != NULL)
		/* Ensure that this run's verifications will sort after all earlier ones. */
		make_room_in_time(&s->lines);
	for (size_t i = 0; i < s->lines.count; i++) {
		if (!s->files[i].is_selected || s->lines.items[i].is_symlink)
			continue;
		if (survey_file(s, &cursor, i, &st))
			add_place(s, places, &inodes, i, &st);
		else
			mark_missing(s, i);
	}
	map_release(&inodes);
	subtree_cursor_release(&cursor);
	set_budget(s);
	group_unverified(s, places);
	if (s->queue_count > 0)
		qsort(places, s->queue_count, sizeof(*places), compare_places);
	s->queue = mem_zalloc(s->queue_count, sizeof(*s->queue));
	for (size_t i = 0; i < s->queue_count; i++) {
		s->queue[i] = places[i].line;
		/* The groups before GROUP_OLD are rechecks; the unverified are arrivals. */
		s->recheck_count += places[i].group < GROUP_OLD ? 1 : 0;
		s->arrival_count += places[i].group == GROUP_UNVERIFIED ? 1 : 0;
	}
	mem_free(places);
}

uint64_t schedule_estimate(const struct scrub *s)
{
	struct schedule_cursor cursor = { 0 };
	uint64_t bytes = 0;
	size_t index;

	while (s->unit != UNIT_MS && schedule_pick(s, &cursor, &index))
		bytes += s->files[index].size;
	return bytes;
}

/* Return how much of a budget is used once `bytes` have been charged to it. */
static uint64_t spent_of(const struct scrub *s, uint64_t bytes)
{
	return s->unit == UNIT_MS ? clock_now_ms() - s->start_ms : bytes;
}

/*
 * Return whether the budget allows reading the file at c->position in the queue, as a recheck or an
 * old file. Once the rechecks have used their half of the budget, this first advances the position
 * past the remaining rechecks.
 */
static bool allows_old(const struct scrub *s, struct schedule_cursor *c)
{
	const uint64_t spent = spent_of(s, c->bytes);

	if (s->unit == UNIT_NONE)
		return c->position < s->queue_count; /* there is no budget */
	/* The first recheck is always read; the others only within half of the budget. */
	if (c->position > 0 && c->position < s->recheck_count && spent >= (s->budget + 1) / 2)
		c->position = s->recheck_count;
	if (c->position == s->queue_count - s->arrival_count)
		return false; /* only arrivals are left */
	/* This is a recheck, or the first old file, which is always read so as to make progress. */
	if (c->position <= s->recheck_count) {
		c->recheck_spent = spent; /* all that has been spent so far went to rechecks */
		return true;
	}
	/* If arrivals are waiting, old files get only half of the time that the rechecks left. */
	if (s->unit == UNIT_MS && c->arrivals < s->arrival_count)
		return spent < (c->recheck_spent + s->budget) / 2;
	return spent < s->budget;
}

bool schedule_pick(const struct scrub *s, struct schedule_cursor *cursor, size_t *index_out)
{
	if (allows_old(s, cursor)) {
		*index_out = s->queue[cursor->position++];
		cursor->bytes += s->files[*index_out].size;
		return true;
	}
	if (cursor->arrivals == s->arrival_count)
		return false; /* all arrivals have been picked */
	if (spent_of(s, cursor->arrival_bytes) >= s->budget)
		return false;
	/* Pick the next arrival. They are at the end of the queue. */
	*index_out = s->queue[s->queue_count - s->arrival_count + cursor->arrivals++];
	cursor->arrival_bytes += s->files[*index_out].size;
	return true;
}
