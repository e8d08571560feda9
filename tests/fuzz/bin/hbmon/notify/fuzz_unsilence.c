/*
 * The input is Alertmanager's list of silences. Every change must be a well-formed request that no
 * longer silences the resolved incident, and the recovery must be sent once, after all changes.
 *
 * This file replaces http_delivery, so that no request reaches the network.
 */
#include <string.h>

#include "codec/json/json_pull.h"
#include "fuzz/fuzz.h"
#include "bin/hbmon/notify/silence.h"
#include "bin/hbmon/notify/unsilence.h"

#define RESOLVED "0123456789abcdef"

struct http_delivery {
	struct http_delivery_request request;
	bool is_pending;
	bool has_own_silence; /* the input contains the comment of a monitor */
};

static void check_deletion(const char *path)
{
	const struct span prefix = SPAN_LITERAL("/api/v2/silence/");

	fuzz_require(strncmp(path, prefix.data, prefix.len) == 0);
	fuzz_require(strlen(path) == prefix.len + 36);
	fuzz_require(strspn(path + prefix.len, "0123456789abcdefABCDEF-") == 36);
}

static void check_replacement(struct span body)
{
	const struct span key = SPAN_LITERAL("\"isRegex\":true,\"value\":\"");
	const char *found = memmem(body.data, body.len, key.data, key.len);
	struct json_pull p;
	struct span ids, id;

	json_pull_init(&p, body);
	json_pull_skip(&p);
	fuzz_require(p.error == 0 && json_pull_is_end(&p) && found != NULL);
	ids = span_from(body, (size_t)(found - body.data) + key.len);
	ids.len -= strlen("\"}]}");
	fuzz_require(ids.len > 0); /* an empty pattern matches every alert without the label */
	while (span_cut(&ids, '|', &id))
		fuzz_require(!span_equal(id, SPAN_LITERAL(RESOLVED)));
}

void http_delivery_start(struct http_delivery *d, const struct http_delivery_request *request)
{
	const char *method = request->method != NULL ? request->method : "POST";

	fuzz_require(!d->is_pending);
	d->is_pending = true;
	d->request = *request;
	if (request->on_response == NULL || strcmp(method, "GET") == 0)
		return;
	fuzz_require(d->has_own_silence);
	if (strcmp(method, "DELETE") == 0)
		check_deletion(request->path);
	else
		check_replacement(request->body);
}

bool http_delivery_is_transient(const struct http_delivery *d)
{
	(void)d;
	return false;
}

size_t http_delivery_url_count(const struct http_delivery *d)
{
	(void)d;
	return 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct incident incident = { .id = RESOLVED };
	const struct notification n = { .incidents = &incident, .incident_count = 1 };
	const struct http_delivery_request recovery = { .path = "/recovery" };
	struct http_delivery d = { .is_pending = false };
	struct unsilence *u = unsilence_start(&d, "fuzz", &n, &recovery);

	d.has_own_silence =
		size > 0 && memmem(data, size, SILENCE_COMMENT, strlen(SILENCE_COMMENT)) != NULL;
	while (d.request.on_response != NULL) {
		d.is_pending = false;
		d.request.on_response(d.request.arg, NULL, span_of(data, size));
		fuzz_require(d.is_pending);
	}
	fuzz_require(d.request.path == recovery.path);
	unsilence_free(u);
	return 0;
}
