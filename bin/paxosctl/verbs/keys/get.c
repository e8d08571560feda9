/*
 * paxosctl get: prints one key, or all keys with a prefix.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/limit.h"
#include "client/pages.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct get_config {
	struct paxosctl_options common;
	int has_prefix, is_long, is_raw, is_count, is_keys;
	uint64_t limit, revision;
};

static_assert(offsetof(struct get_config, common) == 0, "shared options use its offsets");

static struct get_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_FLAG("prefix", 'p', get_config, has_prefix,
		 "print all keys that start with KEY; '' selects every key"),
	OPT_FLAG("long", 0, get_config, is_long,
		 "also print the modification and creation revisions, version and lease"),
	OPT_FLAG("keys-only", 0, get_config, is_keys, "print only the keys", .conflicts = "raw"),
	OPT_FLAG("count-only", 0, get_config, is_count, "print only the number of keys",
		 .conflicts = "long keys-only raw"),
	OPT_FLAG("raw", 0, get_config, is_raw,
		 "print the value unchanged, without adding a newline",
		 .conflicts = "long json hex"),
	OPT_NUMBER("limit", 0, get_config, limit, "N", 1, INT64_MAX, "print at most N keys"),
	OPT_NUMBER("revision", 'R', get_config, revision, "REV", 1, INT64_MAX,
		   "read the store as of this revision"),
	OPT_FLAG("stale", 0, get_config, common.store.may_be_stale,
		 "allow a stale read from the server's local state"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* Print one key. For a single key without other options, that is only its bare value. */
static void print_item(const struct get_config *c, const struct kv_item *item, struct out *out)
{
	bool has_metadata = c->common.is_json || c->is_long;
	struct row row;

	if (c->is_long)
		common_table_row(&row, &c->common, out);
	else
		common_row(&row, &c->common, out);
	if (c->has_prefix || c->is_keys || has_metadata) {
		row_bytes(&row, "key", item->key);
		if (!c->is_keys)
			row_bytes(&row, "value", item->value);
	} else {
		row_value(&row, "value", item->value);
	}
	if (has_metadata) {
		row_number(&row, "mod_revision", item->mod_revision);
		row_number(&row, "create_revision", item->create_revision);
		row_number(&row, "version", item->version);
		if (item->lease == 0 && c->common.is_json)
			row_nothing(&row, "lease");
		else
			row_id(&row, "lease", item->lease);
	}
	row_close(&row);
}

static void print(const struct get_config *c, const struct kv_reply *reply, struct out *out)
{
	struct row row;

	if (c->is_count) {
		common_row(&row, &c->common, out);
		row_number(&row, "count", reply->results[0].count);
		row_close(&row);
	}
	for (size_t i = 0; i < reply->item_count; i++)
		if (c->is_raw)
			out_add(out, reply->items[i].value);
		else
			print_item(c, &reply->items[i], out);
}

/* Print the range, page by page. Return EXIT_NO if it has no keys. */
static enum exit_code get(const struct get_config *c, struct store *store, struct kv_range range,
			  struct out *out)
{
	struct pages pages = pages_of(range);
	enum exit_code code = EXIT_YES;
	struct kv_reply reply;
	bool is_empty = false, has_printed = false;
	struct err err;

	kv_reply_init(&reply);
	while (!pages.is_over && code == EXIT_YES && !out_has_no_reader(out)) {
		enum store_result result = pages_next(&pages, store, &reply, &err);

		/* The keys exist, but a compaction has discarded the revision of the first page. */
		if (result == STORE_REFUSED && has_printed) {
			err_wrap(&err, 0, "cannot read the remaining keys");
			result = STORE_UNAVAILABLE;
		}
		code = store_report_answer(result, &err);
		if (code != EXIT_YES)
			break;
		is_empty = reply.results[0].count == 0;
		print(c, &reply, out);
		has_printed = true;
	}
	kv_reply_release(&reply);
	pages_release(&pages);
	return is_empty ? EXIT_NO : code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct get_config *c = given;
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES), end = BUF_INIT(LIMIT_RECORD_BYTES);
	struct kv_range range = { .limit = c->limit,
				  .revision = c->revision,
				  .is_keys_only = c->is_keys != 0,
				  .is_count_only = c->is_count != 0 };
	struct store *store = NULL;
	enum exit_code code;

	if (common_read_key(&c->common, operands.items[0], c->has_prefix != 0, &bytes,
			    &range.keys.key))
		code = common_open(&c->common, &store);
	else
		code = EXIT_USAGE;
	if (code == EXIT_YES) {
		if (c->has_prefix)
			range.keys = store_prefix(range.keys.key, &end);
		code = get(c, store, range, out);
	}
	store_free(store);
	buf_release(&bytes);
	buf_release(&end);
	return code;
}

const struct opt_verb get_verb = {
	.name = "get",
	.summary = "Print the value of a key, or all keys with a prefix.",
	.operands = "KEY",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl get --prefix web/\n",
};
