/*
 * The text of a method is cut in place: its words are views of it.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "methods.h"

#include <dirent.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/call.h"

#include "base/banned.h"

/* Letters, digits and a few signs, so that a name is a file of the folder and nothing else. */
static bool name_is_good(struct span name)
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

static struct method *add(struct methods *m, char *text)
{
	struct method *method = mem_zalloc(1, sizeof(*method));

	method->text = text;
	method->name = text;
	if (m->first == NULL)
		m->last = &m->first;
	*m->last = method;
	m->last = &method->next;
	return method;
}

static int add_word(struct method *m, const char *word, struct err *err)
{
	if (m->count == METHOD_WORDS_MAX)
		return err_set(err, -EINVAL, "more than %d words", METHOD_WORDS_MAX);
	m->words[m->count++] = word;
	return 0;
}

/* It runs by setpriv(1), with the groups that the user has, and no way back. */
static int set_user(struct method *m, const char *user, struct err *err)
{
	const struct passwd *entry = getpwnam(user);
	int r;

	if (entry == NULL)
		return err_set(err, -EINVAL, "there is no user %s", user);
	(void)snprintf(m->user, sizeof(m->user), "--reuid=%u", entry->pw_uid);
	(void)snprintf(m->group, sizeof(m->group), "--regid=%u", entry->pw_gid);
	r = add_word(m, "setpriv", err);
	if (r == 0)
		r = add_word(m, m->user, err);
	if (r == 0)
		r = add_word(m, m->group, err);
	if (r == 0)
		r = add_word(m, "--init-groups", err);
	return r < 0 ? r : add_word(m, "--", err);
}

/* Parse the value of allow=: NAME, user:NAME, uid:N or cert:NAME. */
static int add_grant(struct method *m, const char *who, struct err *err)
{
	struct method_grant grant = { .kind = CALLER_USER };
	struct span s = span_str(who);
	uint64_t uid;

	if (m->grant_count == METHOD_ALLOWED_MAX)
		return err_set(err, -EINVAL, "more than %d times allow=", METHOD_ALLOWED_MAX);
	if (span_starts(s, SPAN_LITERAL("cert:")) && s.len > 5) {
		grant = (struct method_grant){ .kind = CALLER_CERTIFICATE, .name = who };
	} else if (span_starts(s, SPAN_LITERAL("uid:")) &&
		   num_parse(span_from(s, 4), 0, UINT32_MAX - 1, &uid) == 0) {
		grant.uid = (uint32_t)uid;
	} else {
		const char *name = span_starts(s, SPAN_LITERAL("user:")) ? who + 5 : who;
		const struct passwd *entry = getpwnam(name);

		if (entry == NULL)
			return err_set(err, -EINVAL,
				       "no local user %s (for a certificate, use allow=cert:NAME)",
				       name);
		grant.uid = entry->pw_uid;
	}
	m->grants[m->grant_count++] = grant;
	return 0;
}

static int set_attribute(struct method *m, char *text, struct err *err)
{
	struct span s = span_str(text);

	if (span_equal(s, SPAN_LITERAL("idem"))) {
		m->is_idempotent = true;
		return 0;
	}
	if (span_starts(s, SPAN_LITERAL("timeout="))) {
		if (num_parse_duration(span_from(s, 8), 1, (uint64_t)1 << 40, &m->timeout_ms) < 0)
			return err_set(err, -EINVAL, "%s: must be a time such as 10s", text);
		return 0;
	}
	if (span_starts(s, SPAN_LITERAL("user=")))
		return set_user(m, text + 5, err);
	if (!span_starts(s, SPAN_LITERAL("allow=")) || s.len == 6)
		return err_set(err, -EINVAL, "%s: must be idem, timeout=, user= or allow=", text);
	return add_grant(m, text + 6, err);
}

/* The "=" before the command: behind NAME and its attributes, of which all but idem have one. */
static char *find_command(char *text)
{
	char *at = text + strcspn(text, ",=");

	while (*at == ',') {
		const char *name = at + 1;

		at += 1 + strcspn(name, ",=");
		if (*at == '=' && strncmp(name, "idem=", 5) != 0)
			at += 1 + strcspn(at + 1, ",=");
	}
	return *at == '=' ? at : NULL;
}

/* Looks where execvp(3) does. */
static int check_program(const char *name, struct err *err)
{
	const char *path = strchr(name, '/') != NULL ? "" : getenv("PATH");
	struct span rest = span_str(path == NULL ? "/bin:/usr/bin" : path), dir;
	bool is_there = false;

	while (!is_there && span_cut(&rest, ':', &dir)) {
		char *file = path_join(dir, span_str(name));

		is_there = access(file, X_OK) == 0;
		mem_free(file);
	}
	return is_there ? 0 : err_set(err, -ENOENT, "there is no program %s", name);
}

static int read_method(struct methods *m, const char *text, struct err *err)
{
	struct method *method = add(m, mem_copy(text, strlen(text)));
	char *command = find_command(method->text), *save = NULL, *word;
	size_t before;
	int r = 0;

	if (command == NULL || command[1 + strspn(command + 1, " \t")] == '\0')
		return err_set(
			err, -EINVAL,
			"must be NAME=COMMAND, or NAME,ATTRIBUTE=COMMAND with idem, timeout=, "
			"user= or allow=");
	*command++ = '\0';
	word = strtok_r(method->text, ",", &save);
	if (word == NULL || !name_is_good(span_str(word)))
		return err_set(err, -EINVAL,
			       "a name has letters, digits, \".\", \"-\" and \"_\", and does not "
			       "begin with \".\" or \"rpc.\"");
	method->name = word;
	for (const struct method *other = m->first; other != method; other = other->next)
		if (strcmp(other->name, word) == 0)
			return err_set(err, -EINVAL, "there is another method of this name");
	while (r == 0 && (word = strtok_r(NULL, ",", &save)) != NULL)
		r = set_attribute(method, word, err);
	before = method->count;
	for (word = strtok_r(command, " \t", &save); r == 0 && word != NULL;
	     word = strtok_r(NULL, " \t", &save))
		r = add_word(method, word, err);
	if (r == 0 && before > 0)
		r = check_program(method->words[0], err); /* setpriv(1) */
	return r < 0 ? r : check_program(method->words[before], err);
}

int methods_open(struct methods *m, const struct opt_texts *texts, const char *dir, struct err *err)
{
	*m = (struct methods){ .dir = dir };
	if (dir != NULL && access(dir, R_OK | X_OK) < 0) {
		(void)err_set_errno(err, -errno);
		return err_wrap(err, -ENOENT, "--dir %s", dir);
	}
	for (size_t i = 0; i < texts->count; i++) {
		int r = read_method(m, texts->items[i], err);

		if (r < 0)
			return err_wrap(err, r, "--method %s", texts->items[i]);
	}
	return 0;
}

void methods_release(struct methods *m)
{
	while (m->first != NULL) {
		struct method *method = m->first;

		m->first = method->next;
		if (method->is_of_folder)
			mem_free((char *)(uintptr_t)method->words[0]);
		mem_free(method->text);
		mem_free(method);
	}
}

/* NULL where it is no executable. */
static const struct method *add_file(struct methods *m, struct span name)
{
	char *path = path_join(span_str(m->dir), name);
	struct method *method;

	if (access(path, X_OK) < 0 || m->count == METHODS_MAX) {
		mem_free(path);
		return NULL;
	}
	method = add(m, mem_copy(name.data, name.len));
	method->is_of_folder = true;
	method->words[method->count++] = path;
	m->count++;
	return method;
}

const struct method *methods_find(struct methods *m, struct span name)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (span_equal(span_str(method->name), name))
			return method_is_there(method) ? method : NULL;
	return m->dir != NULL && name_is_good(name) ? add_file(m, name) : NULL;
}

void methods_refresh(struct methods *m)
{
	DIR *stream = m->dir == NULL ? NULL : opendir(m->dir);
	const struct dirent *entry;

	if (stream == NULL)
		return;
	while ((entry = readdir(stream)) != NULL)
		if (entry->d_type != DT_DIR)
			(void)methods_find(m, span_str(entry->d_name)); /* adds it */
	(void)closedir(stream); /* it was only read */
}

bool method_is_there(const struct method *m)
{
	return !m->is_of_folder || access(m->words[0], X_OK) == 0;
}

bool methods_have_allowed(const struct methods *m, enum caller_kind kind)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		for (size_t i = 0; i < method->grant_count; i++)
			if (method->grants[i].kind == kind)
				return true;
	return false;
}

static bool is_granted(const struct method *m, const struct caller *caller)
{
	for (size_t i = 0; i < m->grant_count; i++) {
		const struct method_grant *grant = &m->grants[i];

		if (grant->kind == caller->kind &&
		    (grant->kind == CALLER_USER ? grant->uid == caller->uid
						: strcmp(grant->name, caller->name) == 0))
			return true;
	}
	return false;
}

bool methods_allow_user(const struct methods *m, uint32_t uid)
{
	const struct caller user = { .kind = CALLER_USER, .uid = uid };

	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (is_granted(method, &user))
			return true;
	return false;
}

bool method_allows(const struct method *m, const struct caller *caller)
{
	return caller->is_admin || (caller->is_trusted && m->grant_count == 0) ||
	       is_granted(m, caller);
}
