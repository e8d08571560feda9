/*
 * Parses the URL with which a periodic job reports over HTTP into the job's secret ID, the action
 * (start, end or log) and the ID of the run.
 *
 * No valid URL needs percent-encoding, so percent escapes are not decoded.
 */
#include "bin/hbmon/ping/ping_url.h"

#include <ctype.h>
#include <errno.h>

#include "base/num.h"

#include "base/banned.h"

bool ping_url_is_token(struct span text)
{
	for (size_t i = 0; i < text.len; i++)
		if (!isalnum((unsigned char)text.data[i]) && text.data[i] != '-' &&
		    text.data[i] != '_')
			return false;
	return text.len >= 1 && text.len <= PING_URL_TOKEN_BYTES;
}

/* Some systems have exit statuses that are negative or exceed 255. These count as 1. */
static int parse_status(struct span text, uint8_t *status)
{
	bool is_negative = span_starts(text, SPAN_LITERAL("-"));
	uint64_t number = 0;
	int r = num_parse(span_from(text, is_negative), 0, UINT8_MAX, &number);
	bool is_out_of_range;

	if (r == -EINVAL)
		return -ENOENT;
	is_out_of_range = r < 0 || (is_negative && number > 0);
	*status = is_out_of_range ? 1 : (uint8_t)number;
	return 0;
}

/* Parse the part of the path after the ID. Return 0, or -ENOENT if it is not a known action. */
static int parse_action(struct span text, struct ping_url *url)
{
	while (span_starts(text, SPAN_LITERAL("/")))
		text = span_from(text, 1);
	while (span_ends(text, SPAN_LITERAL("/")))
		text.len--;
	url->action = PING_END;
	if (span_equal(text, SPAN_LITERAL("start")))
		url->action = PING_START;
	else if (span_equal(text, SPAN_LITERAL("log")))
		url->action = PING_LOG;
	else if (span_equal(text, SPAN_LITERAL("fail")))
		url->status = 1;
	else if (text.len > 0)
		return parse_status(text, &url->status);
	return 0;
}

int ping_url_parse(struct span path, struct span query, struct ping_url *out)
{
	const struct span prefix = SPAN_LITERAL("/ping/"), rid = SPAN_LITERAL("rid=");
	struct span rest = span_from(path, prefix.len), parameter;
	struct ping_url url = { .id = span_of(rest.data, span_find(rest, '/')) };
	int r;

	if (!span_starts(path, prefix) || !ping_url_is_token(url.id))
		return -ENOENT;
	r = parse_action(span_from(rest, url.id.len + 1), &url);
	if (r < 0)
		return r;
	while (span_cut(&query, '&', &parameter)) {
		if (parameter.len == 0 || span_equal(parameter, SPAN_LITERAL("create=0")) ||
		    span_equal(parameter, SPAN_LITERAL("create=1")))
			continue;
		if (!span_starts(parameter, rid)) {
			bool is_success = url.action == PING_END && url.status == 0;

			if (is_success)
				return -ENOTSUP;
		} else if (ping_url_is_token(span_from(parameter, rid.len))) {
			url.run_id = span_from(parameter, rid.len);
		} else if (url.status == 0) { /* only a failure may have an invalid rid */
			return -EINVAL;
		}
	}
	*out = url;
	return 0;
}
