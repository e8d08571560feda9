/*
 * Implements `ckcheck pipe`, which copies standard input to standard output only if the whole input
 * matches an expected digest.
 */
#ifndef CKCHECK_SINGLE_PIPE_H
#define CKCHECK_SINGLE_PIPE_H

#include "base/exit.h"
#include "net/tls/tls_options.h"
#include "os/out.h"

struct pipe_config {
	const char *manifest;
	const char *hmac; /* path of the manifest's key file, or NULL */
	int alg; /* enum digest_id, or -1 to detect it */
	uint64_t part_size; /* of S3 multipart digests, in bytes; 0: search for it */
	int progress; /* enum progress_mode */
	struct tls_options tls; /* for a manifest that is downloaded */
};

/*
 * Copy standard input to out if it matches the operand, which is a digest, or a name in c->manifest
 * if that is set. Log any error, and return the exit status.
 */
enum exit_code pipe_verify(const struct pipe_config *c, const char *operand, struct out *out);

#endif
