/*
 * Files with keys: that of a monitor is any text of 16 bytes or more, that of a sender is made from
 * it by `hbmon key`.
 */
#ifndef MONITOR_KEY_FILES_H
#define MONITOR_KEY_FILES_H

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "codec/protocol/heartbeat.h"
#include "os/key_file.h"

#define KEY_FILES_OPTION(config, text) \
	{ \
		.name = "key-file", .letter = 'k', .kind = OPT_TEXT, .argument = "FILE", \
		.hint = OPT_HINT_FILE, .offset = offsetof(config, key_file), .help = text \
	}

/* The key of a monitor. 0, or a negative errno. */
int key_files_open_monitor(const char *path, struct hmac **out, struct err *err)
	__attribute__((warn_unused_result));

/* The key of a sender, and its name in `text`, which has room for it. */
int key_files_open_sender(const char *path, struct hmac **out, struct buf *text, struct span *name,
			  struct err *err) __attribute__((warn_unused_result));

/* The name that was given, or where that is NULL that of this host. 0 or -EINVAL. */
int key_files_find_name(const char *given, char out[static HEARTBEAT_NAME_BYTES + 1],
			struct err *err) __attribute__((warn_unused_result));

/*
 * Who sends: with a key file the name in it, otherwise `name`, or where that is NULL this host. The
 * name may be a view of `text`. Says what is wrong.
 */
enum exit_code key_files_find_sender(const char *key_file, const char *name, struct buf *text,
				     struct hmac **hmac, struct span *out);

#endif
