/*
 * Texts that are put together are in the description; all others are constants, or the member's.
 */
#include "monitor/receiver/describe.h"

#include <stdio.h>

#include "base/banned.h"

/* What has failed, with its name where that is not the sender's. */
static const char *blame_text(struct description *d, const struct sender *s)
{
	const struct inventory_entry *entry;
	const char *own = s->monitor == NULL ? "monitor" : monitor_name(s->monitor);

	switch (s->blame) {
	case LOCATE_NOBODY:
		return "-";
	case LOCATE_UNKNOWN:
		return "unknown";
	case LOCATE_PROCESS:
		return "process";
	case LOCATE_HOST:
		return "host";
	case LOCATE_LINK:
	case LOCATE_LINK_FROM:
		(void)snprintf(d->blame, sizeof(d->blame), "link:%s%c%s", s->name,
			       s->blame == LOCATE_LINK ? '-' : '>', own);
		break;
	case LOCATE_ZONE:
	case LOCATE_OWN_ZONE:
		entry = monitor_inventory_entry(s->monitor,
						s->blame == LOCATE_ZONE ? s->name : own);
		(void)snprintf(d->blame, sizeof(d->blame), "zone:%s",
			       entry == NULL || entry->zone == NULL ? "-" : entry->zone);
		break;
	case LOCATE_OBSERVER:
		(void)snprintf(d->blame, sizeof(d->blame), "observer:%s", own);
		break;
	}
	return d->blame;
}

const struct event *describe_sender(struct description *d, const struct sender *s, uint64_t now_us)
{
	d->event = (struct event){
		.name = s->name,
		.state = s->peer.state,
		.previous = s->peer.previous,
		.cause = event_cause_from_peer(s->peer.cause, s->status),
		.silent_ms = s->heard_us == 0 ? 0 : (now_us - s->heard_us) / 1000,
		.blame = blame_text(d, s),
		.address = s->address.size == 0 ? "-" : address_text(&s->address, d->address),
		.incarnation = s->incarnation,
		.token = s->token,
		.interval_us = s->peer.detector.interval_us,
	};
	return &d->event;
}

const struct event *describe_job(struct description *d, const struct job_entry *e)
{
	d->event = (struct event){
		.time_ms = e->changed_ms,
		.name = e->name,
		.state = e->job.state,
		.previous = e->job.previous,
		.cause = event_cause_from_peer(e->job.cause, e->job.status),
		.address = "-",
		.output = e->output,
		.blame = e->job.cause == PEER_EXIT && e->job.status != 0 ? "process" : "-",
		.incarnation = e->run,
		.is_job = true,
	};
	return &d->event;
}
