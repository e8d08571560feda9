/*
 * Adds reported damage to a saved state, and changes nothing else in it.
 *
 * Once update or scrub has reported damage, no unattended run may discard the checksums concerned.
 * It is therefore saved before it is printed (manifest_edit_report). It must be kept even if the
 * rest of the run is not, as after a stop of the guard, and it must reach the state's backup copy,
 * which may describe an older manifest.
 *
 * If the state cannot take a failure, each header that can be written gets STOP_UNRECORDED. In the
 * state, that makes an update read every file, so the stop ends only when the failures are known
 * again. In the backup copy, it makes readers add the copy's failures to those of the state.
 */
#ifndef ENGINE_CKCHECK_STATE_STATE_DAMAGE_H
#define ENGINE_CKCHECK_STATE_STATE_DAMAGE_H

#include "base/err.h"
#include "collections/map.h"
#include "engine/ckcheck/state/state_source.h"

/* How scrub and status report a stop. */
#define STATE_DAMAGE_STOP_TEXT "the updates have stopped because of a suspected accident"
#define STATE_DAMAGE_STOP_HINT \
	"look for ransomware or an unmounted disk; to list the changes and the remedies, add " \
	"--dry-run to the usual update command and omit -q"

/* A zeroed struct is empty. */
struct state_damage {
	uint32_t stops; /* see struct archive_history */
	struct map keys; /* private: the key of each failure, in the same order */
	struct state_record *failures; /* private */
	size_t cap; /* private */
};

/* Add the record of a failed file, which is copied. */
void state_damage_add(struct state_damage *d, const struct state_record *failure);
bool state_damage_is_empty(const struct state_damage *d);
void state_damage_release(struct state_damage *d);

/*
 * Atomically replace `path` with the header and records of `source` plus the damage, unless the
 * source is intact and has all of it. If that fails, as on a full disk, overwrite the header and
 * failed files' records in place. Return 0 if all of the damage is recorded, or a negative errno.
 */
int state_damage_save(const struct state_damage *d, struct state_source *source, const char *path,
		      struct err *err) __attribute__((warn_unused_result));

#endif
