/*
 * Lists the secret keys that `rpc serve` shares with its clients for authentication. Each key has a
 * name: it comes from a [key NAME] section of rpc.conf(5), or from --key-file, which is the key
 * named "default". A name may have several key files, so that its secret can be rotated.
 */
#ifndef RPC_SERVER_SHARED_KEYS_H
#define RPC_SERVER_SHARED_KEYS_H

#include "base/err.h"
#include "cli/opt.h"
#include "daemon/config_sections.h"

#define SHARED_KEYS_DEFAULT "default"

enum {
	SHARED_KEYS_FILES_MAX = 4096
};

extern const struct config_section_type key_section;

/* Parallel arrays, as struct tls_credentials_config takes them. The strings are borrowed. */
struct shared_keys {
	const char **files, **names;
	size_t count;
};

/*
 * List the files of all keys, without reading them. sections may be NULL. Return 0 or -EINVAL. Call
 * shared_keys_release in either case.
 */
[[nodiscard]] int shared_keys_list(struct shared_keys *out, const struct opt_texts *default_files,
				   const struct config_sections *sections, struct err *err);

/* Return whether a key has this name. */
bool shared_keys_have(const struct shared_keys *keys, const char *name);

/* Free the arrays. */
void shared_keys_release(struct shared_keys *keys);

#endif
