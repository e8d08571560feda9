/*
 * Changes of files, as the work of a plan names them, one a line:
 *
 *	put NAME SOURCE		the content and the mode of SOURCE become the file NAME
 *	delete NAME
 *	link NAME TARGET	a symbolic link
 *
 * Words stand between blanks. A backslash takes the special meaning of the character behind it: a
 * name with a blank is "a\ b"; \n and \t are a newline and a tab. Names are relative and stay in
 * their folder; no part of a name begins with ".tpc". Pure.
 */
#ifndef CORE_TXN_FILE_CHANGES_H
#define CORE_TXN_FILE_CHANGES_H

#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

enum {
	FILE_CHANGES_MAX = 10000
};

enum file_change_kind {
	FILE_PUT = 1,
	FILE_DELETE,
	FILE_LINK
};

struct file_change {
	enum file_change_kind kind;
	const char *name;
	const char *source; /* or the target of a link; NULL for FILE_DELETE */
};

struct file_changes {
	struct file_change *items;
	size_t count;
};

/* What it needs is in the arena. -EBADMSG: err says which line is wrong. */
int file_changes_read(struct file_changes *out, struct span text, struct arena *arena,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * Adds the lines of the text to `out`, with `folder` before each relative SOURCE. Lines that are
 * wrong stay as they are. -EINVAL: a SOURCE is relative and the folder is empty; or as buf_error.
 */
int file_changes_make_absolute(struct span text, struct span directory, struct buf *out)
	__attribute__((warn_unused_result));

#endif
