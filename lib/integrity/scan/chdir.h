/*
 * -C DIR: the names of files start at another folder. Those of manifests do not, so it is entered
 * only while files are read, and left before another manifest is opened.
 */
#ifndef INTEGRITY_SCAN_CHDIR_H
#define INTEGRITY_SCAN_CHDIR_H

#include <stdbool.h>

#include "cli/opt.h"

struct chdir_scope {
	int left; /* private: the folder that was left, or -1 */
};

/* A row of an option table. */
#define CHDIR_OPTION(config, member) \
	{ \
		.name = "directory", .letter = 'C', .kind = OPT_TEXT, .argument = "DIR", \
		.hint = OPT_HINT_DIR, .offset = offsetof(struct config, member), \
		.help = "resolve file names relative to DIR" \
	}

/* dir may be NULL: then nothing is done. False, with a message, where it cannot be entered. */
bool chdir_enter(struct chdir_scope *v, const char *dir);
void chdir_leave(struct chdir_scope *v);

#endif
