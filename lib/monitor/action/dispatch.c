/*
 * Each kind of action has its own queue, so a slow or failing action does not delay the others. A
 * queue is created when a configuration first needs it, and is kept from then on, so that a reload
 * never discards its events.
 */
#include "monitor/action/dispatch.h"

#include "base/mem.h"
#include "monitor/action/command_check.h"
#include "monitor/action/escalation.h"
#include "monitor/action/hook_runner.h"
#include "monitor/action/webhook.h"
#include "monitor/key_files.h"
#include "os/log.h"

#include "base/banned.h"

/* The positions of the queues. The escalation steps come last, and share their statistics. */
enum {
	HOOK,
	WEBHOOK,
	RESTART,
	FIRST_STEP,
	KINDS,
	QUEUES_MAX = FIRST_STEP + ESCALATION_STEPS_MAX
};

static const struct {
	const char *name;
	enum event_kind event;
} kinds[KINDS] = { [HOOK] = { "hook", EVENT_HOOK },
		   [WEBHOOK] = { "webhook", EVENT_WEBHOOK },
		   [RESTART] = { "restart", EVENT_RESTART },
		   [FIRST_STEP] = { "escalate", EVENT_ESCALATE } };

struct dispatch {
	struct dispatch_context context;
	struct escalation *escalation;
	struct hmac *prepared_key; /* read by dispatch_prepare; may be NULL */
	struct action_stats stats[KINDS];
	bool has_hook, has_webhook; /* in the current configuration */
	/* These are NULL until they are needed. */
	struct child_loop *children;
	struct http_loop *http;
	struct webhook *webhook;
	struct hook_runner *runners[QUEUES_MAX];
	struct action_queue *queues[QUEUES_MAX];
};

static size_t kind_at(size_t position)
{
	return position < FIRST_STEP ? position : FIRST_STEP;
}

bool dispatch_is_idle(const struct dispatch *d)
{
	for (size_t i = 0; i < QUEUES_MAX; i++)
		if (d->queues[i] != NULL && !action_queue_is_idle(d->queues[i]))
			return false;
	return true;
}

static size_t pending_of_kind(const struct dispatch *d, size_t kind)
{
	size_t count = 0;

	for (size_t i = 0; i < QUEUES_MAX; i++)
		if (d->queues[i] != NULL && kind_at(i) == kind)
			count += action_queue_pending_count(d->queues[i]);
	return count;
}

size_t dispatch_pending_count(const struct dispatch *d)
{
	size_t count = 0;

	for (size_t i = 0; i < KINDS; i++)
		count += pending_of_kind(d, i);
	return count;
}

void dispatch_write_metrics(const struct dispatch *d, struct metrics_writer *w)
{
	struct metrics_label actions[KINDS];

	for (size_t i = 0; i < KINDS; i++)
		actions[i] = (struct metrics_label){ "action", kinds[i].name };
	metrics_begin(w, "actions_left", METRICS_GAUGE,
		      "Actions that are running, queued or waiting for a retry.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_sample(w, &actions[i], 1, pending_of_kind(d, i));
	metrics_begin(w, "actions_total", METRICS_COUNTER, "Finished attempts at actions.");
	for (size_t i = 0; i < KINDS; i++) {
		const struct metrics_label done[] = { actions[i], { "result", "done" } };
		const struct metrics_label failed[] = { actions[i], { "result", "failed" } };

		metrics_sample(w, done, 2, d->stats[i].done);
		metrics_sample(w, failed, 2, d->stats[i].failed);
	}
	metrics_begin(w, "actions_dropped_total", METRICS_COUNTER,
		      "Actions discarded because they blocked newer ones or the queue was full.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_sample(w, &actions[i], 1, d->stats[i].dropped);
	metrics_begin(w, "action_duration_seconds", METRICS_HISTOGRAM,
		      "Time taken by each attempt at an action.");
	for (size_t i = 0; i < KINDS; i++)
		metrics_histogram_sample(w, &actions[i], 1, &d->stats[i].durations);
}

/* --- Configuration. */

static struct action_queue_config queue_config(struct dispatch *d, size_t position)
{
	return (struct action_queue_config){ .loop = d->context.loop,
					     .events = d->context.events,
					     .journal = d->context.journal,
					     .kind = kinds[kind_at(position)].event,
					     .step = position < FIRST_STEP
							     ? 0
							     : (uint8_t)(position - FIRST_STEP + 1),
					     .stats = &d->stats[kind_at(position)],
					     .is_manual = position >= RESTART,
					     .on_idle = d->context.on_idle,
					     .idle_arg = d->context.arg };
}

static void set_command(struct dispatch *d, size_t position, struct span command,
			uint64_t timeout_ms)
{
	if (d->children == NULL) {
		d->children = child_loop_new(d->context.loop);
		child_loop_hide_inherited_fds();
	}
	if (d->runners[position] == NULL) {
		d->runners[position] = hook_runner_new(
			&(struct hook_runner_config){ .actions = queue_config(d, position),
						      .children = d->children,
						      .starts_daemon = position == RESTART });
		d->queues[position] = hook_runner_queue(d->runners[position]);
	}
	hook_runner_set_command(d->runners[position], command, timeout_ms);
}

static void set_webhook(struct dispatch *d, const struct dispatch_config *c)
{
	struct err err;

	/* This fails only if a file has changed since it was validated. */
	if (http_client_set_tls(http_loop_client(d->http), &c->webhook_tls, &err) < 0)
		log_error("--webhook: %s", err.text);
	if (d->webhook == NULL) {
		d->webhook = webhook_new(&(struct webhook_config){
			.actions = queue_config(d, WEBHOOK), .http = d->http });
		d->queues[WEBHOOK] = webhook_queue(d->webhook);
	}
	webhook_set_target(d->webhook,
			   &(struct webhook_target){ .url = c->webhook,
						     .key = d->prepared_key,
						     .timeout_ms = c->hook_timeout_ms,
						     .has_private_ca = c->webhook_tls.ca != NULL });
	d->prepared_key = NULL;
}

static void skip_subject(void *arg, struct subject *s)
{
	action_queue_skip(arg, span_str(subject_name(s)), subject_last_event(s).number);
}

/* A restart would otherwise take the events from before an action was added for unfinished. */
static void skip_earlier_events(struct dispatch *d, const struct dispatch_config *c)
{
	if (c->hook != NULL && !d->has_hook)
		subject_table_each(d->context.subjects, skip_subject, d->queues[HOOK]);
	if (c->webhook != NULL && !d->has_webhook)
		subject_table_each(d->context.subjects, skip_subject, d->queues[WEBHOOK]);
	d->has_hook = c->hook != NULL;
	d->has_webhook = c->webhook != NULL;
}

/* Read the webhook's key, if there is one, into *key_out. */
static int read_webhook_files(const struct dispatch_config *c, struct hmac **key_out,
			      struct err *err)
{
	int r = 0;

	if (c->webhook != NULL && c->webhook_key != NULL)
		r = key_files_open_monitor(c->webhook_key, key_out, err);
	return r < 0 ? err_wrap(err, r, "--webhook-key") : 0;
}

static int check_commands(const struct dispatch_config *c, struct err *err)
{
	struct escalation_step steps[ESCALATION_STEPS_MAX];
	size_t count = c->escalate == NULL ? 0 : escalation_parse(span_str(c->escalate), steps);
	int r = c->hook == NULL ? 0 : command_check("--hook", span_str(c->hook), err);

	if (r == 0 && c->restart != NULL)
		r = command_check("--restart", span_str(c->restart), err);
	for (size_t i = 0; r == 0 && i < count; i++)
		r = command_check("--escalate", steps[i].command, err);
	return r;
}

int dispatch_check(const struct dispatch_config *config, struct err *err)
{
	struct hmac *key = NULL;
	int r = read_webhook_files(config, &key, err);

	hmac_free(key);
	return r < 0 ? r : check_commands(config, err);
}

int dispatch_prepare(struct dispatch *d, const struct dispatch_config *config, struct err *err)
{
	int r;

	hmac_free(d->prepared_key);
	d->prepared_key = NULL;
	r = check_commands(config, err);
	if (r == 0)
		r = read_webhook_files(config, &d->prepared_key, err);
	if (r < 0 || config->webhook == NULL || d->http != NULL)
		return r;
	r = http_loop_open(&d->http, d->context.loop, err);
	return r < 0 ? err_wrap(err, r, "--webhook") : 0;
}

void dispatch_adopt(struct dispatch *d, const struct dispatch_config *c)
{
	struct action_policy policy = { .block_ms =
						ACTION_RETRY_BLOCK_TIMEOUTS * c->hook_timeout_ms,
					.is_newest_only = c->is_newest_only != 0 };
	bool is_used[QUEUES_MAX] = { [HOOK] = c->hook != NULL,
				     [WEBHOOK] = c->webhook != NULL,
				     [RESTART] = c->restart != NULL };
	struct escalation_step steps[ESCALATION_STEPS_MAX];
	struct escalation_policy escalation = { .step_count = 0 };

	if (c->hook != NULL)
		set_command(d, HOOK, span_str(c->hook), c->hook_timeout_ms);
	if (c->webhook != NULL)
		set_webhook(d, c);
	skip_earlier_events(d, c);
	if (c->restart != NULL) {
		set_command(d, RESTART, span_str(c->restart), c->hook_timeout_ms);
		escalation.restart = d->queues[RESTART];
	}
	if (c->escalate != NULL)
		escalation.step_count = escalation_parse(span_str(c->escalate), steps);
	for (size_t i = 0; i < escalation.step_count; i++) {
		set_command(d, FIRST_STEP + i, steps[i].command, c->hook_timeout_ms);
		is_used[FIRST_STEP + i] = true;
		/* cppcheck-suppress uninitvar */
		escalation.after_ms[i] = steps[i].after_ms;
		escalation.steps[i] = d->queues[FIRST_STEP + i];
	}
	for (size_t i = 0; i < QUEUES_MAX; i++) {
		policy.is_retired = !is_used[i];
		if (d->queues[i] != NULL)
			action_queue_set_policy(d->queues[i], &policy);
	}
	/* It subscribes to the journal last, because the queues must be restored before it adds. */
	if (d->escalation == NULL)
		d->escalation = escalation_new(
			&(struct escalation_config){ .loop = d->context.loop,
						     .journal = d->context.journal,
						     .subjects = d->context.subjects });
	escalation_set_policy(d->escalation, &escalation);
}

int dispatch_open(struct dispatch **out, const struct dispatch_config *config,
		  const struct dispatch_context *context, struct err *err)
{
	struct dispatch *d = mem_zalloc(1, sizeof(*d));
	int r;

	d->context = *context;
	r = dispatch_prepare(d, config, err);
	if (r < 0) {
		dispatch_free(d);
		return r;
	}
	dispatch_adopt(d, config);
	*out = d;
	return 0;
}

void dispatch_free(struct dispatch *d)
{
	if (d == NULL)
		return;
	child_loop_free(d->children);
	http_loop_free(d->http);
	escalation_free(d->escalation);
	for (size_t i = 0; i < QUEUES_MAX; i++)
		hook_runner_free(d->runners[i]);
	action_webhook_free(d->webhook);
	hmac_free(d->prepared_key);
	mem_free(d);
}
