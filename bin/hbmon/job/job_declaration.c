/*
 * Reads the [job] sections of hbmon.conf into a list of periodic jobs, and loads their schedules.
 * Also checks the rules that involve several settings, such as that time-zone requires schedule.
 */
#include "bin/hbmon/job/job_declaration.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "bin/hbmon/job/schedule_open.h"

#include "base/banned.h"

enum {
	TEXT_BYTES = 1 << 20
};

static char *schedule_text(const struct job_settings *s)
{
	struct buf text = BUF_INIT(TEXT_BYTES);
	char number[NUM_TEXT_BYTES];

	if (s->schedule == NULL)
		buf_addf(&text, "every %s", num_duration_text(s->every_ms, number));
	else if (s->time_zone == NULL)
		buf_add_str(&text, s->schedule);
	else
		buf_addf(&text, "%s %s", s->schedule, s->time_zone);
	return buf_detach(&text, NULL);
}

/* Validate one [job] section, and fill in its declaration. Return 0 or -EINVAL. */
static int read_section(struct job_declaration *out, const struct config_section *section,
			struct schedule_zones *zones, struct err *err)
{
	const struct job_settings *s = section->values;
	struct schedule *schedule = NULL;
	bool has_deadline = s->deadline_ms != 0;
	int r = 0;

	if (s->schedule == NULL && s->every_ms == 0)
		return err_hint(
			err,
			config_section_error(section, NULL, err, "schedule or every is required"),
			"add a line such as: schedule = 30 2 * * *");
	if (s->schedule == NULL && config_section_has_key(section, "time-zone"))
		return config_section_error(section, "time-zone", err,
					    "time-zone requires schedule");
	if (s->schedule != NULL)
		r = schedule_open(&schedule, zones, s->schedule, s->time_zone, err);
	if (r < 0) /* -ENOENT means that the time zone cannot be loaded */
		return config_section_wrap(section, r == -ENOENT ? "time-zone" : "schedule", NULL,
					   err);
	/* A deadline is a grace period within which a run must succeed, and not merely start. */
	*out = (struct job_declaration){ .name = mem_copy(section->name, strlen(section->name)),
					 .rule = { .schedule = schedule,
						   .every_ms = s->every_ms,
						   .grace_ms = has_deadline ? s->deadline_ms
									    : s->grace_ms,
						   .fall = s->fall,
						   .needs_success = has_deadline,
						   .max_run_ms = s->max_run_ms },
					 .text = schedule_text(s),
					 .schedule = schedule };
	out->id = xxh3(span_str(out->text), 0) | 1; /* never 0, which means undeclared */
	return 0;
}

int job_declarations_read(struct job_declarations *list, const struct config_sections *sections,
			  struct err *err)
{
	struct schedule_zones zones = { .all = NULL }; /* not kept, so a reload sees new tzdata */
	int r = 0;

	for (const struct config_section *s = config_sections_next(sections, &job_section, NULL);
	     s != NULL; s = config_sections_next(sections, &job_section, s)) {
		if (s->is_pattern)
			continue; /* a pattern only supplies settings, and declares no job */
		list->all = mem_room(list->all, list->count, &list->cap, sizeof(list->all[0]));
		r = read_section(&list->all[list->count], s, &zones, err);
		if (r < 0)
			break;
		list->count++;
	}
	schedule_zones_release(&zones);
	return r;
}

void job_declarations_release(struct job_declarations *list)
{
	for (size_t i = 0; i < list->count; i++) {
		mem_free(list->all[i].name);
		mem_free(list->all[i].text);
		schedule_free(list->all[i].schedule);
	}
	mem_free(list->all);
	*list = (struct job_declarations){ .all = NULL };
}
