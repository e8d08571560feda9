/*
 * Each kind has a queue of its own, so that one that is slow or fails does not hold up the others.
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
	struct action_queue_config queue_defaults; /* what the queues have in common */
	struct child_loop *children;
	struct http_loop *http;
	struct hmac *key;
	struct webhook *webhook;
	struct hook_runner *hooks[QUEUES_MAX];
	size_t hook_count;
	struct action_queue *queues[QUEUES_MAX + 1];
	size_t count;
	struct escalation *escalation;
	char *commands[ESCALATION_STEPS_MAX];
};

void dispatch_on_event(struct dispatch *r, struct event *e)
{
	for (size_t i = 0; i < r->count; i++)
		action_queue_on_event(r->queues[i], e);
	if (e->is_announced && r->config->hook != NULL)
		action_queue_add(hook_runner_queue(r->hooks[0]), e);
	if (e->is_announced && r->webhook != NULL)
		action_queue_add(webhook_queue(r->webhook), e);
	escalation_on_event(r->escalation, e);
}

void dispatch_restore(struct dispatch *r, struct event *e)
{
	escalation_on_event(r->escalation, e);
}

struct action_queue *const *dispatch_queues(const struct dispatch *r)
{
	return r->queues;
}

bool dispatch_is_idle(const struct dispatch *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (!action_queue_is_idle(r->queues[i]))
			return false;
	return true;
}

size_t dispatch_pending_count(const struct dispatch *r)
{
	size_t left = 0;

	for (size_t i = 0; i < r->count; i++)
		left += action_queue_pending_count(r->queues[i]);
	return left;
}

/* --- Their beginning. */

static struct action_queue *add_hook(struct dispatch *r, const struct hook_runner_config *config)
{
	struct hook_runner *h = hook_runner_new(config);

	r->hooks[r->hook_count++] = h;
	r->queues[r->count++] = hook_runner_queue(h);
	return hook_runner_queue(h);
}

static void add_hooks(struct dispatch *r)
{
	const struct dispatch_config *c = r->config;
	struct escalation_config escalation = { .loop = r->queue_defaults.loop };
	struct escalation_step steps[ESCALATION_STEPS_MAX];
	struct hook_runner_config hook = { .actions = r->queue_defaults,
					   .children = r->children,
					   .command = c->hook,
					   .timeout_ms = c->hook_timeout_ms };

	hook.actions.kind = EVENT_HOOK;
	if (c->hook != NULL)
		(void)add_hook(r, &hook); /* the first one */
	hook.actions.is_manual = true;
	if (c->escalate != NULL)
		escalation.step_count = escalation_parse(span_str(c->escalate), steps);
	for (size_t i = 0; i < escalation.step_count; i++) {
		r->commands[i] = mem_copy(steps[i].command.data, steps[i].command.len);
		hook.actions.kind = EVENT_ESCALATE;
		hook.actions.step = (uint8_t)(i + 1);
		hook.command = r->commands[i];
		escalation.after_ms[i] = steps[i].after_ms;
		escalation.steps[i] = add_hook(r, &hook);
	}
	hook.actions.kind = EVENT_RESTART;
	hook.actions.step = 0;
	hook.command = c->restart;
	hook.starts_daemon = true;
	if (c->restart != NULL)
		escalation.restart = add_hook(r, &hook);
	r->escalation = escalation_new(&escalation);
}

static int add_webhook(struct dispatch *r, struct err *err)
{
	struct webhook_config config = { .actions = r->queue_defaults,
					 .url = r->config->webhook,
					 .timeout_ms = r->config->hook_timeout_ms };
	int x = 0;

	if (r->config->webhook_key != NULL)
		x = key_files_open_monitor(r->config->webhook_key, &r->key, err);
	if (x == 0)
		x = http_loop_open(&r->http, r->queue_defaults.loop, err);
	if (x < 0)
		return err_wrap(err, x, "--webhook");
	config.actions.kind = EVENT_WEBHOOK;
	config.key = r->key;
	config.http = r->http;
	r->webhook = webhook_new(&config);
	r->queues[r->count++] = webhook_queue(r->webhook);
	return 0;
}

int dispatch_open(struct dispatch **out, struct loop *loop, struct event_queue *events,
		  const struct dispatch_config *config, loop_fn *on_idle, void *arg,
		  struct err *err)
{
	struct dispatch *r = mem_zalloc(1, sizeof(*r));
	int x = 0;

	r->config = config;
	r->queue_defaults =
		(struct action_queue_config){ .loop = loop,
					      .events = events,
					      .is_newest_only = config->is_newest_only != 0,
					      .block_ms = ACTION_BLOCK_TIMEOUTS *
							  config->hook_timeout_ms,
					      .on_idle = on_idle,
					      .idle_arg = arg };
	if (config->hook != NULL || config->escalate != NULL || config->restart != NULL) {
		r->children = child_loop_new(loop);
		child_loop_hide_inherited_fds();
	}
	add_hooks(r);
	if (config->webhook != NULL)
		x = add_webhook(r, err);
	if (x == 0)
		*out = r;
	else
		dispatch_free(r);
	return x;
}

void dispatch_free(struct dispatch *r)
{
	if (r == NULL)
		return;
	child_loop_free(r->children);
	http_loop_free(r->http);
	escalation_free(r->escalation);
	for (size_t i = 0; i < r->hook_count; i++)
		hook_runner_free(r->hooks[i]);
	webhook_free(r->webhook);
	for (size_t i = 0; i < ESCALATION_STEPS_MAX; i++)
		mem_free(r->commands[i]);
	hmac_free(r->key);
	mem_free(r);
}
