/*
 * Reads records from a file or standard input in batches, for the verbs that process keys.
 */
#ifndef HASHRING_KEYS_INPUT_H
#define HASHRING_KEYS_INPUT_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "base/span.h"
#include "os/out.h"

/* The options that select the record terminator. */
struct record_choice {
	int is_zero; /* records end with NUL, and are not decoded as text */
	char needed_separator; /* if not 0, a blank record without this byte is skipped */
	char csv_separator; /* if not 0, a line end inside a quoted field does not end a record */
};

enum {
	INPUT_BATCH = 1024
};

/*
 * A callback that processes up to INPUT_BATCH records, which are adjacent in memory, exclude their
 * terminators, and are valid only during the call. number is the 1-based number of the first
 * record. Any result other than EXIT_YES stops the reading.
 */
typedef enum exit_code input_fn(void *arg, struct span *records, size_t count, uint64_t number);

/*
 * Pass all records of a file to fn, and flush out whenever the input pauses. Return the first
 * failure of fn, or log an error and return EXIT_MALFORMED for undecodable text, an overlong
 * record, an unclosed quote or lines in place of NUL-terminated records, or EXIT_IO for a read
 * error. If out cannot be flushed, stop early but return EXIT_YES; out keeps the error.
 *
 * A path of NULL or "-" means standard input. A file that cannot be opened gives exit_from_errno.
 */
enum exit_code input_read(const struct record_choice *choice, const char *path, struct out *out,
			  input_fn *fn, void *arg);

/* Return whether input_read consumes standard input for this path. */
bool input_is_standard(const char *path);

/*
 * Return true if standard input is a pipe or a regular file that may have unread data. This neither
 * reads nor blocks.
 */
bool input_may_have_records(void);

#endif
