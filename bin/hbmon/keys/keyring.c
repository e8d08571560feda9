/*
 * Derives the secret keys of senders and of other monitors (observers) from the monitor's key.
 *
 * During key rotation, there is a current and a previous monitor key. Each frame carries a key
 * number that tells which of the two applies, so its signature need not be tried against both.
 */
#include "bin/hbmon/keys/keyring.h"

#include <string.h>

#include "base/banned.h"

void keyring_init(struct keyring *k, struct hmac *master_key, struct hmac *old_master_key)
{
	*k = (struct keyring){ .master_keys = { master_key, old_master_key },
			       .signer = hmac_new(span_of(NULL, 0)) };
}

void keyring_release(struct keyring *k)
{
	hmac_free(k->master_keys[0]);
	hmac_free(k->master_keys[1]);
	hmac_free(k->signer);
	*k = (struct keyring){ .signer = NULL };
}

static struct keyring_key derive_key(struct keyring *k, struct hmac *master_key,
				     enum keyring_role role, struct span name)
{
	struct keyring_key made;
	uint8_t key[HMAC_BYTES];

	if (role == KEYRING_SENDER)
		heartbeat_key(master_key, name, key);
	else
		heartbeat_observer_key(master_key, name, key);
	hmac_prepare(span_of(key, sizeof(key)), &made.key);
	hmac_use(k->signer, &made.key);
	made.number = heartbeat_key_number(k->signer);
	return made;
}

struct keyring_key keyring_newest(struct keyring *k, enum keyring_role role, struct span name)
{
	struct keyring_key none = { .number = 0 };

	return k->master_keys[0] == NULL ? none : derive_key(k, k->master_keys[0], role, name);
}

bool keyring_previous(struct keyring *k, enum keyring_role role, struct span name,
		      struct keyring_key *out)
{
	if (k->master_keys[0] == NULL || k->master_keys[1] == NULL)
		return false;
	*out = derive_key(k, k->master_keys[1], role, name);
	return true;
}

bool keyring_find(struct keyring *k, enum keyring_role role, struct span name, uint16_t number,
		  struct keyring_key *out)
{
	struct keyring_key found = { .number = 0 };

	for (int i = 0; i < 2 && k->master_keys[i] != NULL; i++) {
		found = derive_key(k, k->master_keys[i], role, name);
		if (found.number == number)
			break;
	}
	if (found.number != number)
		return false;
	*out = found;
	return true;
}

bool keyring_has(struct keyring *k, enum keyring_role role, struct span name,
		 const struct keyring_key *key)
{
	struct keyring_key found;

	return keyring_find(k, role, name, key->number, &found) &&
	       memcmp(&found.key, &key->key, sizeof(found.key)) == 0;
}

struct hmac *keyring_use(struct keyring *k, const struct keyring_key *key)
{
	if (k->master_keys[0] == NULL)
		return NULL;
	hmac_use(k->signer, &key->key);
	return k->signer;
}
