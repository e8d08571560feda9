/*
 * A PAR2 set on disk: the file that the user names, and those beside it that belong to it:
 * x.par2, x.vol00+01.par2. Every packet is verified before it counts.
 */
#ifndef INTEGRITY_PAR2_VOLUMES_H
#define INTEGRITY_PAR2_VOLUMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/err.h"
#include "base/exit.h"
#include "codec/manifest/par2.h"
#include "integrity/repair/slices.h"

/* How the creator packet of a set written by ckcheck begins. */
#define VOLUMES_CREATOR "holdfast "

/* Where the data of a recovery slice is. */
struct recovery_block {
	uint32_t exponent;
	size_t volume;
	uint64_t offset;
};

struct volumes {
	struct par2_set *set;
	char *directory; /* where the names of its files start */
	char **paths;
	size_t count;
	struct recovery_block *recovery; /* by rising exponent, each once */
	size_t recovery_count, recovery_cap;
	struct timespec mtime; /* of the oldest volume */
	bool has_foreign_packets; /* a volume holds packets of another set */
	struct progress *progress; /* of all that is read for this set; or NULL */
	uint64_t packet_size; /* private: of a recovery packet */
	bool is_own; /* private: the set was written by ckcheck */
	bool has_id; /* private: set->id is known */
};

/* Whether the file begins as a volume does. */
bool is_par2_file(const char *path);

/*
 * Open the set that the volume at `path` belongs to. File names are relative to `directory`, or to
 * the volume's own directory if that is NULL. On failure, log the error and release `v`.
 */
enum exit_code volumes_open(struct volumes *v, const char *path, const char *directory,
			    struct progress *progress) __attribute__((warn_unused_result));
void volumes_release(struct volumes *v);

/* The path of a file of the set; mem_free it. */
char *volumes_path(const struct volumes *v, const char *name);

/*
 * What volumes of a set have in common: "a/x" of "a/x.par2" and "a/x.vol00+01.par2"; mem_free it.
 */
char *volumes_stem(const char *path);

/* The paths of all volumes with this stem, sorted; mem_free each, and the list. */
char **volumes_list(const char *stem, size_t *count);

/* Report that the set at `path` has no usable recovery block. */
void volumes_log_no_recovery(const char *path);

#endif
