/*
 * When `ckcheck update` or `scrub` finds damage, this module records it in the archive's state
 * file, and changes nothing else in that file. There are two kinds of damage:
 *
 * - a failure: a file did not match its checksum and was not edited, or had a read error other than
 *   denied permission;
 * - a stop: an update refused to record changes because it suspected an accident (update/guard.h).
 *
 * Once damage has been reported, no later unattended run may discard the checksums of the affected
 * files. Damage is therefore saved before it is printed (manifest_edit_report). It must be saved
 * even if the run's other changes are discarded, as they are after a stop. It must also be added to
 * the backup copy of the state file, which may describe an older version of the manifest.
 *
 * If a failure cannot be written to the state file, as on a full disk, the flag STOP_UNRECORDED is
 * set in the headers of the state file and of its backup copy, where they can still be written:
 *
 * - In the state file, the flag makes the next update read every file, so the flag is cleared only
 *   when the failures have been found again.
 * - In the backup copy, the flag makes readers add the copy's failures to those of the state file.
 */
#ifndef CKCHECK_STATE_STATE_DAMAGE_H
#define CKCHECK_STATE_STATE_DAMAGE_H

#include "base/err.h"
#include "collections/map.h"
#include "bin/ckcheck/state/state_source.h"

/* The message and hint with which scrub and status report that updates have been stopped. */
#define STATE_DAMAGE_STOP_TEXT "the updates have stopped because of a suspected accident"
#define STATE_DAMAGE_STOP_HINT \
	"look for ransomware or an unmounted disk; to list the changes and the remedies, add " \
	"--dry-run to the usual update command and omit -q"

/* The damage to add to a state file. A zeroed struct is valid, and holds no damage. */
struct state_damage {
	uint32_t stops; /* bit set of enum stop_reason (state_file.h) to set in the header */
	struct map keys; /* private: record key -> index into `failures` */
	struct state_record *failures; /* private */
	size_t cap; /* private */
};

/* Add a copy of the state record of a failed file, unless `d` already has one with its key. */
void state_damage_add(struct state_damage *d, const struct state_record *failure);
bool state_damage_is_empty(const struct state_damage *d);
void state_damage_release(struct state_damage *d);

/*
 * Add the damage in `d` to the state file at `path`, whose current contents are open as `source`.
 *
 * The file is replaced atomically with the header and records of `source` plus the damage. Nothing
 * is written if `source` is intact and already has all of the damage. If the replacement fails, as
 * on a full disk, the header and the records of the failed files are overwritten in place.
 *
 * Return 0 if all of the damage is recorded, or a negative errno.
 */
[[nodiscard]] int state_damage_save(const struct state_damage *d, struct state_source *source,
				    const char *path, struct err *err);

#endif
