/*
 * Finds the locks that a process inherits from an enclosing dlock, by comparing DLOCK_TOKEN and
 * DLOCK_LEASE with the holders in each lock's queue.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/dlock/lock/inheritance.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/recipes/lock_queue.h"

#include "base/banned.h"

static uint64_t number_of(const char *variable)
{
	const char *text = getenv(variable);
	uint64_t number = 0;

	return text != NULL && num_parse(span_str(text), 1, UINT64_MAX, &number) == 0 ? number : 0;
}

/* Return whether a holder excludes every client that the wanted lock would. */
static bool is_sufficient(const struct lock_entry *holder, const struct lock_options *wanted)
{
	if (holder->mode == LOCK_EXCLUSIVE)
		return true;
	if (holder->mode != wanted->mode)
		return false;
	return holder->mode != LOCK_SLOTS || holder->slots <= wanted->slots;
}

/*
 * Find out whether the enclosing dlock, identified by in->token and lease, holds the lock with this
 * name. Store the name in in->held or in->missing, and also in in->weaker if the lock is held in a
 * mode that admits more clients than the wanted one.
 */
static void classify(struct inheritance *in, struct store *s, const char *name, uint64_t lease)
{
	struct lock_entry *entries = NULL;
	struct kv_reply reply;
	bool is_held = false;
	size_t count = 0;

	kv_reply_init(&reply);
	in->result = lock_queue_read(s, name, &reply, &entries, &count, &in->err);
	for (size_t i = 0; i < count; i++) {
		if (!entries[i].is_holder || entries[i].token != in->token ||
		    entries[i].lease != lease)
			continue;
		is_held = true;
		if (!is_sufficient(&entries[i], in->wanted))
			in->weaker = name;
	}
	if (is_held)
		in->held = name;
	else
		in->missing = name;
	mem_free(entries);
	kv_reply_release(&reply);
}

void inheritance_find(const struct locked_run_options *hold, struct inheritance *out)
{
	const struct lock_options *wanted = &hold->lock;
	uint64_t lease = number_of("DLOCK_LEASE");
	struct store *s = NULL;

	*out = (struct inheritance){ .wanted = wanted, .token = number_of("DLOCK_TOKEN") };
	if (out->token == 0 || lease == 0)
		return; /* there is no enclosing dlock */
	if (store_open_options(&s, hold->store, NULL) < 0)
		return; /* the attempt to acquire the lock reports store errors */
	if (hold->wait_ms != UINT64_MAX)
		store_set_wait(s, hold->wait_ms);
	classify(out, s, wanted->name, lease);
	for (size_t i = 0; i < wanted->also_count && out->result == STORE_DONE; i++)
		classify(out, s, wanted->also[i], lease);
	store_free(s);
}
