/*
 * Manages the servers ("targets") that a client verb such as `rpc call` connects to, and defines
 * the connection options that all client verbs share.
 *
 * A server is named as HOST, HOST:PORT or unix:PATH, and rpc-hosts.conf(5) supplies its settings.
 */
#ifndef RPC_VERBS_TARGETS_H
#define RPC_VERBS_TARGETS_H

#include "base/exit.h"
#include "cli/opt.h"
#include "collections/map.h"
#include "net/tls/tls_credentials.h"
#include "os/log.h"
#include "bin/rpc/client/call_client.h"
#include "bin/rpc/client/hosts_config.h"

enum {
	TARGETS_MAX = 10000,
	TARGETS_KEY_BYTES = 33 /* of a generated key, including its NUL */
};

struct target_options {
	struct host_credentials credentials;
	uint64_t timeout_ms; /* for the whole call; 0: none */
	uint64_t default_timeout_ms; /* if neither --timeout nor the host's section sets one */
};

#define TARGET_OPTIONS(config, field) \
	OPT_SECONDS("timeout", 't', config, field.timeout_ms, "TIME", 1, (uint64_t)1 << 40, \
		    "deadline for the whole call, including connecting (default: none)"), \
		HOST_CREDENTIAL_OPTIONS(config, field.credentials)

/* Return the reason why key is not a valid idempotency key (--id), or NULL if it is valid. */
const char *targets_key_validate(const char *key);

/*
 * Return the idempotency key for the value of --id: "" for NULL, a random key written to generated
 * for "auto", and otherwise option itself.
 */
const char *targets_choose_key(const char *option, char generated[static TARGETS_KEY_BYTES]);

struct targets {
	struct loop *loop;
	const struct target_options *options;
	uint64_t due_ms; /* of --timeout and RPC_DEADLINE, on the clock of loop_now_ms; 0: none */
	struct map addresses; /* name -> index in `all` */
	struct call_client **all;
	size_t count;
	/* Private. */
	uint64_t *timeouts_ms; /* from the hosts' sections, in the order of `addresses` */
	struct hosts_config hosts;
	bool has_loaded_hosts;
	struct map credential_files; /* their paths -> index in `credentials` */
	struct tls_credentials **credentials; /* NULL elements: plain text */
};

/*
 * Create the loop, set the deadline and load the credentials that the command line specifies.
 * options is borrowed. RPC_DEADLINE in the environment can shorten the deadline. Errors are logged.
 * Call targets_close even on failure.
 */
enum exit_code targets_open(struct targets *t, const struct target_options *options);

/*
 * Add a comma-separated list of names and ranges, ignoring duplicates. On error, log the reason and
 * return the exit status.
 */
enum exit_code targets_add(struct targets *t, const char *addresses);

/*
 * Store the client for a name in *out, creating it if necessary; t owns it. Hosts with the same
 * credentials share one copy of them. No configuration is read for unix:PATH. Return EXIT_YES,
 * EXIT_USAGE if the name is malformed or TARGETS_MAX is reached, or the exit status for a file that
 * cannot be loaded.
 */
enum exit_code targets_find(struct targets *t, struct span address, struct call_client **out,
			    struct err *err);

/* Return the timeout in the section of a name that targets_find has accepted, or 0. */
uint64_t targets_timeout_ms(const struct targets *t, struct span name);

/*
 * Return the deadline for a call that starts now, or 0 for none. Without --timeout, the longest
 * timeout of the hosts applies, because the call may go to any of them.
 */
uint64_t targets_due_ms(const struct targets *t);

/* Return the name under which the server t->all[index] was added. t owns it. */
const char *targets_name(const struct targets *t, size_t index);

/* Log that the outcome of a job is unknown, with the two commands that resolve it. */
void targets_report_unknown(const struct targets *t, const char *host, const char *job_id);

/*
 * Release everything. If a name lookup is still blocked, flush out and exit the process with code
 * instead, so this must be the last action of a verb.
 */
void targets_close(struct targets *t, enum exit_code code, struct out *out);

/*
 * Return the words that follow the verb in a suggested command: the credential options, the host,
 * and job_id unless it is NULL. They are quoted for a shell, and last until the end of the block.
 */
#define TARGETS_HINT_WORDS(options, host, job_id) \
	targets_format_hint_words((char[LIMIT_LOG_LINE_BYTES]){ 0 }, options, host, job_id)
const char *targets_format_hint_words(char text[static LIMIT_LOG_LINE_BYTES],
				      const struct target_options *options, const char *host,
				      const char *job_id);

#endif
