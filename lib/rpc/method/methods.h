/*
 * The methods that a server offers: commands defined by --method, and the executables in the --dir
 * directory. A call's arguments are appended to the command's words; no shell interprets them.
 */
#ifndef RPC_METHOD_METHODS_H
#define RPC_METHOD_METHODS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/err.h"
#include "base/num.h"
#include "base/span.h"
#include "cli/opt.h"
#include "rpc/method/caller.h"

enum {
	METHOD_WORDS_MAX = 64,
	METHOD_ALLOWED_MAX = 16,
	METHOD_VARIABLES_BYTES = 512,
	METHODS_MAX = 10000 /* from the directory */
};

/* One allow= attribute. */
struct method_grant {
	enum caller_kind kind; /* CALLER_USER or CALLER_CERTIFICATE */
	uint32_t uid; /* of a user */
	const char *name; /* of a certificate, as in struct caller */
};

struct method {
	struct method *next;
	char *text; /* the option's text, split in place into strings */
	const char *user; /* NULL: the user of the server */
	char variables[METHOD_VARIABLES_BYTES]; /* the names in env=, each followed by a comma */
	bool is_from_directory;
	const char *name;
	const char *words[METHOD_WORDS_MAX + 1]; /* the command; NULL-terminated */
	size_t count;
	uint64_t arguments_max; /* maximum number of arguments that a call may add */
	bool is_idempotent; /* may run twice for one call */
	uint64_t timeout_ms; /* limit on the run time of the command; 0: none */
	struct method_grant grants[METHOD_ALLOWED_MAX];
	size_t grant_count; /* 0: open to every trusted caller; an admin is always allowed */
};

struct methods {
	struct method *first, **last;
	char *dir; /* NULL: none; the attributes follow its NUL */
	struct method dir_attributes; /* copied into each method of the directory */
	size_t count; /* methods found in the directory */
};

/*
 * Parse the --method options, "NAME[,ATTRIBUTE...]=COMMAND [ARG...]", and the --dir option,
 * "DIR[,ATTRIBUTE...]" or NULL. Return -EINVAL for a malformed option, and -ENOENT if a program or
 * the directory is missing. Warn about words that look like shell syntax. Call methods_release in
 * any case.
 */
int methods_open(struct methods *m, const struct opt_texts *texts, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* Free all methods. */
void methods_release(struct methods *m);

/*
 * Return the method with this name, or NULL if none is offered. A new file in the directory is
 * added to the list. The result is valid until methods_release or methods_replace.
 */
const struct method *methods_find(struct methods *m, struct span name);

/* Return a copy of the method in the arena, without its grants. It survives methods_release. */
const struct method *method_copy(const struct method *m, struct arena *a);

/* Move the methods of fresh into m, after releasing those that m had. fresh is left empty. */
void methods_replace(struct methods *m, struct methods *fresh);

/* Return whether the method's program exists and is executable. */
bool method_has_program(const struct method *m);

/* Return whether the caller is authorized to call the method. */
bool method_allows(const struct method *m, const struct caller *caller);

/* Return whether any method has an allow= attribute for a caller of this kind. */
bool methods_have_grant(const struct methods *m, enum caller_kind kind);

/* Return whether any method has an allow= attribute for this local user. */
bool methods_allow_user(const struct methods *m, uint32_t uid);

/*
 * Scan the directory for new methods. Those that have disappeared stay in the list at m->first, so
 * check each with methods_is_offered.
 */
void methods_refresh(struct methods *m);

/* Return whether the method may be offered now. A file in the directory may have changed. */
bool methods_is_offered(const struct methods *m, const struct method *method);

#endif
