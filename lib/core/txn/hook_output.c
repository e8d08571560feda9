/*
 * Separates the line "tpc-answer: WORD" from the rest of the standard output of a tpc-coord hook.
 *
 * The output is matched against the marker "tpc-answer:" one byte at a time. The letter t occurs
 * only once in the marker, so a failed match never needs backtracking.
 */
#include "core/txn/hook_output.h"

#include <errno.h>

#include "base/banned.h"

static const char marker[] = "tpc-answer:";

static void release_partial_marker(struct hook_output *o, struct buf *rest)
{
	if (o->matched == 0)
		return;
	buf_add(rest, span_of(marker, o->matched));
	o->matched = 0;
	o->is_mid_line = true;
}

/*
 * Process one byte of output. Bytes that match the start of the marker are withheld, and counted in
 * o->matched. The rest of the line after a complete marker is the answer; everything else is
 * appended to `rest`.
 */
static void feed_byte(struct hook_output *o, char c, struct buf *rest)
{
	if (o->in_answer) {
		o->in_answer = c != '\n';
		if (o->in_answer && o->word_size < sizeof(o->word))
			o->word[o->word_size++] = c;
		return;
	}
	/* Only white space may follow the answer line. */
	if (o->has_answer && c != '\n' && c != '\r' && c != ' ' && c != '\t')
		o->is_misplaced = true;
	/*
	 * On a mismatch, the withheld bytes were ordinary output. Releasing them resets o->matched
	 * to 0, so the second test asks whether c starts a new marker.
	 */
	if (c != marker[o->matched])
		release_partial_marker(o, rest);
	if (c != marker[o->matched]) {
		buf_add_char(rest, c);
		o->is_mid_line = c != '\n';
	} else if (++o->matched == sizeof(marker) - 1) {
		/* The marker is complete. It must have started its line. */
		o->matched = 0;
		o->in_answer = o->has_answer = true;
		o->is_misplaced = o->is_misplaced || o->is_mid_line;
	}
}

void hook_output_feed(struct hook_output *o, struct span piece, struct buf *rest)
{
	for (size_t i = 0; i < piece.len; i++)
		feed_byte(o, piece.data[i], rest);
}

int hook_output_end(struct hook_output *o, struct buf *rest, struct span *word_out, struct err *err)
{
	struct span word = span_trim(span_of(o->word, o->word_size));

	release_partial_marker(o, rest);
	if (o->is_misplaced)
		return err_set(err, -EBADMSG, "'%s' must start the last line of output", marker);
	if (o->has_answer && word.len == 0)
		return err_set(err, -EBADMSG, "'%s' must be followed by a word", marker);
	*word_out = word;
	return 0;
}
