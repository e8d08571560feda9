/*
 * Recognizes a manifest and its "sidecars", so that directory walks can skip them. The sidecars are
 * what `ckcheck update` and `scrub` keep next to the manifest, such as the state file and the
 * recovery directory.
 *
 * Zero-initialize struct sidecars before use. It holds at most SIDECARS_MAX files, and silently
 * ignores any more.
 */
#ifndef CKCHECK_SCAN_SIDECARS_H
#define CKCHECK_SCAN_SIDECARS_H

#include <limits.h>
#include <sys/stat.h>

enum {
	SIDECARS_MAX = 16 /* enough for one manifest, unless it has hard links */
};

struct sidecars {
	struct sidecar_file {
		dev_t device;
		ino_t inode;
		bool is_key; /* it has no sidecars of its own */
	} items[SIDECARS_MAX]; /* private, like all fields */
	struct sidecar_name {
		dev_t device; /* with inode: identifies the directory */
		ino_t inode;
		char name[NAME_MAX + 1];
	} names[7]; /* of the manifest, and of the state with its five suffixes */
	unsigned count, name_count;
};

/* The suffixes that are appended to a manifest's name to form those of its sidecars. */
#define SIDECAR_STATE ".state"
#define SIDECAR_PREVIOUS ".previous"
#define SIDECAR_DAMAGED ".damaged" /* replaced versions, if there is no recovery directory */
#define SIDECAR_RECOVERY ".recovery" /* a directory, or a symbolic link to one */

/* The suffixes that are appended to the name of the state file. */
#define SIDECAR_LOCK ".lock" /* only while update or scrub runs */
#define SIDECAR_PENDING ".new" /* likewise */
#define SIDECAR_LOG ".log"
#define SIDECAR_COPY ".manifest" /* the manifest as the last update left it */
#define SIDECAR_FAILED ".failed" /* left by 1.0.0-rc.12: the good lines of failed files */

/* The directory in which fetch --repair saves old versions. */
#define SIDECAR_REPLACED ".holdfast-replaced"

/* The names of the backup copies in the recovery directory. */
#define RECOVERY_MANIFEST_COPY "manifest"
#define RECOVERY_STATE_COPY "state"

/* The file that ties a recovery directory to its manifest. */
#define RECOVERY_OWNER_FILE "owner"

/* Add the file at `path`, if it exists. */
void sidecars_add(struct sidecars *sidecars, const char *path);

/*
 * Add the key file of --hmac, unless `path` is NULL. A manifest does not list its key, so that
 * the key stays out of recovery sets.
 */
void sidecars_add_key(struct sidecars *sidecars, const char *path);

/* Add the open file, if it is a regular file. */
void sidecars_add_fd(struct sidecars *sidecars, int fd);

/* Add a manifest and its default sidecars, which need not exist yet. */
void sidecars_add_manifest(struct sidecars *sidecars, const char *manifest);

/* Add the state file that --state names, which need not exist yet. */
void sidecars_add_state(struct sidecars *sidecars, const char *state);

/*
 * Return whether a walk must skip `path` because of its name. Such a name is one of these:
 *
 * - that of an added manifest or state file;
 * - that of any added file other than a key, followed by the suffix of a sidecar.
 */
bool sidecars_has_name(const struct sidecars *sidecars, const char *path);

/* Return whether `name` is that of a temporary file, which a killed process may have left. */
bool sidecars_is_temporary(const char *name);

/* Return whether the file with this device and inode has been added. */
bool sidecars_has(const struct sidecars *sidecars, const struct stat *st);

/*
 * Return 0 if the file for the state is missing or empty, or starts with `head` (at most 16
 * bytes). Also return 0 if access is refused, which loading the state reports. Otherwise log an
 * error, and return -EEXIST or the error of the read.
 */
int sidecars_check_state(const char *path, const char *head);

/* Log that the state cannot be kept at path, because that file holds something else. */
void sidecars_log_not_state(const char *path);

/*
 * Return `path` with `end` appended, made absolute so that it stays valid after -C. Its directory
 * is made canonical only if subtree_own can open it; otherwise opening the result reports the
 * error. The caller frees the result with mem_free.
 *
 * In a container's directory (subtree_is_in_container), a relative path stays relative, because its
 * absolute form would name a file of the host.
 */
char *sidecars_path(const char *path, const char *end);

/* Return whether two paths name the same file, or would once it is created. */
bool sidecars_are_same(const char *a, const char *b);

#endif
