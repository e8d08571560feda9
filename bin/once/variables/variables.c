/*
 * Finds the environment variables that a command refers to as $NAME, either in its arguments or in
 * the exported bash functions that it uses.
 *
 * Those functions are found in the environment: bash exports a function NAME as the variable
 * BASH_FUNC_NAME%%.
 */
#include "bin/once/variables/variables.h"

#include <string.h>

#include "base/array.h"
#include "collections/map.h"
#include "process/relay/credentials.h"

#include "base/banned.h"

#define NAME_START "_ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define WORD_BREAKS " \t\n|&;()<>{}'\"`\\$="

struct variable_search {
	struct map variables, functions; /* by name, their indexes in the environment */
	struct map named, mentioned; /* the variables and functions that were found */
};

/* Map the name of each variable and exported function to its index in the environment. */
static void index_environment(struct variable_search *s, char *const *environment)
{
	const struct span prefix = SPAN_LITERAL("BASH_FUNC_"), suffix = SPAN_LITERAL("%%");

	for (size_t i = 0; environment[i] != NULL; i++) {
		struct span name = span_of(environment[i], strcspn(environment[i], "="));

		if (span_starts(name, prefix) && span_ends(name, suffix))
			(void)map_add(
				&s->functions,
				span_of(name.data + prefix.len, name.len - prefix.len - suffix.len),
				i);
		else
			(void)map_add(&s->variables, name, i);
	}
}

/* Add the variables that text names to s->named, and the functions that it uses to s->mentioned. */
static void scan(struct variable_search *s, const char *text)
{
	for (const char *p = strchr(text, '$'); p != NULL; p = strchr(p, '$')) {
		p++;
		if (*p == '{') /* also skip the operator of ${#NAME} or ${!NAME} */
			p += p[1] == '#' || p[1] == '!' ? 2 : 1;
		if (strspn(p, NAME_START) > 0)
			(void)map_add(&s->named, span_of(p, strspn(p, NAME_START "0123456789")), 0);
	}
	/* Any word that is the name of an exported function counts as a call. */
	for (const char *p = text; *p != '\0' && s->functions.count > 0;
	     p += strspn(p, WORD_BREAKS)) {
		struct span word = span_of(p, strcspn(p, WORD_BREAKS));
		const uint64_t *index = map_find(&s->functions, word);

		if (index != NULL)
			(void)map_add(&s->mentioned, word, *index);
		p += word.len;
	}
}

/* A shell sets $_ to the path of each program that it starts. */
static bool is_omitted(const char *name)
{
	if (credential_kind_of(span_str(name)) == CREDENTIAL_SECRET)
		return true;
	return strcmp(name, "_") == 0 ||
	       span_starts(span_str(name), SPAN_LITERAL("HOLDFAST_TRACE")) ||
	       span_starts(span_str(name), SPAN_LITERAL("ONCE_"));
}

size_t command_variables_find(const char *text, char *const *args, char *const *environment,
			      struct buf *out)
{
	struct variable_search s;
	struct map *const maps[] = { &s.variables, &s.functions, &s.named, &s.mentioned };
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_COUNT(maps); i++)
		map_init(maps[i], 0);
	index_environment(&s, environment);
	for (size_t i = 0; args[i] != NULL; i++)
		scan(&s, args[i]);
	if (text != NULL)
		scan(&s, text);
	/* Scan the bodies of the functions too. The list grows if they call further functions. */
	for (size_t i = 0; i < s.mentioned.count; i++)
		scan(&s, environment[s.mentioned.entries[i].value]);
	for (size_t i = 0; i < s.named.count; i++) {
		struct span name = s.named.entries[i].key;
		const uint64_t *index = map_find(&s.variables, name);

		if (is_omitted(name.data))
			continue;
		buf_add(out, index == NULL ? name : span_str(environment[*index]));
		buf_add_char(out, '\0');
		count++;
	}
	for (size_t i = 0; i < ARRAY_COUNT(maps); i++)
		map_release(maps[i]);
	return count;
}
