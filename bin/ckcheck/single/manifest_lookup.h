/*
 * Looks up the digests of one file in a manifest, for `ckcheck pipe --manifest` and
 * `ckcheck fetch --expect URL`. The name "x.tar" also finds the entry "dist/x.tar".
 */
#ifndef CKCHECK_SINGLE_MANIFEST_LOOKUP_H
#define CKCHECK_SINGLE_MANIFEST_LOOKUP_H

#include "net/http/download.h"
#include "bin/ckcheck/single/expected.h"

struct manifest_lookup {
	const char *manifest; /* a path, a URL or "-" */
	const char *label; /* its name in messages; must outlive the result */
	const char *name; /* of the file */
	const char *path; /* ends with name, and decides among several directories; or NULL */
	const char *other_name; /* is used if no entry matches `name`; or NULL */
	const char *hmac; /* the key file that authenticates the manifest, or NULL */
	const struct download_tls *tls;
	bool accepts_lone_entry; /* a manifest's only entry applies, whatever its name */
	int alg; /* an enum digest_id, or -1 to detect it */
};

/*
 * Store the file's digests in *out, which must be zeroed. Return EXIT_YES, or log an error, as when
 * the name matches no file (EXIT_NO_INPUT) or several (EXIT_USAGE).
 */
enum exit_code manifest_lookup_run(const struct manifest_lookup *config,
				   struct expected_digests *out);

#endif
