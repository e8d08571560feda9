/*
 * Tests that the shared state of one monitor survives restarts, in a file of bounded size.
 */
#include "bin/hbmon/cluster/shared_state.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/clock.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

struct fixture {
	char directory[32], shared[48], file[64];
	struct loop *loop;
	struct shared_state *state;
};

static void stop_if_idle(void *arg)
{
	struct fixture *f = arg;

	if (shared_state_is_idle(f->state))
		loop_stop(f->loop);
}

static void open_state(struct fixture *f)
{
	struct shared_state_config config = { .name = "mon1", .directory = f->directory };

	fake_clock_start();
	config.loop = f->loop = loop_new();
	assert_int_equal(shared_state_open(&f->state, &config, NULL), 0);
	shared_state_subscribe(f->state, SHARED_JOB,
			       &(struct shared_subscriber){ .on_durable = stop_if_idle, .arg = f });
}

static void close_state(struct fixture *f)
{
	if (!shared_state_is_idle(f->state))
		(void)loop_run(f->loop);
	shared_state_free(f->state);
	loop_free(f->loop);
}

static void set_up(struct fixture *f)
{
	*f = (struct fixture){ .directory = "/tmp/holdfast-shared-XXXXXX" };
	assert_non_null(mkdtemp(f->directory));
	(void)snprintf(f->shared, sizeof(f->shared), "%s/shared", f->directory);
	(void)snprintf(f->file, sizeof(f->file), "%s/events", f->shared);
	open_state(f);
}

/* This also proves that no other file has been left behind. */
static void tear_down(struct fixture *f)
{
	char lock[sizeof(f->file)];

	close_state(f);
	assert_int_equal(unlink(f->file), 0);
	(void)snprintf(lock, sizeof(lock), "%s/lock", f->shared);
	assert_int_equal(unlink(lock), 0);
	assert_int_equal(rmdir(f->shared), 0);
	assert_int_equal(rmdir(f->directory), 0);
}

static uint64_t put(struct fixture *f, const char *key, const char *value, uint64_t expires_ms)
{
	return shared_state_put(f->state, SHARED_JOB, span_str(key), span_str(value), expires_ms);
}

static const char *get(const struct fixture *f, enum shared_topic topic, const char *key)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];

	return shared_state_get(f->state, topic, span_str(key), entries) == 0
		       ? "(none)"
		       : entries[0].value.data;
}

static off_t file_size(const struct fixture *f)
{
	struct stat st;

	assert_int_equal(stat(f->file, &st), 0);
	return st.st_size;
}

static void test_shared_state__entries_and_deletions_survive_a_restart(void **state)
{
	struct fixture f;
	uint64_t position;

	(void)state;
	set_up(&f);
	(void)put(&f, "a", "first", UINT64_MAX);
	(void)put(&f, "a", "two\nlines", clock_wall_ms() + 3600000);
	(void)put(&f, "b", "deleted", UINT64_MAX);
	position = put(&f, "b", "", 0);
	assert_false(shared_state_is_durable(f.state, position));
	(void)loop_run(f.loop);
	assert_true(shared_state_is_durable(f.state, position));
	close_state(&f);
	open_state(&f);
	assert_string_equal(get(&f, SHARED_JOB, "a"), "two\nlines");
	assert_string_equal(get(&f, SHARED_JOB, "b"), "(none)");
	assert_string_equal(get(&f, SHARED_PROBE, "a"), "(none)");
	tear_down(&f);
}

static void test_shared_state__a_torn_write_loses_only_itself(void **state)
{
	struct fixture f;

	(void)state;
	set_up(&f);
	(void)put(&f, "a", "old", UINT64_MAX);
	(void)put(&f, "a", "torn", UINT64_MAX);
	close_state(&f);
	assert_int_equal(truncate(f.file, file_size(&f) - 5), 0);
	open_state(&f);
	(void)put(&f, "b", "new", UINT64_MAX);
	close_state(&f);
	open_state(&f);
	assert_string_equal(get(&f, SHARED_JOB, "a"), "old");
	assert_string_equal(get(&f, SHARED_JOB, "b"), "new");
	tear_down(&f);
}

static void test_shared_state__a_large_file_is_compacted(void **state)
{
	char value[SHARED_VALUE_BYTES + 1] = "";
	struct fixture f;

	(void)state;
	set_up(&f);
	memset(value, 'x', SHARED_VALUE_BYTES);
	(void)put(&f, "a", "kept", UINT64_MAX);
	for (int i = 0; i < 2000; i++)
		(void)put(&f, "b", value, UINT64_MAX);
	close_state(&f);
	assert_true(file_size(&f) < 3 * SHARED_VALUE_BYTES);
	open_state(&f);
	assert_string_equal(get(&f, SHARED_JOB, "a"), "kept");
	assert_string_equal(get(&f, SHARED_JOB, "b"), value);
	tear_down(&f);
}

static void send_to_self(void *arg, uint32_t link, struct span message)
{
	(void)link;
	shared_state_receive(arg, SPAN_LITERAL("mon2"), message);
}

static void stop_loop(void *arg)
{
	loop_stop(arg);
}

static void test_shared_state__only_votes_and_names_of_former_monitors_are_obsolete(void **state)
{
	struct fixture f;
	struct shared_state_config config = { .name = "mon2",
					      .directory = f.directory,
					      .observers = "mon2:7788" };

	(void)state;
	set_up(&f);
	for (enum shared_topic topic = 0; topic < SHARED_TOPICS; topic++)
		(void)shared_state_put(f.state, topic, SPAN_LITERAL("a"), SPAN_LITERAL("old"),
				       UINT64_MAX);
	close_state(&f);
	config.loop = f.loop = loop_new();
	assert_int_equal(shared_state_open(&f.state, &config, NULL), 0);
	shared_state_subscribe(f.state, SHARED_JOB,
			       &(struct shared_subscriber){ .on_view = stop_loop,
							    .on_durable = stop_loop,
							    .arg = f.loop });
	shared_state_connect(f.state, send_to_self, f.state);
	while (!shared_state_view(f.state).is_settled || !shared_state_is_idle(f.state))
		(void)loop_run(f.loop);
	for (enum shared_topic topic = 0; topic < SHARED_TOPICS; topic++) {
		bool is_obsolete = topic == SHARED_PROBE || topic == SHARED_MONITOR;

		assert_string_equal(get(&f, topic, "a"), is_obsolete ? "(none)" : "old");
	}
	tear_down(&f);
}
