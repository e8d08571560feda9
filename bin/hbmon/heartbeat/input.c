/*
 * Creates, reloads and stops the components through which a monitor receives heartbeats.
 *
 * Each component is created before the components that use it, and stopped after them.
 */
#include "bin/hbmon/heartbeat/input.h"

#include <errno.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/clock.h"
#include "bin/hbmon/heartbeat/crash_hold.h"
#include "bin/hbmon/heartbeat/diagnosis.h"
#include "bin/hbmon/heartbeat/expiry.h"
#include "bin/hbmon/heartbeat/sender_sync.h"
#include "bin/hbmon/heartbeat/tcp_listener.h"
#include "bin/hbmon/heartbeat/udp_listener.h"
#include "bin/hbmon/keys/key_files.h"

#include "base/banned.h"

/* The contents of the files that a configuration names. */
struct input_files {
	struct keyring keys;
	struct probe_spec *canary; /* NULL if there is none, or once the runner has it */
	const struct config_sections *sections; /* borrowed */
	struct map awaited; /* declared sender -> when it must have appeared, or UINT64_MAX */
};

struct input {
	struct loop *loop;
	const char *listen;
	bool may_face_network; /* at start-up: there is a key, or --insecure */
	struct input_outputs outputs;
	struct input_files files;
	struct monitor *monitor;
	struct observers *observers; /* may be NULL */
	struct sender_sync *sync;
	struct crash_holds *holds;
	struct diagnosis *diagnosis;
	struct udp_listener *udp;
	struct tcp_listener *tcp;
	struct address_list bound;
	struct loop_timer *missing_timer; /* runs mark_missing_senders */
	struct loop_timer *expiry_timer; /* runs expire_senders */
	uint64_t quorum_since_ms; /* since when every pass has found a quorum, or 0 */
	uint64_t first_due_ms; /* when the senders that start along with this monitor are due */
};

enum {
	FIRST_WAITS = 10, /* detection times, on top of FIRST_MS, for a sender to appear */
	FIRST_MS = 10000
};

/* --- Validation. */

static bool may_face_network(const struct input_config *c)
{
	return c->key_file != NULL || c->is_insecure;
}

static int check_loopback(const struct address_list *list, struct err *err)
{
	for (uint32_t i = 0; i < list->count; i++)
		if (!address_is_loopback(&list->all[i]))
			return err_set_hinted(
				err, -EINVAL,
				"a non-loopback address requires --key-file or --insecure",
				KEY_FILES_CREATE_HINT);
	return 0;
}

static int resolve_listen(const char *listen, bool is_network_allowed, struct address_list *out,
			  struct err *err)
{
	int error = address_resolve(span_str(listen), out, err);

	if (error == 0 && !is_network_allowed)
		error = check_loopback(out, err);
	return error < 0 ? err_wrap(err, error, "--listen %s", listen) : 0;
}

static int check_quorum(const struct input_config *c, struct err *err)
{
	int count = c->observers == NULL ? 0 : observers_check_list(c->observers, err);

	if (count < 0)
		return count;
	if (c->quorum > 0 && c->observers == NULL)
		return err_set(err, -EINVAL, "--quorum requires --observers");
	if (c->quorum > 1 + (uint64_t)count)
		return err_set(err, -EINVAL, "--quorum %u: exceeds the number of observers",
			       (unsigned)c->quorum);
	return 0;
}

/* Create the probe for --canary, a known-good target that tests this monitor's own network. */
static int open_canary(struct probe_spec **out, const struct input_config *c, struct err *err)
{
	struct probe_settings settings = { .target = c->canary,
					   .timeout_ms = c->detect_ms,
					   .inherits_redirects = true,
					   .inherits_certificate_warning = true };
	struct url url;
	const char *invalid_key;
	int error;

	/* probe_url_parse returns NULL for a valid URL. probe_spec_open reports an invalid one. */
	if (probe_url_parse(span_str(c->canary), &url) == NULL && url_scheme_is_http(url.scheme)) {
		settings.status = "200-399";
		if (url.scheme == URL_HTTPS)
			settings.tls = c->canary_tls;
	}
	error = probe_spec_open(out, &settings, NULL, &invalid_key, err);
	return error < 0 ? err_wrap(err, error, "--canary") : 0;
}

static void adopt_canary(struct input *in)
{
	struct probe_canary *canary = probe_runner_canary(in->outputs.runner);

	probe_spec_release(canary->spec);
	canary->spec = in->files.canary;
	in->files.canary = NULL;
	probe_runner_ask_canary(in->outputs.runner);
}

static void release_files(struct input_files *files)
{
	probe_spec_release(files->canary);
	keyring_release(&files->keys);
	map_release(&files->awaited);
}

/* Validate the reloadable settings, and read their files. The caller always releases *out. */
static int read_files(struct input_files *out, const struct input_config *c, struct err *err)
{
	struct hmac *master_key = NULL, *old_master_key = NULL;
	int error = check_quorum(c, err);

	*out = (struct input_files){ .sections = c->sections };
	map_init(&out->awaited, 1); /* a constant seed, because the names are trusted */
	if (error == 0)
		error = inventory_check(c->sections, err);
	if (error == 0 && c->old_key_file != NULL && c->key_file == NULL)
		error = err_set(err, -EINVAL, "--old-key-file requires --key-file");
	if (error == 0 && c->key_file != NULL)
		error = key_files_open_monitor(c->key_file, &master_key, err);
	if (error == 0 && c->old_key_file != NULL)
		error = key_files_open_monitor(c->old_key_file, &old_master_key, err);
	if (error == 0 && c->canary != NULL)
		error = open_canary(&out->canary, c, err);
	keyring_init(&out->keys, master_key, old_master_key);
	return error;
}

int input_check(const struct input_config *config, struct err *err)
{
	struct address_list list = { .count = 0 };
	struct input_files files;
	int error = read_files(&files, config, err);

	release_files(&files);
	if (error == 0)
		error = resolve_listen(config->listen, may_face_network(config), &list, err);
	return error;
}

/* --- Expected senders. */

/*
 * Declare the expected senders down that have not appeared in time, and set the timer for the next
 * deadline. The map `awaited` has the deadline of each expected sender.
 */
static void mark_missing_senders(void *arg)
{
	struct input *in = arg;
	uint64_t next_ms = UINT64_MAX;

	for (size_t i = 0; i < in->files.awaited.count; i++) {
		struct map_entry *entry = &in->files.awaited.entries[i];

		if (entry->value > loop_now_ms(in->loop)) { /* not due yet */
			next_ms = entry->value < next_ms ? entry->value : next_ms;
			continue;
		}
		entry->value = UINT64_MAX; /* check each sender only once */
		monitor_mark_missing(in->monitor, entry->key);
	}
	if (next_ms == UINT64_MAX)
		map_release(&in->files.awaited); /* no deadline is left */
	loop_timer_set(in->missing_timer, next_ms);
}

/*
 * Fill in files->awaited with the time by which each declared sender must have appeared. A sender
 * that `old` declares too keeps its deadline, or stays without one if that has been dropped.
 */
static void set_deadlines(struct input_files *files, const struct input_files *old,
			  uint64_t new_due_ms)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(files->sections, &sender_section, s)) != NULL) {
		struct span name = span_str(s->name);
		const uint64_t *due_ms = inventory_declares(old->sections, name)
						 ? map_find(&old->awaited, name)
						 : &new_due_ms;

		if (!s->is_pattern && due_ms != NULL)
			(void)map_add(&files->awaited, name, *due_ms); /* names are unique */
	}
}

static uint64_t first_due_ms(const struct input *in, const struct input_config *c)
{
	return loop_now_ms(in->loop) + FIRST_MS + FIRST_WAITS * c->detect_ms;
}

/* --- Expiry. */

static struct expiry_pass expiry_pass_of(const struct input *in,
					 const struct config_sections *sections)
{
	return (struct expiry_pass){ .monitor = in->monitor,
				     .subjects = in->outputs.subjects,
				     .sections = sections,
				     .now_ms = clock_wall_ms() };
}

/* Make a pass that applies the time limits of stopped senders (expiry.h), and schedule the next. */
static void expire_senders(void *arg)
{
	struct input *in = arg;
	struct expiry_pass pass = expiry_pass_of(in, in->files.sections);
	const struct shared_view view = shared_state_view(in->outputs.shared);
	const uint64_t now_ms = loop_now_ms(in->loop), detect_ms = monitor_detect_ms(in->monitor);
	uint64_t next_ms = now_ms + expiry_interval_ms(pass.sections), informed_ms;

	if (view.is_isolated)
		in->quorum_since_ms = 0;
	else if (in->quorum_since_ms == 0)
		in->quorum_since_ms = now_ms;
	/*
	 * Absences are judged only while this monitor is informed: it has had a quorum for two
	 * detection times, and so would know of a sender's return.
	 */
	informed_ms = in->quorum_since_ms + 2 * detect_ms;
	pass.is_informed = in->quorum_since_ms != 0 && now_ms >= informed_ms;
	/* Run again early, or a monitor that keeps restarting would never report an absence. */
	if (!pass.is_informed) {
		uint64_t retry_ms = in->quorum_since_ms != 0 ? informed_ms : now_ms + detect_ms / 2;

		next_ms = num_min(next_ms, retry_ms);
	}
	/*
	 * Senders may be starting along with this monitor, and have until first_due_ms to appear.
	 * Until then, judge the absence of a sender that was restored from the journal as of the
	 * time at which the monitor last ran. That time advances with each start, so restarts do
	 * not renew the wait.
	 */
	pass.restored_now_ms = pass.now_ms;
	if (now_ms < in->first_due_ms) {
		pass.restored_now_ms = in->outputs.previous_run_ms;
		next_ms = num_min(next_ms, in->first_due_ms);
	}
	tcp_listener_pin_senders(in->tcp); /* the pass must not free senders that are in use */
	expiry_run(&pass);
	loop_timer_set(in->expiry_timer, next_ms);
}

/* --- Lifecycle. */

int input_listen(struct input *in, struct err *err)
{
	struct address_list list = { .count = 0 };
	int error = resolve_listen(in->listen, in->may_face_network, &list, err);

	if (error < 0)
		return error;
	error = tcp_listener_listen(in->tcp, &list, &in->bound, err);
	if (error == 0)
		error = udp_listener_listen(in->udp, &in->bound, err);
	return error < 0 ? err_wrap(err, error, "--listen %s", in->listen) : 0;
}

static void open_monitor(struct input *in, const struct input_config *c, struct loop *loop)
{
	struct monitor_config config = { .loop = loop,
					 .name = shared_state_name(in->outputs.shared),
					 .detect_ms = c->detect_ms,
					 .keys = &in->files.keys,
					 .has_observers = c->observers != NULL,
					 .subjects = in->outputs.subjects,
					 .audit = in->outputs.audit };

	in->monitor = monitor_new(&config);
}

/* Create the diagnosis of silent senders, and the exchange with any other monitors. */
static void open_diagnosis(struct input *in, const struct input_config *c, struct loop *loop)
{
	struct observers_config observers_config = { .loop = loop,
						     .monitor = in->monitor,
						     .shared = in->outputs.shared,
						     .keys = &in->files.keys,
						     .name = shared_state_name(in->outputs.shared),
						     .detect_us = c->detect_ms * 1000 };
	struct diagnosis_config config = { .loop = loop,
					   .monitor = in->monitor,
					   .runner = in->outputs.runner,
					   .quorum = (uint32_t)c->quorum,
					   .first_due_us = in->first_due_ms * 1000,
					   .detect_us = c->detect_ms * 1000 };

	if (c->observers != NULL)
		in->observers = observers_new(&observers_config, c->observers);
	config.observers = in->observers;
	in->diagnosis = diagnosis_new(&config);
}

static void acknowledge_reports(void *arg)
{
	struct input *in = arg;

	if (in->tcp != NULL)
		tcp_listener_acknowledge(in->tcp);
}

int input_open(struct input **out, const struct input_config *config,
	       const struct input_outputs *outputs, struct loop *loop, struct err *err)
{
	struct input *in = mem_zalloc(1, sizeof(*in));
	int error;

	in->loop = loop;
	in->listen = config->listen;
	in->may_face_network = may_face_network(config);
	in->outputs = *outputs;
	error = read_files(&in->files, config, err);
	if (error < 0) {
		input_free(in);
		return error;
	}
	in->first_due_ms = first_due_ms(in, config);
	adopt_canary(in);
	open_monitor(in, config, loop);
	open_diagnosis(in, config, loop);
	in->udp = udp_listener_new(loop, in->monitor, in->observers);
	in->tcp = tcp_listener_new(loop, in->monitor, outputs->jobs);
	in->missing_timer = loop_timer_new(loop, mark_missing_senders, in);
	set_deadlines(&in->files, &(struct input_files){ .sections = NULL }, in->first_due_ms);
	mark_missing_senders(in); /* only sets the timer */
	in->expiry_timer = loop_timer_new(loop, expire_senders, in);
	expire_senders(in); /* first, so that expired senders occupy no slots */
	monitor_restore(in->monitor);
	job_tracker_subscribe(outputs->jobs, acknowledge_reports, in);
	in->sync = sender_sync_new(&(struct sender_sync_config){ .loop = loop,
								 .shared = outputs->shared,
								 .events = outputs->events,
								 .subjects = outputs->subjects,
								 .monitor = in->monitor });
	in->holds = crash_holds_new(&(struct crash_holds_config){ .loop = loop,
								  .shared = outputs->shared,
								  .events = outputs->events,
								  .monitor = in->monitor });
	*out = in;
	return 0;
}

int input_reload(struct input *in, const struct input_config *config, struct err *err)
{
	struct input_files files;
	int error = read_files(&files, config, err);
	const struct expiry_pass pass = expiry_pass_of(in, files.sections);

	/* Without a key or --insecure, the addresses that are already bound must be loopback. */
	if (error == 0 && !may_face_network(config) && check_loopback(&in->bound, err) < 0)
		error = err_wrap(err, -EINVAL, "--listen %s", in->listen);
	if (error < 0) {
		release_files(&files);
		return error;
	}
	/* Nothing can fail from here on. Compare the old and new declarations, and then switch. */
	set_deadlines(&files, &in->files, first_due_ms(in, config));
	expiry_forget_removed(&pass, in->files.sections);
	release_files(&in->files);
	in->files = files;
	observers_reload(in->observers, config->detect_ms * 1000);
	adopt_canary(in);
	diagnosis_reload(in->diagnosis, (uint32_t)config->quorum, config->detect_ms * 1000);
	monitor_reload(in->monitor, config->detect_ms);
	mark_missing_senders(in);
	expire_senders(in);
	return 0;
}

void input_write_metrics(const struct input *in, struct metrics_writer *w)
{
	static const char *const reasons[MONITOR_REJECTIONS] = { "malformed", "unauthenticated",
								 "limit" };
	const struct monitor_stats *stats;

	if (in->monitor == NULL)
		return;
	stats = monitor_stats(in->monitor);
	metrics_counter(w, "heartbeats_total",
			"Heartbeats and other messages from senders that passed authentication.",
			stats->accepted);
	metrics_begin(w, "heartbeats_rejected_total", METRICS_COUNTER,
		      "Heartbeats and other messages that were rejected.");
	for (size_t i = 0; i < MONITOR_REJECTIONS; i++)
		metrics_sample(w, &(struct metrics_label){ "reason", reasons[i] }, 1,
			       stats->rejected[i]);
}

void input_stop(struct input *in)
{
	if (in == NULL)
		return;
	loop_timer_free(in->missing_timer);
	loop_timer_free(in->expiry_timer);
	tcp_listener_free(in->tcp);
	udp_listener_free(in->udp);
	observers_stop(in->observers);
	sender_sync_stop(in->sync);
	crash_holds_stop(in->holds);
	monitor_free(in->monitor);
	in->missing_timer = in->expiry_timer = NULL;
	in->tcp = NULL;
	in->udp = NULL;
	in->monitor = NULL;
}

void input_free(struct input *in)
{
	if (in == NULL)
		return;
	input_stop(in);
	sender_sync_free(in->sync);
	crash_holds_free(in->holds);
	diagnosis_free(in->diagnosis);
	observers_free(in->observers);
	release_files(&in->files);
	mem_free(in);
}

const struct monitor *input_monitor(const struct input *in)
{
	return in == NULL ? NULL : in->monitor;
}

const struct address *input_address(const struct input *in)
{
	return &in->bound.all[0];
}
