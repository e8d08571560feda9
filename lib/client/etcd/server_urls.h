/*
 * The servers that the URL of a store names: "http://h1:2379,h2:2379". What has no scheme takes
 * that of the one before it.
 */
#ifndef CLIENT_ETCD_SERVER_URLS_H
#define CLIENT_ETCD_SERVER_URLS_H

#include <stddef.h>

#include "base/err.h"

enum {
	LIMIT_ENDPOINTS = 32 /* servers in the URL of a store */
};

struct server_urls {
	char *all[LIMIT_ENDPOINTS]; /* each with its scheme, without a slash at its end */
	size_t count;
};

/* -EINVAL for what names none. To be released, also then. */
int server_urls_read(struct server_urls *out, const char *urls, struct err *err)
	__attribute__((warn_unused_result));
void server_urls_release(struct server_urls *u);

#endif
