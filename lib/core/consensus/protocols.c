/*
 * Lists the consensus protocols.
 *
 * This registry is the only reference to a protocol from outside its directory.
 */
#include <stddef.h>

#include "core/consensus/core.h"
#include "core/consensus/paxos/paxos.h"
#include "core/consensus/raft/raft.h"
#include "core/consensus/zab/zab.h"

#include "base/banned.h"

const struct core_ops *const core_protocols[] = { &paxos_ops, &raft_ops, &zab_ops, NULL };
