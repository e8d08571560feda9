/*
 * Accepted paths are compared as text, because the files that they name may no longer exist.
 */
#include "integrity/update/context.h"

#include "base/path.h"
#include "integrity/manifest/backup.h"

#include "base/banned.h"

bool update_is_accepted(const struct update_config *config, const char *path)
{
	struct span name = path_strip_dot(path);

	for (size_t i = 0; i < config->accepted.count; i++) {
		struct span start = path_strip_dot(config->accepted.items[i]);

		if (config->accepted.items[i][0] == '\0')
			continue;
		if (start.len == 0 || span_equal(start, SPAN_LITERAL(".")))
			return true;
		while (span_ends(start, SPAN_LITERAL("/")))
			start.len--;
		if (span_starts(name, start) &&
		    (name.len == start.len || name.data[start.len] == '/'))
			return true;
	}
	return false;
}

bool update_save(struct update *u)
{
	enum exit_code code = EXIT_YES;

	if (u->config->is_dry_run)
		return true;
	if (u->lines.exists && u->lines.is_changed && !u->has_kept_previous) {
		code = backup_keep_previous(u->lines.path);
		u->has_kept_previous = code == EXIT_YES;
	}
	if (code == EXIT_YES)
		code = u->lines.is_changed || u->lines.is_cache_changed
			       ? manifest_edit_save(&u->lines)
			       : manifest_edit_save_history(&u->lines);
	u->code = exit_worse(u->code, code);
	return code == EXIT_YES;
}
