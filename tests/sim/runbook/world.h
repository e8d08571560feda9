/*
 * A model of everything around core/runbook, which it drives as bin/once does.
 *
 *	script.c	the scripts
 *	search.c	tries every choice of the modules below, or random ones
 *	state.c		which states the search regards as the same
 *	operator.c	what happens between calls
 *	call.c		the shell, the steps and their commands
 *	store.c		the records, with a crash before any write, and takeovers
 *	effects.c	what the commands have really done, and the invariants
 *
 * Each call of fault() names a fault. All other choices are free: the order of concurrent steps,
 * retries, whether the script ignores a failure, and when its second version appears.
 *
 * The model assumes that:
 *   - a command that reports a failure is not in effect, even from an earlier attempt;
 *   - a command has no further effect once it is cut short or its run is taken over;
 *   - probes and operators tell the truth;
 *   - the store loses writes only in a restore, which undoes no `once forget` and no mark out of
 *     turn, and after which the operator calls the same script with --assume-done.
 */
#ifndef SIM_RUNBOOK_WORLD_H
#define SIM_RUNBOOK_WORLD_H

#include "script.h"

/* The state consists mostly of bytes, because the search copies it for each event. */

/* A step_record. */
struct record {
	uint8_t state, code, position, generation, releases;
	uint8_t command, directory, group, variable;
};

/* The latest idempotency key of a command. */
struct key {
	uint8_t generation;
	uint8_t remembered_at; /* the set of places that would not repeat its effect */
	uint8_t bound_to, releases; /* its binding, unless bound_to is 0 */
	bool has_expired;
	bool is_released; /* the operator has forgotten its step since it was bound */
};

enum place {
	PLACE_HOME = 1,
	PLACE_AWAY = 2
};

struct effect {
	bool is_present;
	bool has_ever_started;
	uint8_t input, attempted_input; /* the version that made it, and that last tried; or 0 */
};

enum version {
	VERSION_FIRST,
	VERSION_SECOND,
	VERSION_RESTORED /* the first again, after a refusal */
};

/* The process of a step, or the script. */
struct process {
	uint8_t phase; /* private to call.c */
	bool may_retry; /* a fault has struck its attempt; this keeps retries finite */
	bool has_quit; /* its shell reaches no more steps, and will report a failure */
	bool has_exited; /* its shell has not waited for a step */
	bool is_canceled; /* it has received a termination signal, which its shell survives */
};

struct world {
	uint8_t faults_left;
	bool is_over;
	/* The store. */
	uint8_t run_state;
	struct record records[STEPS_MAX + 1];
	struct record late_record; /* a result that a call which was taken over may still write */
	uint8_t late_step;
	bool has_backup;
	struct record backup[STEPS_MAX + 1];
	/* Reality. */
	struct effect effects[STEPS_MAX + 1];
	struct key keys[STEPS_MAX + 1];
	/* The operator. */
	uint8_t version, place;
	uint8_t exempt_steps; /* --diverge, as a set */
	bool is_input_exempt; /* --diverge NAME= */
	bool is_assuming; /* --assume-done names each leaf that is in effect */
	bool was_called;
	uint8_t hint_reason, hint_step; /* the first refusal of the last call */
	bool has_call;
	struct call {
		struct process processes[STEPS_MAX + 1];
		uint8_t marked_step; /* it was marked after this call had read it as waiting */
		struct runbook rules;
		struct runbook_step
			steps[STEPS_MAX + 1]; /* last, so that unused ones cost nothing */
	} call;
};

extern struct script script;
extern struct world world;

static inline unsigned current_input(void)
{
	return world.version == VERSION_SECOND ? 2 : 1;
}

static inline bool is_exempt(unsigned step)
{
	return (world.exempt_steps >> step & 1) != 0;
}

/* --- search.c. Texts describe a step, or the run for RUNBOOK_SCRIPT, in the trace of a failure. */

/* Check every history of a script with at most `faults` faults. Return the number of events. */
uint64_t search_all(const struct script *s, unsigned faults);

/* Check one random history. Return the number of events. */
uint64_t search_one(const struct script *s, unsigned faults, struct random *random);

/* Print the script, its history and a final line, and exit with status 1. */
[[noreturn]] void search_fail(const char *line);

/* Choose a number below count, whether something happens, or whether a fault does. */
unsigned choose(unsigned count);
bool happens(unsigned step, const char *text);
bool fault(unsigned step, const char *text);

void trace(unsigned step, const char *text);

/* End the current event, and the call or repair to which it belongs. */
[[noreturn]] void die(void);

/* Unless an invariant holds, fail. The text starts with its name. */
void require(bool holds, unsigned step, const char *text);

/* --- state.c */

/* Return the identity of the world's state. A new member above must be added to it. */
uint64_t state_hash(void);

/* --- operator.c */

/* Perform one event while no call holds the run. */
void operator_advance(void);

/* Show a decision to the operator, who will follow the hint of the first refusal. */
void operator_notice(struct runbook_decision d);

/* Return what --assume-done says about a step. */
enum step_assumption operator_assumption(unsigned step);

/* Drop --assume-done if the call that has just ended has left nothing more to record. */
void operator_notice_end(const struct runbook *r);

/* Do the work of a step by hand, and mark it. Return false, without either, if that is refused. */
bool operator_mark(unsigned step);

/* --- call.c */

void call_begin(void);

/* Perform one event of the call. */
void call_advance(void);

/* --- store.c */

/* Return the variable with a value of 0 to 2. */
const struct step_variable *store_variable(unsigned value, bool is_exempt);

void store_load(struct runbook *r, struct runbook_step *steps);
void store_read(struct runbook *r, unsigned step);

/* Perform the next write, or all of them. The process may die before each. */
bool store_write_next(struct runbook *r, uint32_t *step_out);
void store_write_all(struct runbook *r);

/* Write the result of an attempt, unless the call is taken over. */
void store_write_result(struct runbook *r, unsigned step);
void store_write_late_result(void);

/* Return to the backup. A step that it lacks may get a new ID, which protects no effect. */
void store_restore(void);

/* --- effects.c. Each function reports an event, and checks the invariants that concern it. */

void effects_start(unsigned step);
void effects_admit(unsigned step); /* it is recorded as started, even if a signal prevents that */
void effects_probe(unsigned step);
void effects_apply(unsigned step);
void effects_apply_by_hand(unsigned step);
void effects_remove(unsigned step);
void effects_succeed(unsigned step);

#endif
