/*
 * fill_store: adds many keys to a store, for tests and measurements on a large store.
 *
 *	fill_store URL COUNT [PREFIX SUFFIX VALUE]
 *
 * Each key has 16 pseudorandom hexadecimal digits between PREFIX and SUFFIX. The default value has
 * 100 bytes. Each transaction has its own lease, which lasts for a day.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/num.h"
#include "base/splitmix.h"
#include "client/open/store_open.h"

enum {
	BATCH = 100,
	KEY_BYTES = 128,
	VALUE_BYTES = 100,
	TIMEOUT_MS = 60000,
	TTL_S = 24 * 3600
};

static const char default_value[VALUE_BYTES] = "value";
static const char *prefix = "holdfast/fill/", *suffix = "";
static struct span value = { .data = default_value, .len = sizeof(default_value) };

static enum store_result put_batch(struct store *s, uint64_t first, uint32_t count, struct err *err)
{
	char keys[BATCH][KEY_BYTES];
	uint64_t ttl_s = TTL_S, lease;
	enum store_result result = store_lease_grant(s, STORE_KEYS, &ttl_s, &lease, err);
	struct kv_program p = { 0 };
	struct kv_reply reply;

	if (result != STORE_DONE)
		return result;
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn.success_count = count });
	for (uint32_t i = 0; i < count; i++) {
		struct kv_op op = { .type = KV_OP_PUT, .put.lease = lease };

		(void)snprintf(keys[i], KEY_BYTES, "%s%016" PRIx64 "%s", prefix,
			       splitmix_of(first + i), suffix);
		op.put.key = span_str(keys[i]);
		op.put.value = value;
		kv_program_add_op(&p, op);
	}
	kv_reply_init(&reply);
	result = store_run(s, &p, &reply, err);
	kv_reply_release(&reply);
	kv_program_release(&p);
	return result;
}

int main(int argc, char **argv)
{
	enum store_result result = STORE_DONE;
	struct store *s;
	struct err err;
	uint64_t count;

	if ((argc != 3 && argc != 6) || num_parse(span_str(argv[2]), 0, UINT32_MAX, &count) < 0) {
		fprintf(stderr, "usage: fill_store URL COUNT [PREFIX SUFFIX VALUE]\n");
		return EXIT_USAGE;
	}
	if (argc == 6) {
		prefix = argv[3];
		suffix = argv[4];
		value = span_str(argv[5]);
	}
	if (store_open(&s, argv[1], TIMEOUT_MS, &err) < 0) {
		fprintf(stderr, "fill_store: %s\n", err.text);
		return EXIT_UNAVAILABLE;
	}
	for (uint64_t done = 0; done < count && result == STORE_DONE; done += BATCH)
		result = put_batch(s, done, count - done < BATCH ? (uint32_t)(count - done) : BATCH,
				   &err);
	if (result != STORE_DONE)
		fprintf(stderr, "fill_store: %s\n", err.text);
	store_free(s);
	return store_exit(result);
}
