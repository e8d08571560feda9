/*
 * Parses the work of a file: participant, which has one change per line:
 *
 *	put NAME SOURCE		create or replace NAME with the contents of SOURCE
 *	delete NAME		delete NAME
 *	link NAME TARGET	make NAME a symbolic link
 *
 * Empty lines and lines that start with # are ignored. Words are separated by spaces or tabs. A
 * backslash escapes the next character, as in "a\ b", and \n and \t stand for a newline and a tab.
 * A name must be a relative path that stays inside the directory, and no component may begin with
 * ".tpc". This module does no I/O.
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
	const char *source; /* source path or link target; NULL for FILE_DELETE */
};

struct file_changes {
	struct file_change *items;
	size_t count;
};

/*
 * Parse text, allocating the result in the arena. Return 0, or -EBADMSG if a line is invalid (err
 * quotes it) or text has more than FILE_CHANGES_MAX changes.
 */
int file_changes_read(struct file_changes *out, struct span text, struct arena *arena,
		      struct err *err) __attribute__((warn_unused_result));

/*
 * Append text to `out`, with `directory` prefixed to the relative SOURCE of each put. Link targets
 * are not changed. Invalid lines are copied unchanged. Return 0, -EINVAL if a SOURCE is relative
 * and directory is empty, or the error of buf_error.
 */
int file_changes_make_absolute(struct span text, struct span directory, struct buf *out)
	__attribute__((warn_unused_result));

#endif
