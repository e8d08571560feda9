/*
 * Holds the methods that a server offers, and decides which callers may use each of them.
 *
 * The methods form a list in the order of their definition, and all of them live in one arena.
 */
#include "bin/rpc/method/methods.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/protocol/call.h"
#include "os/fs/trust.h"
#include "os/log.h"

#include "base/banned.h"

static bool is_valid_name(struct span name)
{
	if (name.len == 0 || name.len > CALL_METHOD_BYTES_MAX || name.data[0] == '.' ||
	    span_starts(name, SPAN_LITERAL("rpc.")))
		return false;
	for (size_t i = 0; i < name.len; i++) {
		char c = name.data[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') &&
		    c != '.' && c != '-' && c != '_')
			return false;
	}
	return true;
}

/*
 * Look up a user's ID. Return 1, 0 if there is no such user, or -EINVAL if the lookup has failed.
 *
 * Callers only warn about a missing user. An error would make every reload fail after an account
 * was deleted, including the reload that revokes the same person's key.
 */
static int find_user(const char *name, uint32_t *uid, struct err *err)
{
	const struct passwd *entry;

	errno = 0;
	entry = getpwnam(name);
	if (entry != NULL) {
		*uid = entry->pw_uid;
		return 1;
	}
	if (errno == 0 || errno == ENOENT || errno == ESRCH)
		return 0;
	(void)err_set_errno(err, -errno);
	return err_wrap(err, -EINVAL, "cannot look up the user %s", name);
}

int method_set_user(struct method *m, const char *user, struct err *err)
{
	int r = find_user(user, &m->uid, err);

	if (r < 0)
		return r;
	m->user = user;
	m->is_user_missing = r == 0;
	if (geteuid() != 0 && (m->is_user_missing || geteuid() != m->uid))
		return err_set(err, -EINVAL, "user = %s requires a server that runs as root", user);
	if (m->is_user_missing)
		log_warning("method %s: there is no local user %s, so its calls are refused",
			    m->name, user);
	return 0;
}

/*
 * Parse the value of allow or operator: cert:NAME, key:NAME, uid:N, user:NAME or a bare user NAME.
 */
int method_add_grant(struct method *m, const char *who, bool is_operator, struct err *err)
{
	struct method_grant grant = { .kind = CALLER_USER };
	struct span text = span_str(who);
	uint64_t uid;

	if (span_starts(text, SPAN_LITERAL("cert:")) && text.len > strlen("cert:")) {
		grant = (struct method_grant){ .kind = CALLER_CERTIFICATE, .name = who };
	} else if (span_starts(text, SPAN_LITERAL("key:")) && text.len > strlen("key:")) {
		grant = (struct method_grant){ .kind = CALLER_KEY, .name = who };
	} else if (span_starts(text, SPAN_LITERAL("uid:")) &&
		   num_parse(span_from(text, strlen("uid:")), 0, UINT32_MAX - 1, &uid) == 0) {
		grant.uid = (uint32_t)uid;
	} else {
		const char *name =
			span_starts(text, SPAN_LITERAL("user:")) ? who + strlen("user:") : who;
		int r;

		if (name[0] == '\0' || strchr(name, ':') != NULL)
			return err_set_hinted(err, -EINVAL, ERR_TEXT("invalid caller %s", who),
					      "use key:NAME, cert:NAME, user:NAME or uid:N");
		r = find_user(name, &grant.uid, err);
		if (r == 0)
			log_warning_hint(
				LOG_TEXT("method %s: there is no local user %s, so the name "
					 "grants nothing",
					 m->name, name),
				"remove it; for a remote caller, use key:NAME or cert:NAME");
		if (r <= 0)
			return r; /* add no grant; an unknown user is not an error */
	}
	grant.is_operator = is_operator;
	m->grants[m->grant_count++] = grant;
	return 0;
}

bool method_has_program(const struct method *m)
{
	char *path = trust_find_program(m->words[0]);
	bool is_there = path != NULL;

	mem_free(path);
	return is_there;
}

int method_resolve_program(struct method *m, struct arena *a, struct err *err)
{
	char *path = trust_find_program(m->words[0]);
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES);
	int r;

	if (path == NULL)
		return err_set(err, -ENOENT, "cannot find the program %s", m->words[0]);
	/* An empty entry in PATH yields a bare name, which would be searched for again. */
	buf_addf(&text, "%s%s", strchr(path, '/') == NULL ? "./" : "", path);
	m->words[0] = arena_copy(a, buf_span(&text));
	buf_release(&text);
	mem_free(path);
	r = trust_check_program_path(m->words[0], m->uid, err);
	return r < 0 ? err_wrap(err, r, "cannot trust the command") : 0;
}

int methods_add(struct methods *m, const struct method *method, struct err *err)
{
	struct method **end = &m->first;

	if (!is_valid_name(span_str(method->name)))
		return err_set(err, -EINVAL,
			       "a name may contain only letters, digits, \".\", \"-\" and "
			       "\"_\", and must not begin with \".\" or \"rpc.\"");
	for (; *end != NULL; end = &(*end)->next)
		if (strcmp((*end)->name, method->name) == 0)
			return err_set(err, -EINVAL, "duplicate method name");
	*end = arena_alloc(&m->memory, 1, sizeof(**end));
	**end = *method;
	return 0;
}

void methods_release(struct methods *m)
{
	m->first = NULL;
	arena_release(&m->memory);
}

const struct method *method_copy(const struct method *m, struct arena *a)
{
	struct method *copy = arena_alloc(a, 1, sizeof(*copy));

	*copy = *m;
	copy->next = NULL;
	copy->grant_count = copy->webhook_count = copy->event_count = 0;
	copy->grants = NULL;
	copy->webhooks = copy->events = NULL;
	copy->variables = arena_copy(a, span_str(m->variables));
	copy->arguments = copy->matches = (struct conditions){ .count = 0 };
	copy->name = arena_copy(a, span_str(m->name));
	if (m->user != NULL)
		copy->user = arena_copy(a, span_str(m->user));
	if (m->settings != NULL)
		copy->settings = arena_copy(a, span_str(m->settings));
	if (m->directory != NULL)
		copy->directory = arena_copy(a, span_str(m->directory));
	for (size_t i = 0; i < m->count; i++)
		copy->words[i] = arena_copy(a, span_str(m->words[i]));
	return copy;
}

char **method_argv(const struct method *m, struct span arguments, uint32_t count, struct arena *a)
{
	char **argv = arena_zalloc(a, m->count + count + 1, sizeof(argv[0]));

	memcpy(argv, m->words, m->count * sizeof(argv[0]));
	for (uint32_t i = 0; i < count; i++)
		argv[m->count + i] = arena_copy(a, call_argument(&arguments));
	return argv;
}

void methods_replace(struct methods *m, struct methods *fresh)
{
	methods_release(m);
	*m = *fresh;
	*fresh = (struct methods){ .first = NULL };
}

const struct method *methods_find(const struct methods *m, struct span name)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (span_equal(span_str(method->name), name))
			return method;
	return NULL;
}

bool methods_have_grant(const struct methods *m, enum caller_kind kind)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		for (size_t i = 0; i < method->grant_count; i++)
			if (method->grants[i].kind == kind)
				return true;
	return false;
}

static bool is_granted(const struct method *m, const struct caller *caller, bool as_operator)
{
	for (size_t i = 0; i < m->grant_count; i++) {
		const struct method_grant *grant = &m->grants[i];

		if (grant->kind != caller->kind || grant->is_operator != as_operator)
			continue;
		if (grant->kind == CALLER_USER && grant->uid == caller->uid)
			return true;
		if (grant->kind != CALLER_USER && strcmp(grant->name, caller->name) == 0)
			return true;
	}
	return false;
}

bool methods_allow_user(const struct methods *m, uint32_t uid)
{
	const struct caller user = { .kind = CALLER_USER, .uid = uid };

	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (is_granted(method, &user, false) || is_granted(method, &user, true))
			return true;
	return false;
}

bool method_has_operator(const struct method *m, const struct caller *caller)
{
	return caller->is_admin || (m != NULL && is_granted(m, caller, true));
}

bool method_allows(const struct method *m, const struct caller *caller)
{
	/* allow = any covers TCP clients, even on this host, but not users of the Unix socket. */
	bool is_remote = caller->kind == CALLER_KEY || caller->kind == CALLER_CERTIFICATE ||
			 caller->kind == CALLER_ANONYMOUS;

	if (caller->kind == CALLER_WEBHOOK)
		return m->webhook_count > 0; /* its route has selected the method */
	if (caller->is_admin || is_granted(m, caller, false))
		return true; /* an administrator, or a caller that `allow` names */
	/* An operator of the method may rerun its jobs, even without permission to call it. */
	if (caller->is_rerun && method_has_operator(m, caller))
		return true;
	if (m->allows_any && is_remote)
		return true;
	return m->allows_trusted && caller->is_trusted;
}
