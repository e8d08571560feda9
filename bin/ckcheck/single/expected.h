/*
 * Holds the digests that a single file or stream is expected to match, and parses such digests from
 * the command line, as for `ckcheck check --expect` and `ckcheck pipe`.
 */
#ifndef CKCHECK_SINGLE_EXPECTED_H
#define CKCHECK_SINGLE_EXPECTED_H

#include "base/exit.h"
#include "codec/manifest/manifest.h"

enum {
	EXPECTED_MAX = 32 /* manifest entries for one file */
};

/*
 * All manifest entries for one file. Every entry must match, because the first may be only a CRC.
 */
struct expected_digests {
	struct manifest_entry lines[EXPECTED_MAX];
	size_t count; /* may exceed EXPECTED_MAX; the excess entries are not stored */
	bool is_choice; /* one match suffices, as for the alternatives of an integrity string */
	bool has_other_name; /* the only entry of the manifest was taken, but names another file */
	uint32_t algs_guess; /* as in struct hash_job, for a single entry */
	const char *unsupported; /* the algorithm that the manifest's name indicates, or NULL */
	const char *manifest;
	uint32_t algs_named; /* indicated by the manifest's name; 0 if none is, or with -a */
};

/*
 * Parse a bare digest, "sha256:HEX" as for container images, or SRI strings into *out, which must
 * be zeroed. Several results are alternatives of one algorithm. `alg` is an enum digest_id, or -1
 * to detect it. Return EXIT_YES, or log an error and return EXIT_USAGE or EXIT_UNAVAILABLE.
 */
enum exit_code expected_parse(const char *text, int alg, struct expected_digests *out);

/* Log an error, and return true, if a digest is a URL, which may contain credentials. */
bool expected_refuse_url(const char *text);

/* Return whether an argument is more likely to be a digest than a mistyped file name. */
bool expected_is_digest(const char *text);

/* Return whether an argument names a file. A digest never does, whatever files exist. */
bool expected_names_file(const char *text);

#endif
