/*
 * Recognizes the environment variables that hold credentials, and removes their values from the
 * output that a tool stores or reports. A command prints such a value by accident, as under set -x.
 */
#ifndef PROCESS_RELAY_CREDENTIALS_H
#define PROCESS_RELAY_CREDENTIALS_H

#include "process/relay/output_relay.h"

enum credential_kind : uint8_t {
	CREDENTIAL_NONE,
	CREDENTIAL_SECRET, /* masked in all output, and not compared */
	CREDENTIAL_LOOKALIKE /* compared, although its name is similar, as MAX_TOKENS is */
};

/* Classify a variable by its name, in upper or lower case. */
enum credential_kind credential_kind_of(struct span name);

/* A log is never replayed as data, so more is masked in it. */
enum capture_kind : uint8_t {
	CAPTURE_DATA,
	CAPTURE_LOG,
	CAPTURE_GROWING_LOG
};

/*
 * Replace the contents of out with the captured output, in which asterisks stand for the value of
 * each exported credential. A part of a value is masked too where the capture is truncated, or is
 * still growing. Return whether anything was masked. out must be large enough.
 */
bool credentials_mask(const struct output_capture *capture, enum capture_kind kind,
		      struct buf *out);

/* Mask a finished log in place. */
void credentials_mask_log(struct output_capture *log);

#endif
