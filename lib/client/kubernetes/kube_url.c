/*
 * Parses a kubernetes: URL. The names of the Lease and of its Kubernetes namespace become part of
 * the path of an HTTP request, so the parser accepts only names that are valid in Kubernetes.
 */
#include "client/kubernetes/kube_url.h"

#include <errno.h>
#include <string.h>

#include "base/url.h"
#include "net/address.h"
#include "net/http/http_target.h"

#include "base/banned.h"

enum {
	URL_BYTES = 2048,
	LABEL_BYTES = 63,
	NAME_BYTES = 253
};

static int invalid(struct err *err, const char *reason)
{
	return err_set(err, -EINVAL, "invalid Kubernetes URL: %s", reason);
}

bool kube_url_is_label(struct span text)
{
	for (size_t i = 0; i < text.len; i++) {
		char c = text.data[i];
		bool is_inner = i > 0 && i + 1 < text.len;
		bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');

		if (!is_alphanumeric && !(c == '-' && is_inner))
			return false;
	}
	return text.len > 0 && text.len <= LABEL_BYTES;
}

static bool is_name(struct span text)
{
	struct span rest = text, label;

	while (span_cut(&rest, '.', &label))
		if (!kube_url_is_label(label))
			return false;
	return text.len <= NAME_BYTES;
}

/* Return where the value of a parameter is stored, or NULL if the name is unknown. */
static const char **find_parameter(struct kube_url *url, struct span name)
{
	if (span_equal(name, SPAN_LITERAL("server")))
		return &url->server;
	if (span_equal(name, SPAN_LITERAL("token_file")))
		return &url->token_file;
	return span_equal(name, SPAN_LITERAL("kube_namespace")) ? &url->kube_namespace : NULL;
}

bool kube_url_is_parameter(struct span name)
{
	struct kube_url url;

	return find_parameter(&url, name) != NULL;
}

static bool has_nul(const struct buf *text)
{
	return strlen(text->data) < text->size;
}

/* Store the decoded value of each NAME=VALUE parameter in its member of url. */
static int parse_query(struct kube_url *url, struct span query, struct arena *arena,
		       struct err *err)
{
	struct buf decoded = BUF_INIT(URL_BYTES);
	struct span name, value;
	int r = 0;

	while (r == 0 && span_cut(&query, '&', &value) && span_cut(&value, '=', &name)) {
		const char **member = find_parameter(url, name);

		buf_reset(&decoded);
		if (member == NULL)
			r = invalid(err, "unknown parameter");
		else if (*member != NULL)
			r = invalid(err, "a parameter is repeated");
		else if (value.len == 0)
			r = invalid(err, "a parameter has no value");
		else if (!url_decode(value, &decoded) || has_nul(&decoded))
			r = invalid(err, "a value is not correctly percent-encoded");
		else
			*member = arena_copy(arena, buf_span(&decoded));
	}
	buf_release(&decoded);
	return r;
}

/*
 * Check url->server, and remove its trailing slashes. Without TLS, the server must have a loopback
 * address. "localhost" is replaced with 127.0.0.1 instead of being resolved, because a name server
 * could direct it anywhere.
 */
static int normalize_server(struct kube_url *url, struct arena *arena, struct err *err)
{
	const struct span localhost = SPAN_LITERAL("localhost:");
	struct span text = span_str(url->server);
	struct http_target target;
	struct address address;

	while (span_ends(text, SPAN_LITERAL("/")))
		text.len--;
	url->server = arena_copy(arena, text);
	if (!http_target_of(url->server, &target) || strchr(url->server, '?') != NULL)
		return invalid(err, "server must have the form https://HOST[:PORT][/PATH]");
	if (target.is_tls)
		return 0;
	if (address_parse(span_str(target.server), &address) && address_is_loopback(&address))
		return 0;
	if (!span_case_starts(span_str(target.server), localhost))
		return err_hint(err, invalid(err, "an http:// server must have a loopback address"),
				"use https://, or run 'kubectl proxy' and use "
				"server=http://127.0.0.1:8001");
	url->server = arena_join(arena, "http://127.0.0.1:", target.server + localhost.len,
				 target.path.data);
	return 0;
}

int kube_url_parse(struct kube_url *out, struct span text, struct arena *arena, struct err *err)
{
	struct span rest = span_from(text, strlen(KUBE_URL_SCHEME)), name;
	struct kube_url url = { .name = "holdfast" };
	int r;

	if (!span_starts(text, SPAN_LITERAL(KUBE_URL_SCHEME)))
		return invalid(err, "it must start with " KUBE_URL_SCHEME);
	if (text.len > URL_BYTES)
		return invalid(err, "it is too long");
	if (span_cut(&rest, '?', &name) && name.len > 0) {
		if (!is_name(name))
			return err_hint(err, invalid(err, "not the name of a Lease"),
					"write kubernetes: or kubernetes:NAME, with lower-case "
					"letters, digits and inner hyphens");
		url.name = arena_copy(arena, name);
	}
	r = parse_query(&url, rest, arena, err);
	if (r == 0 && url.kube_namespace != NULL &&
	    !kube_url_is_label(span_str(url.kube_namespace)))
		r = invalid(err, "kube_namespace is not the name of a namespace");
	if (r == 0 && url.token_file != NULL && strcmp(url.token_file, "-") == 0)
		r = invalid(err, "token_file cannot be standard input");
	if (r == 0 && url.server != NULL)
		r = normalize_server(&url, arena, err);
	if (r == 0)
		*out = url;
	return r;
}

bool kube_url_has_https(const char *text)
{
	struct arena arena = ARENA_INIT;
	struct kube_url url = { .server = NULL };
	bool has_https = kube_url_parse(&url, span_str(text), &arena, NULL) == 0 &&
			 url.server != NULL && url_scheme(url.server) == URL_HTTPS;

	arena_release(&arena);
	return has_https;
}
