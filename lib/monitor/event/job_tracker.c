/*
 * Each report changes what is known of a job, and with it the line that is kept.
 */
#include "monitor/event/job_tracker.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/printable.h"
#include "collections/map.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	LINE_BYTES = 1024,
	ESCAPED_BYTES = 4 * HEARTBEAT_OUTPUT_BYTES /* each byte may become \xNN */
};

struct job_tracker {
	struct job_tracker_config config;
	struct map names; /* to the place in entries */
	struct job_entry **entries;
	size_t cap;
};

/* How far the clock of the file, that of the world, is ahead of the loop's. */
static uint64_t wall_offset_ms(void)
{
	return clock_wall_ms() - clock_now_ms();
}

static uint64_t keep(const struct job_entry *e)
{
	const struct job_tracker_config *c = &e->owner->config;
	struct buf line = BUF_INIT(LINE_BYTES);
	uint64_t position = 0;

	job_write(&e->job, span_str(e->name), wall_offset_ms(), &line);
	assert(buf_error(&line) == 0); /* names are short */
	if (c->keep != NULL)
		position = c->keep(c->arg, buf_span(&line));
	buf_release(&line);
	return position;
}

/* The output is escaped here, because logs, pipes and hooks all carry it to terminals. */
static void report_change(struct job_entry *e, uint64_t run, struct span output)
{
	char escaped[ESCAPED_BYTES];

	e->run = run;
	e->changed_ms = clock_wall_ms();
	e->output = span_of(escaped, printable_copy(escaped, sizeof(escaped), &output, true));
	e->owner->config.on_change(e->owner->config.arg, e);
	e->output = (struct span){ .len = 0 };
}

static void on_due(void *arg)
{
	struct job_entry *e = arg;

	if (job_tick(&e->job, loop_now_ms(e->owner->config.loop))) {
		report_change(e, e->job.run, (struct span){ .len = 0 });
		(void)keep(e); /* nobody waits for it */
	}
	loop_timer_set(e->timer, e->job.due_ms);
}

/* NULL: there are too many. */
static struct job_entry *find(struct job_tracker *j, struct span name)
{
	size_t count = j->names.count;
	uint64_t *index = map_find(&j->names, name);
	struct job_entry *e;

	if (index != NULL)
		return j->entries[*index];
	if (count == LIMIT_HEARTBEAT_JOBS)
		return NULL;
	if (count == j->cap) {
		j->cap = j->cap == 0 ? 16 : 2 * j->cap;
		j->entries = mem_resize(j->entries, j->cap, sizeof(j->entries[0]));
	}
	e = mem_zalloc(1, sizeof(*e));
	e->owner = j;
	e->job.due_ms = UINT64_MAX;
	memcpy(e->name, name.data, name.len);
	e->timer = loop_timer_new(j->config.loop, on_due, e);
	j->entries[count] = e;
	(void)map_add(&j->names, name, count); /* it was not there */
	return e;
}

bool job_tracker_add_report(struct job_tracker *j, const struct heartbeat *h,
			    uint64_t *position_out)
{
	struct job_entry *e = find(j, h->name);
	uint64_t now_ms = clock_now_ms(), ago_ms = h->sent_us / 1000;
	struct job_run run = { .run = h->incarnation,
			       .every_ms = (uint64_t)h->every_s * 1000,
			       .grace_ms = (uint64_t)h->grace_s * 1000 };
	bool is_changed;

	if (e == NULL) {
		log_error("%d jobs are watched, and no more", LIMIT_HEARTBEAT_JOBS);
		return false;
	}
	if (h->type == HEARTBEAT_JOB_END)
		ago_ms += (uint64_t)h->ran_s * 1000;
	run.began_ms = ago_ms < now_ms ? now_ms - ago_ms : 0;
	is_changed = h->type == HEARTBEAT_JOB_BEGIN ? job_begin(&e->job, &run)
						    : job_end(&e->job, &run, h->status);
	loop_timer_set(e->timer, e->job.due_ms);
	if (is_changed)
		report_change(e, run.run, h->output);
	*position_out = keep(e);
	return true;
}

bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position)
{
	return j->config.is_kept == NULL || j->config.is_kept(j->config.arg, position);
}

bool job_tracker_restore(struct job_tracker *j, struct span line)
{
	struct span name;
	struct job_entry *e = NULL;
	struct job_state job;

	if (job_read(&job, &name, wall_offset_ms(), line) && heartbeat_name_is_valid(name))
		e = find(j, name);
	if (e == NULL)
		return false;
	e->job = job;
	e->changed_ms = clock_wall_ms();
	loop_timer_set(e->timer, job.due_ms);
	return true;
}

void job_tracker_save_all(const struct job_tracker *j)
{
	for (size_t i = 0; i < j->names.count; i++)
		(void)keep(j->entries[i]); /* nobody waits for it */
}

struct job_tracker *job_tracker_new(const struct job_tracker_config *config)
{
	struct job_tracker *j = mem_zalloc(1, sizeof(*j));

	j->config = *config;
	map_init(&j->names, 0); /* names are those of known senders */
	return j;
}

void job_tracker_free(struct job_tracker *j)
{
	if (j == NULL)
		return;
	for (size_t i = 0; i < j->names.count; i++) {
		loop_timer_free(j->entries[i]->timer);
		mem_free(j->entries[i]);
	}
	mem_free(j->entries);
	map_release(&j->names);
	mem_free(j);
}
