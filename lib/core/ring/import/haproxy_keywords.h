/*
 * Lists the haproxy keywords that `hashring import` recognizes but does not interpret, in the
 * format of keywords.h. They are the keywords of haproxy 2.6, with the common additions of later
 * versions.
 */
#ifndef CORE_RING_IMPORT_HAPROXY_KEYWORDS_H
#define CORE_RING_IMPORT_HAPROXY_KEYWORDS_H

/* Keywords that start a line in a defaults, frontend, backend or listen section. */
extern const char haproxy_proxy_keywords[];

/* Server keywords without an argument, and with one. */
extern const char haproxy_server_flags[], haproxy_server_options[];

#endif
