/*
 * curl_global_init is not thread-safe in older versions of libcurl, hence pthread_once.
 */
#include "net/http/curl_library.h"

#include <errno.h>
#include <pthread.h>

#include "base/banned.h"

static const char *const functions[] = { CURL_FUNCTIONS(DYNLIB_NAME) NULL };
static struct curl_library curl;
static struct dynlib library = DYNLIB_INIT(functions, &curl, "libcurl4", "libcurl.so.4",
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
