/*
 * Helpers shared by all verbs: the common options, opening the store, reading keys and values, and
 * starting output rows.
 *
 * A verb's config must start with struct paxosctl_options, so that the offsets in COMMON_OPTIONS
 * apply to it.
 */
#ifndef PAXOSCTL_VERBS_COMMON_H
#define PAXOSCTL_VERBS_COMMON_H

#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/exit.h"
#include "base/span.h"
#include "cli/opt.h"
#include "cli/row.h"
#include "client/etcd/endpoints.h"
#include "client/open/options.h"
#include "client/store.h"
#include "os/out.h"

struct paxosctl_options {
	struct store_options store;
	int is_json, is_hex;
};

static_assert(offsetof(struct paxosctl_options, store) == 0, "shared options use its offsets");

/* The last rows of every option table, before the terminator. */
#define COMMON_OPTIONS \
	STORE_OPTIONS, OPT_JSON(paxosctl_options), \
		OPT_FLAG("hex", 'x', paxosctl_options, is_hex, \
			 "read and print keys and values in hexadecimal")

/* The default store is the paxosd on this host. */
#define COMMON_DEFAULTS \
	{ \
		.store = {.timeout_ms = 5000, .standard = STORE_DEFAULT_SERVER } \
	}

/* For verbs without options of their own. They can share a config, as a process runs one verb. */
extern const struct opt common_options[];
extern struct paxosctl_options common_config;

/*
 * Open the configured store, which the caller frees. Return EXIT_YES, or print an error and return
 * its exit status.
 */
enum exit_code common_open(const struct paxosctl_options *o, struct store **out);

/* Like common_open, but for verbs that need servers. Other kinds of store are refused. */
enum exit_code common_open_servers(const struct paxosctl_options *o, struct endpoints **out);

/* Like common_open and common_open_servers, but refuse a namespace: the verb concerns them all. */
enum exit_code common_open_whole(const struct paxosctl_options *o, struct store **out);
enum exit_code common_open_cluster(const struct paxosctl_options *o, struct endpoints **out);

/*
 * Read a key or value from an operand. *out points into text. With --hex, it points to the decoded
 * bytes, which are appended to b, and is valid until b changes. If the hexadecimal is invalid,
 * print an error and return false.
 */
bool common_read(const struct paxosctl_options *o, const char *text, struct buf *b,
		 struct span *out);

/*
 * Like common_read, but also print an error and return false for an empty key, unless is_prefix is
 * set. This keeps a script with an unset variable from mistaking the store's refusal for a negative
 * result.
 */
bool common_read_key(const struct paxosctl_options *o, const char *text, bool is_prefix,
		     struct buf *b, struct span *out);

/* Print an error and return false if a prefix that is to be deleted or granted is empty. */
bool common_check_prefix(const char *text);

/*
 * Read all of standard input into b, decoding it with --hex. *out excludes a trailing newline.
 * Return EXIT_YES, or print an error and return its exit status.
 */
enum exit_code common_read_input(const struct paxosctl_options *o, struct buf *b, struct span *out);

/* Start an output row in the format selected by --json and --hex. */
void common_row(struct row *row, const struct paxosctl_options *o, struct out *out);

/* Like common_row, for a row of a table: see ROW_TABLE. */
void common_table_row(struct row *row, const struct paxosctl_options *o, struct out *out);

#endif
