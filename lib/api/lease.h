/* The state that the lease routes share. Private to lib/api. */
#ifndef API_LEASE_H
#define API_LEASE_H

#include "api/call.h"

/* Called by api_new and api_free. */
void api_lease_open(struct api *api);
void api_lease_close(struct api *api);

#endif
