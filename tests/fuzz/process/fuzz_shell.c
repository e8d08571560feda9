/*
 * Input: shell text. It is refused only if it is blank or contains &>, and nothing but a quote, a
 * backslash or a comment hides that.
 */
#include <string.h>

#include "base/mem.h"
#include "process/shell.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = mem_copy(data, size);
	bool is_suspect = shell_is_blank(text) || strstr(text, "&>") != NULL;
	bool is_refused = shell_check(SHELL_POSIX, text, NULL) < 0;

	fuzz_require(is_suspect || !is_refused);
	fuzz_require(is_refused == is_suspect || strpbrk(text, "'\"\\#") != NULL);
	fuzz_require((shell_check(SHELL_STRICT, text, NULL) < 0) == shell_is_blank(text));
	(void)shell_names_pipe(text); /* the answer depends on the open descriptors */
	mem_free(text);
	return 0;
}
