/*
 * Records of standard input, for every verb that reads keys.
 */
#ifndef HASHRING_INPUT_H
#define HASHRING_INPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "base/span.h"
#include "os/out.h"
#include "verbs.h"

enum {
	INPUT_BATCH = 1024
};

/*
 * Takes up to INPUT_BATCH records, which lie behind each other in memory; `number` is that of the
 * first, from 1 on. What is not EXIT_YES ends the reading.
 */
typedef enum exit_code input_fn(void *arg, struct span *records, size_t count, uint64_t number);

/*
 * Gives all records to fn, and flushes `out` whenever the input pauses. Says what is wrong with the
 * input.
 */
enum exit_code input_read(const struct record_choice *choice, struct out *out, input_fn *fn,
			  void *arg);

/* Whether standard input is a pipe or a file that is not at its end. Neither reads nor waits. */
bool input_may_have_records(void);

#endif
