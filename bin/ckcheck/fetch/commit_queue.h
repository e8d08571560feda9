/*
 * A queue through which the worker threads of `ckcheck fetch` pass small, verified files to a
 * single committing thread. That thread syncs the files in batches and gives them their final
 * names.
 */
#ifndef CKCHECK_FETCH_COMMIT_QUEUE_H
#define CKCHECK_FETCH_COMMIT_QUEUE_H

#include "bin/ckcheck/fetch/draft.h"
#include "bin/ckcheck/fetch/plan.h"

struct commit_queue;

/* Receive the result of a commit: 0, or an error of file_batch_commit. */
typedef void commit_queue_done(struct plan_file *file, const struct fetch_draft *draft, int error,
			       const struct err *err);

/* Create a queue. commit_queue_leave must be called once for each of the producers. */
struct commit_queue *commit_queue_new(size_t producers, commit_queue_done *done);
void commit_queue_free(struct commit_queue *q);

/* Take over the descriptors of an anonymous draft. Wait while the queue is full. Thread-safe. */
void commit_queue_add(struct commit_queue *q, struct plan_file *file, struct fetch_draft *draft);

/* Declare that a producer has finished. Thread-safe. */
void commit_queue_leave(struct commit_queue *q);

/* Commit the queued files twice a second, or when the queue is full, until no producer is left. */
void commit_queue_run(struct commit_queue *q);

#endif
