/*
 * Loads the values of a transaction's parameters, which the options -v and --literal supply, from
 * the command line or from files.
 *
 * Values may be confidential, so messages show only the names of parameters and files.
 */
#include "parameters.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "os/log.h"
#include "plan_file.h"

#include "base/banned.h"

struct loader {
	struct arena *arena;
	struct txn_parameter *items;
	size_t count;
	size_t bytes_left; /* for all further values */
};

static enum exit_code report_too_large(struct span name)
{
	log_error("parameter %.*s: the values of all parameters together exceed 16 MiB",
		  (int)name.len, name.data);
	return EXIT_MALFORMED;
}

/* Replace the value @FILE, which is NUL-terminated, with the contents of the file. */
static enum exit_code read_value(struct loader *l, struct txn_parameter *p)
{
	struct buf contents = BUF_INIT(TXN_PARAMETERS_BYTES);
	const char *path = p->value.data + 1;
	struct err err;
	int r;

	if (strcmp(path, "-") == 0)
		log_if_stdin_is_terminal();
	r = plan_file_read(path, &contents, &err);
	if (r == 0)
		p->value = span_of(arena_copy(l->arena, buf_span(&contents)), contents.size);
	buf_release(&contents);
	if (r == -EMSGSIZE)
		return report_too_large(p->name);
	if (r < 0)
		log_error_hint(LOG_TEXT("parameter %.*s: cannot read %s: %s", (int)p->name.len,
					p->name.data, path, err.text),
			       "--literal passes a value that starts with @");
	return r < 0 ? plan_file_exit_code(r) : EXIT_YES;
}

static enum exit_code add(struct loader *l, const char *argument, bool is_literal)
{
	struct span text = span_str(argument);
	size_t equals_at = span_find(text, '=');
	struct txn_parameter p = { .name = span_of(text.data, equals_at),
				   .value = span_from(text, equals_at + 1) };
	enum exit_code code = EXIT_YES;

	if (equals_at == text.len || !txn_parameter_name_is_valid(p.name)) {
		log_error("%s: expected NAME=VALUE, where NAME has up to %d letters, digits and "
			  "underscores and does not start with a digit",
			  is_literal ? "--literal" : "-v", TXN_PARAMETER_NAME_BYTES);
		return EXIT_USAGE;
	}
	if (txn_parameters_find((struct txn_parameters){ l->items, l->count }, p.name) != NULL) {
		log_error("parameter %.*s: specified more than once", (int)p.name.len, p.name.data);
		return EXIT_USAGE;
	}
	if (!is_literal && span_starts(p.value, SPAN_LITERAL("@")))
		code = read_value(l, &p);
	if (code != EXIT_YES)
		return code;
	if (p.value.len > l->bytes_left)
		return report_too_large(p.name);
	l->bytes_left -= p.value.len;
	l->items[l->count++] = p;
	return EXIT_YES;
}

static int compare_names(const void *a, const void *b)
{
	return span_compare(((const struct txn_parameter *)a)->name,
			    ((const struct txn_parameter *)b)->name);
}

enum exit_code parameters_load(const struct parameters_options *options, struct arena *arena,
			       struct txn_parameters *parameters_out)
{
	size_t count = options->variables.count + options->literals.count;
	struct loader l = { .arena = arena,
			    .items = arena_alloc(arena, count + 1, sizeof(l.items[0])),
			    .bytes_left = TXN_PARAMETERS_BYTES };
	enum exit_code code = EXIT_YES;

	if (count > TXN_PARAMETERS_MAX) {
		log_error("too many parameters (at most %d)", TXN_PARAMETERS_MAX);
		return EXIT_USAGE;
	}
	for (size_t i = 0; code == EXIT_YES && i < options->variables.count; i++)
		code = add(&l, options->variables.items[i], /* is_literal */ false);
	for (size_t i = 0; code == EXIT_YES && i < options->literals.count; i++)
		code = add(&l, options->literals.items[i], /* is_literal */ true);
	if (code != EXIT_YES)
		return code;
	qsort(l.items, l.count, sizeof(l.items[0]), compare_names);
	*parameters_out = (struct txn_parameters){ .items = l.items, .count = l.count };
	return EXIT_YES;
}
