/*
 * Finds the manifest entries for the files that the user names in `ckcheck check --manifest`.
 *
 * Each file is indexed under three names: its path relative to the manifest's directory, its path
 * as typed, and its last path component. As the manifest is read, the entries that match an indexed
 * name are collected.
 */
#include "bin/ckcheck/check/file_lookup.h"

#include <stdlib.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "collections/map.h"
#include "net/http/download.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/scan/name_fold.h"
#include "bin/ckcheck/scan/unicode_names.h"

#include "base/banned.h"

enum rule {
	RULE_RELATIVE,
	RULE_TYPED,
	RULE_LAST_COMPONENT,
	RULE_FOLDED, /* the last component, in any spelling of name_fold.h */
	RULE_COUNT
};

struct match_line {
	struct manifest_entry entry;
	uint64_t number;
};

/* The entries that one rule finds for one file. */
struct match {
	const struct match *shared; /* holds the results: the first match with this key; or NULL */
	char *name; /* as listed; NULL if nothing was found */
	bool is_ambiguous;
	struct match_line *lines;
	size_t count, cap;
};

struct file_lookup {
	char *manifest; /* its name in messages */
	struct opt_operands files;
	struct map keys[RULE_COUNT]; /* key -> index into matches */
	struct match *matches; /* RULE_COUNT for each file */
	bool is_bagit;
	bool has_unicode; /* the last component of a file is not ASCII */
	struct buf decoded, normal; /* scratch space */
};

/* Return the canonical directory of `path`, joined with `name`, or NULL. The caller frees it. */
static char *real_sibling(const char *path, const char *name)
{
	char real[PATH_MAX], *directory = path_dir(path);
	const bool exists = realpath(directory, real) != NULL;

	mem_free(directory);
	return exists ? path_join(span_str(real), span_str(name)) : NULL;
}

static struct span key_of(struct file_lookup *l, enum rule rule, struct span name)
{
	if (rule == RULE_FOLDED)
		return name_fold(entry_name_basename(name), &l->normal);
	if (rule != RULE_LAST_COMPONENT)
		return name;
	name = entry_name_basename(name);
	return l->has_unicode ? unicode_names_normalize(name, &l->normal) : name;
}

static void add_key(struct file_lookup *l, size_t file, enum rule rule, const char *path)
{
	const struct span key = key_of(l, rule, path_strip_dot(path));
	const size_t index = file * RULE_COUNT + rule;

	if (map_find(&l->keys[rule], key) == NULL)
		(void)map_add(&l->keys[rule], key, index); /* the key is new */
	l->matches[index].shared = &l->matches[*map_find(&l->keys[rule], key)];
}

struct file_lookup *file_lookup_new(const char *manifest, struct opt_operands files)
{
	struct file_lookup *l = mem_zalloc(1, sizeof(*l));
	char *manifest_dir = real_sibling(manifest, "");

	l->manifest = download_label(manifest);
	l->files = files;
	l->matches = mem_zalloc(files.count, RULE_COUNT * sizeof(*l->matches));
	l->is_bagit = entry_name_is_bagit_manifest(manifest);
	buf_init(&l->decoded, LIMIT_RECORD_BYTES);
	buf_init(&l->normal, LIMIT_RECORD_BYTES);
	for (enum rule rule = 0; rule < RULE_COUNT; rule++)
		map_init(&l->keys[rule], 0);
	for (size_t i = 0; i < files.count; i++) {
		const char *path = files.items[i];
		char *real_path = real_sibling(path, path_name(path));

		l->has_unicode |= !unicode_names_is_ascii(span_str(path_name(path)));
		/* Only a file below the manifest's directory has a path relative to it. */
		if (manifest_dir != NULL && real_path != NULL &&
		    span_starts(span_str(real_path), span_str(manifest_dir)))
			add_key(l, i, RULE_RELATIVE, real_path + strlen(manifest_dir));
		add_key(l, i, RULE_TYPED, path);
		add_key(l, i, RULE_LAST_COMPONENT, path);
		add_key(l, i, RULE_FOLDED, path);
		mem_free(real_path);
	}
	mem_free(manifest_dir);
	return l;
}

void file_lookup_free(struct file_lookup *l)
{
	if (l == NULL)
		return;
	for (size_t i = 0; i < l->files.count * RULE_COUNT; i++) {
		mem_free(l->matches[i].name);
		mem_free(l->matches[i].lines);
	}
	for (enum rule rule = 0; rule < RULE_COUNT; rule++)
		map_release(&l->keys[rule]);
	buf_release(&l->decoded);
	buf_release(&l->normal);
	mem_free(l->matches);
	mem_free(l->manifest);
	mem_free(l);
}

void file_lookup_add(struct file_lookup *l, const struct manifest_entry *entry, uint64_t line)
{
	struct span name = entry_name_strip_dot(entry_name_resolve_stdin(entry->name, l->manifest));

	if (entry->target.len > 0)
		return; /* a symbolic link */
	if (l->is_bagit)
		name = entry_name_decode_bagit(name, &l->decoded);
	/* A name that any rule finds is also found by the most lenient one. */
	if (map_find(&l->keys[RULE_FOLDED], key_of(l, RULE_FOLDED, name)) == NULL)
		return;
	for (enum rule rule = 0; rule < RULE_COUNT; rule++) {
		const uint64_t *index = map_find(&l->keys[rule], key_of(l, rule, name));
		struct match *m;

		if (index == NULL)
			continue; /* by this rule, none of the user's files has the name */
		m = &l->matches[*index];
		/* The match is ambiguous if entries with different names have the same key. */
		if (m->name == NULL)
			m->name = mem_copy(name.data, name.len);
		m->is_ambiguous |= !span_equal(name, span_str(m->name));
		if (m->is_ambiguous)
			continue;
		m->lines = mem_room(m->lines, m->count, &m->cap, sizeof(*m->lines));
		m->lines[m->count++] = (struct match_line){ .entry = *entry, .number = line };
	}
}

static const struct match *best_match(const struct file_lookup *l, size_t file)
{
	for (enum rule rule = 0; rule < RULE_COUNT; rule++) {
		const struct match *m = l->matches[file * RULE_COUNT + rule].shared;

		if (m != NULL && m->name != NULL)
			return m;
	}
	return NULL;
}

enum exit_code file_lookup_finish(const struct file_lookup *l, file_lookup_fn *fn, void *context)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; i < l->files.count; i++) {
		const struct match *m = best_match(l, i);
		const char *path = l->files.items[i];

		if (m == NULL || m->is_ambiguous) {
			log_error_hint(
				LOG_TEXT("cannot check %s: %s lists %s of that name", path,
					 l->manifest, m == NULL ? "no file" : "more than one file"),
				"to choose the checksum yourself: ckcheck check --expect DIGEST %s",
				HINT_PATH(path));
			code = exit_worse(code, m == NULL ? EXIT_NO_INPUT : EXIT_USAGE);
			continue;
		}
		for (size_t j = 0; j < m->count; j++) {
			struct manifest_entry entry = m->lines[j].entry;

			entry.name = span_str(path);
			fn(context, &entry, m->lines[j].number);
		}
	}
	return code;
}
