/*
 * Reads and writes the data that `once` keeps in the store for one idempotency key, KEY (a run).
 * The run's main record is a request record of the kind "once" (client/recipes/request_record.h). A
 * script with steps also has these keys, in which PATH is the name of a step:
 *
 *	holdfast/once-step/KEY<tab>			the run's header (struct run_header)
 *	holdfast/once-step/KEY<tab>PATH			the record of a step
 *	holdfast/once-step-value/KEY<tab>PATH		the step's output, for --value
 *	holdfast/once-step-log/KEY<tab>PATH		the end of the step's log, if not empty
 *	holdfast/once-step-binding/KEY<tab>HASH		a binding; see client/step/binding.h
 *	holdfast/once-open/KEY				"FAMILY DIRECTORY"
 *
 * The last key exists only while the run is unfinished. FAMILY is a hash that identifies the
 * script, and DIRECTORY is the directory in which the run began.
 *
 * A running step needs no lease of its own: it counts as running only as long as the `once` process
 * that started the script does.
 *
 * When a run has finished, its steps are attached to the lease of its main record, so that all keys
 * expire together. A crash just before that leaves steps that outlive the main record. Before
 * starting a run that has no main record, the caller must therefore delete any such steps.
 */
#ifndef ONCE_RECORD_RUN_STORE_H
#define ONCE_RECORD_RUN_STORE_H

#include "bin/once/record/run.h"

/* Log the failure of a request for the run, if any, and return the exit status. */
enum exit_code run_store_report(const struct once_run *run, enum store_result result);

/*
 * Log the failure of a conditional change, if any, and return the exit status. *is_ours is false if
 * another process has changed the record. That gives EXIT_RETRY or, if a response was lost,
 * EXIT_UNKNOWN, because our change may then have preceded the other.
 */
enum exit_code run_store_report_change(const struct once_run *run, enum store_result result,
				       const bool *is_ours);

/* Log that the record of a key has the state REQUEST_FOREIGN, and return EXIT_MALFORMED. */
enum exit_code run_store_report_foreign(const char *key);

/*
 * Read the record of the run, with the command's output if wants_output is set. Return EXIT_YES,
 * even if there is no record. Otherwise, log why not. The other functions need this record.
 */
enum exit_code run_store_read(struct once_run *run, bool wants_output);

/* --- Steps. */

/* Read the header and all steps, if the run has any. A malformed record gives STORE_REFUSED. */
enum store_result run_store_load(struct once_run *run);

struct step_reading {
	struct buf *value, *log; /* these are appended to, unless they are NULL */
	struct step_record record; /* the result; STEP_NEW if the step is not stored */
};

/* Read a step again, and update its details but not the rules. A missing value clears has_value. */
enum store_result run_store_read_step(struct once_run *run, uint32_t step,
				      struct step_reading *out);

enum step_condition {
	STEP_IF_SAME_RUN, /* for the call that holds the run; a waiting step is compared too */
	STEP_IF_SAME_STEP,
	STEP_IF_SAME_BOTH
};

struct step_change {
	const struct span *value, *log; /* NULL: unchanged; a zeroed span: deleted */
	enum step_condition condition;
};

enum write_outcome {
	WRITE_DONE,
	WRITE_STEP_CHANGED,
	WRITE_RUN_CHANGED
};

/* Store a step. After STORE_UNKNOWN, the call may be repeated. */
enum store_result run_store_write(struct once_run *run, uint32_t step, struct step_change change,
				  enum write_outcome *out);

/* Each write has up to three conditions and three operations, and a transaction 128 of each. */
constexpr size_t STEP_WRITES_MAX = 40;

struct step_write {
	uint32_t step;
	struct step_change change;
};

/*
 * Store up to STEP_WRITES_MAX different steps, as run_store_write would in this order, but normally
 * in one request. These steps must be read again before another write to them.
 */
enum store_result run_store_write_all(struct once_run *run, const struct step_write *writes,
				      size_t count, enum write_outcome *out);

/* Store only the log of a step, if its record is unchanged. */
enum store_result run_store_write_log(struct once_run *run, uint32_t step, struct span log);

/* Read the binding of the key with this hash. A missing binding has no uses. */
enum store_result run_store_read_binding(struct once_run *run, uint64_t hash,
					 struct stored_binding *out);

/* The next three functions stop with *is_ours set to false if the run's record has changed. */

/* Store the binding of the idempotency key with this hash, if the run's record is unchanged. */
enum store_result run_store_write_binding(struct once_run *run, uint64_t hash,
					  const struct stored_binding *b, bool *is_ours);

/* Attach all steps to a lease, or detach them from any if it is 0. This changes their revisions. */
enum store_result run_store_set_lease(struct once_run *run, uint64_t lease, bool *is_ours);

/* Delete the steps of a run that has no record. */
enum store_result run_store_delete_steps(struct once_run *run, bool *is_ours);

/* --- The index of unfinished runbooks. */

/*
 * Add the run to the index, unless another process has taken it over. family identifies its script.
 * Append the keys of the other runs of that family to `others`, each followed by a NUL. Only the
 * first 1,000 entries are searched.
 */
enum store_result run_index_add(struct once_run *run, uint64_t family, const char *directory,
				struct buf *others);

/*
 * Return the directory in which an unfinished runbook began, and warn if it is not the current one.
 * If none can be read, return the current one.
 */
const char *run_index_check_directory(struct once_run *run);

/* Remove the run from the index, if its record is unchanged. */
enum store_result run_index_remove(struct once_run *run);

#endif
