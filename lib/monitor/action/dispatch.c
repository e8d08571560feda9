/*
 * Each kind of action has its own queue, so a slow or failing action does not delay the others.
 */
#include "monitor/action/dispatch.h"

#include "base/mem.h"
#include "monitor/action/escalation.h"
#include "monitor/action/hook_runner.h"
#include "monitor/action/webhook.h"
#include "monitor/key_files.h"

#include "base/banned.h"

enum {
	QUEUES_MAX = ESCALATION_STEPS_MAX + 3
};

struct dispatch {
	const struct dispatch_config *config;
	struct action_queue_config queue_defaults; /* settings shared by all queues */
	struct child_loop *children;
	struct http_loop *http;
	struct hmac *key;
	struct webhook *webhook;
	struct hook_runner *hooks[QUEUES_MAX];
	size_t hook_count;
	struct action_queue *queues[QUEUES_MAX];
	size_t count;
	struct escalation *escalation;
	char *commands[ESCALATION_STEPS_MAX];
};

bool dispatch_is_idle(const struct dispatch *d)
{
	for (size_t i = 0; i < d->count; i++)
		if (!action_queue_is_idle(d->queues[i]))
			return false;
	return true;
}

size_t dispatch_pending_count(const struct dispatch *d)
{
	size_t left = 0;

	for (size_t i = 0; i < d->count; i++)
		left += action_queue_pending_count(d->queues[i]);
	return left;
}

/* --- Setup. */

static struct action_queue *add_hook(struct dispatch *d, const struct hook_runner_config *config)
{
	struct hook_runner *h = hook_runner_new(config);

	d->hooks[d->hook_count++] = h;
	d->queues[d->count++] = hook_runner_queue(h);
	return hook_runner_queue(h);
}

static void add_hooks(struct dispatch *d, const struct dispatch_context *context)
{
	const struct dispatch_config *c = d->config;
	struct escalation_config escalation = { .loop = context->loop,
						.journal = context->journal,
						.subjects = context->subjects };
	struct escalation_step steps[ESCALATION_STEPS_MAX];
	struct hook_runner_config hook = { .actions = d->queue_defaults,
					   .children = d->children,
					   .command = c->hook,
					   .timeout_ms = c->hook_timeout_ms };

	hook.actions.kind = EVENT_HOOK;
	if (c->hook != NULL)
		(void)add_hook(d, &hook); /* only escalation needs the queue */
	hook.actions.is_manual = true;
	if (c->escalate != NULL)
		escalation.step_count = escalation_parse(span_str(c->escalate), steps);
	for (size_t i = 0; i < escalation.step_count; i++) {
		d->commands[i] = mem_copy(steps[i].command.data, steps[i].command.len);
		hook.actions.kind = EVENT_ESCALATE;
		hook.actions.step = (uint8_t)(i + 1);
		hook.command = d->commands[i];
		escalation.after_ms[i] = steps[i].after_ms;
		escalation.steps[i] = add_hook(d, &hook);
	}
	hook.actions.kind = EVENT_RESTART;
	hook.actions.step = 0;
	hook.command = c->restart;
	hook.starts_daemon = true;
	if (c->restart != NULL)
		escalation.restart = add_hook(d, &hook);
	d->escalation = escalation_new(&escalation);
}

static int add_webhook(struct dispatch *d, struct err *err)
{
	struct webhook_config config = { .actions = d->queue_defaults,
					 .url = d->config->webhook,
					 .timeout_ms = d->config->hook_timeout_ms };
	int r = 0;

	if (d->config->webhook_key != NULL)
		r = key_files_open_monitor(d->config->webhook_key, &d->key, err);
	if (r == 0)
		r = http_loop_open(&d->http, d->queue_defaults.loop, err);
	if (r < 0)
		return err_wrap(err, r, "--webhook");
	config.actions.kind = EVENT_WEBHOOK;
	config.key = d->key;
	config.http = d->http;
	d->webhook = webhook_new(&config);
	d->queues[d->count++] = webhook_queue(d->webhook);
	return 0;
}

int dispatch_open(struct dispatch **out, const struct dispatch_config *config,
		  const struct dispatch_context *context, struct err *err)
{
	struct dispatch *d = mem_zalloc(1, sizeof(*d));
	int r = 0;

	d->config = config;
	d->queue_defaults =
		(struct action_queue_config){ .loop = context->loop,
					      .events = context->events,
					      .journal = context->journal,
					      .is_newest_only = config->is_newest_only != 0,
					      .block_ms = ACTION_RETRY_BLOCK_TIMEOUTS *
							  config->hook_timeout_ms,
					      .on_idle = context->on_idle,
					      .idle_arg = context->arg };
	if (config->hook != NULL || config->escalate != NULL || config->restart != NULL) {
		d->children = child_loop_new(context->loop);
		child_loop_hide_inherited_fds();
	}
	add_hooks(d, context);
	if (config->webhook != NULL)
		r = add_webhook(d, err);
	if (r == 0)
		*out = d;
	else
		dispatch_free(d);
	return r;
}

void dispatch_free(struct dispatch *d)
{
	if (d == NULL)
		return;
	child_loop_free(d->children);
	http_loop_free(d->http);
	escalation_free(d->escalation);
	for (size_t i = 0; i < d->hook_count; i++)
		hook_runner_free(d->hooks[i]);
	webhook_free(d->webhook);
	for (size_t i = 0; i < ESCALATION_STEPS_MAX; i++)
		mem_free(d->commands[i]);
	hmac_free(d->key);
	mem_free(d);
}
