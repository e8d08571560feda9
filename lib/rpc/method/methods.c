/*
 * The list holds the commands first. A file in a method directory is appended when it is found.
 */
#include "rpc/method/methods.h"

#include <dirent.h>
#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/protocol/call.h"
#include "os/log.h"
#include "os/trust.h"

#include "base/banned.h"

/* Restrict names to letters, digits, ".", "-" and "_", so that none can escape the directory. */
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

static struct method *add_method(struct methods *m, char *text, const struct method *attributes)
{
	struct method *method = mem_alloc(sizeof(*method));

	*method = *attributes;
	method->text = text;
	method->name = text;
	if (m->first == NULL)
		m->last = &m->first;
	*m->last = method;
	m->last = &method->next;
	return method;
}

int method_set_user(struct method *m, const char *user, struct err *err)
{
	const struct passwd *entry = getpwnam(user);

	if (entry == NULL)
		return err_set(err, -EINVAL, "no such user: %s", user);
	if (geteuid() != 0 && geteuid() != entry->pw_uid)
		return err_set(err, -EINVAL, "user = %s requires a server that runs as root", user);
	m->user = user;
	m->uid = entry->pw_uid;
	return 0;
}

int method_add_variable(struct method *m, const char *name, struct err *err)
{
	size_t used = strlen(m->variables), room = sizeof(m->variables) - used;

	if ((size_t)snprintf(m->variables + used, room, "%s,", name) >= room)
		return err_set(err, -EINVAL, "too many env keys");
	return 0;
}

/* Parse the value of allow: NAME, user:NAME, uid:N or cert:NAME. */
int method_add_grant(struct method *m, const char *who, struct err *err)
{
	struct method_grant grant = { .kind = CALLER_USER };
	struct span s = span_str(who);
	uint64_t uid;

	if (m->grant_count == METHOD_ALLOWED_MAX)
		return err_set(err, -EINVAL, "more than %d allow keys", METHOD_ALLOWED_MAX);
	if (span_starts(s, SPAN_LITERAL("cert:")) && s.len > 5) {
		grant = (struct method_grant){ .kind = CALLER_CERTIFICATE, .name = who };
	} else if (span_starts(s, SPAN_LITERAL("key:")) && s.len > 4) {
		grant = (struct method_grant){ .kind = CALLER_KEY, .name = who };
	} else if (span_starts(s, SPAN_LITERAL("uid:")) &&
		   num_parse(span_from(s, 4), 0, UINT32_MAX - 1, &uid) == 0) {
		grant.uid = (uint32_t)uid;
	} else {
		const char *name = span_starts(s, SPAN_LITERAL("user:")) ? who + 5 : who;
		const struct passwd *entry = getpwnam(name);

		if (entry == NULL)
			return err_set(
				err, -EINVAL,
				"no local user %s (for a remote caller, use key:NAME or cert:NAME)",
				name);
		grant.uid = entry->pw_uid;
	}
	m->grants[m->grant_count++] = grant;
	return 0;
}

static bool find_program(const char *name, struct stat *out)
{
	char *path = trust_find_program(name);
	bool is_there = path != NULL && stat(path, out) == 0;

	mem_free(path);
	return is_there;
}

bool method_has_program(const struct method *m)
{
	struct stat file;

	return find_program(m->words[0], &file);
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

static int check_name(const struct methods *m, const char *name, struct err *err)
{
	if (!is_valid_name(span_str(name)))
		return err_set(err, -EINVAL,
			       "a name may contain only letters, digits, \".\", \"-\" and "
			       "\"_\", and must not begin with \".\" or \"rpc.\"");
	for (const struct method *other = m->first; other != NULL; other = other->next)
		if (strcmp(other->name, name) == 0)
			return err_set(err, -EINVAL, "duplicate method name");
	return 0;
}

int methods_add(struct methods *m, const struct method *method, struct err *err)
{
	int r = check_name(m, method->name, err);

	if (r == 0)
		(void)add_method(m, mem_copy(method->name, strlen(method->name)), method);
	return r;
}

/*
 * Editors and package managers name their backups in too many ways to list. So the name of a file
 * may contain a dot only before the extension of a script language.
 */
static bool is_valid_file_name(struct span name)
{
	static const char *const extensions[] = { "",    ".sh", ".bash", ".py",
						  ".pl", ".rb", ".js",   ".php" };
	struct span extension = span_from(name, span_find(name, '.'));

	for (size_t i = 0; i < sizeof(extensions) / sizeof(extensions[0]); i++)
		if (span_equal(extension, span_str(extensions[i])))
			return is_valid_name(name);
	return false;
}

static void warn_about_files(const struct method_source *source, DIR *stream)
{
	const struct dirent *entry;
	struct stat file;
	struct err err;

	while ((entry = readdir(stream)) != NULL) {
		char *path = path_join(span_str(source->path), span_str(entry->d_name));
		bool is_program = find_program(path, &file);

		if (is_program && !is_valid_file_name(span_str(entry->d_name)))
			log_warning("not offering %s because of its name; see rpc.conf(5)", path);
		else if (is_program &&
			 trust_check_program_path(path, source->attributes.uid, &err) < 0)
			log_warning("calls of %s will be refused: %s", path, err.text);
		mem_free(path);
	}
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

int methods_add_directory(struct methods *m, const char *path, const struct method *attributes,
			  struct err *err)
{
	struct method_source **end = &m->sources;
	struct stat file, other;
	DIR *stream;

	if (stat(path, &file) < 0 || access(path, X_OK) < 0) {
		(void)err_set_errno(err, -errno);
		return -ENOENT;
	}
	for (; *end != NULL; end = &(*end)->next)
		if (stat((*end)->path, &other) == 0 && is_same_file(&file, &other))
			return err_set(err, -EINVAL, "the directory is already offered");
	if (trust_check_program_path(path, attributes->uid, err) < 0)
		return -EACCES;
	stream = opendir(path);
	if (stream == NULL) {
		(void)err_set_errno(err, -errno);
		return -ENOENT;
	}
	*end = arena_alloc(&m->memory, 1, sizeof(**end));
	**end = (struct method_source){ .path = arena_copy(&m->memory, span_str(path)),
					.attributes = *attributes };
	warn_about_files(*end, stream);
	(void)closedir(stream); /* it was only read */
	return 0;
}

void methods_release(struct methods *m)
{
	while (m->first != NULL) {
		struct method *method = m->first;

		m->first = method->next;
		if (method->source != NULL)
			mem_free((char *)(uintptr_t)method->words[0]);
		mem_free(method->text);
		mem_free(method);
	}
	arena_release(&m->memory);
}

const struct method *method_copy(const struct method *m, struct arena *a)
{
	struct method *copy = arena_alloc(a, 1, sizeof(*copy));

	*copy = *m;
	copy->next = NULL;
	copy->text = NULL;
	copy->source = NULL;
	copy->grant_count = copy->webhook_count = copy->event_count = 0;
	copy->webhooks = copy->events = NULL;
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

void methods_replace(struct methods *m, struct methods *fresh)
{
	methods_release(m);
	*m = *fresh;
	*fresh = (struct methods){ .first = NULL };
}

/* Return whether any word of the command names the file, as the program or as its script. */
static bool uses_file(const struct method *m, const struct stat *file)
{
	struct stat other;

	for (size_t i = 0; i < m->count; i++)
		if ((stat(m->words[i], &other) == 0 && is_same_file(&other, file)) ||
		    (find_program(m->words[i], &other) && is_same_file(&other, file)))
			return true;
	return false;
}

/* A file that a command uses is not offered, because that would bypass the method's rules. */
static bool is_offered(const struct methods *m, const char *path)
{
	struct stat file;

	if (!find_program(path, &file))
		return false;
	for (const struct method *method = m->first; method != NULL && method->source == NULL;
	     method = method->next)
		if (uses_file(method, &file))
			return false;
	return true;
}

/* Return the first directory that offers a file with this name, or NULL. */
static const struct method_source *find_source(const struct methods *m, struct span name)
{
	for (const struct method_source *source = m->sources; source != NULL;
	     source = source->next) {
		char *path = path_join(span_str(source->path), name);
		bool is_there = is_offered(m, path);

		mem_free(path);
		if (is_there)
			return source;
	}
	return NULL;
}

/* Return the listed method with this name from source. A NULL source stands for the commands. */
static const struct method *find_listed(const struct methods *m, const struct method_source *source,
					struct span name)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (method->source == source && span_equal(span_str(method->name), name))
			return method;
	return NULL;
}

static const struct method *add_file(struct methods *m, const struct method_source *source,
				     struct span name)
{
	struct method *method;

	if (m->count == METHODS_MAX)
		return NULL;
	method = add_method(m, mem_copy(name.data, name.len), &source->attributes);
	method->source = source;
	method->words[method->count++] = path_join(span_str(source->path), name);
	m->count++;
	return method;
}

const struct method *methods_find(struct methods *m, struct span name)
{
	const struct method *method = find_listed(m, NULL, name);
	const struct method_source *source;

	if (method != NULL || !is_valid_file_name(name))
		return method;
	source = find_source(m, name);
	if (source == NULL)
		return NULL;
	method = find_listed(m, source, name);
	return method != NULL ? method : add_file(m, source, name);
}

static void scan_directory(struct methods *m, const char *path)
{
	DIR *stream = opendir(path);
	const struct dirent *entry;

	if (stream == NULL)
		return;
	while ((entry = readdir(stream)) != NULL)
		if (entry->d_type != DT_DIR)
			/* Adds the method if it is new. */
			(void)methods_find(m, span_str(entry->d_name));
	(void)closedir(stream); /* it was only read */
}

void methods_refresh(struct methods *m)
{
	for (const struct method_source *source = m->sources; source != NULL; source = source->next)
		scan_directory(m, source->path);
}

bool methods_is_offered(const struct methods *m, const struct method *method)
{
	return method->source == NULL || find_source(m, span_str(method->name)) == method->source;
}

static bool has_grant(const struct method *m, enum caller_kind kind)
{
	for (size_t i = 0; i < m->grant_count; i++)
		if (m->grants[i].kind == kind)
			return true;
	return false;
}

bool methods_have_grant(const struct methods *m, enum caller_kind kind)
{
	for (const struct method *method = m->first; method != NULL; method = method->next)
		if (has_grant(method, kind))
			return true;
	for (const struct method_source *source = m->sources; source != NULL; source = source->next)
		if (has_grant(&source->attributes, kind))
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
	for (const struct method_source *source = m->sources; source != NULL; source = source->next)
		if (is_granted(&source->attributes, &user))
			return true;
	return false;
}

bool method_allows(const struct method *m, const struct caller *caller)
{
	/* "any" does not open the Unix socket to every local user. */
	bool is_remote = caller->kind == CALLER_KEY || caller->kind == CALLER_CERTIFICATE ||
			 caller->kind == CALLER_ANONYMOUS;

	if (caller->kind == CALLER_WEBHOOK)
		return m->webhook_count > 0; /* its route has selected the method */
	if (caller->is_admin || is_granted(m, caller))
		return true;
	if (m->is_from_section)
		return m->allows_any && is_remote;
	return caller->is_trusted;
}
