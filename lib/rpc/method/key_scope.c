/*
 * Derives scopes with SHA-256, so that no caller can choose a name that collides with another's.
 */
#include "rpc/method/key_scope.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/limit.h"
#include "codec/hash/sha256.h"
#include "codec/hex.h"
#include "os/file.h"
#include "os/random.h"
#include "rpc/run_tool.h"

#include "base/banned.h"

enum {
	STORE_MS = 60000 /* paxosctl has a shorter timeout of its own */
};

/* parts ends with NULL. */
static struct key_scope hash_of(const char *const *parts)
{
	struct sha256 hash = sha256_start(sha256_portable);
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

int key_scope_of_group(const char *name, const char *store, struct key_scope *out, struct err *err)
{
	struct buf key = BUF_INIT(LIMIT_NAME_BYTES), answer = BUF_INIT(LIMIT_NAME_BYTES);
	uint8_t bytes[CALL_SCOPE_BYTES / 2];
	struct key_scope proposal = { "" };
	bool is_decided;

	random_fill(bytes, sizeof(bytes));
	hex_encode(span_of(bytes, sizeof(bytes)), proposal.text);
	buf_addf(&key, "rpc/group/%s", name);
	is_decided = run_tool((const char *const[]){ "paxosctl", "decide", "--raw", key.data,
						     proposal.text, NULL },
			      store, STORE_MS, &answer) &&
		     answer.size == CALL_SCOPE_BYTES;
	if (is_decided)
		(void)snprintf(out->text, sizeof(out->text), "%s", answer.data);
	buf_release(&answer);
	buf_release(&key);
	if (!is_decided)
		return err_set(err, -EHOSTUNREACH,
			       "cannot join group %s: its ID cannot be read from the store", name);
	return 0;
}

struct key_scope key_scope_of_caller(const struct key_scope *server, const char *name)
{
	return hash_of((const char *const[]){ server->text, name, NULL });
}
