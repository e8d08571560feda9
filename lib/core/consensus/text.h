/*
 * Formats protocol messages for traces, as space-separated words and numbers in a buffer that the
 * caller supplies. Output that does not fit is truncated. The text is always NUL-terminated.
 *
 *	struct text t = text_in(room, sizeof(room));
 *	text_word(&t, "append term");
 *	text_number(&t, m->term);
 *	return t.used;                               // "append term 7"
 */
#ifndef CORE_CONSENSUS_TEXT_H
#define CORE_CONSENSUS_TEXT_H

#include <stddef.h>
#include <stdint.h>

struct text {
	char *bytes;
	size_t cap; /* at least 1 */
	size_t used; /* excluding the NUL */
};

/* Return an empty text that writes to the cap bytes at bytes. */
struct text text_in(char *bytes, size_t cap);

/* Append a word, preceded by a space unless it is the first. */
void text_word(struct text *t, const char *word);

/* Append a decimal number as a word. */
void text_number(struct text *t, uint64_t number);

/* Append a log position as INDEX/EPOCH. */
void text_position(struct text *t, uint64_t index, uint64_t epoch);

#endif
