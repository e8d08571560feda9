/*
 * Sets up and frees the state with which paxosd reads and sends large ranges of keys in pieces
 * (range.c). Private to bin/paxosd.
 */
#ifndef PAXOSD_API_RANGE_H
#define PAXOSD_API_RANGE_H

struct api;

/* Called by api_new and api_free. */
void api_range_open(struct api *api);
void api_range_close(struct api *api);

#endif
