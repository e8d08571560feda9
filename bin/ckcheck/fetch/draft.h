/*
 * Manages a "draft": the temporary file into which `ckcheck fetch` downloads or copies a file
 * before giving it its final name.
 *
 * The draft of a small new file is unnamed (O_TMPFILE), so that it can be synced in a batch with
 * others. Any other draft is a locked partial file with mode 600 next to the target, and a later
 * run by the same user resumes it. Partial files are the only state that fetch keeps between runs.
 *
 * Functions return 0 or a negative errno. -EEXIST means that another process has created or
 * changed the target.
 */
#ifndef CKCHECK_FETCH_DRAFT_H
#define CKCHECK_FETCH_DRAFT_H

#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "bin/ckcheck/fetch/place.h"

enum {
	DRAFT_NAME_BYTES = 64
};

struct fetch_draft {
	const struct fetch_place *place;
	const char *name;
	struct stat old; /* the file to replace, or zeros */
	int fd, dir_fd; /* negative until they are needed */
	uint64_t size;
	mode_t mode; /* for a new file; set it before the commit */
	char partial[DRAFT_NAME_BYTES]; /* its name in dir_fd; empty if it has none */
	bool is_resumable; /* private */
};

/*
 * Start a draft, with the data of an earlier run if there is any. Wait for a process that is still
 * writing that data. `place` and `name` are borrowed, and `old` is NULL for a new file. Call
 * draft_release even after a failure.
 */
[[nodiscard]] int draft_open(struct fetch_draft *d, const struct fetch_place *place,
			     const char *name, const struct stat *old, struct err *err);

/*
 * Prepare for `length` bytes (UINT64_MAX if unknown) at `offset`, which is 0 or d->size. `model` is
 * as for place_make_parent. Return -EFBIG if the length exceeds the free space.
 */
[[nodiscard]] int draft_begin(struct fetch_draft *d, uint64_t offset, uint64_t length,
			      const struct fetch_place *model, struct err *err);

[[nodiscard]] int draft_append(struct fetch_draft *d, struct span bytes, struct err *err);

/* Delete the data. The draft can begin again. */
void draft_discard(struct fetch_draft *d);

/* Give the data d->mode, or the permissions of the file that it replaces. */
[[nodiscard]] int draft_set_permissions(const struct fetch_draft *d, struct err *err);

/* Give a verified partial file its permissions and its name, durably. d->fd stays open. */
[[nodiscard]] int draft_commit(struct fetch_draft *d, struct err *err);

/* Close the descriptors. A partial file stays if a later run can use it. */
void draft_release(struct fetch_draft *d);

/* Try to delete the caller's partial file for `name`, unless a process is using it. */
void draft_remove_abandoned(const struct fetch_place *place, const char *name);

#endif
