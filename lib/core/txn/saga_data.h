/*
 * The inputs and outputs of a transaction's saga steps, and their encoding in the log. This module
 * does no I/O.
 *
 * A step's input record precedes its TXN_RECORD_STEP, and its output record precedes the next step
 * record or the decision. Those records are forced, so the data needs no sync of its own.
 */
#ifndef CORE_TXN_SAGA_DATA_H
#define CORE_TXN_SAGA_DATA_H

#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "core/txn/parameter.h"

enum {
	/* The work of a step and the names and values of its parameters, together. */
	SAGA_INPUT_BYTES = 2 << 20,
	SAGA_RECORD_BYTES = SAGA_INPUT_BYTES + (64 << 10) /* upper bound on a record's body */
};

struct saga_input {
	struct span work;
	bool is_verbatim; /* the work comes from a file */
	struct txn_parameters parameters;
};

struct saga_step {
	uint32_t branch;
	struct span name; /* of the participant in the plan */
	/* The bodies of its records. Each is empty if that record is missing. */
	struct span input_record, output_record;
	struct saga_input input; /* valid if there is an input record */
	struct span output; /* valid if there is an output record */
	struct saga_step *next; /* in the order of the branches */
};

/* A zeroed struct has no steps. Steps and their data do not move until saga_data_release. */
struct saga_data {
	struct saga_step *first;
	struct arena arena; /* private */
};

/* Free all steps. The struct can be used again. */
void saga_data_release(struct saga_data *d);

/* Return whether the input is within SAGA_INPUT_BYTES. */
bool saga_input_fits(const struct saga_input *input);

/* Append the body of an input or output record. An overflow is recorded in `body`. */
void saga_write_input(uint32_t branch, struct span name, const struct saga_input *input,
		      struct buf *body);
void saga_write_output(uint32_t branch, struct span name, struct span output, struct buf *body);

/*
 * Copy the body of an input or output record into d. Return false if it is malformed. A repeated
 * record, such as a compaction writes, is ignored.
 */
bool saga_data_add_input(struct saga_data *d, struct span body);
bool saga_data_add_output(struct saga_data *d, struct span body);

/* Add all inputs and outputs of `from` to d. */
void saga_data_copy(struct saga_data *d, const struct saga_data *from);

/* Return the step of this branch, or NULL if it has no record. */
const struct saga_step *saga_data_find(const struct saga_data *d, uint32_t branch);

/* List the outputs of the steps before this branch by name. The list is allocated in `arena`. */
struct txn_parameters saga_data_earlier_outputs(const struct saga_data *d, uint32_t branch,
						struct arena *arena);

/* Return the participant's name from the body of an input or output record. */
struct span saga_record_name(struct span body);

#endif
