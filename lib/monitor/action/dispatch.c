/*
 * Each kind has a queue of its own, so that one that is slow or fails does not hold up the others.
 */
#include "monitor/action/dispatch.h"

#include <stdio.h>

#include "base/mem.h"
#include "monitor/action/escalation.h"
#include "monitor/action/hook_runner.h"
#include "monitor/action/webhook.h"
#include "monitor/key_files.h"

#include "base/banned.h"

enum {
	QUEUES_MAX = ESCALATION_STEPS_MAX + 3,
	WORD_BYTES = 32
};

struct reactions {
	const struct reactions_config *config;
	struct actions_config standard; /* what the queues have in common */
	struct child_loop *children;
	struct http_loop *http;
	struct hmac *key;
	struct webhook *webhook;
	struct hooks *hooks[QUEUES_MAX];
	size_t hook_count;
	struct actions *queues[QUEUES_MAX + 1];
	size_t count;
	struct escalation *escalation;
	char *commands[ESCALATION_STEPS_MAX];
	char words[ESCALATION_STEPS_MAX][WORD_BYTES];
};

void reactions_hear(struct reactions *r, struct event *e)
{
	for (size_t i = 0; i < r->count; i++)
		actions_hear(r->queues[i], e);
	if (e->is_announced && r->config->hook != NULL)
		actions_add(hooks_actions(r->hooks[0]), e);
	if (e->is_announced && r->webhook != NULL)
		actions_add(webhook_actions(r->webhook), e);
	escalation_hear(r->escalation, e);
}

void reactions_restore(struct reactions *r, struct event *e)
{
	escalation_hear(r->escalation, e);
}

struct actions *const *reactions_queues(const struct reactions *r)
{
	return r->queues;
}

bool reactions_are_idle(const struct reactions *r)
{
	for (size_t i = 0; i < r->count; i++)
		if (!actions_are_idle(r->queues[i]))
			return false;
	return true;
}

size_t reactions_left(const struct reactions *r)
{
	size_t left = 0;

	for (size_t i = 0; i < r->count; i++)
		left += actions_left(r->queues[i]);
	return left;
}

/* --- Their beginning. */

static struct actions *add_hook(struct reactions *r, const struct hooks_config *config)
{
	struct hooks *h = hooks_new(config);

	r->hooks[r->hook_count++] = h;
	r->queues[r->count++] = hooks_actions(h);
	return hooks_actions(h);
}

static void add_hooks(struct reactions *r)
{
	const struct reactions_config *c = r->config;
	struct escalation_config escalation = { .loop = r->standard.loop };
	struct escalation_step steps[ESCALATION_STEPS_MAX];
	struct hooks_config hook = { .actions = r->standard,
				     .children = r->children,
				     .command = c->hook,
				     .timeout_ms = c->hook_timeout_ms };

	hook.actions.word = "hook";
	if (c->hook != NULL)
		(void)add_hook(r, &hook); /* the first one */
	hook.actions.is_chosen = true;
	if (c->escalate != NULL)
		escalation.step_count = escalation_parse(span_str(c->escalate), steps);
	for (size_t i = 0; i < escalation.step_count; i++) {
		(void)snprintf(r->words[i], WORD_BYTES, "escalate:%zu", i + 1);
		r->commands[i] = mem_copy(steps[i].command.data, steps[i].command.len);
		hook.actions.word = r->words[i];
		hook.command = r->commands[i];
		escalation.after_ms[i] = steps[i].after_ms;
		escalation.steps[i] = add_hook(r, &hook);
	}
	hook.actions.word = "restart";
	hook.command = c->restart;
	hook.is_starter = true;
	if (c->restart != NULL)
		escalation.restart = add_hook(r, &hook);
	r->escalation = escalation_new(&escalation);
}

static int add_webhook(struct reactions *r, struct err *err)
{
	struct webhook_config config = { .actions = r->standard,
					 .url = r->config->webhook,
					 .timeout_ms = r->config->hook_timeout_ms };
	int x = 0;

	if (r->config->webhook_key != NULL)
		x = keys_open_monitor(r->config->webhook_key, &r->key, err);
	if (x == 0)
		x = http_loop_open(&r->http, r->standard.loop, err);
	if (x < 0)
		return err_wrap(err, x, "--webhook");
	config.actions.word = "webhook";
	config.key = r->key;
	config.http = r->http;
	r->webhook = webhook_new(&config);
	r->queues[r->count++] = webhook_actions(r->webhook);
	return 0;
}

int reactions_open(struct reactions **out, struct loop *loop, struct events *events,
		   const struct reactions_config *config, loop_fn *on_idle, void *arg,
		   struct err *err)
{
	struct reactions *r = mem_zalloc(1, sizeof(*r));
	int x = 0;

	r->config = config;
	r->standard = (struct actions_config){ .loop = loop,
					       .events = events,
					       .is_newest_only = config->is_newest_only != 0,
					       .block_ms = ACTIONS_BLOCK_TIMEOUTS *
							   config->hook_timeout_ms,
					       .on_idle = on_idle,
					       .idle_arg = arg };
	if (config->hook != NULL || config->escalate != NULL || config->restart != NULL) {
		r->children = child_loop_new(loop);
		child_loop_keep_files();
	}
	add_hooks(r);
	if (config->webhook != NULL)
		x = add_webhook(r, err);
	if (x == 0)
		*out = r;
	else
		reactions_free(r);
	return x;
}

void reactions_free(struct reactions *r)
{
	if (r == NULL)
		return;
	child_loop_free(r->children);
	http_loop_free(r->http);
	escalation_free(r->escalation);
	for (size_t i = 0; i < r->hook_count; i++)
		hooks_free(r->hooks[i]);
	webhook_free(r->webhook);
	for (size_t i = 0; i < ESCALATION_STEPS_MAX; i++)
		mem_free(r->commands[i]);
	hmac_free(r->key);
	mem_free(r);
}
