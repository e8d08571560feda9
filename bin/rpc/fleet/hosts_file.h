/*
 * Parses the list of hosts for rpc fleet.
 *
 * Each line has one name, or a range such as web[08-10]. Empty lines are ignored, and a word that
 * starts with '#' begins a comment. A line may begin with a byte order mark, and end with CRLF.
 *
 * The list may also be a retry file, in which an earlier run of `rpc fleet` has listed the hosts
 * that did not succeed. Such a file marks a host whose outcome is unknown as "NAME # unknown" or
 * "# NAME # unknown", optionally followed by a colon and a reason.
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

enum hosts_file_mark {
	HOSTS_FILE_UNKNOWN = 1, /* the host is marked as unknown */
	HOSTS_FILE_UNKNOWN_DISABLED /* it is also commented out */
};

/*
 * Add each name in text to `names`, an empty map, with its line number as the value. A name
 * consists of printable characters. path is used only in messages. A marked host counts even
 * if it is commented out, and is also added to `marks`, with an enum hosts_file_mark as the value.
 *
 * Return 0, or -EBADMSG if a line is malformed, a name is repeated, a limit is exceeded, or the
 * list is empty.
 */
[[nodiscard]] int hosts_file_parse(struct map *names, struct map *marks, struct span text,
				   const char *path, struct err *err);

#endif
