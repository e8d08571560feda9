/*
 * The input is a list of names. Each accepted name is one line, and one word unless it is the path
 * of a socket. A name for a template is always one word, which is safe in the shell.
 */
#include <string.h>

#include "fuzz/fuzz.h"
#include "bin/hbmon/live/name_list.h"
#include "bin/hbmon/probe/probe_url.h"

static void check(struct span text, enum live_source source, bool expands_addresses)
{
	struct live_names names = { .source = source, .expands_addresses = expands_addresses };
	struct err err;

	fuzz_require(live_names_parse(&names, text, &err) < 0 || names.count > 0);
	for (size_t i = 0; i < names.count; i++) {
		const char *name = names.items[i]->text;
		const bool is_socket =
			names.source == LIVE_BY_URL && probe_url_is_socket(span_str(name));

		fuzz_require(live_names_find(&names, span_str(name)) == names.items[i]);
		fuzz_require(name[0] != '\0' && strpbrk(name, "\r\n") == NULL);
		fuzz_require(is_socket || strpbrk(name, " \t") == NULL);
		if (source == LIVE_BY_TEMPLATE)
			fuzz_require(name[0] != '-' &&
				     strpbrk(name, "$`'\"\\;&|<>()*?~#=!{") == NULL);
	}
	live_names_release(&names);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check(span_of(data, size), LIVE_BY_FIRST_NAME, false);
	check(span_of(data, size), LIVE_BY_FIRST_NAME, true);
	check(span_of(data, size), LIVE_BY_TEMPLATE, false);
	return 0;
}
