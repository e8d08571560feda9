/*
 * A line-based parser for plans, and the redaction of passwords in addresses.
 */
#include "core/txn/plan.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/redact.h"
#include "core/txn/branch_id.h"

#include "base/banned.h"

struct plan_parser {
	struct txn_plan *plan;
	struct arena *arena;
	struct err *err;
	uint64_t line;
	size_t indent; /* indentation of the participant's first line of work */
	char *work, *end; /* the current participant's work, in a buffer as large as the plan */
	char *filled_end; /* end of the last non-empty line */
};

static int syntax_error(const struct plan_parser *r, const char *what)
{
	return err_set(r->err, -EBADMSG, "line %" PRIu64 ": %s", r->line, what);
}

static void end_work(struct plan_parser *r)
{
	if (r->plan->count == 0)
		return;
	r->plan->parts[r->plan->count - 1].work =
		span_of(r->work, (size_t)(r->filled_end - r->work));
	r->work = r->end = r->filled_end;
	r->indent = 0;
}

static int add_part(struct plan_parser *r, struct span line)
{
	struct span rest = line, name = { 0 }, address;
	struct txn_plan_participant *part = &r->plan->parts[r->plan->count];

	end_work(r);
	(void)span_word(&rest, &name); /* the line is not empty */
	address = span_trim(rest);
	if (!branch_gid_is_valid(name))
		return syntax_error(
			r, "invalid participant name: expected up to 64 letters, digits or .-_:");
	if (address.len == 0)
		return syntax_error(r,
				    "a participant needs an address, such as exec:/path/to/hook");
	if (address.len > TXN_PLAN_ADDRESS_BYTES)
		return syntax_error(r, "the address is too long");
	for (uint32_t i = 0; i < r->plan->count; i++)
		if (span_equal(span_str(r->plan->parts[i].name), name))
			return syntax_error(r, "duplicate participant name");
	if (r->plan->count == TXN_BRANCHES_MAX)
		return syntax_error(r, "too many participants (at most 64)");
	*part = (struct txn_plan_participant){ .name = arena_copy(r->arena, name),
					       .address = arena_copy(r->arena, address),
					       .line = r->line };
	r->plan->count++;
	return 0;
}

static size_t indent_of(struct span line)
{
	size_t i = 0;

	while (i < line.len && (line.data[i] == ' ' || line.data[i] == '\t'))
		i++;
	return i;
}

static int add_work(struct plan_parser *r, struct span line)
{
	size_t indent = indent_of(line);
	bool is_empty = indent == line.len;

	if (r->plan->count == 0)
		return is_empty ? 0 : syntax_error(r, "indented work, but no participant above it");
	if (is_empty && r->end == r->work)
		return 0;
	if (r->indent == 0)
		r->indent = indent;
	line = span_from(line, indent < r->indent ? indent : r->indent);
	memcpy(r->end, line.data, line.len);
	r->end += line.len;
	*r->end++ = '\n';
	if (!is_empty)
		r->filled_end = r->end;
	return 0;
}

int txn_plan_read(struct txn_plan *p, struct span text, struct arena *arena, struct err *err)
{
	struct plan_parser r = { .plan = p, .arena = arena, .err = err };
	struct span rest = text, line;
	int error = 0;

	if (text.len > TXN_PLAN_BYTES)
		return err_set(err, -EBADMSG, "the plan exceeds 16 MiB");
	if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL)
		return err_set(err, -EBADMSG, "the plan contains a NUL byte");
	p->count = 0;
	r.work = r.end = r.filled_end = arena_alloc(arena, text.len + 1, 1);
	while (error == 0 && rest.len > 0 && span_cut(&rest, '\n', &line)) {
		r.line++;
		if (line.len > 0 && line.data[line.len - 1] == '\r')
			line.len--;
		if (line.len == 0 || line.data[0] == ' ' || line.data[0] == '\t')
			error = add_work(&r, line);
		else if (line.data[0] != '#')
			error = add_part(&r, line);
	}
	if (error < 0)
		return error;
	end_work(&r);
	if (p->count == 0)
		return err_set(err, -EBADMSG, "the plan has no participants");
	return 0;
}

/* Return the length of a libpq value, which ends at a space or at its closing quote. */
static size_t value_size(struct span value)
{
	size_t i = 0;
	bool is_quoted = value.len > 0 && value.data[0] == '\'';

	for (i = is_quoted; i < value.len; i++) {
		if (value.data[i] == '\\')
			i++;
		else if (is_quoted ? value.data[i] == '\'' : value.data[i] == ' ')
			return i + is_quoted;
	}
	return value.len;
}

/*
 * Return the length of the words before the next KEYWORD=, which may be the rest of an unquoted
 * password.
 */
static size_t stray_size(struct span text)
{
	struct span before = span_of(text.data, span_find(text, '='));

	if (before.len == text.len)
		return text.len;
	while (before.len > 0 && before.data[before.len - 1] == ' ')
		before.len--;
	while (before.len > 0 && before.data[before.len - 1] != ' ')
		before.len--;
	return before.len == 0 ? 0 : before.len - 1;
}

void txn_plan_redact_address(struct span address, struct buf *out)
{
	static const char word[] = "password";
	struct buf copy = BUF_INIT(address.len + sizeof("***"));
	struct span conninfo = span_from(address, strlen("pg:"));
	size_t i = 0;

	/* A colon before the first '=' means a URI, even if its scheme is mistyped. */
	if (span_starts(address, SPAN_LITERAL("pg:")) &&
	    span_find(conninfo, ':') < span_find(conninfo, '=') &&
	    !span_starts(span_from(conninfo, span_find(conninfo, ':')), SPAN_LITERAL("://")))
		buf_addf(&copy, "pg:%s", redact_address(conninfo).text);
	else
		buf_add(&copy, address);
	if (copy.size > 0) {
		redact_urls(copy.data);
		address = span_str(copy.data);
	}
	while (i < address.len) {
		struct span rest = span_from(address, i);
		size_t size = sizeof(word) - 1;

		if (!span_starts(rest, span_str(word))) {
			buf_add_char(out, address.data[i++]);
			continue;
		}
		while (size < rest.len && (rest.data[size] == ' ' || rest.data[size] == '='))
			size++;
		buf_add_str(out, "password=***");
		size += value_size(span_from(rest, size));
		i += size + stray_size(span_from(rest, size));
	}
	buf_release(&copy);
}
