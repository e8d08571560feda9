/*
 * Extracts the key to hash from each input record: the whole record, one field, or the path in a
 * line of a checksum manifest. Also generates random keys, with which hashring estimates how a ring
 * distributes data.
 */
#ifndef HASHRING_KEYS_KEYS_H
#define HASHRING_KEYS_KEYS_H

#include <stddef.h>
#include <stdint.h>

#include "base/exit.h"
#include "base/span.h"
#include "core/ring/ring.h"
#include "bin/hashring/keys/input.h"

struct key_choice {
	uint64_t field; /* 1-based; 0 if the whole record is the key */
	char separator;
	int is_manifest; /* the key is the path in a line of a checksum manifest */
};

/*
 * Return records, adapted to the key: a record of CSV may span lines, and a blank record is
 * skipped if it lacks the key field.
 */
struct record_choice keys_record_choice(const struct key_choice *key, struct record_choice records);

/* Extracts the keys from the records of one input. */
struct key_reader;

/* Create a reader, which borrows choice and ring. is_zero means that records end with NUL. */
struct key_reader *key_reader_new(const struct key_choice *choice, bool is_zero,
				  const struct ring *ring);
void key_reader_free(struct key_reader *reader);

struct key_batch {
	const struct span *keys; /* keys[i] belongs to records[i]; valid until the next batch */
	size_t count;
	enum exit_code code; /* EXIT_MALFORMED if an invalid record has ended the batch */
};

/*
 * Return the keys of at most INPUT_BATCH records. number is the input line of the first record.
 * The comments of a manifest are removed from records. If a record has no key that is valid for the
 * ring, log an error and stop there.
 */
struct key_batch key_reader_extract(struct key_reader *reader, struct span *records, size_t count,
				    uint64_t number);

/*
 * Return count if all keys are valid for the ring. Otherwise log an error for the first invalid key
 * and return its index. Some rings accept only IP addresses as keys. number is the input
 * line of the first key, or 0 if the keys are operands.
 *
 * Warn, once per process, about an empty key whose node the ring cannot predict.
 */
size_t keys_check(const struct ring *ring, const struct span *keys, size_t count, uint64_t number);

/*
 * Parse a record of the form KEY or KEY TAB BYTES. *key points into record, and number is its input
 * line. If it has a size, set *has_bytes; otherwise set *bytes to 0 and leave *has_bytes unchanged.
 * Log an error and return false if the size is not a number.
 */
bool keys_cut_bytes(struct span record, uint64_t number, struct span *key, uint64_t *bytes,
		    bool *has_bytes);

enum {
	KEYS_RANDOM = 1 << 20
};

/* A callback that processes a batch of at most INPUT_BATCH keys. */
typedef void keys_fn(void *arg, const struct span *keys, size_t count);

/* Pass KEYS_RANDOM pseudorandom keys to fn in batches. The keys are the same on every call. */
void keys_draw(keys_fn *fn, void *arg);

#endif
