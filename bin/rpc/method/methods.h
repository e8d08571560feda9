/*
 * The methods that a server offers: commands that --method or a [method] section defines.
 * A call's arguments are appended to the command's words; no shell interprets them.
 */
#ifndef RPC_METHOD_METHODS_H
#define RPC_METHOD_METHODS_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/num.h"
#include "base/span.h"
#include "cli/opt.h"
#include "bin/rpc/method/caller.h"
#include "bin/rpc/method/condition.h"

enum {
	METHOD_WORDS_MAX = 64
};

/* When a webhook is answered. */
enum method_reply {
	METHOD_REPLY_ACCEPTED,
	METHOD_REPLY_OUTPUT
};

/* One value of the key allow or operator. */
struct method_grant {
	enum caller_kind kind; /* CALLER_USER, CALLER_KEY or CALLER_CERTIFICATE */
	bool is_operator;
	uint32_t uid; /* of a user */
	const char *name; /* of a key or a certificate, as in struct caller */
};

struct method {
	struct method *next;
	const char *user; /* NULL: the user of the server */
	uint32_t uid; /* of user, or 0 */
	bool is_user_missing; /* user has no account, so every call is refused */
	const char *variables; /* the names to pass, each followed by a comma */
	const char *settings; /* lines of NAME=VALUE for the environment; NULL: none */
	const char *directory; /* the working directory; NULL: the server's, or the home of user */
	const char *name;
	const char *words[METHOD_WORDS_MAX + 1]; /* the command; NULL-terminated */
	size_t count;
	struct conditions arguments;
	uint64_t concurrency; /* maximum number of simultaneous runs; 0: no limit */
	bool is_idempotent; /* may run twice for one call */
	bool skips_sync; /* store results without flushing the file systems first */
	uint64_t timeout_ms; /* limit on the run time of the command; 0: none */
	struct method_grant *grants;
	size_t grant_count; /* see method_allows */
	bool allows_any; /* allow = any */
	bool allows_trusted; /* set by --method; see is_trusted in struct caller */
	const char *const *webhooks; /* the values of the key webhook: "SCHEME FILE" */
	size_t webhook_count;
	struct conditions matches; /* on the fields of a webhook's body */
	const char *const *events; /* the webhook events that it accepts; none: all */
	size_t event_count;
	bool ignores_mismatch; /* webhook-mismatch = ignore */
	enum method_reply webhook_reply;
};

/* A zeroed struct has no methods. */
struct methods {
	struct method *first;
	struct arena memory; /* for the methods and their strings */
};

/* Free all methods. */
void methods_release(struct methods *m);

/*
 * Return the method with this name, or NULL if none is offered. The result is valid until
 * methods_release or methods_replace.
 */
const struct method *methods_find(const struct methods *m, struct span name);

/*
 * Return a copy of the method in the arena, which survives methods_release. It is only for running
 * the command, and has no grants, conditions or webhooks.
 */
const struct method *method_copy(const struct method *m, struct arena *a);

/* Return the method's words, which are borrowed, followed by the encoded arguments of a call. */
char **method_argv(const struct method *m, struct span arguments, uint32_t count, struct arena *a);

/* Move the methods of fresh into m, after releasing those that m had. fresh is left empty. */
void methods_replace(struct methods *m, struct methods *fresh);

/* Return whether the method's program exists and is executable. */
bool method_has_program(const struct method *m);

/*
 * Return whether the caller is authorized to call the method. An administrator always is. A method
 * from the command line has no grants, and is open to every trusted caller.
 */
bool method_allows(const struct method *m, const struct caller *caller);

/* Return whether the caller may see, cancel and rerun all jobs of the method, which may be NULL. */
bool method_has_operator(const struct method *m, const struct caller *caller);

/* Return whether any method has a grant for a caller of this kind. */
bool methods_have_grant(const struct methods *m, enum caller_kind kind);

/* Return whether any method has a grant for this local user. */
bool methods_allow_user(const struct methods *m, uint32_t uid);

/* --- Building, for method_section. Each function returns 0, or sets err and a negative errno. */

/* Set the user of the command. The name is borrowed. A missing user causes only a warning. */
int method_set_user(struct method *m, const char *user, struct err *err);

/*
 * Authorize a caller; m->grants must have room. The text is borrowed. A missing user gets nothing,
 * and causes a warning.
 */
int method_add_grant(struct method *m, const char *who, bool is_operator, struct err *err);

/* Replace the first word with the path of the program, and check it (os/fs/trust.h). */
int method_resolve_program(struct method *m, struct arena *a, struct err *err);

/* Add a shallow copy of a method, whose strings must be in m->memory. */
int methods_add(struct methods *m, const struct method *method, struct err *err);

#endif
