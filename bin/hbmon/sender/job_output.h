/*
 * Relays the output of a job under `hbmon run` from the event loop, with
 * process/relay/output_relay, and keeps the last part of that output for the report to the
 * monitors.
 *
 * The job's background processes may write after its exit, as tee(1) in a process substitution
 * does. The report waits briefly for them, and a detached process forwards what they write later.
 */
#ifndef HBMON_SENDER_JOB_OUTPUT_H
#define HBMON_SENDER_JOB_OUTPUT_H

#include "base/span.h"
#include "net/loop.h"

struct job_output;

/* Create a relay without pipes. on_end is called when the output for the report is complete. */
struct job_output *job_output_new(struct loop *loop, loop_fn *on_end, void *arg);

/*
 * Create the pipes, and store their write ends in streams[1] and streams[2]. Both streams share one
 * pipe if they lead to the same file, which preserves their order. Return 0 or a negative errno.
 */
[[nodiscard]] int job_output_open(struct job_output *o, int streams[static 3]);

/* Note that the command has exited, or could not be started. This may call on_end. */
void job_output_note_exit(struct job_output *o);

/*
 * After that, stop relaying, and leave any remaining output to the detached process. Return the
 * first error in forwarding as a negative errno, or 0.
 */
int job_output_close(struct job_output *o);

/* Append text to the tail without forwarding it. */
void job_output_append(struct job_output *o, struct span text);

/*
 * Return the last HEARTBEAT_OUTPUT_BYTES, with credentials masked, and without a leading partial
 * UTF-8 character. o is closed.
 */
struct span job_output_tail(struct job_output *o);

/* Free o, which is closed. */
void job_output_free(struct job_output *o);

#endif
