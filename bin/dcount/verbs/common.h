/*
 * Declares the verbs of dcount and the helpers that they share.
 */
#ifndef DCOUNT_VERBS_COMMON_H
#define DCOUNT_VERBS_COMMON_H

#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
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

static_assert(offsetof(struct dcount_options, store) == 0, "shared options use its offsets");

/* The option table rows that every verb has. */
#define COMMON_OPTIONS STORE_OPTIONS, OPT_JSON(dcount_options)

/* The default of --keep-for. */
#define COMMON_KEPT_MS ((uint64_t)30 * 86400 * 1000)

#define COMMON_DEFAULTS { .store = STORE_OPTIONS_DEFAULTS }

/* Return whether call is NULL or a valid --id value. Log an error otherwise. */
bool common_check_call_id(const char *call);

/* Parse a signed 64-bit integer. Log an error and return false if text is invalid. */
bool common_parse_number(const char *text, int64_t *out);

/* Print a counter's value. Include its name if is_list is set or the output is JSON. */
void common_print(const struct dcount_options *options, struct out *out, struct span name,
		  int64_t value, bool is_list);

#endif
