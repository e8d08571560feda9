/*
 * Resolves the depends-on setting of hbmon.conf to the senders, jobs and probes that it names, and
 * rejects unknown names and dependency cycles.
 *
 * A dependency must be declared by a section of its own, so the search for cycles needs to follow
 * only those sections.
 */
#include "bin/hbmon/alert/dependencies.h"

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "bin/hbmon/probe/probe_settings.h"

#include "base/banned.h"

/* A position in the dependencies of one subject. */
struct cursor {
	const struct config_section *self; /* NULL if the subject is not declared */
	struct span rest, name;
	int type; /* of the current dependency; an enum subject_type */
};

enum visit {
	VISIT_OPEN,
	VISIT_DONE
};

static const struct config_section_type *type_of(const struct config_sections *all, int type)
{
	return config_sections_type(all, subject_type_names[type]);
}

static struct cursor cursor_new(const struct config_section *self, const char *list)
{
	bool is_empty = list == NULL || list[0] == '\0';

	return (struct cursor){ .self = self,
				.rest = is_empty ? span_of(NULL, 0) : span_str(list),
				.type = SUBJECT_PROBE };
}

static struct cursor cursor_of(const struct config_section *s)
{
	return cursor_new(s, ((const struct subject_labels *)s->values)->depends_on);
}

/* Return the section of the next dependency, or NULL after the last. */
static const struct config_section *cursor_next(const struct config_sections *all, struct cursor *c)
{
	const struct config_section *s = NULL;

	while (s == NULL || s == c->self) {
		/* Try each name as a sender, a job and a probe, and then move to the next name. */
		if (c->type == SUBJECT_PROBE && !span_cut(&c->rest, ',', &c->name))
			return NULL;
		c->type = c->type == SUBJECT_PROBE ? SUBJECT_SENDER : c->type + 1;
		s = config_sections_find(all, type_of(all, c->type), span_trim(c->name));
	}
	return s;
}

/*
 * Check that each name in the depends-on setting of section s refers to another declared subject. A
 * pattern may name a subject that it matches, which then does not depend on itself.
 */
static int check_names(const struct config_sections *all, const struct config_section *s,
		       struct err *err)
{
	struct span rest = cursor_of(s).rest, name;

	/* An inherited setting is checked in the section that contains it. */
	while (config_section_has_key(s, "depends-on") && span_cut(&rest, ',', &name)) {
		/*
		 * A cursor lists the declared subjects that have the names in .rest. Make one for
		 * this name alone. SUBJECT_PROBE is the initial .type of every cursor.
		 */
		struct cursor single_name = { .self = s, .rest = name, .type = SUBJECT_PROBE };

		name = span_trim(name);
		if (cursor_next(all, &single_name) == NULL)
			return config_section_error(
				s, "depends-on", err,
				"depends-on: no other sender, job or probe is declared as \"%.*s\"",
				(int)name.len, name.data);
	}
	return 0;
}

/*
 * Refuse a dependency cycle that is reachable from section, by a depth-first search. visits maps
 * the address of a section to VISIT_OPEN while it is on the path, and then to VISIT_DONE.
 *
 * path is the stack of the search. Each element is a cursor over the dependencies of one section
 * (its .self). In each step, section is the next dependency of the top element, or NULL.
 */
static int check_cycles(const struct config_sections *all, const struct config_section *section,
			struct map *visits, struct err *err)
{
	size_t depth = 0, cap = 0;
	struct cursor *path = mem_room(NULL, depth, &cap, sizeof(path[0]));
	int r = 0;

	do {
		if (section == NULL) {
			/* The last section on the path has no more dependencies, so leave it. */
			section = path[--depth].self;
			*map_find(visits, span_of(&section, sizeof(section))) = VISIT_DONE;
		} else if (map_add(visits, span_of(&section, sizeof(section)), VISIT_OPEN)) {
			/* This is the first visit, so descend into the section. */
			path = mem_room(path, depth, &cap, sizeof(path[0]));
			path[depth++] = cursor_of(section);
		} else if (depth > 0 &&
			   *map_find(visits, span_of(&section, sizeof(section))) == VISIT_OPEN) {
			/* The section is already on the path. */
			r = config_section_error(path[depth - 1].self, "depends-on", err,
						 "depends-on: forms a cycle with [%s %s]",
						 section->type->name, section->name);
		}
		section = depth > 0 ? cursor_next(all, &path[depth - 1]) : NULL;
	} while (r == 0 && depth > 0);
	mem_free(path);
	return r;
}

int dependencies_check(const struct config_sections *sections, struct err *err)
{
	const struct config_section *s = NULL;
	struct map visits;
	int r = 0;

	map_init(&visits, 0);
	for (int type = SUBJECT_SENDER; type <= SUBJECT_PROBE; type++) {
		while (r == 0 &&
		       (s = config_sections_next(sections, type_of(sections, type), s)) != NULL) {
			r = check_names(sections, s, err);
			if (r == 0 && !s->is_pattern)
				r = check_cycles(sections, s, &visits, err);
		}
	}
	map_release(&visits);
	return r;
}

/* Return the longest time until a probe is declared down, which takes `fall` failed checks. */
static uint64_t probe_detect_ms(const struct probe_settings *probe)
{
	return probe->fall * num_max(probe->interval_ms, probe->timeout_ms) + probe->timeout_ms;
}

uint64_t dependencies_list(const struct config_sections *sections, const struct incident *incident,
			   struct buf *out)
{
	struct span name = span_str(incident->name);
	struct cursor cursor =
		cursor_new(config_sections_find(sections, type_of(sections, incident->type), name),
			   subject_labels_find(sections, incident->type, name).depends_on);
	const struct config_section *dependency;
	uint64_t detect_ms = 0;

	while ((dependency = cursor_next(sections, &cursor)) != NULL) {
		char room[HEARTBEAT_NAME_BYTES + 1];
		struct span key = subject_key(span_str(dependency->name),
					      (enum subject_type)cursor.type, room);

		/* Each key is preceded by one byte with its length. */
		buf_add_char(out, (char)key.len);
		buf_add(out, key);
		if (cursor.type == SUBJECT_PROBE)
			detect_ms = num_max(detect_ms, probe_detect_ms(dependency->values));
	}
	return detect_ms;
}
