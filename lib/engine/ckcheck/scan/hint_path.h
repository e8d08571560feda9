/*
 * Formats paths for the commands that hints suggest. Other users may have chosen the names, and
 * root may paste the command into a shell.
 */
#ifndef ENGINE_CKCHECK_SCAN_HINT_PATH_H
#define ENGINE_CKCHECK_SCAN_HINT_PATH_H

/* Return `path` as one shell word that cannot be taken for an option. The caller frees it. */
char *hint_path(const char *path);

#endif
