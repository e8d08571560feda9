/*
 * Loads libcurl on first use, creates transfers, and describes their errors.
 *
 * curl_global_init is not thread-safe in older versions of libcurl, hence pthread_once.
 */
#include "net/http/curl_library.h"

#include <errno.h>
#include <pthread.h>

#include "base/assert.h"
#include "base/span.h"
#include "base/version.h"

#include "base/banned.h"

static const char *const functions[] = { CURL_FUNCTIONS(DYNLIB_NAME) NULL };
static struct curl_library curl;
static struct dynlib library = DYNLIB_INIT(functions, &curl, "libcurl4", "libcurl", "libcurl.so.4",
					   "libcurl-gnutls.so.4", "libcurl-nss.so.4");
static pthread_once_t once = PTHREAD_ONCE_INIT;
static CURLcode started;

static void start(void)
{
	started = curl.curl_global_init(CURL_GLOBAL_DEFAULT);
}

const struct curl_library *curl_library_load(struct err *err)
{
	if (dynlib_load(&library, err) < 0)
		return NULL;
	(void)pthread_once(&once, start); /* it cannot fail */
	if (started == CURLE_OK)
		return &curl;
	(void)err_set(err, -ELIBACC, "libcurl: %s", curl.curl_easy_strerror(started));
	return NULL;
}

/*
 * Count the body's bytes before decoding, which libcurl shows only to its debug callback. That
 * callback cannot abort the transfer, so the progress callback does.
 */
static int on_trace(CURL *easy, curl_infotype type, char *data, size_t size, void *arg)
{
	struct curl_transfer *t = arg;

	(void)easy, (void)data;
	if (type == CURLINFO_DATA_IN)
		(void)response_limit_add_received(&t->limit, size); /* the refusal is kept */
	return 0;
}

void curl_transfer_open(struct curl_transfer *t, const struct curl_library *loaded, const char *url,
			const char *proxy)
{
	*t = (struct curl_transfer){ .curl = loaded, .easy = loaded->curl_easy_init() };
	assert(t->easy != NULL); /* fails only if out of memory */
	CURL_REQUIRE(t, CURLOPT_URL, url);
	CURL_REQUIRE(t, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
	CURL_REQUIRE(t, CURLOPT_NOSIGNAL, 1L);
	CURL_REQUIRE(t, CURLOPT_USERAGENT, "holdfast/" HOLDFAST_VERSION);
	CURL_REQUIRE(t, CURLOPT_ERRORBUFFER, t->reason);
	CURL_REQUIRE(t, CURLOPT_DEBUGFUNCTION, on_trace);
	CURL_REQUIRE(t, CURLOPT_DEBUGDATA, t);
	CURL_REQUIRE(t, CURLOPT_VERBOSE, 1L);
	/* A proxy's response to CONNECT must not be mistaken for the server's. */
	CURL_REQUIRE(t, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (proxy != NULL) {
		CURL_REQUIRE(t, CURLOPT_PROXY, proxy);
		CURL_REQUIRE(t, CURLOPT_NOPROXY, "");
	}
}

bool curl_transfer_add_header(struct curl_transfer *t, struct span line)
{
	long status = 0;

	/* Empty lines count too, because a mail server can send any number of them. */
	if (!response_limit_add_fields(&t->limit, line))
		return false;
	if (line.len == 0 || (line.data[0] != '\r' && line.data[0] != '\n'))
		return true;
	t->curl->curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
	return response_limit_end_head(&t->limit, (unsigned)status);
}

const char *curl_transfer_reason(const struct curl_transfer *t, CURLcode code)
{
	/* These messages quote the whole URL. */
	if (span_starts(span_str(t->reason), SPAN_LITERAL("Unsupported proxy")))
		return "the URL of the proxy is invalid";
	return t->reason[0] != '\0' ? t->reason : t->curl->curl_easy_strerror(code);
}
