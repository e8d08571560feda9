/*
 * The spool file in which `hbmon run` keeps the end reports of a job that no monitor has taken.
 *
 * The file is named after the job, and holds entries, oldest first. An entry is a report and the
 * monitors that it is meant for. Overlapping runs can use the same file, because each access locks
 * it. When the file is full, its oldest entries are dropped.
 */
#ifndef HBMON_SENDER_JOB_SPOOL_H
#define HBMON_SENDER_JOB_SPOOL_H

#include "base/buf.h"
#include "collections/map.h"
#include "bin/hbmon/sender/target.h"

enum {
	JOB_SPOOL_BYTES = 1 << 20, /* the limit on the file's size */
	JOB_SPOOL_READ_BYTES = 2 * JOB_SPOOL_BYTES /* the most that job_spool_read appends */
};

struct job_spool {
	struct span name; /* of the job; borrowed */
	char *path;
};

/* The spans are views of the encoded entry. */
struct job_spool_entry {
	uint64_t run; /* the ID of the run */
	struct span report; /* an unsigned frame of the type HEARTBEAT_JOB_END */
	struct span monitors; /* private */
};

/* Select the job's file in a directory, which is NULL for the default. Nothing is created yet. */
void job_spool_init(struct job_spool *s, const char *directory, struct span name);

/* Free the path. */
void job_spool_release(struct job_spool *s);

/* Append an entry for an end report of the sender's run, which is meant for all its monitors. */
void job_spool_encode(const struct local_sender *sender, struct span report, struct buf *out);

/* Parse and consume the first entry. Return false if there is no valid one for this job. */
bool job_spool_next(struct span *entries, struct span name, struct job_spool_entry *out);

/* Return whether an entry may be sent to the monitor with this address. */
bool job_spool_is_meant_for(const struct job_spool_entry *entry, struct span monitor);

/* Append the file's entries to out, or none after an error or if !may_wait and it is locked. */
void job_spool_read(const struct job_spool *s, bool may_wait, struct buf *out);

/*
 * Add the entries in `added` to the file, and remove those of the runs in `delivered`, whose keys
 * are the bytes of run IDs. Return 0 once that is durable, or a negative errno.
 */
[[nodiscard]] int job_spool_update(const struct job_spool *s, struct span added,
				   const struct map *delivered);

/* Log a warning about an error of job_spool_update. */
void job_spool_warn(const struct job_spool *s, int error);

#endif
