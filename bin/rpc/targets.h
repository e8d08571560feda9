/*
 * The servers that a client command calls, and the connection options that all such commands share.
 */
#ifndef RPC_TARGETS_H
#define RPC_TARGETS_H

#include "base/exit.h"
#include "cli/opt.h"
#include "collections/map.h"
#include "net/tls/tls_credentials.h"
#include "rpc/client/call_client.h"

enum {
	TARGETS_MAX = 10000,
	TARGETS_KEY_BYTES = 33 /* of a generated key, including its NUL */
};

enum target_transport {
	TARGET_AUTO, /* TLS if a key or a certificate file is specified anywhere */
	TARGET_TLS,
	TARGET_NO_TLS
};

struct target_options {
	const char *key_file;
	struct tls_options tls;
	uint64_t timeout_ms; /* for the whole call; 0: none */
	int transport; /* enum target_transport */
};

/* clang-format off */
#define TARGET_OPTIONS(config, field) \
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1, \
	  .max = (uint64_t)1 << 40, .offset = offsetof(config, field.timeout_ms), \
	  .help = "deadline for the whole call, including connecting (default: none)" }, \
	{ .name = "key-file", .letter = 'k', .kind = OPT_TEXT, .argument = "FILE", \
	  .hint = OPT_HINT_FILE, .offset = offsetof(config, field.key_file), \
	  .conflicts = "tls no-tls tls-ca tls-cert tls-key tls-crl", \
	  .help = "authenticate with the shared key in FILE" }, \
	{ .name = "tls", .kind = OPT_FLAG, .value = TARGET_TLS, \
	  .offset = offsetof(config, field.transport), \
	  .help = "use TLS and verify the server's certificate" }, \
	{ .name = "no-tls", .kind = OPT_FLAG, .value = TARGET_NO_TLS, \
	  .offset = offsetof(config, field.transport), \
	  .conflicts = "tls-ca tls-cert tls-key tls-crl", \
	  .help = "use plain text even if a key or certificates are configured" }, \
	TLS_OPTIONS(offsetof(config, field.tls))
/* clang-format on */

/* Return the reason why key is not a valid idempotency key (--id), or NULL if it is valid. */
const char *targets_key_validate(const char *key);

/*
 * Return the idempotency key for the value of --id: "" for NULL, a random key written to generated
 * for "auto", and otherwise option itself.
 */
const char *targets_choose_key(const char *option, char generated[static TARGETS_KEY_BYTES]);

/* Return whether text has the form HOST:PORT or unix:PATH. */
bool targets_is_address(struct span text);

struct targets {
	struct loop *loop;
	const struct target_options *options;
	struct tls_credentials *tls; /* NULL: plain text, or not loaded yet */
	bool has_chosen_tls; /* tls is final */
	uint64_t due_ms; /* the deadline, on the clock of loop_now_ms; 0: none */
	struct map addresses; /* address -> index in `all` */
	struct call_client **all;
	size_t count;
};

/*
 * Create the loop, set the deadline and load the credentials that the command line specifies.
 * options is borrowed. RPC_DEADLINE in the environment can shorten the deadline. Errors are logged.
 * Call targets_close even on failure.
 */
enum exit_code targets_open(struct targets *t, const struct target_options *options);

/*
 * Add a comma-separated list of HOST:PORT or unix:PATH addresses, ignoring duplicates. On error,
 * log the reason and return the exit status.
 */
enum exit_code targets_add(struct targets *t, const char *addresses);

/*
 * Store the client for an address in *out, creating it if necessary; t owns it. The first TCP
 * address loads the credentials from the environment or holdfast.conf(5), so that they cannot
 * affect a call over a Unix socket. Return EXIT_YES, EXIT_USAGE if the address is malformed or
 * TARGETS_MAX is reached, or the exit status for credentials that cannot be loaded.
 */
enum exit_code targets_find(struct targets *t, struct span address, struct call_client **out,
			    struct err *err) __attribute__((warn_unused_result));

/*
 * Sort the servers into the key's preference order under consistent hashing, as printed by
 * `hashring map --replicas`. After the first LIMIT_RING_REPLICAS, the servers keep their given
 * order. There must be at least one, and none may be added or looked up afterwards. Errors are
 * logged.
 */
enum exit_code targets_sort(struct targets *t, const char *key);

/*
 * Release everything. If a name lookup is still blocked, flush out and exit the process with code
 * instead, so this must be the last action of a verb.
 */
void targets_close(struct targets *t, enum exit_code code, struct out *out);

#endif
