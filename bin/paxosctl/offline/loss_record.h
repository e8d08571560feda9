/*
 * Records, in a store that is being restored, that it may have forgotten finished work.
 */
#ifndef PAXOSCTL_OFFLINE_LOSS_RECORD_H
#define PAXOSCTL_OFFLINE_LOSS_RECORD_H

#include "core/kv/kv.h"

/* Record a loss for each namespace with keys under holdfast/. Return whether there is any. */
bool loss_record_add(struct kv *kv);

#endif
