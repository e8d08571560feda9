/*
 * The disk formats of a job: its record in the server's database, and the result that is stored by
 * the runner, the process that supervises the job's command.
 *
 * A record describes the whole job, so only the latest record of a job is needed.
 */
#ifndef RPC_JOB_STORED_JOB_H
#define RPC_JOB_STORED_JOB_H

#include "base/buf.h"
#include "bin/rpc/job/job_table.h"

enum {
	JOB_DIGEST_BYTES = 16,
	JOB_RECORD_BYTES_MAX = CALL_START_BYTES_MAX + 4096,
	JOB_RESULT_BYTES = 512 /* one disk sector, which is written atomically */
};

struct stored_job {
	struct job_info info;
	uint8_t digest[JOB_DIGEST_BYTES]; /* of the arguments and input_hash */
	uint64_t input_bytes;
	uint64_t input_hash, rerun_id; /* see struct call_start and struct job_request */
	bool is_direct, is_keyed_call; /* see struct job_request */
	bool lacks_input; /* it may have had input that was not stored */
	bool is_canceled; /* a cancellation has been requested */
	uint8_t attempts; /* runners that have ended without a result */
	/* The remaining fields start the command. They are not stored in a final state. */
	enum caller_kind caller_kind;
	uint32_t uid;
	bool is_trusted;
	char credential[TLS_PEER_ID_BYTES];
	uint64_t timeout_ms;
	uint32_t count;
	struct span arguments; /* as in struct call_start; a view of the encoded record */
};

/* Return whether a job in this state has ended. */
bool job_state_is_final(enum call_job_state state);

/* Return whether the text has the form of a job ID. */
bool job_id_is_valid(struct span id);

/* Append an encoded record. */
void stored_job_encode(const struct stored_job *record, struct buf *out);

/* Decode a record. Return 0 or -EBADMSG. */
[[nodiscard]] int stored_job_decode(struct span bytes, struct stored_job *out);

/* Encode the state of a job and the fields from started_ms on, with a checksum. */
void job_result_encode(const struct job_info *info, char out[static JOB_RESULT_BYTES]);

/*
 * Decode a result into those fields of *info. Return 0, -ENODATA if the bytes are all zero, or
 * -EBADMSG. *info is changed only on success.
 */
[[nodiscard]] int job_result_decode(struct span bytes, struct job_info *info);

#endif
