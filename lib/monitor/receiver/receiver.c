/*
 * The order matters: who is asked is there before who asks, and freed after it.
 */
#include "monitor/receiver/receiver.h"

#include <errno.h>

#include "base/mem.h"
#include "monitor/key_files.h"
#include "monitor/receiver/diagnosis.h"
#include "monitor/receiver/tcp_listener.h"
#include "monitor/receiver/udp_listener.h"

#include "base/banned.h"

struct receiver {
	const struct receiver_config *config;
	struct receiver_calls calls;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct keyring keys;
	struct places *places; /* NULL: none */
	struct monitor *monitor;
	struct observers *observers; /* NULL: none */
	struct judge *judge;
	struct datagrams *datagrams;
	struct links *links;
	struct address_list bound;
	struct loop_timer *missed; /* to see who in the places has never come */
};

enum {
	FIRST_WAITS = 10, /* times the detection time, for the first heartbeats */
	FIRST_MS = 10000
};

static void on_change(void *arg, const struct member *m)
{
	const struct receiver *r = arg;

	r->calls.on_change(r->calls.arg, m);
}

static void on_doubt(void *arg, struct member *m)
{
	const struct receiver *r = arg;

	judge_doubt(r->judge, m);
}

static struct locate_verdict judge(void *arg, const struct member *m, uint64_t now_us)
{
	const struct receiver *r = arg;

	return judge_decide(r->judge, m, now_us);
}

static int open_keys(struct receiver *r, const struct receiver_config *c, struct err *err)
{
	struct hmac *maker = NULL, *old_maker = NULL;
	int error = 0;

	if (c->old_key_file != NULL && c->key_file == NULL)
		error = err_set(err, -EINVAL, "--old-key-file needs the new one: --key-file");
	if (error == 0 && c->key_file != NULL)
		error = keys_open_monitor(c->key_file, &maker, err);
	if (error == 0 && c->old_key_file != NULL)
		error = keys_open_monitor(c->old_key_file, &old_maker, err);
	keyring_init(&r->keys, maker, old_maker);
	return error;
}

/* Those that are monitors do not send. */
static void look_for_missed(void *arg)
{
	struct receiver *r = arg;

	for (size_t i = 0; i < places_count(r->places); i++) {
		struct span name = span_str(places_at(r->places, i)->name);

		if (!span_equal(name, span_str(r->name)) && !observers_has(r->observers, name))
			monitor_miss(r->monitor, name);
	}
}

int receiver_listen(struct receiver *r, struct err *err)
{
	const struct receiver_config *c = r->config;
	struct address_list list = { .count = 0 };
	int error = address_resolve(span_str(c->listen), &list, err);

	for (uint32_t i = 0; error == 0 && i < list.count; i++)
		if (c->key_file == NULL && !c->is_insecure && !address_is_loopback(&list.all[i]))
			error = err_set(err, -EINVAL,
					"other hosts can reach it, and senders need keys: openssl "
					"rand -hex 32 >hbmon.key, and --key-file hbmon.key; or "
					"--insecure");
	if (error == 0)
		error = links_listen(r->links, &list, &r->bound, err);
	if (error == 0)
		error = datagrams_listen(r->datagrams, &r->bound, err);
	return error < 0 ? err_wrap(err, error, "--listen %s", c->listen) : 0;
}

static int open_monitor(struct receiver *r, const struct receiver_config *c, struct loop *loop,
			struct err *err)
{
	struct monitor_config config = { .loop = loop,
					 .name = r->name,
					 .detect_ms = c->detect_ms,
					 .mistake_every_ms = c->mistake_every_ms,
					 .keys = &r->keys,
					 .places = r->places,
					 .has_observers = c->observers != NULL,
					 .on_change = on_change,
					 .on_doubt = on_doubt,
					 .judge = judge,
					 .arg = r };

	return monitor_new(&r->monitor, &config, err);
}

static int open_judge(struct receiver *r, const struct receiver_config *c, struct loop *loop,
		      struct err *err)
{
	struct observers_config others = { .loop = loop,
					   .monitor = r->monitor,
					   .keys = &r->keys,
					   .name = r->name,
					   .detect_us = c->detect_ms * 1000 };
	struct judge_config config = { .loop = loop,
				       .monitor = r->monitor,
				       .places = r->places,
				       .canary = c->canary,
				       .quorum = (uint32_t)c->quorum,
				       .detect_us = c->detect_ms * 1000 };
	int error = 0;

	if (c->quorum > 0 && c->observers == NULL)
		error = err_set(err, -EINVAL,
				"--quorum counts observers: name the others with "
				"--observers");
	if (error == 0 && c->observers != NULL)
		error = observers_open(&r->observers, &others, c->observers, err);
	if (error == 0 && c->quorum > 1 + observers_count(r->observers))
		error = err_set(err, -EINVAL, "--quorum %u: there are fewer observers",
				(unsigned)c->quorum);
	config.observers = r->observers;
	return error < 0 ? error : judge_open(&r->judge, &config, err);
}

int receiver_open(struct receiver **out, const struct receiver_config *config,
		  const struct receiver_calls *calls, struct loop *loop, struct job_tracker *jobs,
		  struct err *err)
{
	struct receiver *r = mem_zalloc(1, sizeof(*r));
	int error;

	r->config = config;
	r->calls = *calls;
	error = keys_find_name(config->name, r->name, err);
	if (error == 0)
		error = open_keys(r, config, err);
	if (error == 0 && config->peers != NULL)
		error = places_open(&r->places, config->peers, err);
	if (error == 0)
		error = open_monitor(r, config, loop, err);
	if (error == 0)
		error = open_judge(r, config, loop, err);
	if (error == 0) {
		r->datagrams = datagrams_new(loop, r->monitor, r->observers);
		r->links = links_new(loop, r->monitor, jobs);
		r->missed = loop_timer_new(loop, look_for_missed, r);
		loop_timer_set(r->missed,
			       loop_now_ms(loop) + FIRST_MS + FIRST_WAITS * config->detect_ms);
	}
	if (error < 0)
		receiver_free(r);
	else
		*out = r;
	return error;
}

void receiver_end(struct receiver *r)
{
	if (r == NULL)
		return;
	loop_timer_free(r->missed);
	links_free(r->links);
	datagrams_free(r->datagrams);
	observers_end(r->observers);
	monitor_free(r->monitor);
	r->missed = NULL;
	r->links = NULL;
	r->datagrams = NULL;
	r->monitor = NULL;
}

void receiver_free(struct receiver *r)
{
	if (r == NULL)
		return;
	receiver_end(r);
	judge_free(r->judge);
	observers_free(r->observers);
	places_free(r->places);
	keyring_release(&r->keys);
	mem_free(r);
}

void receiver_restore(struct receiver *r, const struct monitor_past *past)
{
	monitor_restore(r->monitor, past);
}

void receiver_acknowledge(struct receiver *r)
{
	if (r->links != NULL)
		links_acknowledge(r->links);
}

const struct monitor *receiver_monitor(const struct receiver *r)
{
	return r == NULL ? NULL : r->monitor;
}

const struct address *receiver_address(const struct receiver *r)
{
	return &r->bound.all[0];
}
