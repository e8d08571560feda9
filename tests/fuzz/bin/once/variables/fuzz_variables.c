/*
 * Fuzzes the search for the variables that a command names. The input is a text and an environment,
 * separated by NULs. Each result must occur in the input.
 */
#include "bin/once/variables/variables.h"

#include "base/arena.h"
#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = ARENA_INIT;
	char **words = arena_zalloc(&arena, size + 2, sizeof(words[0]));
	struct span rest = span_of(data, size), word;
	struct buf found = BUF_INIT(8 << 20);
	size_t count = 0;

	while (span_cut(&rest, '\0', &word))
		words[count++] = arena_copy(&arena, word);
	count = command_variables_find(words[0], (char *[]){ NULL }, words + 1, &found);
	for (rest = buf_span(&found); span_cut(&rest, '\0', &word) && word.len > 0; count--)
		fuzz_require(memmem(data, size, word.data, word.len) != NULL);
	fuzz_require(count == 0);
	buf_release(&found);
	arena_release(&arena);
	return 0;
}
