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
 * Return -EINVAL for a URL that has probably picked up stray text, and otherwise 0:
 *
 * - The last component of its path has a newline or an invisible character.
 * - That component has a blank, '#' or ';', and no local store exists there. For a server, only
 *   " #" is refused.
 * - A local store exists under the name that store_name_trim shortens.
 */
[[nodiscard]] int store_name_check(const char *url, struct err *err);

#endif
