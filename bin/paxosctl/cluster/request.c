/*
 * Sends a request to one specific server, or to each server of a cluster.
 *
 * Each server gets its own client, which knows only that server's URL. The client therefore cannot
 * fail over, and no other server can respond instead.
 */
#include "bin/paxosctl/cluster/request.h"

#include <stdio.h>

#include "base/url.h"
#include "client/open/servers.h"
#include "os/clock.h"

#include "base/banned.h"

const struct etcd_call ask_status = { .path = "/v3/maintenance/status",
				      .answer = &api__status_response__descriptor,
				      .kind = ETCD_READ };

bool request_one(const struct store_options *options, const char *url, struct etcd_call call,
		 ask_fn *each, void *arg)
{
	struct arena arena = ARENA_INIT;
	struct endpoints_response answer = { .message = NULL };
	struct endpoints *one = NULL;
	enum store_result result = STORE_UNAVAILABLE;
	uint64_t start = clock_now_ms();
	struct err err;

	call.arena = &arena;
	if (servers_open(&one, store_options_settings(options, url), &err) == 0)
		result = endpoints_request(one, &call, &answer, &err);
	if (result == STORE_DONE && etcd_header(answer.message) == NULL) {
		err_set(&err, 0, "%s: not an etcd v3 API response", url);
		result = STORE_UNAVAILABLE;
	}
	each(arg, &(struct server_response){ .url = url,
					     .result = result,
					     .is_tls_refused = result == STORE_DENIED &&
							       answer.is_tls_refused,
					     .lacks_leader = answer.lacks_leader,
					     .answer = result == STORE_DONE ? answer.message : NULL,
					     .took_ms = clock_now_ms() - start,
					     .err = &err });
	arena_release(&arena);
	endpoints_free(one);
	return result == STORE_DONE;
}

size_t request_each(const struct store_options *options, struct endpoints *e, struct etcd_call call,
		    ask_fn *each, void *arg)
{
	size_t answered = 0;

	for (size_t i = 0; i < endpoints_count(e); i++)
		answered += request_one(options, endpoints_url(e, i), call, each, arg);
	return answered;
}

const char *request_member_url(const struct endpoints *e, const char *url,
			       char text[static LIMIT_URL_BYTES])
{
	if (endpoints_is_encrypted(e) && url_scheme(url) == URL_HTTP)
		(void)snprintf(text, LIMIT_URL_BYTES, "https://%s",
			       url_after_scheme(span_str(url)).data);
	else
		(void)snprintf(text, LIMIT_URL_BYTES, "%s", url);
	return text;
}
