/*
 * The options for the store that all tools have, with its timeout, and the defaults where they are
 * not given.
 *
 *	struct get_config { struct store_options store; ... };    (first, so that the rows fit)
 *	static const struct opt options[] = { ..., STORE_OPTIONS, { .name = NULL } };
 *	r = store_open_options(&s, &config->store, STORE_DEFAULT_LOCAL, &err);
 */
#ifndef CLIENT_OPEN_OPTIONS_H
#define CLIENT_OPEN_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "cli/opt.h"
#include "client/open/store_open.h"
#include "client/store.h"

struct store_options {
	const char *url; /* NULL: see store_options_choose */
	uint64_t timeout_ms;
	int is_new; /* a lost file may be replaced */
	int is_shown; /* by store_options_show */
	int passes_credentials; /* commands inherit HOLDFAST_USER */
	const char
		*standard; /* what that takes where nothing is named; NULL: STORE_DEFAULT_LOCAL */
};

/* A macro, because initialisers cannot call. */
/* clang-format off */
#define STORE_OPTIONS \
	{ .name = "store", .letter = 's', .kind = OPT_TEXT, .argument = "URL", \
	  .validate = store_url_validate, .offset = offsetof(struct store_options, url), \
	  .help = "http://HOST:2379,... or local:PATH (default: HOLDFAST_STORE, or this host)" }, \
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", \
	  .min = 1, .max = 86400000, .offset = offsetof(struct store_options, timeout_ms), \
	  .help = "timeout for each store request (default: 5s)" }, \
	{ .name = "new-store", .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct store_options, is_new), \
	  .help = "continue if the file of local:PATH is missing or corrupt" }, \
	{ .name = "show-store", .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct store_options, is_shown), .answer = store_options_show, \
	  .help = "print the selected store and its source, then exit" }

/* For verbs that run a command; see store_options_hide_credentials. */
#define STORE_PASS_CREDENTIALS_OPTION \
	{ .name = "pass-credentials", .kind = OPT_FLAG, .value = 1, \
	  .offset = offsetof(struct store_options, passes_credentials), \
	  .help = "let the command inherit the store password in HOLDFAST_USER" }
/* clang-format on */

#define STORE_USER_VARIABLE "HOLDFAST_USER"

#define STORE_OPTIONS_DEFAULTS \
	{ \
		.timeout_ms = 5000 \
	}

/* What tools take when nothing is said: the file of this user. */
#define STORE_DEFAULT_LOCAL "local:"
#define STORE_ROOT_STATE_DIR "/var/lib/holdfast"
#define STORE_HOST_CONFIG "/etc/holdfast.conf"

struct store_choice {
	char *url;
	bool is_own; /* the file of this user, which is in XDG_STATE_HOME, or in that of root */
	char *named_by; /* "--store", "HOLDFAST_STORE" or the path of a file; NULL: none */
	uint64_t cluster; /* that its servers must be of; 0: any */
};

/*
 * Which store is meant: that of the options, HOLDFAST_STORE, the configuration of the user
 * ($XDG_CONFIG_HOME/holdfast.conf), that of the host, or else `standard`.
 */
int store_options_choose(struct store_choice *out, const struct store_options *options,
			 const char *standard, struct err *err) __attribute__((warn_unused_result));
void store_choice_release(struct store_choice *c);

/* --show-store: writes the store, a tab and where it was named. */
opt_run store_options_show;

/*
 * Where this user's file or folder of that name lies: in /var/lib/holdfast for root, or else in
 * $XDG_STATE_HOME/holdfast. To be freed; its folder may be missing.
 */
char *store_options_own_path(const char *name);

/* NAME:PASSWORD of HOLDFAST_USER or the configuration, to be freed; NULL: none. */
char *store_options_user(void);

/*
 * Remove HOLDFAST_USER from this process's environment, so that commands do not inherit the store
 * password, unless --pass-credentials was given. Call this after the store has been opened.
 */
void store_options_hide_credentials(const struct store_options *options);

/* The file with the key that members share, as the configuration has it; NULL: none. */
int store_options_key_file(char **out, struct err *err) __attribute__((warn_unused_result));

/*
 * A descriptor for store_set_liveness that a process can have before the store is open, and share
 * with those that it starts. -ENOENT: the store is not begun yet; -ENOTSUP: it is not on this host.
 */
int store_options_liveness(const struct store_options *options, const char *standard)
	__attribute__((warn_unused_result));

int store_open_options(struct store **out, const struct store_options *options,
		       const char *standard, struct err *err) __attribute__((warn_unused_result));

/* The same for a verb: EXIT_YES, or the status that it ends with, after the reason was told. */
enum exit_code store_open_or_log(struct store **out, const struct store_options *options,
				 const char *standard);

/*
 * The exit status of a result, with its reason on stderr where it is none of EXIT_YES. A tool does
 * not expect its own requests to be refused: that is EXIT_UNAVAILABLE. To those that the user has
 * written, a refusal is the answer: EXIT_NO.
 */
enum exit_code store_report(enum store_result result, const struct err *err);
enum exit_code store_report_answer(enum store_result result, const struct err *err);

#endif
