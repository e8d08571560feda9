/*
 * Implements `ckcheck sum`, which hashes files and writes their checksums as a manifest in any
 * supported format.
 */
#ifndef CKCHECK_SUM_SUM_H
#define CKCHECK_SUM_SUM_H

#include "cli/opt.h"
#include "net/tls/tls_options.h"
#include "bin/ckcheck/scan/walk.h"

struct sum_config {
	const char *algorithm; /* list for algorithms_parse; NULL: the format's default */
	int is_recursive;
	int follows_links;
	int format; /* index into sum_formats */
	int is_base64;
	uint64_t part_size; /* of S3 multipart digests, in bytes; 0: ordinary digests */
	int is_zero;
	int is_json;
	const char *directory; /* base directory; NULL: the current directory */
	const char *output; /* file, or NULL for stdout */
	uint64_t jobs; /* 0: one per processor */
	int progress; /* enum progress_mode */
	int reading; /* enum hash_cache_mode */
	struct walk_limits limits;
	const char *hmac; /* path of the key file, or NULL */
	uint64_t size_max; /* maximum size of a download, in bytes */
	struct tls_options tls; /* for downloads */
};

enum {
	SUM_FORMAT_TAG = 1, /* index of "tag" */
	SUM_FORMAT_INTEGRITY = 8
};

/* The names of the formats, terminated by NULL. */
extern const char *const sum_formats[];

/*
 * Hash the operands, and write the manifest to c->output, or else to out. Log any error, and
 * return the exit status.
 */
enum exit_code sum_write_manifest(const struct sum_config *c, struct opt_operands operands,
				  struct out *out);

#endif
