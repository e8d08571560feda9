/*
 * Finds the records that must keep their names, because of a failure.
 *
 * A failed name accepts no other checksum, because an unknown file there may be a bad restore. The
 * record is "held". If the file at its name is that of another record, that one is "blocked": its
 * move cannot be recorded, so it is held too, and so on, as after `mv 2 1; mv 3 2`. A held record
 * that has not failed waits. If its file disappears, as in further rotations, it shares the fate of
 * the failure.
 */
#ifndef CORE_ARCHIVE_HOLD_H
#define CORE_ARCHIVE_HOLD_H

#include "core/archive/archive.h"

/* Set is_held, is_blocked and FATE_FAIL in the records. All files must have been identified. */
void hold_records(struct archive_case *a);

/* Return the record whose file has been moved to the name of `record`, or NULL. */
struct archive_record *hold_arrival(const struct archive_case *a,
				    const struct archive_record *record);

#endif
