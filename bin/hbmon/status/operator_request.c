/*
 * Parses the requests that `hbmon set`, `hbmon ack` and `hbmon forget` send to a monitor, and
 * applies them to the selected subjects, which may also be monitors and receivers.
 *
 * A request is parsed completely before it is applied, so a malformed request changes nothing.
 */
#include "bin/hbmon/status/operator_request.h"

#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "bin/hbmon/cluster/failure_marks.h"
#include "bin/hbmon/cluster/maintenance.h"
#include "bin/hbmon/job/undeclared_job.h"
#include "bin/hbmon/status/status_source.h"

#include "base/banned.h"

enum operator_request_kind {
	MAINTAIN,
	DEGRADE,
	ACKNOWLEDGE,
	FORGET
};

struct operator_requests {
	struct operator_requests_config config;
	struct maintenance *maintenance;
	struct failure_marks *marks;
	/* Where the latest request is on the disk, and among the changes of the shared table. */
	uint64_t position, change_number;
};

struct operator_request {
	struct operator_requests *owner;
	enum operator_request_kind kind;
	uint64_t for_ms;
	bool is_on;
	char pattern[MAINTENANCE_SELECTOR_BYTES + 1];
	struct out *out;
	size_t count; /* number of affected subjects */
};

/* Parse "VERB [VALUE] SELECTOR", separated by tabs. Return false if it is malformed. */
static bool parse_request(struct operator_request *request, struct span text)
{
	struct span word, value = SPAN_LITERAL("");

	if (!span_cut(&text, '\t', &word))
		return false;
	if (span_equal(word, SPAN_LITERAL("maintain")))
		request->kind = MAINTAIN;
	else if (span_equal(word, SPAN_LITERAL("degrade")))
		request->kind = DEGRADE;
	else if (span_equal(word, SPAN_LITERAL("acknowledge")))
		request->kind = ACKNOWLEDGE;
	else if (span_equal(word, SPAN_LITERAL("forget")))
		request->kind = FORGET;
	else
		return false;
	/* Only maintain and degrade have a value. */
	if ((request->kind == MAINTAIN || request->kind == DEGRADE) &&
	    !span_cut(&text, '\t', &value))
		return false;
	request->is_on = span_equal(value, SPAN_LITERAL("on"));
	if (request->kind == MAINTAIN &&
	    num_parse(value, 0, MAINTENANCE_MS_MAX, &request->for_ms) < 0)
		return false;
	/* The rest is the selector. */
	if (text.len == 0 || text.len >= sizeof(request->pattern))
		return false;
	memcpy(request->pattern, text.data, text.len);
	request->pattern[text.len] = '\0';
	return true;
}

static void write_name(struct operator_request *r, const char *name)
{
	out_add(r->out, span_str(name));
	out_char(r->out, '\n');
	r->count++;
}

/* A declared subject would reappear as unknown or failed if it were forgotten. */
static bool is_declared(const struct subject *s)
{
	const struct config_sections *sections = subject_sections(s);
	enum subject_type type = subject_type(s);

	if (type != SUBJECT_SENDER && type != SUBJECT_JOB && type != SUBJECT_PROBE)
		return false;
	return config_sections_find(sections,
				    config_sections_type(sections, subject_type_names[type]),
				    span_str(subject_name(s))) != NULL;
}

/*
 * Apply a request to a subject if the request selects it, and write its name if that had an effect.
 */
static void apply(void *arg, struct subject *s)
{
	struct operator_request *request = arg;
	struct operator_requests *o = request->owner;
	bool is_applied = true; /* for MAINTAIN, which the caller applies */

	if (!maintenance_selects(request->pattern, s))
		return;
	if (request->kind == ACKNOWLEDGE) {
		/* Acknowledge the subject's failure, or if it has none, its warnings. */
		is_applied =
			failure_marks_set(o->marks, s, FAILURE_MARK_ACKNOWLEDGED, &o->position);
		if (!is_applied)
			is_applied = alerter_acknowledge(o->config.alerter, s, &o->position);
	} else if (request->kind == FORGET) {
		if (is_declared(s))
			return; /* it would only reappear */
		if (subject_type(s) == SUBJECT_JOB)
			undeclared_job_dismiss(o->config.shared, span_str(subject_name(s)));
		is_applied = failure_marks_set(o->marks, s, FAILURE_MARK_FORGOTTEN, &o->position);
	} else if (request->kind == DEGRADE) {
		is_applied = subject_set_degraded(s, request->is_on);
	}
	if (is_applied)
		write_name(request, subject_name(s));
}

/* Write a selected name that is declared, but is not a subject yet because it has had no event. */
static void write_declared(void *arg, const struct status_entry *entry)
{
	struct operator_request *r = arg;

	if (entry->subject == NULL &&
	    subject_labels_select(r->pattern, entry->name, &entry->labels))
		write_name(r, entry->name);
}

/* Write the name of the monitor that the request names. It may not be a subject yet. */
static void write_monitor(struct operator_request *r)
{
	const struct shared_sync *sync = shared_state_sync(r->owner->config.shared);

	for (uint32_t i = 0; i < sync->link_count && r->count == 0; i++)
		if (strcmp(cluster_health_name(r->owner->config.health, i), r->pattern) == 0 ||
		    strcmp(shared_state_name(r->owner->config.shared), r->pattern) == 0)
			write_name(r, r->pattern);
}

bool operator_requests_apply(struct operator_requests *o, struct span request, struct out *out)
{
	struct operator_request r = { .owner = o, .out = out };

	if (!parse_request(&r, request))
		return false;
	subject_table_each(o->config.subjects, apply, &r);
	if (r.kind == MAINTAIN) {
		status_source_each(&(struct status_source){ .subjects = o->config.subjects },
				   write_declared, &r);
		write_monitor(&r);
		/* The subject that a mistyped name was meant for would go on alerting. */
		if (r.count == 0 && r.for_ms > 0 && maintenance_is_name(r.pattern))
			return false;
		o->position = maintenance_set(o->maintenance, r.pattern, r.for_ms);
	}
	o->change_number = shared_state_sync(o->config.shared)->table.last_number;
	return r.count > 0 || r.kind == MAINTAIN;
}

static void write_place(struct out *out, bool is_soon, const char *monitor)
{
	out_add(out, span_str(is_soon ? "soon\t" : "later\t"));
	out_add(out, span_str(monitor));
	out_char(out, '\n');
}

void operator_requests_write_pending(const struct operator_requests *o, struct out *out)
{
	const struct shared_state *shared = o->config.shared;
	const struct shared_sync *sync = shared_state_sync(shared);
	bool is_settled = shared_state_view(shared).is_settled;

	/* This monitor's disk: waiting helps unless writing to it has failed. */
	if (!shared_state_is_durable(shared, o->position))
		write_place(out, !shared_state_has_failed(shared), "");
	for (uint32_t i = 0; i < sync->link_count; i++) {
		const struct shared_link *link = &sync->links[i];
		bool is_in_contact = link->role == SHARED_LINK_OTHER &&
				     shared_sync_is_heard(sync, link, clock_now_ms());

		/*
		 * Another monitor has not received the change. Waiting may help if that monitor is
		 * in contact, or if it is too early to know.
		 */
		if (link->role != SHARED_LINK_SELF && link->feed.received < o->change_number)
			write_place(out, is_in_contact || !is_settled,
				    cluster_health_name(o->config.health, i));
	}
}

static uint64_t prepare(void *arg, struct subject *s, struct event *e, bool is_new)
{
	const struct operator_requests *o = arg;

	failure_marks_prepare(o->marks, s, e, is_new);
	return is_new ? maintenance_remaining_ms(o->maintenance, s) : 0;
}

struct operator_requests *operator_requests_new(const struct operator_requests_config *config)
{
	struct operator_requests *o = mem_zalloc(1, sizeof(*o));

	o->config = *config;
	o->maintenance = maintenance_new(config->loop, config->shared, config->subjects);
	o->marks = failure_marks_new(config->loop, config->shared, config->subjects);
	subject_table_set_prepare(config->subjects, prepare, o);
	return o;
}

void operator_requests_free(struct operator_requests *o)
{
	if (o == NULL)
		return;
	subject_table_set_prepare(o->config.subjects, NULL, NULL);
	failure_marks_free(o->marks);
	maintenance_free(o->maintenance);
	mem_free(o);
}

void operator_requests_refresh(struct operator_requests *o)
{
	maintenance_refresh(o->maintenance);
}
