/*
 * What the verbs of dcount share, and their list. Each module owns its options and its config.
 */
#ifndef DCOUNT_COMMON_H
#define DCOUNT_COMMON_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "cli/opt.h"
#include "client/open/options.h"
#include "os/out.h"

extern const struct opt_verb incr_verb, decr_verb, get_verb, set_verb, cas_verb, next_verb;
extern const struct opt_verb limit_verb, watch_verb, reset_verb, list_verb, del_verb;

struct dcount_options {
	struct store_options store;
	int is_json;
};

/* A macro, because initialisers cannot call; the last rows of an option table but its end. */
/* clang-format off */
#define COMMON_OPTIONS \
	STORE_OPTIONS, \
	OPT_JSON(dcount_options)
/* clang-format on */

#define COMMON_DEFAULTS \
	{ \
		.store = STORE_OPTIONS_DEFAULTS \
	}

/*
 * The store of the options; says on stderr why not. The name must be one that a counter can have.
 */
enum exit_code common_open(const struct dcount_options *c, const char *name, struct store **out);

/* Whether --id is not given (NULL) or is one; says on stderr what is wrong. */
bool common_check_call_id(const char *call);

/* A whole number out of an operand; says on stderr what is wrong. */
bool common_parse_number(const char *text, int64_t *out);

/* Writes a value; with is_list or in JSON, the name too. */
void common_print(const struct dcount_options *c, struct out *out, struct span name, int64_t value,
		  bool is_list);

#endif
