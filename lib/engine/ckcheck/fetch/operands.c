/*
 * Checks the operands of fetch against its options, and turns them into a plan.
 *
 * The name of a single file comes from the command line, and never from a server.
 */
#include "engine/ckcheck/fetch/operands.h"

#include <string.h>

#include "base/path.h"
#include "engine/ckcheck/fetch/rules.h"
#include "os/log.h"

#include "base/banned.h"

static enum exit_code refuse(const char *why, const char *hint)
{
	log_error_hint(why, "%s", hint);
	return EXIT_USAGE;
}

enum exit_code operands_check(const struct fetch_config *config, struct opt_operands operands)
{
	const char *const single = "for one file: ckcheck fetch --expect DIGEST [-o FILE] URL";

	if (config->expected == NULL && config->output != NULL)
		return refuse("-o requires --expect", "for a manifest, use -C DIR");
	if (config->expected == NULL)
		return operands.count < 2 ? refuse("fetch requires a MANIFEST and a SOURCE", single)
					  : EXIT_YES;
	if (config->output != NULL && strcmp(config->output, "-") == 0)
		return refuse("fetch cannot write to standard output",
			      "to verify a stream, use ckcheck pipe");
	for (size_t i = 0; i < operands.count; i++)
		if (!download_is_url(operands.items[i]))
			return refuse("with --expect, every operand must be an HTTP(S) URL",
				      single);
	return EXIT_YES;
}

static enum exit_code choose_name(const char *output, const char *url, struct buf *name)
{
	if (output == NULL)
		return rules_name_of_url(span_str(url), name)
			       ? EXIT_YES
			       : refuse("the URL does not end in a plain file name",
					"name the file with -o FILE");
	switch (rules_classify_name(span_str(path_name(output)), name)) {
	case RULES_NAME_PLAIN:
	case RULES_NAME_HIDDEN:
		break;
	case RULES_NAME_RESERVED:
		return refuse("the name of -o is reserved for ckcheck's own files", "");
	case RULES_NAME_OUTSIDE:
		return refuse("-o requires the name of a file", "for a directory, use -C DIR");
	}
	return EXIT_YES;
}

enum exit_code operands_plan(const struct fetch_config *config, struct opt_operands *operands,
			     const struct download_tls *tls, struct plan *plan)
{
	const char *first = operands->items[0];
	struct buf name = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code;

	if (config->expected == NULL) {
		operands->items++;
		operands->count--;
		return plan_load(plan, &config->check, first, tls);
	}
	code = choose_name(config->output, first, &name);
	if (code == EXIT_YES)
		code = plan_expect(plan, buf_span(&name), config->expected);
	buf_release(&name);
	return code;
}
