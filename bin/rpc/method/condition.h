/*
 * Parses and checks the conditions with which rpc.conf(5) restricts the arguments of a method and
 * the fields in the body of a webhook. A condition has one of these forms:
 *
 *	NAME any
 *	NAME is TEXT        TEXT is the rest of the line
 *	NAME in WORD...     words are quoted as in a command
 *	NAME matches REGEX  REGEX is the rest of the line, and must match the whole value
 *
 * A name that ends in "?" may be absent. A name that ends in "..." stands for all remaining
 * arguments, of which there may be none. Error messages name the condition, but never contain the
 * value, which may be a secret.
 */
#ifndef RPC_METHOD_CONDITION_H
#define RPC_METHOD_CONDITION_H

#include <stddef.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/span.h"

enum {
	CONDITION_NAME_BYTES = 128
};

enum condition_kind {
	CONDITION_ANY,
	CONDITION_IS,
	CONDITION_IN,
	CONDITION_MATCHES
};

struct condition {
	const char *name; /* without "?" or "..." */
	enum condition_kind kind;
	const char *operand; /* the text after the operator; empty for CONDITION_ANY */
	char *const *words; /* only for CONDITION_IN */
	size_t word_count;
	bool is_optional; /* NAME? */
	bool is_rest; /* NAME... */
};

struct conditions {
	const struct condition *items;
	size_t count;
};

/* Parse a condition, allocating its strings in the arena. Return 0 or -EINVAL. */
[[nodiscard]] int condition_parse(struct condition *out, const char *text, struct arena *a,
				  struct err *err);

/*
 * Return 0 if value satisfies the condition. Otherwise return -EACCES with a message such as
 * "stage must be one of: staging production". A value with a NUL byte satisfies no condition, and
 * neither does one whose matching exceeds the limits of codec/regex.
 */
[[nodiscard]] int condition_check(const struct condition *c, struct span value, struct err *err);

/*
 * Check that a list can describe arguments: required ones come first, then optional ones, and then
 * at most one NAME.... Return 0 or -EINVAL.
 */
[[nodiscard]] int conditions_check_order(struct conditions list, struct err *err);

/*
 * Check the number and the values of arguments, which are `count` NUL-terminated strings. The list
 * must have passed conditions_check_order. An argument may start with "-" only if its condition is
 * `is`, `in`, or a pattern that begins with "-" or "^-".
 *
 * Return 0, or -EACCES with a message for the caller.
 */
[[nodiscard]] int conditions_check_arguments(struct conditions list, struct span arguments,
					     size_t count, struct err *err);

/* Append the names in the form "version [stage] [file...]". */
void conditions_write_usage(struct conditions list, struct buf *out);

#endif
