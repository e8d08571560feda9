/*
 * Checks that the operands of `ckcheck fetch` suit its options, and builds from them the list of
 * files to fetch (plan.h).
 *
 * When a single file is fetched with --expect, its local name comes from the command line, and
 * never from a server.
 */
#include "bin/ckcheck/fetch/operands.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/url.h"
#include "net/http/header_list.h"
#include "os/fs/key_file.h"
#include "os/log.h"
#include "bin/ckcheck/fetch/rules.h"
#include "bin/ckcheck/single/manifest_lookup.h"

#include "base/banned.h"

static enum exit_code refuse(const char *why, const char *hint)
{
	log_error_hint(why, "%s", hint);
	return EXIT_USAGE;
}

enum exit_code operands_check(const struct fetch_config *config, struct opt_operands operands)
{
	const char *const single_file_hint =
		"for one file: ckcheck fetch --expect DIGEST [-o FILE] URL";

	if (config->expected == NULL && config->output != NULL)
		return refuse("-o requires --expect", "for a manifest, use -C DIR");
	if (config->expected == NULL && operands.count < 2)
		return refuse("fetch requires a MANIFEST and a SOURCE", single_file_hint);
	if (config->expected == NULL)
		return EXIT_YES;
	/* The remaining checks are for --expect. */
	if (config->output != NULL && strcmp(config->output, "-") == 0)
		return refuse("fetch cannot write to standard output",
			      "to verify a stream, use ckcheck pipe");
	for (size_t i = 0; i < operands.count; i++)
		if (!download_is_url(operands.items[i]))
			return refuse("with --expect, every operand must be an HTTP(S) URL",
				      single_file_hint);
	return EXIT_YES;
}

/*
 * Check that the URLs suit --header-file: they must have one origin, and no credentials of their
 * own. Mirrors are not trusted, so one must not get the headers that are meant for another.
 */
static enum exit_code check_one_origin(struct opt_operands operands)
{
	struct url previous = { .scheme = URL_NO_SCHEME }, url;

	for (size_t i = 0; i < operands.count; i++) {
		if (url_parse(span_str(operands.items[i]), &url) != NULL)
			continue; /* a local path; invalid URLs have been refused */
		if (url.user.data != NULL)
			return refuse("with --header-file, a URL cannot have a user or a password",
				      "");
		if (previous.scheme != URL_NO_SCHEME && !url_has_same_origin(&previous, &url))
			return refuse("with --header-file, all URLs must have one origin",
				      "run fetch once for each scheme, host and port");
		previous = url;
	}
	if (previous.scheme == URL_HTTP)
		log_warning("the headers of --header-file are not encrypted over http://");
	return EXIT_YES;
}

enum exit_code operands_read_headers(const struct fetch_config *config,
				     struct opt_operands operands, struct download_tls *tls)
{
	const char *path = config->header_file;
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct buf headers = BUF_INIT(2 * LIMIT_KEY_FILE_BYTES);
	struct err err;
	int r;

	if (path == NULL)
		return EXIT_YES;
	if (strcmp(path, "-") == 0 && strcmp(operands.items[0], "-") == 0)
		return refuse("the manifest and the headers cannot both be standard input", "");
	if (check_one_origin(operands) != EXIT_YES)
		return EXIT_USAGE;
	r = key_file_check_exists(path, &err);
	if (r == 0)
		r = key_file_read_text(path, &text, &err);
	if (r == 0 && header_list_add_file(&headers, path, buf_span(&text), &err) < 0)
		r = -EBADMSG;
	if (r == 0)
		tls->headers = buf_detach(&headers, NULL);
	else
		log_error_cause(&err, "cannot use --header-file");
	buf_release(&text);
	buf_release(&headers);
	return r == 0 ? EXIT_YES : exit_from_errno(r);
}

/*
 * Store the local name of the file of --expect in `name`: the last component of `output` (-o), or
 * else that of the URL. Log an error and return EXIT_USAGE if it is not acceptable.
 */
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

/* Look up the digests of the file at `url` in the manifest of --expect. */
static enum exit_code look_up_digests(struct manifest_lookup lookup, const char *url,
				      struct expected_digests *expected)
{
	struct buf path = BUF_INIT(SIZE_MAX);
	enum exit_code code;

	buf_add_char(&path, '/');
	(void)url_decode(url_split(span_str(url)).path, &path); /* a stray '%' stands for itself */
	lookup.path = path.data;
	lookup.name = path_name(path.data);
	if (lookup.name[0] == '\0')
		lookup.name = lookup.other_name;
	code = manifest_lookup_run(&lookup, expected);
	buf_release(&path);
	return code;
}

/* Plan the one file of --expect, which is at `url`, and gets the local name `name`. */
static enum exit_code plan_single_file(const struct fetch_config *config, const char *url,
				       const struct download_tls *tls, struct span name,
				       struct plan *plan)
{
	struct expected_digests expected = { .count = 0 };
	char *label = download_label(config->expected);
	const struct manifest_lookup lookup = { .manifest = config->expected,
						.label = label,
						.tls = tls,
						.other_name = name.data,
						.accepts_lone_entry = true,
						.alg = -1 };
	const bool is_list =
		download_is_url(config->expected) || expected_names_file(config->expected);
	enum exit_code code = is_list ? look_up_digests(lookup, url, &expected)
				      : expected_parse(config->expected, lookup.alg, &expected);

	if (code != EXIT_YES && !is_list)
		log_hint("--expect also takes a list of checksums, but no file has that name");
	if (code == EXIT_YES)
		code = plan_expect(plan, name, &expected);
	mem_free(label);
	return code;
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
		code = plan_single_file(config, first, tls, buf_span(&name), plan);
	buf_release(&name);
	return code;
}
