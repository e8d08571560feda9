/*
 * Maps each lease of the source store to one lease of the destination store, so that
 * `paxosctl copy` can copy keys that expire.
 *
 * The copy grants a separate lease for each, even if they expire at the same time, because `once`
 * and `dcount` revoke a lease in order to delete just its keys. The map is not saved; a repeated
 * copy rebuilds it from the keys that both stores have. The map is the only part of a copy whose
 * memory use grows with the store, by about 50 bytes per lease.
 */
#ifndef PAXOSCTL_COPY_LEASE_MAP_H
#define PAXOSCTL_COPY_LEASE_MAP_H

#include <stdint.h>

#include "collections/key_table.h"
#include "bin/paxosctl/copy/side.h"

struct lease_map {
	struct copy_side *from, *to;
	struct lease_pair *pairs; /* this and the following members are private, and start zeroed */
	size_t cap;
	struct key_table table;
};

void lease_map_release(struct lease_map *m);

/*
 * Set *out to the destination's lease for a lease of the source. The first call grants it for the
 * remaining time. *out is 0 if the source's lease has expired.
 */
enum exit_code lease_map_translate(struct lease_map *m, uint64_t from, uint64_t *out);

/*
 * Decide whether a lease of the destination can stand for one of the source. It can if it does not
 * expire earlier and the source's lease has no other counterpart yet. If so, later translations
 * return it.
 */
enum exit_code lease_map_match(struct lease_map *m, uint64_t from, uint64_t to, bool *is_match);

/* Decide whether a lease of the source has expired, or will within the precision of a copy. */
enum exit_code lease_map_is_ending(struct lease_map *m, uint64_t from, bool *is_ending);

/* Add step to the balance of a lease of the source, or with 0, of the keys without a lease. */
void lease_map_count(struct lease_map *m, uint64_t from, int step);

/* Return whether any balance is positive although its lease cannot have expired. */
bool lease_map_has_surplus(const struct lease_map *m);

#endif
