/*
 * Maps each file in an archive's manifest to the PAR2 recovery sets that hold its contents. A
 * "link" here is one such association, not a file system link. Only the modules of this directory
 * and update/protect.c use these functions.
 */
#ifndef CKCHECK_RECOVERY_SET_LINKS_H
#define CKCHECK_RECOVERY_SET_LINKS_H

#include <stdint.h>

#include "bin/ckcheck/recovery/recovery.h"

/* An element of a line's list of sets, which starts at r->first_links[its leader]. */
struct recovery_link {
	uint32_t set : 31; /* index into r->sets */
	uint32_t is_live : 1; /* otherwise the set has a dead member with the line's digest */
	uint32_t next; /* 1 + an index into r->links, or 0 */
};

/* Fill in r->leaders. Call this before any link is added. */
void set_links_find_leaders(struct recovery *r);

/* Return the first link of a line, or the link that follows another. Return NULL at the end. */
const struct recovery_link *set_links_first(const struct recovery *r, size_t line);
const struct recovery_link *set_links_next(const struct recovery *r,
					   const struct recovery_link *link);

/* Return whether the line at this index is the first retained line of a file. */
bool set_links_is_file(const struct recovery *r, size_t line);

/*
 * Return the index of the line that lists `path` with this digest, or RECOVERY_NO_LINE. `guess` is
 * the index to try first, and may be out of range.
 */
uint32_t set_links_find_line(const struct recovery *r, struct span path, struct span digest,
			     uint32_t guess);

/* Link the lines of the live members of a set to it. */
void set_links_add_live(struct recovery *r, const struct recovery_set *set);

/*
 * Return whether a member of another name may supply the contents of a line. It must have the
 * line's digest, which must be cryptographic. If it is live, it must also have the same owner.
 */
bool set_links_can_stand_in(const struct recovery *r, const struct recovery_member *m, size_t line);

/*
 * Link each file to the sets that have a dead member that can stand in for it. For a file that is
 * live in no set, use live members too. Call this once, after set_links_add_live has been called
 * for all sets.
 */
void set_links_add_stand_ins(struct recovery *r);

#endif
