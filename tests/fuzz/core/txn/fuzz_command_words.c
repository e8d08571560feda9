/*
 * Input: the command in a hook's address. Quoting its words and splitting them again must give the
 * same words.
 */
#include <string.h>

#include "core/txn/command_words.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = ARENA_INIT;
	struct buf quoted = BUF_INIT(8 * size + 8);
	struct command_words words, again;

	if (command_words_split(arena_copy(&arena, span_of(data, size)), &arena, &words, NULL) ==
	    0) {
		for (size_t i = 0; i < words.count; i++) {
			buf_add_str(&quoted, " ''");
			command_words_quote(words.items[i], &quoted);
		}
		fuzz_require(command_words_split(quoted.data, &arena, &again, NULL) == 0);
		fuzz_require(again.count == words.count);
		for (size_t i = 0; i < words.count; i++)
			fuzz_require(strcmp(words.items[i], again.items[i]) == 0);
	}
	buf_release(&quoted);
	arena_release(&arena);
	return 0;
}
