/*
 * Draws the runs of a job and the latency of a probe as HTML and SVG.
 */
#include "bin/hbmon/status/status_charts.h"

#include <inttypes.h>

#include "base/num.h"
#include "bin/hbmon/notify/wording.h"
#include "bin/hbmon/status/status_columns.h"
#include "bin/hbmon/status/status_html.h"
#include "bin/hbmon/status/status_reason.h"
#include "bin/hbmon/status/status_style.h"

#include "base/banned.h"

struct run_style {
	uint64_t longest_ms; /* the duration that fills a bar */
	bool is_open; /* the output is expanded */
};

static uint64_t run_ms(const struct status_view *v, const struct job_run *run)
{
	uint64_t end_ms = run->phase == JOB_ATTACHED ? v->now_ms : run->phase_ms;

	return end_ms - num_min(end_ms, run->start_ms);
}

static enum health run_health(bool is_success, bool has_ended)
{
	if (is_success)
		return HEALTH_UP;
	return has_ended ? HEALTH_DOWN : HEALTH_UNKNOWN;
}

/* Return the words for a run that has not failed. */
static const char *run_words(const struct job_run *run, bool is_success)
{
	if (is_success)
		return "it succeeded";
	return run->phase == JOB_ATTACHED ? "it is running" : "it has not reported its end";
}

/*
 * Append the row of one run of a job: its start, its outcome, a bar for its duration, and its
 * output.
 */
static void add_run(const struct status_view *v, const struct job_run_details *d,
		    struct run_style style, struct buf *out)
{
	const struct job_run *run = &d->run;
	bool has_ended = run->phase == JOB_ENDED || run->phase == JOB_LOST;
	bool is_success = run->phase == JOB_ENDED && run->status == 0;
	enum health health = run_health(is_success, has_ended);
	struct event_cause cause = { run->phase == JOB_LOST ? CAUSE_GONE : CAUSE_EXIT,
				     run->status };
	char cause_text[EVENT_CAUSE_TEXT_BYTES], id[NUM_TEXT_BYTES];
	uint64_t duration_ms = run_ms(v, run);

	id[num_put(run->id, id)] = '\0';
	buf_addf(out, "<li class='row %s' id=run-%s>", health_names[health], id);
	status_style_add_icon(out, health);
	buf_add_str(out, "<div>");
	status_html_add_date(out, run->start_ms);
	buf_add_str(out, "<p class=meta>");
	if (health == HEALTH_DOWN)
		status_html_add_cause(
			out, &(struct incident){ .type = SUBJECT_JOB,
						 .cause = event_cause_text(cause, cause_text) });
	else
		buf_add_str(out, run_words(run, is_success));
	if (run->phase == JOB_ENDED && d->output.data == NULL)
		buf_add_str(out, DOT "any output was lost");
	buf_addf(out,
		 "</p></div><svg class=bar aria-hidden=true>"
		 "<rect height=8 width='%.1f%%'/></svg><span class=percent>",
		 100 * (double)duration_ms / (double)style.longest_ms);
	if (duration_ms == 0) /* a ping has reported only the start or only the end */
		buf_add_str(out, EN_DASH);
	else
		status_columns_add_duration(out, duration_ms);
	buf_add_str(out, "</span>");
	status_html_add_output(out, id, status_view_output(v, SUBJECT_JOB, d->output),
			       style.is_open);
	buf_add_str(out, "</li>\n");
}

void status_charts_add_runs(const struct status_view *v, const struct job_details *d,
			    struct buf *out)
{
	/* What explains a failure or a missed run is at the top of the page instead. */
	bool opens_latest = !status_reason_is_unfinished_run(v->entries) && d->last_status <= 0;
	uint64_t longest_ms = 1;

	for (size_t i = 0; i < d->run_count; i++)
		longest_ms = num_max(longest_ms, run_ms(v, &d->runs[i].run));
	buf_add_str(out, "<h2>Latest runs<small>start and duration</small></h2>"
			 "<section class=card id=runs><ul>");
	for (size_t i = 0; i < d->run_count; i++)
		add_run(v, &d->runs[i],
			(struct run_style){ .longest_ms = longest_ms,
					    .is_open = i == 0 && opens_latest },
			out);
	buf_add_str(out, "</ul></section>\n");
}

static double mean_ms(const struct probe_bucket *b)
{
	return (double)b->total_us / 1000 / (double)num_max(b->checks - b->failed, 1);
}

/* Round up to one significant digit. */
static double round_axis(double ms)
{
	uint64_t us = (uint64_t)(ms * 1000), unit = 1;

	while (us / unit >= 10)
		unit *= 10;
	us = (us + unit - 1) / unit * unit;
	return (double)us / 1000;
}

/* The SVG is 100 units high, and one unit wide for each bucket of time. */
void status_charts_add_graph(const struct status_view *v, const struct probe_history *history,
			     struct buf *out)
{
	const struct status_range *range = v->query.range;
	struct probe_bucket buckets[PROBE_HISTORY_BUCKETS];
	uint64_t checks = 0, failed = 0;
	double axis_max_ms = 0.001; /* not 0, because it is a divisor */

	probe_history_read(history, range->ms, v->now_ms, buckets);
	for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++) {
		axis_max_ms =
			mean_ms(&buckets[i]) > axis_max_ms ? mean_ms(&buckets[i]) : axis_max_ms;
		checks += buckets[i].checks;
		failed += buckets[i].failed;
	}
	axis_max_ms = round_axis(axis_max_ms);
	buf_addf(out,
		 "<h2>Latency and failures</h2><section class='card meta' id=graph>"
		 "<p>Mean latency</p><ul><li>%g ms<li>%g ms<li>0 ms<li>failed</ul>"
		 "<svg role=img aria-label=graph "
		 "viewBox='0 0 %d 100' preserveAspectRatio=none>",
		 axis_max_ms, axis_max_ms / 2, PROBE_HISTORY_BUCKETS);
	for (const struct probe_bucket *bucket = buckets; bucket < buckets + PROBE_HISTORY_BUCKETS;
	     bucket++) {
		if (bucket->checks == 0)
			continue;
		/*
		 * Draw two bars, each 0.8 wide. The latency rises from y = 70, by up to 70. The
		 * failures hang from y = 72, by 2 to 28 if any check has failed.
		 */
		buf_addf(out,
			 "\n<g><path class=latency d='M%td.1 70h.8v-%.1fh-.8z'/>"
			 "<path class=down d='M%td.1 72h.8v%.1fh-.8z'/><title>mean %.1f ms, "
			 "maximum %.1f ms, %" PRIu32 " of %" PRIu32 " checks failed after ",
			 bucket - buckets, 70 * mean_ms(bucket) / axis_max_ms, bucket - buckets,
			 bucket->failed == 0 ? 0 : 2 + 26.0 * bucket->failed / bucket->checks,
			 mean_ms(bucket), bucket->max_us / 1000.0, bucket->failed, bucket->checks);
		wording_add_time(out, bucket->start_ms);
		buf_add_str(out, "</title></g>");
	}
	buf_addf(out,
		 "</svg><p><span>%s ago</span><span>%" PRIu64 " of %" PRIu64
		 " checks failed</span><span>now</span></p></section>\n",
		 range->label, failed, checks);
}
