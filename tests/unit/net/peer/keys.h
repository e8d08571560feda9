/*
 * Pre-shared keys for the tests of peer links.
 */
#ifndef UNIT_NET_PEER_KEYS_H
#define UNIT_NET_PEER_KEYS_H

#include <fcntl.h>

#include "net/tls/tls_credentials.h"
#include "unit/unit.h"

/* Open credentials with one key for each of the letters, of which there are one or two. */
static inline struct tls_credentials *keys_open(const char *letters)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *paths[] = { unit_path(&dir, "first"), unit_path(&dir, "second") }, key[32];
	struct tls_credentials_config config = { .key_files =
							 (const char *[]){ paths[0], paths[1] },
						 .key_file_count = strlen(letters) };
	struct tls_credentials *keys;

	for (size_t i = 0; i < config.key_file_count; i++) {
		int fd = open(paths[i], O_WRONLY | O_CREAT, 0600);

		memset(key, letters[i], sizeof(key));
		assert_int_equal(write(fd, key, sizeof(key)), sizeof(key));
		close(fd);
	}
	assert_int_equal(tls_credentials_open(&keys, &config, NULL), 0);
	free(paths[0]);
	free(paths[1]);
	unit_dir_remove(&dir);
	return keys;
}

#endif
