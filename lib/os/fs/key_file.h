/*
 * Reads files that hold a secret, such as a shared key, a password or a token. The files are opened
 * through os/fs/trust, which checks their permissions.
 */
#ifndef OS_FS_KEY_FILE_H
#define OS_FS_KEY_FILE_H

#include "base/buf.h"
#include "base/err.h"

enum {
	LIMIT_KEY_FILE_BYTES = 16 << 10, /* a bearer token can have many kilobytes */
	KEY_FILE_BYTES_MIN = 16 /* minimum length of a key that must resist guessing */
};

/* A shell command for hints. It creates a private key file, and fails if the file exists. */
#define KEY_FILE_COMMAND(path) "(umask 077; set -C; openssl rand -hex 32 >" path ")"

/*
 * Append the secret in path ("-" is standard input) to out, without trailing CR and LF bytes. out
 * must be limited to LIMIT_KEY_FILE_BYTES. The text in err begins with the path. Return 0, an error
 * of open(2) or read(2), or:
 *
 *	-EACCES		path leads through an untrusted symbolic link (see os/fs/safe_path.h)
 *	-EMSGSIZE	the file is larger than LIMIT_KEY_FILE_BYTES
 *	-EPERM		the file fails trust_check_secret
 *	-EBADMSG	the key is shorter than size_min bytes
 *	-ESPIPE		path is a named pipe, whose writer might never arrive; the <(...) of a
 *			shell is accepted
 */
[[nodiscard]] int key_file_read(const char *path, size_t size_min, struct buf *out,
				struct err *err);

/*
 * Like key_file_read, for text that contains secrets, such as URLs or headers. The text is decoded
 * (base/text.h), and must not be empty.
 */
[[nodiscard]] int key_file_read_text(const char *path, struct buf *out, struct err *err);

/*
 * Warn once if a secret that this process has read starts with a byte order mark. Call this when
 * authentication has failed, or the secret is refused. Until then the mark does no harm, because
 * every copy may have it.
 */
void key_file_log_mark(void);

/*
 * Check that path exists, for a setting in which a user may mistakenly write the secret itself.
 * Return 0 or a negative errno. The text in err does not contain path.
 */
[[nodiscard]] int key_file_check_exists(const char *path, struct err *err);

#endif
