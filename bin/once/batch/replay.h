/*
 * Decides where the standard output of a batch's items goes, and delivers the stored output of the
 * items that other calls have run.
 */
#ifndef ONCE_BATCH_REPLAY_H
#define ONCE_BATCH_REPLAY_H

#include "bin/once/batch/output_dir.h"
#include "bin/once/batch/survey.h"

enum batch_sink : uint8_t {
	SINK_NEW_OUTPUT, /* a log, or a file that is open for appending; it gets no replay */
	SINK_EMPTIED_LOG, /* as after ">FILE 2>&1"; it gets even a replay that is cut */
	SINK_DATA, /* a pipe or another file; it gets each replay that is whole */
	SINK_DIRECTORY /* --output-dir */
};

struct batch_output {
	enum batch_sink sink;
	struct output_dir directory; /* for SINK_DIRECTORY */
	bool has_labels;
	bool has_left_out; /* result: SINK_NEW_OUTPUT has not got the output of some done item */
};

/* Classify standard output. Call this before any message, which might fill an emptied log. */
enum batch_sink replay_sink_of_stdout(void);

/*
 * Open the directory of --output-dir, and note which items have a file. Call this before the first
 * survey, so that a new item's file cannot be that of another host. Return 0 or a negative errno.
 */
[[nodiscard]] int replay_open_directory(struct batch_output *output, struct item_list *list);

/*
 * Deliver the stored output of each done item whose delivery is DELIVERY_PENDING, as far as the
 * sink takes it. This blocks, so no item may be running. Log any failure, and return the exit
 * status. An item whose output cannot be written gets DELIVERY_FAILED. Output that is not stored
 * whole is no failure here; its item gets DELIVERY_LOST.
 *
 * Fail if an item that has not succeeded had a file. That may be an input, or another batch's
 * result.
 */
enum exit_code replay_items(const struct batch_survey *s, struct batch_output *output);

#endif
