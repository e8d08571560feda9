/*
 * Opens a PAR2 set on disk: the file that the user named, and the other volumes next to it, such as
 * x.par2 and x.vol00+01.par2. Only packets that pass verification are used.
 */
#ifndef CKCHECK_PAR2_VOLUMES_H
#define CKCHECK_PAR2_VOLUMES_H

#include <stddef.h>
#include <stdint.h>
#include <time.h>

#include "base/err.h"
#include "base/exit.h"
#include "codec/manifest/par2.h"
#include "bin/ckcheck/repair/slices.h"
#include "bin/ckcheck/scan/subtree.h"

/* The prefix of the creator packet in sets that ckcheck writes. */
#define VOLUMES_CREATOR "holdfast "

/* The location of a recovery block's data. `volume` is an index into volumes.paths. */
struct recovery_block {
	uint32_t exponent;
	size_t volume;
	uint64_t offset;
};

/* Identifies files outside a set that are unlikely to be one of its files under a new name. */
struct known_files {
	/* Return whether the file is as it was recorded. `st` is from lstat(2). May be NULL. */
	bool (*is_unchanged)(const void *context, const char *path, const struct stat *st);
	const void *context;
};

struct volumes {
	struct par2_set *set;
	char *directory; /* base directory of the file names */
	char **paths; /* of the volumes; the named one comes first if it exists */
	size_t count; /* number of paths */
	struct recovery_block *recovery; /* sorted by exponent, without duplicates */
	size_t recovery_count, recovery_cap;
	struct stat oldest; /* of the volume with the earliest mtime */
	bool has_foreign_packets; /* a volume holds packets of another set */
	struct progress *progress; /* counts all reads for this set; may be NULL */
	const struct subtree *tree, *volume_tree; /* as in struct volumes_config */
	struct known_files known; /* initially none; the caller may set it for blocks_find */
	uint64_t packet_size; /* private: size of a recovery packet */
	bool is_own; /* private: the set was written by ckcheck */
	bool is_in_archive; /* private */
	bool has_id; /* private: set->id is known */
};

/* Return whether the file has a .par2 extension or starts with the PAR2 magic bytes. */
bool is_par2_file(const struct subtree *tree, const char *path);

struct volumes_config {
	const struct subtree *tree; /* holds the files of the set; must outlive the set */
	const struct subtree *volume_tree; /* likewise, for the volumes */
	const char *directory; /* base directory of the file names; NULL: that of the volume */
	struct progress *progress; /* or NULL */
	bool is_in_archive; /* scrub rewrites the set, so the user need not recreate it */
};

/*
 * Open the set that the volume at `path` belongs to. Return EXIT_YES. On failure, log the error,
 * release `v` and return the exit status for that error. Damaged or unreadable volumes cause only a
 * warning, as long as the others describe the set. A set may open with no recovery blocks.
 */
enum exit_code volumes_open(struct volumes *v, const char *path,
			    const struct volumes_config *config);

void volumes_release(struct volumes *v);

/* Rename the set's files to the Unicode normalization form that they have on disk. */
void volumes_match_names(struct volumes *v);

/* Return the path of the set's file `name`. The caller frees it with mem_free. */
char *volumes_path(const struct volumes *v, const char *name);

/*
 * Return the prefix that a set's volumes share: "a/x" for both "a/x.par2" and "a/x.vol00+01.par2".
 * The caller frees it with mem_free.
 */
char *volumes_stem(const char *path);

/*
 * Return the sorted paths of all volumes with this stem, or NULL if there are none. Store their
 * number in *count, and in *error 0 or the negative errno that left the list incomplete. The
 * caller frees each path and the array with mem_free.
 */
char **volumes_list(const struct subtree *tree, const char *stem, size_t *count, int *error);

/* Report that the set at `path` has no usable recovery block. */
void volumes_log_no_recovery(const char *path);

#endif
