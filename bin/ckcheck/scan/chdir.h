/*
 * Implements ckcheck's option -C DIR by changing the working directory temporarily. The option
 * applies to the files that a manifest lists, but not to the path of the manifest itself, so
 * callers enter DIR only while they access the listed files.
 */
#ifndef CKCHECK_SCAN_CHDIR_H
#define CKCHECK_SCAN_CHDIR_H

#include "cli/opt.h"
#include "bin/ckcheck/scan/subtree.h"

struct chdir_scope {
	int left; /* private: descriptor of the previous directory, or -1 */
};

/* The option table row for -C. */
#define CHDIR_OPTION(config, member) \
	OPT_TEXT("directory", 'C', config, member, "DIR", "resolve file names relative to DIR", \
		 .hint = OPT_HINT_DIR)

/*
 * Change to `dir`, which is opened in the tree `via`, or do nothing if it is NULL. Return false,
 * after logging, on failure. The change affects all threads. After success, call chdir_leave with
 * the same scope.
 */
bool chdir_enter(struct chdir_scope *scope, const char *dir, const struct subtree *via);

/* Return to the previous directory, if chdir_enter changed it. */
void chdir_leave(struct chdir_scope *scope);

#endif
