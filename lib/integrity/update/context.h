/*
 * The options and the working state of one update, which the modules of this directory share.
 */
#ifndef INTEGRITY_UPDATE_CONTEXT_H
#define INTEGRITY_UPDATE_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "collections/map.h"
#include "integrity/manifest/copy_evidence.h"
#include "integrity/manifest/manifest_edit.h"
#include "integrity/manifest/move_detect.h"
#include "integrity/manifest/origins.h"
#include "integrity/manifest/path_aliases.h"
#include "integrity/manifest/verify.h"
#include "integrity/scan/failure_sample.h"
#include "integrity/scan/hash_pool.h"
#include "integrity/scan/sidecars.h"
#include "integrity/update/difference.h"

struct update_config {
	struct verify_config check; /* must be first: shared option rows use its offsets */
	int is_deleting; /* remove the entries of missing files */
	struct opt_texts accepted; /* files and directories whose changes are all deliberate */
	const char *state; /* NULL: next to the manifest */
};

/* Why a difference is not accepted as an edit. */
enum suspicion {
	SUSPICION_NONE,
	SUSPICION_SAME_TIME,
	SUSPICION_OLDER_TIME,
	SUSPICION_COPY,
	SUSPICION_FAILED_BEFORE,
	SUSPICION_COUNT
};

struct update {
	const struct update_config *config;
	struct out *out;
	struct manifest_edit lines;
	struct map new_files; /* unlisted names seen so far, without "./" */
	struct move_detect moves; /* digests of missing files -> index of their first line */
	struct origins origins;
	struct copy_evidence copies;
	struct difference *differences; /* not classified yet */
	size_t difference_count, difference_cap;
	struct sidecars sidecars;
	struct path_aliases directory; /* the directory being walked */
	struct hash_pool *pool;
	uint32_t algs_new; /* bit set of the algorithms for new files */
	bool is_undecided; /* a mismatching line has an ambiguous algorithm */
	bool is_second_round;
	bool is_lost; /* no listed file was found, so the disk may not be mounted */
	uint64_t bytes; /* total size of the listed files to read */
	uint64_t saved_ms;
	uint64_t missing, failed[SUSPICION_COUNT];
	struct failure_sample names_missing, names_failed[SUSPICION_COUNT];
	enum exit_code code;
};

#endif
