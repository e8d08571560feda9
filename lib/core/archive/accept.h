/*
 * Decides whether a file that differs from a record counts as damaged, given what the user has
 * accepted.
 */
#ifndef CORE_ARCHIVE_ACCEPT_H
#define CORE_ARCHIVE_ACCEPT_H

#include "core/archive/archive.h"

/* Return the record by which an identified file is judged: its origin, its own, or NULL. */
struct archive_record *accept_record_of(const struct archive_case *a,
					const struct archive_observation *file);

/* Return whether an accepted directory above the file covers its difference from its record. */
bool accept_is_covered(const struct archive_case *a, const struct archive_observation *file);

/* Return whether an identified file differs from its record, and is neither edited nor accepted. */
bool accept_leaves_damage(struct archive_case *a, const struct archive_observation *file);

#endif
