/*
 * Writes the file of update --list-good: the names that a backup program may copy.
 */
#ifndef INTEGRITY_UPDATE_GOOD_LIST_H
#define INTEGRITY_UPDATE_GOOD_LIST_H

#include "integrity/update/context.h"

/*
 * Create or empty the list, if the option was given, and set u->good_fd, which the caller closes.
 * Return EXIT_YES, or log the error and return its exit status.
 */
enum exit_code good_list_open(struct update *u, const char *manifest);

/* Fill the list after the changes were recorded. On failure, log it and worsen u->code. */
void good_list_write(struct update *u);

#endif
