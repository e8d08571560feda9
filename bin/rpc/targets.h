/*
 * The servers of a call, and the options that say how to reach them; the same for all verbs that
 * call.
 */
#ifndef RPC_TARGETS_H
#define RPC_TARGETS_H

#include "base/exit.h"
#include "cli/opt.h"
#include "collections/map.h"
#include "net/tls/tls.h"
#include "rpc/client/call_client.h"

enum {
	TARGETS_MAX = 10000,
	TARGETS_KEY_BYTES = 33 /* of a generated key, including its NUL */
};

struct target_options {
	const char *key_file, *certificate, *certificate_key, *authority;
	uint64_t timeout_ms; /* of the whole call; 0: none */
	int is_tls;
};

/* clang-format off */
#define TARGET_OPTIONS(config, field) \
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1, \
	  .max = (uint64_t)1 << 40, .offset = offsetof(config, field.timeout_ms), \
	  .help = "deadline for the whole call, including connecting (default: none)" }, \
	{ .name = "key-file", .letter = 'k', .kind = OPT_TEXT, .argument = "FILE", \
	  .hint = OPT_HINT_FILE, .offset = offsetof(config, field.key_file), \
	  .help = "authenticate with the shared key in FILE" }, \
	{ .name = "tls", .kind = OPT_FLAG, .value = 1, .offset = offsetof(config, field.is_tls), \
	  .help = "use TLS and verify the server's certificate" }, \
	{ .name = "certificate", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = offsetof(config, field.certificate), \
	  .help = "client certificate, in PEM format" }, \
	{ .name = "certificate-key", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = offsetof(config, field.certificate_key), \
	  .help = "private key for --certificate" }, \
	{ .name = "authority", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
	  .offset = offsetof(config, field.authority), \
	  .help = "CA certificates for verifying the server (default: the system's)" }
/* clang-format on */

/* Why it is no key for --id; NULL: it is one. */
const char *targets_key_validate(const char *key);

/* Return the key for the value of --id: "" for NULL, a random key in generated for "auto". */
const char *targets_choose_key(const char *option, char generated[static TARGETS_KEY_BYTES]);

struct targets {
	struct loop *loop;
	struct tls *tls; /* NULL: none */
	uint64_t due_ms; /* 0: no deadline */
	struct map addresses; /* to their places */
	struct call_client **all;
	size_t count;
};

/* Says what is wrong. To be closed in any case. */
enum exit_code targets_open(struct targets *t, const struct target_options *options);

/* Adds addresses with commas between them; says what is wrong. */
enum exit_code targets_add(struct targets *t, const char *addresses);

/* The one of this address, added where it is new; NULL where it is none, or one too many. */
struct call_client *targets_find(struct targets *t, struct span address);

/*
 * Puts them into the order in which consistent hashing gives them to the key: that of
 * `hashring map --replicas`. No new one may come afterwards.
 */
enum exit_code targets_sort(struct targets *t, const char *key);

/*
 * Release everything. If a name lookup is still blocked, flush out and exit the process with code
 * instead, so this must be the last action of a verb.
 */
void targets_close(struct targets *t, enum exit_code code, struct out *out);

#endif
