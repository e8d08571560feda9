/*
 * The status page never relies on colour alone: each state also has a label and a distinct shape.
 *
 * A timeline is an SVG that is 3600 units wide, one per second, and is stretched to fill its row.
 */
#include "monitor/status/status_page.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "codec/xml.h"
#include "os/clock.h"

#include "base/banned.h"

static const char style[] =
	":root{color-scheme:light dark;--page:#f5f6f8;--card:#fff;--text:#1c2330;--soft:#667080;"
	"--line:#e3e6eb;--up:#34a373;--suspect:#e3a008;--down:#d93f3f;--left:#b4bcc8;"
	"--none:#eceef2}"
	"@media(prefers-color-scheme:dark){:root{--page:#11151b;--card:#1a2029;--text:#e7ebf1;"
	"--soft:#8f99a8;--line:#2a323e;--up:#3cb584;--suspect:#eab42e;--down:#ec5f5f;"
	"--left:#5d6878;--none:#262d38}}"
	"*{box-sizing:border-box}"
	"body{margin:0;background:var(--page);color:var(--text);"
	"font:15px/1.5 system-ui,-apple-system,'Segoe UI',Roboto,'Noto Sans','DejaVu Sans',"
	"sans-serif;font-variant-numeric:tabular-nums}"
	"main{max-width:64rem;margin:0 auto;padding:2rem 1.25rem 3rem}"
	"h1{font-size:1.75rem;line-height:1.2;letter-spacing:-.01em;margin:0 0 .25rem}"
	"header p{margin:0;color:var(--soft)}"
	".sum{display:flex;flex-wrap:wrap;gap:.5rem;list-style:none;margin:1.25rem 0 1.5rem;"
	"padding:0}"
	".sum li{background:var(--card);border:1px solid var(--line);border-radius:999px;"
	"padding:.2rem .85rem .2rem .65rem;display:flex;align-items:center;gap:.45rem}"
	".sum b{font-weight:650}"
	".all{list-style:none;margin:0;padding:0;background:var(--card);border:1px solid "
	"var(--line);border-radius:14px;overflow:hidden}"
	".all li{display:grid;grid-template-columns:1rem minmax(9rem,17rem) 1fr 4rem;"
	"column-gap:.8rem;align-items:center;padding:.7rem 1.1rem;border-top:1px solid "
	"var(--line)}"
	".all li:first-child{border-top:0}"
	".who{min-width:0}"
	".who b{display:block;font-weight:600;line-height:1.35;overflow-wrap:anywhere}"
	".who span{display:block;color:var(--soft);font-size:.85rem;line-height:1.35;"
	"overflow-wrap:anywhere}"
	".bar{display:block;width:100%;height:1.6rem;border-radius:5px;background:var(--none)}"
	".pc{text-align:right;color:var(--soft);font-size:.9rem}"
	".axis{display:grid;grid-template-columns:1rem minmax(9rem,17rem) 1fr 4rem;"
	"column-gap:.8rem;padding:.4rem 1.15rem;color:var(--soft);font-size:.8rem}"
	".axis p{grid-column:3;margin:0;display:flex;justify-content:space-between}"
	".dot{width:.85rem;height:.85rem;flex:none}"
	".up{fill:var(--up)}.suspect{fill:var(--suspect)}.down{fill:var(--down)}"
	".left,.unknown{fill:var(--left)}.m{opacity:.4}"
	"li.bad b{color:var(--down)}"
	"footer{margin-top:1rem;color:var(--soft);font-size:.85rem}"
	"@media(max-width:40rem){main{padding:1.25rem .9rem 2rem}h1{font-size:1.45rem}"
	".all li{grid-template-columns:1rem 1fr auto;row-gap:.5rem;padding:.8rem .9rem}"
	".all .bar{grid-column:1/-1;grid-row:2}"
	".axis{display:block;padding:.4rem .95rem}}";

/* The icon of each state, 16 units wide. */
static const char *const icons[] = {
	[PEER_UNKNOWN] = "<circle cx=8 cy=8 r=6 />",  [PEER_UP] = "<circle cx=8 cy=8 r=7 />",
	[PEER_SUSPECT] = "<path d='M8 0 16 15H0z'/>", [PEER_DOWN] = "<path d='M1 1H15V15H1z'/>",
	[PEER_LEFT] = "<path d='M1 6H15V10H1z'/>",
};

/* --- Text. */

static void add_text(struct buf *out, const char *text)
{
	xml_add_text(out, span_str(text));
}

/* Append a duration, rounded down to a readable precision. */
static void add_duration(struct buf *out, uint64_t ms)
{
	uint64_t s = ms / 1000;

	if (s < 60)
		buf_addf(out, "%" PRIu64 " s", s);
	else if (s < 3600)
		buf_addf(out, "%" PRIu64 " min", s / 60);
	else if (s < 48 * 3600)
		buf_addf(out, "%" PRIu64 " h %" PRIu64 " min", s / 3600, s / 60 % 60);
	else
		buf_addf(out, "%" PRIu64 " days", s / 86400);
}

static void add_icon(struct buf *out, enum peer_state state)
{
	buf_addf(out, "<svg class='dot %s' viewBox='0 0 16 16' aria-hidden=true>%s</svg>",
		 peer_state_names[state], icons[state]);
}

/* --- Timelines. */

static void add_bar(struct buf *out, const struct status_page *p, const struct event *e)
{
	size_t count;
	const struct timeline_change *c =
		timeline_changes(p->timeline, span_str(e->name), e->type, &count);
	uint64_t start_ms = p->now_ms - TIMELINE_MS, up_ms = 0, known_ms = 0;

	buf_add_str(out, "<svg class=bar viewBox='0 0 3600 10' preserveAspectRatio=none role=img>"
			 "<title>the last hour</title>");
	for (size_t i = 0; i < count; i++) {
		uint64_t from_ms = c[i].time_ms < start_ms ? start_ms : c[i].time_ms;
		uint64_t end_ms = i + 1 == count ? p->now_ms : c[i + 1].time_ms;

		if (end_ms <= from_ms)
			continue;
		/* Widen each segment, so that even a brief failure is visible. */
		buf_addf(out, "<rect class='%s%s' x=%" PRIu64 " width=%" PRIu64 " height=10 />",
			 peer_state_names[c[i].state], c[i].is_maintained ? " m" : "",
			 (from_ms - start_ms) / 1000, (end_ms - from_ms) / 1000 + 8);
		known_ms += end_ms - from_ms;
		up_ms += c[i].state == PEER_DOWN ? 0 : end_ms - from_ms;
	}
	buf_add_str(out, "</svg><span class=pc>");
	if (known_ms > 0 && up_ms == known_ms)
		buf_add_str(out, "100 %");
	else if (known_ms > 0)
		buf_addf(out, "%.1f %%", (double)(up_ms * 1000 / known_ms) / 10);
	buf_add_str(out, "</span>");
}

static bool is_maintained(const struct subject *s)
{
	return s->suppression.maintenance_until_ms != 0;
}

static void add_state(struct buf *out, const struct status_page *p, const struct subject *s,
		      const struct event *e)
{
	char reason[EVENT_CAUSE_TEXT_BYTES];

	buf_addf(out, "%s for ", peer_state_names[s->state]);
	add_duration(out, p->now_ms > e->since_ms ? p->now_ms - e->since_ms : 0);
	if (s->state == PEER_DOWN || s->state == PEER_SUSPECT) {
		buf_add_str(out, ": ");
		add_text(out, event_cause_text(e->reason, reason));
	}
	if (strcmp(e->blame, "-") != 0) {
		buf_add_str(out, " (");
		add_text(out, e->blame);
		buf_add_char(out, ')');
	}
	if (e->condition != SUPPRESSION_CONDITION_NONE)
		buf_addf(out, " \xc2\xb7 %s", suppression_condition_names[e->condition]);
	if (e->is_acknowledged)
		buf_add_str(out, " \xc2\xb7 acknowledged");
}

static void add_row(struct buf *out, const struct status_page *p, const struct subject *s)
{
	struct event last = subject_last_event(s);

	buf_add_str(out, s->state == PEER_DOWN && !is_maintained(s) ? "<li class=bad>" : "<li>");
	add_icon(out, s->state);
	buf_add_str(out, "<div class=who><b>");
	add_text(out, last.name);
	buf_add_str(out, "</b><span>");
	add_state(out, p, s, &last);
	buf_add_str(out, "</span></div>");
	add_bar(out, p, &last);
	buf_add_str(out, "</li>\n");
}

/* --- The page, with the subjects that need attention first. */

struct overview {
	const struct subject **all;
	size_t count, cap;
	size_t states[PEER_LEFT + 1], maintained;
};

static void add_subject(void *arg, struct subject *s)
{
	struct overview *o = arg;

	o->all = mem_room(o->all, o->count, &o->cap, sizeof(o->all[0]));
	o->all[o->count++] = s;
	if (is_maintained(s))
		o->maintained++;
	else
		o->states[s->state]++;
}

static int rank(const struct subject *s)
{
	static const int ranks[] = { [PEER_UNKNOWN] = 4,
				     [PEER_UP] = 3,
				     [PEER_SUSPECT] = 1,
				     [PEER_DOWN] = 0,
				     [PEER_LEFT] = 5 };

	const struct suppression *o = &s->suppression;

	return is_maintained(s) || (s->state == PEER_UP && (o->is_flapping || o->is_degraded))
		       ? 2
		       : ranks[s->state];
}

static int compare(const void *a, const void *b)
{
	const struct subject *left = *(const struct subject *const *)a;
	const struct subject *right = *(const struct subject *const *)b;
	int by_rank = rank(left) - rank(right);

	return by_rank != 0 ? by_rank : strcmp(subject_name(left), subject_name(right));
}

static void add_headline(struct buf *out, const struct overview *o)
{
	size_t down = o->states[PEER_DOWN], suspect = o->states[PEER_SUSPECT];

	if (o->count == 0)
		buf_add_str(out, "No senders yet");
	else if (down > 0)
		buf_addf(out, "%zu %s down", down, down == 1 ? "is" : "are");
	else if (suspect > 0)
		buf_addf(out, "%zu may be down", suspect);
	else
		buf_add_str(out, "All is well");
}

static void add_head(struct buf *out, const struct status_page *p, const struct overview *o)
{
	char time[CLOCK_TEXT_BYTES];
	enum peer_state worst = o->states[PEER_DOWN] > 0      ? PEER_DOWN
				: o->states[PEER_SUSPECT] > 0 ? PEER_SUSPECT
							      : PEER_UP;
	static const char *const colours[] = {
		[PEER_UP] = "%2334a373", [PEER_SUSPECT] = "%23e3a008", [PEER_DOWN] = "%23d93f3f"
	};

	buf_add_str(out, "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport "
			 "content='width=device-width,initial-scale=1'><meta http-equiv=refresh "
			 "content=10><title>");
	add_headline(out, o);
	buf_add_str(out, " - ");
	add_text(out, p->name);
	buf_addf(out,
		 "</title><link rel=icon href=\"data:image/svg+xml,<svg xmlns='http://www.w3.org/"
		 "2000/svg' viewBox='0 0 16 16' fill='%s'>%s</svg>\"><style>%s</style>",
		 colours[worst], icons[worst], style);
	buf_add_str(out, "<main><header><h1>");
	add_headline(out, o);
	buf_add_str(out, "</h1><p>");
	add_text(out, p->name);
	(void)clock_text(p->now_ms, time);
	buf_addf(out, ", %.10s %.8s UTC</p></header>\n<ul class=sum>", time, time + 11);
	for (int state = PEER_UP; state <= PEER_LEFT; state++) {
		if (o->states[state] == 0 && state != PEER_UP)
			continue;
		buf_add_str(out, "<li>");
		add_icon(out, (enum peer_state)state);
		buf_addf(out, "<span><b>%zu</b> %s</span></li>", o->states[state],
			 peer_state_names[state]);
	}
	if (o->maintained > 0)
		buf_addf(out, "<li><span><b>%zu</b> in maintenance</span></li>", o->maintained);
	buf_add_str(out, "</ul>\n");
}

void status_page_write(const struct status_page *p, struct buf *out)
{
	struct overview o = { .count = 0 };
	size_t rows;

	subject_table_each(p->subjects, add_subject, &o);
	if (o.count > 0)
		qsort(o.all, o.count, sizeof(o.all[0]), compare);
	rows = o.count < STATUS_PAGE_ROWS_MAX ? o.count : STATUS_PAGE_ROWS_MAX;
	add_head(out, p, &o);
	if (rows > 0)
		buf_add_str(out, "<ol class=all>\n");
	for (size_t i = 0; i < rows; i++)
		add_row(out, p, o.all[i]);
	if (rows > 0)
		buf_add_str(out, "</ol><div class=axis><p><span>an hour ago</span><span>30 min"
				 "</span><span>now</span></p></div>\n");
	if (o.count > rows)
		buf_addf(out, "<footer>and %zu more</footer>", o.count - rows);
	buf_add_str(out, "</main></html>\n");
	mem_free(o.all);
}
