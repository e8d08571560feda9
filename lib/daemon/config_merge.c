/*
 * Merges the "key = value" assignments in a daemon's configuration files with the options on its
 * command line.
 *
 * This takes two steps. First, each assignment is validated as it is read, by storing it in a
 * scratch copy of the daemon's config struct. An invalid value is thus an error even if a later
 * line or the command line overrides it. Then the assignments that were not overridden are applied
 * to the settings from the command line.
 */
#include "daemon/config_merge.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"
#include "cli/opt_help.h"
#include "cli/opt_parse.h"
#include "cli/opt_value.h"
#include "os/fs/trust.h"

#include "base/banned.h"

enum {
	QUOTED_BYTES = 100 /* of a key or value in a message, which leaves room for the reason */
};

/* Where an assignment stands. A further kind of section needs a case in enter_section. */
enum scope {
	SCOPE_TOP, /* before the first section */
	SCOPE_VERB, /* in the section of the running verb */
	SCOPE_SIBLING, /* in the section of another verb */
	SCOPE_NAMED /* in a section such as [job backup] */
};

/* The place of one value in the files. */
struct config_origin {
	struct config_origin *next;
	const struct opt *option;
	const char *text, *path;
	size_t line;
};

/* What the files have assigned to one option so far. */
struct assignment {
	struct config_origin *origins; /* the values in effect, the last one first */
	size_t earlier_line[SCOPE_SIBLING]; /* by scope, in the current file; 0: none */
};

struct merger {
	const struct config_merge_input *input;
	struct config_merge *result;
	struct assignment *assignments; /* by index in the option table */
	void *scratch;
	const char *path; /* of the current file */
	mode_t mode; /* likewise */
	enum scope scope;
	const struct opt_verb *section_verb;
};

static struct assignment *assignment_of(const struct merger *m, const struct opt *o)
{
	return &m->assignments[o - m->input->verb->options];
}

static const struct opt_verb *sibling_at(const struct merger *m, size_t index)
{
	return m->input->siblings == NULL ? NULL : m->input->siblings[index];
}

/*
 * Handle a section header, which is either [VERB], for the running verb or a sibling that shares
 * the file, or a named section such as [job backup].
 */
static int enter_section(struct merger *m, const struct ini_entry *entry, struct err *err)
{
	const char *name = entry->section;
	const struct opt_verb *verb = m->input->verb;

	/* Find the verb with this name, trying the running one first. NULL means none. */
	for (size_t i = 0; verb != NULL && strcmp(verb->name, name) != 0; i++)
		verb = sibling_at(m, i);
	if (verb == NULL && m->input->section_types != NULL) {
		m->scope = SCOPE_NAMED;
		return config_sections_add(m->result->sections, m->path, entry, err);
	}
	if (verb == NULL)
		return err_set(err, -EINVAL, "unknown section [%s]", name);
	m->section_verb = verb;
	m->scope = verb == m->input->verb ? SCOPE_VERB : SCOPE_SIBLING;
	return 0;
}

/* Return the option that a key names, or NULL. At the top level it may be that of a sibling. */
static const struct opt *find_option(const struct merger *m, const char *key, bool *is_ours_out)
{
	const struct opt *o = opt_find(m->section_verb, span_str(key));

	*is_ours_out = o != NULL && m->scope != SCOPE_SIBLING;
	for (size_t i = 0; o == NULL && m->scope == SCOPE_TOP && sibling_at(m, i) != NULL; i++)
		o = opt_find(sibling_at(m, i), span_str(key));
	return o;
}

static int refuse_key(const struct merger *m, const char *key, struct err *err)
{
	struct span name = span_str(key + strspn(key, "-"));
	const char *near = opt_nearest(m->section_verb, name);

	for (size_t i = 0; near == NULL && m->scope == SCOPE_TOP && sibling_at(m, i) != NULL; i++)
		near = opt_nearest(sibling_at(m, i), name);
	return err_set(err, -EINVAL, "unknown key %.*s%s%s", QUOTED_BYTES, key,
		       near == NULL ? "" : ": did you mean ", near == NULL ? "" : near);
}

static bool is_no(const char *text)
{
	return strcmp(text, "no") == 0 || strcmp(text, "false") == 0;
}

static int check_value(const struct merger *m, const struct opt *o, const char *text,
		       struct err *err)
{
	if (o->kind != OPT_KIND_FLAG)
		return opt_store(o, m->scratch, text, &m->result->memory, err);
	if (strcmp(text, "yes") == 0 || strcmp(text, "true") == 0)
		return 0;
	return err_set(err, -EINVAL, "must be yes or no");
}

/*
 * Validate one "key = value" line and record it for the option. The value replaces those of earlier
 * files, except that a list accumulates. An empty value restores the default.
 */
static int assign(struct merger *m, const struct opt *option, const struct ini_entry *entry,
		  struct err *err)
{
	struct assignment *assigned = assignment_of(m, option);
	struct config_origin *origin;
	const char *text;

	/* Only a list (OPT_KIND_TEXTS) may be set twice in the same scope of one file. */
	if (option->kind != OPT_KIND_TEXTS && assigned->earlier_line[m->scope] != 0)
		return err_set(err, -EINVAL, "%s is already set on line %zu", option->name,
			       assigned->earlier_line[m->scope]);
	assigned->earlier_line[m->scope] = entry->line;
	/* Forget the earlier values and their origins, unless this line adds to a list. */
	if (option->kind != OPT_KIND_TEXTS || entry->value[0] == '\0')
		assigned->origins = NULL;
	if (option->kind == OPT_KIND_TEXTS && assigned->origins == NULL)
		memset((char *)m->scratch + option->offset, 0, option->size);
	if (entry->value[0] == '\0')
		return 0;
	if (option->kind == OPT_KIND_FLAG && is_no(entry->value))
		return 0; /* like an empty value, "no" leaves a flag unset */
	text = arena_copy(&m->result->memory, span_str(entry->value));
	if (check_value(m, option, text, err) < 0)
		return err_wrap(err, -EINVAL, "%s = %.*s", option->name, QUOTED_BYTES,
				redact_address(span_str(text)).text);
	/* Remember the file and the line, for later error messages. */
	origin = arena_alloc(&m->result->memory, 1, sizeof(*origin));
	*origin = (struct config_origin){ .next = assigned->origins,
					  .option = option,
					  .text = text,
					  .path = m->path,
					  .line = entry->line };
	assigned->origins = origin;
	return 0;
}

static int assign_in_named_section(const struct merger *m, const struct ini_entry *entry,
				   struct err *err)
{
	int r = config_sections_add(m->result->sections, m->path, entry, err);

	if (r == -ENOENT && opt_find(m->input->verb, span_str(entry->key)) != NULL)
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("%s is not a key of [%s]", entry->key, entry->section),
			"move it above the first section");
	return r < 0 ? -EINVAL : 0;
}

/* Handle one section header or "key = value" line of a configuration file. */
static int on_entry(void *arg, const struct ini_entry *entry, struct err *err)
{
	struct merger *m = arg;
	const struct opt *option;
	bool is_ours; /* the key is for the running verb, not for one that shares the file */

	if (entry->key == NULL)
		return enter_section(m, entry, err);
	/* A file with a password in a store's URL must be protected like a secret. */
	if (strcmp(entry->key, "store") == 0 && redact_has_password(entry->value) &&
	    trust_check_secret(m->mode, m->path, err) < 0)
		return -EPERM;
	if (m->scope == SCOPE_NAMED)
		return assign_in_named_section(m, entry, err);
	option = find_option(m, entry->key, &is_ours);
	if (option == NULL)
		return refuse_key(m, entry->key, err);
	if (!opt_is_key(option))
		return err_set(err, -EINVAL, "%s can only be specified on the command line",
			       option->name);
	if (config_sections_check_value(m->result->sections, option, entry, err) < 0)
		return -EINVAL;
	return is_ours ? assign(m, option, entry, err) : 0;
}

static int read_source(struct merger *m, const struct ini_source *source, struct err *err)
{
	m->path = arena_copy(&m->result->memory, span_str(source->path));
	m->mode = source->mode;
	m->scope = SCOPE_TOP;
	m->section_verb = m->input->verb;
	for (const struct opt *o = m->input->verb->options; o->name != NULL; o++) {
		struct assignment *a = assignment_of(m, o);

		memset(a->earlier_line, 0, sizeof(a->earlier_line));
	}
	return ini_syntax_parse(source, on_entry, m, err);
}

/* Return whether the command line specifies o, an alias of o, or an option that excludes it. */
static bool is_overridden(const struct config_merge_input *input, const struct opt *o)
{
	for (const struct opt *other = input->verb->options; other->name != NULL; other++)
		if (opt_set_has(&input->given, input->verb, other) &&
		    (other->offset == o->offset || opt_conflicts(o, other) ||
		     opt_conflicts(other, o)))
			return true;
	return false;
}

static int check_conflicts(const struct merger *m, const struct opt *o, struct err *err)
{
	const struct config_origin *a = assignment_of(m, o)->origins;

	for (const struct opt *other = m->input->verb->options; other->name != NULL; other++) {
		const struct config_origin *b = assignment_of(m, other)->origins;

		if (b != NULL && opt_conflicts(o, other))
			return err_set(err, -EINVAL, "%s:%zu: %s cannot be used with %s (%s:%zu)",
				       a->path, a->line, o->name, other->name, b->path, b->line);
	}
	return 0;
}

/*
 * Apply the values that the files have assigned to option o, unless the command line overrides
 * them.
 */
static int store_option(const struct merger *m, const struct opt *o, struct err *err)
{
	const struct assignment *assigned = assignment_of(m, o);
	struct config_origin *last_origin = assigned->origins;
	int r = check_conflicts(m, o, err);

	if (r < 0)
		return r;
	if (is_overridden(m->input, o)) {
		opt_set_add(&m->result->overridden, m->input->verb, o);
		return 0;
	}
	if (o->kind == OPT_KIND_TEXTS) /* the list was collected in the scratch copy */
		opt_copy(o, m->result->values, m->scratch);
	else if (opt_store(o, m->result->values, last_origin->text, &m->result->memory, err) < 0)
		return err_wrap(err, -EINVAL, "%s:%zu: %s", last_origin->path, last_origin->line,
				o->name);
	opt_set_add(&m->result->from_file, m->input->verb, o);
	/* Put this option's list of origins (file and line) in front of the result's list. */
	while (last_origin->next != NULL)
		last_origin = last_origin->next;
	last_origin->next = m->result->origins;
	m->result->origins = assigned->origins;
	return 0;
}

int config_merge_run(struct config_merge *merge, const struct config_merge_input *input,
		     struct err *err)
{
	const struct opt *options = input->verb->options;
	struct merger m = { .input = input, .result = merge };
	size_t option_count = 0;
	int r = 0;

	while (options[option_count].name != NULL)
		option_count++;
	*merge = (struct config_merge){ .memory = ARENA_INIT };
	merge->values = arena_alloc(&merge->memory, 1, input->size);
	memcpy(merge->values, input->verb->config, input->size);
	merge->sections = config_sections_new(input->section_types);
	m.scratch = mem_zalloc(1, input->size);
	m.assignments = mem_zalloc(option_count, sizeof(m.assignments[0]));
	/* First collect the assignments of all files, and then apply each option that has any. */
	for (size_t i = 0; i < input->source_count && r == 0; i++)
		r = read_source(&m, &input->sources[i], err);
	for (size_t i = 0; i < option_count && r == 0; i++)
		if (m.assignments[i].origins != NULL)
			r = store_option(&m, &options[i], err);
	if (r == 0)
		r = config_sections_finish(merge->sections, err);
	mem_free(m.assignments);
	mem_free(m.scratch);
	return r;
}

/* If text starts with word, followed by a space, a colon or its end, return the rest; else NULL. */
static const char *skip_word(const char *text, const char *word)
{
	size_t size = strlen(word);

	if (strncmp(text, word, size) != 0)
		return NULL;
	return text[size] == ' ' || text[size] == ':' || text[size] == '\0' ? text + size : NULL;
}

/* Return whether the message starts with the option and, for a list, with this item of it. */
static bool names_option(const char *message, const struct config_origin *origin)
{
	const char *rest = strncmp(message, "--", 2) == 0
				   ? skip_word(message + 2, origin->option->name)
				   : NULL;

	if (rest == NULL || origin->option->kind != OPT_KIND_TEXTS)
		return rest != NULL;
	return skip_word(rest + strspn(rest, ": "), origin->text) != NULL;
}

static bool names_path(const char *message, const struct config_origin *origin)
{
	const char *at = strstr(message, origin->text);

	return origin->option->hint != OPT_HINT_NONE && origin->text[0] == '/' && at != NULL &&
	       (at == message || at[-1] == ' ') && skip_word(at, origin->text) != NULL;
}

void config_merge_locate(const struct config_merge *merge, struct err *err)
{
	bool has_option = strncmp(err->text, "--", 2) == 0;
	const struct config_origin *best = NULL;

	/* One item of a list may be a prefix of another, so the longest match wins. */
	for (const struct config_origin *o = merge->origins; o != NULL; o = o->next) {
		bool is_named = has_option ? names_option(err->text, o) : names_path(err->text, o);

		if (is_named && (best == NULL || strlen(o->text) > strlen(best->text)))
			best = o;
	}
	if (best != NULL)
		(void)err_wrap(err, 0, "%s:%zu", best->path, best->line);
}

void config_merge_release(struct config_merge *merge)
{
	arena_release(&merge->memory);
	config_sections_free(merge->sections);
	merge->sections = NULL;
	merge->values = NULL;
	merge->origins = NULL;
}
