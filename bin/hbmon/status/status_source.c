/*
 * Lists the subjects that a monitor watches (such as senders, jobs and probes) with their details,
 * including those that hbmon.conf declares but that have had no event yet.
 *
 * The search for declared subjects relies on each type of section being named like the type of
 * subject that it declares: a [job] section declares a job.
 */
#include "bin/hbmon/status/status_source.h"

#include "bin/hbmon/cluster/cluster_health.h"

#include "base/banned.h"

struct iteration {
	const struct status_source *source;
	status_entry_fn *each;
	void *arg;
};

const char *status_entry_title(const struct status_entry *entry)
{
	return entry->labels.title != NULL ? entry->labels.title : entry->name;
}

struct event status_entry_event(const struct status_entry *entry)
{
	if (entry->subject != NULL)
		return subject_last_event(entry->subject);
	return (struct event){
		.name = entry->name, .type = entry->type, .state = entry->state, .blame = "-"
	};
}

struct status_details status_source_details(const struct status_source *s,
					    const struct status_entry *entry)
{
	struct status_details d = { .is_job = false };
	struct span name = span_str(entry->name);

	if (entry->type == SUBJECT_JOB && s->jobs != NULL)
		d.is_job = job_tracker_details(s->jobs, name, &d.job);
	if (entry->type == SUBJECT_PROBE && s->probes != NULL)
		d.is_probe = probe_table_details(s->probes, name, &d.probe);
	return d;
}

static void visit(const struct iteration *i, struct status_entry entry)
{
	struct event last = status_entry_event(&entry);

	entry.labels = subject_labels_find(subject_table_sections(i->source->subjects), entry.type,
					   span_str(entry.name));
	entry.state = last.state;
	entry.health = health_of(&last);
	entry.urgency =
		status_urgency(entry.health, (enum severity)entry.labels.severity, last.reason);
	entry.is_flapping = last.condition == SUPPRESSION_CONDITION_FLAPPING;
	i->each(i->arg, &entry);
}

static void visit_subject(void *arg, struct subject *s)
{
	visit(arg, (struct status_entry){
			   .name = subject_name(s), .subject = s, .type = subject_type(s) });
}

/* Visit a name unless subject_table_each lists it. */
static void visit_unlisted(const struct iteration *i, const char *name, enum subject_type type,
			   enum peer_state state)
{
	const struct subject *s = subject_table_find(i->source->subjects, span_str(name), type);

	if (s == NULL || s->state == PEER_UNKNOWN)
		visit(i, (struct status_entry){ .name = name, .type = type, .state = state });
}

static void visit_declared(const struct iteration *i, enum subject_type type, enum peer_state state)
{
	const struct config_sections *all = subject_table_sections(i->source->subjects);
	const struct config_section_type *section_type =
		config_sections_type(all, subject_type_names[type]);
	const struct config_section *s = NULL;

	while (section_type != NULL && (s = config_sections_next(all, section_type, s)) != NULL)
		if (!s->is_pattern)
			visit_unlisted(i, s->name, type, state);
}

static void visit_monitor(void *arg, const char *name, bool is_live)
{
	visit_unlisted(arg, name, SUBJECT_MONITOR, is_live ? PEER_UP : PEER_UNKNOWN);
}

void status_source_each(const struct status_source *s, status_entry_fn *each, void *arg)
{
	struct iteration i = { .source = s, .each = each, .arg = arg };

	subject_table_each(s->subjects, visit_subject, &i);
	visit_declared(&i, SUBJECT_SENDER, PEER_UNKNOWN);
	visit_declared(&i, SUBJECT_JOB, PEER_UNKNOWN);
	visit_declared(&i, SUBJECT_PROBE, PEER_UNKNOWN);
}

void status_source_each_unfailed(const struct status_source *s, status_entry_fn *each, void *arg)
{
	struct iteration i = { .source = s, .each = each, .arg = arg };

	if (s->cluster != NULL)
		cluster_health_each(s->cluster, visit_monitor, &i);
	visit_declared(&i, SUBJECT_RECEIVER, PEER_UP);
}
