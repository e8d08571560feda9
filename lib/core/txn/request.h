/*
 * Encodes the protocol between tpc-coord serve and its clients. Each connection carries one request
 * and one reply. This module does no I/O.
 */
#ifndef CORE_TXN_REQUEST_H
#define CORE_TXN_REQUEST_H

#include "codec/wire.h"
#include "core/txn/failure.h"
#include "core/txn/parameter.h"
#include "core/txn/plan.h"

enum txn_request_kind {
	TXN_REQUEST_BEGIN = 1, /* text is a plan with absolute addresses; see plan_wire.h */
	TXN_REQUEST_EXEC, /* text is work for the participant `name` */
	TXN_REQUEST_COMMIT,
	TXN_REQUEST_ABORT,
	TXN_REQUEST_RESOLVE, /* name is "commit" or "abort", and text is the reason */
	TXN_REQUEST_FORGET, /* the client has already checked that this is allowed */
	/* The reply's `why` is how long the log keeps a name, in ms; it is empty with a store. */
	TXN_REQUEST_RETENTION
};

enum {
	TXN_DIRECTORY_BYTES = 4096,
	/* Maximum size of an encoded request. */
	TXN_REQUEST_BYTES = TXN_PLAN_BYTES + TXN_DIRECTORY_BYTES + TXN_PARAMETERS_BYTES +
			    TXN_PARAMETERS_MAX * (TXN_PARAMETER_NAME_BYTES + 8) + 4096,
	/* Maximum size of the rows and warnings in a reply. */
	TXN_REPORTS_BYTES = 64 << 20,
	/* Size of a buffer that can receive any reply. */
	TXN_REPLY_MESSAGE_BYTES = TXN_REPORTS_BYTES + (1 << 20),
	/* Maximum size of each string in a reply. */
	TXN_REPLY_BYTES = 32768
};

struct txn_request {
	enum txn_request_kind kind;
	bool is_named; /* TXN_REQUEST_BEGIN: the user chose the gid, so it may be in use */
	uint64_t timeout_ms; /* TXN_REQUEST_BEGIN and _RESOLVE: time allowed until the decision */
	uint64_t lock_timeout_ms; /* TXN_REQUEST_BEGIN: limit on each wait for a lock, or 0 */
	/* gid names the transaction. The meaning of name and text depends on the kind. */
	struct span gid, name, text;
	bool is_verbatim; /* TXN_REQUEST_EXEC: the work comes from a file */
	struct txn_parameters parameters; /* TXN_REQUEST_BEGIN and TXN_REQUEST_EXEC */
	struct span directory; /* the client's working directory; empty if unknown */
};

/* Encode a request. Errors are recorded in the writer. */
void txn_request_write(struct wire_writer *w, const struct txn_request *r);

/* Decode a request, which points into `bytes` and the arena. Return 0 or -EBADMSG. */
[[nodiscard]] int txn_request_read(struct span bytes, struct arena *arena, struct txn_request *out);

struct txn_reply {
	uint8_t status; /* 0 on success; otherwise an exit status, which `why` explains */
	uint8_t outcome; /* enum transaction_outcome (bin/tpc-coord/transaction/transaction.h) */
	bool is_late; /* aborted because the deadline passed */
	bool is_retryable; /* aborted, but another attempt may succeed */
	bool has_passed; /* a dry run without a failure; never sent by a server */
	/*
	 * The comma-separated names of the participants that have not finished yet, and of those
	 * that contradict the decision. If the decision has expired, `mixed` names all of them.
	 */
	struct span pending, mixed;
	struct span why;
	/* The details of `why`. Without a participant, only the hint may be set. */
	struct txn_failure failure;
	struct span failures; /* why participants are pending or mixed; may be empty */
	struct span reports; /* rows and warnings; see participant/report_queue.h */
	bool has_lost_warnings; /* some did not fit into `reports` */
};

/* Encode a reply. Errors are recorded in the writer. */
void txn_reply_write(struct wire_writer *w, const struct txn_reply *r);

/* Decode a reply, whose spans point into `bytes`. Return 0 or -EBADMSG. */
[[nodiscard]] int txn_reply_read(struct span bytes, struct txn_reply *out);

#endif
