/*
 * Tests of the monitor's on-disk event log: rotation, checkpoints and recovery.
 */
#include <fcntl.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "bin/hbmon/journal/event_log.h"
#include "os/fd.h"
#include "unit/fake_clock.h"
#include "unit/full_disk.h"
#include "unit/unit.h"

enum {
	FORMAT_LINE_BYTES = 17
};

struct world {
	struct unit_dir directory;
	char *file; /* path of the current log file */
	struct loop *loop;
	struct event_log *log;
	uint64_t file_bytes;
	bool has_no_history;
	uint64_t count, sum, last; /* of the lines that were read */
	uint64_t total; /* the value that a checkpoint writes */
	uint64_t padding_mib; /* a checkpoint also writes this many lines of 1 MiB */
};

static void read_line(void *arg, struct span line)
{
	struct world *w = arg;

	assert_int_equal(num_parse(line, 0, UINT64_MAX, &w->last), 0);
	w->sum += w->last;
	w->count++;
}

static void add_number(struct world *w, uint64_t number)
{
	char digits[NUM_TEXT_BYTES];

	(void)event_log_append(w->log, span_of(digits, num_put(number, digits)));
}

/* Append the number 0 as a line of 1 MiB. */
static void add_padding(struct world *w)
{
	static char zeros[1 << 20];

	memset(zeros, '0', sizeof(zeros));
	(void)event_log_append(w->log, span_of(zeros, sizeof(zeros)));
}

static void write_checkpoint(void *arg)
{
	struct world *w = arg;

	for (uint64_t i = 0; i < w->padding_mib; i++)
		add_padding(w);
	add_number(w, w->total);
}

static void on_progress(void *arg)
{
	struct world *w = arg;

	if (event_log_is_idle(w->log))
		loop_stop(w->loop);
}

static int open_log(struct world *w)
{
	struct event_log_config config = { .loop = w->loop,
					   .directory = w->directory.path,
					   .file_bytes = w->file_bytes,
					   .retry_ms = 10,
					   .has_no_history = w->has_no_history,
					   .load = read_line,
					   .write_checkpoint = write_checkpoint,
					   .on_progress = on_progress,
					   .arg = w };

	w->sum = w->count = 0;
	return event_log_open(&w->log, &config, NULL);
}

static void begin(struct world *w, uint64_t file_bytes)
{
	fake_clock_start();
	*w = (struct world){ .loop = loop_new(), .file_bytes = file_bytes };
	w->directory = unit_dir_make_fast();
	w->file = unit_path(&w->directory, "events");
	assert_int_equal(open_log(w), 0);
}

static void end(struct world *w)
{
	event_log_free(w->log);
	loop_free(w->loop);
	mem_free(w->file);
	unit_dir_remove(&w->directory);
}

/* Let the clock run until a retry has made the position durable. */
static void await_retry(struct world *w, uint64_t position)
{
	fake_clock_set_step_us(1000);
	while (!event_log_is_durable(w->log, position))
		(void)loop_run(w->loop);
	fake_clock_set_step_us(0);
}

/* Append the numbers from 1 to count, each in a separate write. */
static void add_all(struct world *w, uint64_t count)
{
	for (uint64_t i = 1; i <= count; i++) {
		w->total += i;
		add_number(w, i);
		(void)loop_run(w->loop);
	}
}

static void test_event_log__a_torn_line_is_discarded(void **state)
{
	struct world w;
	uint64_t position;
	int fd;

	(void)state;
	begin(&w, 0);
	position = event_log_append(w.log, SPAN_LITERAL("1"));
	assert_false(event_log_is_durable(w.log, position));
	(void)loop_run(w.loop);
	assert_true(event_log_is_durable(w.log, position));
	add_number(&w, 2);
	(void)loop_run(w.loop);
	event_log_free(w.log);
	fd = fd_open(w.file, O_WRONLY | O_APPEND, 0);
	assert_int_equal(fd_write(fd, SPAN_LITERAL("0000")), 0);
	assert_int_equal(fd_close(fd), 0);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.sum, 3);
	add_number(&w, 4);
	(void)loop_run(w.loop);
	event_log_free(w.log);
	fd = fd_open(w.file, O_WRONLY, 0);
	assert_int_equal(fd_write_at(fd, SPAN_LITERAL("x"), FORMAT_LINE_BYTES), 0);
	assert_int_equal(fd_close(fd), 0);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.sum, 6); /* all lines except the corrupt one */
	assert_int_equal(w.last, 4);
	end(&w);
}

static void test_event_log__rotation_writes_a_checkpoint_and_deletes_the_oldest_file(void **state)
{
	struct world w;
	uint64_t total;

	(void)state;
	begin(&w, FORMAT_LINE_BYTES + 40); /* room for a few lines */
	add_all(&w, 20);
	total = w.total;
	w.sum = w.count = 0;
	assert_int_equal(event_log_read(w.directory.path, read_line, &w, NULL), 0);
	assert_true(w.count > 20); /* includes checkpoints */
	add_all(&w, 20 * EVENT_LOG_FILES_MAX);
	w.sum = w.count = 0;
	assert_int_equal(event_log_read(w.directory.path, read_line, &w, NULL), 0);
	assert_true(w.count < 20 * EVENT_LOG_FILES_MAX);
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_true(w.sum >= w.total && w.sum > total);
	assert_true(w.count < 10);
	end(&w);
}

/* A month of history for a few thousand probes is as large. */
static void test_event_log__a_checkpoint_of_any_size_is_written_and_loaded(void **state)
{
	struct world w;

	(void)state;
	begin(&w, FORMAT_LINE_BYTES + 40);
	w.padding_mib = 65;
	add_all(&w, 5); /* the last line causes a rotation */
	assert_false(event_log_has_failed(w.log));
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.count, w.padding_mib + 1);
	end(&w);
}

/* The log is rotated only between bursts, so a burst can make a file exceed any limit. */
static void test_event_log__a_burst_is_limited_in_memory_but_not_on_disk(void **state)
{
	uint64_t accepted = 0;
	struct world w;

	(void)state;
	begin(&w, UINT64_MAX);
	add_padding(&w);
	(void)loop_run(w.loop);
	for (; !event_log_has_failed(w.log); accepted++) {
		assert_true(accepted < 100);
		add_padding(&w);
	}
	(void)loop_run(w.loop);
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.count, accepted); /* with the first line, and without the last */
	end(&w);
}

static void test_event_log__a_checkpoint_restores_what_a_full_disk_lost(void **state)
{
	struct world w;
	uint64_t position;

	(void)state;
	begin(&w, 0);
	add_all(&w, 3);
	full_disk_at_call(1);
	w.total += 10;
	position = event_log_append(w.log, SPAN_LITERAL("10"));
	(void)loop_run(w.loop);
	assert_true(event_log_is_stalled(w.log));
	assert_false(event_log_is_durable(w.log, position));
	full_disk_at_call(0);
	await_retry(&w, position);
	assert_false(event_log_is_stalled(w.log));
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.sum, 16);
	end(&w);
}

static void test_event_log__write_errors_do_not_delete_a_small_history(void **state)
{
	struct world w;

	(void)state;
	begin(&w, 0);
	add_all(&w, 3);
	w.total = 0;
	for (int i = 0; i < 2 * EVENT_LOG_FILES_MAX; i++) {
		uint64_t position;

		full_disk_at_call(1);
		position = event_log_append(w.log, SPAN_LITERAL("0"));
		(void)loop_run(w.loop);
		full_disk_at_call(0);
		await_retry(&w, position);
	}
	assert_int_equal(event_log_read(w.directory.path, read_line, &w, NULL), 0);
	assert_int_equal(w.sum, 6);
	end(&w);
}

static void test_event_log__a_rotation_whose_rename_fails_is_not_durable(void **state)
{
	struct world w;
	uint64_t position;

	(void)state;
	begin(&w, 0);
	event_log_free(w.log);
	w.has_no_history = true;
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(mkdir(w.file, 0700), 0); /* no file can be renamed onto it */
	w.total = 7;
	position = event_log_append(w.log, SPAN_LITERAL("7"));
	(void)loop_run(w.loop);
	assert_true(event_log_has_failed(w.log));
	assert_false(event_log_is_durable(w.log, position));
	assert_int_equal(rmdir(w.file), 0);
	await_retry(&w, position);
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.sum, 7);
	end(&w);
}

/* A /tmp cleaner or a mistaken rm may delete the log. */
static void test_event_log__a_deleted_file_is_recreated_with_the_full_state(void **state)
{
	struct world w;
	uint64_t position;

	(void)state;
	begin(&w, 0);
	add_all(&w, 3);
	assert_int_equal(unlink(w.file), 0);
	w.total += 10;
	position = event_log_append(w.log, SPAN_LITERAL("10"));
	await_retry(&w, position);
	event_log_free(w.log);
	assert_int_equal(open_log(&w), 0);
	assert_int_equal(w.sum, 16);
	end(&w);
}

/* An undetected bit flip could turn one digit into another. */
static void test_event_log__a_line_with_a_flipped_bit_is_skipped(void **state)
{
	struct world w;
	char bytes[64];
	size_t size;
	int fd;

	(void)state;
	begin(&w, 0);
	add_all(&w, 3);
	fd = fd_open(w.file, O_RDWR, 0);
	size = (size_t)fd_read_full(fd, bytes, sizeof(bytes));
	assert_in_range(size, 1, sizeof(bytes) - 1);
	for (size_t at = 0; at < size; at++) {
		char bad = (char)(bytes[at] ^ 1 << at % 8);

		assert_int_equal(fd_write_at(fd, span_of(&bad, 1), at), 0);
		w.sum = w.count = 0;
		/* Without its newline, the last line looks like one that a crash has cut. */
		assert_int_equal(event_log_read(w.directory.path, read_line, &w, NULL),
				 at == size - 1 ? 0 : EVENT_LOG_DAMAGED);
		if (at < FORMAT_LINE_BYTES - 1) {
			assert_int_equal(w.sum, w.total);
		} else {
			/* A corrupt newline also invalidates the next line. */
			assert_in_range(w.count, 1, 2);
			assert_true(w.sum < w.total && w.last <= 3);
		}
		assert_int_equal(fd_write_at(fd, span_of(&bytes[at], 1), at), 0);
	}
	assert_int_equal(fd_close(fd), 0);
	end(&w);
}
