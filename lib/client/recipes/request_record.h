/*
 * A durable record of "this was done, with this result", by the key that a user gives a request:
 * not started, started, or its result. If two processes start at once, only one succeeds.
 *
 *	request_record_init(&r, store, "once", "backup");
 *	result = request_record_read(&r, true);
 *	...r.state: REQUEST_NONE...
 *	result = request_record_start(&r, print, &lease, &is_ours);
 *	...it is ours: do it, renew the lease meanwhile...
 *	result = request_record_finish(&r, REQUEST_DONE, kept_s, &is_ours);
 *	request_record_release(&r);
 *
 * Each kind of request ("once") has keys of its own in the store:
 *
 *	holdfast/once/KEY	a line of text: state, fingerprint, exit status, time, ...
 *	holdfast/once-out/KEY	what the command wrote on standard output, and once-err/KEY
 *	holdfast/once-run/KEY	is there while the process that runs it is, by its lease
 */
#ifndef CLIENT_RECIPES_REQUEST_RECORD_H
#define CLIENT_RECIPES_REQUEST_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "client/recipes/lease.h"
#include "client/store.h"

enum {
	REQUEST_WHERE_BYTES = 96
};

enum request_state {
	REQUEST_NONE,
	REQUEST_RUNNING,
	REQUEST_CRASHED, /* the process that started it has died before its end */
	REQUEST_FAILED, /* it may run again, also as another command */
	REQUEST_DONE,
	REQUEST_FOREIGN /* the key holds something else */
};

struct request_record {
	enum request_state state;
	uint64_t print; /* fingerprint of the command */
	uint64_t code; /* exit status; of DONE and FAILED */
	uint64_t time_s; /* of the calendar: when it started or ended */
	uint64_t until_s; /* the same: when it is forgotten; 0: never */
	bool is_cut; /* more was written than is kept */
	uint64_t attempt; /* 1, and one more for each run before it that died */
	char where[REQUEST_WHERE_BYTES]; /* HOST:PID of the process that ran it */
	struct buf out, err; /* of DONE and FAILED, where they were asked for */
	struct err why; /* after a result that is none of STORE_DONE */
	/* private */
	struct store *store;
	struct buf key, out_key, err_key, run_key;
	struct kv_reply reply;
	uint64_t revision; /* of its last change; 0: there is none */
	uint64_t read_revision; /* of the store, when it was read */
	uint64_t lease; /* by which it is there, or 0 */
};

static inline bool request_record_has_result(const struct request_record *r)
{
	return r->state == REQUEST_DONE || r->state == REQUEST_FAILED;
}

extern const char *const request_state_names[];

void request_record_init(struct request_record *r, struct store *s, const char *kind,
			 const char *key);
void request_record_release(struct request_record *r);

/* Fills it with what the store knows. */
enum store_result request_record_read(struct request_record *r, bool wants_output);

/*
 * Claims the key for a run of the command with this fingerprint, where its record is still the one
 * that was read: else is_ours is false. The lease says that the run goes on. The output stays as it
 * is, to be filled.
 */
enum store_result request_record_start(struct request_record *r, uint64_t print,
				       const struct lease *lease, bool *is_ours);

/*
 * Ends the run that was started, as DONE or FAILED, and keeps its result for so many seconds (0:
 * for ever). is_ours is false if another process has taken the key over.
 */
enum store_result request_record_finish(struct request_record *r, enum request_state state,
					uint64_t kept_s, bool *is_ours);

/* Waits for the end of the run that was read, or of its process, at most so long. */
enum store_result request_record_wait(struct request_record *r, uint64_t timeout_ms);

/* Deletes it, where it is still the one that was read. */
enum store_result request_record_forget(struct request_record *r, bool *is_ours);

/* Called for each record, without its output; the key has a NUL behind it. */
typedef void request_record_fn(void *arg, const char *key, const struct request_record *r);

/* Goes through the records of a kind whose keys start with a prefix. */
enum store_result request_record_list(struct store *s, const char *kind, const char *prefix,
				      request_record_fn *each, void *arg, struct err *err);

#endif
