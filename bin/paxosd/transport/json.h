/*
 * The JSON transport of paxosd's API, which speaks the protocol of etcd's JSON gateway over
 * HTTP/1.1.
 *
 * The HTTP body has arrived completely before a request is handled. This transport's receive
 * function (transport.h) therefore never has to wait for input, and never returns -EAGAIN.
 */
#ifndef PAXOSD_TRANSPORT_JSON_H
#define PAXOSD_TRANSPORT_JSON_H

#include "bin/paxosd/transport/transport.h"

struct http_request;

/* Headers added to every response. */
#define API_CORS_HEADERS \
	"Access-Control-Allow-Headers: accept, content-type, authorization\r\n" \
	"Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"

/* Wrap an HTTP request. Responses are encoded in scratch, which requests may share. */
struct api_request *api_json_request(struct http_request *http, struct buf *scratch);

/* End a request of api_json_request with a plain-text response instead of a message. */
void api_json_reply_text(struct api_request *request, unsigned status, struct span text);

#endif
