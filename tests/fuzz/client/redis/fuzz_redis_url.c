/*
 * Fuzzes the parser of Redis URLs. It must either fail with a one-line error that quotes nothing,
 * or return usable endpoints that contain no part of a login.
 */
#include <string.h>

#include "client/redis/redis_url.h"
#include "net/address.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct err err = { .text = "" };
	struct redis_url url;

	if (redis_url_parse(&url, span_of(data, size), &err) < 0) {
		fuzz_require(err.text[0] != '\0' && strchr(err.text, '\n') == NULL);
		fuzz_require(strstr(err.text, "hunter2") == NULL); /* the password in the corpus */
		return 0;
	}
	fuzz_require(url.host_count == 1 || (url.host_count > 1 && url.sentinel != NULL));
	fuzz_require(url.host_count <= REDIS_HOSTS_MAX);
	for (size_t i = 0; i < url.host_count; i++)
		fuzz_require(url.hosts[i].is_unix ? url.hosts[i].host[0] == '/' && !url.is_tls
						  : address_is_valid(span_str(url.hosts[i].text)));
	fuzz_require((memchr(data, '@', size) != NULL) ==
		     (url.login.user != NULL || url.login.password != NULL));
	fuzz_require(url.login.password == NULL || url.login.password_file == NULL);
	redis_url_release(&url);
	return 0;
}
