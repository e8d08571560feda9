/*
 * Sets up and frees the state that the API handlers for leases (lease.c) share. Private to
 * bin/paxosd.
 */
#ifndef PAXOSD_API_LEASE_H
#define PAXOSD_API_LEASE_H

#include "bin/paxosd/api/call.h"

/* Called by api_new and api_free. */
void api_lease_open(struct api *api);
void api_lease_close(struct api *api);

#endif
