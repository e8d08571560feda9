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
	case -ENOKEY:
		return EXIT_NO_INPUT;
	case -EKEYEXPIRED:
	case -EKEYREJECTED:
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

/* Translate the errors of TLS files that would mean something else for a local store. */
static int tls_file_error(int error)
{
	if (error == -ENOENT || error == -ENOTDIR || error == -EISDIR || error == -ESPIPE)
		return -ENOKEY;
	return error == -EBADMSG ? -EPROTO : error;
}

int store_open_servers_with(struct endpoints **out, struct store_settings settings, struct err *err)
{
	struct endpoints_config config = { .urls = settings.url,
					   .timeout_ms = settings.timeout_ms,
					   .requires_tls = settings.requires_tls,
					   .is_default = strcmp(settings.url,
								STORE_DEFAULT_SERVER) == 0 };
	char *login;
	int r = 0;

	if (strstr(settings.url, "https://") != NULL)
		r = config_search_tls(&config.tls, settings.tls, err);
	if (r < 0)
		return r;
	config.login = login = store_options_user();
	r = tls_file_error(endpoints_open(out, &config, err));
	tls_options_release(&config.tls);
	mem_free(login);
	return r;
}

int store_open_servers(struct endpoints **out, const char *urls, uint64_t timeout_ms,
		       struct err *err)
{
	return store_open_servers_with(
		out, (struct store_settings){ .url = urls, .timeout_ms = timeout_ms }, err);
}

static int open_http(struct store **out, struct store_settings settings, struct err *err)
{
	struct endpoints *cluster;
	int r = store_open_servers_with(&cluster, settings, err);

	if (r == 0)
		*out = http_store_new(cluster);
	return r;
}

int store_open_with(struct store **out, struct store_settings settings, struct err *err)
{
	struct span text = span_str(settings.url), local = SPAN_LITERAL("local:");
	int r;

	if (span_starts(text, SPAN_LITERAL("http://")) ||
	    span_starts(text, SPAN_LITERAL("https://")))
		r = open_http(out, settings, err);
	else if (span_starts(text, local) && text.len > local.len)
		r = local_store_open(out, settings.url + local.len, settings.timeout_ms,
				     settings.may_recreate, err);
	else
		r = err_set(err, -EINVAL, "store %s: not http://HOST:2379 or local:PATH",
			    redact_address(text).text);
	if (r == 0)
		(*out)->wake_fd = -1;
	return r;
}

int store_open(struct store **out, const char *url, uint64_t timeout_ms, struct err *err)
{
	return store_open_with(out, (struct store_settings){ .url = url, .timeout_ms = timeout_ms },
			       err);
}
