/*
 * Formats the events about stores and their requests for the diagnostic trace (HOLDFAST_TRACE).
 *
 * The trace must not show secrets, so a store's URL is rebuilt from only the parts that are known
 * to be harmless. Removing the known secrets instead would be unsafe, because libpq keeps gaining
 * parameters that hold secrets.
 */
#include "client/store_trace.h"

#include <inttypes.h>
#include <string.h>

#include "base/url.h"
#include "cli/trace.h"
#include "client/namespace.h"
#include "os/clock.h"

#include "base/banned.h"

/*
 * Append the hosts and the database from `rest`, which is the part "HOST[,HOST...][/DATABASE]" of a
 * URL, without credentials or a query. An invalid host may be part of a secret, so it becomes
 * "***", and ends the output.
 */
static void add_location(struct buf *out, enum url_scheme scheme, struct span rest)
{
	struct span item;

	for (const char *comma = ""; span_cut(&rest, ',', &item); comma = ",") {
		struct url url = url_split(item);
		bool is_valid =
			url.authority.len == 0 || url_parse_host(url.authority, &url.host) == NULL;

		buf_addf(out, "%s%s", comma, url_scheme_prefix(url.scheme));
		buf_add(out, is_valid ? url.authority : SPAN_LITERAL("***"));
		if (!is_valid)
			return;
		/* Except in an HTTP URL, the path names the database. */
		if (!url_scheme_is_http(scheme) && trace_is_plain(url.path))
			buf_add(out, url.path);
		if (url.path.len > 1)
			return; /* a path other than "/" ends the list of hosts */
	}
}

/* Return whether a URL without its query names a file or a Lease, and so has no credentials. */
static bool is_file_or_lease(struct span address)
{
	if (span_starts(address, SPAN_LITERAL("local:")))
		return true;
	return span_starts(address, SPAN_LITERAL("kubernetes:")) &&
	       trace_is_plain(span_from(address, strlen("kubernetes:")));
}

/* Append the parts of a store URL that cannot hold a secret, and "***" in place of credentials. */
static void add_url(struct buf *out, const char *url)
{
	struct span before_query = span_of(url, strcspn(url, "?"));
	struct span namespace_name = namespace_of_url(span_str(url));
	enum url_scheme scheme = url_scheme(url);
	const char *prefix = url_scheme_prefix(scheme);
	const char *at_sign = strrchr(url, '@'); /* ends the credentials */
	bool has_at_in_query = at_sign != NULL && at_sign > url + before_query.len;

	if (is_file_or_lease(before_query)) {
		buf_add(out, before_query);
	} else if (prefix[0] == '\0' || has_at_in_query) {
		/* With an unknown scheme or such an @, any part could belong to a password. */
		buf_addf(out, "%s***", prefix);
		return;
	} else {
		buf_addf(out, "%s%s", prefix, at_sign != NULL ? "***@" : "");
		add_location(out, scheme,
			     at_sign != NULL ? span_from(before_query, (size_t)(at_sign + 1 - url))
					     : url_after_scheme(before_query));
	}
	if (namespace_name.len > 0 && namespace_validate_url(url) == NULL)
		buf_addf(out, "?namespace=%.*s", (int)namespace_name.len, namespace_name.data);
}

void store_trace_url(const char *url, const char *source)
{
	struct buf shown = BUF_INIT(SIZE_MAX / 2);

	if (!trace_is_on())
		return;
	add_url(&shown, url);
	TRACE("store url=%.250s source=%s", shown.data, source == NULL ? "default" : source);
	buf_release(&shown);
}

uint64_t store_trace_start(void)
{
	return trace_is_on() ? clock_now_ms() : 0;
}

enum store_result store_trace_request(const char *type, struct span key, uint64_t start_ms,
				      enum store_result result)
{
	static const char *const names[] = {
		[STORE_DONE] = "done",       [STORE_REFUSED] = "refused",
		[STORE_DENIED] = "denied",   [STORE_FULL] = "full",
		[STORE_LOST] = "lost",       [STORE_UNAVAILABLE] = "unavailable",
		[STORE_UNKNOWN] = "unknown",
	};

	TRACE("store-request type=%s result=%s ms=%" PRIu64 "%s%.*s", type, names[result],
	      clock_now_ms() - start_ms, key.len > 0 ? " key=" : "", (int)key.len,
	      key.len > 0 ? key.data : "");
	return result;
}

struct span store_trace_first_key(const struct kv_program *program)
{
	if (program->compare_count > 0)
		return program->compares[0].keys.key;
	for (size_t i = 0; i < program->op_count; i++) {
		const struct kv_op *op = &program->ops[i];

		if (op->type == KV_OP_RANGE)
			return op->range.keys.key;
		if (op->type == KV_OP_PUT)
			return op->put.key;
		if (op->type == KV_OP_DELETE)
			return op->del.keys.key;
	}
	return SPAN_LITERAL("");
}

void store_trace_failure(const char *reason)
{
	if (reason != NULL)
		TRACE("store-failure reason=%s", reason);
}
