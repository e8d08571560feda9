/*
 * Holds the list of a batch (`once each`), and turns each of its items into the call
 * `once PREFIX/ITEM -- COMMAND ITEM`.
 */
#ifndef ENGINE_ONCE_BATCH_ITEMS_H
#define ENGINE_ONCE_BATCH_ITEMS_H

#include "engine/once/call.h"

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

struct batch_item {
	const char *text;
	const char
		*name; /* the key without the prefix; it differs from text only if that is long */
	uint64_t revision; /* of the record of a done item */
	uint8_t state; /* an enum item_state; change it with items_set_state */
	uint8_t code; /* the exit status of a failure */
	bool is_examined; /* the current survey has found its state */
	bool is_due; /* this call may still run it */
	bool is_printed; /* its output is on standard output */
	bool is_cut; /* its stored standard output is incomplete */
};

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
};

/*
 * Split input into lines, or at each NUL if is_zero is set, and skip empty and repeated items. The
 * list takes over the input. Return 0, or -EBADMSG if the input is not text, or a line has padding,
 * a leading '#' or a password. Release the list in either case.
 */
[[nodiscard]] int items_parse(struct item_list *list, struct buf *input, bool is_zero,
			      const char *prefix, struct err *err);
void items_release(struct item_list *list);

/* Return the item whose key is the prefix followed by name, or NULL. */
struct batch_item *items_find(const struct item_list *list, const char *name);

void items_set_state(struct item_list *list, struct batch_item *item, enum item_state state);

/* Return the fingerprint of an item's command. The arena is only scratch space. */
uint64_t item_fingerprint(const struct item_template *t, const struct batch_item *item,
			  struct arena *arena);

/* Prepare the call of an item, without contacting the store. Release call->run afterwards. */
void item_open_call(const struct item_template *t, const struct batch_item *item,
		    struct once_call *call);

#endif
