/*
 * Tells clients that the store was restored and may lack their latest changes.
 *
 * `paxosctl restore` records that in the keys of client/store_loss.h. The server reports it in the
 * header of a response, so a client needs neither another request nor access to those keys.
 */
#ifndef PAXOSD_API_LOSS_H
#define PAXOSD_API_LOSS_H

#include "bin/paxosd/api/call.h"

/* Return whether any namespace has a loss that no operator has accepted. */
bool api_loss_is_pending(const struct replica *replica);

/* Like api_header, but report any loss in the namespace of key, if it is a key of the tools. */
Api__ResponseHeader *api_loss_header(struct api *api, uint64_t revision, struct span key);

#endif
