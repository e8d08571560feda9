/*
 * Runs one reporter for each monitor of a job, and works out which reports have been delivered.
 * Each reporter has its own queue, because a spooled report goes only to the monitors of its run.
 */
#include "bin/hbmon/sender/job_outbox.h"

#include "base/mem.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/sender/job_report.h"

#include "base/banned.h"

enum {
	NOTICE_MS = 5000, /* time allowed for delivery after the job has ended */
	LINGER_MS = 250, /* time allowed for the other monitors after the first has answered */
	OWN_BYTES = 2 * HEARTBEAT_BYTES_MAX /* for the two frames of this run */
};

/* What some monitor has done with a report. */
enum receipt {
	RECORDED = 1,
	UNANSWERED = 2
};

struct job_outbox {
	struct local_sender *sender;
	const struct job_spool *spool;
	struct job_queue queues[TARGETS_MAX]; /* one for each of sender->monitors */
	struct job_reporter *reporters[TARGETS_MAX]; /* likewise */
	struct buf own_entry; /* the spool entry of this run, once it has ended */
	uint64_t last_spooled;
	struct loop_timer *timer; /* ends the delivery */
	uint64_t deadline_ms; /* of the timer */
};

/* --- Results. */

/* Add the receipts of one monitor to a map from run IDs to sets of enum receipt. */
static void add_receipts(const struct job_outbox *o, size_t index, struct map *runs)
{
	const struct job_delivery *d = job_reporter_delivery(o->reporters[index]);
	const struct span all = buf_span(&o->queues[index].reports);
	struct heartbeat h;

	for (struct span rest = all; job_report_next(&rest, &h);) {
		const struct span id = span_of(&h.incarnation, sizeof(h.incarnation));

		if (h.type != HEARTBEAT_JOB_END)
			continue;
		(void)map_add(runs, id, 0); /* another monitor may have added it */
		if (all.len - rest.len > d->answered)
			*map_find(runs, id) |= UNANSWERED;
		else if (!d->is_undeclared)
			*map_find(runs, id) |= RECORDED;
	}
}

/*
 * Fill a new map with the runs whose reports need not be sent again: some monitor has recorded the
 * report, or all have answered it, if only to say that the job has no section. Return whether other
 * runs remain.
 */
static bool find_delivered(const struct job_outbox *o, struct map *runs)
{
	size_t count;

	map_init(runs, 0);
	for (size_t i = 0; i < o->sender->monitor_count; i++)
		add_receipts(o, i, runs);
	count = runs->count;
	for (size_t i = count; i > 0; i--)
		if (runs->entries[i - 1].value == UNANSWERED)
			map_remove(runs, runs->entries[i - 1].key);
	return runs->count < count;
}

bool job_outbox_has_undelivered(const struct job_outbox *o)
{
	struct map delivered;
	bool has_undelivered = find_delivered(o, &delivered);

	map_release(&delivered);
	return has_undelivered;
}

int job_outbox_save(const struct job_outbox *o)
{
	struct map delivered;
	int r = 0;

	(void)find_delivered(o, &delivered); /* the file keeps the others */
	if (delivered.count > 0 || o->own_entry.size > 0)
		r = job_spool_update(o->spool, buf_span(&o->own_entry), &delivered);
	map_release(&delivered);
	return r;
}

void job_outbox_warn(const struct job_outbox *o, bool is_lost)
{
	for (size_t i = 0; i < o->sender->monitor_count; i++) {
		const struct job_delivery *d = job_reporter_delivery(o->reporters[i]);
		const struct span to = o->sender->monitors[i], name = o->sender->name;

		if (d->is_undeclared)
			log_warning_hint(LOG_TEXT("%.*s: a missed run will go unnoticed, because "
						  "the job has no schedule",
						  (int)to.len, to.data),
					 "add a section [job %.*s] to hbmon.conf", (int)name.len,
					 name.data);
		else if (d->answered < o->queues[i].reports.size)
			log_warning("%.*s: %s%s", (int)to.len, to.data,
				    d->why.text[0] == '\0' ? "no response" : d->why.text,
				    is_lost ? "; the report is lost" : "");
	}
}

/* --- Delivery. */

static void set_deadline(struct job_outbox *o, uint64_t after_ms)
{
	uint64_t at_ms = clock_now_ms() + after_ms;

	if (at_ms < o->deadline_ms)
		o->deadline_ms = at_ms;
	loop_timer_set(o->timer, o->deadline_ms);
}

static void on_reporter_done(void *arg)
{
	struct job_outbox *o = arg;
	size_t done = 0;

	for (size_t i = 0; i < o->sender->monitor_count; i++)
		done += job_reporter_delivery(o->reporters[i])->is_done ? 1 : 0;
	if (done == o->sender->monitor_count)
		loop_stop(o->sender->loop);
	else if (!job_outbox_has_undelivered(o))
		set_deadline(o, LINGER_MS);
}

static void on_deadline(void *arg)
{
	const struct job_outbox *o = arg;

	loop_stop(o->sender->loop);
}

static void queue_spooled(struct job_outbox *o, struct span entries)
{
	struct job_spool_entry entry;

	while (job_spool_next(&entries, o->sender->name, &entry))
		for (size_t i = 0; i < o->sender->monitor_count; i++)
			if (job_spool_is_meant_for(&entry, o->sender->monitors[i])) {
				buf_add(&o->queues[i].reports, entry.report);
				o->last_spooled = entry.run;
			}
}

struct job_outbox *job_outbox_new(struct local_sender *sender, const struct job_spool *spool,
				  bool may_wait)
{
	struct job_outbox *o = mem_zalloc(1, sizeof(*o));
	struct buf entries = BUF_INIT(JOB_SPOOL_READ_BYTES);

	o->sender = sender;
	o->spool = spool;
	o->timer = loop_timer_new(sender->loop, on_deadline, o);
	o->deadline_ms = UINT64_MAX;
	buf_init(&o->own_entry, OWN_BYTES);
	for (size_t i = 0; i < sender->monitor_count; i++) {
		o->queues[i] = (struct job_queue){ .sender = sender,
						   .on_done = on_reporter_done,
						   .arg = o };
		buf_init(&o->queues[i].reports, JOB_SPOOL_READ_BYTES + OWN_BYTES);
		o->reporters[i] = job_reporter_new(&o->queues[i], sender->monitors[i]);
	}
	job_spool_read(spool, may_wait, &entries);
	queue_spooled(o, buf_span(&entries));
	buf_release(&entries);
	return o;
}

uint64_t job_outbox_last_spooled(const struct job_outbox *o)
{
	return o->last_spooled;
}

void job_outbox_add(struct job_outbox *o, const struct heartbeat *report)
{
	uint8_t bytes[HEARTBEAT_BYTES_MAX];
	const struct span frame = span_of(bytes, heartbeat_sign(report, NULL, bytes));

	for (size_t i = 0; i < o->sender->monitor_count; i++)
		buf_add(&o->queues[i].reports, frame);
	if (report->type == HEARTBEAT_JOB_END)
		job_spool_encode(o->sender, frame, &o->own_entry);
}

void job_outbox_finish(struct job_outbox *o, bool is_persistent)
{
	set_deadline(o, NOTICE_MS);
	for (size_t i = 0; i < o->sender->monitor_count; i++) {
		o->queues[i].is_persistent = is_persistent;
		job_reporter_finish(o->reporters[i]);
	}
}

void job_outbox_close(struct job_outbox *o)
{
	for (size_t i = 0; i < o->sender->monitor_count; i++)
		job_reporter_close(o->reporters[i]);
}

void job_outbox_free(struct job_outbox *o)
{
	for (size_t i = 0; i < o->sender->monitor_count; i++) {
		job_reporter_free(o->reporters[i]);
		buf_release(&o->queues[i].reports);
	}
	buf_release(&o->own_entry);
	loop_timer_free(o->timer);
	mem_free(o);
}
