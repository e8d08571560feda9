/*
 * The options with which ckcheck reads a manifest, and verifies the files that it lists.
 */
#ifndef CKCHECK_MANIFEST_VERIFY_CONFIG_H
#define CKCHECK_MANIFEST_VERIFY_CONFIG_H

#include <stdint.h>

#include "cli/opt.h"
#include "net/tls/tls_options.h"
#include "bin/ckcheck/scan/hash_file.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/scan/walk.h"

struct coverage;

struct verify_config {
	int alg; /* enum digest_id, or -1 to detect it */
	int is_quiet; /* omit OK rows */
	int is_status; /* omit all rows */
	int is_lenient; /* malformed lines are logged, but do not cause failure */
	int ignores_missing; /* missing files get no verdict */
	int is_basename; /* ignore the directory part of names */
	struct opt_texts only; /* if not empty, verify only the files at or below these paths */
	struct opt_operands files; /* if not empty, verify these files; see file_lookup.h */
	const char *directory; /* base directory; NULL: the current directory */
	int is_recursive; /* each manifest's names are relative to its own directory instead */
	/* For each operand, the directory that confines it, or NULL. The array may be NULL. */
	char *const *roots;
	const struct subtree
		*tree; /* confines the files of the other operands, unless it is NULL */
	struct coverage *coverage; /* counts the verdicts; may be NULL */
	int is_zero; /* end rows with NUL, and expect NUL-terminated manifest lines */
	int is_json;
	uint64_t jobs; /* number of hashing threads; 0: one per processor */
	int progress; /* enum progress_mode */
	int reading; /* enum hash_cache_mode */
	struct walk_limits limits; /* for walks */
	int follows_links; /* for walks */
	const char *hmac; /* path of the HMAC key file, or NULL */
	bool accepts_long_key; /* see mac_read_old_key */
	const char *base; /* base URL of the files; NULL: they are local */
	uint64_t size_max; /* maximum size of a download, in bytes; 0: the default */
	uint64_t part_size; /* of S3 multipart digests, in bytes; 0: search for it */
	struct tls_options tls; /* for downloads */
};

/* The remedy for a manifest whose format or algorithm does not suit the operation. */
#define VERIFY_RECREATE_HINT \
	"a new manifest would record existing damage as correct, so run 'ckcheck check' first; " \
	"only if all files are intact, recreate the manifest with 'ckcheck sum'"

#endif
