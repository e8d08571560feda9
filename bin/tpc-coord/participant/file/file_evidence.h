/*
 * Checks that the validators of a file: participant have looked at the changed files.
 *
 * A validator is a user's command that must approve the changes before they are committed. It runs
 * in a "view", a copy of the directory with the changes applied (file_validate.h). By mistake, a
 * validator might read the live files instead, and approve changes that it never saw. This module
 * therefore watches which files are opened and which directories are listed.
 *
 * Each validator must open a regular file in the view, or list a directory of the view that has a
 * deletion or a new link. Listing is not enough if a live file that is to be deleted was opened
 * meanwhile. In addition, each change needs an observation of its own, its "evidence":
 *
 *	put	the new file was opened, or it is identical to the old one
 *	delete	its directory was listed, or no process opened the live file while a validator ran
 *	link	its directory was listed, or a file at or below its target was opened
 *	mkdir	nothing
 *
 * For a deletion or a link, observations in the view count only if the validators ran in a mount
 * namespace, where the view hides the live directory. Otherwise, a validator could list the view
 * and still load the live files by their absolute paths.
 *
 * A change that matches one of the user's `unchecked` patterns needs neither evidence nor a mount
 * namespace, and the pattern "*" turns off all rules. The rules catch mistakes; they do not prove
 * that a file was checked.
 *
 * For each validator, call file_evidence_watch, file_evidence_collect while it runs,
 * file_evidence_check_validator and file_evidence_unwatch. Then call file_evidence_check_all.
 */
#ifndef TPC_COORD_PARTICIPANT_FILE_FILE_EVIDENCE_H
#define TPC_COORD_PARTICIPANT_FILE_FILE_EVIDENCE_H

#include "base/arena.h"
#include "base/err.h"
#include "collections/tree.h"
#include "core/txn/file_changes.h"

struct file_evidence {
	bool lacks_namespace; /* set by the caller if a validator ran without a mount namespace */
	/* The other members are private. */
	const struct file_changes *changes;
	struct arena *arena;
	bool are_rules_off;
	struct change_evidence *items; /* for each change */
	/* These describe the current view. */
	int inotify_fd, error, last_watch;
	int last_view_watch; /* later watches are on live files */
	struct tree targets; /* maps the inode of each put file or link target to a watch_range */
	bool *has_fired; /* for each watch descriptor */
	bool has_opened_file, has_listed_directory;
};

/* Start without evidence. The changes and the arena must outlive e, which needs no release. */
void file_evidence_init(struct file_evidence *e, const struct file_changes *changes,
			struct arena *arena);

/*
 * Watch a complete view, using one inotify watch for each regular file, and for each directory with
 * a deletion or a new link. Also watch each file that is to be deleted from the directory live_fd.
 * Return 0 or a negative errno. In both cases the caller calls file_evidence_unwatch.
 */
[[nodiscard]] int file_evidence_watch(struct file_evidence *e, int view_fd, int live_fd,
				      struct err *err);

/* Read the queued events, if a view is watched, so that the queue does not overflow. */
void file_evidence_collect(struct file_evidence *e);

/*
 * Record what the finished validator `command` has opened and listed. Return 0, -EPERM if it did
 * not use the view, or another negative errno if events were lost.
 */
[[nodiscard]] int file_evidence_check_validator(struct file_evidence *e, const char *command,
						struct err *err);

/* Stop watching the view, if there is one. */
void file_evidence_unwatch(struct file_evidence *e);

/* Return whether a put leaves the contents, mode and owner of an existing file as they are. */
typedef bool file_unchanged_fn(void *arg, const struct file_change *put);

/*
 * Return 0 if there are no validators or if every change has its evidence, or else -EPERM.
 * is_unchanged is called only for files that no validator has opened.
 */
[[nodiscard]] int file_evidence_check_all(const struct file_evidence *e,
					  file_unchanged_fn *is_unchanged, void *arg,
					  struct err *err);

#endif
