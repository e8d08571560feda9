/*
 * A request is parsed completely before it is applied to any subject.
 */
#include "monitor/status/operator_request.h"

#include <fnmatch.h>
#include <string.h>

#include "base/num.h"

#include "base/banned.h"

enum operator_request_kind {
	MAINTAIN,
	DEGRADE,
	ACKNOWLEDGE,
	FORGET
};

struct operator_request {
	enum operator_request_kind kind;
	uint64_t for_ms;
	bool is_on;
	char pattern[256];
	struct out *out;
	size_t count; /* number of affected subjects */
};

static bool parse_request(struct operator_request *r, struct span text)
{
	struct span word, value = SPAN_LITERAL("");

	if (!span_cut(&text, '\t', &word))
		return false;
	if (span_equal(word, SPAN_LITERAL("maintain")))
		r->kind = MAINTAIN;
	else if (span_equal(word, SPAN_LITERAL("degrade")))
		r->kind = DEGRADE;
	else if (span_equal(word, SPAN_LITERAL("acknowledge")))
		r->kind = ACKNOWLEDGE;
	else if (span_equal(word, SPAN_LITERAL("forget")))
		r->kind = FORGET;
	else
		return false;
	if ((r->kind == MAINTAIN || r->kind == DEGRADE) && !span_cut(&text, '\t', &value))
		return false;
	r->is_on = span_equal(value, SPAN_LITERAL("on"));
	r->for_ms = UINT64_MAX;
	if (r->kind == MAINTAIN && !span_equal(value, SPAN_LITERAL("forever")) &&
	    num_parse(value, 0, UINT64_MAX, &r->for_ms) < 0)
		return false;
	if (text.len == 0 || text.len >= sizeof(r->pattern))
		return false;
	memcpy(r->pattern, text.data, text.len);
	r->pattern[text.len] = '\0';
	return true;
}

static void apply(void *arg, struct subject *s)
{
	struct operator_request *r = arg;
	const char *name = subject_name(s);
	bool is_applied = strcmp(r->pattern, name) == 0 || fnmatch(r->pattern, name, 0) == 0;

	if (is_applied && r->kind == ACKNOWLEDGE)
		is_applied = subject_acknowledge(s);
	else if (is_applied && r->kind == FORGET)
		is_applied = subject_forget(s);
	else if (is_applied && r->kind == DEGRADE)
		is_applied = subject_set_degraded(s, r->is_on);
	else if (is_applied)
		subject_set_maintenance(s, r->for_ms);
	if (!is_applied)
		return;
	out_add(r->out, span_str(name));
	out_char(r->out, '\n');
	r->count++;
}

bool operator_request_apply(struct subject_table *s, struct span request, struct out *out)
{
	struct operator_request r = { .out = out };

	if (!parse_request(&r, request))
		return false;
	subject_table_each(s, apply, &r);
	return r.count > 0;
}
