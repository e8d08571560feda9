/*
 * Passes a wrapper's --store and TLS options to the tools that its command runs, so that they do
 * not silently use another store. The variables are separate from HOLDFAST_STORE, which lets an
 * inner tool notice that the two disagree; see store_options_choose.
 */
#ifndef CLIENT_OPEN_OUTER_STORE_H
#define CLIENT_OPEN_OUTER_STORE_H

#include <stdbool.h>

#include "net/tls/tls_options.h"

/*
 * Put url and tls into this process's environment, with absolute paths. Remove the URL's passwords
 * unless keeps_passwords is set.
 */
void outer_store_export(const char *url, struct tls_options tls, bool keeps_passwords);

/* Return the --store of the nearest enclosing wrapper that has one, or NULL. */
const char *outer_store_url(void);

/* Return the TLS options of that wrapper. The paths are valid until outer_store_export. */
struct tls_options outer_store_tls(void);

/*
 * Return whether there is an outer store, and url names it. Passwords, must_exist and the spelling
 * of a local store's path may differ.
 */
bool outer_store_matches(const char *url);

#endif
