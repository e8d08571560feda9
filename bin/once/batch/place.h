/*
 * Runs the commands of a batch in *places*. A place is a process that serves one job. It runs each
 * attempt with command_attempt, as `once KEY` does, and so enforces the time limit and takes the
 * output by itself, even while the batch waits for its store. A place that has had to terminate a
 * command, or whose command has left a process running, is replaced.
 *
 * A command has /dev/null as its input, and a session of its own. Ctrl-C therefore does not reach
 * it, and a prompt for a password fails instead of hanging.
 */
#ifndef ONCE_BATCH_PLACE_H
#define ONCE_BATCH_PLACE_H

#include <sys/resource.h>

#include "bin/once/batch/replay.h"
#include "bin/once/batch/spool.h"
#include "bin/once/command/command.h"

/* What the places of a batch share. */
struct item_place_setup {
	const struct command_options *options;
	const struct batch_output *output;
	uint64_t grace_ms;
	int liveness_fd; /* as in struct recorded_run */
	bool hides_user;
	bool reports_starts; /* see has_started */
	bool is_live; /* write the output at once, and leave the spool empty; for a single place */
	struct rlimit open_files; /* for the commands; set it before the first start */
	size_t kept_count; /* result: the length of kept_fds */
	/* private */
	int *kept_fds; /* a place's own descriptors, and what a command inherits */
	struct place_screen *screen;
};

struct item_place {
	/* When this is readable, call item_place_read. It is -1 while the place has no process. */
	int socket;
	/* The negative errno with which the latest command has failed to start, or 0. */
	int start_error;
	bool has_started; /* the current command has; this is set only with reports_starts */
	bool has_failed; /* the current command has, but its processes may delay the report */
	/* private */
	const struct item_place_setup *setup;
	pid_t pid;
	struct buf messages; /* that are still to be logged */
};

/* Complete a setup whose public members are set. Return 0 or a negative errno. */
[[nodiscard]] int item_place_setup_open(struct item_place_setup *setup);
void item_place_setup_close(struct item_place_setup *setup);

/* Return whether a line of progress may be shown now. Live output then erases it first. */
bool item_place_setup_admits_progress(const struct item_place_setup *setup);

void item_place_init(struct item_place *p, const struct item_place_setup *setup);

/* Tell an idle place to exit. item_place_release does that too, and then waits for its exit. */
void item_place_dismiss(struct item_place *p);
void item_place_release(struct item_place *p);

/*
 * Start an attempt of c->run.argv, with the key, ID and number of c. The output of a probe is no
 * result. The caller must have called command_block_signals. Return 0, or a negative errno if no
 * process can be created for the place.
 */
[[nodiscard]] int item_place_start(struct item_place *p, const struct once_command *c,
				   const char *item, bool is_probe);

/* Forward a control signal to the command, or terminate it with SIGTERM. */
void item_place_signal(const struct item_place *p, int number);

/*
 * Read what the place has to say. Return true if the attempt has ended, and no process remains that
 * could overlap with another. Its result and captures are then in c, and its output is in the
 * spool.
 */
bool item_place_read(struct item_place *p, struct once_command *c, struct spool *spool);

/* Return whether the place has sent messages that are not logged yet, or log those. */
bool item_place_has_messages(const struct item_place *p);
void item_place_log_messages(struct item_place *p);

#endif
