/*
 * Where the key stands in a record, for the verbs that are filters.
 */
#ifndef HASHRING_KEYS_H
#define HASHRING_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "cli/opt.h"
#include "core/ring/ring.h"

struct key_choice {
	uint64_t field; /* from 1 on; 0: the whole record is the key */
	char separator;
};

/* `config` has a key_choice `key`, whose separator is '\t' at first. */
#define KEY_OPTIONS(config) \
	{ .name = "key", \
	  .letter = 'k', \
	  .kind = OPT_NUMBER, \
	  .argument = "FIELD", \
	  .min = 1, \
	  .max = 65535, \
	  .offset = offsetof(struct config, key.field), \
	  .help = "use this field as the key; the whole record is still printed" }, \
	{ \
		.name = "separator", .letter = 't', .kind = OPT_CHAR, .argument = "SEP", \
		.offset = offsetof(struct config, key.separator), \
		.help = "field separator (default: tab)" \
	}

/*
 * The keys of `count` records, of which `number` is that of the first. Stops before one that lacks
 * the field, says so, and returns how many it cut.
 */
size_t keys_cut(const struct key_choice *choice, const struct span *records, size_t count,
		uint64_t number, struct span *keys);

/*
 * Return how many of the keys precede the first one that the ring cannot take, and report that one.
 * number is the input line of the first key, or 0 if the keys are operands.
 */
size_t keys_check(const struct ring *ring, const struct span *keys, size_t count, uint64_t number);

/*
 * KEY, or KEY TAB BYTES: the bytes are 0 where there are none, and has_bytes is then left as it is.
 * False, and said, when what follows the tab is no number.
 */
bool keys_cut_bytes(struct span record, uint64_t number, struct span *key, uint64_t *bytes,
		    bool *has_bytes);

enum {
	KEYS_RANDOM = 1 << 20
};

/* KEYS_RANDOM keys, always the same, for what cannot be computed. */
typedef void keys_fn(void *arg, const struct span *keys, size_t count);
void keys_draw(keys_fn *fn, void *arg);

#endif
