/*
 * Builds the paths of a user's own configuration and state files, such as those under
 * ~/.local/state/holdfast.
 */
#ifndef OS_FS_USER_PATH_H
#define OS_FS_USER_PATH_H

/*
 * Return the path of name in the directory that an environment variable specifies, or else in
 * `fallback` under the home directory. The caller frees it.
 */
char *user_path(const char *variable, const char *fallback, const char *name);

/*
 * Return the path of name in the user's state directory: /var/lib/holdfast for root, and otherwise
 * $XDG_STATE_HOME/holdfast (default: ~/.local/state/holdfast). The directory may not exist. The
 * caller frees the result.
 */
char *user_path_state(const char *name);

#endif
