/*
 * Opens configuration files and secrets, and checks state directories and programs.
 *
 * A file is trusted if it belongs to root or to the effective user, and neither its group nor
 * others can write to it. A path is trusted if that also holds for every directory and link on the
 * way, except that a sticky directory may be writable. See TRUSTED FILES in holdfast(7).
 *
 * Unless stated otherwise, a check returns 0, -EACCES with the offending file and a hint in err, or
 * an error of the lookup such as -ENOENT.
 */
#ifndef OS_FS_TRUST_H
#define OS_FS_TRUST_H

#include <sys/stat.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

/* What a file is opened for, and what is therefore required of it. */
enum trust_use {
	TRUST_CONFIG, /* a trusted regular file, or /dev/null */
	TRUST_CLIENT_CONFIG, /* likewise, but only root requires it to be trusted */
	TRUST_CONFIG_DIRECTORY, /* a trusted directory */
	TRUST_INPUT, /* anything but a named pipe; "-" is standard input */
	TRUST_SECRET /* an input that passes trust_check_secret */
};

enum trust_links {
	TRUST_REFUSE_LINKS,
	TRUST_ALLOW_LINKS /* those of trusted users; their targets are not checked */
};

/*
 * Open a file for reading and check the descriptor, so that the file cannot be exchanged after the
 * check. mode_out, which may be NULL, receives the type and permissions for trust_check_secret.
 * Return the descriptor, an error of open(2), or:
 *
 *	-EACCES		the file is not trusted, or a link on the way is not (os/fs/safe_path.h)
 *	-EINVAL		a configuration is not a regular file
 *	-EPERM		a secret has the wrong mode
 *	-ESPIPE		an input is a named pipe, whose writer might never arrive
 */
[[nodiscard]] int trust_open(const char *path, enum trust_use use, mode_t *mode_out,
			     struct err *err);

/*
 * Append a file to `out`. An input or secret that can be read only once is kept for later calls
 * (os/fs/piped_secret.h). Return 0, or an error of trust_open or file_read_fd.
 */
[[nodiscard]] int trust_read(const char *path, enum trust_use use, struct buf *out,
			     mode_t *mode_out, struct err *err);

/* Return whether a file belongs to root or to the effective user. */
bool trust_has_owner(const struct stat *st);

/*
 * Return whether a copy may be used in place of its original: it belongs to root, the effective
 * user or the original's owner, and is writable by everyone only if the original is.
 */
bool trust_may_stand_for(const struct stat *copy, const struct stat *original);

/* Check an open file or directory, but not its path. `name` is used only in the message. */
[[nodiscard]] int trust_check_fd(int fd, const char *name, struct err *err);

/*
 * Check the mode from trust_open of a file that has turned out to hold a secret. Return -EPERM if a
 * regular file is world-readable, or writable by its group or by others. The owner is not checked,
 * so that root can use the key of a service. `name` is used only in the hint.
 */
[[nodiscard]] int trust_check_secret(mode_t mode, const char *name, struct err *err);

/* Check a file or directory and its path. The check of a relative path starts at ".". */
[[nodiscard]] int trust_check_path(const char *path, struct err *err);

/*
 * Check a state directory and everything in it, and also its path if the caller is root. Only
 * trusted users can change a directory that has passed, so its files can be opened by path.
 */
[[nodiscard]] int trust_check_state(const char *path, enum trust_links links, struct err *err);

/* Search for an executable file as execvp(3) does. Return its allocated path, or NULL. */
char *trust_find_program(const char *name);

/*
 * If the caller is root, check the absolute path of a program.
 * `user`, who will run it, is trusted too. `path` is not searched for in PATH.
 */
[[nodiscard]] int trust_check_program_path(const char *path, uid_t user, struct err *err);

/*
 * Check the program that execvp(3) would run, with trust_check_program_path. Return 0 or -EACCES:
 * a missing program passes unless another user could create it.
 */
[[nodiscard]] int trust_check_program(const char *name, struct err *err);

/* Return the first word of a shell command if it is a literal name, and otherwise an empty span. */
struct span trust_first_word(const char *command);

/* Check the first word of a shell command that will run in `directory` (NULL: the current one). */
[[nodiscard]] int trust_check_command(const char *command, const char *directory, struct err *err);

#endif
