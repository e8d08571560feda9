/*
 * Helpers that the modules of `ckcheck update` share. They track the paths whose changes the user
 * has declared deliberate with --accept or --accept-from, and save the manifest, the state file and
 * the change log.
 *
 * Accepted paths are compared as text, because the files that they name may no longer exist.
 */
#include "bin/ckcheck/update/context.h"

#include <fcntl.h>

#include "base/path.h"
#include "base/text.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/archive/backup.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/manifest_file.h"

#include "base/banned.h"

struct name_list {
	struct update *update;
	bool is_zero;
};

void update_note(struct update *u, const struct manifest_edit_line *line, enum update_note note)
{
	const size_t index = (size_t)(line - u->lines.items);

	if (index < u->lines.loaded_count)
		u->notes[index] |= note;
}

bool update_has_note(const struct update *u, const struct manifest_edit_line *line,
		     enum update_note note)
{
	const size_t index = (size_t)(line - u->lines.items);

	return index < u->lines.loaded_count && (u->notes[index] & note) != 0;
}

static void add_name(struct update *u, struct span name)
{
	(void)map_add(&u->named, entry_name_strip_dot(name), 0); /* it may be a duplicate */
}

static bool add_record(void *context, struct span record, uint64_t number)
{
	const struct name_list *list = context;
	const struct span name = list->is_zero ? record : text_line(record);

	(void)number;
	if (span_trim(name).len > 0)
		add_name(list->update, name);
	return true;
}

enum exit_code update_load_accepted(struct update *u)
{
	const struct update_config *c = u->config;
	struct name_list list = { .update = u, .is_zero = c->check.is_zero != 0 };
	const struct manifest_file_handler handler = { .context = &list,
						       .record = add_record,
						       .is_zero = &list.is_zero,
						       .is_name_list = true };
	struct err err;
	int fd, r;

	for (size_t i = 0; i < c->accepted.count; i++)
		add_name(u, span_str(c->accepted.items[i]));
	if (c->accepted_list == NULL)
		return EXIT_YES;
	fd = subtree_open(&subtree_own, c->accepted_list, O_RDONLY | O_NOCTTY);
	r = fd < 0 ? err_set_errno(&err, fd) : manifest_file_read(fd, &handler, &err);
	fd_release(fd);
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot read %s", c->accepted_list);
	return exit_from_errno(r);
}

bool update_is_named(const struct update *u, const char *path)
{
	return map_find(&u->named, path_strip_dot(path)) != NULL;
}

bool update_is_accepted(const struct update *u, const char *path)
{
	for (size_t i = 0; i < u->config->accepted.count; i++)
		if (entry_name_is_within(path, u->config->accepted.items[i]))
			return true;
	return update_is_named(u, path);
}

/* Return whether a path of --accept is a directory above a listed file. */
static bool is_accepted_directory(const struct update *u, struct span path)
{
	const struct opt_texts *accepted = &u->config->accepted;

	for (size_t a = 0; a < accepted->count; a++) {
		if (!span_equal(entry_name_strip_dot(span_str(accepted->items[a])), path))
			continue;
		for (size_t i = 0; i < u->lines.count; i++)
			if (u->lines.items[i].name != NULL &&
			    entry_name_is_within(u->lines.items[i].name, accepted->items[a]))
				return true;
	}
	return false;
}

void update_warn_of_unmatched(const struct update *u)
{
	struct failure_sample paths = { .count = 0 };

	for (size_t i = 0; i < u->named.count; i++) {
		const struct span path = u->named.entries[i].key;

		if (!manifest_edit_has_name(&u->lines, path) && !is_accepted_directory(u, path))
			failure_sample_add(&paths, path.data);
	}
	if (paths.count > 0)
		log_warning_hint(LOG_TEXT("%s: these accepted paths match no listed file%s",
					  u->lines.name, failure_sample_text(&paths)),
				 "write each path as the manifest does, from the same directory");
}

bool update_must_keep(const struct update *u, const struct manifest_edit_line *line)
{
	return line_verdict_has_failed(&u->lines, line) && !update_is_named(u, line->name);
}

bool update_is_waiting(const struct update *u, const struct manifest_edit_line *line)
{
	return update_has_note(u, &u->lines.items[line->first], NOTE_WAITING);
}

bool update_save(struct update *u)
{
	enum exit_code code = EXIT_YES;

	if (u->config->is_dry_run)
		return true;
	if (u->lines.is_changed)
		line_birth_record_added(&u->lines);
	/* MANIFEST.previous is written only once per run, although checkpoints save more often. */
	if (u->lines.exists && u->lines.is_changed && !u->has_kept_previous) {
		code = backup_keep_previous(u->lines.path);
		u->has_kept_previous = code == EXIT_YES;
	}
	if (code == EXIT_YES)
		code = manifest_edit_save(&u->lines);
	u->code = exit_worse(u->code, code == EXIT_YES ? change_log_save(u->log) : code);
	return code == EXIT_YES;
}
