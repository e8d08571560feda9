/*
 * Parses holdfast.conf(5), which names the store of a host or a user. Each line is "NAME =
 * VALUE", and lines that start with # are comments.
 *
 *	# /etc/holdfast.conf
 *	store = http://10.0.0.1:2379,http://10.0.0.2:2379
 *	cluster = 3f2a9c0e55aa1b04
 *	user = backup:secret
 *	key-file = /etc/holdfast.key
 *	tls-ca = /etc/holdfast/ca.pem
 */
#ifndef CLIENT_OPEN_CONFIG_H
#define CLIENT_OPEN_CONFIG_H

#include "base/err.h"
#include "base/span.h"

enum config_name {
	CONFIG_STORE, /* a URL; the path of a local: store is absolute */
	CONFIG_CLUSTER, /* required cluster ID of this file's store, in hexadecimal */
	CONFIG_USER, /* NAME:PASSWORD */
	CONFIG_KEY_FILE, /* an absolute path */
	CONFIG_TLS_CA, /* these are absolute paths too; see struct tls_options */
	CONFIG_TLS_CERT,
	CONFIG_TLS_KEY,
	CONFIG_TLS_CRL,
	CONFIG_MONITOR, /* the addresses for hbmon run, which validates them */
	CONFIG_NAMES
};

struct config_file {
	char *values[CONFIG_NAMES]; /* NULL: not in the file */
};

/*
 * Parse text into *out, which the caller releases. Return -EINVAL for a malformed line or an
 * unknown or repeated setting, with the line number in err, or for cluster without store, or
 * tls-key without tls-cert. *out is empty after a failure.
 */
[[nodiscard]] int config_parse(struct config_file *out, struct span text, struct err *err);

/*
 * Read and parse a file; a missing file counts as empty. Return 0, or an error of trust_read or
 * config_parse. A file with a password must also pass trust_check_secret. err includes the path.
 */
[[nodiscard]] int config_load(struct config_file *out, const char *path, struct err *err);

/* Free the values and reset c. */
void config_release(struct config_file *c);

#endif
