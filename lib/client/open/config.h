/*
 * Configuration files: the default store of a host or a user, for tools that get no options, as
 * under sudo, cron and systemd. A line is "NAME = VALUE"; those that begin with # are comments.
 *
 *	# /etc/holdfast.conf
 *	store = http://10.0.0.1:2379,http://10.0.0.2:2379
 *	cluster = 3f2a9c0e55aa1b04
 *	user = backup:secret
 *	key-file = /etc/holdfast.key
 */
#ifndef CLIENT_OPEN_CONFIG_H
#define CLIENT_OPEN_CONFIG_H

#include "base/err.h"
#include "base/span.h"

enum config_name {
	CONFIG_STORE, /* a URL; the path of a local: store is absolute */
	CONFIG_CLUSTER, /* the id that the servers of this file's store must have: hexadecimal */
	CONFIG_USER, /* NAME:PASSWORD */
	CONFIG_KEY_FILE, /* an absolute path */
	CONFIG_NAMES
};

struct config_file {
	char *values[CONFIG_NAMES]; /* NULL: not in the file */
};

/* -EINVAL, with the number of the line, for what is no such file: a misspelt name too. */
int config_parse(struct config_file *out, struct span text, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Reads a file; a missing one is empty. -EPERM: the caller is root and another user could write the
 * file. err names the path.
 */
int config_load(struct config_file *out, const char *path, struct err *err)
	__attribute__((warn_unused_result));

void config_release(struct config_file *c);

#endif
