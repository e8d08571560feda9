/*
 * Stores a summary of an archive's recovery directory, such as the number of PAR2 sets, in the
 * state file. The summary reveals when whole sets have disappeared, and lets `ckcheck status`
 * report on the sets to a user who is not permitted to read them.
 */
#ifndef CKCHECK_RECOVERY_RECOVERY_RECORD_H
#define CKCHECK_RECOVERY_RECOVERY_RECORD_H

#include "bin/ckcheck/recovery/recovery.h"

/*
 * Return whether the history describes the directory of `r`. It does not if update never wrote
 * recovery data, or if only one of the two runs was given --recovery-dir.
 */
bool recovery_record_applies(const struct recovery *r);

/*
 * Return whether the directory has fewer sets than were recorded. was_renewing says that a renewal
 * was interrupted. It may have merged sets, so only the loss of all sets counts then.
 */
bool recovery_record_shows_loss(const struct recovery *r, bool was_renewing);

/*
 * Store a summary of `r` in the history, which the caller saves. The recorded number of sets can
 * decrease only if is_renewed is set, so that a loss is remembered until it is repaired.
 */
void recovery_record_store(const struct recovery *r, bool is_renewed);

/* Return the summary that the history holds. The fields that it lacks are 0. */
struct recovery_summary recovery_record_summary(const struct archive_history *h);

#endif
