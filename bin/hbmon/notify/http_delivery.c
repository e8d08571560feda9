/*
 * Sends an alert to a receiver's URL, with the receiver's headers and TLS settings.
 *
 * URLs and headers may contain secrets, so error messages show only the host of a URL.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/hbmon/notify/http_delivery.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/text.h"
#include "base/url.h"
#include "collections/list.h"
#include "net/http/http_loop.h"
#include "net/tls/tls_client.h"
#include "os/fs/key_file.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/notify/alertmanager.h"
#include "bin/hbmon/notify/receiver_settings.h"
#include "bin/hbmon/notify/secret_mask.h"
#include "bin/hbmon/notify/template.h"
#include "bin/hbmon/notify/wording.h"

#include "base/banned.h"

enum {
	URLS_MAX = 16,
	URL_BYTES = 4096,
	RETRY_AFTER_S_MAX = 60,
	HEADERS_BYTES = 8192, /* after expansion */
	RESPONSE_BYTES = 200, /* of an error response, in the error message */
	RESPONSE_SEARCH_BYTES = 16384 /* exceeds RESPONSE_BYTES by the length of any secret */
};

struct lines {
	const char **items;
	size_t count, cap;
};

struct request {
	struct request *next, **prev_next;
	struct http_delivery *owner;
	struct http_exchange *exchange;
	const char *url;
	struct buf response; /* the start of the body */
	struct http_delivery_request config; /* its strings and message are no longer valid */
};

struct http_delivery {
	struct arena arena;
	struct lines urls, headers;
	size_t headers_bytes; /* upper bound after expansion */
	uint64_t timeout_ms;
	uint64_t retry_after_s; /* of the last response */
	unsigned status; /* of the last response; 0 if none arrived */
	const char *proxy; /* NULL: as the environment specifies */
	struct tls_client *tls;
	struct http_loop *client;
	struct request *requests;
};

/* --- Configuration. */

static void add_line(struct lines *lines, const char *line)
{
	lines->items = mem_room(lines->items, lines->count, &lines->cap, sizeof(lines->items[0]));
	lines->items[lines->count++] = line;
}

static int add_url(struct http_delivery *d, struct span text, struct err *err)
{
	const char *url = arena_copy(&d->arena, text);
	const char *why = http_loop_validate_url(url);

	if (strcspn(url, " {") < text.len)
		why = "a URL cannot have spaces or placeholders";
	if (why != NULL)
		return err_set(err, -EINVAL, "%s", why);
	if (text.len > URL_BYTES || d->urls.count == URLS_MAX)
		return err_set(err, -EINVAL, "more than %d URLs, or a URL longer than %d bytes",
			       URLS_MAX, URL_BYTES);
	add_line(&d->urls, url);
	return 0;
}

static bool has_name(const char *header, const char *name)
{
	return strncasecmp(header, name, strlen(name)) == 0 && header[strlen(name)] == ':';
}

/* Check that a header starts with "NAME:", and that hbmon does not set this header itself. */
static int check_header_name(const char *header, struct err *err)
{
	static const char *const reserved[] = { "Content-Length",    "Host",
						"Transfer-Encoding", "Idempotency-Key",
						"webhook-id",        "webhook-signature",
						"webhook-timestamp" };
	const char *end = header;

	while (isalnum((unsigned char)*end) || *end == '-' || *end == '_' || *end == '.')
		end++;
	if (end == header || *end != ':')
		return err_set(err, -EINVAL, "expected NAME: VALUE");
	if (has_name(header, "Content-Type"))
		return err_set(err, -EINVAL, "Content-Type is set by the key content-type");
	for (size_t i = 0; i < ARRAY_COUNT(reserved); i++)
		if (has_name(header, reserved[i]))
			return err_set(err, -EINVAL, "%s is set automatically", reserved[i]);
	return 0;
}

/* Validate a configured header of the form "NAME: VALUE", and add it to d. */
static int add_header(struct http_delivery *d, struct span text, struct err *err)
{
	const char *header = arena_copy(&d->arena, text);
	size_t placeholder_count = 0;
	int r = check_header_name(header, err);

	for (size_t i = 0; r == 0 && i < text.len; i++)
		if ((unsigned char)header[i] < ' ' || header[i] == 0x7f)
			r = err_set(err, -EINVAL, "a header cannot have control characters");
	if (r == 0)
		r = template_check(text, TEMPLATE_HEADER, &placeholder_count, err);
	if (r < 0)
		return r;
	/* Count the most that the header can expand to, including the 2 bytes of its CRLF. */
	d->headers_bytes += text.len + 2 + placeholder_count * TEMPLATE_HEADER_VALUE_BYTES;
	if (d->headers_bytes > HEADERS_BYTES)
		return err_set(err, -EINVAL, "the headers exceed %d bytes", HEADERS_BYTES);
	add_line(&d->headers, header);
	return 0;
}

/* The values of a repeatable key, and the lines of the file that its companion key names. */
struct line_source {
	const char *key, *file_key;
	const struct opt_texts *values;
	const char *path;
	int (*add)(struct http_delivery *d, struct span text, struct err *err);
};

/*
 * Pass each value of a repeatable key (url or header) to source->add, and then each nonblank line
 * of the file that its companion key (url-file or header-file) names.
 */
static int read_lines(struct http_delivery *d, const struct config_section *section,
		      const struct line_source *source, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	struct text_lines lines;
	struct span line;
	int r;

	for (size_t i = 0; i < source->values->count; i++)
		if (source->add(d, span_str(source->values->items[i]), err) < 0)
			return config_section_wrap(section, source->key, source->key, err);
	if (source->path == NULL)
		return 0;
	r = key_file_check_exists(source->path, err);
	if (r == 0)
		r = key_file_read_text(source->path, &text, err);
	for (lines = text_lines_of(buf_span(&text)); r == 0 && text_lines_next(&lines, &line);) {
		r = key_files_check_line(line, err);
		if (r == 0 && span_trim(line).len > 0)
			r = source->add(d, span_trim(line), err);
	}
	buf_release(&text);
	if (r < 0)
		return config_section_wrap(section, source->file_key, source->file_key, err);
	return 0;
}

/* Read the URLs, headers, proxy and TLS settings of a [receiver] section into d. */
static int configure(struct http_delivery *d, const struct config_section *section, struct err *err)
{
	const struct receiver_settings *settings = section->values;
	const struct line_source urls = { "url", "url-file", &settings->urls, settings->url_file,
					  add_url };
	const struct line_source headers = { "header", "header-file", &settings->headers,
					     settings->header_file, add_header };

	if (read_lines(d, section, &urls, err) < 0 || read_lines(d, section, &headers, err) < 0)
		return -EINVAL;
	if (d->urls.count == 0)
		return config_section_error(section, NULL, err, "url or url-file is missing");
	if (d->urls.count > 1 && settings->type == RECEIVER_WEBHOOK)
		return err_hint(err,
				config_section_error(
					section, settings->url_file != NULL ? "url-file" : "url",
					err, "a webhook has one URL"),
				"add another receiver");
	d->timeout_ms = settings->route.timeout_ms;
	if (settings->proxy != NULL)
		d->proxy = arena_copy(&d->arena, span_str(settings->proxy));
	d->tls = tls_client_new(NULL, "http/1.1");
	if (http_loop_load(err) < 0 || tls_client_set(d->tls, &settings->tls, err) < 0)
		return config_section_wrap(section, NULL, NULL, err);
	return 0;
}

/* --- Error messages. */

/*
 * Hide the USER:PASSWORD of a URL, which ends at the "@" before the host. url may be NULL, and may
 * lack a scheme, as libcurl allows for a proxy in the environment.
 */
static void hide_user(struct secret_mask *mask, const char *url)
{
	const char *separator = url == NULL ? NULL : strstr(url, "://");
	const char *start = separator == NULL ? url : separator + strlen("://");
	const char *end = start == NULL ? NULL : memrchr(start, '@', strcspn(start, "/?#"));

	if (end != NULL)
		secret_mask_add_user(mask, span_of(start, (size_t)(end - start)));
}

/* Append the start of the server's text as one line, without the parts that may be secrets. */
static void add_redacted(struct buf *out, const struct request *r, const char *proxy_variable,
			 struct span text)
{
	const struct http_delivery *d = r->owner;
	struct url url = url_split(span_str(r->url));
	struct secret_mask *mask = secret_mask_new(text, wording_head(text, RESPONSE_BYTES).len);

	hide_user(mask, r->url);
	hide_user(mask, proxy_variable != NULL ? getenv(proxy_variable) : d->proxy);
	/* Hide everything from the path to the end of the URL, and the value of each header. */
	secret_mask_add_words(mask, span_str(url.path.data));
	for (size_t i = 0; i < d->headers.count; i++)
		secret_mask_add_words(mask,
				      span_trim(span_str(strchr(d->headers.items[i], ':') + 1)));
	secret_mask_write(mask, out);
	secret_mask_free(mask);
}

/* Append the reason for a failed request, without the address if that only repeats host. */
static void add_reason(struct buf *out, struct span host, const struct http_answer *answer)
{
	struct err cause;

	if (answer->peer != NULL && span_equal(host, span_str(answer->peer))) {
		(void)err_set_errno(&cause, answer->connect_error);
		buf_addf(out, "cannot connect: %s", cause.text);
	} else {
		buf_add(out, wording_head(span_str(answer->reason), LIMIT_ERR_BYTES));
	}
}

/* Write to err why a request has failed, as "HOST: REASON", without any secrets. */
static void describe(const struct request *request, const struct http_answer *answer,
		     struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_ERR_BYTES);
	struct span host = url_split(span_str(request->url)).authority, reason;
	char time[NUM_TEXT_BYTES];

	if (answer->status != 0) {
		/* The server has responded, so quote the start of its response. */
		buf_addf(&text, "HTTP status %u%s", answer->status,
			 request->response.size > 0 ? ": " : "");
		add_redacted(
			&text, request, answer->proxy_variable,
			span_of(buf_span(&request->response).data,
				(size_t)num_min(request->response.size, RESPONSE_SEARCH_BYTES)));
	} else if (answer->is_late) {
		buf_addf(&text, "timed out after %s",
			 num_duration_text(request->owner->timeout_ms, time));
		/* Name the address that did not respond, unless that would only repeat the host. */
		if (answer->outcome == HTTP_NOT_SENT && answer->peer != NULL &&
		    !span_equal(host, span_str(answer->peer)))
			buf_addf(&text, " while connecting to %s", answer->peer);
	} else {
		add_reason(&text, host, answer);
	}
	reason = span_trim(buf_span(&text));
	(void)err_set(err, 0, "%.*s: %.*s", (int)host.len, host.data, (int)reason.len, reason.data);
	if (answer->status == 0 && answer->hint != NULL)
		(void)err_hint(err, 0, "%s", answer->hint);
	if (request->owner->proxy != NULL) {
		struct span proxy = url_split(span_str(request->owner->proxy)).authority;

		(void)err_wrap(err, 0, "through the proxy %.*s", (int)proxy.len, proxy.data);
	} else if (answer->proxy_variable != NULL) {
		(void)err_wrap(err, 0, "through the proxy in %s", answer->proxy_variable);
	}
	buf_release(&text);
}

/* --- Requests. */

static void free_request(struct request *r)
{
	buf_release(&r->response);
	mem_free(r);
}

static bool on_body(void *arg, struct span piece)
{
	struct request *r = arg;
	size_t room = r->config.response_bytes - r->response.size;

	buf_add(&r->response, span_of(piece.data, piece.len < room ? piece.len : room));
	return piece.len < room;
}

/* Return whether an HTTP status may come with a Retry-After header that asks for a pause. */
static bool is_overloaded(unsigned status)
{
	return status == 429 || status == 503; /* Too Many Requests, Service Unavailable */
}

/*
 * Return whether an HTTP status means that repeating the message is unlikely to help. A receiver
 * that already has a message with this ID may answer 409 if the body has changed since.
 */
static bool is_rejection(unsigned status)
{
	/* Bad Request, Conflict, Content Too Large, Unprocessable Content */
	return status == 400 || status == 409 || status == 413 || status == 422;
}

/* Pass the result of a request to its callback, and free the request. Only 2xx is a success. */
static void on_answer(void *arg, const struct http_answer *answer)
{
	struct request *request = arg;
	unsigned status = answer->status;
	struct err err;
	const struct err *error = status / 100 == 2 ? NULL : &err;

	LIST_UNLINK(request);
	request->owner->status = status;
	request->owner->retry_after_s = is_overloaded(status) ? answer->retry_after_s : 0;
	if (error != NULL)
		describe(request, answer, &err);
	if (request->config.on_response != NULL)
		request->config.on_response(request->config.arg, error,
					    buf_span(&request->response));
	else
		request->config.on_done(request->config.arg, error, is_rejection(status));
	free_request(request);
}

/*
 * Append url. If path is not NULL, insert it before the query, in place of any ALERTMANAGER_PATH.
 */
static void add_target(struct buf *out, const char *url, const char *path)
{
	struct span base = span_of(url, path == NULL ? strlen(url) : strcspn(url, "?#"));
	const char *query = url + base.len;

	if (path != NULL && span_ends(base, SPAN_LITERAL("/")))
		base.len--;
	if (path != NULL && span_ends(base, SPAN_LITERAL(ALERTMANAGER_PATH)))
		base.len -= strlen(ALERTMANAGER_PATH);
	buf_add(out, base);
	if (path != NULL)
		buf_add_str(out, path);
	buf_add_str(out, query);
}

void http_delivery_start(struct http_delivery *d, const struct http_delivery_request *config)
{
	struct request *request = mem_zalloc(1, sizeof(*request));
	struct buf url = BUF_INIT(2 * URL_BYTES), headers = BUF_INIT(2 * HEADERS_BYTES);
	struct http_service service = { .method = config->method,
					.content_type = config->content_type,
					.proxy = d->proxy,
					.tls = d->tls };
	struct http_call call = { .service = &service,
				  .body = config->body.len > 0 ? config->body : SPAN_LITERAL(""),
				  .timeout_ms = d->timeout_ms,
				  .on_body = on_body,
				  .on_done = on_answer,
				  .arg = request };

	*request = (struct request){ .owner = d,
				     .url = d->urls.items[config->url_index],
				     .config = *config };
	/* Read enough of an error response to find the secrets in the part that is quoted. */
	if (config->response_bytes < RESPONSE_SEARCH_BYTES)
		request->config.response_bytes = RESPONSE_SEARCH_BYTES;
	buf_init(&request->response, request->config.response_bytes);
	add_target(&url, request->url, config->path);
	/* The caller's headers come first, then the section's with their placeholders expanded. */
	buf_add_str(&headers, config->headers);
	for (size_t i = 0; i < d->headers.count; i++) {
		template_expand(&headers, span_str(d->headers.items[i]), TEMPLATE_HEADER,
				config->message);
		buf_add_str(&headers, "\r\n");
	}
	call.url = url.data;
	service.headers = headers.data;
	LIST_PUSH(&d->requests, request);
	request->exchange = http_loop_start(d->client, &call);
	buf_release(&headers);
	buf_release(&url);
}

void http_delivery_cancel(struct http_delivery *d)
{
	while (d->requests != NULL) {
		struct request *r = d->requests;

		d->requests = r->next;
		http_loop_cancel(r->exchange);
		free_request(r);
	}
}

/* --- Life cycle. */

int http_delivery_open(struct http_delivery **out, const struct config_section *section,
		       struct loop *loop, struct err *err)
{
	struct http_delivery *d = mem_zalloc(1, sizeof(*d));
	int r = configure(d, section, err);

	if (r == 0 && loop != NULL && http_loop_open(&d->client, loop, err) < 0)
		r = config_section_wrap(section, NULL, NULL, err);
	if (r < 0) {
		http_delivery_free(d);
		return r;
	}
	*out = d;
	return 0;
}

void http_delivery_free(struct http_delivery *d)
{
	if (d == NULL)
		return;
	http_delivery_cancel(d);
	http_loop_free(d->client);
	tls_client_free(d->tls);
	mem_free(d->urls.items);
	mem_free(d->headers.items);
	arena_release(&d->arena);
	mem_free(d);
}

size_t http_delivery_url_count(const struct http_delivery *d)
{
	return d->urls.count;
}

uint64_t http_delivery_retry_after_ms(const struct http_delivery *d)
{
	if (d->urls.count > 1)
		return 0; /* another member of the cluster may be ready sooner */
	return 1000 * (d->retry_after_s < RETRY_AFTER_S_MAX ? d->retry_after_s : RETRY_AFTER_S_MAX);
}

bool http_delivery_is_transient(const struct http_delivery *d)
{
	return d->status == 0 || d->status == 429 || (d->status >= 502 && d->status <= 504);
}

bool http_delivery_has_header(const struct http_delivery *d, const char *name)
{
	for (size_t i = 0; i < d->headers.count; i++)
		if (has_name(d->headers.items[i], name))
			return true;
	return false;
}
