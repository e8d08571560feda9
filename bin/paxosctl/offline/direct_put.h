/*
 * Writes a key of a store that is being restored, and that no server uses yet.
 */
#ifndef PAXOSCTL_OFFLINE_DIRECT_PUT_H
#define PAXOSCTL_OFFLINE_DIRECT_PUT_H

#include "core/kv/kv.h"

/* Apply a put, which must be valid, to the store as its next log entry. */
void direct_put(struct kv *kv, struct kv_put put);

#endif
