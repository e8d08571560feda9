/*
 * Helpers that all verbs of paxosctl share: they open the store, read keys and values from operands
 * or standard input, and start output rows.
 */
#include "bin/paxosctl/verbs/common.h"

#include <errno.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/shell_quote.h"
#include "client/namespace.h"
#include "client/open/servers.h"
#include "client/open/store_open.h"
#include "client/open/store_url.h"
#include "client/store_trace.h"
#include "codec/hex.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

struct paxosctl_options common_config = COMMON_DEFAULTS;

const struct opt common_options[] = {
	COMMON_OPTIONS,
	{ .name = NULL },
};

enum exit_code common_open(const struct paxosctl_options *o, struct store **out)
{
	return store_open_or_log(out, &o->store);
}

enum exit_code common_open_servers(const struct paxosctl_options *o, struct endpoints **out)
{
	struct store_url parsed = { .address = NULL };
	struct store_choice choice;
	struct err err;
	int r = store_options_choose(&choice, &o->store, &err);

	if (r == 0) {
		store_trace_url(choice.url, choice.named_by);
		r = store_url_parse(&parsed, choice.url, &err);
	}
	if (r == 0 && store_url_is_cluster(choice.url))
		r = servers_open(out, store_options_settings(&o->store, parsed.address), &err);
	else if (r == 0)
		r = err_set_hinted(
			&err, -EINVAL,
			ERR_TEXT(
				"store %s: this command requires a server such as http://HOST:2379",
				choice.url),
			"to check any kind of store, run: paxosctl health -s %s",
			HINT_WORD(choice.url));
	if (r < 0)
		log_failure(&err);
	else if (choice.cluster != 0) /* the store's configuration requires this cluster ID */
		endpoints_require_cluster(*out, choice.cluster);
	mem_free(parsed.address);
	store_choice_release(&choice);
	return r < 0 ? store_open_exit(r) : EXIT_YES;
}

/*
 * If the store URL selects a namespace, print an error and return true. An error in the
 * configuration is reported when the store is opened.
 */
static bool refuse_namespace(const struct paxosctl_options *o)
{
	struct store_choice choice;
	bool has_namespace = store_options_choose(&choice, &o->store, NULL) == 0 &&
			     namespace_of_url(span_str(choice.url)).data != NULL;

	if (has_namespace)
		log_error_hint("this command applies to the whole store, not to a namespace",
			       "if that is intended, pass --store %s", HINT_WORD(choice.location));
	store_choice_release(&choice);
	return has_namespace;
}

enum exit_code common_open_whole(const struct paxosctl_options *o, struct store **out)
{
	return refuse_namespace(o) ? EXIT_USAGE : common_open(o, out);
}

enum exit_code common_open_cluster(const struct paxosctl_options *o, struct endpoints **out)
{
	return refuse_namespace(o) ? EXIT_USAGE : common_open_servers(o, out);
}

bool common_read(const struct paxosctl_options *o, const char *text, struct buf *b,
		 struct span *out)
{
	struct span digits = span_str(text);
	char *room;

	*out = digits;
	if (!o->is_hex)
		return true;
	room = buf_room(b, digits.len / 2 + 1);
	if (room == NULL || hex_decode(digits, room) < 0) {
		log_error("%s: not hexadecimal", text);
		return false;
	}
	*out = span_of(room, digits.len / 2);
	buf_commit(b, digits.len / 2);
	return true;
}

bool common_read_key(const struct paxosctl_options *o, const char *text, bool is_prefix,
		     struct buf *b, struct span *out)
{
	if (text[0] == '\0' && !is_prefix) {
		log_error("the key is empty");
		return false;
	}
	return common_read(o, text, b, out);
}

bool common_check_prefix(const char *text)
{
	if (text[0] != '\0')
		return true;
	log_error_hint(
		"the prefix is empty, so it would select every key",
		"check for an unset variable; only if you mean every key, use --all instead");
	return false;
}

enum exit_code common_read_input(const struct paxosctl_options *o, struct buf *b, struct span *out)
{
	struct buf digits = BUF_INIT(2 * LIMIT_RECORD_BYTES + 1);
	struct buf *input = o->is_hex ? &digits : b;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = file_read("-", input, &err);

	if (r < 0) {
		log_error_cause(&err, "cannot read standard input");
		code = exit_from_errno(r);
	} else if (input->size == 0) {
		/* This is all that a failed command earlier in a pipeline leaves. */
		log_error("standard input is empty; nothing was changed");
		code = EXIT_USAGE;
	}
	*out = buf_span(input);
	if (span_ends(*out, SPAN_LITERAL("\n")))
		out->len--;
	/* common_read takes a string, and would ignore everything after a NUL byte. */
	if (code == EXIT_YES && o->is_hex && span_find(*out, '\0') < out->len) {
		log_error("standard input is not hexadecimal: it contains a NUL byte");
		code = EXIT_MALFORMED;
	}
	if (code == EXIT_YES && o->is_hex) {
		/* Terminate the digits, without the trailing newline, and decode them into b. */
		digits.size = out->len;
		buf_add_char(&digits, '\0');
		if (!common_read(o, digits.data, b, out))
			code = EXIT_MALFORMED;
	}
	buf_release(&digits);
	return code;
}

static unsigned row_form(const struct paxosctl_options *o)
{
	return (o->is_json ? ROW_JSON : 0) | (o->is_hex ? ROW_HEX : 0);
}

void common_row(struct row *row, const struct paxosctl_options *o, struct out *out)
{
	row_open(row, out, row_form(o));
}

void common_table_row(struct row *row, const struct paxosctl_options *o, struct out *out)
{
	row_open(row, out, row_form(o) | ROW_TABLE);
}
