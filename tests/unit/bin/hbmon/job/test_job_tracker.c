/*
 * Tests that jobs keep their state when a monitor is replaced by one with another name.
 */
#include "bin/hbmon/job/job_tracker.h"

#include <stdio.h>

#include "bin/hbmon/job/job_store.h"
#include "os/clock.h"
#include "unit/sections.h"
#include "unit/unit.h"

enum {
	REPLACEMENTS = 20,
	DAY_MS = 24 * 3600000
};

static const char weekly[] = "[job backup]\nevery = 7d\n";

struct fixture {
	struct unit_dir directory;
	unsigned generation;
	const char *observers; /* NULL for a monitor that runs alone */
	struct loop *loop;
	struct event_queue *events;
	struct subject_table *subjects;
	struct shared_state *shared;
	struct probe_runner *runner;
	struct config_sections *sections;
	struct job_tracker *tracker;
};

static void stop_if_idle(void *arg)
{
	struct fixture *f = arg;

	if (shared_state_is_idle(f->shared))
		loop_stop(f->loop);
}

/* Open the state directory under a new name. The names are in no particular order. */
static void open_state(struct fixture *f)
{
	char name[16];
	struct shared_state_config config = { .name = name, .directory = f->directory.path };

	(void)snprintf(name, sizeof(name), "mon%03u", ++f->generation * 37 % 101);
	config.observers = f->observers;
	config.loop = f->loop = loop_new();
	assert_int_equal(shared_state_open(&f->shared, &config, NULL), 0);
	shared_state_subscribe(f->shared, SHARED_JOB,
			       &(struct shared_subscriber){ .on_durable = stop_if_idle, .arg = f });
}

static void flush(struct fixture *f)
{
	while (!shared_state_is_idle(f->shared))
		(void)loop_run(f->loop);
	assert_false(shared_state_has_failed(f->shared));
}

static void close_state(struct fixture *f)
{
	flush(f);
	shared_state_free(f->shared);
	loop_free(f->loop);
}

static void start(struct fixture *f, const char *config)
{
	static const struct config_section_type *const types[] = { &job_section, NULL };

	open_state(f);
	f->events = event_queue_new(f->loop);
	f->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = f->loop, .events = f->events });
	f->runner = probe_runner_new(f->loop);
	f->tracker = job_tracker_new(&(struct job_tracker_config){ f->loop, f->subjects, f->shared,
								   .runner = f->runner });
	assert_int_equal(sections_parse(&f->sections, types, span_str(config), NULL), 0);
	assert_int_equal(job_tracker_prepare(f->tracker, f->sections, NULL), 0);
	job_tracker_adopt(f->tracker, 60000);
}

static void stop(struct fixture *f)
{
	flush(f);
	event_queue_free(f->events);
	job_tracker_free(f->tracker);
	probe_runner_free(f->runner);
	subject_table_free(f->subjects);
	config_sections_free(f->sections);
	close_state(f);
}

static void tear_down(struct fixture *f)
{
	struct unit_dir shared;

	stop(f);
	assert_true(snprintf(shared.path, sizeof(shared.path), "%s/shared", f->directory.path) <
		    (int)sizeof(shared.path));
	unit_dir_remove(&shared);
	unit_dir_remove(&f->directory);
}

static struct job_details details_of(const struct fixture *f, const char *name)
{
	struct job_details details;

	assert_true(job_tracker_details(f->tracker, span_str(name), &details));
	return details;
}

static void write_record(struct fixture *f, const char *name, struct job_record *r)
{
	(void)job_store_write_own(f->shared, &(struct job_store_query){ .name = span_str(name) },
				  r);
}

/* Make the running monitor's declaration of backup a day older. */
static void backdate(struct fixture *f)
{
	struct job_record r;

	job_store_read_own(f->shared, SPAN_LITERAL("backup"), &r);
	r.declared_ms -= DAY_MS;
	write_record(f, "backup", &r);
}

static void test_job_tracker__replacements_keep_the_due_time(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };
	uint64_t due_ms;

	(void)state;
	start(&f, weekly);
	backdate(&f);
	due_ms = details_of(&f, "backup").next_due_ms;
	for (int i = 0; i < REPLACEMENTS; i++) {
		stop(&f);
		start(&f, weekly);
		assert_int_equal(details_of(&f, "backup").next_due_ms, due_ms);
	}
	tear_down(&f);
}

static void test_job_tracker__a_job_that_is_declared_again_starts_a_new_period(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };
	uint64_t due_ms;

	(void)state;
	start(&f, weekly);
	backdate(&f);
	due_ms = details_of(&f, "backup").next_due_ms;
	stop(&f);
	start(&f, "");
	stop(&f);
	start(&f, weekly);
	assert_true(details_of(&f, "backup").next_due_ms > due_ms + DAY_MS / 2);
	tear_down(&f);
}

static void test_job_tracker__each_new_monitor_records_runs(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };
	struct job_ping ping = { .name = SPAN_LITERAL("backup"), .kind = JOB_PING_END };
	uint64_t position;

	(void)state;
	start(&f, weekly);
	for (ping.status = 1; ping.status <= REPLACEMENTS; ping.status++) {
		/* Runs that end in the same millisecond have no order. */
		for (uint64_t until_ms = clock_wall_ms() + 4; clock_wall_ms() < until_ms;)
			continue;
		assert_true(job_tracker_add_ping(f.tracker, &ping, &position));
		stop(&f);
		start(&f, weekly);
		assert_int_equal(details_of(&f, "backup").last_status, ping.status);
	}
	tear_down(&f);
}

/* Return a record with a full history and the longest output. Its last run has failed. */
static struct job_record full_record(void)
{
	static char output[JOB_RECORD_OUTPUT_BYTES];
	struct job_record r = { .output_run = JOB_RUNS_KEPT,
				.output = span_of(output, sizeof(output)),
				.host = SPAN_LITERAL("db1") };
	uint64_t base_ms = clock_wall_ms() - DAY_MS;

	for (uint64_t id = 1; id <= JOB_RUNS_KEPT; id++)
		job_history_merge(&r.history, &(struct job_run){ .id = id,
								 .start_ms = base_ms + id,
								 .phase_ms = base_ms + id,
								 .phase = JOB_ENDED,
								 .status = id == JOB_RUNS_KEPT });
	return r;
}

static void test_job_tracker__the_run_of_the_first_of_many_writers_is_inherited(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };

	(void)state;
	for (int i = 0; i < REPLACEMENTS; i++) {
		struct job_record r =
			i == 0 ? full_record() : (struct job_record){ .declaration = 0 };

		open_state(&f);
		write_record(&f, "backup", &r);
		close_state(&f);
	}
	start(&f, weekly);
	assert_int_equal(details_of(&f, "backup").last_status, 1);
	assert_span(job_store_host(f.shared, SPAN_LITERAL("backup"), JOB_RUNS_KEPT), "db1");
	tear_down(&f);
}

static void discard(void *arg, uint32_t link, struct span message)
{
	(void)arg;
	(void)link;
	(void)message;
}

static void stop_loop(void *arg)
{
	loop_stop(arg);
}

static void test_job_tracker__a_connected_run_waits_for_an_absent_monitor(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };
	struct job_store_query query = { .name = SPAN_LITERAL("backup"),
					 .now_ms = clock_wall_ms() };
	struct job_record r = { .history = { .count = 1,
					     .runs[0] = { .id = 1, .phase = JOB_ATTACHED } } };
	struct shared_entry entries[SHARED_MONITORS_MAX];
	bool is_first = false;

	(void)state;
	open_state(&f);
	write_record(&f, "backup", &r);
	close_state(&f);
	f.observers = "absent:7788";
	open_state(&f);
	shared_state_subscribe(f.shared, SHARED_JOB,
			       &(struct shared_subscriber){ .on_view = stop_loop, .arg = f.loop });
	shared_state_connect(f.shared, discard, NULL);
	while (!shared_state_view(f.shared).is_settled)
		(void)loop_run(f.loop);
	assert_true(job_store_inherit(f.shared, &query, &is_first));
	assert_false(job_store_inherit(f.shared, &query, &is_first));
	job_store_read_own(f.shared, query.name, &r);
	assert_int_equal(r.history.count, 0);
	assert_int_equal(shared_state_get(f.shared, SHARED_JOB, query.name, entries), 2);
	close_state(&f);
	f.observers = NULL;
	start(&f, weekly);
	assert_int_equal(details_of(&f, "backup").runs[0].run.phase, JOB_DETACHED);
	assert_int_equal(shared_state_get(f.shared, SHARED_JOB, query.name, entries), 1);
	tear_down(&f);
}

static size_t job_bytes(const struct fixture *f)
{
	return shared_state_sync(f->shared)->table.topics[SHARED_JOB].bytes;
}

static void test_job_tracker__former_monitors_take_no_room(void **state)
{
	struct fixture f = { .directory = unit_dir_make_fast() };
	struct job_record r = full_record();
	struct buf config = BUF_INIT(1 << 20);
	size_t job_count = unit_is_few() ? 100 : 1000, bytes;
	char name[32];

	(void)state;
	open_state(&f);
	for (size_t i = 0; i < job_count; i++) {
		(void)snprintf(name, sizeof(name), "job%zu", i);
		buf_addf(&config, "[job %s]\nevery = 7d\n", name);
		write_record(&f, name, &r);
	}
	bytes = job_bytes(&f);
	assert_true(bytes / job_count * 1000 * 4 <= 8 << 20); /* three monitors and a new one fit */
	close_state(&f);
	for (int i = 0; i < REPLACEMENTS; i++) {
		start(&f, config.data);
		assert_int_equal(job_bytes(&f), bytes);
		stop(&f);
	}
	open_state(&f);
	assert_int_equal(job_bytes(&f), bytes); /* the evictions are durable */
	close_state(&f);
	start(&f, config.data);
	assert_int_equal(details_of(&f, name).last_status, 1);
	assert_int_equal(job_store_output(f.shared, span_str(name), JOB_RUNS_KEPT).len,
			 r.output.len);
	buf_release(&config);
	tear_down(&f);
}
