/*
 * Warns about probable mistakes in hbmon.conf: secrets in world-readable files, section patterns
 * that match nothing, and alerts that would reach no receiver.
 *
 * A configuration may declare thousands of senders, jobs and probes, so similar findings are
 * combined into one warning.
 */
#include "bin/hbmon/notify/config_warnings.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/redact.h"
#include "base/shell_quote.h"
#include "core/alert/alert.h"
#include "os/log.h"
#include "bin/hbmon/event/subject_labels.h"
#include "bin/hbmon/notify/receiver_settings.h"

#include "base/banned.h"

/* Iterate over the sections of all types of subject, including patterns. *type starts at 0. */
static const struct config_section *next_section(const struct config_sections *all, int *type,
						 const struct config_section *s)
{
	for (; *type < SUBJECT_TYPES; ++*type) {
		s = config_sections_next(all, config_sections_type(all, subject_type_names[*type]),
					 s);
		if (s != NULL)
			return s;
	}
	return NULL;
}

/* --- Secrets. */

static bool is_secret(const char *key, const char *value)
{
	if (strcmp(key, "url") == 0 || strcmp(key, "target") == 0 || strcmp(key, "proxy") == 0)
		return redact_has_password(value);
	if (strcmp(key, "header") == 0)
		return strncasecmp(value, "Authorization:", strlen("Authorization:")) == 0;
	return strcmp(key, "ping-id") == 0 && value[0] != '\0';
}

static bool has_path(const char *const *paths, size_t count, const char *path)
{
	while (count > 0 && strcmp(paths[count - 1], path) != 0)
		count--;
	return count > 0;
}

void config_warnings_log_secrets(const struct config_sections *all)
{
	const struct config_section *section = NULL;
	const char **seen_paths = NULL;
	size_t seen_count = 0, cap = 0;

	for (int type = 0; (section = next_section(all, &type, section)) != NULL;) {
		const char *key = config_section_find_key(section, is_secret);
		const char *path = config_section_path(section);
		struct stat st;
		struct err err;

		if (key == NULL)
			continue; /* the section has no secret */
		if (has_path(seen_paths, seen_count, path))
			continue; /* each file gets only one warning */
		seen_paths = mem_room(seen_paths, seen_count, &cap, sizeof(seen_paths[0]));
		seen_paths[seen_count++] = path;
		if (stat(path, &st) < 0 || !S_ISREG(st.st_mode))
			continue;
		if ((st.st_mode & S_IROTH) == 0)
			continue; /* it is not world-readable */
		(void)config_section_error(section, key, &err,
					   "%s is confidential, but the file is world-readable",
					   key);
		log_warning_hint(err.text, "give it the monitor's group, and chmod o-r %s",
				 HINT_PATH(path));
	}
	mem_free(seen_paths);
}

/* --- Patterns. */

static bool is_used(const struct config_sections *all, const struct config_section *pattern)
{
	const struct config_section *s = NULL;

	while ((s = config_sections_next(all, pattern->type, s)) != NULL)
		if (!s->is_pattern && fnmatch(pattern->name, s->name, 0) == 0)
			return true;
	return false;
}

void config_warnings_log_patterns(const struct config_sections *all)
{
	const struct config_section *s = NULL;
	struct err err;

	for (int type = 0; (s = next_section(all, &type, s)) != NULL;) {
		if (!s->is_pattern)
			continue;
		if (type == SUBJECT_SENDER || type == SUBJECT_MONITOR)
			continue; /* these exist without a section, so the pattern may yet apply */
		if (is_used(all, s))
			continue;
		(void)config_section_error(s, NULL, &err,
					   "has no effect, because it matches no declared %s",
					   s->type->name);
		log_warning_hint(err.text, "%s", err.hint);
	}
}

/* --- Routes. */

static const char *group_of(const struct config_section *s)
{
	const struct subject_labels *labels = s->values;

	return labels->group != NULL ? labels->group : "-";
}

static bool is_group_declared(const struct config_sections *all, const char *pattern)
{
	const struct config_section *s = NULL;
	bool is_found = receiver_settings_match(pattern, "-"); /* as monitors and receivers have */

	for (int type = 0; !is_found && (s = next_section(all, &type, s)) != NULL;)
		is_found =
			type != SUBJECT_RECEIVER && receiver_settings_match(pattern, group_of(s));
	return is_found;
}

/* Warn about each pattern in a receiver's groups setting that matches no declared group. */
static void check_groups(const struct config_sections *all, const struct config_section *receiver)
{
	const struct receiver_settings *settings = receiver->values;
	/* "-" stands for no group. It always counts as declared, so an unset key passes. */
	struct span rest = span_str(settings->groups == NULL ? "-" : settings->groups), item;

	while (span_cut(&rest, ',', &item)) {
		char *pattern = mem_copy(span_trim(item).data, span_trim(item).len);
		struct err err;

		if (!is_group_declared(all, pattern)) {
			(void)config_section_error(receiver, "groups", &err,
						   "groups: %s matches the group of no section",
						   pattern);
			log_warning_hint(err.text, "%s", err.hint);
		}
		mem_free(pattern);
	}
}

static bool has_receiver(const struct config_sections *all, const struct config_section *subject)
{
	const struct subject_labels *labels = subject->values;
	const struct config_section *s = NULL;
	struct receiver_filter filters[ALERT_RECEIVERS_MAX];
	size_t count = 0;

	while ((s = config_sections_next(all, &receiver_section, s)) != NULL) {
		const struct receiver_settings *r = s->values;

		if (!s->is_pattern && count < ALERT_RECEIVERS_MAX)
			filters[count++] = (struct receiver_filter){ .groups = r->groups,
								     .severities = r->severities };
	}
	return receiver_settings_select(filters, count, labels->group,
					(enum severity)labels->severity) != 0;
}

/* Log one warning about the declared subjects that no receiver selects, which names the first. */
static void check_subjects(const struct config_sections *all)
{
	const struct config_section *s = NULL, *first = NULL;
	const struct subject_labels *labels;
	size_t unrouted_count = 0;
	struct err err;

	for (int type = 0; (s = next_section(all, &type, s)) != NULL;) {
		if (type == SUBJECT_RECEIVER || s->is_pattern)
			continue;
		if (has_receiver(all, s))
			continue;
		if (unrouted_count == 0)
			first = s;
		unrouted_count++;
	}
	if (first == NULL)
		return;
	labels = first->values;
	(void)config_section_error(first, NULL, &err,
				   "no receiver matches its failures (group %s, severity %s)",
				   group_of(first), severity_names[labels->severity]);
	if (unrouted_count == 1)
		log_warning_hint(err.text, "%s", err.hint);
	else
		log_warning("%s; %zu subjects in all have no receiver", err.text, unrouted_count);
}

void config_warnings_log_routes(const struct config_sections *all)
{
	const struct config_section *s = NULL;
	bool has_receivers = false;

	while ((s = config_sections_next(all, &receiver_section, s)) != NULL) {
		if (!s->is_pattern)
			check_groups(all, s);
		has_receivers = has_receivers || !s->is_pattern;
	}
	if (has_receivers)
		check_subjects(all);
}
