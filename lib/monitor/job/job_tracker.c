/*
 * Keeps a core/detect/job state and a timer for each job, and stores the state after every report.
 */
#include "monitor/job/job_tracker.h"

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

struct job_entry {
	struct job_state job;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct job_tracker *owner;
	struct loop_timer *timer;
};

struct job_tracker {
	struct loop *loop;
	struct subject_table *subjects;
	struct job_storage storage; /* all NULL if nothing is stored */
	struct map names; /* job name -> index in entries */
	struct job_entry **entries;
	size_t cap;
};

/* Return how far the wall clock, which stored lines use, is ahead of the loop's clock. */
static uint64_t wall_offset_ms(void)
{
	return clock_wall_ms() - clock_now_ms();
}

static uint64_t save(const struct job_entry *e)
{
	const struct job_storage *c = &e->owner->storage;
	struct buf line = BUF_INIT(LINE_BYTES);
	uint64_t position = 0;

	job_write(&e->job, span_str(e->name), wall_offset_ms(), &line);
	assert(buf_error(&line) == 0); /* names are short enough */
	if (c->save != NULL)
		position = c->save(c->arg, buf_span(&line));
	buf_release(&line);
	return position;
}

/* The output is escaped here, because logs, pipes and hooks all carry it to terminals. */
static void report_change(const struct job_entry *e, uint64_t run, struct span output)
{
	char escaped[ESCAPED_BYTES];
	size_t size = printable_copy(escaped, sizeof(escaped), &output, true);
	struct event change = {
		.name = e->name,
		.state = e->job.state,
		.previous = e->job.previous,
		.cause = event_cause_from_peer(e->job.cause, e->job.status),
		.output = span_of(escaped, size),
		.blame = e->job.cause == PEER_EXIT && e->job.status != 0 ? "process" : "-",
		.incarnation = run, /* if runs overlap, this is not always the latest */
		.type = SUBJECT_JOB,
	};

	subject_table_update(e->owner->subjects, &change);
}

static void on_due(void *arg)
{
	struct job_entry *e = arg;

	if (job_tick(&e->job, loop_now_ms(e->owner->loop))) {
		report_change(e, e->job.run, (struct span){ .len = 0 });
		(void)save(e); /* the position is not needed */
	}
	loop_timer_set(e->timer, e->job.due_ms);
}

/* Find or create the entry of a job. Return NULL if the tracker is full. */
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
	e->timer = loop_timer_new(j->loop, on_due, e);
	j->entries[count] = e;
	(void)map_add(&j->names, name, count); /* the name is new */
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
		log_error("cannot track another job: the limit is %d", LIMIT_HEARTBEAT_JOBS);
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
	*position_out = save(e);
	return true;
}

bool job_tracker_add_ping(struct job_tracker *j, const struct job_ping *ping,
			  uint64_t *position_out)
{
	(void)j;
	(void)ping;
	*position_out = 0;
	return false; /* no job is declared */
}

void job_tracker_subscribe(struct job_tracker *j, loop_fn *on_durable, void *arg)
{
	(void)j;
	(void)on_durable;
	(void)arg;
}

bool job_tracker_details(const struct job_tracker *j, struct span name, struct job_details *out)
{
	*out = (struct job_details){ .schedule = "", .last_status = -1 };
	return map_find(&j->names, name) != NULL;
}

bool job_tracker_is_durable(const struct job_tracker *j, uint64_t position)
{
	return j->storage.is_durable == NULL || j->storage.is_durable(j->storage.arg, position);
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
	loop_timer_set(e->timer, job.due_ms);
	return true;
}

void job_tracker_save_all(const struct job_tracker *j)
{
	for (size_t i = 0; i < j->names.count; i++)
		(void)save(j->entries[i]); /* the position is not needed */
}

void job_tracker_set_storage(struct job_tracker *j, const struct job_storage *storage)
{
	j->storage = *storage;
}

struct job_tracker *job_tracker_new(struct loop *loop, struct subject_table *subjects)
{
	struct job_tracker *j = mem_zalloc(1, sizeof(*j));

	j->loop = loop;
	j->subjects = subjects;
	map_init(&j->names, 0); /* no seed: the names are authenticated */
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
