/*
 * Validates the settings of a health check, reads the files that they name, and stores the result
 * in an immutable struct probe_spec.
 *
 * A setting that cannot apply to the target, such as an expected HTTP status for a tcp:// target,
 * is an error. If the setting were ignored, the user would rely on a test that is never made.
 */
#include "bin/hbmon/probe/probe_spec.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/redact.h"
#include "codec/hash/xxh.h"
#include "codec/regex.h"
#include "net/http/header_list.h"
#include "net/http/http_loop.h"
#include "net/sql/mariadb_library.h"
#include "net/unix_socket.h"
#include "os/fs/key_file.h"
#include "os/fs/trust.h"
#include "os/log.h"
#include "process/shell.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/probe/probe_http.h"
#include "bin/hbmon/probe/probe_mysql.h"
#include "bin/hbmon/probe/probe_postgres.h"

#include "base/banned.h"

enum {
	METHOD_BYTES = 32
};

#define COMMAND_PREFIX "exec:"

struct probe_tls {
	struct probe_tls *next; /* in the pool */
	struct tls_client *client;
	struct tls_client *anonymous; /* without the client certificate; NULL if there is none */
	bool is_for_curl; /* it offers HTTP in the handshake */
	size_t references;
};

/* The state of probe_spec_open. */
struct builder {
	struct probe_spec *spec;
	const struct probe_settings *settings;
	const char *key; /* the option that is being applied */
	struct err *err;
};

static char *copy_text(const char *text)
{
	return text == NULL ? NULL : mem_copy(text, strlen(text));
}

static int refuse(struct builder *b, const char *key, const char *why)
{
	b->key = key;
	return err_set(b->err, -EINVAL, "%s", why);
}

/* --- TLS. */

static bool is_same_path(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static struct probe_tls *find_tls(const struct probe_tls_pool *pool, const struct tls_options *o,
				  bool is_for_curl)
{
	for (struct probe_tls *t = pool == NULL ? NULL : pool->first; t != NULL; t = t->next) {
		const struct tls_options *files = tls_client_options(t->client);

		if (t->is_for_curl == is_for_curl && is_same_path(files->ca, o->ca) &&
		    is_same_path(files->cert, o->cert) && is_same_path(files->key, o->key) &&
		    is_same_path(files->crl, o->crl))
			return t;
	}
	return NULL;
}

static void release_tls(struct probe_tls *t)
{
	if (t == NULL || --t->references > 0)
		return;
	tls_client_free(t->client);
	tls_client_free(t->anonymous);
	mem_free(t);
}

static struct probe_tls *new_tls(struct probe_tls_pool *pool, const struct tls_options *o,
				 bool is_for_curl)
{
	struct probe_tls *t = mem_zalloc(1, sizeof(*t));
	const struct tls_options anonymous = { .ca = o->ca, .crl = o->crl };
	const char *protocols = is_for_curl ? "http/1.1" : NULL;

	t->is_for_curl = is_for_curl;
	t->client = tls_client_new(o, protocols);
	if (o->cert != NULL)
		t->anonymous = tls_client_new(&anonymous, protocols);
	if (pool != NULL) {
		t->next = pool->first;
		t->references++;
		pool->first = t;
	}
	return t;
}

/* Return the name of the first TLS option that is set, to which an error is attributed. */
static const char *first_tls_key(const struct tls_options *o)
{
	if (o->ca != NULL)
		return "tls-ca";
	if (o->cert != NULL)
		return "tls-cert";
	if (o->key != NULL)
		return "tls-key";
	return o->crl != NULL ? "tls-crl" : "target";
}

/* Validate and store tls-pin and tls-name, which say what certificate the target must present. */
static int set_identity(struct builder *b)
{
	const char *name = b->settings->tls_name, *pin = b->settings->tls_pin;
	struct probe_spec *spec = b->spec;
	struct buf text = BUF_INIT(PROBE_URL_BYTES);
	struct url_host host;

	if (pin != NULL && !probe_kind_uses_curl(probe_kind_of(spec->url.scheme)))
		return refuse(b, "tls-pin", "a database cannot be pinned; use tls-ca and tls-name");
	/* libcurl would take anything else for the name of a file. */
	if (pin != NULL && !span_starts(span_str(pin), SPAN_LITERAL("sha256//")))
		return refuse(b, "tls-pin", "a pin must have the form sha256//BASE64");
	if (pin != NULL && b->settings->tls.crl != NULL)
		return refuse(b, "tls-pin", "a pin cannot be combined with tls-crl");
	spec->tls_pin = copy_text(pin);
	if (name == NULL)
		return 0;
	if (url_parse_host(span_str(name), &host) != NULL || host.port != 0)
		return refuse(b, "tls-name", "the expected name must be a host name");
	if (spec->proxy != NULL)
		return refuse(b, "proxy", "cannot be combined with tls-name");
	buf_addf(&text, "%s:%u", name, url_port(&spec->url));
	spec->tls_authority = buf_detach(&text, NULL);
	return 0;
}

/*
 * Refuse the TLS settings that cannot apply to the target, and otherwise give the spec a TLS
 * client, which it shares through pool. A plain http target gets one too, for redirects to https.
 */
static int set_tls(struct builder *b, struct probe_tls_pool *pool)
{
	static const char needs_tls[] = "TLS options require a target with TLS";
	const struct tls_options *options = &b->settings->tls;
	struct probe_spec *spec = b->spec;
	const struct probe_kind *kind = probe_kind_of(spec->url.scheme);
	const bool uses_curl = probe_kind_uses_curl(kind);
	struct tls_credentials *credentials;
	int r;

	if (!kind->has_tls && (b->settings->tls_name != NULL || b->settings->tls_pin != NULL))
		return refuse(b, "target", needs_tls);
	/*
	 * Some targets, such as tcp, icmp or a command, never see a certificate.
	 * They may inherit certificate-warning from a pattern, but must not set it themselves.
	 */
	if (!probe_kind_may_use_tls(kind) &&
	    spec->certificate_warning_ms != PROBE_WARN_BY_LIFETIME &&
	    !b->settings->inherits_certificate_warning)
		return refuse(b, "certificate-warning", "requires a target with TLS");
	b->key = first_tls_key(options);
	if (!probe_kind_may_use_tls(kind))
		return tls_options_is_specified(*options) ? refuse(b, b->key, needs_tls) : 0;
	r = uses_curl ? http_loop_load(b->err) : 0;
	if (r == 0)
		r = set_identity(b);
	if (r < 0)
		return r;
	spec->tls = find_tls(pool, options, uses_curl);
	if (spec->tls == NULL)
		spec->tls = new_tls(pool, options, uses_curl);
	spec->tls->references++;
	/* Unless an http target has TLS options of its own, its files are read on first use. */
	if (!kind->has_tls && (b->settings->inherits_tls || !tls_options_is_specified(*options)))
		return 0;
	/* Read the files now, so that any error in them is reported at once. */
	return tls_client_credentials(spec->tls->client, &credentials, b->err);
}

/* --- The target. */

static const char *parse_target(const char *target, struct url *url)
{
	struct span text = span_str(target);
	const char *why;

	if (probe_spec_is_command(target)) {
		url->scheme = URL_NO_SCHEME;
		return NULL;
	}
	if (!probe_url_is_supported(text))
		return "expected " PROBE_URL_FORMS " or exec:COMMAND";
	why = probe_url_parse(text, url);
	return why == NULL && url_scheme_is_http(url->scheme) ? http_loop_validate_url(target)
							      : why;
}

static char *shown_target(const struct probe_spec *spec)
{
	const struct url *url = &spec->url;
	struct buf text = BUF_INIT(2 * PROBE_URL_BYTES);

	if (url->scheme == URL_NO_SCHEME)
		return copy_text("exec");
	if (probe_url_is_socket(span_str(spec->target)))
		return copy_text(spec->target);
	probe_url_write_origin(url, &text);
	if (!spec->is_path_secret)
		buf_add(&text, url->path);
	return buf_detach(&text, NULL);
}

static int read_secret(struct builder *b, const char *key, const char *path, struct buf *out)
{
	int r = key_file_check_exists(path, b->err);

	b->key = key;
	return r < 0 ? r : key_file_read_text(path, out, b->err);
}

/* Validate the paths of those servers of the target that are Unix sockets. */
static int check_sockets(struct builder *b)
{
	struct buf path = BUF_INIT(2 * PROBE_URL_BYTES);
	struct url url;
	int r = 0;

	for (size_t i = 0; r == 0 && probe_spec_server(b->spec, i, &url); i++) {
		buf_reset(&path);
		probe_url_write_socket(span_str(b->spec->target), &url, &path);
		if (path.size > 0 && unix_socket_check_path(path.data, b->err) < 0)
			r = -EINVAL;
	}
	buf_release(&path);
	return r;
}

/* Read the target from the settings or from target-file, validate it, and store it in the spec. */
static int set_target(struct builder *b)
{
	const struct probe_settings *settings = b->settings;
	struct probe_spec *spec = b->spec;
	const char *why;

	b->key = "target";
	if (settings->target_file != NULL) {
		struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
		int r = read_secret(b, "target-file", settings->target_file, &text);
		struct span target = span_trim(buf_span(&text));

		if (r == 0 && !span_starts(target, span_str(COMMAND_PREFIX)))
			r = key_files_check_line(target, b->err);
		if (r == 0)
			spec->target = mem_copy(target.data, target.len);
		buf_release(&text);
		if (r < 0)
			return r;
	} else if (settings->target != NULL) {
		spec->target = copy_text(settings->target);
	} else {
		return refuse(b, b->key, "required, such as target = https://example.org/");
	}
	why = parse_target(spec->target, &spec->url);
	if (why != NULL)
		return refuse(b, b->key, why);
	if (spec->url.scheme == URL_NO_SCHEME) /* the target is exec:COMMAND */
		spec->command = spec->target + strlen(COMMAND_PREFIX);
	spec->is_path_secret = settings->target_file != NULL;
	spec->shown = shown_target(spec);
	redact_urls(spec->shown);
	/* For a command, check its syntax and whether it may be run. command is NULL for a URL. */
	if (shell_check(SHELL_POSIX, spec->command, b->err) < 0)
		return -EINVAL;
	return spec->command == NULL ? 0 : trust_check_command(spec->command, NULL, b->err);
}

/* --- HTTP. */

/* For a target that is not an HTTP URL, refuse the first option that applies only to HTTP. */
static int refuse_http_keys(struct builder *b)
{
	const struct probe_settings *settings = b->settings;
	const struct {
		const char *key;
		bool is_set;
	} keys[] = { { "http-method", settings->method != NULL },
		     { "header", settings->headers.count > 0 },
		     { "header-file", settings->header_file != NULL },
		     { "body", settings->body != NULL },
		     { "body-file", settings->body_file != NULL },
		     { "http-status", settings->status != NULL },
		     { "body-match", settings->body_matches.count > 0 },
		     { "proxy", settings->proxy != NULL },
		     { "redirects", settings->redirects != PROBE_REDIRECTS_UNSET &&
					    !settings->inherits_redirects } };

	for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
		if (keys[i].is_set)
			return refuse(b, keys[i].key, "requires an http:// or https:// URL");
	return 0;
}

static int add_header_file(struct builder *b, const char *path)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = read_secret(b, "header-file", path, &text);

	if (r == 0)
		r = header_list_add_file(&b->spec->headers, path, buf_span(&text), b->err);
	buf_release(&text);
	return r;
}

static int set_headers(struct builder *b)
{
	const struct probe_settings *settings = b->settings;

	for (size_t i = 0; i < settings->headers.count; i++) {
		const char *why =
			header_list_add(&b->spec->headers, span_str(settings->headers.items[i]));

		if (why != NULL)
			return refuse(b, "header", why);
	}
	return settings->header_file == NULL ? 0 : add_header_file(b, settings->header_file);
}

static int set_body(struct builder *b)
{
	const struct probe_settings *settings = b->settings;
	int r;

	if (settings->body != NULL)
		buf_add_str(&b->spec->body, settings->body);
	if (buf_error(&b->spec->body) < 0)
		return refuse(b, "body", "the limit is 64 KiB");
	if (settings->body_file == NULL)
		return 0;
	b->key = "body-file";
	r = trust_read(settings->body_file, TRUST_INPUT, &b->spec->body, NULL, b->err);
	return r < 0 ? err_wrap(b->err, r, "%s", settings->body_file) : 0;
}

/* Copy and validate the regular expressions that the response's body must match. */
static int set_body_matches(struct builder *b)
{
	const struct opt_texts *patterns = &b->settings->body_matches;
	struct probe_spec *s = b->spec;
	int r = 0;

	if (patterns->count == 0)
		return 0;
	b->key = "body-match";
	s->body_matches = mem_zalloc(patterns->count, sizeof(s->body_matches[0]));
	for (size_t i = 0; r == 0 && i < patterns->count; i++) {
		s->body_matches[s->body_match_count++] = copy_text(patterns->items[i]);
		r = regex_check(patterns->items[i], b->err);
	}
	return r;
}

static int set_proxy(struct builder *b)
{
	struct probe_spec *s = b->spec;
	const char *why = http_loop_validate_proxy(b->settings->proxy);

	s->proxy = copy_text(b->settings->proxy);
	if (why == NULL)
		why = probe_url_parse(span_str(s->proxy), &s->proxy_url);
	return why == NULL ? 0 : refuse(b, "proxy", why);
}

static const char *method_of(const struct probe_settings *settings, bool has_body)
{
	if (settings->method != NULL)
		return settings->method;
	return has_body ? "POST" : "GET";
}

/* Validate and store the settings of an HTTP request, and of the response that is expected. */
static int set_http(struct builder *b)
{
	const struct probe_settings *settings = b->settings;
	struct probe_spec *spec = b->spec;
	bool has_body = settings->body != NULL || settings->body_file != NULL;
	int r;

	spec->method = copy_text(method_of(settings, has_body));
	spec->status = copy_text(settings->status != NULL ? settings->status : "200-299");
	if (!header_list_is_token(span_str(spec->method)) || strlen(spec->method) > METHOD_BYTES)
		return refuse(b, "http-method",
			      "expected an HTTP method, such as GET, HEAD or POST");
	/* Only the list's syntax matters here. */
	if (probe_http_status_is_listed(spec->status, 0) < 0)
		return refuse(b, "http-status",
			      "expected statuses from 200 up, such as 200,401-403");
	if (settings->body_matches.count > 0 && strcmp(spec->method, "HEAD") == 0)
		return refuse(b, "body-match", "the response to HEAD has no body");
	r = set_body_matches(b);
	if (r == 0)
		r = set_headers(b);
	if (r == 0 && settings->proxy != NULL)
		r = set_proxy(b);
	return r < 0 ? r : set_body(b);
}

/* --- Public functions. */

/*
 * Hash everything that determines how the target is checked, so that a reload can detect changes.
 */
static uint64_t hash_spec(const struct probe_spec *s, const struct tls_options *tls)
{
	const char *const texts[] = {
		s->target, s->method, s->status, tls->ca,          tls->cert,
		tls->key,  tls->crl,  s->proxy,  s->tls_authority, s->tls_pin
	};
	const uint64_t numbers[] = { s->interval_ms,
				     s->timeout_ms,
				     s->rise,
				     s->fall,
				     s->max_latency_ms,
				     s->redirects,
				     s->certificate_warning_ms };
	uint64_t hash = xxh64(span_of(numbers, sizeof(numbers)), 0);

	for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
		hash = xxh64(span_str(texts[i] == NULL ? "" : texts[i]), hash);
	for (size_t i = 0; i < s->body_match_count; i++)
		hash = xxh64(span_str(s->body_matches[i]), hash);
	return xxh64(buf_span(&s->body), xxh64(buf_span(&s->headers), hash));
}

bool probe_spec_is_command(const char *target)
{
	return span_starts(span_str(target), SPAN_LITERAL(COMMAND_PREFIX));
}

const char *probe_spec_validate_target(const char *target)
{
	struct url url;

	return parse_target(target, &url);
}

int probe_spec_open(struct probe_spec **out, const struct probe_settings *settings,
		    struct probe_tls_pool *pool, const char **key_out, struct err *err)
{
	struct probe_spec *spec = mem_zalloc(1, sizeof(*spec));
	struct builder b = { .spec = spec, .settings = settings, .err = err };
	int r;

	*spec = (struct probe_spec){ .interval_ms = settings->interval_ms,
				     .timeout_ms = settings->timeout_ms,
				     .rise = settings->rise,
				     .fall = settings->fall,
				     .max_latency_ms = settings->max_latency_ms,
				     .headers = BUF_INIT(PROBE_HTTP_HEADERS_BYTES),
				     .body = BUF_INIT(PROBE_HTTP_BODY_BYTES),
				     .redirects = settings->redirects == PROBE_REDIRECTS_UNSET
							  ? PROBE_REDIRECTS_DEFAULT
							  : settings->redirects,
				     .certificate_warning_ms = settings->certificate_warning_ms,
				     .references = 1 };
	/* An explicit number of redirects allows those to other hosts. */
	spec->stays_on_host =
		settings->stays_on_host && settings->redirects == PROBE_REDIRECTS_UNSET;
	spec->allows_foreign_page = settings->redirects != PROBE_REDIRECTS_UNSET;
	r = set_target(&b);
	if (r == 0)
		r = check_sockets(&b);
	if (r == 0 && spec->url.scheme == URL_MYSQL)
		r = mariadb_library_load(err);
	if (r == 0)
		r = url_scheme_is_http(spec->url.scheme) ? set_http(&b) : refuse_http_keys(&b);
	if (r == 0)
		r = set_tls(&b, pool);
	if (r < 0) {
		*key_out = b.key;
		probe_spec_release(spec);
		return r;
	}
	spec->hash = hash_spec(spec, &settings->tls);
	*out = spec;
	return 0;
}

bool probe_spec_warn(const struct probe_spec *spec)
{
	const struct span server = spec->url.authority;

	if (spec->url.scheme != URL_TCP || spec->url.host.port != PROBE_MYSQL_PORT)
		return false;
	log_warning_hint(LOG_TEXT("%s: MySQL and MariaDB ban a host after 100 such checks, and "
				  "then refuse its applications too",
				  spec->shown),
			 "use mysql://USER@%.*s, with :PASSWORD after the user", (int)server.len,
			 server.data);
	return true;
}

struct probe_spec *probe_spec_retain(struct probe_spec *spec)
{
	spec->references++;
	return spec;
}

void probe_spec_release(struct probe_spec *spec)
{
	if (spec == NULL || --spec->references > 0)
		return;
	release_tls(spec->tls);
	buf_release(&spec->headers);
	buf_release(&spec->body);
	for (size_t i = 0; i < spec->body_match_count; i++)
		mem_free(spec->body_matches[i]);
	mem_free(spec->body_matches);
	mem_free(spec->proxy);
	mem_free(spec->tls_authority);
	mem_free(spec->tls_pin);
	mem_free(spec->status);
	mem_free(spec->method);
	mem_free(spec->shown);
	mem_free(spec->target);
	mem_free(spec);
}

void probe_spec_disable_globbing(struct probe_spec *spec)
{
	static const char prefix[] = COMMAND_PREFIX "set -f; ";
	struct buf text = BUF_INIT(sizeof(prefix) + strlen(spec->command));

	buf_addf(&text, "%s%s", prefix, spec->command);
	mem_free(spec->target);
	spec->target = copy_text(text.data);
	spec->command = spec->target + strlen(COMMAND_PREFIX);
	buf_release(&text);
}

bool probe_spec_server(const struct probe_spec *spec, size_t index, struct url *out)
{
	if (spec->url.scheme == URL_POSTGRES)
		return probe_postgres_server(probe_url_skip_jdbc(span_str(spec->target)), index,
					     out);
	*out = spec->url;
	return index == 0;
}

struct tls_client *probe_spec_tls(const struct probe_spec *spec, bool is_trusted)
{
	const struct probe_tls *t = spec->tls;

	return is_trusted || t->anonymous == NULL ? t->client : t->anonymous;
}

void probe_tls_pool_release(struct probe_tls_pool *pool)
{
	while (pool->first != NULL) {
		struct probe_tls *t = pool->first;

		pool->first = t->next;
		release_tls(t);
	}
}
