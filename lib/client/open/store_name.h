/*
 * Guards the name of a store against the stray characters of files and pasted text. Each of them
 * would select a new, empty store, in which finished jobs run again.
 */
#ifndef CLIENT_OPEN_STORE_NAME_H
#define CLIENT_OPEN_STORE_NAME_H

#include "base/err.h"
#include "base/span.h"

/* Return the path of the user's private store, which "local:" names. The caller frees it. */
char *store_name_private_path(void);

/* Return a store's URL without the line ends and blanks at its end. */
struct span store_name_trim(const char *url);

/*
 * Return -EINVAL if the last component of the URL's path has a comment or an invisible character,
 * or if a local store exists under the name that store_name_trim shortens. Otherwise return 0.
 */
[[nodiscard]] int store_name_check(const char *url, struct err *err);

#endif
