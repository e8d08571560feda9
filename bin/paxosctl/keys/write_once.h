/*
 * The write-once register of `paxosctl decide`: the first value that is proposed for a key wins,
 * and every proposer learns that value.
 *
 * Both functions log errors of the store. If they return EXIT_YES, they have called on_decided
 * exactly once, with the winning value. While a loss is pending (client/store_loss.h), they return
 * EXIT_UNAVAILABLE for a key that has no value.
 */
#ifndef PAXOSCTL_KEYS_WRITE_ONCE_H
#define PAXOSCTL_KEYS_WRITE_ONCE_H

#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"

struct write_once {
	uint64_t timeout_ms; /* how long to retry a proposal whose response was lost */
	uint64_t wait_ms; /* how long a read waits for a decision */
	void (*on_decided)(void *arg, const struct kv_item *item);
	void *arg;
};

/* Propose value for key. Return EXIT_UNKNOWN if the proposal may or may not have won. */
enum exit_code write_once_propose(const struct write_once *once, struct store *s, struct span key,
				  struct span value);

/* Read the decision. Return EXIT_NO if there is still none after wait_ms. */
enum exit_code write_once_read(const struct write_once *once, struct store *s, struct span key);

#endif
