/*
 * Recovers the store from the data directory of a stopped member, for use when the rest of the
 * cluster is lost.
 *
 * All entries in the member's log are applied, because without the other members there is no way to
 * learn which of the last entries were committed. The result may therefore include writes that were
 * never acknowledged, and may lack writes that this member had not received.
 */
#ifndef PAXOSCTL_OFFLINE_SALVAGE_H
#define PAXOSCTL_OFFLINE_SALVAGE_H

#include "base/err.h"
#include "core/kv/snapshot/snapshot.h"
#include "storage/data_directory.h"

/*
 * Recover the store in dir and pass it to kv_restore_add on `to`. The caller finishes the restore.
 * Store the member's protocol in protocol_out.
 *
 * If the log is damaged, use the entries before the damage and print a warning. Return 0 or a
 * negative errno, which is -EBUSY if the member is running, and -EBADMSG if the log cannot make up
 * for an unreadable or missing snapshot, or if dir has neither a snapshot nor a log entry.
 */
[[nodiscard]] int salvage(const char *dir, struct kv_restore *to,
			  char protocol_out[static DATA_DIRECTORY_PROTOCOL_BYTES], struct err *err);

#endif
