/*
 * Protects a call with an idempotency key, made inside a step of `once`, from running twice when
 * the script is resumed.
 *
 * A server remembers a key only within a scope: one caller on that server. These functions tell the
 * `once` run which scope that is ("bind" the key), so that the run can refuse the same key with a
 * different scope. See client/step/binding.h.
 */
#ifndef RPC_CLIENT_CALL_BINDING_H
#define RPC_CLIENT_CALL_BINDING_H

#include "client/step/binding.h"
#include "bin/rpc/client/call_client.h"

/* The strings are borrowed. */
struct call_binding {
	const char *method, *key; /* key is NULL unless the user chose it */
	const char *hosts; /* names that must lead to the same server every time, or NULL */
	/* Private; initially zero. */
	struct key_binding by_server, by_hosts;
	char scope[CALL_SCOPE_BYTES];
};

/* Bind the key before an attempt is sent through a ready client. See key_binding_bind. */
enum exit_code call_binding_bind(struct call_binding *b, const struct call_client *client);

/* Return whether the run would refuse the bound key on another server of the same `hosts`. */
bool call_binding_guards_hosts(const struct call_binding *b);

/* Withdraw this call's use of the key, because its command has not started or may run again. */
void call_binding_cancel(struct call_binding *b);

#endif
