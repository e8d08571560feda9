/*
 * A run is what one process sent to one monitor without a gap that is somebody else's. What lies
 * between two runs is not measured.
 */
#include "beats.h"

#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/playback.h"

#include "base/banned.h"

enum {
	BLOCK = 4096,
	SHOW_EVERY = 1 << 20, /* heartbeats */
	SHOW_AFTER_MS = 1000
};

struct run {
	struct arrival *arrivals;
	size_t count, cap;
};

struct beats {
	/* Of a model. */
	struct arrivals_model model;
	uint64_t seed, count; /* count 0: they are from a recording */
	/* Of a recording. */
	struct run *runs;
	size_t run_count, run_cap;
	size_t *current; /* the run of each sender, or NONE */
	size_t sender_count, sender_cap;
	size_t total;
};

static const size_t none = SIZE_MAX;

struct beats *beats_of_model(const struct arrivals_model *model, uint64_t seed, uint64_t count)
{
	struct beats *b = mem_zalloc(1, sizeof(*b));

	b->model = *model;
	b->seed = seed;
	b->count = count;
	return b;
}

void beats_free(struct beats *b)
{
	if (b == NULL)
		return;
	for (size_t i = 0; i < b->run_count; i++)
		mem_free(b->runs[i].arrivals);
	mem_free(b->runs);
	mem_free(b->current);
	mem_free(b);
}

/* --- Loading. */

static void on_start(void *arg, uint64_t detect_us, uint64_t wall_us)
{
	struct beats *b = arg;

	(void)detect_us; /* detectors have settings of their own */
	(void)wall_us;
	for (size_t i = 0; i < b->sender_count; i++)
		b->current[i] = none;
}

static size_t new_run(struct beats *b)
{
	b->runs = mem_room(b->runs, b->run_count, &b->run_cap, sizeof(b->runs[0]));
	b->runs[b->run_count] = (struct run){ .arrivals = NULL };
	return b->run_count++;
}

static void add_beat(struct beats *b, size_t *current, const struct input *in)
{
	struct run *r;

	if (b->total == BEATS_MAX)
		return;
	if (*current == none)
		*current = new_run(b);
	r = &b->runs[*current];
	r->arrivals = mem_room(r->arrivals, r->count, &r->cap, sizeof(r->arrivals[0]));
	r->arrivals[r->count++] = (struct arrival){
		.beat = { .number = in->a, .sent_us = in->b, .interval_us = (uint32_t)in->c },
		.at_us = in->at_us
	};
	b->total++;
}

/* Beats that waited while the monitor stood still came earlier than it knows. */
static void leave_out(struct run *r, uint64_t since_us)
{
	while (r->count > 0 && r->arrivals[r->count - 1].at_us >= since_us)
		r->count--;
}

static void on_input(void *arg, size_t sender, struct span name, const struct input *in)
{
	struct beats *b = arg;
	size_t *current;

	(void)name; /* all senders count alike */
	b->current = mem_room(b->current, sender, &b->sender_cap, sizeof(b->current[0]));
	if (sender == b->sender_count)
		b->current[b->sender_count++] = none;
	current = &b->current[sender];
	switch (in->kind) {
	case INPUT_BEAT:
		add_beat(b, current, in);
		break;
	case INPUT_STALL:
		if (*current != none)
			leave_out(&b->runs[*current], in->at_us - in->a);
		*current = none;
		break;
	case INPUT_START:
	case INPUT_LEAVE:
	case INPUT_EXIT:
	case INPUT_HUNG:
		*current = none;
		break;
	case INPUT_ANSWER:
	case INPUT_MISSED:
	case INPUT_LINK_END:
	case INPUT_REFUSED:
	case INPUT_LOOK:
	case INPUT_VERDICT:
	case INPUT_KNOWN:
		break;
	}
}

enum exit_code beats_load(struct beats **out, const char *path)
{
	struct beats *b = mem_zalloc(1, sizeof(*b));
	struct playback calls = { .on_start = on_start, .on_input = on_input, .arg = b };
	enum exit_code code = playback_read(path, &calls);

	if (code == EXIT_YES && b->total == 0) {
		log_error("%s: there are no heartbeats in it", path);
		code = EXIT_MALFORMED;
	}
	if (b->total == BEATS_MAX)
		log_warning("%s: only the first %d heartbeats count", path, BEATS_MAX);
	*out = b;
	return code;
}

/* --- Measuring. */

double beats_interval(const struct beats *b)
{
	if (b->count > 0)
		return b->model.interval;
	return b->run_count == 0 ? 0 : b->runs[0].arrivals[0].beat.interval_us / 1e6;
}

/* For who waits at a terminal for more than a second. */
static void show_progress(const struct beats *b, uint64_t left, uint64_t start_ms)
{
	if (left % SHOW_EVERY < BLOCK && isatty(STDERR_FILENO) &&
	    clock_now_ms() - start_ms > SHOW_AFTER_MS)
		log_progress("%u %% of the heartbeats measured",
			     (unsigned)(100 - 100 * left / b->count));
}

static void measure_model(const struct beats *b, struct quality *const *all, size_t count)
{
	struct arrival *block = mem_alloc(BLOCK * sizeof(block[0]));
	uint64_t start_ms = clock_now_ms();
	struct arrivals arrivals;

	arrivals_init(&arrivals, &b->model, b->seed);
	arrivals_next(&arrivals, block, CANDIDATE_GAPS);
	for (size_t i = 0; i < count; i++)
		quality_learn(all[i], block, CANDIDATE_GAPS);
	for (uint64_t left = b->count, size; left > 0; left -= size) {
		size = left < BLOCK ? left : BLOCK;
		arrivals_next(&arrivals, block, size);
		for (size_t i = 0; i < count; i++)
			quality_add(all[i], block, size);
		show_progress(b, left, start_ms);
	}
	log_progress_end();
	mem_free(block);
}

void beats_measure(const struct beats *b, struct quality *const *all, size_t count)
{
	if (b->count > 0)
		measure_model(b, all, count);
	for (size_t i = 0; i < b->run_count; i++)
		for (size_t j = 0; j < count; j++) {
			quality_restart(all[j]);
			quality_add(all[j], b->runs[i].arrivals, b->runs[i].count);
		}
}
