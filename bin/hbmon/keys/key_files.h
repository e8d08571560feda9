/*
 * Reads the files with the secret keys that authenticate heartbeats. A monitor key is any text of
 * at least 16 bytes. `hbmon key` derives a key for each sender from the monitor key, and a sender's
 * key file also contains the sender's name.
 */
#ifndef HBMON_KEYS_KEY_FILES_H
#define HBMON_KEYS_KEY_FILES_H

#include "base/buf.h"
#include "base/err.h"
#include "codec/protocol/heartbeat.h"
#include "os/fs/key_file.h"

/* The remedy for a monitor that needs a key. */
#define KEY_FILES_CREATE_HINT \
	"if the monitors have no key yet, create one with: " KEY_FILE_COMMAND("hbmon.key")

#define KEY_FILES_OPTION(config, text) \
	OPT_TEXT("key-file", 'k', config, key_file, "FILE", text, .hint = OPT_HINT_FILE)

/*
 * Read a monitor key into a new HMAC, which the caller frees. Return 0 or a negative errno, which
 * is -EBADMSG if the file contains a sender key.
 */
[[nodiscard]] int key_files_open_monitor(const char *path, struct hmac **out, struct err *err);

/*
 * Store a sender's name in `out`: the string `given`, or the host name if `given` is NULL. Return
 * 0, or -EINVAL if the name is invalid.
 */
[[nodiscard]] int key_files_find_name(const char *given, char out[static HEARTBEAT_NAME_BYTES + 1],
				      struct err *err);

/*
 * Determine a sender's name and key. With a key_file, use the name in it, which must equal name if
 * that is set. Otherwise use name, or the host name if name is NULL, and leave *hmac unchanged.
 * *out points into text. Return 0 or a negative errno, which is -EINVAL for a wrong name.
 */
[[nodiscard]] int key_files_find_sender(const char *key_file, const char *name, struct buf *text,
					struct hmac **hmac, struct span *out, struct err *err);

/* Return -EBADMSG if a line of a secret file has an invisible character. err does not quote it. */
[[nodiscard]] int key_files_check_line(struct span line, struct err *err);

/*
 * Return the path of NAME.key in the user's configuration directory, or else in /etc/holdfast. The
 * caller frees it. If neither has the file, return NULL, and say so in err.
 */
char *key_files_locate_job(const char *name, struct err *err);

#endif
