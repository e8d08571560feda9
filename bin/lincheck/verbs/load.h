/*
 * Loads a history in any supported format from a file or standard input.
 */
#ifndef LINCHECK_VERBS_LOAD_H
#define LINCHECK_VERBS_LOAD_H

#include "base/exit.h"
#include "core/history/event.h"
#include "core/history/history.h"

/*
 * Read path ("-" for standard input) into h and call history_end. On failure, log an error with the
 * file name and line, and return the exit status. An input without operations is an error. A read
 * interrupted by a signal returns EXIT_IO without a message.
 */
enum exit_code load_history(struct history *h, const char *path, enum history_event_format format);

#endif
