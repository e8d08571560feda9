/*
 * Validates and looks up the labels (title, group, zone and so on) that hbmon.conf gives to
 * senders, jobs, probes and monitors. Also evaluates selectors such as group=PATTERN.
 *
 * The lookup relies on each type of section being named like the type of subject that it declares:
 * the labels of a job are in a [job] section.
 */
#include "bin/hbmon/event/subject_labels.h"

#include <fnmatch.h>
#include <string.h>

#include "base/mem.h"
#include "base/printable.h"

#include "base/banned.h"

enum {
	TITLE_BYTES = 100 /* half of the summary of an alert */
};

const char *const severity_names[] = { "critical", "warning", NULL };

const char *subject_labels_validate(const char *text)
{
	return heartbeat_name_is_valid(span_str(text))
		       ? NULL
		       : "must be 1 to 64 ASCII letters, digits and punctuation characters";
}

const char *subject_labels_validate_title(const char *text)
{
	struct span title = span_str(text);

	if (title.len == 0 || title.len > TITLE_BYTES || printable_prefix_size(title) < title.len)
		return "must be 1 to 100 bytes of UTF-8 without control characters";
	return NULL;
}

struct subject_labels subject_labels(const struct subject *s)
{
	return subject_labels_find(subject_sections(s), subject_type(s), span_str(subject_name(s)));
}

struct subject_labels subject_labels_find(const struct config_sections *sections,
					  enum subject_type type, struct span name)
{
	/* A quorum has the labels of the monitor after which it is named. */
	const struct config_section_type *section_type = config_sections_type(
		sections, subject_type_names[type == SUBJECT_QUORUM ? SUBJECT_MONITOR : type]);
	const struct config_section *declared = config_sections_find(sections, section_type, name);
	struct subject_labels labels = { .severity = SEVERITY_CRITICAL };
	void *values;

	if (section_type == NULL || type == SUBJECT_RECEIVER) /* a [receiver] has no labels */
		return labels;
	/* The settings of each type of section start with the labels. */
	if (declared != NULL)
		return *(const struct subject_labels *)declared->values;
	/* The name has no section of its own, so combine the patterns that match it. */
	values = mem_alloc(section_type->size);
	config_sections_resolve(sections, section_type, name, values);
	memcpy(&labels, values, sizeof(labels));
	mem_free(values);
	return labels;
}

static bool matches(const char *pattern, const char *text)
{
	return text != NULL && (strcmp(pattern, text) == 0 || fnmatch(pattern, text, 0) == 0);
}

bool subject_labels_is_selector(const char *selector)
{
	return span_starts(span_str(selector), SPAN_LITERAL("group=")) ||
	       span_starts(span_str(selector), SPAN_LITERAL("zone="));
}

bool subject_labels_select(const char *selector, const char *name,
			   const struct subject_labels *labels)
{
	if (span_starts(span_str(selector), SPAN_LITERAL("group=")))
		return matches(selector + strlen("group="), labels->group);
	if (span_starts(span_str(selector), SPAN_LITERAL("zone=")))
		return matches(selector + strlen("zone="), labels->zone);
	return matches(selector, name);
}
