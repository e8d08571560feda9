/*
 * Formats the words and numbers of consensus messages for traces. It avoids printf, which the
 * consensus cores must not call.
 */
#include "core/consensus/text.h"

#include "base/assert.h"

#include "base/banned.h"

enum {
	DIGITS_MAX = 20 /* in a 64-bit number */
};

static void put(struct text *t, char c)
{
	assert(t->used < t->cap);
	if (t->used + 1 == t->cap)
		return;
	t->bytes[t->used++] = c;
	t->bytes[t->used] = '\0';
	assert(t->used < t->cap);
}

struct text text_in(char *bytes, size_t cap)
{
	assert(bytes != NULL);
	assert(cap > 0);
	bytes[0] = '\0';
	return (struct text){ .bytes = bytes, .cap = cap };
}

void text_word(struct text *t, const char *word)
{
	assert(t->used < t->cap);
	assert(word != NULL);
	if (t->used > 0)
		put(t, ' ');
	for (; *word != '\0'; word++)
		put(t, *word);
}

static void put_number(struct text *t, uint64_t number)
{
	char digits[DIGITS_MAX];
	unsigned count = 0;

	do {
		digits[count++] = (char)('0' + number % 10);
		number /= 10;
	} while (number > 0);
	assert(count <= DIGITS_MAX);
	while (count > 0)
		put(t, digits[--count]);
}

void text_number(struct text *t, uint64_t number)
{
	assert(t->used < t->cap);
	if (t->used > 0)
		put(t, ' ');
	put_number(t, number);
}

void text_position(struct text *t, uint64_t index, uint64_t epoch)
{
	assert(t->used < t->cap);
	text_number(t, index);
	put(t, '/');
	put_number(t, epoch);
}
