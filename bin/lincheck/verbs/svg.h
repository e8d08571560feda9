/*
 * Draws the history of one key as an SVG timeline. Each process is a row, and each operation is a
 * bar from its call to its return, open-ended if the outcome is unknown. The file is replaced
 * atomically.
 */
#ifndef LINCHECK_VERBS_SVG_H
#define LINCHECK_VERBS_SVG_H

#include "base/exit.h"
#include "core/history/window.h"

struct svg;

/*
 * Prepare to replace path, so that an unwritable file is reported before a long search. path must
 * outlive *out. Failures are logged. *out is set even on failure, and must be freed with svg_free.
 */
enum exit_code svg_open(struct svg **out, const char *path);

/*
 * Draw the operations of a window (at most the last 200) and those just before it, replacing any
 * earlier drawing.
 */
void svg_draw_window(struct svg *svg, const struct history *h, struct history_part part,
		     const struct history_window *window);

/*
 * Draw the first 200 operations of a linearizable key, with their linearization points in the order
 * given by answer. This too replaces any earlier drawing.
 */
void svg_draw_order(struct svg *svg, const struct history *h, struct history_part part,
		    const struct history_answer *answer);

/*
 * Replace the file with the drawing. If nothing was drawn, log a warning, leave the file unchanged
 * and return EXIT_YES. Failures are logged.
 */
enum exit_code svg_commit(struct svg *svg);

/* Free svg and discard an uncommitted drawing. svg may be NULL. */
void svg_free(struct svg *svg);

#endif
