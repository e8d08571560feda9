/*
 * Size limits for HTTP and for the links between cluster members.
 */
#ifndef NET_LIMIT_H
#define NET_LIMIT_H

enum {
	LIMIT_HTTP_HEAD_BYTES = 16 << 10, /* the first line and the headers */
	/* Fits LIMIT_REQUEST_BYTES in base64, with room to spare. */
	LIMIT_HTTP_BODY_BYTES = 3 << 20,
	LIMIT_HTTP_REPLY_BYTES = 256 << 20, /* the body of a response */
	LIMIT_HTTP_QUEUE_BYTES = 64 << 20, /* unsent data of one streaming response */
	LIMIT_HTTP_REQUESTS_BYTES = 128 << 20, /* all incomplete requests together */
	LIMIT_HTTP_ANSWERS_BYTES = 512 << 20, /* all unsent responses together */
	LIMIT_HTTP_CONNECTIONS = 16384, /* upper bound of the default connection limit */
	LIMIT_FRAME_BYTES = 8 << 20, /* the payload of a frame between members */
	LIMIT_PEER_QUEUE_BYTES = 128 << 20 /* unsent frames for one member */
};

#endif
