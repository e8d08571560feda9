/*
 * Parses a redis:// or rediss:// URL into its servers, credentials, database and parameters.
 *
 * The parser rejects whatever it could misread, because a URL that selects another server or
 * database than was intended opens a store in which every lock is free.
 */
#include "client/redis/redis_url.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"
#include "net/address.h"
#include "net/unix_socket.h"

#include "base/banned.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
#define ENCODING_HINT "percent-encode special characters, such as @ as %40 and / as %2F"

enum {
	SERVER_PORT = 6379,
	SENTINEL_PORT = 26379
};

static int invalid(struct err *err, const char *reason)
{
	return err_set(err, -EINVAL, "invalid Redis URL: %s", reason);
}

static int invalid_hint(struct err *err, const char *reason, const char *hint)
{
	return err_hint(err, invalid(err, reason), "%s", hint);
}

/* Set *out to the percent-decoded text, which the caller frees even after an error. */
static int decode(char **out, struct span text, struct err *err)
{
	struct buf decoded = BUF_INIT(REDIS_URL_BYTES);
	bool is_valid = url_decode(text, &decoded);
	size_t size;

	*out = buf_detach(&decoded, &size);
	if (!is_valid)
		return invalid_hint(err, "a % is not followed by two hexadecimal digits",
				    "write % as %25");
	return strlen(*out) < size ? invalid(err, "%00 is not allowed") : 0;
}

/* --- Hosts. */

/* Set *out to a TCP endpoint. Return false unless host is a valid name or IP address. */
static bool set_endpoint(struct redis_endpoint *out, struct span host, uint16_t port)
{
	bool is_ipv6 = span_find(host, ':') < host.len;
	struct redis_endpoint e = { .is_unix = false };
	struct address address;

	if (host.len == 0 || host.len >= sizeof(e.host))
		return false;
	memcpy(e.host, host.data, host.len);
	if (strspn(e.host, NAME_CHARACTERS ":") != host.len)
		return false;
	(void)snprintf(e.text, sizeof(e.text), is_ipv6 ? "[%s]:%hu" : "%s:%hu", e.host, port);
	if (is_ipv6 && !address_parse(span_str(e.text), &address))
		return false;
	*out = e;
	return true;
}

bool redis_endpoint_set(struct redis_endpoint *out, struct span host, struct span port)
{
	uint64_t number;

	return num_parse(port, 1, UINT16_MAX, &number) == 0 &&
	       set_endpoint(out, host, (uint16_t)number);
}

/* Set *out to a Unix socket, whose path is the percent-encoded text. */
static int parse_socket_path(struct redis_endpoint *out, struct span text, struct err *err)
{
	char *path;
	int r = decode(&path, text, err);

	if (r == 0 && (path[0] != '/' || span_find(text, ':') < text.len))
		r = invalid(err, "the path of a Unix socket must be absolute and have no port");
	if (r == 0 && unix_socket_check_path(path, NULL) < 0)
		r = invalid(err, "the path of the Unix socket is too long");
	if (r == 0) {
		(void)snprintf(out->host, sizeof(out->host), "%s", path);
		(void)snprintf(out->text, sizeof(out->text), "%s", path);
		out->is_unix = true;
	}
	mem_free(path);
	return r;
}

/* Add one entry of the list of hosts to url->hosts: HOST[:PORT], or the path of a Unix socket. */
static int parse_host(struct redis_url *url, struct span text, struct err *err)
{
	uint16_t default_port = url->sentinel != NULL ? SENTINEL_PORT : SERVER_PORT;
	struct redis_endpoint *out;
	struct url_host host;

	if (url->host_count == REDIS_HOSTS_MAX)
		return err_set(err, -EINVAL, "invalid Redis URL: more than %d hosts",
			       REDIS_HOSTS_MAX);
	out = &url->hosts[url->host_count++];
	if (span_starts(text, SPAN_LITERAL("%"))) { /* a path starts with %2F */
		if (url->is_tls)
			return invalid_hint(err, "a Unix socket cannot use TLS", "use redis://");
		return parse_socket_path(out, text, err);
	}
	if (url_parse_host(text, &host) != NULL ||
	    !set_endpoint(out, host.name, host.port != 0 ? host.port : default_port))
		return invalid(err, "expected HOST, HOST:PORT or [IPV6]:PORT");
	for (const struct redis_endpoint *earlier = url->hosts; earlier < out; earlier++)
		if (strcmp(earlier->text, out->text) == 0)
			return invalid(err, "a host is listed twice");
	return 0;
}

static int parse_login(struct redis_login *login, const struct url *parts, struct err *err)
{
	int r = parts->user.len > 0 ? decode(&login->user, parts->user, err) : 0;

	if (r == 0 && parts->password.data != NULL)
		r = decode(&login->password, parts->password, err);
	if (r == 0 && login->user == NULL && login->password == NULL)
		r = invalid(err, "there is no user or password before the @");
	return r;
}

static int parse_authority(struct redis_url *url, const struct url *parts, struct err *err)
{
	struct span hosts = parts->authority, host;
	int r = parts->user.data != NULL ? parse_login(&url->login, parts, err) : 0;

	while (r == 0 && span_cut(&hosts, ',', &host))
		r = parse_host(url, host, err);
	return r;
}

/* --- Parameters. */

/* Return where the value of a parameter is stored, or NULL if the name is unknown. */
static char **find_parameter(struct redis_url *url, struct span name, char **accept_data_loss)
{
	const struct {
		const char *name;
		char **value;
	} parameters[] = { { "accept_data_loss", accept_data_loss },
			   { "password_file", &url->login.password_file },
			   { "sentinel", &url->sentinel },
			   { "sentinel_password_file", &url->sentinel_login.password_file },
			   { "sentinel_user", &url->sentinel_login.user } };

	for (size_t i = 0; i < ARRAY_COUNT(parameters); i++)
		if (span_equal(name, span_str(parameters[i].name)))
			return parameters[i].value;
	return NULL;
}

bool redis_url_is_parameter(struct span name)
{
	struct redis_url url;
	char *accept;

	return find_parameter(&url, name, &accept) != NULL;
}

/* Store the decoded value of each NAME=VALUE parameter in url. */
static int parse_query(struct redis_url *url, struct span query, struct err *err)
{
	char *accept_text = NULL; /* the value of accept_data_loss */
	struct span name, value;
	int r = 0;

	while (r == 0 && span_cut(&query, '&', &value) && span_cut(&value, '=', &name)) {
		char **destination = find_parameter(url, name, &accept_text);

		if (destination == NULL)
			r = invalid(err, "unknown parameter");
		else if (*destination != NULL)
			r = invalid(err, "a parameter is repeated");
		else if (value.len == 0)
			r = invalid(err, "a parameter has no value");
		else
			r = decode(destination, value, err);
	}
	url->accepts_data_loss = accept_text != NULL && strcmp(accept_text, "yes") == 0;
	if (r == 0 && accept_text != NULL && !url->accepts_data_loss &&
	    strcmp(accept_text, "no") != 0)
		r = invalid(err, "accept_data_loss must be yes or no");
	mem_free(accept_text);
	return r;
}

/* --- The whole URL. */

/* Check the text after the scheme for characters that should have been percent-encoded. */
static int check_characters(struct span text, struct err *err)
{
	bool may_have_login = true;

	for (size_t i = 0; i < text.len; i++) {
		unsigned char c = (unsigned char)text.data[i];

		if (c <= ' ' || c == 0x7f || c == '#')
			return invalid_hint(err, "it contains a space, a control character or a #",
					    ENCODING_HINT);
		/* An @ ends the login, so there can be only one, before any path or query. */
		if (c == '@' && !may_have_login)
			return invalid_hint(err, "an @ is misplaced", ENCODING_HINT);
		if (c == '@' || c == '/' || c == '?')
			may_have_login = false;
	}
	return 0;
}

static int check_combination(const struct redis_url *url, struct err *err)
{
	const struct redis_login *sentinel_login = &url->sentinel_login;

	if (url->sentinel == NULL && url->host_count > 1)
		return invalid_hint(err, "only sentinels can be listed together",
				    "add ?sentinel=NAME");
	if (url->sentinel == NULL && sentinel_login->password_file != NULL)
		return invalid(err, "sentinel_password_file requires sentinel=NAME");
	if (sentinel_login->user != NULL && sentinel_login->password_file == NULL)
		return invalid(err, "sentinel_user requires sentinel_password_file");
	if (url->login.password != NULL && url->login.password_file != NULL)
		return invalid(err, "it has both a password and password_file");
	return 0;
}

/* Parse and check a whole URL. After a failure, url may be partly filled. */
static int parse(struct redis_url *url, struct span text, struct err *err)
{
	struct url parts = url_split(text);
	struct span path = span_from(parts.path, 1); /* without its slash */
	int r;

	url->is_tls = parts.scheme == URL_REDISS;
	if (!url->is_tls && parts.scheme != URL_REDIS)
		return invalid(err, "it must start with redis:// or rediss://");
	if (text.len > REDIS_URL_BYTES)
		return err_set(err, -EINVAL, "invalid Redis URL: longer than %d bytes",
			       REDIS_URL_BYTES);
	r = check_characters(url_after_scheme(text), err);
	if (r == 0 && parts.authority.len == 0)
		r = invalid_hint(err, "there is no host", "use redis://HOST[:PORT][/DATABASE]");
	if (r == 0)
		r = parse_query(url, parts.query, err); /* first, as it selects the default port */
	if (r == 0)
		r = parse_authority(url, &parts, err);
	if (r == 0 && path.len > 0 && num_parse(path, 0, INT32_MAX, &url->database) < 0)
		r = invalid(err, "the database after the / must be a number");
	return r == 0 ? check_combination(url, err) : r;
}

int redis_url_parse(struct redis_url *out, struct span text, struct err *err)
{
	int r;

	*out = (struct redis_url){ .host_count = 0 };
	r = parse(out, text, err);
	if (r < 0)
		redis_url_release(out);
	return r;
}

static void release_login(struct redis_login *login)
{
	mem_free(login->user);
	mem_free(login->password);
	mem_free(login->password_file);
}

void redis_url_release(struct redis_url *url)
{
	release_login(&url->login);
	release_login(&url->sentinel_login);
	mem_free(url->sentinel);
	*url = (struct redis_url){ .host_count = 0 };
}
