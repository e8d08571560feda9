/*
 * Holds the list of a batch (`once each`), and turns each of its items into the call
 * `once PREFIX/ITEM -- COMMAND ITEM`.
 */
#ifndef ONCE_BATCH_ITEMS_H
#define ONCE_BATCH_ITEMS_H

#include "bin/once/call/call.h"

enum {
	/* A key that would be too long ends with "#" and the digits of a hash. */
	ITEM_HASH_DIGITS = 32,
	ITEM_PREFIX_BYTES_MAX = LIMIT_NAME_BYTES - ITEM_HASH_DIGITS - 1
};

/* What the store has last said about an item. */
enum item_state {
	ITEM_NEW,
	ITEM_RUNNING, /* in another call */
	ITEM_FAILED,
	ITEM_ANSWERED, /* a failure that `once --keep` has made final */
	ITEM_CRASHED,
	ITEM_DONE,
	ITEM_STATE_COUNT
};

/* What this call has done with the standard output of a done item. */
enum item_delivery : uint8_t {
	DELIVERY_PENDING,
	DELIVERY_OVER,
	DELIVERY_ONLY_COPY, /* this call has printed all of it, but the store lacks a part */
	DELIVERY_FAILED, /* this call could not write it */
	DELIVERY_BLOCKED, /* another file has the name that the item needs in --output-dir */
	DELIVERY_LOST /* another call has run the item, and the store lacks a part */
};

struct batch_item {
	const char *text;
	const char
		*name; /* the key without the prefix; it differs from text only if that is long */
	uint64_t revision; /* of the record of a done item */
	uint8_t state; /* an enum item_state; change it with items_set_state */
	uint8_t code; /* the exit status of a failure */
	bool is_examined; /* the current survey has found its state */
	bool is_due; /* this call may still run it */
	bool had_file; /* in --output-dir, before the first survey */
	enum item_delivery delivery;
	bool is_cut; /* its stored standard output is incomplete */
};

static inline bool item_has_failed(const struct batch_item *item)
{
	return item->state == ITEM_FAILED || item->state == ITEM_ANSWERED ||
	       item->state == ITEM_CRASHED;
}

struct item_list {
	struct batch_item *items; /* in the order of the input, without duplicates */
	size_t count, duplicate_count;
	size_t state_counts[ITEM_STATE_COUNT];
	/* private */
	uint32_t *by_name; /* indexes into items, sorted */
	struct buf input;
	struct arena names;
};

/* What the calls of all items have in common. */
struct item_template {
	/* run.key is the prefix with its slash. argv is the operands, with any placeholders. */
	struct once_call *call;
	const char *text, *match; /* of -c and --match; NULL: none */
	const char *directory; /* from key_variables_describe_directory */
};

/*
 * Split input into lines, or at each NUL if is_zero is set, and skip empty and repeated items. The
 * list takes over the input. Return 0, or -EBADMSG if the input is not text, or a line has padding,
 * a leading '#' or a password, or is_zero is set for lines. Release the list in either case.
 */
[[nodiscard]] int items_parse(struct item_list *list, struct buf *input, bool is_zero,
			      const char *prefix, struct err *err);
void items_release(struct item_list *list);

/* Return the item whose key is the prefix followed by name, or NULL. */
struct batch_item *items_find(const struct item_list *list, const char *name);

void items_set_state(struct item_list *list, struct batch_item *item, enum item_state state);

/* Return the number of done items whose delivery has this state. */
size_t items_count_deliveries(const struct item_list *list, enum item_delivery delivery);

/*
 * Return text, which ends with a NUL, if it has at most size_max bytes. Otherwise, return its start
 * with a '#' and a hash of the whole.
 */
const char *item_shorten(struct span text, size_t size_max, struct arena *arena);

/* Return whether a pattern of --diverge matches the item, as it would match a step. */
bool item_is_exempt(const struct item_template *t, const struct batch_item *item);

/* Return whether a pattern of --assume-done matches the item's key. */
bool item_is_assumed_done(const struct item_template *t, const struct batch_item *item);

/* Return whether the call has --assume-done, which does not name this unfinished item. */
bool item_is_unnamed(const struct item_template *t, const struct batch_item *item);

/* Return the first such item, or NULL. */
const struct batch_item *items_find_unnamed(const struct item_template *t,
					    const struct item_list *list);

/* Return whether the item names an existing file, and would name another in another directory. */
bool item_is_relative_path(const struct batch_item *item);

/* Return the fingerprint of an item's command. The arena is only scratch space. */
uint64_t item_fingerprint(const struct item_template *t, const struct batch_item *item,
			  struct arena *arena);

/* Prepare the call of an item, without contacting the store. Release call->run afterwards. */
void item_open_call(const struct item_template *t, const struct batch_item *item,
		    struct once_call *call);

#endif
