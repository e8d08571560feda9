/*
 * Loads the values of a transaction's parameters, which the options -v and --literal supply, from
 * the command line or from files.
 *
 * Values may be confidential, so messages show only the names of parameters and files.
 */
#include "bin/tpc-coord/verbs/parameters.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "os/log.h"
#include "bin/tpc-coord/verbs/plan_file.h"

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

/* Replace the value, which is a NUL-terminated path, with the contents of that file. */
static enum exit_code read_value(struct loader *l, struct txn_parameter *p)
{
	struct buf contents = BUF_INIT(TXN_PARAMETERS_BYTES);
	const char *path = p->value.data;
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
		log_error("parameter %.*s: cannot read %s: %s", (int)p->name.len, p->name.data,
			  path, err.text);
	return r < 0 ? plan_file_exit_code(r) : EXIT_YES;
}

/* Parse an argument of -v or --literal, and add the parameter. Errors are logged. */
static enum exit_code add_parameter(struct loader *loader, const char *argument, bool is_literal)
{
	struct span text = span_str(argument);
	size_t name_len = strcspn(argument, is_literal ? "=" : "=@");
	struct txn_parameter parameter = { .name = span_of(text.data, name_len),
					   .value = span_from(text, name_len + 1) };
	enum exit_code code = EXIT_YES;

	if (name_len == text.len || !txn_parameter_name_is_valid(parameter.name)) {
		log_error("%s: expected NAME=VALUE, where NAME has up to %d letters, digits and "
			  "underscores and does not start with a digit",
			  is_literal ? "--literal" : "-v", TXN_PARAMETER_NAME_BYTES);
		return EXIT_USAGE;
	}
	if (txn_parameters_find((struct txn_parameters){ loader->items, loader->count },
				parameter.name) != NULL) {
		log_error("parameter %.*s: specified more than once", (int)parameter.name.len,
			  parameter.name.data);
		return EXIT_USAGE;
	}
	if (argument[name_len] == '@') {
		code = read_value(loader, &parameter);
	} else if (!is_literal && span_starts(parameter.value, SPAN_LITERAL("@"))) {
		/* The caller may mean a file, and must not store its name instead. */
		log_error_hint(
			LOG_TEXT("parameter %.*s: with -v, a value cannot start with @",
				 (int)name_len, argument),
			"to read a file, write -v NAME@FILE; to pass any text, use --literal");
		code = EXIT_USAGE;
	}
	if (code != EXIT_YES)
		return code;
	if (parameter.value.len > loader->bytes_left)
		return report_too_large(parameter.name);
	loader->bytes_left -= parameter.value.len;
	loader->items[loader->count++] = parameter;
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
		code = add_parameter(&l, options->variables.items[i], /* is_literal */ false);
	for (size_t i = 0; code == EXIT_YES && i < options->literals.count; i++)
		code = add_parameter(&l, options->literals.items[i], /* is_literal */ true);
	if (code != EXIT_YES)
		return code;
	qsort(l.items, l.count, sizeof(l.items[0]), compare_names);
	*parameters_out = (struct txn_parameters){ .items = l.items, .count = l.count };
	return EXIT_YES;
}
