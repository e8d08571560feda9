/*
 * The work list ("plan") of `ckcheck fetch`: the files to download or verify, each with the
 * checksums that the manifest lists for it.
 */
#ifndef CKCHECK_FETCH_PLAN_H
#define CKCHECK_FETCH_PLAN_H

#include <stdint.h>

#include "base/arena.h"
#include "net/http/download.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/single/expected.h"

/* A compact struct manifest_entry. */
struct plan_line {
	struct plan_line *next; /* of the same file */
	const struct checksum *checksum; /* or NULL */
	uint64_t size, part_count;
	uint32_t algs, algs_fallback, algs_guess;
	bool has_size;
	uint8_t digest_size;
	uint8_t digest[];
};

enum plan_state {
	PLAN_PENDING,
	PLAN_OK,
	PLAN_FETCHED,
	PLAN_REPAIRED,
	PLAN_MISSING, /* this and the following states are failures */
	PLAN_MISMATCH, /* like PLAN_MISSING, but has_wrong_download is set */
	PLAN_FAILED,
	PLAN_UNREADABLE
};

struct plan_file {
	const char *name; /* satisfies path_is_inside */
	bool lacks_source; /* it is missing because no source has delivered it */
	bool has_wrong_download; /* a server has sent all of it, with other contents */
	bool is_deferred; /* sources_fill must be called again */
	struct sources_history *history; /* of a deferred file */
	bool has_read_error; /* the existing file gave EIO */
	struct plan_line *lines;
	uint64_t fingerprint; /* of its metadata when it was verified */
	enum plan_state state;
	bool has_cryptographic_hash;
	bool is_expected; /* it is the one file of --expect */
	bool needs_download; /* its checksum is listed for another file, maybe an older version */
	bool is_choice; /* it must match any one of its lines, not all */
};

struct plan_link {
	const char *name; /* satisfies path_is_inside */
	const char *target;
	bool is_refused_hidden; /* the name is hidden, and the user has not chosen the directory */
	bool is_obstructed; /* a file or directory has its name */
	enum plan_state state;
};

struct plan {
	struct plan_file *files; /* distinct names, in the order of the manifest */
	size_t count;
	struct plan_link *links; /* the symbolic links, in the order of the manifest */
	size_t link_count;
	struct aliases *aliases; /* NULL, or from the caller: gets all names, despite --only */
	size_t cap, link_cap; /* private, like arena */
	struct arena arena;
};

/*
 * Read a whole manifest into a zeroed plan. Return EXIT_YES if it is acceptable, and selects a file
 * or is an empty share; otherwise log the reason. Call plan_release in either case.
 */
enum exit_code plan_load(struct plan *p, const struct verify_config *config, const char *manifest,
			 const struct download_tls *tls);

/* Like plan_load, for one file and its digests. */
enum exit_code plan_expect(struct plan *p, struct span name,
			   const struct expected_digests *expected);
void plan_release(struct plan *p);

/*
 * Hash the regular file `fd`. Return 0 if it matches all lines of `file` (any line, if is_choice
 * is set), -EILSEQ if it differs, -EIO after a read error, or -ECANCELED after any other failure.
 */
[[nodiscard]] int plan_verify(const struct plan_file *file, struct hasher *hasher, int fd,
			      struct err *err);

/* Return whether hasher_confirms accepts `bytes` for all lines. If not, plan_verify decides. */
bool plan_confirms(const struct plan_file *file, struct hasher *hasher, struct span bytes);

/* Return the size that the manifest states for a file, or UINT64_MAX. */
uint64_t plan_size(const struct plan_file *file);

#endif
