/*
 * Sets up and frees the state that the API handlers for leases (lease.c) share. Private to
 * lib/engine/paxosd.
 */
#ifndef ENGINE_PAXOSD_LEASE_H
#define ENGINE_PAXOSD_LEASE_H

#include "engine/paxosd/call.h"

/* Called by api_new and api_free. */
void api_lease_open(struct api *api);
void api_lease_close(struct api *api);

#endif
