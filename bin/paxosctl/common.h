/*
 * What the verbs share: the options that each has, the store they name, and the way in which keys
 * and values come in.
 *
 *	struct get_config {
 *		struct paxosctl_options common;      (first, so that the rows of COMMON_OPTIONS fit)
 *		...
 */
#ifndef PAXOSCTL_COMMON_H
#define PAXOSCTL_COMMON_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/exit.h"
#include "base/span.h"
#include "cli/opt.h"
#include "cli/row.h"
#include "client/etcd/endpoints.h"
#include "client/open/options.h"
#include "client/store.h"
#include "os/out.h"
#include "storage/data_directory.h"

struct paxosctl_options {
	struct store_options store;
	int is_json, is_hex;
};

/* A macro, because initialisers cannot call; the last rows of an option table but its end. */
/* clang-format off */
#define COMMON_OPTIONS \
	STORE_OPTIONS, \
	OPT_JSON(paxosctl_options), \
	{ .name = "hex", .letter = 'x', .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct paxosctl_options, is_hex), \
	  .help = "read and print keys and values in hexadecimal" }
/* clang-format on */

/* Where no store is named it is the daemon of this host, for paxosctl is its client. */
#define COMMON_DEFAULTS \
	{ \
		.store = {.timeout_ms = 5000, .standard = STORE_DEFAULT_SERVER } \
	}

/* Of verbs that have no other options; a process runs one verb, so they can share a config. */
extern const struct opt common_options[];
extern struct paxosctl_options common_config;

/* Says on stderr what went wrong; EXIT_YES when the store is open. */
enum exit_code common_open(const struct paxosctl_options *c, struct store **out);
enum exit_code common_open_cluster(const struct paxosctl_options *c, struct endpoints **out);

/*
 * A key or a value as the user gave it: its bytes, or those that its hexadecimal digits say, which
 * are put into b. False, and a line on stderr, where they are none.
 */
bool common_read(const struct paxosctl_options *c, const char *text, struct buf *b,
		 struct span *out);

/*
 * The same for a key, which may be empty only as a prefix. Asked for '', the store would say no,
 * and a script whose variable is not set would take that for an answer.
 */
bool common_read_key(const struct paxosctl_options *c, const char *text, bool is_prefix,
		     struct buf *b, struct span *out);

/* Likewise all of standard input, without the newline at its end; says on stderr what is wrong. */
enum exit_code common_read_input(const struct paxosctl_options *c, struct buf *b, struct span *out);

/* A record in the form of --json and --hex. */
void common_row(struct row *row, const struct paxosctl_options *c, struct out *out);

/* Like common_row, for a row of a table: see ROW_TABLE. */
void common_table_row(struct row *row, const struct paxosctl_options *c, struct out *out);

/* As data_directory_inspect; a member that was just killed still has its folder for a moment. */
int common_inspect_directory(struct data_directory *directory, const char *dir, struct err *err);

#endif
