/*
 * An unmounted disk leaves its mount point behind, whereas a directory that is deleted on purpose
 * disappears. So each missing file is attributed to the deepest directory above it that still
 * exists, and that directory is suspect if no listed file remains below it.
 */
#include "integrity/update/guard.h"

#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "integrity/manifest/entry_name.h"
#include "integrity/update/report.h"
#include "os/log.h"

#include "base/banned.h"

/*
 * The default limit is a quarter of a small tree, within SMALL_MIN and SMALL_MAX files, or one
 * percent of a large tree.
 */
enum {
	SMALL_MIN = 5,
	SMALL_MAX = 200,
	WHOLE = 100000 /* 100 %, in thousandths of a percent */
};

struct mount_point {
	uint64_t missing, moved, present; /* listed files below the directory */
};

struct census {
	uint64_t files, vanished;
	struct failure_sample names_vanished;
	struct map exists; /* directory above a missing file -> whether it exists */
	struct map names; /* deepest existing directory -> index in `points` */
	struct mount_point *points;
	size_t cap;
	uint64_t emptied;
	struct failure_sample names_emptied;
};

/* Convert the argument of --max-changes to a number of files. Return false if it is invalid. */
static bool parse_limit(const char *text, uint64_t files, uint64_t *limit_out)
{
	struct span s = span_str(text);
	uint64_t share;

	if (!span_ends(s, SPAN_LITERAL("%")))
		return num_parse(s, 0, UINT64_MAX, limit_out) == 0;
	if (num_parse_decimal(span_of(s.data, s.len - 1), 0, WHOLE, &share) < 0)
		return false;
	*limit_out = files * share / WHOLE;
	return true;
}

const char *guard_validate_limit(const char *text)
{
	uint64_t ignored;

	return parse_limit(text, 0, &ignored)
		       ? NULL
		       : "must be a number of files or a percentage, such as 500 or 10%";
}

static uint64_t find_limit(const struct update_config *config, uint64_t files)
{
	uint64_t limit = files / 4;

	if (config->changes_max != NULL && parse_limit(config->changes_max, files, &limit))
		return limit;
	limit = limit < SMALL_MIN ? SMALL_MIN : limit > SMALL_MAX ? SMALL_MAX : limit;
	return limit > files / 100 ? limit : files / 100;
}

void guard_add_edit(struct update *u, const struct difference *d)
{
	if (update_is_accepted(u, d->path))
		return;
	u->edits.changed++;
	failure_sample_add(&u->edits.names_changed, d->path);
	if (d->stamp.size == 0) {
		u->edits.emptied++;
		failure_sample_add(&u->edits.names_emptied, d->path);
	}
}

/* A symbolic link counts too, because it dangles while its target's disk is not mounted. */
static bool directory_exists(struct census *c, struct span name)
{
	struct stat st;

	if (map_add(&c->exists, name, false)) {
		struct map_entry *entry = &c->exists.entries[c->exists.count - 1];

		entry->value = lstat(entry->key.data, &st) == 0 &&
			       (S_ISDIR(st.st_mode) || S_ISLNK(st.st_mode));
	}
	return *map_find(&c->exists, name) != 0;
}

static void add_vanished(struct census *c, const char *path)
{
	char *copy = mem_copy(path, strlen(path));
	struct span name;

	/* The name of a missing file in a manifest from Windows still has its backslashes. */
	for (char *at = strchr(copy, '\\'); at != NULL; at = strchr(at, '\\'))
		*at = '/';
	name = path_strip_dot(copy);
	c->vanished++;
	failure_sample_add(&c->names_vanished, path);
	while (entry_name_cut_last(&name) && name.len > 0) {
		if (!directory_exists(c, name))
			continue;
		if (map_add(&c->names, name, c->names.count)) {
			c->points = mem_room(c->points, c->names.count - 1, &c->cap,
					     sizeof(c->points[0]));
			c->points[c->names.count - 1] = (struct mount_point){ .missing = 0 };
		}
		c->points[*map_find(&c->names, name)].missing++;
		break;
	}
	mem_free(copy);
}

/* Count a file that is not missing for each of the directories above it. */
static void add_survivor(struct census *c, const struct manifest_edit_line *l)
{
	struct span name = path_strip_dot(l->name);

	while (entry_name_cut_last(&name)) {
		const uint64_t *index = map_find(&c->names, name);

		if (index != NULL && l->state == LINE_REMOVED)
			c->points[*index].moved++;
		else if (index != NULL)
			c->points[*index].present++;
	}
}

static void add_emptied(struct census *c, const char *directory)
{
	c->emptied++;
	failure_sample_add(&c->names_emptied, directory);
}

static void count_files(struct census *c, const struct update *u, struct opt_operands directories)
{
	const struct manifest_edit *lines = &u->lines;

	for (size_t i = 0; i < lines->loaded_count; i++) {
		const struct manifest_edit_line *l = &lines->items[i];

		if (l->name == NULL || l->first != i)
			continue;
		c->files++;
		if (l->state == LINE_MISSING && !update_is_accepted(u, l->name))
			add_vanished(c, l->name);
	}
	for (size_t i = 0; i < lines->loaded_count && c->names.count > 0; i++) {
		const struct manifest_edit_line *l = &lines->items[i];
		struct stat st;

		/* A directory in the place of a file shows that the disk is mounted. */
		if (l->name != NULL && l->first == i &&
		    (l->state != LINE_MISSING || (stat(l->name, &st) == 0 && S_ISDIR(st.st_mode))))
			add_survivor(c, l);
	}
	/* A few files may only seem to have moved, because there are copies elsewhere. */
	for (size_t i = 0; i < c->names.count; i++)
		if (c->points[i].present == 0 && c->points[i].missing > c->points[i].moved)
			add_emptied(c, c->names.entries[i].key.data);
	/* The user expects an operand to exist, so it is suspect even if it does not. */
	for (size_t i = 0; i < directories.count && c->vanished > 0 && c->emptied == 0; i++) {
		struct stat st;

		if (stat(directories.items[i], &st) < 0 &&
		    !update_is_accepted(u, directories.items[i]) &&
		    manifest_edit_all_missing_below(lines, directories.items[i]))
			add_emptied(c, directories.items[i]);
	}
	if (u->is_lost && u->config->is_deleting && c->vanished > 0 && c->emptied == 0)
		add_emptied(c, ".");
}

static void release_census(struct census *c)
{
	failure_sample_release(&c->names_vanished);
	failure_sample_release(&c->names_emptied);
	map_release(&c->exists);
	map_release(&c->names);
	mem_free(c->points);
}

static void log_too_many(const struct update *u, const struct census *c, uint64_t limit)
{
	const char *name = u->lines.name;

	log_error("%s: %llu of %llu files changed or vanished, and the limit is %llu", name,
		  (unsigned long long)(u->edits.changed + c->vanished),
		  (unsigned long long)c->files, (unsigned long long)limit);
	if (u->edits.changed > 0)
		log_error("%s: %llu changed%s", name, (unsigned long long)u->edits.changed,
			  failure_sample_text(&u->edits.names_changed));
	if (c->vanished > 0)
		log_error("%s: %llu vanished%s", name, (unsigned long long)c->vanished,
			  failure_sample_text(&c->names_vanished));
}

static void log_stop(const struct update *u, const struct census *c, uint64_t limit)
{
	const char *name = u->lines.name;
	bool is_too_many = u->edits.changed + c->vanished > limit;

	for (size_t i = 0; i < u->lines.loaded_count; i++)
		if (u->lines.items[i].state == LINE_MISSING && u->lines.items[i].first == i)
			update_report_change(u, "MISSING", u->lines.items[i].name, NULL);
	(void)out_flush(u->out); /* print rows first; errors are reported at exit */
	if (is_too_many)
		log_too_many(u, c, limit);
	if (c->emptied > 0)
		log_error("%s: all listed files are missing from %llu director%s (is a disk not "
			  "mounted?)%s",
			  name, (unsigned long long)c->emptied, c->emptied == 1 ? "y" : "ies",
			  failure_sample_text(&c->names_emptied));
	if (u->edits.emptied > 0)
		log_error("%s: %llu file%s became empty%s", name,
			  (unsigned long long)u->edits.emptied, u->edits.emptied == 1 ? "" : "s",
			  failure_sample_text(&u->edits.names_emptied));
	log_error("stopped updating %s: no edit or deletion was recorded; hint: to list all "
		  "changes, run the update with --dry-run and without -q",
		  name);
	log_error("hint: if they are deliberate, run it once with --force");
	if (is_too_many)
		log_error(
			"hint: if so many changes are normal, add --max-changes N or --max-changes "
			"PERCENT to the cron line, as in --max-changes %llu",
			(unsigned long long)(u->edits.changed + c->vanished));
}

bool guard_allows(struct update *u, struct opt_operands directories)
{
	struct census c = { .files = 0 };
	uint64_t limit;
	bool is_allowed;

	if (u->config->is_forced)
		return true;
	count_files(&c, u, directories);
	limit = find_limit(u->config, c.files);
	is_allowed =
		u->edits.changed + c.vanished <= limit && c.emptied == 0 && u->edits.emptied == 0;
	if (!is_allowed) {
		log_stop(u, &c, limit);
		u->code = exit_worse(u->code, EXIT_NO);
	}
	release_census(&c);
	return is_allowed;
}
