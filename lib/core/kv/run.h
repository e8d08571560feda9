/*
 * Executes a request (a program: a read, put, deletion or transaction) atomically against the
 * store. Private to core/kv.
 */
#ifndef CORE_KV_RUN_H
#define CORE_KV_RUN_H

#include "core/kv/kv.h"

/*
 * Check a program, run it atomically as one revision, and add its results to reply. On error, the
 * store is unchanged. The program must stay within the work budget (core/kv/work.h).
 */
enum kv_error kv_run(struct kv *kv, struct kv_program *program, struct kv_reply *reply);

#endif
