/*
 * Tests of event output on stdout when the reader stalls or exits.
 */
#include <signal.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/num.h"
#include "bin/hbmon/status/event_output.h"
#include "os/fd.h"
#include "unit/unit.h"

struct world {
	struct loop *loop;
	struct event_queue *events;
	struct event_output *lines;
	int pipe[2];
	struct buf text;
	bool is_broken;
};

static void on_idle(void *arg)
{
	struct world *w = arg;

	loop_stop(w->loop);
}

static void on_error(void *arg)
{
	struct world *w = arg;

	w->is_broken = true;
	loop_stop(w->loop);
}

static void start_lines(struct world *w)
{
	*w = (struct world){ .loop = loop_new(), .text = BUF_INIT(4 * EVENT_OUTPUT_BYTES_MAX) };
	assert_int_equal(pipe(w->pipe), 0);
	w->events = event_queue_new(w->loop);
	w->lines = event_output_new(&(struct event_output_config){ .loop = w->loop,
								   .events = w->events,
								   .fd = w->pipe[1],
								   .on_error = on_error,
								   .on_idle = on_idle,
								   .arg = w });
}

static void end_lines(struct world *w)
{
	event_queue_free(w->events);
	event_output_free(w->lines);
	loop_free(w->loop);
	fd_release(w->pipe[0]);
	fd_release(w->pipe[1]);
	buf_release(&w->text);
}

static void add_numbered(struct world *w, uint64_t number)
{
	event_queue_post(w->events, &(struct event){ .name = "a",
						     .state = PEER_UP,
						     .previous = PEER_DOWN,
						     .cause = { .kind = CAUSE_HEARD },
						     .address = "-",
						     .number = number });
	event_queue_flush(w->events);
}

/* Append everything available in the pipe to w->text. */
static void read_text(void *arg, unsigned events)
{
	struct world *w = arg;
	int64_t n;

	(void)events;
	while ((n = fd_read(w->pipe[0], buf_room(&w->text, 1 << 16), 1 << 16)) > 0)
		buf_commit(&w->text, (size_t)n);
}

/*
 * Check the numbering of the lines. Return the number of events, including those reported as
 * dropped, and add the latter to *dropped_out.
 */
static uint64_t count_events(struct span text, uint64_t *dropped_out)
{
	struct span line, field[7];
	uint64_t number, count = 0;

	while (span_cut(&text, '\n', &line) && line.len > 0) {
		for (size_t i = 0; i < 7; i++)
			assert_true(span_cut(&line, '\t', &field[i]));
		assert_int_equal(num_parse(field[6], 1, UINT64_MAX, &number), 0);
		if (span_equal(field[2], SPAN_LITERAL("dropped"))) {
			*dropped_out += number;
			count += number;
		} else {
			assert_int_equal(number, ++count);
		}
	}
	return count;
}

static void test_event_output__a_stalled_reader_gets_a_count_of_dropped_events(void **state)
{
	struct world w;
	struct loop_poll *poll;
	uint64_t added = 0, dropped = 0;

	(void)state;
	start_lines(&w);
	while (added < 20000)
		add_numbered(&w, ++added);
	poll = loop_poll_new(w.loop, w.pipe[0], read_text, &w);
	loop_poll_set(poll, LOOP_READABLE);
	(void)loop_run(w.loop);
	add_numbered(&w, ++added);
	(void)loop_run(w.loop);
	read_text(&w, 0);
	assert_int_equal(count_events(buf_span(&w.text), &dropped), added);
	assert_true(dropped > 0);
	loop_poll_free(poll);
	end_lines(&w);
}

static void test_event_output__a_closed_pipe_is_an_error(void **state)
{
	struct world w;

	(void)state;
	(void)sigaction(SIGPIPE, &(struct sigaction){ .sa_handler = SIG_IGN }, NULL);
	start_lines(&w);
	assert_int_equal(fd_close(w.pipe[0]), 0);
	w.pipe[0] = -1;
	add_numbered(&w, 1);
	(void)loop_run(w.loop);
	assert_true(w.is_broken);
	end_lines(&w);
}
