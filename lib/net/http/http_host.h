/*
 * Recognizes the names of this host in a Host header, as a defense against DNS rebinding.
 *
 * The owner of a web page can make the page's name resolve to 127.0.0.1. The browser then lets the
 * page read the responses of a local server, and sends no Origin header with a GET. Such a request
 * differs from a legitimate one only by its Host, which is a name that the attacker controls.
 */
#ifndef NET_HTTP_HTTP_HOST_H
#define NET_HTTP_HTTP_HOST_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/span.h"

/* Initialize names with localhost, the host name and the text of /etc/hosts, if it is readable. */
void http_host_load_names(struct buf *names);

/*
 * Return whether the value of a Host header is one that no name server controls: an IP address, a
 * word of names outside a comment, or empty. The port, the case and a final dot are ignored.
 */
bool http_host_is_trusted(struct span names, struct span header);

/* Return whether a Host header names the host of url, which may be NULL, in the same way. */
bool http_host_is_in_url(const char *url, struct span header);

#endif
