/*
 * Opens a store, and fails the test if that is not possible.
 */
#ifndef UNIT_OPEN_STORE_H
#define UNIT_OPEN_STORE_H

#include "client/open/store_open.h"
#include "client/store.h"

#include "unit/unit.h"

enum {
	TIMEOUT_MS = 60000
};

static inline struct store *open_store(const char *url)
{
	struct store *s;
	struct err err;

	if (store_open(&s, url, TIMEOUT_MS, &err) < 0)
		fail_msg("%s", err.text);
	return s;
}

#endif
