/*
 * Parses the list of hosts for rpc fleet.
 *
 * Each line has one name. Empty lines are ignored, and a word that starts with '#' begins a
 * comment. A byte order mark and CRLF line ends are accepted.
 */
#ifndef RPC_FLEET_HOSTS_FILE_H
#define RPC_FLEET_HOSTS_FILE_H

#include "base/err.h"
#include "collections/map.h"

enum {
	HOSTS_FILE_BYTES_MAX = 16 << 20,
	HOSTS_FILE_HOSTS_MAX = 10000,
	HOSTS_FILE_NAME_BYTES_MAX = 300 /* the longest DNS name with a port fits */
};

/*
 * Add each name in text to `names`, an empty map, with its line number as the value. A name
 * consists of printable characters. path is used only in messages.
 *
 * Return 0, or -EBADMSG if a line is malformed, a name is repeated, a limit is exceeded, or the
 * list is empty.
 */
int hosts_file_parse(struct map *names, struct span text, const char *path, struct err *err)
	__attribute__((warn_unused_result));

#endif
