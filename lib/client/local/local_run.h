/*
 * Runs a program of comparisons and operations (core/kv/request/program.h) on a local: store. Like
 * core/kv/run, it makes three passes: it chooses the branch of each transaction, checks the chosen
 * operations for errors, and executes them. Private to client/local.
 */
#ifndef CLIENT_LOCAL_LOCAL_RUN_H
#define CLIENT_LOCAL_LOCAL_RUN_H

#include "client/local/local_leases.h"
#include "core/kv/request/limit.h"

struct local_run {
	const struct kv_program *program; /* checked by kv_program_check */
	bool is_taken[LIMIT_KV_TXN_OPS_ALL], succeeded[LIMIT_KV_TXN_OPS_ALL];
	bool has_write; /* a put or a delete is taken */
};

/* Evaluate the conditions of run->program, and fill in the other fields. */
[[nodiscard]] int local_run_choose(struct local_leases *leases, struct local_run *run,
				   struct err *err);

/*
 * Check and execute the chosen operations, and fill in reply. The caller must roll back if
 * reply->error is set or local_leases_must_repeat is true afterwards. Return -E2BIG as
 * local_keys_item does.
 */
[[nodiscard]] int local_run_execute(struct local_leases *leases, const struct local_run *run,
				    struct kv_reply *reply, struct err *err);

#endif
