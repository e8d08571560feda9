/*
 * Another tool of this project, asked before the loop runs.
 */
#ifndef RPC_RUN_TOOL_H
#define RPC_RUN_TOOL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

/*
 * Runs it with these words, the first being its name, and appends what it writes. False: it did not
 * answer in time, or not with status 0.
 */
bool run_tool(const char *const *words, uint64_t timeout_ms, struct buf *answer);

#endif
