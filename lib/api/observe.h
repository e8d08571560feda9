/*
 * Streams that report the leaders of an election. Private to api/api.
 */
#ifndef API_OBSERVE_H
#define API_OBSERVE_H

struct api;

/* For api_new and api_free. */
void api_observe_open(struct api *api);
void api_observe_close(struct api *api);

#endif
