/*
 * The login cache and the throttling of failed logins. Private to lib/api.
 */
#ifndef API_LOGIN_H
#define API_LOGIN_H

struct api;

/* Called by api_new and api_free. At the close, no call may be open and no hash running. */
void api_login_open(struct api *api);
void api_login_close(struct api *api);

#endif
