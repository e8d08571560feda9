/*
 * Hides a forked helper process from `pkill -f COMMAND`, which is meant for its tool.
 */
#ifndef PROCESS_OWN_ARGV_H
#define PROCESS_OWN_ARGV_H

/* Erase this process's command line, a copy of the tool's. end is the tool's environ[0]. */
void own_argv_erase(const char *end);

#endif
