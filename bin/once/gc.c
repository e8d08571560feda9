/*
 * Results expire with their lease unless they are kept forever. The record of a crashed run never
 * expires, because an operator must decide what to do; it is deleted only with --crashed.
 */
#include "gc.h"

#include "base/err.h"
#include "base/limit.h"
#include "codec/tsv.h"
#include "os/clock.h"

#include "base/banned.h"

struct gc_context {
	const struct gc_config *config;
	struct buf keys; /* each terminated by a NUL */
};

static bool is_old(const struct gc_config *c, const struct request_record *r)
{
	bool is_selected =
		request_record_has_result(r) || (r->state == REQUEST_CRASHED && c->takes_crashed);

	return is_selected && r->time_s * 1000 + c->older_ms <= clock_wall_ms();
}

static void add_old(void *arg, const char *key, const struct request_record *r)
{
	struct gc_context *search = arg;

	if (is_old(search->config, r))
		buf_add(&search->keys, span_of(key, strlen(key) + 1));
}

/* Read the record again and delete it conditionally, because it may have been reused. */
static enum exit_code delete_if_unchanged(const struct gc_config *c, struct store *s,
					  const char *key, struct out *out)
{
	struct request_record record;
	bool is_ours = false;
	enum exit_code code;

	request_record_init(&record, s, ONCE_KIND, key);
	code = once_read_record(&record, key, false);
	if (code == EXIT_YES && is_old(c, &record))
		code = store_report(request_record_forget(&record, &is_ours), &record.why);
	if (is_ours) {
		tsv_field(out, span_str(key));
		out_char(out, '\n');
	}
	request_record_release(&record);
	return code;
}

enum exit_code gc_run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *prefix = operands.count == 0 ? "" : operands.items[0];
	struct gc_context search = { .config = given, .keys = BUF_INIT(LIMIT_REPLY_BYTES) };
	struct store *s = NULL;
	struct span rest, key;
	struct err err;
	enum exit_code code = once_open(&search.config->common, "all", &s);

	if (code == EXIT_YES)
		code = store_report(
			request_record_list(s, ONCE_KIND, prefix, add_old, &search, &err), &err);
	rest = buf_span(&search.keys);
	while (code == EXIT_YES && span_cut(&rest, '\0', &key) && key.len > 0)
		code = delete_if_unchanged(search.config, s, key.data,
					   out); /* key.data is NUL-terminated */
	store_free(s);
	buf_release(&search.keys);
	return code;
}
