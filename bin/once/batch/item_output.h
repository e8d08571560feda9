/*
 * Takes the output of one attempt in its place. Standard output goes to the item's file if the
 * batch has --output-dir. Other output gets its labels, and is held in a spool unless it is live.
 */
#ifndef ONCE_BATCH_ITEM_OUTPUT_H
#define ONCE_BATCH_ITEM_OUTPUT_H

#include "bin/once/batch/label.h"
#include "bin/once/batch/replay.h"
#include "bin/once/batch/spool.h"

/* All members are private. */
struct item_output {
	struct spool *spool;
	bool is_live, has_labels;
	struct line_label labels[2]; /* of streams 1 and 2; live output uses only the first */
	struct buf labeled; /* the latest piece */
	const struct output_dir *dir;
	struct file_replace file; /* its descriptor is negative if there is none */
	int file_error;
};

/* Begin an attempt. The spool also receives the errors. */
void item_output_init(struct item_output *o, const char *item, bool has_labels, bool is_live,
		      struct spool *spool);

/* Send standard output to the item's file. Return 0 or a negative errno. */
[[nodiscard]] int item_output_open_file(struct item_output *o, const struct output_dir *dir,
					const char *item);

/* Take a piece of stream 1 or 2. Return the bytes to write now, which last until the next call. */
struct span item_output_add(struct item_output *o, int stream, struct span piece);

/*
 * End the attempt, and release o. Only a success gives the file its name. Otherwise, its end goes
 * to the spool, because that may explain the failure.
 */
void item_output_finish(struct item_output *o, bool is_success);

#endif
