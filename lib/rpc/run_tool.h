/*
 * Runs another holdfast tool synchronously. Intended for startup, before the event loop runs.
 */
#ifndef RPC_RUN_TOOL_H
#define RPC_RUN_TOOL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

/*
 * Run a tool and append its standard output to answer. words is a NULL-terminated argument list of
 * at most 8 words, beginning with the tool's name. The tool is located by tool_path, reads
 * /dev/null and inherits standard error. It is killed after timeout_ms (0: no limit). Return true
 * if it exits with status 0 in time, even if answer has overflowed. store is its
 * HOLDFAST_STORE (NULL: inherited); a URL may contain a password, so it is not an argument.
 */
bool run_tool(const char *const *words, const char *store, uint64_t timeout_ms, struct buf *answer);

#endif
