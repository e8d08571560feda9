/*
 * paxosctl copy: copies the keys of one store to another.
 */
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "os/fs/key_file.h"
#include "os/log.h"
#include "bin/paxosctl/copy/transfer.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

/* How to connect to one of the stores. */
struct side_config {
	struct tls_options tls;
	const char *credentials; /* a file with NAME:PASSWORD */
};

struct copy_config {
	struct side_config from, to;
	uint64_t timeout_ms;
	int is_dry_run, may_overwrite, allows_lower_tokens, is_json, is_hex;
};

/* A request may have to count a million keys. */
static struct copy_config config = { .timeout_ms = 30000 };

#define SIDE_OPTIONS(side, text) \
	OPT_TEXT(#side "-credentials", 0, copy_config, side.credentials, "FILE", \
		 "read NAME:PASSWORD for " text " from FILE", .hint = OPT_HINT_FILE), \
		OPT_TEXT(#side "-tls-ca", 0, copy_config, side.tls.ca, "FILE", \
			 "CA certificates for verifying " text, .hint = OPT_HINT_FILE, \
			 .is_reloadable = true), \
		OPT_TEXT(#side "-tls-cert", 0, copy_config, side.tls.cert, "FILE", \
			 "certificate to present to " text, .hint = OPT_HINT_FILE, \
			 .is_reloadable = true), \
		OPT_TEXT(#side "-tls-key", 0, copy_config, side.tls.key, "FILE", \
			 "private key for --" #side "-tls-cert", .hint = OPT_HINT_FILE, \
			 .is_reloadable = true), \
		OPT_TEXT(#side "-tls-crl", 0, copy_config, side.tls.crl, "FILE", \
			 "certificate revocation lists for " text, .hint = OPT_HINT_FILE, \
			 .is_reloadable = true)

static const struct opt options[] = {
	OPT_FLAG("dry-run", 0, copy_config, is_dry_run, "compare the stores, and change nothing"),
	OPT_FLAG("overwrite", 0, copy_config, may_overwrite,
		 "replace keys that differ, but never undo a sequence or result"),
	OPT_FLAG("allow-lower-tokens", 0, copy_config, allows_lower_tokens,
		 "copy even if fencing tokens go backwards, as on etcd"),
	SIDE_OPTIONS(from, "the source"),
	SIDE_OPTIONS(to, "the destination"),
	OPT_SECONDS("store-timeout", 0, copy_config, timeout_ms, "TIME", 1, 86400000,
		    "timeout for each store request (default: 30s)"),
	OPT_JSON(copy_config),
	OPT_FLAG("hex", 'x', copy_config, is_hex, "print keys in hexadecimal"),
	{ .name = NULL },
};

/* Return whether url names a local store that opening would create: its file is absent or empty. */
static bool is_missing_file(const char *url)
{
	const struct span scheme = SPAN_LITERAL(STORE_LOCAL);
	struct store_choice choice;
	bool is_missing = false;
	struct stat status;

	if (store_options_choose(&choice, &(struct store_options){ .url = url }, NULL) == 0 &&
	    span_starts(span_str(choice.url), scheme)) {
		if (stat(choice.location + scheme.len, &status) == 0)
			is_missing = status.st_size == 0;
		else
			is_missing = errno == ENOENT;
	}
	store_choice_release(&choice);
	return is_missing;
}

/* Read NAME:PASSWORD, without its trailing newline. */
static enum exit_code read_credentials(struct copy_side *side, const char *path, struct buf *out)
{
	int r = key_file_check_exists(path, &side->err);

	if (r == 0)
		r = key_file_read(path, /* size_min */ 1, out, &side->err);
	if (r < 0) {
		log_error_cause(&side->err, "cannot read the credentials for the %s", side->name);
		return exit_from_errno(r);
	}
	/*
	 * A colon must precede the first newline. span_find returns the length if there is no
	 * match.
	 */
	if (span_find(buf_span(out), ':') >= span_find(buf_span(out), '\n')) {
		log_error("%s: the first line is not NAME:PASSWORD", path);
		return EXIT_MALFORMED;
	}
	out->data[strcspn(out->data, "\n")] = '\0';
	return EXIT_YES;
}

/* Open the store at url as side->store, with the TLS files and credentials given for that side. */
static enum exit_code open_side(struct copy_side *side, const char *url,
				const struct side_config *given, uint64_t timeout_ms)
{
	struct store_options wanted = { .url = url, .timeout_ms = timeout_ms, .tls = given->tls };
	struct buf login = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	enum exit_code code = EXIT_YES;
	struct store *store;
	int r = 0;

	if (given->credentials != NULL) {
		code = read_credentials(side, given->credentials, &login);
		wanted.login = login.data;
	}
	if (code == EXIT_YES)
		r = store_open_options(&store, &wanted, &side->err);
	buf_release(&login);
	if (r < 0) {
		log_error_cause(&side->err, "%s", side->name);
		return store_open_exit(r);
	}
	if (code == EXIT_YES)
		side->store = store;
	return code;
}

/* Validate both URLs, and open the source and the destination. */
static enum exit_code open_sides(const struct copy_config *c, const char *from, const char *to,
				 struct pass_context *out)
{
	const char *from_error = store_url_validate(from), *to_error = store_url_validate(to);
	enum exit_code code;

	if (from_error != NULL || to_error != NULL) {
		log_error("%s: %s", from_error != NULL ? out->from.name : out->to.name,
			  from_error != NULL ? from_error : to_error);
		return EXIT_USAGE;
	}
	if (is_missing_file(from)) {
		log_error("cannot copy: the source %s does not exist", from);
		return EXIT_NO_INPUT;
	}
	code = open_side(&out->from, from, &c->from, c->timeout_ms);
	if (code != EXIT_YES)
		return code;
	if (c->is_dry_run && is_missing_file(to))
		return code; /* a dry run must not create the file, which counts as empty */
	return open_side(&out->to, to, &c->to, c->timeout_ms);
}

static void print_totals(const struct pass_context *c, const struct pass_counts *counts)
{
	struct row row;

	row_open(&row, c->out, c->row_form | ROW_TABLE);
	row_text(&row, "status", span_str(c->is_dry_run ? "dry-run" : "done"));
	row_number(&row, "copied", counts->copied);
	row_number(&row, "unchanged", counts->unchanged);
	row_number(&row, "replaced", counts->replaced);
	row_number(&row, "kept", counts->kept);
	row_close(&row);
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct copy_config *c = given;
	struct pass_context context = {
		.from.name = "source",
		.to.name = "destination",
		.leases = { .from = &context.from, .to = &context.to },
		.may_overwrite = c->may_overwrite,
		.is_dry_run = c->is_dry_run,
		.out = out,
		.row_form = (c->is_json ? ROW_JSON : 0U) | (c->is_hex ? ROW_HEX : 0U),
	};
	struct pass_counts counts;
	enum exit_code code;

	kv_reply_init(&context.from.reply);
	kv_reply_init(&context.to.reply);
	code = open_sides(c, operands.items[0], operands.items[1], &context);
	if (code == EXIT_YES)
		code = transfer_run(&context, c->allows_lower_tokens, &counts);
	if (code == EXIT_YES)
		print_totals(&context, &counts);
	lease_map_release(&context.leases);
	kv_reply_release(&context.from.reply);
	kv_reply_release(&context.to.reply);
	store_free(context.from.store);
	store_free(context.to.store);
	return code;
}

static const struct opt_group option_groups[] = {
	{ .title = "Copying", .first = "dry-run" },
	{ .title = "Source", .first = "from-credentials" },
	{ .title = "Destination", .first = "to-credentials" },
	{ .title = "Requests and output", .first = "store-timeout" },
	{ .title = NULL },
};

const struct opt_verb copy_verb = {
	.name = "copy",
	.summary = "Copy counters, results and keys to another store.",
	.page = "paxosctl-cluster",
	.operands = "FROM TO",
	.operands_min = 2,
	.operands_max = 2,
	.options = options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "paxosctl copy local:old.db local:new.db\n",
};
