/*
 * Passes the output of an attempt to its file, to its spool, or back to the caller.
 */
#include "bin/once/batch/item_output.h"

#include <unistd.h>

#include "base/array.h"
#include "base/num.h"
#include "os/fd.h"

#include "base/banned.h"

constexpr size_t SHOWN_BYTES = 4096; /* of a failure's file, which may be a whole dump */

void item_output_init(struct item_output *o, const char *item, bool has_labels, bool is_live,
		      struct spool *spool)
{
	*o = (struct item_output){ .spool = spool,
				   .is_live = is_live,
				   .has_labels = has_labels,
				   .labeled = BUF_INIT(SIZE_MAX / 2),
				   .file = FILE_REPLACE_INIT };
	for (size_t i = 0; i < ARRAY_COUNT(o->labels) && has_labels; i++)
		label_init(&o->labels[i], item);
}

int item_output_open_file(struct item_output *o, const struct output_dir *dir, const char *item)
{
	o->dir = dir;
	return output_dir_create(dir, item, &o->file);
}

static struct span add_labels(struct item_output *o, int stream, struct span piece)
{
	if (!o->has_labels)
		return piece;
	buf_reset(&o->labeled);
	label_add(&o->labels[o->is_live ? 0 : stream - STDOUT_FILENO], piece, &o->labeled);
	return buf_span(&o->labeled);
}

struct span item_output_add(struct item_output *o, int stream, struct span piece)
{
	if (stream == STDOUT_FILENO && o->file.fd >= 0) {
		if (o->file_error == 0)
			o->file_error = fd_write(o->file.fd, piece);
	} else if (o->is_live) {
		return add_labels(o, stream, piece);
	} else {
		spool_add(o->spool, stream, add_labels(o, stream, piece));
	}
	return SPAN_LITERAL("");
}

static void spool_end_of_file(struct item_output *o)
{
	char piece[SHOWN_BYTES];
	struct stat st;
	int64_t n = fd_stat(o->file.fd, &st);

	if (n == 0)
		n = fd_read_at(o->file.fd, piece, sizeof(piece),
			       num_max((uint64_t)st.st_size, sizeof(piece)) - sizeof(piece));
	if (n > 0)
		spool_add(o->spool, STDOUT_FILENO,
			  add_labels(o, STDOUT_FILENO, span_of(piece, (size_t)n)));
}

void item_output_finish(struct item_output *o, bool is_success)
{
	if (o->is_live) { /* the caller has ended the last line */
		buf_reset(&o->labeled);
		label_end(&o->labels[0], &o->labeled);
	}
	if (o->file.fd >= 0 && !is_success)
		spool_end_of_file(o);
	else if (o->file.fd >= 0 && o->spool->hold_error == 0)
		o->spool->write_error =
			o->file_error < 0 ? o->file_error
					  : output_dir_name(o->dir, &o->file, /* is_done */ false);
	file_replace_release(&o->file);
	for (size_t i = 0; i < ARRAY_COUNT(o->labels) && o->has_labels; i++) {
		buf_reset(&o->labeled);
		label_end(&o->labels[i], &o->labeled);
		spool_add(o->spool, STDOUT_FILENO + (int)i, buf_span(&o->labeled));
		label_release(&o->labels[i]);
	}
	buf_release(&o->labeled);
}
