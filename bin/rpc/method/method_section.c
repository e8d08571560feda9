/*
 * Builds the methods of `rpc serve`, the commands that clients may call, from the [method] sections
 * of its configuration and from --method options.
 *
 * All values are copied into the arena of the list of methods, so that the methods can outlive the
 * parsed configuration.
 */
#include "bin/rpc/method/method_section.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "core/txn/command_words.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	CONCURRENCY_MAX = 10000,
	SETTINGS_BYTES = 64 << 10 /* half of what Linux allows for one variable */
};

struct values {
	const char *command, *user, *directory;
	struct opt_texts env, allow, operators, arguments, webhooks, matches, events;
	uint64_t timeout_ms, concurrency;
	int is_idempotent, skips_sync, webhook_reply, ignores_mismatch;
};

static const char *const webhook_replies[] = {
	[METHOD_REPLY_ACCEPTED] = "accepted", [METHOD_REPLY_OUTPUT] = "output", NULL
};

static const char *const sync_choices[] = { "yes", "no", NULL };

static const char *const mismatch_actions[] = { "error", "ignore", NULL };

static const struct opt method_keys[] = {
	OPT_TEXT("command", 0, values, command, "COMMAND", "the program and its first arguments"),
	OPT_TEXT("user", 0, values, user, "USER", "run the command as USER"),
	OPT_TEXT("directory", 0, values, directory, "DIR", "run the command in DIR",
		 .hint = OPT_HINT_DIR),
	OPT_TEXTS("env", 0, values, env, "NAME[=VALUE]", "set or pass an environment variable"),
	OPT_DURATION("timeout", 0, values, timeout_ms, "DURATION", 1, (uint64_t)1 << 40,
		     "limit on the run time"),
	OPT_NUMBER("concurrency", 0, values, concurrency, "N", 1, CONCURRENCY_MAX,
		   "limit on simultaneous runs"),
	OPT_FLAG("idempotent", 0, values, is_idempotent, "the command may safely run twice"),
	OPT_CHOICE("sync", 0, values, skips_sync, "yes|no", sync_choices,
		   "flush the file systems before storing a result"),
	OPT_TEXTS("allow", 0, values, allow, "CALLER", "authorize a caller",
		  .access = OPT_ACCESS_SETTING),
	OPT_TEXTS("operator", 0, values, operators, "CALLER", "let a caller manage all its jobs",
		  .access = OPT_ACCESS_SETTING),
	OPT_TEXTS("argument", 0, values, arguments, "CONDITION", "accept an argument"),
	OPT_TEXTS("webhook", 0, values, webhooks, "SCHEME FILE", "accept webhooks with a secret"),
	OPT_TEXTS("match", 0, values, matches, "CONDITION", "require a field in a webhook's body"),
	OPT_TEXTS("webhook-event", 0, values, events, "NAME", "accept only these webhook events"),
	OPT_CHOICE("webhook-mismatch", 0, values, ignores_mismatch, "ACTION", mismatch_actions,
		   "how to answer a webhook that does not match"),
	OPT_CHOICE("webhook-reply", 0, values, webhook_reply, "WHEN", webhook_replies,
		   "when to answer a webhook"),
	{ .name = NULL },
};

const struct config_section_type method_section = { .name = "method",
						    .options = method_keys,
						    .size = sizeof(struct values),
						    .secrets = "env webhook",
						    .has_strict_values = true };

static const char *copy(struct arena *a, const char *text)
{
	return arena_copy(a, span_str(text));
}

/* Prepend the place of a key to the message, and return r. */
static int fail_at(const struct config_section *s, const char *key, int r, struct err *err)
{
	(void)config_section_wrap(s, key, NULL, err);
	return r;
}

static int check_variable(struct span name, struct err *err)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_";

	if (name.len == 0 || strspn(name.data, allowed) != name.len)
		return err_set(err, -EINVAL,
			       "env must be NAME or NAME=VALUE, without spaces in NAME");
	return 0;
}

/* Read the env keys. NAME passes on a variable of the server, and NAME=VALUE sets one. */
static int read_environment(struct method *m, const struct opt_texts *env, struct arena *a,
			    struct err *err)
{
	struct buf settings = BUF_INIT(SETTINGS_BYTES), names = BUF_INIT(SETTINGS_BYTES);
	int r = 0;

	for (size_t i = 0; r == 0 && i < env->count; i++) {
		const char *text = env->items[i];
		size_t name_size = strcspn(text, "=");

		r = check_variable(span_of(text, name_size), err);
		if (r == 0 && text[name_size] == '\0')
			buf_addf(&names, "%s,", text);
		else if (r == 0)
			buf_addf(&settings, "%s\n", text);
	}
	if (r == 0 && (buf_error(&settings) < 0 || buf_error(&names) < 0))
		r = err_set(err, -EINVAL, "the values of env exceed %d bytes", SETTINGS_BYTES);
	if (r == 0 && settings.size > 0)
		m->settings = arena_copy(a, buf_span(&settings));
	m->variables = arena_copy(a, buf_span(&names));
	buf_release(&names);
	buf_release(&settings);
	return r;
}

static int read_conditions(struct conditions *out, const struct opt_texts *texts, struct arena *a,
			   struct err *err)
{
	struct condition *items = arena_zalloc(a, texts->count, sizeof(items[0]));

	for (size_t i = 0; i < texts->count; i++) {
		int r = condition_parse(&items[i], texts->items[i], a, err);

		if (r < 0)
			return err_wrap(err, r, "%.60s", texts->items[i]);
	}
	*out = (struct conditions){ .items = items, .count = texts->count };
	return 0;
}

static int read_grants(struct method *m, const struct opt_texts *allow, struct arena *a,
		       struct err *err)
{
	const bool is_operator = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < allow->count; i++)
		if (strcmp(allow->items[i], "any") == 0)
			m->allows_any = true;
		else
			r = method_add_grant(m, copy(a, allow->items[i]), is_operator, err);
	return r;
}

static int read_directory(struct method *m, const char *path, struct arena *a, struct err *err)
{
	struct stat file;
	int r = stat(path, &file) < 0 ? -errno : 0;

	if (r == 0 && !S_ISDIR(file.st_mode))
		r = -ENOTDIR;
	if (r < 0) {
		(void)err_set_errno(err, r);
		return err_wrap(err, -ENOENT, "cannot use the working directory %s", path);
	}
	m->directory = copy(a, path);
	return 0;
}

/* Read all keys except for command and those of webhooks. */
static int read_attributes(struct method *m, const struct config_section *s, struct arena *a,
			   struct err *err)
{
	const struct values *v = s->values;
	const bool is_operator = true;
	int r;

	m->timeout_ms = v->timeout_ms;
	m->concurrency = v->concurrency;
	m->is_idempotent = v->is_idempotent != 0;
	m->skips_sync = v->skips_sync != 0;
	if (v->user != NULL && method_set_user(m, copy(a, v->user), err) < 0)
		return fail_at(s, "user", -EINVAL, err);
	/* The directory and the program may have been deleted together with the user. */
	if (v->directory != NULL && !m->is_user_missing &&
	    read_directory(m, v->directory, a, err) < 0)
		return fail_at(s, "directory", -ENOENT, err);
	if (read_environment(m, &v->env, a, err) < 0)
		return fail_at(s, "env", -EINVAL, err);
	m->grants = arena_zalloc(a, v->allow.count + v->operators.count, sizeof(m->grants[0]));
	if (read_grants(m, &v->allow, a, err) < 0)
		return fail_at(s, "allow", -EINVAL, err);
	for (size_t i = 0; i < v->operators.count; i++)
		if (method_add_grant(m, copy(a, v->operators.items[i]), is_operator, err) < 0)
			return fail_at(s, "operator", -EINVAL, err);
	r = read_conditions(&m->arguments, &v->arguments, a, err);
	if (r == 0)
		r = conditions_check_order(m->arguments, err);
	return r < 0 ? fail_at(s, "argument", r, err) : 0;
}

static const char *const *copy_all(struct arena *a, const struct opt_texts *texts)
{
	const char **items = arena_zalloc(a, texts->count, sizeof(items[0]));

	for (size_t i = 0; i < texts->count; i++)
		items[i] = copy(a, texts->items[i]);
	return items;
}

/* Read the keys that configure webhooks. All of them require the key webhook. */
static int read_webhooks(struct method *m, const struct config_section *s, struct arena *a,
			 struct err *err)
{
	static const char *const dependent_keys[] = { "match", "webhook-event", "webhook-mismatch",
						      "webhook-reply", NULL };
	const struct values *v = s->values;
	int r = read_conditions(&m->matches, &v->matches, a, err);

	if (r < 0)
		return fail_at(s, "match", r, err);
	for (const char *const *key = dependent_keys; *key != NULL; key++)
		if (v->webhooks.count == 0 && config_section_has_key(s, *key))
			return config_section_error(
				s, *key, err, "%s applies only to webhooks, and requires webhook",
				*key);
	m->webhooks = copy_all(a, &v->webhooks);
	m->webhook_count = v->webhooks.count;
	m->events = copy_all(a, &v->events);
	m->event_count = v->events.count;
	m->ignores_mismatch = v->ignores_mismatch != 0;
	m->webhook_reply = (enum method_reply)v->webhook_reply;
	/* Two pushes in quick succession must not be deployed at the same time. */
	if (m->webhook_count > 0 && m->concurrency == 0)
		m->concurrency = 1;
	return 0;
}

static int read_command(struct method *m, const char *command, struct arena *a, struct err *err)
{
	struct command_words words;

	if (command == NULL)
		return err_set(err, -EINVAL, "command is required");
	if (command_words_split(command, a, &words, NULL) < 0 || words.count > METHOD_WORDS_MAX)
		return err_set(err, -EINVAL,
			       "the command must have 1 to %d words, with balanced quotes",
			       METHOD_WORDS_MAX);
	if (words.has_list_operator)
		return err_set_hinted(err, -EINVAL,
				      "&&, ||, ; and | need a shell, and no shell runs the command",
				      "put the commands in a script, or write sh -c 'A && B'");
	for (; m->count < words.count; m->count++)
		m->words[m->count] = words.items[m->count];
	return m->is_user_missing ? 0 : method_resolve_program(m, a, err);
}

static bool looks_like_shell_syntax(const char *word)
{
	/* A comment, an expansion or a control operator. */
	if (strchr("#$`|&;", word[0]) != NULL)
		return true;
	/* A redirection, such as ">file" or "2>&1". */
	return strspn(word + strspn(word, "012"), "<>") != 0;
}

/* Warn about the first word that the author probably expected a shell to interpret. */
static void warn_about_shell_syntax(const struct method *m, const char *command)
{
	if (strpbrk(command, "'\"\\") != NULL)
		return; /* the word may be quoted */
	for (size_t i = 1; i < m->count; i++) { /* word 0 is the program */
		const char *word = m->words[i];

		if (!looks_like_shell_syntax(word))
			continue;
		log_warning_hint(LOG_TEXT("method %s: %s is passed to %s as an argument, because "
					  "no shell runs the command",
					  m->name, word, m->words[0]),
				 "put the command in a script, or quote the word");
		return;
	}
}

/* Build the method of a [method] section, and add it to `all`. */
static int add_method(struct methods *all, const struct config_section *s, struct err *err)
{
	const struct values *v = s->values;
	struct method m = { .name = copy(&all->memory, s->name) };
	int r = read_attributes(&m, s, &all->memory, err);

	if (r == 0)
		r = read_webhooks(&m, s, &all->memory, err);
	if (r < 0)
		return r;
	r = read_command(&m, v->command, &all->memory, err);
	if (r < 0)
		return fail_at(s, "command", r, err);
	if (methods_add(all, &m, err) < 0)
		return fail_at(s, NULL, -EINVAL, err);
	warn_about_shell_syntax(&m, v->command);
	return 0;
}

int method_section_add_option(struct methods *all, const char *text, struct err *err)
{
	const char *equals = strchr(text, '=');
	struct method m = { .variables = "", .allows_trusted = true };
	int r;

	if (equals == NULL)
		return err_set(err, -EINVAL, "--method %s: must be NAME=COMMAND", text);
	m.name = arena_copy(&all->memory, span_of(text, (size_t)(equals - text)));
	r = read_command(&m, equals + 1, &all->memory, err);
	if (r == 0)
		r = methods_add(all, &m, err);
	if (r < 0)
		return err_wrap(err, r, "--method %s", text);
	warn_about_shell_syntax(&m, equals + 1);
	return 0;
}

int method_section_load(struct methods *m, const struct config_sections *sections, struct err *err)
{
	const struct config_section *s = NULL;
	int r = 0;

	while (r == 0 && (s = config_sections_next(sections, &method_section, s)) != NULL)
		r = s->is_pattern ? 0 : add_method(m, s, err);
	return r;
}
