/*
 * Fuzzes the list and the placeholders of `once each`. The input is a byte that selects -0, a word
 * of the command, a NUL, and the list. Each item must have a key of its own that is short enough,
 * and an accepted list must give each item its own {/.}.
 */
#include <string.h>

#include "bin/once/batch/items.h"
#include "bin/once/batch/placeholders.h"

#include "fuzz/fuzz.h"

static constexpr size_t NAME_BYTES_MAX = 48; /* what the prefix leaves, so that many are cut */
static constexpr size_t INPUT_BYTES_MAX = 1024; /* the work grows with its square */

static void check_items(const struct item_list *list, char *word, struct arena *arena)
{
	(void)placeholders_check_list((char *[]){ word, NULL }, list, NULL);
	for (size_t i = 0; i < list->count; i++) {
		const struct batch_item *item = &list->items[i];
		const char *replaced = placeholders_replace(word, item->text, arena);

		fuzz_require(item->name[0] != '\0' && strlen(item->name) <= NAME_BYTES_MAX);
		fuzz_require(items_find(list, item->name) == item);
		fuzz_require(placeholders_occur(word) || strcmp(replaced, word) == 0);
		fuzz_require(strcmp(placeholders_replace("{}", item->text, arena), item->text) ==
			     0);
	}
}

static void check_stems(const struct item_list *list, struct arena *arena)
{
	char word[] = "{/.}";
	const char *previous = "";

	if (placeholders_check_list((char *[]){ word, NULL }, list, NULL) < 0)
		return;
	for (size_t i = 0; i < list->count; i++) {
		const char *stem = placeholders_replace(word, list->items[i].text, arena);

		fuzz_require(stem[0] != '\0' && strchr(stem, '/') == NULL);
		fuzz_require(strcmp(stem, previous) != 0);
		previous = stem;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char prefix[LIMIT_NAME_BYTES - NAME_BYTES_MAX + 1] = {}, *word;
	struct span rest = span_from(span_of(data, size), 1), first;
	struct buf input = BUF_INIT(2 * INPUT_BYTES_MAX);
	struct arena arena = ARENA_INIT;
	struct item_list list;

	if (size == 0 || size > INPUT_BYTES_MAX || !span_cut(&rest, '\0', &first))
		return 0;
	word = arena_copy(&arena, first);
	(void)placeholders_check_command(NULL, (char *[]){ word, NULL }, NULL);
	(void)placeholders_check_command(word, (char *[]){ NULL }, NULL);
	(void)placeholders_check_probe(word, NULL);
	memset(prefix, 'p', sizeof(prefix) - 1);
	buf_add(&input, rest);
	if (items_parse(&list, &input, data[0] % 2 == 1, prefix, NULL) == 0) {
		check_items(&list, word, &arena);
		check_stems(&list, &arena);
	}
	items_release(&list);
	arena_release(&arena);
	return 0;
}
