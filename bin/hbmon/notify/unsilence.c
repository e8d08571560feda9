/*
 * Removes resolved incidents from the Alertmanager silences of all monitors, because a silence
 * would suppress the recovery notice.
 *
 * The module requests the list of silences, and then changes them one at a time. If a silence also
 * covers other incidents, it is replaced by a silence for only those incidents, with the same end
 * time, so that they stay silenced without a gap.
 */
#include "bin/hbmon/notify/unsilence.h"

#include <stdio.h>

#include "base/mem.h"
#include "codec/json/json_pull.h"
#include "os/log.h"
#include "bin/hbmon/notify/silence.h"

#include "base/banned.h"

enum {
	LIST_BYTES = 32 << 20, /* the list includes the expired silences of several days */
	PATH_BYTES = 64
};

struct unsilence {
	struct http_delivery *http;
	const char *receiver;
	struct http_delivery_request recovery;
	struct buf ids; /* of the resolved incidents, separated by "|" */
	struct buf list, body;
	struct json_pull unread; /* position in list */
};

/* Skip the next value, and return its text. */
static struct span next_value(struct json_pull *p)
{
	struct span start = p->rest;

	json_pull_skip(p);
	return p->error != 0 ? SPAN_LITERAL("") : span_of(start.data, start.len - p->rest.len);
}

/* Return the text of an object's member, or an empty span. */
static struct span member_text(struct span object, const char *name)
{
	struct span found = SPAN_LITERAL(""), raw, member_name;
	struct arena names = ARENA_INIT;
	struct json_pull p;

	json_pull_init(&p, object);
	if (json_pull_value(&p, &raw) != JSON_PULL_OBJECT)
		return found;
	while (found.len == 0 && json_pull_member(&p, &names, &member_name)) {
		struct span value = next_value(&p);

		if (span_equal(member_name, span_str(name)))
			found = value;
	}
	arena_release(&names);
	return found;
}

/* Return a member that is a string, with its escapes but without quotes, or an empty span. */
static struct span string_member(struct span object, const char *name)
{
	struct json_pull p;
	struct span raw;

	json_pull_init(&p, member_text(object, name));
	return json_pull_value(&p, &raw) == JSON_PULL_STRING ? raw : SPAN_LITERAL("");
}

static bool has_string(struct span object, const char *name, const char *value)
{
	return span_equal(string_member(object, name), span_str(value));
}

/*
 * Return the IDs of the incidents that a silence (a JSON object) covers, separated by "|". Return
 * an empty span unless it is an unexpired silence that a monitor has created.
 */
static struct span silenced_ids(struct span silence)
{
	struct json_pull p;
	struct span matcher;

	if (!has_string(silence, "createdBy", SILENCE_AUTHOR) ||
	    !has_string(silence, "comment", SILENCE_COMMENT))
		return SPAN_LITERAL(""); /* no monitor has created it */
	if (has_string(member_text(silence, "status"), "state", "expired"))
		return SPAN_LITERAL("");
	/* A monitor's silence has exactly one matcher, which is on the label "incident". */
	json_pull_init(&p, member_text(silence, "matchers"));
	if (json_pull_value(&p, &matcher) != JSON_PULL_ARRAY || !json_pull_item(&p))
		return SPAN_LITERAL("");
	matcher = next_value(&p);
	if (json_pull_item(&p) || !has_string(matcher, "name", "incident"))
		return SPAN_LITERAL("");
	return string_member(matcher, "value");
}

static bool is_resolved(const struct unsilence *u, struct span id)
{
	for (struct span rest = buf_span(&u->ids), other; span_cut(&rest, '|', &other);)
		if (span_equal(id, other))
			return true;
	return false;
}

/* Append the IDs that are not resolved to kept, and return whether any was left out. */
static bool drop_resolved(const struct unsilence *u, struct span ids, struct buf *kept)
{
	bool has_dropped = false;

	for (struct span id; span_cut(&ids, '|', &id);) {
		if (is_resolved(u, id))
			has_dropped = true;
		else
			buf_addf(kept, "%s%.*s", kept->size > 0 ? "|" : "", (int)id.len, id.data);
	}
	return has_dropped;
}

static void on_changed(void *arg, const struct err *error, struct span response);

/*
 * Start a request that removes the resolved incidents from a silence. Return false if the silence
 * covers none of them.
 */
static bool start_change(struct unsilence *u, struct span silence)
{
	struct http_delivery_request request = { .url_index = u->recovery.url_index,
						 .path = "/api/v2/silences",
						 .headers = "",
						 .on_response = on_changed,
						 .arg = u };
	struct buf remaining_ids = BUF_INIT(LIST_BYTES);
	struct span id = silence_read_id(string_member(silence, "id"));
	bool is_affected = id.len > 0 && drop_resolved(u, silenced_ids(silence), &remaining_ids);
	char path[PATH_BYTES];

	if (is_affected && remaining_ids.size > 0) {
		/* It covers other incidents too, so replace it by a silence for only those. */
		buf_reset(&u->body);
		silence_write(&(struct silence_fields){ .id = id,
							.start = string_member(silence, "startsAt"),
							.end = string_member(silence, "endsAt"),
							.incidents = buf_span(&remaining_ids) },
			      &u->body);
		request.body = buf_span(&u->body);
	} else if (is_affected) {
		/* All of its incidents are resolved. */
		(void)snprintf(path, sizeof(path), "/api/v2/silence/%.*s", (int)id.len, id.data);
		request.path = path;
		request.method = "DELETE";
	}
	if (is_affected)
		http_delivery_start(u->http, &request);
	buf_release(&remaining_ids);
	return is_affected;
}

static void warn(const struct unsilence *u, const struct err *error)
{
	log_warning_cause(error, "[receiver %s]: cannot end silences before a recovery",
			  u->receiver);
}

/* Report the error of a request, if any. A transient error fails the attempt; then return false. */
static bool may_continue(const struct unsilence *u, const struct err *error)
{
	if (error != NULL && http_delivery_is_transient(u->http)) {
		u->recovery.on_done(u->recovery.arg, error, false);
		return false;
	}
	if (error != NULL)
		warn(u, error);
	return true;
}

/* Start to change the next affected silence of the list, or send the recovery if none remains. */
static void change_next(struct unsilence *u)
{
	while (json_pull_item(&u->unread))
		if (start_change(u, next_value(&u->unread)))
			return;
	if (u->unread.error != 0)
		warn(u, &(struct err){ .text = "their list is malformed or too long" });
	http_delivery_start(u->http, &u->recovery);
}

static void on_changed(void *arg, const struct err *error, struct span response)
{
	(void)response;
	if (may_continue(arg, error))
		change_next(arg);
}

/*
 * Receive the list of silences, and start to change them. Without a list, send the recovery anyway.
 */
static void on_list(void *arg, const struct err *error, struct span response)
{
	struct unsilence *u = arg;
	struct span raw;

	if (!may_continue(u, error))
		return; /* a transient error has failed the attempt, which is retried */
	buf_add(&u->list, response);
	json_pull_init(&u->unread, buf_span(&u->list));
	if (error == NULL && json_pull_value(&u->unread, &raw) == JSON_PULL_ARRAY) {
		change_next(u);
		return;
	}
	if (error == NULL)
		warn(u, &(struct err){ .text = "the response is not a list" });
	http_delivery_start(u->http, &u->recovery);
}

struct unsilence *unsilence_start(struct http_delivery *http, const char *receiver,
				  const struct notification *n,
				  const struct http_delivery_request *recovery)
{
	struct unsilence *u = mem_zalloc(1, sizeof(*u));

	*u = (struct unsilence){ .http = http, .receiver = receiver, .recovery = *recovery };
	buf_init(&u->ids, MESSAGE_BODY_BYTES);
	buf_init(&u->list, LIST_BYTES);
	buf_init(&u->body, MESSAGE_BODY_BYTES);
	for (size_t i = 0; i < n->incident_count; i++)
		buf_addf(&u->ids, "%s%s", i > 0 ? "|" : "", n->incidents[i].id);
	http_delivery_start(http, &(struct http_delivery_request){ .url_index = recovery->url_index,
								   .path = "/api/v2/silences",
								   .method = "GET",
								   .headers = "",
								   .response_bytes = LIST_BYTES,
								   .on_response = on_list,
								   .arg = u });
	return u;
}

void unsilence_free(struct unsilence *u)
{
	if (u == NULL)
		return;
	buf_release(&u->ids);
	buf_release(&u->list);
	buf_release(&u->body);
	mem_free(u);
}
