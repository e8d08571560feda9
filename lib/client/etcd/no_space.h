/*
 * Finds out whether etcd has applied a write that it has answered with "database space exceeded".
 *
 * etcd checks its quota before it proposes a write, and again when it applies the write. If only
 * the second check fails, it makes the change and still reports the error. It then refuses every
 * write, so repeating the request cannot show what has happened.
 */
#ifndef CLIENT_ETCD_NO_SPACE_H
#define CLIENT_ETCD_NO_SPACE_H

#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"

/*
 * Build a program that has the conditions of `program`, but reads each key instead of changing it.
 * It points into `program`. The caller releases it.
 */
struct kv_program no_space_probe(const struct kv_program *program);

enum no_space_finding {
	NO_SPACE_NOT_APPLIED, /* the write would still make all its changes, and one is missing */
	NO_SPACE_ONLY_READS, /* the write would now change nothing, and have the probe's reply */
	NO_SPACE_UNKNOWN
};

/* Judge the reply to the probe of `program`. */
enum no_space_finding no_space_judge(const struct kv_program *program,
				     const struct kv_reply *reply);

#endif
