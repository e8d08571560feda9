/*
 * Assembles a monitor from the real parts, in the order of bin/hbmon/verbs/watch.c and
 * bin/hbmon/heartbeat/input.c. It has no sockets: this file carries the heartbeats, the
 * messages between monitors, and the alerts.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "bin/hbmon/heartbeat/expiry.h"
#include "bin/hbmon/notify/receiver.h"

#include "sim/monitors/world.h"
#include "unit/sections.h"

enum {
	SUSPECT_MS = 15000,
	CONFIG_BYTES = 4096
};

const char *const subject_names[SUBJECTS] = { "daily", "weekly", "rare", "nightly",
					      "web1",  "web2",   "web3" };

const char *const state_names[] = { [PEER_UNKNOWN] = "gone",
				    [PEER_UP] = "up",
				    [PEER_SUSPECT] = "suspect",
				    [PEER_DOWN] = "down",
				    [PEER_LEFT] = "left" };

static const char *const schedules[JOBS] = { "every = 1d", "every = 7d", "every = 40d",
					     "schedule = 0 3 * * *\ntime-zone = UTC" };

/* --- The network. */

struct datagram {
	struct process *to;
	unsigned from;
	char *name, *bytes;
	size_t size;
};

static void deliver(void *arg)
{
	struct datagram *d = arg;

	d->to->reply_to = d->from;
	shared_state_receive(d->to->shared, span_str(d->name), span_of(d->bytes, d->size));
	mem_free(d->name);
	mem_free(d->bytes);
	mem_free(d);
}

static void send_shared(void *arg, uint32_t link, struct span message)
{
	const struct host *from = arg;
	unsigned address =
		link == SHARED_SYNC_REPLY ? from->process->reply_to : from->process->peers[link];

	for (const struct host *to = world.hosts; to < world.hosts + HOSTS; to++) {
		struct datagram *d;

		if (to->process == NULL || to->address != address)
			continue;
		d = mem_alloc(sizeof(*d));
		*d = (struct datagram){ .to = to->process,
					.from = from->address,
					.name = mem_copy(from->name, strlen(from->name)),
					.bytes = mem_copy(message.data, message.len),
					.size = message.len };
		loop_defer(&to->process->loop, deliver, d);
	}
}

/* Pass a frame to a monitor. A process that the monitor would ping answers at once. */
static void receive_frame(struct process *p, const struct heartbeat *sent)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(sent, NULL, frame);
	const struct address nowhere = { .size = 0 };
	struct heartbeat h;
	struct sender *s = monitor_read(p->monitor, span_of(frame, size), &h);

	if (s == NULL)
		fail("a monitor has rejected a heartbeat");
	if (h.type == HEARTBEAT_LEAVE) {
		monitor_sender_exit(s, &h);
		return;
	}
	if (!sender_is_confirmed(s) || s->incarnation != h.incarnation || s->peer.state != PEER_UP)
		(void)monitor_confirm(s, &h, NULL); /* the next heartbeat tries again */
	monitor_beat(s, &h, &nowhere, clock_now_us());
}

void service_send(unsigned sender, enum heartbeat_type type)
{
	struct service *service = &world.services[sender];
	const struct heartbeat h = {
		.type = type,
		.incarnation = service->incarnation,
		.number = ++service->sequence,
		.sent_us = clock_now_us(),
		.interval_us = SECOND_MS * 1000,
		.name = span_str(sender < SENDERS ? subject_names[JOBS + sender] : "pair")
	};

	for (const struct host *to = world.hosts; to < world.hosts + HOSTS; to++)
		if (to->process != NULL)
			receive_frame(to->process, &h);
}

/* --- The receiver, which accepts every message. */

struct attempt {
	receiver_done_fn *on_done;
	void *arg;
};

static void finish_attempt(void *arg)
{
	struct attempt *a = arg;

	a->on_done(a->arg, NULL, /* is_rejected */ false);
	mem_free(a);
}

void __wrap_receiver_send(struct receiver *r, const struct notification *n,
			  receiver_done_fn *on_done, void *arg)
{
	struct attempt *a = mem_alloc(sizeof(*a));
	const struct host *h = world.hosts;

	while (h->process == NULL || alerter_receiver(h->process->alerter, 0) != r)
		h++;
	judge_receive(n);
	*a = (struct attempt){ on_done, arg };
	loop_defer(&h->process->loop, finish_attempt, a);
}

/* --- The monitor. */

static void require(int result, const struct err *err)
{
	if (result < 0)
		fail("cannot configure a monitor: %s", err->text);
}

static struct config_sections *read_config(void)
{
	static const struct config_section_type *const types[] = { &sender_section, &job_section,
								   &probe_section,
								   &receiver_section, NULL };
	struct buf text = BUF_INIT(CONFIG_BYTES);
	struct config_sections *sections = NULL;
	struct err err;

	buf_add_str(&text, "[receiver pager]\ntype = command\ncommand = :\ngroups = team*\n");
	buf_addf(&text,
		 "[probe slow]\ntarget = tcp://127.0.0.1:1\ninterval = 1d\nrise = 1\n"
		 "fall = %d\n",
		 PROBE_FALL);
	for (unsigned i = 0; i < SUBJECTS; i++) {
		const struct declaration *d = &world.declarations[i];

		if (d->is_removed)
			continue;
		if (i < JOBS)
			buf_addf(&text, "[job %s]\n%s\ngrace = 30m\n", subject_names[i],
				 schedules[i]);
		else /* a pattern does not declare the sender, which may therefore leave */
			buf_addf(&text, "[sender %s*]\n", subject_names[i]);
		buf_addf(&text, "group = team%u\nseverity = %s\n", d->labels / 2,
			 severity_names[d->labels % 2]);
	}
	require(sections_parse(&sections, types, buf_span(&text), &err), &err);
	buf_release(&text);
	return sections;
}

static void configure_alerter(struct process *p)
{
	struct err err;

	require(alerter_prepare(p->alerter, p->sections, &err), &err);
	alerter_adopt(p->alerter,
		      &(struct alerter_config){ .suspect_ms = SUSPECT_MS, .detect_ms = DETECT_MS });
}

static void configure_jobs(struct process *p)
{
	struct err err;

	require(job_tracker_prepare(p->jobs, p->sections, &err), &err);
	job_tracker_adopt(p->jobs, DETECT_MS);
}

static void expire_senders(void *arg)
{
	struct process *p = arg;

	expiry_run(&(struct expiry_pass){ .monitor = p->monitor,
					  .subjects = p->subjects,
					  .sections = p->sections,
					  .now_ms = clock_wall_ms() });
	loop_timer_set(p->expiry_timer, world.now_ms + expiry_interval_ms(p->sections));
}

static void ignore(void *arg)
{
	(void)arg;
}

static void trace_event(void *arg, struct event *e)
{
	const struct host *h = arg;

	trace("  %s: %s %s is %s", h->name, subject_type_names[e->type], e->name,
	      state_names[e->state]);
}

/* Return --observers for the host, or NULL if it is alone. */
static const char *list_observers(const struct host *h)
{
	struct process *p = h->process;
	size_t count = 0, size = 0;

	for (const struct host *other = world.hosts; other < world.hosts + world.host_count;
	     other++) {
		if (other == h)
			continue;
		size += snprintf(p->observers + size, sizeof(p->observers) - size, "%shost%u:7788",
				 count > 0 ? "," : "", other->address);
		p->peers[count++] = other->address;
	}
	return count == 0 ? NULL : p->observers;
}

static void open_senders(struct host *h, bool has_observers)
{
	struct process *p = h->process;

	keyring_init(&p->keys, NULL, NULL);
	p->monitor = monitor_new(&(struct monitor_config){ .loop = &p->loop,
							   .name = h->name,
							   .detect_ms = DETECT_MS,
							   .keys = &p->keys,
							   .has_observers = has_observers,
							   .subjects = p->subjects });
	p->expiry_timer = loop_timer_new(&p->loop, expire_senders, p);
	expire_senders(p);
	monitor_restore(p->monitor);
	if (has_observers)
		shared_state_connect(p->shared, send_shared, h);
	p->sync = sender_sync_new(&(struct sender_sync_config){ .loop = &p->loop,
								.shared = p->shared,
								.events = p->events,
								.subjects = p->subjects,
								.monitor = p->monitor });
	p->holds = crash_holds_new(&(struct crash_holds_config){ .loop = &p->loop,
								 .shared = p->shared,
								 .events = p->events,
								 .monitor = p->monitor });
}

void host_start(struct host *h)
{
	struct process *p = h->process = mem_zalloc(1, sizeof(*p));
	struct loop *loop = &p->loop;
	const struct shared_state_config shared = { .loop = loop,
						    .name = h->name,
						    .directory = h->directory,
						    .observers = list_observers(h),
						    .detect_ms = DETECT_MS };
	struct err err;

	trace("start %s at host%u", h->name, h->address);
	p->sections = read_config();
	require(shared_state_open(&p->shared, &shared, &err), &err);
	p->events = event_queue_new(loop);
	event_queue_subscribe(p->events, trace_event, h);
	p->subjects = subject_table_new(
		&(struct subject_table_config){ .loop = loop, .events = p->events });
	subject_table_set_sections(p->subjects, p->sections);
	p->runner = probe_runner_new(loop);
	p->jobs = job_tracker_new(&(struct job_tracker_config){
		.loop = loop, .subjects = p->subjects, .shared = p->shared, .runner = p->runner });
	p->journal = journal_new(&(struct journal_config){
		.loop = loop, .events = p->events, .subjects = p->subjects });
	p->probes = probe_table_new(loop, p->subjects, p->shared, p->runner, p->journal);
	require(probe_table_prepare(p->probes, p->sections, &err), &err);
	require(journal_open(p->journal, h->directory, &err), &err);
	p->alerter = alerter_new(&(struct alerter_context){ .loop = loop,
							    .events = p->events,
							    .subjects = p->subjects,
							    .shared = p->shared,
							    .on_idle = ignore });
	configure_alerter(p);
	open_senders(h, shared.observers != NULL);
	p->health = cluster_health_new(
		&(struct cluster_health_config){ .loop = loop,
						 .shared = p->shared,
						 .subjects = p->subjects,
						 .observers = shared.observers });
	p->requests =
		operator_requests_new(&(struct operator_requests_config){ .loop = loop,
									  .shared = p->shared,
									  .subjects = p->subjects,
									  .health = p->health,
									  .alerter = p->alerter });
	configure_jobs(p);
	probe_table_adopt(p->probes);
}

void host_reload(struct host *h)
{
	struct process *p = h->process;
	struct config_sections *old = p->sections;

	p->sections = read_config();
	subject_table_set_sections(p->subjects, p->sections);
	operator_requests_refresh(p->requests);
	configure_alerter(p);
	configure_jobs(p);
	config_sections_free(old);
}

void host_stop(struct host *h, bool is_orderly)
{
	struct process *p = h->process;

	trace("%s %s", is_orderly ? "stop" : "kill", h->name);
	loop_drain(&p->loop);
	job_tracker_stop(p->jobs);
	if (is_orderly) {
		journal_mark_uptime(p->journal);
		probe_table_stop(p->probes);
		alerter_stop(p->alerter);
		shared_state_disconnect(p->shared);
		loop_drain(&p->loop);
	}
	sender_sync_stop(p->sync);
	crash_holds_stop(p->holds);
	monitor_free(p->monitor);
	probe_table_free(p->probes);
	probe_runner_free(p->runner);
	event_queue_free(p->events);
	job_tracker_free(p->jobs);
	alerter_free(p->alerter);
	operator_requests_free(p->requests);
	cluster_health_free(p->health);
	subject_table_free(p->subjects);
	journal_free(p->journal);
	shared_state_free(p->shared);
	sender_sync_free(p->sync);
	crash_holds_free(p->holds);
	keyring_release(&p->keys);
	config_sections_free(p->sections);
	mem_free(p->loop.tasks);
	mem_free(p);
	h->process = NULL;
	h->state_ms = world.now_ms;
}
