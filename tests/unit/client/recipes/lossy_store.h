/*
 * A store for tests of recipes whose writes have an unknown outcome.
 */
#ifndef UNIT_CLIENT_RECIPES_LOSSY_STORE_H
#define UNIT_CLIENT_RECIPES_LOSSY_STORE_H

#include <stddef.h>

#include "base/assert.h"
#include "client/backend.h"

/* A local store accessed through a simulated connection that loses writes or their responses. */
struct lossy {
	struct store store;
	struct store *file;
	unsigned losses; /* number of writes still to fail */
	bool is_late; /* apply the write and lose only its response */
};

static_assert(offsetof(struct lossy, store) == 0, "the two are cast to each other");

static enum store_result lossy_run(struct store *s, const struct kv_program *program,
				   struct kv_reply *reply, struct err *err)
{
	struct lossy *l = (struct lossy *)s;
	bool is_lost = program->compare_count > 0 && l->losses > 0;
	enum store_result result = STORE_DONE;

	if (!is_lost || l->is_late)
		result = store_run(l->file, program, reply, err);
	if (!is_lost)
		return result;
	l->losses--;
	kv_reply_reset(reply);
	err_set(err, 0, "the line is cut");
	return STORE_UNKNOWN;
}

static enum store_result lossy_grant(struct store *s, enum store_owner owner, uint64_t *ttl_s,
				     uint64_t *lease_out, struct err *err)
{
	return store_lease_grant(((struct lossy *)s)->file, owner, ttl_s, lease_out, err);
}

static enum store_result lossy_revoke(struct store *s, uint64_t lease, struct err *err)
{
	return store_lease_revoke(((struct lossy *)s)->file, lease, err);
}

static const struct store_backend lossy_backend = { .run = lossy_run,
						    .lease_grant = lossy_grant,
						    .lease_revoke = lossy_revoke };

#endif
