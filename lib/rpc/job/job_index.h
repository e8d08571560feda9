/*
 * Finds the journal record of a job by its ID or the hash of its key. This is all that the server
 * keeps in memory for a job that has ended: about 40 bytes.
 *
 * A zeroed struct is an empty index. Pointers to entries are valid until the next job_index_add or
 * job_index_squeeze.
 */
#ifndef RPC_JOB_JOB_INDEX_H
#define RPC_JOB_JOB_INDEX_H

#include "rpc/job/job_journal.h"
#include "rpc/job/job_table.h"

struct job_index_entry {
	uint8_t id[JOB_ID_BYTES / 2];
	bool has_output; /* the job has ended, and its output file exists */
	bool is_removed; /* lookups ignore the entry, and job_index_squeeze drops it */
	struct job_place place; /* its size is 0 until the first record has been written */
	uint32_t ended_s; /* since the Unix epoch; 0 while the table has a struct live_job for it */
	uint32_t key_hash; /* 0 if the job has no key */
	uint32_t caller_hash; /* see job_store_caller_hash */
	uint32_t next_by_id, next_by_key; /* private */
};

struct job_index {
	struct job_index_entry *entries; /* oldest first */
	size_t count;
	size_t cap, bucket_count; /* private, as are the buckets */
	uint32_t *by_id, *by_key;
};

/* Add an entry for a valid ID that is not in the index. */
struct job_index_entry *job_index_add(struct job_index *x, const char *id, uint32_t key_hash);

/* Return the entry with this ID, or NULL. The ID may be any text. */
struct job_index_entry *job_index_find(const struct job_index *x, struct span id);

/* Return the newest entry with this hash that is older than `after` (NULL: any), or NULL. */
struct job_index_entry *job_index_find_key(const struct job_index *x, uint32_t key_hash,
					   const struct job_index_entry *after);

/* Write the ID of an entry as text. Return id. */
const char *job_entry_id(const struct job_index_entry *e, char id[static JOB_ID_BYTES + 1]);

/* Drop the removed entries, and free their memory. */
void job_index_squeeze(struct job_index *x);

/* Free all entries. */
void job_index_release(struct job_index *x);

#endif
