/*
 * Names the file and the packages of llhttp or http-parser. The layout of a parser can change with
 * each minor version, so only the version of the header is accepted.
 */
#include "net/http/http_library.h"

#include "base/banned.h"

#define QUOTED(major, minor) #major "." #minor
#define VERSION_TEXT(major, minor) QUOTED(major, minor)

#ifdef HAVE_LLHTTP
#define VERSION VERSION_TEXT(LLHTTP_VERSION_MAJOR, LLHTTP_VERSION_MINOR)
REQUIRED_LIBRARY_DEFINE(http_library, HTTP_FUNCTIONS, "libllhttp" VERSION, "llhttp",
			"libllhttp.so." VERSION);
#else
/* Some distributions omit the minor version from the file's name. */
#define VERSION VERSION_TEXT(HTTP_PARSER_VERSION_MAJOR, HTTP_PARSER_VERSION_MINOR)
REQUIRED_LIBRARY_DEFINE(http_library, HTTP_FUNCTIONS, "libhttp-parser" VERSION, "http-parser",
			"libhttp_parser.so." VERSION, "libhttp_parser.so.2");
#endif
