/*
 * Chooses the backend of a store by the scheme of its URL.
 */
#include "client/open/store_open.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/redact.h"
#include "client/etcd/http_store.h"
#include "client/local/local_store.h"
#include "client/open/options.h"

#include "base/banned.h"

enum exit_code store_open_exit(int error)
{
	switch (error) {
	case -EINVAL:
		return EXIT_USAGE;
	case -EPROTO:
		return EXIT_MALFORMED;
	case -EACCES:
	case -EPERM:
	case -EROFS:
		return EXIT_DENIED;
	case -ENOSPC:
	case -EDQUOT:
	case -ESTALE:
	case -EBADMSG:
	case -EMFILE:
	case -ENFILE:
		return EXIT_IO;
	default:
		return EXIT_UNAVAILABLE;
	}
}

const char *store_url_validate(const char *url)
{
	struct span text = span_str(url);

	if (span_starts(text, SPAN_LITERAL("http://")) ||
	    span_starts(text, SPAN_LITERAL("https://")) ||
	    span_starts(text, SPAN_LITERAL("local:")))
		return NULL;
	return "not a store such as http://HOST:2379 or local:PATH";
}

int store_open_servers(struct endpoints **out, const char *urls, uint64_t timeout_ms,
		       struct err *err)
{
	char *login = store_options_user();
	int r = endpoints_open(
		out,
		&(struct endpoints_config){ .urls = urls,
					    .login = login,
					    .timeout_ms = timeout_ms,
					    .is_default = strcmp(urls, STORE_DEFAULT_SERVER) == 0 },
		err);

	mem_free(login);
	return r;
}

static int open_http(struct store **out, const char *urls, uint64_t timeout_ms, struct err *err)
{
	struct endpoints *cluster;
	int r = store_open_servers(&cluster, urls, timeout_ms, err);

	if (r == 0)
		*out = http_store_new(cluster);
	return r;
}

static int open_any(struct store **out, const char *url, uint64_t timeout_ms, bool may_replace,
		    struct err *err)
{
	struct span text = span_str(url);
	int r;

	if (span_starts(text, SPAN_LITERAL("http://")) ||
	    span_starts(text, SPAN_LITERAL("https://")))
		r = open_http(out, url, timeout_ms, err);
	else if (span_starts(text, SPAN_LITERAL("local:")) && text.len > sizeof("local:") - 1)
		r = local_store_open(out, url + sizeof("local:") - 1, timeout_ms, may_replace, err);
	else
		r = err_set(err, -EINVAL, "store %s: not http://HOST:2379 or local:PATH",
			    redact_address(text).text);
	if (r == 0)
		(*out)->wake_fd = -1;
	return r;
}

int store_open(struct store **out, const char *url, uint64_t timeout_ms, struct err *err)
{
	return open_any(out, url, timeout_ms, false, err);
}

int store_open_or_recreate(struct store **out, const char *url, uint64_t timeout_ms,
			   struct err *err)
{
	return open_any(out, url, timeout_ms, true, err);
}
