/*
 * Gives a monitor the secret keys that authenticate the messages of senders and of other monitors
 * (observers). Each key is derived from the monitor's key and the name of the sender or observer.
 * During key rotation there are two monitor keys, and keys derived from either are accepted.
 */
#ifndef HBMON_KEYS_KEYRING_H
#define HBMON_KEYS_KEYRING_H

#include "codec/protocol/heartbeat.h"

struct keyring {
	struct hmac *master_keys[2]; /* current and previous monitor key; each may be NULL */
	struct hmac *signer; /* private */
};

/* A derived key, and the number that identifies it in frames. */
struct keyring_key {
	struct hmac_key key;
	uint16_t number;
};

enum keyring_role {
	KEYRING_SENDER,
	KEYRING_OBSERVER
};

/*
 * Initialize the keyring, which takes ownership of both keys. Either may be NULL. Without
 * master_key, authentication is off and old_master_key is ignored.
 */
void keyring_init(struct keyring *k, struct hmac *master_key, struct hmac *old_master_key);

/* Free the keys. */
void keyring_release(struct keyring *k);

/*
 * Derive the key that has this name and number. Return false if neither monitor key yields it. If
 * authentication is off, only number 0 is accepted.
 */
bool keyring_find(struct keyring *k, enum keyring_role role, struct span name, uint16_t number,
		  struct keyring_key *out);

/* Return whether keyring_find still yields this key, which may come from another keyring. */
bool keyring_has(struct keyring *k, enum keyring_role role, struct span name,
		 const struct keyring_key *key);

/* Derive the key for this name from the current monitor key. */
struct keyring_key keyring_newest(struct keyring *k, enum keyring_role role, struct span name);

/* Derive the key for this name from the previous monitor key. Return false if there is none. */
bool keyring_previous(struct keyring *k, enum keyring_role role, struct span name,
		      struct keyring_key *out);

/*
 * Return an HMAC for heartbeat_sign and heartbeat_verify, or NULL if authentication is off. It is
 * valid until the next call on this keyring.
 */
struct hmac *keyring_use(struct keyring *k, const struct keyring_key *key);

#endif
