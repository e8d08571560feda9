/*
 * Computes and verifies Amazon S3 multipart digests (codec/digest/multipart), which hash a file in
 * parts of a fixed size. If the part size is not given, the module searches for one that yields the
 * expected digest.
 */
#ifndef CKCHECK_SCAN_HASH_MULTIPART_H
#define CKCHECK_SCAN_HASH_MULTIPART_H

#include <sys/stat.h>

#include "bin/ckcheck/scan/hash_file.h"

/* Return whether the job needs hash_multipart_run. */
static inline bool hash_job_is_multipart(const struct hash_job *job)
{
	return (job->part_size | job->part_count) != 0;
}

/*
 * Read fd, whose status is st, and set the job's size and digests. job->algs must be a subset of
 * MULTIPART_ALGS. A regular file other than standard input is read from its start, and a second
 * time if the likeliest part size does not match. `block` is a buffer of DIGEST_PART_BYTES, aligned
 * as hash_source_read requires. Return 0 or a negative errno.
 */
[[nodiscard]] int hash_multipart_run(const struct hasher_config *config, struct hash_job *job,
				     int fd, const struct stat *st, char *block);

/*
 * Return whether a finished job does not match, but might with a part size that was not tried. If
 * so, set err to the reason.
 */
bool hash_multipart_is_undecided(const struct hash_job *job, struct err *err);

#endif
