/*
 * Keeps the output of the latest runs of all jobs in memory, and restores it from the journal.
 *
 * The journal has the output of each failure and recovery in its events. A further success is no
 * event, and a line for each would crowd out the history from which availability is computed. Such
 * output is therefore stored only in checkpoints and at shutdown, and is lost in a crash. A run
 * that has printed nothing is kept too, so that the page can tell it from one whose output is lost.
 *
 * A stored line is "output<tab>JOB<tab>RUN<tab>TEXT", with TEXT as a TSV field.
 */
#include "bin/hbmon/job/job_outputs.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "codec/tsv.h"
#include "collections/tree.h"

#include "base/banned.h"

#define LINE_TYPE SPAN_LITERAL("output")

/* The most text to store at a time, so that a checkpoint leaves room for events in its file. */
static constexpr size_t SAVED_BYTES_MAX = 4 << 20;

struct job_runs {
	struct {
		uint64_t id;
		char *text; /* NULL if the slot is unused */
	} runs[JOB_RUNS_KEPT]; /* newest first */
	bool is_saved;
};

struct job_outputs {
	struct journal *journal;
	struct tree jobs; /* name -> struct job_runs */
};

struct span job_outputs_escape(struct span output, char text[static JOB_OUTPUTS_ESCAPED_BYTES])
{
	char lines[JOB_RECORD_OUTPUT_BYTES];
	struct span rest = span_of(lines, 0);
	bool has_return = false; /* one has followed the last byte of lines */

	for (size_t i = 0; i < output.len && i < sizeof(lines); i++) {
		const char c = output.data[i];
		const bool is_inside_line = rest.len > 0 && lines[rest.len - 1] != '\n';

		if (c != '\r' && c != '\n' && has_return && is_inside_line)
			lines[rest.len++] = '\n';
		has_return = c == '\r';
		if (!has_return)
			lines[rest.len++] = c;
	}
	return span_of(text, printable_copy(text, JOB_OUTPUTS_ESCAPED_BYTES, &rest, true));
}

/* Return the index of a run, or JOB_RUNS_KEPT. */
static size_t index_of(const struct job_runs *job, uint64_t run)
{
	size_t i = 0;

	while (i < JOB_RUNS_KEPT && (job->runs[i].id != run || job->runs[i].text == NULL))
		i++;
	return i;
}

/* Make a run the newest of its job. It replaces an earlier copy, or else the oldest run. */
static struct job_runs *put(struct job_outputs *o, struct span name, uint64_t run, struct span text)
{
	struct tree_node *node = tree_add(&o->jobs, name);
	struct job_runs *job;
	size_t replaced;

	if (node->value == NULL)
		node->value = mem_zalloc(1, sizeof(*job));
	job = node->value;
	replaced = num_min(index_of(job, run), JOB_RUNS_KEPT - 1);
	mem_free(job->runs[replaced].text);
	memmove(job->runs + 1, job->runs, replaced * sizeof(job->runs[0]));
	job->runs[0].id = run;
	job->runs[0].text = mem_copy(text.data, text.len);
	return job;
}

struct span job_outputs_find(const struct job_outputs *o, struct span job, uint64_t run)
{
	const struct tree_node *node = tree_find(&o->jobs, job);
	const struct job_runs *known = node == NULL ? NULL : node->value;
	const size_t index = known == NULL ? JOB_RUNS_KEPT : index_of(known, run);

	return index == JOB_RUNS_KEPT ? span_of(NULL, 0) : span_str(known->runs[index].text);
}

void job_outputs_add(struct job_outputs *o, struct span job, uint64_t run, struct span text)
{
	const struct span known = job_outputs_find(o, job, run);

	if (known.data == NULL || (known.len == 0 && text.len > 0))
		put(o, job, run, text)->is_saved = false;
}

static void remove_job(struct job_outputs *o, struct tree_node *node)
{
	struct job_runs *job = node->value;

	for (size_t i = 0; i < JOB_RUNS_KEPT; i++)
		mem_free(job->runs[i].text);
	mem_free(job);
	tree_remove(&o->jobs, node);
}

void job_outputs_retain(struct job_outputs *o, bool (*is_wanted)(void *arg, struct span job),
			void *arg)
{
	struct tree_node *next;

	for (struct tree_node *node = tree_first(&o->jobs); node != NULL; node = next) {
		next = tree_next(node);
		if (!is_wanted(arg, tree_key(node)))
			remove_job(o, node);
	}
}

/* --- The journal. */

/* Store the newest runs of a job that fit into bytes_max, oldest first. */
static void save_job(struct job_outputs *o, const struct tree_node *node, size_t bytes_max,
		     struct out *line)
{
	struct job_runs *job = node->value;
	size_t count = 0, size = 0;

	for (; count < JOB_RUNS_KEPT && job->runs[count].text != NULL; count++) {
		size += LINE_TYPE.len + tree_key(node).len + NUM_TEXT_BYTES +
			strlen(job->runs[count].text);
		if (size > bytes_max)
			break;
	}
	while (count > 0) {
		char id[NUM_TEXT_BYTES];

		count--;
		out_add(line, LINE_TYPE);
		out_char(line, '\t');
		out_add(line, tree_key(node));
		out_char(line, '\t');
		out_add(line, span_of(id, num_put(job->runs[count].id, id)));
		out_char(line, '\t');
		tsv_field(line, span_str(job->runs[count].text));
		journal_store_history(o->journal, out_drain(line));
	}
	job->is_saved = true;
}

static void save_jobs(struct job_outputs *o, bool is_checkpoint)
{
	struct out line;

	out_open(&line, -1);
	for (const struct tree_node *n = tree_first(&o->jobs); n != NULL; n = tree_next(n))
		if (is_checkpoint || !((const struct job_runs *)n->value)->is_saved)
			save_job(o, n, SAVED_BYTES_MAX / o->jobs.count, &line);
	out_release(&line);
}

void job_outputs_save(struct job_outputs *o)
{
	if (o->journal != NULL)
		save_jobs(o, /* is_checkpoint */ false);
}

static void write_checkpoint(void *arg)
{
	save_jobs(arg, /* is_checkpoint */ true);
}

static void restore_line(void *arg, struct span line)
{
	struct buf text = BUF_INIT(JOB_OUTPUTS_ESCAPED_BYTES);
	struct span type, name, id;
	uint64_t run;

	if (!span_cut(&line, '\t', &type) || !span_equal(type, LINE_TYPE))
		return; /* it is the history of another subscriber */
	if (span_cut(&line, '\t', &name) && span_cut(&line, '\t', &id) &&
	    num_parse(id, 0, UINT64_MAX, &run) == 0 && tsv_parse(&text, line) == 0)
		put(arg, name, run, buf_span(&text))->is_saved = true;
	buf_release(&text);
}

static void restore_event(void *arg, struct event *e)
{
	/* The output of other events is an explanation by the monitor. */
	const bool is_end_of_run = e->reason.kind == CAUSE_EXIT || e->reason.kind == CAUSE_HEARD;
	/* An event with another cause, such as maintenance, may omit the run's output. */
	const bool has_output = e->output.len > 0 || e->cause.kind == e->reason.kind;

	if (e->kind == EVENT_STATE_CHANGE && e->type == SUBJECT_JOB && is_end_of_run && has_output)
		job_outputs_add(arg, span_str(e->name), e->incarnation, e->output);
}

struct job_outputs *job_outputs_new(struct journal *journal)
{
	struct job_outputs *o = mem_zalloc(1, sizeof(*o));

	o->journal = journal;
	if (journal != NULL)
		journal_subscribe(journal,
				  &(struct journal_subscriber){ .on_replay = restore_event,
								.on_checkpoint = write_checkpoint,
								.on_history = restore_line,
								.arg = o });
	return o;
}

void job_outputs_free(struct job_outputs *o)
{
	while (o->jobs.count > 0)
		remove_job(o, tree_first(&o->jobs));
	mem_free(o);
}
