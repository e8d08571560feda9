/*
 * Provides the style sheet, icons and content security policy of the status page.
 */
#include "bin/hbmon/status/status_style.h"

#include "codec/base64.h"
#include "codec/hash/sha256.h"
#include "bin/hbmon/status/status_script.h"

#include "base/banned.h"

static const char sheet[] = {
#embed "status_style.css"
	, 0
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
	buf_add_str(out, sheet);
}

static void add_hash(struct buf *out, const char *prefix, const char *source)
{
	struct sha256 hash = sha256_start();
	uint8_t sum[SHA256_BYTES];
	char text[2 * SHA256_BYTES];

	sha256_add(&hash, span_str(source));
	sha256_end(&hash, sum);
	base64_encode(span_of((const char *)sum, sizeof(sum)), text);
	buf_addf(out, "%s 'sha256-%.*s'", prefix, (int)base64_size(sizeof(sum)), text);
}

void status_style_add_policy(struct buf *out)
{
	add_hash(out, "style-src", sheet);
	add_hash(out, "; script-src", status_script);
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
