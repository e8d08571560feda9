/*
 * When a call with an idempotency key is made inside a step of `once`, tells the `once` run in
 * which scope (server and caller) the key is remembered. The run can then refuse to let a resumed
 * script use the key in another scope, where the command would run a second time.
 *
 * A step may use one key on many servers, so the run keeps a separate record for each server. The
 * record is found by the server's ID, not by its name, because another caller may know the same
 * server by another name.
 */
#include "bin/rpc/client/call_binding.h"

#include <stdio.h>
#include <string.h>

#include "os/log.h"

#include "base/banned.h"

enum exit_code call_binding_bind(struct call_binding *b, const struct call_client *client)
{
	struct span server = call_client_server_id(client);
	char text[LIMIT_ERR_BYTES]; /* describes the scope; it is filled in below */
	const struct key_place place = { .identity = call_client_scope(client),
					 .description = text,
					 .kept_ms = call_client_hello(client)->retention_ms };
	enum exit_code code;

	if (span_equal(place.identity, span_of(b->scope, sizeof(b->scope))))
		return EXIT_YES; /* an earlier attempt has bound the key to this scope */
	/*
	 * Undo any binding to another scope. That is safe, because a call that may have started is
	 * never sent to another scope.
	 */
	call_binding_cancel(b);
	if (!key_binding_init(&b->by_server, b->key, "rpc %s on %.*s", b->method, (int)server.len,
			      server.data))
		return EXIT_YES; /* there is nothing to bind, as outside a step of `once` */
	(void)snprintf(text, sizeof(text), "the caller %s at %s", call_client_hello(client)->caller,
		       call_client_address(client));
	code = key_binding_bind(&b->by_server, place);
	/*
	 * The record by_server cannot detect that the same host names now lead to another server,
	 * so make a second record under those names.
	 */
	if (code == EXIT_YES && b->hosts != NULL &&
	    key_binding_init(&b->by_hosts, b->key, "rpc %s via %s", b->method, b->hosts))
		code = key_binding_bind(&b->by_hosts, place);
	if (code == EXIT_KEY_REUSED)
		log_hint("an rpc server also counts as a different server after a change of its "
			 "host name or state directory");
	if (code == EXIT_YES)
		memcpy(b->scope, place.identity.data, sizeof(b->scope));
	return code;
}

bool call_binding_guards_hosts(const struct call_binding *b)
{
	return key_binding_is_bound(&b->by_hosts);
}

void call_binding_cancel(struct call_binding *b)
{
	key_binding_cancel(&b->by_server);
	key_binding_cancel(&b->by_hosts);
	memset(b->scope, 0, sizeof(b->scope));
}
