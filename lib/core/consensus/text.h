/*
 * Messages in words, for traces that people read: words and numbers with a blank between them, in
 * room that the caller gives. What has no room is left out; the text always ends with a NUL.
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
	size_t used; /* without the NUL */
};

struct text text_in(char *bytes, size_t cap);
void text_word(struct text *t, const char *word);
void text_number(struct text *t, uint64_t number);

/* A place in the log: INDEX/EPOCH. */
void text_position(struct text *t, uint64_t index, uint64_t epoch);

#endif
