/*
 * The table of methods that accept webhooks, with the secrets that authenticate their requests.
 * Each such method is served at POST /hooks/METHOD.
 */
#ifndef RPC_WEBHOOK_HOOK_ROUTES_H
#define RPC_WEBHOOK_HOOK_ROUTES_H

#include "base/arena.h"
#include "daemon/config_sections.h"
#include "bin/rpc/method/methods.h"
#include "bin/rpc/webhook/signature.h"

struct hook_route {
	const struct hook_route *next;
	const char *method; /* its name */
	struct signature_secret *secrets;
	size_t secret_count; /* at least 1 */
	bool has_token; /* a sender transmits one of the secrets itself, and not a signature */
};

/* A zeroed struct has no routes. It may be moved by assignment. */
struct hook_routes {
	const struct hook_route *first;
	struct arena memory; /* private */
};

/*
 * Read the secrets of all methods that have the key `webhook`. sections is what the methods were
 * loaded from. Return 0, or a negative errno with *out empty; the message names the line.
 */
[[nodiscard]] int hook_routes_load(struct hook_routes *out, const struct methods *methods,
				   const struct config_sections *sections, struct err *err);

/* Free the routes, and leave the struct empty. */
void hook_routes_release(struct hook_routes *routes);

/* Return the route of a method, or NULL. */
const struct hook_route *hook_routes_find(const struct hook_routes *routes, struct span method);

#endif
