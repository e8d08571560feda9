/*
 * Identifies the caller on a new connection from its Unix or TLS credentials, or as anonymous.
 *
 * A caller's name begins with the kind of its credential, as in "cert:alice" or "user:alice", so a
 * certificate cannot impersonate a local user.
 */
#include "bin/rpc/server/authenticate.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "net/unix_socket.h"
#include "bin/rpc/server/shared_keys.h"

#include "base/banned.h"

enum {
	USER_CACHE_MS = 1000
};

static void set_identity(struct caller *caller, enum caller_kind kind, const char *prefix,
			 const char *name)
{
	caller->kind = kind;
	/* A named key, like an ordinary local user, gets only what a method grants to it. */
	if (kind == CALLER_KEY)
		caller->is_trusted = strcmp(name, SHARED_KEYS_DEFAULT) == 0;
	else
		caller->is_trusted = kind != CALLER_USER || caller->is_admin;
	(void)snprintf(caller->name, sizeof(caller->name), "%s%s", prefix, name);
}

/* Return the user's name, "" if the user has none, or NULL if the lookup fails. */
static const char *look_up_user(struct authenticator *a, uint32_t uid)
{
	uint64_t now_ms = loop_now_ms(a->server->loop);
	const struct passwd *entry;

	if (a->uid == uid && now_ms < a->user_until_ms) /* the previous lookup is still cached */
		return a->user;
	errno = 0;
	entry = getpwuid(uid);
	/* getpwuid reports an unknown user with an errno of 0 or ENOENT. */
	if (entry == NULL && errno != 0 && errno != ENOENT)
		return NULL;
	(void)snprintf(a->user, sizeof(a->user), "%s", entry == NULL ? "" : entry->pw_name);
	a->uid = uid;
	a->user_until_ms = now_ms + USER_CACHE_MS;
	return a->user;
}

int authenticate_unix_peer(struct authenticator *a, int fd, struct caller *caller)
{
	char number[NUM_TEXT_BYTES];
	const char *name;

	if (socket_user(fd, &caller->uid) != 0)
		return -EACCES;
	caller->is_admin = caller->uid == 0 || caller->uid == geteuid();
	if (!caller->is_admin && !methods_allow_user(&a->server->methods, caller->uid))
		return -EACCES;
	name = look_up_user(a, caller->uid);
	if (name == NULL)
		return -EAGAIN;
	number[num_put(caller->uid, number)] = '\0';
	if (name[0] == '\0')
		set_identity(caller, CALLER_USER, "uid:", number);
	else
		set_identity(caller, CALLER_USER, "user:", name);
	return 0;
}

bool authenticate_tls_peer(const struct authenticator *a, const struct tls_session *tls,
			   struct caller *caller)
{
	const char *name = tls_session_peer_name(tls);

	if (!tls_session_is_authenticated(tls))
		return authenticate_anonymous(a, caller);
	(void)snprintf(caller->key_file, sizeof(caller->key_file), "%s", tls_session_key_file(tls));
	tls_session_peer_id(tls, caller->credential);
	if (a->has_key)
		set_identity(caller, CALLER_KEY, "key:", name);
	else if (name[0] != '\0')
		set_identity(caller, CALLER_CERTIFICATE, "cert:", name);
	else
		return false; /* the certificate has no usable common name */
	return true;
}

bool authenticate_anonymous(const struct authenticator *a, struct caller *caller)
{
	if (a->is_insecure)
		set_identity(caller, CALLER_ANONYMOUS, "", "anonymous");
	return a->is_insecure;
}
