/*
 * Lists the available consensus protocols: Raft, Multi-Paxos and Zab.
 *
 * No other code outside a protocol's own directory refers to that protocol.
 */
#include <stddef.h>

#include "core/consensus/core.h"
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/raft/raft.h"
#include "core/consensus/zab/zab.h"

#include "base/banned.h"

const struct core_ops *const core_protocols[] = { &paxos_ops, &raft_ops, &zab_ops, NULL };
