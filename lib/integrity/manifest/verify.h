/*
 * Verifies files against checksum manifests.
 */
#ifndef INTEGRITY_MANIFEST_VERIFY_H
#define INTEGRITY_MANIFEST_VERIFY_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/opt.h"
#include "codec/manifest/manifest.h"
#include "integrity/scan/hash_file.h"
#include "integrity/scan/walk.h"

struct verify_config {
	int alg; /* enum digest_id, or -1: as the manifest says */
	int is_quiet; /* no OK lines */
	int is_status; /* no lines at all */
	int is_lenient; /* malformed lines are passed over */
	int ignores_missing;
	int is_basename; /* folders are left out of names */
	const char *directory; /* where names start; NULL: the current folder */
	int is_zero;
	int is_json;
	uint64_t jobs; /* 0: as many as processors */
	int progress; /* enum progress_mode */
	int reading; /* enum hash_cache_mode */
	struct walk_limits limits; /* of audit and update */
	int follows_links; /* of them too: in folders */
	const char *hmac; /* file with the key by which manifests are made; or NULL */
	const char *base; /* address of the folder where the files are; NULL: on this host */
	uint64_t size_max; /* of a file there */
};

struct progress;

/* Verify the files of the PAR2 or parity set at path, and return the exit status. */
typedef enum exit_code verify_set_fn(const struct verify_config *config, const char *path,
				     struct progress *progress, struct out *out);

/*
 * Verify the files of each manifest, write a verdict for each file, and return the worst exit
 * status. An operand that is a recovery set goes to check_set. No operand means standard input.
 */
enum exit_code verify_all(const struct verify_config *config, struct opt_operands operands,
			  struct out *out, verify_set_fn *check_set);

/* What becomes of an entry of a manifest. */
enum verify_action {
	VERIFY_SKIP, /* its file is not read */
	VERIFY_READ,
	VERIFY_READ_AND_WAIT /* until this file and all before it are judged */
};

/* Who wants to know of each entry of a manifest. Functions may be NULL. */
struct verify_listener {
	void *context;
	/* Each record in its order, before its file is read; entry is NULL where it has none. */
	enum verify_action (*record)(void *context, struct span record,
				     const struct manifest_entry *entry);
	/*
	 * Each file that was read. True where the listener judges it: it is neither written nor
	 * counted here.
	 */
	bool (*entry)(void *context, const struct hash_job *job);
	/* For progress: how much of all bytes is read. By another thread. NULL: all. */
	uint64_t (*share)(const void *context, uint64_t bytes);
	/* At the end of the manifest: whether it is gone through once more. */
	bool (*again)(void *context);
};

/* Like verify_all, but report each entry to a listener, and refuse recovery sets. */
enum exit_code verify_with_listener(const struct verify_config *config,
				    struct opt_operands manifests, struct out *out,
				    const struct verify_listener *listener);

/* Says that no file of a manifest is there, why that may be, and what follows: "not updated". */
void verify_log_no_files(const char *manifest, const char *verb);

/* A verdict as all of these verbs write it; from is NULL but for a file that has moved. */
void verify_write_row(const struct verify_config *config, struct out *out, const char *verdict,
		      const char *path, const char *from);

#endif
