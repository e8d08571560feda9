/*
 * The labels that hbmon.conf gives to a subject (a sender, job, probe or monitor): its title,
 * group, zone, severity and dependencies. They come from the section with the subject's name, and
 * from sections whose name is a pattern that matches it.
 */
#ifndef HBMON_EVENT_SUBJECT_LABELS_H
#define HBMON_EVENT_SUBJECT_LABELS_H

#include "daemon/config_sections.h"
#include "bin/hbmon/event/subject_table.h"

enum severity {
	SEVERITY_CRITICAL,
	SEVERITY_WARNING
};

/* The names of the severities, terminated by NULL. */
extern const char *const severity_names[];

/* The first member of the values of [sender], [job], [probe] and [monitor] sections. */
struct subject_labels {
	const char *title, *group, *zone; /* NULL if not specified */
	const char *depends_on; /* see bin/hbmon/alert/dependencies.h; NULL if not specified */
	int severity; /* of a failure; an enum severity */
};

/* Return the reason why text cannot name a group or a zone, or NULL if it can. */
const char *subject_labels_validate(const char *text);

/* Return the reason why text cannot be the title of a subject or page, or NULL if it can. */
const char *subject_labels_validate_title(const char *text);

/* The option table rows for a struct subject_labels at offset 0. */
#define SUBJECT_LABEL_OPTIONS \
	OPT_TEXT("title", 0, subject_labels, title, "TEXT", \
		 "readable name for the status page and for alerts", \
		 .validate = subject_labels_validate_title), \
		OPT_TEXT("group", 0, subject_labels, group, "NAME", \
			 "group for routing alerts and for the status page", \
			 .validate = subject_labels_validate), \
		OPT_TEXT("zone", 0, subject_labels, zone, "NAME", \
			 "failure domain, such as a rack or a data center", \
			 .validate = subject_labels_validate), \
		OPT_CHOICE("severity", 0, subject_labels, severity, "SEVERITY", severity_names, \
			   "severity of a failure (default: critical)")
#define SUBJECT_DEPENDS_ON_OPTION \
	OPT_TEXT("depends-on", 0, subject_labels, depends_on, "NAME,...", \
		 "send no alert while one of these senders, jobs or probes is down")

/*
 * Return the labels of a subject. The strings are valid until the next reload. This takes constant
 * time for a declared name, and otherwise tries each pattern of the subject's type.
 */
struct subject_labels subject_labels(const struct subject *s);

/* Like subject_labels, for a name that need not be in a subject table. sections may be NULL. */
struct subject_labels subject_labels_find(const struct config_sections *sections,
					  enum subject_type type, struct span name);

/* Return whether a selector refers to a label, and not to names. */
bool subject_labels_is_selector(const char *selector);

/*
 * Return whether a selector selects a subject: a name, a shell pattern for names, group=PATTERN or
 * zone=PATTERN. labels is read only if subject_labels_is_selector is true.
 */
bool subject_labels_select(const char *selector, const char *name,
			   const struct subject_labels *labels);

#endif
