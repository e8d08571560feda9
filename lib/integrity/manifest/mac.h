/*
 * Manifests that nobody can forge: their last line is a comment with the HMAC-SHA256 of all that
 * stands before it, by a key that only their owners have. Other tools pass over the comment.
 *
 * Anybody can compute it: head -n -1 SUMS | openssl dgst -sha256 -hmac "$(cat KEY)"
 */
#ifndef INTEGRITY_MANIFEST_MAC_H
#define INTEGRITY_MANIFEST_MAC_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/exit.h"
#include "base/span.h"
#include "os/key_file.h"

/* How such a line begins. */
#define MAC_LINE "# HMAC-SHA256 "

/* A row of an option table. */
#define MAC_OPTION(config, member, text) \
	{ \
		.name = "hmac", .kind = OPT_TEXT, .argument = "KEYFILE", .hint = OPT_HINT_FILE, \
		.offset = offsetof(struct config, member), .help = (text) \
	}

/*
 * The key in the file that --hmac names; nothing is added where path is NULL. EXIT_YES, or another
 * code and a message.
 */
enum exit_code mac_read_key(const char *path, struct buf *key);

/* Whether one of these digests, bits (1 << id), is worth an HMAC. If not, it says so. */
bool mac_accepts(uint32_t algs);

/* Warns of what should protect a manifest, and was not checked. */
void mac_log_unchecked(const char *manifest, bool is_signed, bool has_mac);

/* Puts the line behind a manifest that was written to fd, which can be read too. */
int mac_append(int fd, struct span key, bool is_zero, struct err *err)
	__attribute__((warn_unused_result));

/* 0 where the last line of the manifest is right, and -EKEYREJECTED where it is not. */
int mac_verify(int fd, struct span key, struct err *err) __attribute__((warn_unused_result));

#endif
