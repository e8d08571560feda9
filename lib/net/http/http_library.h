/*
 * A common interface to llhttp and, on systems without it, its predecessor http-parser. The two
 * have the same callbacks. Private to net/http/http_parse and net/http/http_response.
 */
#ifndef NET_HTTP_HTTP_LIBRARY_H
#define NET_HTTP_HTTP_LIBRARY_H

#include <stddef.h>

#include "base/span.h"
#include "net/http/http_parse.h"
#include "os/required_library.h"

#ifdef HAVE_LLHTTP
#include <llhttp.h>
#define http_parser llhttp_t
#define http_parser_settings llhttp_settings_t
#define HTTP_FUNCTIONS(X) \
	X(llhttp_execute) \
	X(llhttp_finish) \
	X(llhttp_get_error_pos) \
	X(llhttp_init) \
	X(llhttp_method_name) \
	X(llhttp_should_keep_alive)
#else
#include <http_parser.h>
#define HTTP_FUNCTIONS(X) \
	X(http_method_str) \
	X(http_parser_execute) \
	X(http_parser_init) \
	X(http_parser_pause) \
	X(http_should_keep_alive)
#endif
REQUIRED_LIBRARY_DECLARE(http_library, HTTP_FUNCTIONS);

static inline const char *http_library_method(const http_parser *parser)
{
#ifdef HAVE_LLHTTP
	return http_library()->llhttp_method_name((llhttp_method_t)parser->method);
#else
	return http_library()->http_method_str(parser->method);
#endif
}

static inline bool http_library_keeps_alive(const http_parser *parser)
{
#ifdef HAVE_LLHTTP
	return http_library()->llhttp_should_keep_alive(parser) != 0;
#else
	return http_library()->http_should_keep_alive(parser) != 0;
#endif
}

static inline void http_library_start(http_parser *parser, bool is_response,
				      const http_parser_settings *settings)
{
#ifdef HAVE_LLHTTP
	http_library()->llhttp_init(parser, is_response ? HTTP_RESPONSE : HTTP_REQUEST, settings);
#else
	(void)settings; /* passed to http_parser_execute instead */
	http_library()->http_parser_init(parser, is_response ? HTTP_RESPONSE : HTTP_REQUEST);
#endif
}

/* Return the value with which on_message_complete stops the parser at the end of the message. */
static inline int http_library_pause(http_parser *parser)
{
#ifdef HAVE_LLHTTP
	(void)parser; /* the return value is sufficient */
	return HPE_PAUSED;
#else
	http_library()->http_parser_pause(parser, 1);
	return 0;
#endif
}

/*
 * Parse *bytes, and advance it past what was consumed. An empty span signals the end of the
 * connection. Return HTTP_PARSE_DONE if a callback paused the parser.
 */
static inline enum http_parse_result http_library_run(http_parser *parser,
						      const http_parser_settings *settings,
						      struct span *bytes)
{
#ifdef HAVE_LLHTTP
	llhttp_errno_t error =
		bytes->len == 0 ? http_library()->llhttp_finish(parser)
				: http_library()->llhttp_execute(parser, bytes->data, bytes->len);
	size_t used = bytes->len;

	(void)settings; /* passed to llhttp_init instead */
	if (error != HPE_OK && used > 0)
		used = (size_t)(http_library()->llhttp_get_error_pos(parser) - bytes->data);
#else
	size_t used =
		http_library()->http_parser_execute(parser, settings, bytes->data, bytes->len);
	enum http_errno error = HTTP_PARSER_ERRNO(parser);
#endif

	*bytes = span_from(*bytes, used);
	if (error == HPE_PAUSED)
		return HTTP_PARSE_DONE;
	return error == HPE_OK ? HTTP_PARSE_MORE : HTTP_PARSE_BAD;
}

#endif
