/*
 * Joins the output of a command across a client's attempts to receive it.
 *
 * Every attempt receives the output from its start, and only the bytes that no earlier attempt has
 * passed on are new. An idempotent command may have run again in between, with different output.
 * Checksums of standard output detect that. Standard error is not compared.
 */
#ifndef RPC_CLIENT_RESUMED_OUTPUT_H
#define RPC_CLIENT_RESUMED_OUTPUT_H

#include <stdint.h>

#include "base/span.h"

/* The error message if resumed_output_is_mixed returns true. */
#define RESUMED_OUTPUT_MIXED "the command ran again, and the output mixes several runs"

struct output_count {
	uint64_t bytes[3]; /* by stream */
	uint32_t checksum; /* CRC-32C of standard output */
};

/* It starts zeroed, and holds no resources. */
struct resumed_output {
	struct output_count received; /* in the current attempt */
	struct output_count passed; /* in all attempts */
};

/* Begin an attempt, which receives the output from its start. */
void resumed_output_rewind(struct resumed_output *o);

/* Count a piece of stream 1 or 2. Return the part of it to pass on, which may be empty. */
struct span resumed_output_add(struct resumed_output *o, int stream, struct span piece);

/*
 * Return whether the standard output that was passed on differs from that of the current attempt.
 * Call this when the attempt has received all of its output.
 */
bool resumed_output_is_mixed(const struct resumed_output *o);

#endif
