/*
 * Tests of a watch on a counter whose events do not arrive or are corrupt, or whose output fails.
 * The counter is in a local store, but each test decides what the store's watch reports.
 */
#include "bin/dcount/counter/counter_watch.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "client/backend.h"
#include "bin/dcount/counter/rule.h"
#include "unit/open_store.h"
#include "unit/unit.h"

enum fault {
	COMPACTED, /* the counter changes, and the watch is refused */
	STALLED, /* the counter changes, and the watch stays silent */
	CORRUPT, /* an event has a value that is not a number */
	READER_GONE, /* the counter is idle, and the reader of the output exits */
	UNWRITABLE /* the output cannot be written */
};

static struct {
	enum fault fault;
	struct store *file;
	struct store_watch watch;
	int reader_fd;
	unsigned polls;
	int64_t printed;
} world;

static enum store_result run(struct store *s, const struct kv_program *program,
			     struct kv_reply *reply, struct err *err)
{
	(void)s;
	return store_run(world.file, program, reply, err);
}

static enum store_result watch_open(struct store *s, const struct store_watch_options *options,
				    struct store_watch **out, struct err *err)
{
	const struct counter_rule increment = { .is_sum = true, .amount = 1 };
	struct counter_change change;

	(void)options, (void)err;
	assert_int_not_equal(world.fault, UNWRITABLE);
	if (world.fault == COMPACTED || world.fault == STALLED)
		assert_int_equal(rule_apply(world.file, "ready", &increment, &change), EXIT_YES);
	if (world.fault == READER_GONE)
		assert_int_equal(close(world.reader_fd), 0);
	world.watch.store = s;
	*out = &world.watch;
	return STORE_DONE;
}

static enum store_result watch_next(struct store_watch *w, uint64_t timeout_ms,
				    struct store_events *out, struct err *err)
{
	static struct kv_event event;

	(void)w, (void)timeout_ms, (void)err;
	assert_true(++world.polls < 10); /* the watch would never end */
	event.item.value = span_str("text");
	*out = (struct store_events){ .items = &event, .count = world.fault == CORRUPT };
	return world.fault == COMPACTED ? STORE_REFUSED : STORE_DONE;
}

static void watch_free(struct store_watch *w)
{
	(void)w;
}

static void print(void *out, struct span name, int64_t value)
{
	world.printed = value;
	out_add(out, name);
}

/* Watch a new counter until it is 1, and return the exit status. */
static enum exit_code watch_with(enum fault fault)
{
	static const struct store_backend backend = { .run = run,
						      .watch_open = watch_open,
						      .watch_next = watch_next,
						      .watch_free = watch_free };
	struct store store = { .backend = &backend };
	struct out out;
	const struct counter_watch watch = {
		.name = "ready",
		.until = { .is_set = true, .equal = true, .number = 1 },
		.print = print,
		.arg = &out,
		.out = &out
	};
	struct unit_dir dir = unit_dir_make();
	char url[UNIT_PATH_BYTES + 16];
	enum exit_code code;
	int ends[2];

	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
	world.fault = fault;
	world.polls = 0;
	world.file = open_store(url);
	world.reader_fd = ends[0];
	out_open(&out, fault == UNWRITABLE ? ends[0] : ends[1]);
	code = counter_watch_run(&watch, &store);
	out_release(&out);
	if (fault != READER_GONE)
		assert_int_equal(close(ends[0]), 0);
	assert_int_equal(close(ends[1]), 0);
	store_free(world.file);
	unit_dir_remove(&dir);
	return code;
}

static void test_counter_watch__a_change_is_found_after_a_compaction_or_a_stall(void **state)
{
	(void)state;
	assert_int_equal(watch_with(COMPACTED), EXIT_YES);
	assert_int_equal(world.printed, 1);
	assert_int_equal(watch_with(STALLED), EXIT_YES);
	assert_int_equal(world.printed, 1);
}

static void test_counter_watch__a_corrupt_value_ends_the_watch(void **state)
{
	(void)state;
	assert_int_equal(watch_with(CORRUPT), EXIT_MALFORMED);
}

static void test_counter_watch__a_failed_output_ends_the_watch(void **state)
{
	(void)state;
	assert_int_equal(sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL), 0);
	assert_int_equal(watch_with(READER_GONE), EXIT_IO);
	assert_int_equal(watch_with(UNWRITABLE), EXIT_IO);
}
