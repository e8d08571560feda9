/*
 * Sets up and frees the state of the Observe method of etcd's election API, which streams the
 * successive leaders of an election to a client (observe.c). Private to bin/paxosd.
 */
#ifndef PAXOSD_API_OBSERVE_H
#define PAXOSD_API_OBSERVE_H

struct api;

/* Called by api_new and api_free. */
void api_observe_open(struct api *api);
void api_observe_close(struct api *api);

#endif
