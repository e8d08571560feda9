/*
 * Judges the health of a local: store or a database, for `paxosctl health`.
 */
#ifndef PAXOSCTL_STORE_DIAGNOSIS_H
#define PAXOSCTL_STORE_DIAGNOSIS_H

#include <stdint.h>

#include "client/store.h"

/* Like postgres_driver_check_primaries, for the URL of a store. */
int diagnosis_check_primaries(const char *url, uint64_t timeout_ms, struct err *err);

/*
 * Log what is wrong with a store that responds, and return its health: "ok", "lost", "unhealthy"
 * or "recovering". info is the result of store_inspect.
 */
const char *diagnosis_of_store(struct store *s, const struct store_info *info);

#endif
