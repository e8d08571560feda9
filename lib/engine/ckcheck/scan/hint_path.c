/*
 * Ordinary names are left unquoted. An apostrophe is put in double quotes rather than escaped, so
 * that the result has no backslash of its own.
 */
#include "engine/ckcheck/scan/hint_path.h"

#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"

#include "base/banned.h"

char *hint_path(const char *path)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-./:_";
	const char *quote = path[0] != '\0' && path[strspn(path, plain)] == '\0' ? "" : "'";
	struct buf word = BUF_INIT(SIZE_MAX);
	char *result;

	buf_addf(&word, "%s%s", quote, path[0] == '-' ? "./" : "");
	for (const char *c = path; *c != '\0'; c++)
		buf_add(&word, *c == '\'' ? span_str("'\"'\"'") : span_of(c, 1));
	buf_add_str(&word, quote);
	result = mem_copy(word.data, word.size);
	buf_release(&word);
	return result;
}
