/*
 * What scripts ask a running coordinator, and what it answers: one request and one reply for each
 * connection. Pure.
 */
#ifndef CORE_TXN_REQUEST_H
#define CORE_TXN_REQUEST_H

#include "codec/wire.h"
#include "core/txn/plan.h"

enum txn_request_kind {
	TXN_REQUEST_BEGIN = 1, /* text is a plan, with addresses that are absolute */
	TXN_REQUEST_EXEC, /* text is work for the participant `name` */
	TXN_REQUEST_COMMIT,
	TXN_REQUEST_ABORT,
	TXN_REQUEST_RESOLVE, /* name is "commit" or "abort", and text says why */
	TXN_REQUEST_FORGET /* the caller has looked whether it may be */
};

enum {
	TXN_DIRECTORY_BYTES = 4096,
	/* All of a request. */
	TXN_REQUEST_BYTES = TXN_PLAN_BYTES + TXN_DIRECTORY_BYTES + 4096,
	/* All of a reply: names of participants, twice, and a reason. */
	TXN_REPLY_BYTES = 16384
};

struct txn_request {
	enum txn_request_kind kind;
	bool is_named; /* TXN_REQUEST_BEGIN: by the user, so that the name may have been used */
	uint64_t timeout_ms; /* TXN_REQUEST_BEGIN: to the decision */
	struct span gid, name, text;
	struct span directory; /* of the script, for relative paths in work; empty: not known */
};

void txn_request_write(struct wire_writer *w, const struct txn_request *r);

/* Views of the bytes. */
int txn_request_read(struct span bytes, struct txn_request *out)
	__attribute__((warn_unused_result));

struct txn_reply {
	uint8_t status; /* 0: the rest counts; or an exit status, and `why` explains it */
	uint8_t outcome; /* an enum transaction_outcome of the tool */
	bool is_late; /* aborted by the deadline */
	struct span pending, mixed; /* participants, between commas */
	struct span why;
	struct span failures; /* why participants are pending or mixed; may be empty */
};

void txn_reply_write(struct wire_writer *w, const struct txn_reply *r);
int txn_reply_read(struct span bytes, struct txn_reply *out) __attribute__((warn_unused_result));

#endif
