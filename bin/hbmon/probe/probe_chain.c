/*
 * Performs the network part of a health check: resolves the target's host name, tries all its
 * addresses, follows HTTP redirects, and combines the results.
 *
 * Each URL in a chain of redirects is a hop. As soon as one address of a hop returns a redirect,
 * the next hop starts, without waiting for the other addresses. All addresses that return a
 * redirect share the result of that one next hop, so a check makes at most one request per address
 * and hop.
 *
 * A PostgreSQL URL has no redirects, but may list several servers. Each of them is a hop, all start
 * at once, and the first that passes decides.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/hbmon/probe/probe_chain.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "bin/hbmon/probe/probe_attempt.h"
#include "bin/hbmon/probe/probe_postgres.h"

#include "base/banned.h"

enum {
	LOCATION_TEXT_BYTES = 120 /* of a URL in a result, so that the reason fits after it */
};

struct hop {
	struct probe_chain *chain;
	size_t index; /* the number of redirects that have led here */
	struct probe_step step;
	char *text; /* of step.url; NULL for the target itself */
	struct span site; /* the target's host, or where it has moved permanently */
	const struct url *peer; /* what to connect to: step.url, or the proxy */
	struct resolver_request lookup;
	bool is_resolving;
	struct probe_attempt *attempts;
	size_t count; /* of attempts; 0 unless the name has been resolved */
	struct probe_result result; /* set when the lookup fails, or by judge_hop */
};

struct probe_chain {
	struct probe_chain_config config;
	struct hop *hops[PROBE_REDIRECTS_MAX + 1];
	size_t count;
};

static_assert(PROBE_POSTGRES_HOSTS_MAX <= PROBE_REDIRECTS_MAX + 1, "each server needs a hop");

static bool is_postgres(const struct probe_chain *c)
{
	return c->config.spec->url.scheme == URL_POSTGRES;
}

/* --- Starting a hop. */

static_assert(offsetof(struct sockaddr_in, sin_port) == offsetof(struct sockaddr_in6, sin6_port),
	      "both families store the port in the same place");

static void start_attempts(struct hop *h, const struct address_list *list)
{
	uint16_t port = htons(url_port(h->peer));

	h->attempts = mem_zalloc(list->count, sizeof(h->attempts[0]));
	h->count = list->count;
	for (size_t i = 0; i < h->count; i++) {
		struct address address = list->all[i];

		memcpy(address.bytes + offsetof(struct sockaddr_in, sin_port), &port, sizeof(port));
		probe_attempt_start(&h->attempts[i], &h->step, &address);
	}
}

static void fail_lookup(struct hop *h, int error, const char *text)
{
	bool is_local = error != -EHOSTUNREACH;

	h->result.outcome = is_local ? PROBE_UNCHECKED : PROBE_UNRESOLVED;
	h->result.cause.kind = is_local ? CAUSE_START_FAILED : CAUSE_DNS;
	(void)err_set(&h->result.detail, 0, "cannot resolve %s%s", is_local ? "the name: " : "",
		      text);
}

static void report_if_done(const struct probe_chain *c)
{
	if (probe_chain_is_done(c))
		c->config.on_done(c->config.arg);
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct hop *h = arg;

	h->is_resolving = false;
	if (found->result < 0)
		fail_lookup(h, found->result, found->err.text);
	else
		start_attempts(h, &found->list);
	report_if_done(h->chain);
}

/* Start the attempts at once if the hop's host is a numeric address, and otherwise look it up. */
static void resolve(struct hop *hop)
{
	struct span host = hop->peer->host.name;
	char text[URL_HOST_BYTES_MAX + sizeof("[]:0")];
	struct address_list list = { .count = 1 };
	struct err err;
	int r;

	if (hop->step.socket_path != NULL) {
		start_attempts(hop, &list); /* with one empty address */
		return;
	}
	/* An address needs a port. start_attempts replaces the 0. */
	(void)snprintf(text, sizeof(text), span_find(host, ':') < host.len ? "[%.*s]:0" : "%.*s:0",
		       (int)host.len, host.data);
	if (address_parse(span_str(text), &list.all[0])) {
		start_attempts(hop, &list);
		return;
	}
	hop->lookup = (struct resolver_request){ .on_found = on_resolved, .arg = hop };
	r = resolver_start(hop->chain->config.resolver, span_str(text), &hop->lookup);
	hop->is_resolving = r == 0;
	if (r < 0)
		fail_lookup(hop, err_set_errno(&err, r), err.text);
}

static void on_attempt_done(void *arg, struct probe_attempt *a);

/* Append a hop for url, which is the target or the result of a redirect, and start it. */
static struct hop *add_hop(struct probe_chain *chain, const struct url *url, const char *method,
			   struct span body)
{
	struct hop *hop = mem_zalloc(1, sizeof(*hop));
	struct buf path = BUF_INIT(2 * PROBE_URL_BYTES);

	hop->chain = chain;
	hop->index = is_postgres(chain) ? 0 : chain->count;
	hop->site = url->host.name;
	hop->peer =
		chain->config.spec->proxy != NULL ? &chain->config.spec->proxy_url : &hop->step.url;
	hop->step = (struct probe_step){ .loop = chain->config.loop,
					 .spec = chain->config.spec,
					 .url = *url,
					 .is_redirected = hop->index > 0,
					 .http = chain->config.http,
					 .method = method,
					 .body = body,
					 .fd_max = chain->config.fd_max,
					 .on_done = on_attempt_done,
					 .arg = hop };
	probe_url_write_socket(span_str(chain->config.spec->target), url, &path);
	if (path.size > 0)
		hop->step.socket_path = buf_detach(&path, NULL);
	chain->hops[chain->count++] = hop;
	/*
	 * A hop gets the credentials only if all earlier hops were trusted too. Another server
	 * could otherwise redirect back, to a path of its own choice.
	 */
	hop->step.is_trusted = (hop->index == 0 || chain->hops[hop->index - 1]->step.is_trusted) &&
			       probe_url_is_trusted(&chain->config.spec->url, url);
	resolve(hop);
	return hop;
}

/* --- Redirects. */

/* Return whether the target may have issued its cookies in exchange for a secret. */
static bool may_have_logged_in(const struct probe_spec *spec)
{
	struct tls_client *tls = probe_spec_tls(spec, true);

	return spec->headers.size > 0 || spec->body.size > 0 || spec->url.user.data != NULL ||
	       spec->url.query.len > 0 || spec->is_path_secret ||
	       (tls != NULL && tls_client_options(tls)->cert != NULL);
}

/* Return whether a redirect changes the request's method to GET (RFC 9110, section 15.4). */
static bool changes_to_get(const struct hop *h, unsigned status)
{
	if (status == 303)
		return strcmp(h->step.method, "HEAD") != 0;
	return status < 303 && strcmp(h->step.method, "POST") == 0; /* 301 or 302 */
}

static struct span without_www(struct span host)
{
	const struct span prefix = SPAN_LITERAL("www.");

	return span_case_starts(host, prefix) ? span_from(host, prefix.len) : host;
}

/* Return whether a temporary redirect has led to another host, such as that of a login page. */
static bool has_left_site(const struct hop *h)
{
	return !span_case_equal(without_www(h->step.url.host.name), without_www(h->site));
}

/*
 * Follow the redirect that an attempt has received, by starting the next hop unless another address
 * has already done so. url_text is an empty buffer for the new URL. Return 0, or -EPERM if the
 * redirect must not be followed.
 */
static int follow(struct hop *hop, const struct probe_attempt *attempt, struct buf *url_text,
		  struct err *err)
{
	const struct probe_spec *spec = hop->step.spec;
	unsigned status = attempt->result.cause.status;
	bool is_permanent = status == 301 || status == 308;
	bool becomes_get = changes_to_get(hop, status);
	struct span body = hop->step.body;
	struct url url;

	if (hop->index == spec->redirects) /* the limit has been reached */
		return err_set(err, -EPERM,
			       hop->index == 0 ? "redirects are turned off" : "too many redirects");
	probe_url_resolve(&hop->step.url, span_trim(buf_span(&attempt->location)), url_text);
	if (buf_error(url_text) < 0 || probe_url_parse(buf_span(url_text), &url) != NULL ||
	    !url_scheme_is_http(url.scheme))
		return err_set(err, -EPERM, "the Location header is not a valid http or https URL");
	if (spec->stays_on_host && !span_case_equal(url.host.name, spec->url.host.name))
		return err_set(err, -EPERM,
			       "redirected to %.*s, which is another host; to follow the redirect, "
			       "add --redirects 10",
			       (int)url.host.name.len, url.host.name.data);
	if (becomes_get)
		body.len = 0;
	if (body.len > 0 && !probe_url_is_trusted(&spec->url, &url))
		return err_set(err, -EPERM, "the request body is not sent to another server");
	if (hop->index + 1 == hop->chain->count) { /* the next hop does not exist yet */
		struct hop *next =
			add_hop(hop->chain, &url, becomes_get ? "GET" : hop->step.method, body);

		next->text = buf_detach(url_text, NULL);
		if (!is_permanent || has_left_site(hop))
			next->site = hop->site;
		/*
		 * Pass on the cookies, unless they may stem from a login and the redirect leaves
		 * the trusted server. The new hop is still connecting, so it has not sent a request
		 * yet.
		 */
		if (next->step.is_trusted == hop->step.is_trusted || !may_have_logged_in(spec))
			next->step.cookies = buf_span(&attempt->cookies);
	}
	return 0;
}

/* Fail an attempt that has passed on another host's page, which says nothing about the target. */
static void reject_foreign_page(const struct hop *h, struct probe_attempt *a)
{
	const struct probe_spec *spec = h->step.spec;

	if (spec->allows_foreign_page || spec->body_match_count > 0)
		return; /* the user has said what to expect */
	if (a->result.outcome != PROBE_PASSED || !a->is_page || !has_left_site(h))
		return;
	a->result.outcome = PROBE_FAILED;
	a->result.cause.kind = CAUSE_BODY;
	a->result.blame = PROBE_BLAME_PROCESS;
	(void)err_set(&a->result.detail, 0,
		      "this page of another host may be a login; to accept it, set body-match or "
		      "redirects");
}

static void on_attempt_done(void *arg, struct probe_attempt *a)
{
	struct hop *h = arg;
	struct buf text = BUF_INIT(PROBE_URL_BYTES);

	if (a->is_redirect && follow(h, a, &text, &a->result.detail) < 0) {
		a->is_redirect = false;
		(void)err_wrap(&a->result.detail, 0, "status %u", a->result.cause.status);
	}
	reject_foreign_page(h, a);
	buf_release(&text);
	report_if_done(h->chain);
}

/* --- The result. */

static bool has_no_route(const struct probe_attempt *a)
{
	return a->result.outcome == PROBE_UNCHECKED && a->result.cause.kind == CAUSE_UNREACHABLE;
}

/* Return whether this host has a route to any of the hop's addresses in the family of a. */
static bool is_family_routed(const struct hop *h, const struct probe_attempt *a)
{
	for (size_t i = 0; i < h->count; i++)
		if (h->attempts[i].address.size == a->address.size &&
		    !has_no_route(&h->attempts[i]))
			return true;
	return false;
}

/* Return the result that counts for an attempt, or NULL if its address family is ignored. */
static const struct probe_result *result_of(const struct hop *h, const struct probe_attempt *a)
{
	if (a->is_redirect)
		return &h->chain->hops[h->index + 1]->result;
	return has_no_route(a) && !is_family_routed(h, a) ? NULL : &a->result;
}

/* Append the address and the reason of a failed attempt to text. */
static void describe_failure(const struct hop *h, const struct probe_attempt *a, struct err *text)
{
	char address[ADDRESS_TEXT_BYTES];
	struct err before = *text;

	if (h->step.socket_path != NULL)
		return; /* it has no address, and no other attempt to be told apart from */
	(void)address_text(&a->address, address);
	if (probe_kind_of(h->step.url.scheme)->goal == PROBE_GOAL_ECHO)
		*strrchr(address, ':') = '\0';
	(void)err_set(text, 0, "%s%s%s: %s", before.text, before.text[0] == '\0' ? "" : "; ",
		      address, result_of(h, a)->detail.text);
}

static bool is_success(const struct probe_result *r)
{
	return r->outcome == PROBE_PASSED || r->outcome == PROBE_DEGRADED;
}

/* Return whether a is a refused loopback address, such as ::1, and another has answered. */
static bool is_unused_loopback(const struct hop *h, const struct probe_attempt *a)
{
	if (a->result.cause.kind != CAUSE_REFUSED || !address_is_loopback(&a->address))
		return false;
	for (size_t i = 0; i < h->count; i++) {
		const struct probe_result *r = &h->attempts[i].result;

		if (h->attempts[i].is_redirect || is_success(r) ||
		    (r->blame == PROBE_BLAME_PROCESS && r->cause.kind != CAUSE_REFUSED))
			return true;
	}
	return false;
}

/* Return whether result says more about a failure than best, which may be NULL. */
static bool is_better_failure(const struct probe_result *result, const struct probe_result *best)
{
	if (best == NULL || best->outcome == PROBE_UNCHECKED)
		return true;
	/* An address that has answered says the most. */
	return best->blame != PROBE_BLAME_PROCESS && result->blame == PROBE_BLAME_PROCESS;
}

/*
 * Combine the results of a hop's addresses into hop->result. It passes if any address has passed,
 * with a warning if others have failed. The following hop must have been judged.
 */
static void judge_hop(struct hop *hop)
{
	const struct probe_result *success = NULL, *failure = NULL, *unchecked = NULL;
	struct err failure_text = { .text = "" };
	size_t failed = 0, tried = 0;

	for (size_t i = 0; i < hop->count; i++) {
		const struct probe_attempt *attempt = &hop->attempts[i];
		const struct probe_result *result =
			is_unused_loopback(hop, attempt) ? NULL : result_of(hop, attempt);

		if (result == NULL)
			continue; /* an unused loopback address, or a family without any route */
		tried++;
		if (is_success(result)) {
			/* Prefer a result with a warning, so that the warning is not lost. */
			if (success == NULL || result->outcome == PROBE_DEGRADED)
				success = result;
		} else if (result->outcome == PROBE_UNCHECKED && !has_no_route(attempt)) {
			unchecked = result; /* this host was unable to check the address */
		} else {
			if (is_better_failure(result, failure))
				failure = result;
			failed++;
			describe_failure(hop, attempt, &failure_text);
		}
	}
	if (success != NULL && failed > 0) {
		hop->result.outcome = PROBE_DEGRADED;
		hop->result.cause.kind = CAUSE_PARTIAL;
		hop->result.warnings = 1U << PROBE_WARNING_PARTIAL;
		(void)err_set(&hop->result.detail, 0, "%zu of %zu addresses failed: %s", failed,
			      tried, failure_text.text);
	} else if (success != NULL || unchecked != NULL) {
		/* An unchecked address might have passed, so it takes precedence over failures. */
		hop->result = success != NULL ? *success : *unchecked;
	} else {
		/* All addresses have failed, or all were ignored. */
		hop->result = failure != NULL ? *failure : hop->attempts[0].result;
		if (tried > 1)
			hop->result.detail = failure_text;
	}
}

/* Say where a redirect led. Its query is omitted, because it may contain a token. */
static void add_location(struct hop *h)
{
	struct buf url = BUF_INIT(2 * PROBE_URL_BYTES);

	probe_url_write_origin(&h->step.url, &url);
	if (!h->step.spec->is_path_secret)
		buf_add(&url, h->step.url.path);
	h->result.names_redirect = true;
	(void)err_wrap(&h->result.detail, 0, "redirected to %.*s%s", LOCATION_TEXT_BYTES, url.data,
		       url.size > LOCATION_TEXT_BYTES ? "..." : "");
	buf_release(&url);
}

/* Time out whatever a hop is still waiting for, and set its result. */
static void finish_hop(struct hop *hop)
{
	char time[NUM_TEXT_BYTES];
	struct err err;

	if (hop->is_resolving) {
		resolver_cancel(&hop->lookup);
		(void)err_set(&err, 0, "%.*s: no response within %s", (int)hop->peer->host.name.len,
			      hop->peer->host.name.data,
			      num_duration_text(hop->step.spec->timeout_ms, time));
		/* This errno means that the name does not resolve. */
		fail_lookup(hop, -EHOSTUNREACH, err.text);
	}
	for (size_t i = 0; i < hop->count; i++)
		probe_attempt_expire(&hop->attempts[i]);
	/* Without attempts, the lookup has failed, which has set the result. */
	if (hop->count > 0)
		judge_hop(hop);
	/*
	 * A redirect to an unreachable address is the server's failure. Otherwise, a server could
	 * avoid ever being down by redirecting to such an address.
	 */
	if (hop->index > 0 && hop->result.outcome == PROBE_UNCHECKED &&
	    hop->result.cause.kind == CAUSE_UNREACHABLE) {
		hop->result.outcome = PROBE_FAILED;
		hop->result.blame = PROBE_BLAME_PROCESS;
	}
	/* Say where the redirect has led, unless a later hop has already done so. */
	if (hop->index > 0 && hop->result.outcome != PROBE_PASSED && !hop->result.names_redirect)
		add_location(hop);
}

/* Store the result of a server that has passed, or else the failures of all servers. */
static void judge_servers(const struct probe_chain *c, struct probe_result *out)
{
	struct err failures = { .text = "" };

	/* Prefer a clean pass, because the addresses of a slower server have been cut short. */
	for (size_t i = 0; i < c->count; i++)
		if (c->hops[i]->result.outcome == PROBE_PASSED) {
			*out = c->hops[i]->result;
			return;
		}
	for (size_t i = 0; i < c->count; i++) {
		const struct hop *h = c->hops[i];
		const struct span server = h->step.url.authority;
		const struct err before = failures;

		if (is_success(&h->result)) {
			*out = h->result;
			return;
		}
		/* An unchecked server might have passed, so it takes precedence over failures. */
		if (i == 0 || h->result.cause.kind == CAUSE_START_FAILED ||
		    (out->cause.kind != CAUSE_START_FAILED && is_better_failure(&h->result, out)))
			*out = h->result;
		(void)err_set(&failures, 0, "%s%s%.*s: %s", before.text, i == 0 ? "" : "; ",
			      (int)server.len, server.data, h->result.detail.text);
	}
	out->detail = failures;
}

static void keep_earlier(uint64_t *expires_ms, uint64_t at_ms)
{
	if (at_ms != 0 && (*expires_ms == 0 || at_ms < *expires_ms))
		*expires_ms = at_ms;
}

/* Free the hop, and lower the expiry times in out to those of its certificates. */
static void free_hop(struct hop *h, struct probe_result *out)
{
	for (size_t i = 0; i < h->count; i++) {
		const struct probe_result *r = &h->attempts[i].result;

		keep_earlier(&out->certificate_expires_ms, r->certificate_expires_ms);
		keep_earlier(&out->overdue_expires_ms, r->overdue_expires_ms);
		probe_attempt_release(&h->attempts[i]);
	}
	mem_free(h->attempts);
	mem_free(h->step.socket_path);
	mem_free(h->text);
	mem_free(h);
}

/* --- Public functions. */

struct probe_chain *probe_chain_start(const struct probe_chain_config *config)
{
	struct probe_chain *c = mem_zalloc(1, sizeof(*c));
	const struct probe_spec *spec = config->spec;
	struct url url;

	c->config = *config;
	for (size_t i = 0; probe_spec_server(spec, i, &url); i++)
		(void)add_hop(c, &url, spec->method, buf_span(&spec->body)); /* c keeps the hop */
	return c;
}

bool probe_chain_is_done(const struct probe_chain *c)
{
	bool is_done = true;

	for (size_t i = 0; i < c->count; i++) {
		const struct hop *h = c->hops[i];
		bool is_waiting = h->is_resolving, has_passed = false;

		for (size_t k = 0; k < h->count; k++)
			if (h->attempts[k].phase != PROBE_PHASE_DONE)
				is_waiting = true;
			else if (is_success(&h->attempts[k].result))
				has_passed = true;
		if (is_postgres(c) && has_passed && !is_waiting)
			return true;
		is_done = is_done && !is_waiting;
	}
	return is_done;
}

static bool is_set(const char *name)
{
	const char *value = getenv(name);

	return value != NULL && value[0] != '\0';
}

/* Return whether the environment offers a proxy, which curl may use but a probe ignores. */
static bool has_proxy_variable(enum url_scheme scheme)
{
	if (!url_scheme_is_http(scheme))
		return false;
	if (is_set("all_proxy") || is_set("ALL_PROXY"))
		return true;
	return scheme == URL_HTTP ? is_set("http_proxy")
				  : is_set("https_proxy") || is_set("HTTPS_PROXY");
}

void probe_chain_finish(struct probe_chain *c, struct probe_result *out)
{
	struct span proxy = c->config.spec->proxy_url.authority;

	/* Go backwards, because the result of a redirect is that of the following hop. */
	for (size_t i = c->count; i > 0; i--)
		finish_hop(c->hops[i - 1]);
	*out = c->hops[0]->result;
	if (is_postgres(c) && c->count > 1)
		judge_servers(c, out);
	/* Say whether a failed check used a proxy, if one is configured or in the environment. */
	if (c->config.spec->proxy != NULL && !is_success(out))
		(void)err_wrap(&out->detail, 0, "through the proxy %.*s", (int)proxy.len,
			       proxy.data);
	else if (!is_success(out) && has_proxy_variable(c->config.spec->url.scheme))
		(void)err_wrap(&out->detail, 0, "without a proxy (see --proxy)");
	for (size_t i = 0; i < c->count; i++)
		free_hop(c->hops[i], out);
	mem_free(c);
}
