/*
 * Writes text, times and output as HTML for the status page.
 */
#include "bin/hbmon/status/status_html.h"

#include "base/limit.h"
#include "codec/xml.h"
#include "bin/hbmon/notify/wording.h"
#include "bin/hbmon/status/status_reason.h"

#include "base/banned.h"

void status_html_add_text(struct buf *out, const char *text)
{
	xml_add_text(out, span_str(text));
}

void status_html_add_optional(struct buf *out, const char *prefix, const char *text)
{
	if (!event_has_value(text))
		return;
	buf_add_str(out, prefix);
	status_html_add_text(out, text);
}

void status_html_add_date(struct buf *out, uint64_t time_ms)
{
	buf_add_str(out, "<time>");
	wording_add_time(out, time_ms);
	buf_add_str(out, "</time>");
}

void status_html_add_time(struct buf *out, uint64_t time_ms, uint64_t now_ms)
{
	buf_add_str(out, "<span title='");
	wording_add_time(out, time_ms);
	buf_add_str(out, time_ms > now_ms ? "'>in " : "'>");
	if (time_ms > now_ms)
		wording_add_duration(out, now_ms, time_ms);
	else
		wording_add_duration(out, time_ms, now_ms);
	buf_add_str(out, time_ms > now_ms ? "</span>" : " ago</span>");
}

void status_html_add_cause(struct buf *out, const struct incident *incident)
{
	struct buf text = BUF_INIT(LIMIT_BLOCK_BYTES);

	status_reason_add_incident(incident, &text);
	xml_add_text(out, buf_span(&text));
	buf_release(&text);
}

void status_html_add_output(struct buf *out, const char *id, struct span text, bool is_open)
{
	struct buf plain = BUF_INIT(LIMIT_BLOCK_BYTES);
	struct span rest, line;

	if (text.len == 0)
		return;
	status_reason_add_uncolored(text, &plain);
	buf_add_str(out, "<details class='more meta' id='output-");
	status_html_add_text(out, id);
	buf_addf(out, "'%s><summary>output</summary><pre>", is_open ? " open" : "");
	/* Escape each field separately, to keep the tabs and newlines between them. */
	for (rest = buf_span(&plain); rest.len > 0 && span_cut(&rest, '\n', &line);) {
		struct span field;

		while (span_cut(&line, '\t', &field)) {
			xml_add_text(out, field);
			/* span_cut sets line.data to NULL after the last field. */
			buf_add_char(out, line.data == NULL ? '\n' : '\t');
		}
	}
	buf_add_str(out, "</pre></details>");
	buf_release(&plain);
}
