/*
 * Sets up and frees the state with which paxosd caches successful logins and throttles failed ones
 * (login.c). Private to bin/paxosd.
 */
#ifndef PAXOSD_API_LOGIN_H
#define PAXOSD_API_LOGIN_H

struct api;

/*
 * Called by api_new and api_free. api_login_close requires that no call is open and no password
 * hash is running.
 */
void api_login_open(struct api *api);
void api_login_close(struct api *api);

#endif
