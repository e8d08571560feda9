/*
 * Prints the failures and warnings that the participants of a transaction report. If several
 * participants report the same warning, it is printed only once, with a count.
 */
#include "bin/tpc-coord/verbs/diagnostics.h"

#include <inttypes.h>

#include "base/num.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	WARNINGS_MAX = 100 /* distinct warnings that are printed */
};

struct diagnostics_warning {
	struct diagnostics_warning *next;
	const char *first; /* the participant that reported it first */
	const char *text; /* without the participant */
	const char *hint;
	size_t count;
};

static void add_if_present(struct buf *text, const char *before, struct span part,
			   const char *after)
{
	if (part.len > 0)
		buf_addf(text, "%s%.*s%s", before, (int)part.len, part.data, after);
}

void diagnostics_format(const struct txn_failure *f, struct buf *text)
{
	add_if_present(text, "", f->participant, ": ");
	add_if_present(text, "", f->file, ":");
	if (f->line > 0)
		buf_addf(text, "%s%" PRIu64 ": ", f->file.len > 0 ? "" : "line ", f->line);
	add_if_present(text, "", f->message, "");
	add_if_present(text, " (SQLSTATE ", f->sqlstate, ")");
	add_if_present(text, "; detail: ", f->detail, "");
}

void diagnostics_log_error(const char *text, struct span hint)
{
	log_error_hint(text, "%.*s", (int)hint.len, hint.len > 0 ? hint.data : "");
}

void diagnostics_log_warning(const char *text, struct span hint)
{
	log_warning_hint(text, "%.*s", (int)hint.len, hint.len > 0 ? hint.data : "");
}

void diagnostics_locate(const struct diagnostics *d, struct txn_failure *f)
{
	for (uint32_t i = 0; f->line > 0 && i < d->plan->count; i++) {
		struct txn_plan_location location;

		if (!span_equal(span_str(d->plan->parts[i].name), f->participant))
			continue;
		location = txn_plan_locate(d->plan, i, f->line);
		f->file = span_str(location.file);
		f->line = location.line;
	}
}

static bool is_same(const struct diagnostics_warning *w, struct span text, struct span hint)
{
	return span_equal(span_str(w->text), text) && span_equal(span_str(w->hint), hint);
}

/* Count a repeated warning, or else append it to the list, unless that is full. */
static void count_warning(struct diagnostics *d, const char *name, struct span text,
			  struct span hint)
{
	struct diagnostics_warning **at = &d->warnings;
	size_t count = 0;

	for (; *at != NULL && !is_same(*at, text, hint); at = &(*at)->next)
		count++;
	if (*at != NULL) {
		(*at)->count++;
	} else if (count == WARNINGS_MAX) {
		d->omitted_count++;
	} else {
		*at = arena_alloc(&d->arena, 1, sizeof(**at));
		**at = (struct diagnostics_warning){ .first = arena_copy(&d->arena, span_str(name)),
						     .text = arena_copy(&d->arena, text),
						     .hint = arena_copy(&d->arena, hint),
						     .count = 1 };
	}
}

void diagnostics_add_warning(struct diagnostics *d, const char *name,
			     const struct participant_report *report)
{
	struct buf text = BUF_INIT(DIAGNOSTICS_TEXT_BYTES);
	struct arena texts = ARENA_INIT;
	struct txn_failure f = participant_report_copy(report, name, &texts);

	diagnostics_locate(d, &f);
	f.participant.len = 0; /* so that the same warning from another participant matches */
	diagnostics_format(&f, &text);
	count_warning(d, name, buf_span(&text), f.hint);
	buf_release(&text);
	arena_release(&texts);
}

void diagnostics_log_failure(const struct diagnostics *d, const char *name,
			     const struct participant_report *report)
{
	struct buf text = BUF_INIT(DIAGNOSTICS_TEXT_BYTES);
	struct arena texts = ARENA_INIT;
	struct txn_failure f = participant_report_copy(report, name, &texts);

	diagnostics_locate(d, &f);
	diagnostics_format(&f, &text);
	diagnostics_log_error(text.data, f.hint);
	buf_release(&text);
	arena_release(&texts);
}

void diagnostics_flush(struct diagnostics *d)
{
	for (const struct diagnostics_warning *w = d->warnings; w != NULL; w = w->next) {
		if (w->count == 1)
			log_warning_hint(LOG_TEXT("%s: %s", w->first, w->text), "%s", w->hint);
		else
			log_warning_hint(LOG_TEXT("%zu times, first from %s: %s", w->count,
						  w->first, w->text),
					 "%s", w->hint);
	}
	if (d->omitted_count > 0)
		log_warning("%zu more warning%s not shown", d->omitted_count,
			    num_plural(d->omitted_count));
	d->warnings = NULL;
	d->omitted_count = 0;
}

void diagnostics_release(struct diagnostics *d)
{
	arena_release(&d->arena);
}
