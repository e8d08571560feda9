/*
 * Provides the style sheet, icons and content security policy of the status page.
 *
 * The page never relies on color alone. Each health value, such as up or down, has its own icon,
 * and its own height or pattern in the history bars. An element's CSS class is the name of its
 * health value, and that class sets the color in the CSS variable --c.
 */
#include "bin/hbmon/status/status_style.h"

#include "base/array.h"
#include "codec/base64.h"
#include "codec/hash/sha256.h"
#include "bin/hbmon/status/status_script.h"

#include "base/banned.h"

/* The sheet has several parts because ISO C limits the length of a string. */
static const char *const sheet[] = {
	/* Colors and text. */
	":root{color-scheme:light dark;--page:#f7f8fa;--card:#fff;--head:#f0f2f6;--text:#171c26;"
	"--soft:#5d6778;--line:#e2e5ea;--green:#14834f;--bar:#43bd86;--red:#d02b32;--amber:#a86400;"
	"--violet:#8347d1;--blue:#1f6fd0;--gray:#677183;--none:#d3d8e0}"
	"@media(prefers-color-scheme:dark){:root{--page:#0e1116;--card:#171b22;--head:#1f2530;"
	"--text:#e8ebf0;--soft:#97a1b1;--line:#292f3a;--green:#45c78b;--bar:#2d9c69;--red:#ff6b6e;"
	"--amber:#f0b232;--violet:#b88cf7;--blue:#62a8ff;--gray:#97a1b1;--none:#3a424f}}"
	".up,.OK{--c:var(--green)}.down,.acknowledged,.CRITICAL{--c:var(--red)}"
	".suspect,.warning,.warning i.down,.WARNING{--c:var(--amber)}.degraded{--c:var(--violet)}"
	".maintenance{--c:var(--blue)}.unknown,.left,.UNKNOWN{--c:var(--gray)}"
	"*{box-sizing:border-box}h1,h2,h3,p,ul,pre{margin:0;padding:0}ul{list-style:none}"
	"body{margin:0;background:var(--page);color:var(--text);overflow-wrap:anywhere;"
	"font:14px/1.45 system-ui,sans-serif;font-variant-numeric:tabular-nums}"
	"main{max-width:68rem;margin:0 auto;padding:1.5rem 1.25rem 2.5rem}"
	"a{color:var(--blue);text-decoration:none}a:hover{text-decoration:underline}"
	"small,.meta,.note,footer{color:var(--soft);font-size:.78rem;font-weight:400}"
	"svg{width:1.15em;height:1.15em;flex:none;color:var(--c)}"
	"h2{font-size:1rem;margin:1.75rem 0 .6rem}h2 small{margin-left:.4rem}"
	/* The header and the verdict. */
	"header{display:flex;flex-wrap:wrap;gap:.6rem 1rem;align-items:center;"
	"justify-content:space-between;margin-bottom:1rem}"
	"header b{font-size:1.1rem;margin-right:.5rem}header small{display:inline-block}"
	"nav{display:flex;padding:3px;border-radius:9px;background:var(--line)}"
	"nav a{flex:1;padding:.3rem .8rem;border-radius:7px;color:var(--soft);white-space:nowrap;"
	"text-align:center}"
	"nav a[aria-current]{background:var(--card);color:var(--text);font-weight:600}"
	".card{background:var(--card);border:1px solid var(--line);border-radius:12px;"
	"overflow:hidden;margin-bottom:.75rem}"
	"#verdict{display:flex;gap:1rem;align-items:center;padding:1.15rem 1.25rem;"
	"margin-bottom:1.25rem;border-color:color-mix(in srgb,var(--c) 40%,var(--card));"
	"background:color-mix(in srgb,var(--c) 9%,var(--card))}"
	"#verdict>svg{font-size:2.2rem}h1{font-size:1.45rem;line-height:1.25;letter-spacing:-.01em}"
	"#verdict ul{display:flex;flex-wrap:wrap;gap:.2rem 1.1rem;margin-top:.35rem}"
	"#verdict li{display:flex;align-items:center;gap:.35rem}"
	/* A page whose monitor does not answer. */
	".stale>#verdict~*{filter:grayscale(1);opacity:.55}",

	/* Groups and subjects. */
	".row{display:grid;grid-template-columns:1.1rem minmax(0,1fr) 45% 4.4rem;gap:0 .75rem;"
	"align-items:center;padding:.6rem 1rem}li.row,.note{border-top:1px solid var(--line)}"
	".card>ul:first-child>li:first-child,.card>.note:first-child{border-top:0}"
	"div.row{background:var(--head)}h3{display:inline;font-size:1rem}h3 a{color:inherit}"
	".name{font-weight:600}.name+small,h3+small{margin-left:.5rem}"
	".health{color:var(--c);font-weight:600}.up .health{color:inherit;font-weight:400}"
	"li.critical{box-shadow:inset 4px 0 var(--c);"
	"background:color-mix(in srgb,var(--c) 7%,var(--card))}"
	"mark{padding:.05rem .45rem;border-radius:1em;background:var(--c);color:var(--card);"
	"font-weight:600;white-space:nowrap}"
	".percent{text-align:right;white-space:nowrap}div.row .percent{font-weight:600}"
	".more{grid-column:2/-1;min-width:0}.note{padding:.55rem 1rem .55rem 2.85rem}"
	".facts{display:flex;flex-wrap:wrap;gap:0 1.1rem;margin-top:.15rem}"
	".facts b{color:var(--text);font-weight:400}summary{cursor:pointer}"
	".back{margin-bottom:.5rem}#incidents ul:empty+.note{border-top:0;padding-left:1rem}"
	"pre{margin-top:.35rem;padding:.45rem .65rem;border-radius:7px;background:var(--page);"
	"color:var(--text);font:.75rem/1.45 ui-monospace,monospace;white-space:pre-wrap;"
	/* A reversed column starts scrolled to its end, where a job reports its error. */
	"max-height:8rem;overflow:auto;display:flex;flex-direction:column-reverse}"
	".axis{padding-top:0;padding-bottom:.3rem;margin:0 1px}"
	".axis span{grid-column:3;display:flex;justify-content:space-between}"
	".axis>small{text-align:right;white-space:nowrap}"
	/* History bars. A cell without a class is up. */
	".bar{display:flex;gap:2px;height:26px;align-items:center}"
	"i{flex:1;height:18px;border-radius:2px;background:var(--bar)}"
	"i.down{height:26px;background:var(--c)}"
	"i.acknowledged{height:26px;background:repeating-linear-gradient(135deg,var(--c) 0 2px,"
	"transparent 2px 4.5px)}"
	"i.suspect{height:26px;background:none;box-shadow:inset 0 0 0 1.5px var(--c)}"
	"i.degraded{background:linear-gradient(var(--c) 0 7px,transparent 0 11px,var(--c) 0)}"
	"i.maintenance{background:repeating-linear-gradient(var(--c) 0 2px,transparent 0 4px)}"
	"i.unknown{height:4px;background:var(--none)}"
	"i.left{height:10px;background:none;box-shadow:inset 0 0 0 1px var(--c)}",

	/* Runs, incidents, monitors and receivers. */
	"svg.bar{width:100%;height:8px;border-radius:2px;fill:var(--c);background:var(--page)}"
	"#runs .percent{font-weight:600}#graph{padding:.6rem 1rem}.latency{--c:var(--blue)}"
	"#graph svg{width:100%;height:11rem;background:linear-gradient(var(--line) 1px,"
	"var(--page) 0 35%,var(--line) 0 calc(35% + 1px),var(--page) 0 70%,"
	"var(--line) 0 72%,var(--page) 0)}#graph path{fill:var(--c)}"
	"#graph{display:grid;grid-template-columns:auto minmax(0,1fr);gap:0 .5rem}"
	"#graph ul{display:grid;grid-template-rows:35% 35% 16%;line-height:0;text-align:right}"
	"#graph p{grid-column:2;display:flex;justify-content:space-between;margin:.2rem 0}"
	"#incidents .row{grid-template-columns:1.1rem minmax(0,1fr) auto}"
	"#incidents .when{text-align:right}#incidents .ended{--c:var(--gray)}"
	"#problems{margin-bottom:1.25rem}"
	"footer{display:flex;flex-wrap:wrap;gap:.6rem 2rem;justify-content:space-between;"
	"margin-top:1.75rem}footer ul{display:flex;flex-wrap:wrap;gap:.1rem 1rem}"
	"footer li{display:flex;align-items:center;gap:.4rem}footer i{flex:none;width:7px}"
	/* Phones. */
	"@media(max-width:44rem){main{padding:1rem .7rem 2rem}nav{width:100%}h1{font-size:1rem}"
	"#verdict{padding:.9rem;gap:.75rem}#verdict>svg{font-size:1.7rem}"
	".row{grid-template-columns:1.1rem minmax(0,1fr) auto;gap:0 .6rem;padding:.65rem .75rem}"
	".bar{grid-column:1/-1;grid-row:2;margin-top:.35rem;gap:1px}.more{grid-column:1/-1}"
	".note{padding-left:.75rem}.axis{padding-top:0}.axis span{grid-column:1/-1}"
	"#problems :is(.bar,.percent,.facts),.axis:has(+#problems){display:none}"
	".axis>small{display:none}#incidents .row{grid-template-columns:1.1rem minmax(0,1fr)}"
	"#incidents .when{grid-column:2;text-align:left;display:flex;flex-wrap:wrap;gap:0 .6rem}}",
};

/* Each icon is one path in a square of 16 units, filled by the even-odd rule. */
#define DISC "M8 0a8 8 0 100 16A8 8 0 008 0z"
#define RING DISC "M8 1.6a6.4 6.4 0 100 12.8A6.4 6.4 0 008 1.6z"
#define SQUARE "M3 0h10l3 3v10l-3 3H3l-3-3V3z"
#define CHECK "M3.8 8.4l3 3 5.4-5.5L11 4.7 6.8 9 5 7.2z"

static const struct {
	const char *path;
	const char *color; /* of the favicon, which cannot use the style sheet */
} icons[HEALTH_COUNT] = {
	[HEALTH_DOWN] = { SQUARE "M5.3 4L4 5.3 6.7 8 4 10.7 5.3 12 8 9.3 10.7 12 12 10.7 "
				 "9.3 8 12 5.3 10.7 4 8 6.7z",
			  "d02b32" },
	[HEALTH_UNKNOWN] = { RING "M4.5 7.2h7v1.6h-7z", "677183" },
	[HEALTH_ACKNOWLEDGED] = { SQUARE
				  "M3.7 1.6h8.6l2.1 2.1v8.6l-2.1 2.1H3.7l-2.1-2.1V3.7z" CHECK,
				  "d02b32" },
	[HEALTH_SUSPECT] = { "M8 0l8 15H0zM7.1 5h1.8v5H7.1zM7.1 11.3h1.8v1.8H7.1z", "e3a008" },
	[HEALTH_DEGRADED] = { "M8 0l8 8-8 8-8-8zM7.1 4h1.8v4H11l-3 3.8L5 8h2.1z", "8347d1" },
	[HEALTH_MAINTENANCE] = { DISC "M5 4.5h2v7H5zM9 4.5h2v7H9z", "1f6fd0" },
	[HEALTH_UP] = { DISC CHECK, "14834f" },
	[HEALTH_LEFT] = { "M1 7h9L7 4l1.4-1.4L14 8l-5.6 5.4L7 12l3-3H1z", "677183" },
};

void status_style_add_sheet(struct buf *out)
{
	for (size_t i = 0; i < ARRAY_COUNT(sheet); i++)
		buf_add_str(out, sheet[i]);
}

static void add_hash(struct buf *out, const char *prefix, const char *const *parts, size_t count)
{
	struct sha256 hash = sha256_start();
	uint8_t sum[SHA256_BYTES];
	char text[2 * SHA256_BYTES];

	for (size_t i = 0; i < count; i++)
		sha256_add(&hash, span_str(parts[i]));
	sha256_end(&hash, sum);
	base64_encode(span_of((const char *)sum, sizeof(sum)), text);
	buf_addf(out, "%s 'sha256-%.*s'", prefix, (int)base64_size(sizeof(sum)), text);
}

void status_style_add_policy(struct buf *out)
{
	add_hash(out, "style-src", sheet, ARRAY_COUNT(sheet));
	add_hash(out, "; script-src", &status_script, 1);
}

void status_style_add_icon(struct buf *out, enum health health)
{
	buf_addf(out,
		 "<svg viewBox='0 0 16 16' aria-hidden=true><path fill=currentColor "
		 "fill-rule=evenodd d='%s'/></svg>",
		 icons[health].path);
}

void status_style_add_favicon(struct buf *out, enum health health)
{
	buf_addf(out,
		 "<link rel=icon href=\"data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' "
		 "viewBox='0 0 16 16'><path fill='%%23%s' fill-rule='evenodd' d='%s'/></svg>\">",
		 icons[health].color, icons[health].path);
}
