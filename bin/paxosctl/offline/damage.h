/*
 * Finds the damage in a stopped member's data directory, without repairing it.
 */
#ifndef PAXOSCTL_OFFLINE_DAMAGE_H
#define PAXOSCTL_OFFLINE_DAMAGE_H

#include <stdint.h>

#include "base/err.h"

/* Receives the file, the type of record, its number or a count, and the error. */
typedef void damage_fn(void *arg, const char *where, const char *what, uint64_t number,
		       const char *fault);

/*
 * Call report for each fault in dir. Return 0 whether or not there is damage, -EBUSY if the member
 * is running, or another negative errno if the directory cannot be read.
 */
int damage_find(const char *dir, damage_fn *report, void *arg, struct err *err);

#endif
