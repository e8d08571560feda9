/*
 * Size limits that several modules share. Input that exceeds a limit is rejected with an error
 * message that names the limit, and each limit has a test. A limit that only one module uses
 * belongs in that module's header instead.
 */
#ifndef BASE_LIMIT_H
#define BASE_LIMIT_H

enum {
	LIMIT_ERR_BYTES = 512, /* text of one struct err */
	LIMIT_LOG_LINE_BYTES = 4096, /* one line on stderr */
	LIMIT_RECORD_BYTES = 16 << 20, /* one input line or NUL-terminated record */
	LIMIT_BLOCK_BYTES = 1 << 20, /* block size for reading input and writing output */
	LIMIT_CONFIG_BYTES = 64 << 20, /* a configuration file, such as a ring file */
	LIMIT_NAME_BYTES = 255, /* the name of a lock, a user or a ring node */
	LIMIT_JSON_DEPTH = 32, /* nesting depth of arrays and objects */
	LIMIT_REQUEST_BYTES = 3 << 19, /* default maximum for a request to the store's API */
	LIMIT_REQUEST_BYTES_CEILING = 4 << 20, /* how far paxosd can raise that maximum */
	LIMIT_REPLY_BYTES = 1 << 29, /* a server response that is read into memory */
	LIMIT_URL_BYTES = 1024 /* the URL of a server */
};

#endif
