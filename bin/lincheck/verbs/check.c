/*
 * Checks whether a history of operations is linearizable. The operations on each key are checked
 * separately, several keys in parallel, and the results are reported in key order.
 *
 * If any key is not linearizable, neither is the history. Otherwise, if the search for any key runs
 * out of time or memory, the result for the history is undecided.
 */
#include "bin/lincheck/verbs/check.h"

#include <stddef.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "core/history/history.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "bin/lincheck/verbs/load.h"
#include "bin/lincheck/verbs/report.h"
#include "bin/lincheck/verbs/svg.h"

#include "base/banned.h"

enum {
	WINDOW = 256 /* maximum number of keys in flight */
};

struct check_job {
	struct history_part part;
	size_t index;
	struct history_answer answer;
	struct history_window window; /* set if the verdict is HISTORY_BROKEN */
};

struct check_context {
	const struct lincheck_config *config;
	struct history *history;
	struct report report;
	struct history_limits limits;
	uint64_t deadline_ms;
	struct svg *svg;
	bool has_broken, has_undecided;
};

static bool should_stop(void *context)
{
	const struct check_context *c = context;

	return c->deadline_ms != 0 && clock_now_ms() >= c->deadline_ms;
}

/* Check one key in a worker thread, and find the window of any violation. */
static void check_key(void *context, void *item, unsigned thread)
{
	struct check_context *c = context;
	struct check_job *job = item;
	struct history_slice slice = {
		.part = job->part,
		.initial = history_initial(c->history),
		.end = HISTORY_NEVER,
	};

	(void)thread; /* there is no per-thread state */
	/* If the deadline has passed already, the key stays undecided. */
	job->answer = (struct history_answer){ .verdict = HISTORY_NO_TIME };
	if (should_stop(c))
		return;
	job->answer = history_check(&slice, &c->limits);
	if (job->answer.verdict == HISTORY_BROKEN)
		job->window = history_window_find(&slice, &job->answer, &c->limits);
}

static struct span key_name(const struct check_job *job)
{
	return job->part.key.is_nil ? SPAN_LITERAL("-") : job->part.key.text;
}

static void on_undecided(struct check_context *c, const struct check_job *job, const char *what,
			 const char *option)
{
	struct span name = key_name(job);

	report_undecided(&c->report, job->part, what);
	log_error("key %.*s: undecided: out of %s (%s)", (int)name.len, name.data, what, option);
	c->has_undecided = true;
}

static void on_broken(struct check_context *c, const struct check_job *job)
{
	struct span name = key_name(job);

	report_broken(&c->report, job->part, &job->window);
	if (!job->window.is_smallest)
		log_warning("key %.*s: the window may not be minimal: out of time or memory",
			    (int)name.len, name.data);
	if (!c->has_broken && c->svg != NULL)
		svg_draw_window(c->svg, c->history, job->part, &job->window);
	c->has_broken = true;
}

/* Report the result for one key. The thread pool calls this in key order. */
static void report_key(void *context, void *item)
{
	struct check_context *c = context;
	struct check_job *job = item;

	switch (job->answer.verdict) {
	case HISTORY_ORDERED:
		/* Draw the first key. A later key that is not linearizable replaces it. */
		if (job->index == 0 && c->svg != NULL)
			svg_draw_order(c->svg, c->history, job->part, &job->answer);
		break;
	case HISTORY_BROKEN:
		on_broken(c, job);
		break;
	case HISTORY_NO_TIME:
		on_undecided(c, job, "time", "--timeout");
		break;
	case HISTORY_NO_MEMORY:
		on_undecided(c, job, "memory", "--mem");
		break;
	}
	history_answer_release(&job->answer);
}

/* Check all keys in parallel, and return the verdict for the whole history. */
static enum exit_code check_keys(struct check_context *c)
{
	size_t count = history_part_count(c->history);
	uint64_t threads = thread_pool_threads(c->config->jobs);
	struct thread_pool_config config = {
		.window = WINDOW,
		.job_size = sizeof(struct check_job),
		.work = check_key,
		.done = report_key,
		.context = c,
	};
	struct thread_pool *pool;

	config.threads = (unsigned)(count < threads ? count : threads);
	c->limits = (struct history_limits){
		.is_over = should_stop,
		.context = c,
		.memory_max = c->config->memory_max / config.threads,
	};
	pool = thread_pool_open(&config);
	/* Stop early if the results cannot be written. */
	for (size_t i = 0; i < count && c->report.out->error == 0; i++) {
		struct check_job *job = thread_pool_job(pool);

		*job = (struct check_job){ .part = history_part(c->history, i), .index = i };
		thread_pool_submit(pool);
	}
	thread_pool_drain(pool);
	thread_pool_free(pool);
	if (c->has_broken)
		return EXIT_NO;
	if (c->has_undecided)
		return EXIT_DEADLINE;
	report_ordered(&c->report);
	return EXIT_YES;
}

/* Load and check the history in path, and write the drawing if one was requested. */
static enum exit_code check_file(struct check_context *c, const char *path)
{
	const char *initial = c->config->initial;
	struct history_event_word value = { .text = span_str(initial == NULL ? "" : initial) };
	enum exit_code code;
	struct err err;

	value.is_nil = span_equal(value.text, SPAN_LITERAL("nil"));
	if (initial != NULL && history_set_initial(c->history, value, &err) < 0) {
		log_error_cause(&err, "--init %s", initial);
		return EXIT_USAGE;
	}
	code = load_history(c->history, path, (enum history_event_format)c->config->format);
	if (code != EXIT_YES)
		return code;
	code = check_keys(c);
	if (c->svg != NULL)
		code = exit_worse(code, svg_commit(c->svg));
	return code;
}

/* Return whether the drawing would replace the history. Opening either file reports any error. */
static bool is_history(const char *drawing, const char *path)
{
	struct stat input, output;
	int r = strcmp(path, "-") == 0 ? fd_stat(STDIN_FILENO, &input) : stat(path, &input);

	return r == 0 && stat(drawing, &output) == 0 && input.st_dev == output.st_dev &&
	       input.st_ino == output.st_ino;
}

enum exit_code check_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct lincheck_config *options = config;
	struct check_context c = { .config = options };
	const char *path = operands.count == 0 ? "-" : operands.items[0];
	enum exit_code code = EXIT_YES;

	if (options->svg != NULL && is_history(options->svg, path)) {
		log_error("--svg: %s is the history itself", options->svg);
		return EXIT_USAGE;
	}
	if (options->timeout_ms != 0)
		c.deadline_ms = clock_now_ms() + options->timeout_ms;
	if (options->svg != NULL)
		code = svg_open(&c.svg, options->svg);
	if (code == EXIT_YES) {
		c.history = history_new((enum history_model)options->model, LIMIT_HISTORY_EVENTS);
		c.report = (struct report){ .out = out,
					    .history = c.history,
					    .is_json = options->is_json != 0 };
		code = check_file(&c, path);
		history_free(c.history);
	}
	svg_free(c.svg);
	return code;
}
