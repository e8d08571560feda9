/*
 * The keys of all senders and observers, each made of the monitor's key and a name. While that is
 * being replaced there are two, and both are good.
 */
#ifndef MONITOR_KEYRING_H
#define MONITOR_KEYRING_H

#include "codec/protocol/heartbeat.h"

struct keyring {
	struct hmac *master_keys[2]; /* the keys of the monitor; NULL: none, or not two */
	struct hmac *signer; /* private */
};

/* A key that is ready for use. */
struct keyring_key {
	struct hmac_key key;
	uint16_t number;
};

enum keyring_role {
	KEYRING_SENDER,
	KEYRING_OBSERVER
};

/* Takes over both, which may be NULL. */
void keyring_init(struct keyring *k, struct hmac *master_key, struct hmac *old_master_key);
void keyring_release(struct keyring *k);

/* The key with this number of this name. False where there is none. */
bool keyring_find(struct keyring *k, enum keyring_role role, struct span name, uint16_t number,
		  struct keyring_key *out);

/* The newest key of this name. */
struct keyring_key keyring_newest(struct keyring *k, enum keyring_role role, struct span name);

/* For heartbeat_sign and heartbeat_verify, until the next call; NULL where no keys are used. */
struct hmac *keyring_use(struct keyring *k, const struct keyring_key *key);

#endif
