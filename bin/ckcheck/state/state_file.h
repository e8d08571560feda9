/*
 * Reads and writes the state file of an archive (ckcheck-maintain(1)), which stores the metadata
 * and the last verification of each file in the manifest.
 *
 * The file is a header followed by one record for each entry of the manifest, in the same order.
 * The header and every record have a fixed size and their own checksum, so corruption of the state
 * file loses only the records that it touches. A record is keyed by a hash of its whole manifest
 * line, so editing a line invalidates its record.
 */
#ifndef CKCHECK_STATE_STATE_FILE_H
#define CKCHECK_STATE_STATE_FILE_H

#include <stdint.h>

#include "base/span.h"
#include "os/out.h"
#include "bin/ckcheck/state/stamp.h"
#include "bin/ckcheck/state/state_tree.h"

/* The first bytes of a state file. */
#define STATE_FILE_PREFIX "ckcheck state " /* in every version */
#define STATE_FILE_MAGIC STATE_FILE_PREFIX "4\n"

enum {
	STATE_HEADER_BYTES = 256,
	STATE_RECORD_BYTES = 66
};

/* What update or scrub found when it last examined a file. The values are stored in the state. */
enum file_condition {
	CONDITION_GOOD,
	CONDITION_EDITED, /* seen by scrub; the next update records the edit */
	CONDITION_MISSING,
	CONDITION_CORRUPT,
	CONDITION_DOUBTFUL, /* differs, but may have been edited (change.h) */
	CONDITION_UNREADABLE,
	CONDITION_COUNT
};

/*
 * How a run of update or scrub ended, apart from the conditions that it gave the files. The values
 * are stored in the state. A run that ended with an error has its exit status (64 or more).
 */
enum run_result {
	RUN_FINISHED,
	RUN_REFUSED, /* update ended before it examined the files */
	RUN_TOO_MANY_CHANGES,
	RUN_UNMOUNTED, /* see witness.h */
	RUN_ALL_MISSING,
	RUN_EMPTIED, /* a file became empty, and kept its checksum */
	RUN_UNSAVED_DAMAGE, /* scrub found damaged files, and could not save the whole state */
	RUN_MOSTLY_MISSING, /* scrub found that most files have vanished */
	RUN_RESULT_COUNT
};

/* Why every edit and deletion needs the user's decision. The bits are stored in the state. */
enum stop_reason {
	STOP_ACCIDENT = 1, /* the guard suspects an accident that is not resolved yet */
	STOP_UNRECORDED = 2 /* the state lacks the records of some failures (state_damage.h) */
};

/* The record of past runs. Times are wall times in seconds, and 0 means never. */
struct archive_history {
	struct state_tree tree; /* where they ran */
	uint64_t created_s; /* when the state was first saved */
	uint64_t updated_s; /* when update last finished */
	uint64_t scrubbed_s; /* when scrub last finished */
	uint64_t repaired_s; /* when a file or a recovery set was last repaired */
	uint64_t repaired_files, repaired_sets; /* totals */
	uint64_t missing_files; /* files that the last update reported as MISSING */
	uint64_t damaged_sets; /* sets that scrub has found damaged, and has not rewritten */
	uint64_t update_result, scrub_result; /* enum run_result, for the last run of each */
	uint32_t follows_links; /* 1 if the last update had -L, which scrub then also obeys */
	uint32_t is_renewing; /* update --protect has saved changes, but has not renewed the sets */
	uint32_t stops; /* bit set of enum stop_reason */
	uint32_t base_mount_level; /* of the tree itself, along its absolute path (witness.h) */
	uint32_t may_lack_lines; /* 1 if the records were made without the lines of the copy */
	uint32_t walks_base; /* 1 if an update has had the working directory as an operand */
	uint64_t postponed_key, postponed_s; /* see update/postpone.h */
	/* The other fields belong to recovery/recovery_record.h. */
	uint64_t redundancy; /* the last argument of --protect; 0 if the archive is not protected */
	uint64_t has_recovery_option; /* that update was given --recovery-dir */
	uint64_t sets, protected_files, unprotected_files, recovery_bytes, redundancy_left;
};

/* Identifies one version of a manifest. */
struct manifest_identity {
	uint64_t size, mtime_ns;
	uint64_t checksum; /* XXH3 of the whole file */
};

struct state_header {
	struct manifest_identity manifest;
	uint64_t record_count;
	uint32_t algs; /* bit set of the algorithms by which files have matched */
	struct archive_history history;
};

struct state_record {
	uint64_t key; /* from state_file_key */
	uint64_t offset; /* where state_file_read_records found it; not stored */
	struct stamp stamp;
	uint32_t verified_s;
	uint32_t birth; /* a hash of the file's birth time (line_birth.h) */
	uint8_t is_replaced; /* 1 if the file has been replaced since the last finished update */
	uint8_t condition; /* enum file_condition */
	uint8_t is_denied; /* 1 if the file is unreadable only for lack of permission */
	uint8_t marks; /* evidence of a copy, which the next update uses (change.h) */
	uint8_t mount_level; /* see witness.h */
	uint8_t root_depth; /* see manifest_tree.h */
};

/* Called for each intact record, which is valid only during the call. */
typedef void state_record_fn(void *context, const struct state_record *record);

/* Return whether the history of the file `state` shows an update in the working directory. */
bool state_file_is_maintained_here(const char *state, const struct archive_history *history);

/* Return the key for a manifest line without its terminator. */
uint64_t state_file_key(struct span line);

/* Read the header. Return 0, -EBADMSG if it is damaged, -EPROTO for another format, or -errno. */
[[nodiscard]] int state_file_read_header(int fd, struct state_header *out);

/*
 * Pass the intact records to fn, even if the header is damaged. Unreadable sectors are skipped.
 * Return the number of records that were passed.
 */
uint64_t state_file_read_records(int fd, state_record_fn *fn, void *context);

/*
 * Return whether one of the first records is intact. The search is limited, because a large file
 * with other data would contain a matching 32-bit checksum by chance.
 */
bool state_file_has_records(int fd);

/* Write a state file: first the header, and then header->record_count records. */
void state_file_write_header(struct out *out, const struct state_header *header);
void state_file_write_record(struct out *out, const struct state_record *record);

#endif
