/*
 * Computes the ID of the scope within which an idempotency key is recognized: one caller on one
 * server with one state directory.
 *
 * The ID is derived with SHA-256, so that no caller can choose a name that gives it the scope of
 * another caller.
 */
#include "bin/rpc/method/key_scope.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "os/fs/file.h"

#include "base/banned.h"

/* parts ends with NULL. */
static struct key_scope hash_of(const char *const *parts)
{
	struct sha256 hash = sha256_start();
	struct key_scope scope = { "" };
	uint8_t sum[SHA256_BYTES];

	for (; *parts != NULL; parts++)
		sha256_add(&hash, span_of(*parts, strlen(*parts) + 1));
	sha256_end(&hash, sum);
	hex_encode(span_of(sum, CALL_SCOPE_BYTES / 2), scope.text);
	return scope;
}

struct key_scope key_scope_of_server(const char *address)
{
	char host[HOST_NAME_MAX + 1] = "", directory[PATH_MAX];
	struct buf machine = BUF_INIT(LIMIT_NAME_BYTES);
	bool is_relative = strncmp(address, "unix:", 5) == 0 && address[5] != '/';
	struct key_scope scope;

	(void)gethostname(host, sizeof(host)); /* the buffer is large enough */
	if (file_read("/etc/machine-id", &machine, NULL) < 0)
		buf_reset(&machine); /* many containers have none */
	if (!is_relative || getcwd(directory, sizeof(directory)) == NULL)
		directory[0] = '\0';
	scope = hash_of((const char *const[]){ host, machine.size == 0 ? "" : machine.data,
					       directory, address, NULL });
	buf_release(&machine);
	return scope;
}

struct key_scope key_scope_of_caller(const struct key_scope *server, const char *state_id,
				     const char *name)
{
	if (state_id[0] == '\0')
		return hash_of((const char *const[]){ server->text, name, NULL });
	return hash_of((const char *const[]){ server->text, state_id, name, NULL });
}
