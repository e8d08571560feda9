/*
 * Accepted paths are compared as text, because the files that they name may no longer exist.
 */
#include "integrity/update/context.h"

#include "integrity/manifest/backup.h"
#include "integrity/manifest/entry_name.h"

#include "base/banned.h"

bool update_is_accepted(const struct update_config *config, const char *path)
{
	for (size_t i = 0; i < config->accepted.count; i++)
		if (entry_name_is_within(path, config->accepted.items[i]))
			return true;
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
