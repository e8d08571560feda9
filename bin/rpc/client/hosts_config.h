/*
 * The client's settings for each server, from the [host PATTERN] sections of rpc-hosts.conf(5).
 *
 * A server is named as HOST, HOST:PORT or unix:PATH. An IPv6 address needs brackets only if a port
 * follows. Sections are matched against HOST, without brackets.
 */
#ifndef RPC_CLIENT_HOSTS_CONFIG_H
#define RPC_CLIENT_HOSTS_CONFIG_H

#include "base/arena.h"
#include "base/err.h"
#include "base/span.h"
#include "daemon/config_sections.h"
#include "codec/ini_syntax.h"
#include "net/tls/tls_options.h"

enum {
	HOSTS_CONFIG_DEFAULT_PORT = 7070,
	HOSTS_CONFIG_FILES_MAX = 2
};

enum host_transport {
	HOST_AUTO, /* TLS if a key or a certificate file is specified anywhere */
	HOST_TLS,
	HOST_NO_TLS
};

/* How a client authenticates. The paths are borrowed; NULL: not specified. */
struct host_credentials {
	const char *key_file;
	struct tls_options tls;
	int transport; /* enum host_transport */
};

/* Option table rows for `field`, a struct host_credentials in `struct tag`. */
#define HOST_CREDENTIAL_OPTIONS(tag, field) \
	OPT_TEXT("key-file", 'k', tag, field.key_file, "FILE", \
		 "authenticate with the shared key in FILE", .hint = OPT_HINT_FILE, \
		 .conflicts = "tls no-tls tls-ca tls-cert tls-key tls-crl"), \
		OPT_FLAG_VALUE("tls", 0, tag, field.transport, HOST_TLS, \
			       "use TLS and verify the server's certificate"), \
		OPT_FLAG_VALUE("no-tls", 0, tag, field.transport, HOST_NO_TLS, \
			       "use plain text even if a key or certificates are configured", \
			       .conflicts = "tls-ca tls-cert tls-key tls-crl"), \
		TLS_OPTIONS(tag, field.tls)

struct host_settings {
	const char *address; /* HOST:PORT or unix:PATH */
	struct host_credentials credentials;
	uint64_t timeout_ms; /* for one call; 0: none */
};

/* A zeroed struct is an empty configuration. The members are private. */
struct hosts_config {
	struct config_sections *sections[HOSTS_CONFIG_FILES_MAX];
	char *directories[HOSTS_CONFIG_FILES_MAX];
	size_t count;
	struct arena memory;
};

/* Return whether text names a server in one of the forms above. */
bool hosts_config_is_name(struct span text);

typedef int hosts_config_name_fn(void *arg, struct span name, struct err *err);

/*
 * Call visit for each name that text stands for: web[08-10] is web08, web09 and web10. The first
 * number sets the minimum width. Text may have any number of ranges, so visit must limit the count.
 * Return 0, -EBADMSG for a descending or overlong range, or the first nonzero result of visit.
 */
[[nodiscard]] int hosts_config_expand(struct span text, hosts_config_name_fn *visit, void *arg,
				      struct err *err);

/*
 * Add the text of a file and its fragments. It takes precedence over the files that were added
 * before, and its relative paths start in the directory of path. Return 0, or -EINVAL with a
 * message that starts with "PATH:LINE: ".
 */
[[nodiscard]] int hosts_config_add(struct hosts_config *c, const char *path,
				   const struct ini_source *sources, size_t count, struct err *err);

/*
 * Read the file that RPC_HOSTS_FILE names, or else the system's file and the user's, if they exist.
 * Return 0, or an error of config_sources_read or hosts_config_add.
 */
[[nodiscard]] int hosts_config_load(struct hosts_config *c, struct err *err);

/* Return the settings for a name that passes hosts_config_is_name. c owns the strings. */
struct host_settings hosts_config_resolve(struct hosts_config *c, struct span name);

/* Free the sections and all resolved settings, and leave c empty. */
void hosts_config_release(struct hosts_config *c);

#endif
