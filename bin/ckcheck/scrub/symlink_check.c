/*
 * Verifies the listed symbolic links during a scrub, and restores them on request.
 *
 * The manifest holds all that is needed to restore a link, so no recovery data is involved.
 */
#include "bin/ckcheck/scrub/symlink_check.h"

#include <unistd.h>

#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/scrub/reading.h"
#include "bin/ckcheck/update/symlinks.h"

#include "base/banned.h"

/* Verify one listed symbolic link. With --restore, recreate it if it differs and that is safe. */
static void check_one(struct scrub *s, size_t index)
{
	struct manifest_edit *edit = &s->lines;
	struct manifest_edit_line *line = &edit->items[index];
	struct subtree_symlink found;
	struct err err;

	s->files[index].finding = (uint8_t)reading_finding_of(symlinks_examine(edit, line, &found));
	/* That is all without --restore, or if the link is as listed. */
	if (s->config->restored.count == 0 || line->condition == CONDITION_GOOD)
		return;
	if (!edit->is_private) {
		log_error("cannot restore %s: another user can change %s or its state", line->name,
			  edit->name);
	} else if (line->stamp.access.mode == 0 && geteuid() == 0) {
		/*
		 * Without a recorded owner (mode 0), the link would belong to root. Programs trust
		 * root's links, and a user may have chosen this target.
		 */
		log_error_hint(LOG_TEXT("cannot restore %s: its owner is not recorded", line->name),
			       "copy the link with 'cp -a'");
	} else if (restore_symlink(&edit->tree, line->name, manifest_edit_target(line),
				   &line->stamp.access, &err) < 0) {
		log_error_cause(&err, "cannot restore %s", line->name);
	} else if (symlinks_examine(edit, line, &found) == CONDITION_GOOD) {
		/* The link has been recreated, and now matches. */
		s->files[index].finding = FINDING_REPAIRED;
		change_log_add(s->log, "REPAIRED", line->name, NULL);
		edit->history.repaired_files++;
		edit->history.repaired_s = clock_wall_ms() / 1000;
	}
}

void symlink_check_selected(struct scrub *s)
{
	for (size_t i = 0; i < s->lines.count; i++)
		if (s->files[i].is_selected && s->lines.items[i].is_symlink)
			check_one(s, i);
}
