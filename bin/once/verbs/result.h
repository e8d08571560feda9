/*
 * Tells the user the result of `once KEY`, and replays the stored output if the command has already
 * run.
 */
#ifndef ONCE_VERBS_RESULT_H
#define ONCE_VERBS_RESULT_H

#include "os/out.h"
#include "bin/once/call/call.h"

/* A record does not say why its output is incomplete. */
#define RESULT_LOSS "truncated or masked"

/* Report the result of once_call_run, which returned `code`. Return the exit status. */
enum exit_code result_report(struct once_call *call, enum exit_code code, struct out *out);

/*
 * Write the object of --status-fd: {"key":"backup","result":"ran","code":0,...}. If that fails, log
 * an error and return false.
 */
bool result_write_status(const struct once_call *call, int fd);

#endif
