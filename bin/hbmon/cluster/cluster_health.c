/*
 * Reports the health of the other monitors, this monitor's own faults, and the loss of quorum.
 *
 * Another monitor that is out of contact is reported when a deadline passes. The deadline is
 * extended if this monitor has just started, or if the other monitor has shut down in an orderly
 * way, so that monitors can be started and restarted one after another without alerts.
 *
 * The name of the monitor at each address is kept in the shared state (topic SHARED_MONITOR). A
 * monitor that starts while another is dead can therefore report the dead monitor under the name
 * that the rest of the cluster uses.
 *
 * A struct watched describes the monitor at one address of --observers:
 *
 * - link: the state of the replication with it (core/shared/shared_sync.h).
 * - name: the last name seen at that address, even before a restart.
 * - event_name: the name under which it is reported; empty until its first event.
 * - verdict: what was reported after it missed its deadline (suspect or down), or NO_VERDICT.
 */
#include "bin/hbmon/cluster/cluster_health.h"

#include <stdio.h>
#include <string.h>

#include "base/printable.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	GRACE_DETECTS = 10, /* after a start or an orderly stop, in detection times */
	CONFIRM_DETECTS = 2, /* for a difference in configuration, and after a stall */
	CHECKS_PER_DETECT = 4,
	OUTPUT_BYTES = 300,
	NAMES_BYTES = 170, /* a list of withheld subjects ends once it is this long */
	FAULT_BYTES = 1000
};

static const uint64_t name_lifetime_ms = (uint64_t)365 * 24 * 3600000;

/* What has been reported about a monitor that has missed its deadline. */
enum verdict {
	NO_VERDICT, /* it has missed none */
	VERDICT_SUSPECT, /* this monitor may be the one that is cut off */
	VERDICT_DOWN
};

struct watched {
	const struct shared_link *link;
	struct span key; /* the address, as a key of SHARED_MONITOR */
	char address[SHARED_NAME_BYTES + 1]; /* truncated to the length of a subject's name */
	char name[SHARED_NAME_BYTES + 1]; /* the last name seen there; empty if none */
	char event_name[SHARED_NAME_BYTES + 1]; /* the name in its events; empty if none yet */
	bool is_name_stored;
	enum verdict verdict;
	enum event_cause_kind cause; /* of the verdict */
	uint64_t due_ms; /* 0 while it is live */
	uint64_t mismatch_due_ms; /* 0 while the configurations agree */
};

/* The subjects that have no verdict because this monitor may be cut off. */
struct withheld {
	char names[NAMES_BYTES + sizeof(", receiver ") + HEARTBEAT_NAME_BYTES];
	size_t unnamed_count;
};

struct cluster_health {
	struct cluster_health_config config;
	const struct shared_sync *sync;
	struct loop_timer *timer;
	struct watched all[SHARED_LINKS_MAX];
	bool is_quorum_down;
	uint64_t isolated_ms; /* when a check last found no quorum */
	enum event_cause_kind fault_cause;
	char fault[FAULT_BYTES]; /* what is wrong with this monitor; empty if nothing */
	bool is_report_current; /* the faults have not changed since check_self last ran */
	bool is_cut_off, is_canary_unproven;
	struct withheld withheld;
	uint64_t withheld_due_ms; /* when to list them again */
};

/* --- Names. */

static void copy_name(char to[static SHARED_NAME_BYTES + 1], struct span from)
{
	(void)snprintf(to, SHARED_NAME_BYTES + 1, "%.*s", (int)from.len, from.data);
}

static void recall_name(const struct cluster_health *h, struct watched *watched)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(h->config.shared, SHARED_MONITOR, watched->key, entries);
	uint64_t latest = 0;

	/* The address may have had several monitors, so the latest entry counts. */
	for (size_t i = 0; i < count; i++) {
		if (entries[i].stamp < latest || !heartbeat_name_is_valid(entries[i].value))
			continue;
		latest = entries[i].stamp;
		copy_name(watched->name, entries[i].value);
	}
}

/*
 * Update the name of the monitor at an address. Until that monitor has given its name, recall the
 * name from the shared state. Afterwards, store it there once.
 */
static void update_name(const struct cluster_health *h, struct watched *watched)
{
	const char *link_name = watched->link->name;

	if (link_name[0] == '\0' && watched->name[0] == '\0')
		recall_name(h, watched);
	if (link_name[0] == '\0')
		return;
	if (watched->is_name_stored && strcmp(link_name, watched->name) == 0)
		return;
	copy_name(watched->name, span_str(link_name));
	watched->is_name_stored = true;
	if (watched->link->role == SHARED_LINK_OTHER)
		(void)shared_state_put(h->config.shared, SHARED_MONITOR, watched->key,
				       span_str(link_name), clock_wall_ms() + name_lifetime_ms);
}

const char *cluster_health_name(const struct cluster_health *h, uint32_t link)
{
	const struct watched *watched = &h->all[link];

	if (watched->name[0] == '\0' || watched->link->role != SHARED_LINK_OTHER)
		return watched->address;
	if (strcmp(watched->name, shared_state_name(h->config.shared)) == 0)
		return watched->address; /* the name belongs to this monitor */
	for (uint32_t i = 0; i < h->sync->link_count; i++) {
		const struct watched *other = &h->all[i];
		/* The name comes from earlier records, and the link has not confirmed it. */
		bool is_only_remembered = watched->link->name[0] == '\0';

		if (i == link)
			continue;
		if (strcmp(other->event_name, watched->name) == 0)
			return watched->address; /* another link's events already use the name */
		if (is_only_remembered && strcmp(other->name, watched->name) == 0)
			return watched->address; /* the name was also seen at another address */
	}
	return watched->name;
}

void cluster_health_each(const struct cluster_health *h, cluster_health_monitor_fn *each, void *arg)
{
	for (uint32_t i = 0; i < h->sync->link_count; i++) {
		const struct watched *watched = &h->all[i];

		if (watched->link->role != SHARED_LINK_SELF)
			each(arg,
			     watched->event_name[0] != '\0' ? watched->event_name
							    : cluster_health_name(h, i),
			     shared_sync_is_live(h->sync, watched->link, clock_now_ms()));
	}
}

/* --- The other monitors. */

static void post(const struct cluster_health *h, struct event *e)
{
	const struct subject *s =
		subject_table_find(h->config.subjects, span_str(e->name), e->type);

	e->previous = s == NULL ? PEER_UNKNOWN : s->state;
	e->blame = e->state == PEER_DOWN ? "unknown" : "-";
	subject_table_update(h->config.subjects, e);
}

/* Return the monitor's subject, or NULL if it has none or has been forgotten. */
static struct subject *subject_of(const struct cluster_health *h, const struct watched *watched)
{
	struct subject *s = subject_table_find(h->config.subjects, span_str(watched->event_name),
					       SUBJECT_MONITOR);

	return s == NULL || s->state == PEER_UNKNOWN ? NULL : s;
}

/* Post a state change of another monitor. Its first event fixes the name of its subject. */
static void post_monitor(const struct cluster_health *h, struct watched *watched,
			 enum peer_state state, const char *output)
{
	struct event e = { .name = watched->event_name,
			   .type = SUBJECT_MONITOR,
			   .state = state,
			   .cause = { .kind = state == PEER_UP ? CAUSE_HEARD : watched->cause },
			   .address = watched->address,
			   .output = span_str(output) };

	if (watched->event_name[0] == '\0')
		copy_name(watched->event_name,
			  span_str(cluster_health_name(h, (uint32_t)(watched - h->all))));
	/* Its silence counts from the last time at which this monitor had all of its state. */
	if (state == PEER_DOWN && watched->link->current_ms != 0)
		e.silent_ms = clock_now_ms() - watched->link->current_ms;
	post(h, &e);
}

/*
 * Report a monitor that has missed its deadline, with the most specific explanation. It is down,
 * unless it is merely silent and this monitor, having recently lacked a quorum, may be cut off.
 */
static void report_overdue(const struct cluster_health *h, struct watched *watched, uint64_t now_ms)
{
	bool was_isolated = now_ms < h->isolated_ms + CONFIRM_DETECTS * h->sync->detect_ms;
	struct err why = { .text = "it does not respond" };

	watched->cause = CAUSE_SILENT;
	if (watched->link->role == SHARED_LINK_DUPLICATE) {
		watched->cause = CAUSE_MISCONFIGURED;
		(void)err_set_hinted(
			&why, 0,
			ERR_TEXT("it is not counted, because its name %s is already in use",
				 watched->link->name),
			"list each monitor only once, and give it its own --name; "
			"a cloned state directory keeps the original's name until --name is set");
	} else if (shared_sync_is_heard(h->sync, watched->link, now_ms)) {
		watched->cause = CAUSE_MISCONFIGURED;
		(void)err_set_hinted(&why, 0, "it responds, but does not send its state",
				     "check that its --observers list all monitors");
	} else if (watched->link->left_ms != 0) { /* it has announced its shutdown */
		watched->cause = CAUSE_LEAVE;
		(void)err_set(&why, 0, "it was stopped and has not returned");
	} else if (watched->link->name[0] == '\0') {
		(void)err_set_hinted(&why, 0, "it has not responded since its observer started",
				     "check that it "
				     "runs with the same --key-file and --observers");
	}
	if (!was_isolated || watched->cause == CAUSE_MISCONFIGURED) {
		watched->verdict = VERDICT_DOWN;
		post_monitor(h, watched, PEER_DOWN, PRINTABLE_ERR(&why));
		return;
	}
	/* Its silence proves nothing, so it is only suspect. Post that once. */
	watched->cause = CAUSE_ISOLATED;
	if (watched->verdict == NO_VERDICT)
		post_monitor(h, watched, PEER_SUSPECT, PRINTABLE_ERR(&why));
	watched->verdict = VERDICT_SUSPECT;
}

/*
 * Report a monitor as up if it was reported as suspect or down. If its events have used its address
 * or a former name, then remove that subject.
 */
static void report_up(const struct cluster_health *h, struct watched *watched)
{
	struct subject *s;

	if (watched->verdict != NO_VERDICT)
		post_monitor(h, watched, PEER_UP, "");
	watched->verdict = NO_VERDICT;
	if (watched->event_name[0] == '\0' || strcmp(watched->event_name, watched->link->name) == 0)
		return;
	s = subject_of(h, watched);
	if (s != NULL)
		subject_retire(s);
	watched->event_name[0] = '\0';
}

/* Give a live monitor its subject, so that requests can select it and its uptime is counted. */
static void introduce(const struct cluster_health *h, struct watched *watched)
{
	if (watched->link->role == SHARED_LINK_OTHER && subject_of(h, watched) == NULL &&
	    strcmp(cluster_health_name(h, (uint32_t)(watched - h->all)), watched->link->name) == 0)
		post_monitor(h, watched, PEER_UP, "");
}

/*
 * Mark a live monitor as degraded while its roster (its --observers and --quorum) differs from this
 * monitor's. A difference must last for CONFIRM_DETECTS detection times.
 */
static void check_roster(const struct cluster_health *h, struct watched *watched,
			 struct shared_view view, uint64_t now_ms)
{
	struct subject *subject = subject_of(h, watched);
	bool is_degraded = subject != NULL && subject->suppression.is_degraded;
	struct err why;

	if (!view.is_settled || watched->link->roster.count == 0)
		return; /* one of the rosters is not known yet */
	if (!shared_sync_is_mismatched(h->sync, watched->link, now_ms)) {
		watched->mismatch_due_ms = 0;
		if (is_degraded)
			(void)subject_set_degraded(subject, false);
		return;
	}
	if (watched->mismatch_due_ms == 0)
		watched->mismatch_due_ms = now_ms + CONFIRM_DETECTS * h->sync->detect_ms;
	if (now_ms < watched->mismatch_due_ms || is_degraded)
		return;
	(void)err_set_hinted(
		&why, 0,
		ERR_TEXT("its monitors differ from those of %s: it has %u with a quorum of %u, "
			 "against %u and %u",
			 shared_state_name(h->config.shared), watched->link->roster.count,
			 watched->link->roster.quorum, view.count, view.quorum),
		"use the same --observers and --quorum everywhere");
	if (subject == NULL) /* create its subject, so that it can be degraded */
		post_monitor(h, watched, PEER_UP, "");
	(void)subject_degrade(subject_of(h, watched),
			      (struct event_cause){ .kind = CAUSE_MISCONFIGURED }, 0,
			      span_str(PRINTABLE_ERR(&why)));
}

/*
 * Update the state of one other monitor. If it is out of contact, maintain its deadline (due_ms),
 * and report the monitor once that has passed.
 */
static void check_monitor(const struct cluster_health *h, struct watched *watched,
			  struct shared_view view, uint64_t now_ms)
{
	const struct shared_link *link = watched->link;
	uint64_t detect_ms = h->sync->detect_ms, confirm_ms = CONFIRM_DETECTS * detect_ms;
	bool has_duplicate_name = link->role == SHARED_LINK_DUPLICATE;
	bool has_new_cause;

	if (link->role == SHARED_LINK_SELF || shared_sync_is_live(h->sync, link, now_ms)) {
		watched->due_ms = 0;
		report_up(h, watched);
		introduce(h, watched);
		check_roster(h, watched, view, now_ms);
		return;
	}
	watched->mismatch_due_ms = 0;

	/*
	 * Set the deadline if contact has just been lost (due_ms is 0). A duplicate name is
	 * reported within confirm_ms, so it also shortens a deadline that was extended.
	 */
	if (watched->due_ms == 0 || (has_duplicate_name && watched->due_ms > now_ms + confirm_ms))
		watched->due_ms = now_ms + (has_duplicate_name ? CONFIRM_DETECTS : 1) * detect_ms;
	/* Extend it if that monitor has stopped in an orderly way, and may be restarting. */
	if (link->left_ms != 0)
		watched->due_ms =
			num_max(watched->due_ms, link->left_ms + GRACE_DETECTS * detect_ms);
	/* Extend it after a start or a stall of this monitor. */
	watched->due_ms = num_max(watched->due_ms, h->sync->unsettled_ms + confirm_ms);
	/*
	 * Keep extending it while this monitor is cut off. When the network returns, a monitor
	 * responds some time before its state has arrived.
	 */
	if (watched->verdict == VERDICT_SUSPECT && !shared_sync_is_heard(h->sync, link, now_ms) &&
	    view.is_isolated && !has_duplicate_name)
		watched->due_ms = num_max(watched->due_ms, now_ms + confirm_ms);

	if (!view.is_settled || now_ms < watched->due_ms)
		return;
	/* A monitor that is down already is reported again only if its name is the new problem. */
	has_new_cause = has_duplicate_name && watched->cause != CAUSE_MISCONFIGURED;
	if (watched->verdict != VERDICT_DOWN || has_new_cause)
		report_overdue(h, watched, now_ms);
}

/* --- This monitor. */

static const char *describe_disk(struct cluster_health_faults faults)
{
	if (faults.has_disk_failed)
		return "it cannot write to its state directory, so a restart would lose events";
	if (faults.is_disk_full)
		return "the disk of its state directory is full, and it is using up its reserve";
	return "";
}

/*
 * Return the cause for the event about this monitor's faults. disk is from describe_disk. Each
 * fault needs its own cause, because an open warning is sent again only for a new cause.
 */
static enum event_cause_kind main_cause(const char *disk, bool is_cut_off, bool has_reload_failed)
{
	if (is_cut_off)
		return CAUSE_NO_RESPONSE; /* first, because it is the only critical fault */
	if (disk[0] != '\0')
		return CAUSE_START_FAILED;
	return has_reload_failed ? CAUSE_MISCONFIGURED : CAUSE_PARTIAL; /* a hook has failed */
}

void cluster_health_set_faults(struct cluster_health *h, struct cluster_health_faults faults)
{
	const char *disk = describe_disk(faults);
	bool has_reload_failed = faults.reload_error != NULL;
	bool is_cut_off = faults.canary_error != NULL && faults.canary_error[0] != '\0';
	const char *reload_prefix =
		has_reload_failed
			? "it still uses its previous configuration, because the reload failed: "
			: "";
	char text[FAULT_BYTES], cause[EVENT_CAUSE_TEXT_BYTES];

	/* Describe the faults of the disk, reload, canary and hook, separated by semicolons. */
	(void)snprintf(text, sizeof(text), "%s%s%s%s", disk,
		       disk[0] != '\0' && has_reload_failed ? "; " : "", reload_prefix,
		       has_reload_failed ? faults.reload_error : "");
	if (is_cut_off)
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
			       "%sit may be cut off from the network, because its canary fails: %s",
			       text[0] != '\0' ? "; " : "", faults.canary_error);
	if (faults.hook_subject != NULL)
		(void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
			       "%sits hook for %s failed (%s)", text[0] != '\0' ? "; " : "",
			       faults.hook_subject, event_cause_text(faults.hook_cause, cause));
	if (strcmp(text, h->fault) == 0) {
		if (text[0] != '\0')
			return; /* the faults are unchanged */
		/*
		 * There is still no fault. Go on only for the canary's first success, which may end
		 * a degraded condition from before a restart.
		 */
		if (faults.is_canary_unproven == h->is_canary_unproven)
			return;
	}
	h->is_cut_off = is_cut_off;
	h->is_canary_unproven = faults.is_canary_unproven;
	h->withheld_due_ms = 0; /* list the subjects whose alerts are withheld at once */
	memcpy(h->fault, text, strlen(text) + 1);
	h->fault_cause = main_cause(disk, is_cut_off, has_reload_failed);
	h->is_report_current = false;
	loop_timer_set(h->timer, loop_now_ms(h->config.loop));
}

static void add_withheld(void *arg, struct subject *s)
{
	struct withheld *w = arg;
	size_t size = strlen(w->names);

	if (s->state != PEER_SUSPECT || subject_last_event(s).reason.kind != CAUSE_ISOLATED)
		return;
	if (size >= NAMES_BYTES)
		w->unnamed_count++;
	else
		(void)snprintf(w->names + size, sizeof(w->names) - size, "%s%s %s",
			       size > 0 ? ", " : "", subject_type_names[subject_type(s)],
			       subject_name(s));
}

/* List the withheld subjects once per detection time, because each change runs the hooks. */
static void update_withheld(struct cluster_health *h, uint64_t now_ms)
{
	struct withheld w = { .unnamed_count = 0 };

	if (now_ms < h->withheld_due_ms)
		return;
	h->withheld_due_ms = now_ms + h->sync->detect_ms;
	if (h->is_cut_off)
		subject_table_each(h->config.subjects, add_withheld, &w);
	if (strcmp(w.names, h->withheld.names) != 0 || w.unnamed_count != h->withheld.unnamed_count)
		h->is_report_current = false;
	h->withheld = w;
}

/*
 * Mark this monitor as degraded, with the text of its faults. If it withholds alerts because it may
 * be cut off, also name those subjects. That has a cause of its own, so that an open alert is sent
 * again with the names.
 */
static void report_fault(const struct cluster_health *h, struct subject *self)
{
	struct event_cause cause = { .kind = h->fault_cause };
	struct buf text = BUF_INIT(2 * FAULT_BYTES);

	if (h->withheld.names[0] != '\0') {
		cause.kind = CAUSE_ISOLATED;
		buf_addf(&text, "it withholds alerts for %s", h->withheld.names);
		if (h->withheld.unnamed_count > 0)
			buf_addf(&text, " and %zu more", h->withheld.unnamed_count);
		buf_add_str(&text, "; ");
	}
	buf_add_str(&text, h->fault);
	(void)subject_degrade(
		self, cause, 0,
		span_of(buf_span(&text).data, (size_t)num_min(buf_span(&text).len, FAULT_BYTES)));
	buf_release(&text);
}

/*
 * Return whether the last fault has just ended, given that none is known. A fault from before a
 * restart lasts until the canary has responded.
 */
static bool has_fault_ended(const struct cluster_health *h)
{
	return !h->is_report_current && !h->is_canary_unproven;
}

/* Report this monitor as up once, and as degraded while it has a fault. */
static void check_self(struct cluster_health *h, struct shared_view view)
{
	const char *name = shared_state_name(h->config.shared);
	struct subject *self =
		subject_table_find(h->config.subjects, span_str(name), SUBJECT_MONITOR);
	bool has_fault = h->fault[0] != '\0';

	if (self == NULL || self->state != PEER_UP) {
		if (!has_fault && view.count == 1)
			return; /* a healthy monitor that runs alone reports nothing */
		if (!has_fault && view.live == 1 && !view.is_settled)
			return; /* it still waits for its first contact with another monitor */
		post(h, &(struct event){ .name = name,
					 .type = SUBJECT_MONITOR,
					 .state = PEER_UP,
					 .cause.kind = CAUSE_HEARD,
					 .address = "-" });
		self = subject_table_find(h->config.subjects, span_str(name), SUBJECT_MONITOR);
	}
	/*
	 * Report a fault unless the subject already shows it. is_report_current means that the
	 * faults are unchanged since the last call, but the degraded condition may have been
	 * cleared elsewhere.
	 */
	if (has_fault && !(h->is_report_current && self->suppression.is_degraded))
		report_fault(h, self);
	else if (!has_fault && self->suppression.is_degraded && has_fault_ended(h))
		(void)subject_set_degraded(self, false);
	h->is_report_current = true;
}

/* --- The quorum. */

/* Post an event if this monitor has lost or regained its quorum. */
static void check_quorum(struct cluster_health *h, struct shared_view view)
{
	struct event change = { .name = shared_state_name(h->config.shared),
				.type = SUBJECT_QUORUM };
	uint32_t not_overdue = view.count;
	const char *separator = "; no contact with";
	char output[OUTPUT_BYTES];
	bool has_changed;

	for (uint32_t i = 0; i < h->sync->link_count; i++)
		not_overdue -= h->all[i].verdict != NO_VERDICT ? 1 : 0;
	/*
	 * A lost quorum returns as soon as enough monitors are live. It is lost only when so many
	 * have missed their deadlines that the rest (not_overdue) are too few.
	 */
	if (h->is_quorum_down)
		has_changed = view.live >= view.quorum;
	else
		has_changed = view.is_settled && not_overdue < view.quorum;
	if (!has_changed)
		return;
	h->is_quorum_down = !h->is_quorum_down;
	(void)snprintf(output, sizeof(output), "%u of %u monitors are live, and the quorum is %u",
		       view.live, view.count, view.quorum);
	/* If the quorum is lost, list the monitors that have missed their deadlines. */
	for (uint32_t i = 0; h->is_quorum_down && i < h->sync->link_count; i++) {
		if (h->all[i].verdict == NO_VERDICT)
			continue;
		(void)snprintf(output + strlen(output), sizeof(output) - strlen(output), "%s %s",
			       separator, h->all[i].event_name);
		separator = ",";
	}
	change.state = h->is_quorum_down ? PEER_DOWN : PEER_UP;
	change.cause.kind = h->is_quorum_down ? CAUSE_ISOLATED : CAUSE_HEARD;
	change.output = span_str(output);
	post(h, &change);
}

/* Update the states of all monitors and of the quorum. This runs periodically, and on changes. */
static void check(void *arg)
{
	struct cluster_health *h = arg;
	uint64_t now_ms = clock_now_ms();
	struct shared_view v = shared_sync_view(h->sync, now_ms);

	if (v.is_isolated)
		h->isolated_ms = now_ms;
	for (uint32_t i = 0; i < h->sync->link_count; i++)
		update_name(h, &h->all[i]);
	for (uint32_t i = 0; i < h->sync->link_count; i++)
		check_monitor(h, &h->all[i], v, now_ms);
	update_withheld(h, now_ms);
	check_self(h, v);
	check_quorum(h, v);
	/* A monitor that runs alone needs periodic checks only while its canary fails. */
	if (h->sync->link_count > 0 || h->is_cut_off)
		loop_timer_set(h->timer, now_ms + h->sync->detect_ms / CHECKS_PER_DETECT);
}

/* --- Lifecycle. */

static enum verdict verdict_of(enum peer_state state)
{
	if (state == PEER_DOWN)
		return VERDICT_DOWN;
	return state == PEER_SUSPECT ? VERDICT_SUSPECT : NO_VERDICT;
}

/*
 * Resume a monitor's or quorum's subject that was read from the journal. Forget it if it no longer
 * matches this monitor's name or an address in --observers.
 */
static void restore_subject(void *arg, struct subject *subject)
{
	struct cluster_health *h = arg;
	const char *address;

	if (subject_type(subject) == SUBJECT_QUORUM) {
		if (strcmp(subject_name(subject), shared_state_name(h->config.shared)) == 0)
			h->is_quorum_down = subject->state == PEER_DOWN;
		else
			subject_retire(subject);
	}
	if (subject_type(subject) != SUBJECT_MONITOR)
		return;
	address = subject_last_event(subject).address;
	if (strcmp(subject_name(subject), shared_state_name(h->config.shared)) == 0 &&
	    (address == NULL || strcmp(address, "-") == 0))
		return; /* this monitor's own subject, which has no address */
	/* Give another monitor's subject to the first link with its address that has none. */
	for (uint32_t i = 0; address != NULL && i < h->sync->link_count; i++) {
		struct watched *watched = &h->all[i];

		if (watched->event_name[0] == '\0' && strcmp(watched->address, address) == 0) {
			copy_name(watched->event_name, span_str(subject_name(subject)));
			watched->verdict = verdict_of(subject->state);
			watched->cause = subject_last_event(subject).reason.kind;
			return;
		}
	}
	subject_retire(subject);
}

struct cluster_health *cluster_health_new(const struct cluster_health_config *config)
{
	struct cluster_health *h = mem_zalloc(1, sizeof(*h));
	struct span rest = span_str(config->observers == NULL ? "" : config->observers);

	h->config = *config;
	h->sync = shared_state_sync(config->shared);
	for (uint32_t i = 0; i < h->sync->link_count; i++) {
		struct watched *watched = &h->all[i];

		/* The links are in the order of --observers. The address is the key of its name. */
		(void)span_cut(&rest, ',', &watched->key);
		watched->key.len =
			watched->key.len < SHARED_KEY_BYTES ? watched->key.len : SHARED_KEY_BYTES;
		copy_name(watched->address, watched->key);
		watched->link = &h->sync->links[i];
		watched->due_ms = clock_now_ms() + GRACE_DETECTS * h->sync->detect_ms;
	}
	subject_table_each(config->subjects, restore_subject, h);
	h->timer = loop_timer_new(config->loop, check, h);
	loop_timer_set(h->timer, loop_now_ms(config->loop));
	shared_state_subscribe(config->shared, SHARED_MONITOR,
			       &(struct shared_subscriber){ .on_view = check, .arg = h });
	return h;
}

void cluster_health_free(struct cluster_health *h)
{
	if (h == NULL)
		return;
	loop_timer_free(h->timer);
	mem_free(h);
}

static void write_topic_sample(struct metrics_writer *w, size_t topic, uint64_t value)
{
	metrics_sample(w, &(struct metrics_label){ "topic", shared_topic_names[topic] }, 1, value);
}

static void write_quota_metrics(const struct shared_quota *topics, struct metrics_writer *w)
{
	metrics_begin(w, "shared_bytes", METRICS_GAUGE,
		      "Memory that the state shared between monitors uses.");
	for (size_t i = 0; i < SHARED_TOPICS; i++)
		write_topic_sample(w, i, topics[i].bytes);
	metrics_begin(w, "shared_limit_bytes", METRICS_GAUGE,
		      "Memory above which entries of other monitors are refused.");
	for (size_t i = 0; i < SHARED_TOPICS; i++)
		write_topic_sample(w, i, topics[i].bytes_max);
	metrics_begin(w, "shared_refused_total", METRICS_COUNTER,
		      "Entries of other monitors that did not fit the shared state.");
	for (size_t i = 0; i < SHARED_TOPICS; i++)
		write_topic_sample(w, i, topics[i].refused_count);
}

void cluster_health_write_metrics(const struct cluster_health *h, struct metrics_writer *w)
{
	struct shared_view v = shared_state_view(h->config.shared);

	metrics_gauge(w, "monitors", "Configured monitors, including this one.", v.count);
	metrics_gauge(w, "monitors_live", "Monitors that are in contact, including this one.",
		      v.live);
	metrics_gauge(w, "monitors_quorum", "Live monitors that are needed for a quorum.",
		      v.quorum);
	write_quota_metrics(h->sync->table.topics, w);
}
