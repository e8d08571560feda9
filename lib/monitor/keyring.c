/*
 * The number of a key tells which of two it is before anything is computed with the frame.
 */
#include "monitor/keyring.h"

#include "base/banned.h"

void keyring_init(struct keyring *k, struct hmac *maker, struct hmac *old_maker)
{
	*k = (struct keyring){ .makers = { maker, old_maker },
			       .seals = hmac_new(span_of(NULL, 0)) };
}

void keyring_release(struct keyring *k)
{
	hmac_free(k->makers[0]);
	hmac_free(k->makers[1]);
	hmac_free(k->seals);
	*k = (struct keyring){ .seals = NULL };
}

static struct keyring_key make(struct keyring *k, struct hmac *maker, enum keyring_role role,
			       struct span name)
{
	struct keyring_key made;
	uint8_t key[HMAC_BYTES];

	if (role == KEYRING_SENDER)
		heartbeat_key(maker, name, key);
	else
		heartbeat_observer_key(maker, name, key);
	hmac_prepare(span_of(key, sizeof(key)), &made.key);
	hmac_use(k->seals, &made.key);
	made.number = heartbeat_key_number(k->seals);
	return made;
}

struct keyring_key keyring_newest(struct keyring *k, enum keyring_role role, struct span name)
{
	struct keyring_key none = { .number = 0 };

	return k->makers[0] == NULL ? none : make(k, k->makers[0], role, name);
}

bool keyring_find(struct keyring *k, enum keyring_role role, struct span name, uint16_t number,
		  struct keyring_key *out)
{
	struct keyring_key found = { .number = 0 };

	for (int i = 0; i < 2 && k->makers[i] != NULL; i++) {
		found = make(k, k->makers[i], role, name);
		if (found.number == number)
			break;
	}
	if (found.number != number)
		return false;
	*out = found;
	return true;
}

struct hmac *keyring_use(struct keyring *k, const struct keyring_key *key)
{
	if (k->makers[0] == NULL)
		return NULL;
	hmac_use(k->seals, &key->key);
	return k->seals;
}
