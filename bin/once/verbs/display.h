/*
 * Prints the progress of a script's steps on standard error. The lines are the same in a log as on
 * a terminal, except for color.
 *
 * While the script runs, the lines are inserted into its relayed output
 * (process/relay/output_relay.h) instead of being written directly. They thus appear in order with
 * the script's own output, and a stalled reader cannot block `once` and delay the renewal of its
 * lease.
 */
#ifndef ONCE_VERBS_DISPLAY_H
#define ONCE_VERBS_DISPLAY_H

#include "bin/once/call/call.h"

/* All members are private. */
struct display {
	struct once_call *call;
	bool has_steps, has_color;
	bool lists_skipped; /* there are few enough to give each a line */
	size_t ran, skipped;
	bool has_doubt; /* a step was stopped because its outcome is unknown */
	bool has_hint; /* a message has said what to do instead of repeating the call */
	const char *misused; /* the first step that the script must correct; NULL: none */
};

/* Become the call's observer. From the first step on, errors and warnings pass through d too. */
void display_open(struct display *d, struct once_call *call);
void display_close(struct display *d);

#endif
