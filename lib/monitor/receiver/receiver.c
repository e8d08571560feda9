/*
 * Each component is created before the components that use it, and stopped after them.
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
	struct receiver_outputs outputs;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct keyring keys;
	struct inventory *inventory; /* may be NULL */
	struct monitor *monitor;
	struct observers *observers; /* may be NULL */
	struct diagnosis *diagnosis;
	struct udp_listener *udp;
	struct tcp_listener *tcp;
	struct address_list bound;
	struct loop_timer *missing_timer; /* runs mark_missing_senders */
};

enum {
	FIRST_WAITS = 10, /* detection times, on top of FIRST_MS, for a sender to appear */
	FIRST_MS = 10000
};

static int open_keys(struct receiver *r, const struct receiver_config *c, struct err *err)
{
	struct hmac *master_key = NULL, *old_master_key = NULL;
	int error = 0;

	if (c->old_key_file != NULL && c->key_file == NULL)
		error = err_set(err, -EINVAL, "--old-key-file requires --key-file");
	if (error == 0 && c->key_file != NULL)
		error = key_files_open_monitor(c->key_file, &master_key, err);
	if (error == 0 && c->old_key_file != NULL)
		error = key_files_open_monitor(c->old_key_file, &old_master_key, err);
	keyring_init(&r->keys, master_key, old_master_key);
	return error;
}

/* Declare the listed senders that never appeared down. Monitors in the inventory are exempt. */
static void mark_missing_senders(void *arg)
{
	struct receiver *r = arg;

	for (size_t i = 0; i < inventory_count(r->inventory); i++) {
		struct span name = span_str(inventory_at(r->inventory, i)->name);

		if (!span_equal(name, span_str(r->name)) && !observers_contains(r->observers, name))
			monitor_mark_missing(r->monitor, name);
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
					"a non-loopback address requires --key-file or "
					"--insecure; hint: create a key with: openssl rand "
					"-hex 32 >hbmon.key");
	if (error == 0)
		error = tcp_listener_listen(r->tcp, &list, &r->bound, err);
	if (error == 0)
		error = udp_listener_listen(r->udp, &r->bound, err);
	return error < 0 ? err_wrap(err, error, "--listen %s", c->listen) : 0;
}

static void open_monitor(struct receiver *r, const struct receiver_config *c, struct loop *loop)
{
	struct monitor_config config = { .loop = loop,
					 .name = r->name,
					 .detect_ms = c->detect_ms,
					 .mistake_every_ms = c->mistake_every_ms,
					 .keys = &r->keys,
					 .inventory = r->inventory,
					 .has_observers = c->observers != NULL,
					 .subjects = r->outputs.subjects };

	r->monitor = monitor_new(&config);
}

static int open_diagnosis(struct receiver *r, const struct receiver_config *c, struct loop *loop,
			  struct err *err)
{
	struct observers_config others = { .loop = loop,
					   .monitor = r->monitor,
					   .keys = &r->keys,
					   .name = r->name,
					   .detect_us = c->detect_ms * 1000 };
	struct diagnosis_config config = { .loop = loop,
					   .monitor = r->monitor,
					   .inventory = r->inventory,
					   .canary = c->canary,
					   .quorum = (uint32_t)c->quorum,
					   .detect_us = c->detect_ms * 1000 };
	int error = 0;

	if (c->quorum > 0 && c->observers == NULL)
		error = err_set(err, -EINVAL, "--quorum requires --observers");
	if (error == 0 && c->observers != NULL)
		error = observers_open(&r->observers, &others, c->observers, err);
	if (error == 0 && c->quorum > 1 + observers_count(r->observers))
		error = err_set(err, -EINVAL, "--quorum %u: exceeds the number of observers",
				(unsigned)c->quorum);
	config.observers = r->observers;
	return error < 0 ? error : diagnosis_open(&r->diagnosis, &config, err);
}

static void acknowledge_reports(void *arg)
{
	struct receiver *r = arg;

	if (r->tcp != NULL)
		tcp_listener_acknowledge(r->tcp);
}

int receiver_open(struct receiver **out, const struct receiver_config *config,
		  const struct receiver_outputs *outputs, struct loop *loop, struct err *err)
{
	struct receiver *r = mem_zalloc(1, sizeof(*r));
	int error;

	r->config = config;
	r->outputs = *outputs;
	error = key_files_find_name(config->name, r->name, err);
	if (error == 0)
		error = open_keys(r, config, err);
	if (error == 0 && config->peers != NULL)
		error = inventory_open(&r->inventory, config->peers, err);
	if (error == 0)
		open_monitor(r, config, loop);
	if (error == 0)
		error = open_diagnosis(r, config, loop, err);
	if (error == 0) {
		r->udp = udp_listener_new(loop, r->monitor, r->observers);
		r->tcp = tcp_listener_new(loop, r->monitor, outputs->jobs);
		r->missing_timer = loop_timer_new(loop, mark_missing_senders, r);
		loop_timer_set(r->missing_timer,
			       loop_now_ms(loop) + FIRST_MS + FIRST_WAITS * config->detect_ms);
		monitor_restore(r->monitor);
		journal_subscribe(outputs->journal,
				  &(struct journal_subscriber){ .on_progress = acknowledge_reports,
								.arg = r });
	}
	if (error < 0)
		receiver_free(r);
	else
		*out = r;
	return error;
}

void receiver_stop(struct receiver *r)
{
	if (r == NULL)
		return;
	loop_timer_free(r->missing_timer);
	tcp_listener_free(r->tcp);
	udp_listener_free(r->udp);
	observers_stop(r->observers);
	monitor_free(r->monitor);
	r->missing_timer = NULL;
	r->tcp = NULL;
	r->udp = NULL;
	r->monitor = NULL;
}

void receiver_free(struct receiver *r)
{
	if (r == NULL)
		return;
	receiver_stop(r);
	diagnosis_free(r->diagnosis);
	observers_free(r->observers);
	inventory_free(r->inventory);
	keyring_release(&r->keys);
	mem_free(r);
}

const struct monitor *receiver_monitor(const struct receiver *r)
{
	return r == NULL ? NULL : r->monitor;
}

const struct address *receiver_address(const struct receiver *r)
{
	return &r->bound.all[0];
}
