/*
 * Sends the start of a run to URL/start, and its end to URL/STATUS, as Healthchecks defines them.
 *
 * A report is retried only briefly, and is never spooled, because the server would take a late
 * success for a new one. One request runs at a time, so that the start cannot follow the end, which
 * would leave the job running forever.
 */
#include "bin/hbmon/sender/ping_client.h"

#include <errno.h>
#include <string.h>

#include "base/backoff.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"
#include "net/http/http_loop.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/hbmon/job/job_outputs.h"
#include "bin/hbmon/keys/key_files.h"
#include "bin/hbmon/ping/ping_ids.h"

#include "base/banned.h"

static constexpr uint64_t FINISH_MS = 30000; /* the longest delay after the job's end */
static constexpr uint64_t HURRIED_MS = 5000; /* after a signal; docker stop waits 10 s */
static constexpr uint64_t LATE_START_MS = 2000; /* the part of either that the start may use */
static constexpr uint64_t START_TIMEOUT_MS = 10000; /* of one attempt, while the job runs */
static constexpr uint64_t RETRY_MS = 400; /* the first backoff */
static constexpr uint64_t RETRY_MS_MAX = 4000;
static constexpr unsigned START_ATTEMPTS_MAX = 3;

enum report : uint8_t {
	REPORT_START,
	REPORT_END,
	REPORTS
};

struct ping_client {
	struct loop *loop;
	struct http_loop *http; /* NULL if it could not be created */
	struct http_exchange *exchange; /* NULL between requests */
	struct loop_timer *timer; /* starts the next attempt, or gives up on a late request */
	const char *url;
	char run_id[PING_IDS_UUID_BYTES + 1]; /* joins the end of a run to its start */
	enum report report; /* the one that is being sent, or is next */
	unsigned attempts; /* of that report */
	struct buf response; /* the start of its body */
	struct err failures[REPORTS]; /* empty once the report has been accepted */
	/* Set by ping_client_finish. */
	bool has_job_ended;
	uint64_t deadline_ms;
	uint8_t status;
	struct span output; /* a view of output_text */
	char output_text[JOB_OUTPUTS_ESCAPED_BYTES];
};

/* --- The URL. */

bool ping_client_is_url(const char *text)
{
	return strchr(text, '/') != NULL;
}

int ping_client_check_url(const char *url, struct err *err)
{
	const char *why = http_loop_validate_url(url);

	return why == NULL ? http_loop_load(err) : err_set(err, -EINVAL, "%s", why);
}

int ping_client_read_url(const char *path, char **out, struct err *err)
{
	struct buf text = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	int r = key_file_check_exists(path, err);
	struct span url;

	if (strcmp(path, "-") == 0)
		return err_set(err, -EINVAL, "standard input belongs to the job");
	if (r == 0)
		r = key_file_read_text(path, &text, err);
	url = span_trim(buf_span(&text));
	if (r == 0 && (span_find(url, '\n') < url.len || span_find(url, ' ') < url.len))
		r = err_set(err, -EBADMSG, "%s: expected only one URL, and no comment", path);
	if (r == 0)
		r = key_files_check_line(url, err);
	if (r == 0)
		*out = mem_copy(url.data, url.len);
	buf_release(&text);
	return r;
}

/* Append the URL of the current report. It keeps the user's query, such as create=1. */
static void write_url(const struct ping_client *c, struct buf *out)
{
	const struct url url = url_split(span_str(c->url));
	struct span base = span_of(c->url, (size_t)(url.path.data - c->url) + url.path.len);

	while (span_ends(base, SPAN_LITERAL("/")))
		base.len--;
	buf_add(out, base);
	if (c->report == REPORT_START)
		buf_add_str(out, "/start?");
	else
		buf_addf(out, "/%u?", c->status);
	buf_add(out, url.query);
	buf_addf(out, "%srid=%s", url.query.len > 0 ? "&" : "", c->run_id);
}

/* --- Requests. */

static bool on_body(void *arg, struct span piece)
{
	struct ping_client *c = arg;

	buf_add(&c->response, span_of(piece.data, num_min(piece.len, buf_left(&c->response))));
	return buf_left(&c->response) > 0;
}

/*
 * Set err to the reason why a report was not accepted, or to an empty text. Return whether another
 * attempt may succeed. The response is never quoted, because it may repeat the URL.
 */
static bool judge(const struct http_answer *answer, struct span body, struct err *err)
{
	const bool is_success = answer->status >= 200 && answer->status < 300;

	/* The hosted Healthchecks reports these two failures with status 200. */
	if (answer->status == 404 ||
	    (is_success && span_starts(body, SPAN_LITERAL("OK (not found)"))))
		(void)err_set(err, 0, "the server knows no check with this URL");
	else if (is_success && span_starts(body, SPAN_LITERAL("OK (rate limited)")))
		(void)err_set(err, 0, "the server has ignored it, because of its rate limit");
	else if (is_success)
		*err = (struct err){};
	else if (answer->status != 0)
		(void)err_set(err, 0, "HTTP status %u", answer->status);
	else if (answer->is_late)
		(void)err_set(err, 0, "no response in time");
	else
		http_answer_explain(answer, err);
	if (!is_success && answer->proxy_variable != NULL)
		(void)err_wrap(err, 0, "through the proxy in %s", answer->proxy_variable);
	return answer->status >= 500 || (answer->status == 0 && !answer->is_denied);
}

/* Stop trying the current report. Go on to the end if it is known, or stop the loop after it. */
static void advance(struct ping_client *c)
{
	c->attempts = 0;
	c->report = c->report == REPORT_START ? REPORT_END : REPORTS;
	loop_timer_set(c->timer, c->has_job_ended && c->report == REPORT_END ? 0 : UINT64_MAX);
	if (c->report == REPORTS)
		loop_stop(c->loop);
}

static void on_answer(void *arg, const struct http_answer *answer)
{
	struct ping_client *c = arg;
	const bool is_temporary = judge(answer, buf_span(&c->response), &c->failures[c->report]);
	const uint64_t retry_ms =
		clock_now_ms() + backoff_ms(RETRY_MS, RETRY_MS_MAX, c->attempts - 1);
	const bool may_retry = c->report == REPORT_END
				       ? retry_ms < c->deadline_ms
				       : !c->has_job_ended && c->attempts < START_ATTEMPTS_MAX;

	c->exchange = NULL;
	if (is_temporary && may_retry)
		loop_timer_set(c->timer, retry_ms);
	else
		advance(c);
}

static void send_report(struct ping_client *c)
{
	static const struct http_service service = { .content_type = "text/plain; charset=utf-8" };
	const uint64_t now_ms = clock_now_ms();
	struct buf url = BUF_INIT(SIZE_MAX);
	struct http_call call = { .body = SPAN_LITERAL(""),
				  .timeout_ms = START_TIMEOUT_MS,
				  .service = &service,
				  .on_body = on_body,
				  .on_done = on_answer,
				  .arg = c };

	if (c->http == NULL && http_loop_open(&c->http, c->loop, &c->failures[c->report]) < 0) {
		advance(c);
		return;
	}
	if (c->report == REPORT_END) {
		call.body = c->output;
		call.timeout_ms = c->deadline_ms > now_ms ? c->deadline_ms - now_ms : 1;
	}
	write_url(c, &url);
	call.url = url.data;
	c->attempts++;
	buf_reset(&c->response);
	c->exchange = http_loop_start(c->http, &call);
	buf_release(&url);
}

static void on_timer(void *arg)
{
	struct ping_client *c = arg;

	if (c->exchange != NULL) /* the request has used up its share of the time */
		http_loop_expire(c->http, c->exchange);
	else
		send_report(c);
}

/* --- Public functions. */

struct ping_client *ping_client_start(struct loop *loop, const char *url)
{
	struct ping_client *c = mem_zalloc(1, sizeof(*c));
	uint8_t run_id[PING_IDS_UUID_BINARY_BYTES];

	c->loop = loop;
	c->url = url;
	c->timer = loop_timer_new(loop, on_timer, c);
	buf_init(&c->response, sizeof("OK (rate limited)"));
	for (size_t i = 0; i < REPORTS; i++)
		(void)err_set(&c->failures[i], 0, "interrupted");
	random_fill(run_id, sizeof(run_id));
	ping_ids_format_uuid(run_id, c->run_id);
	send_report(c);
	return c;
}

void ping_client_finish(struct ping_client *c, uint8_t status, struct span output)
{
	const uint64_t now_ms = clock_now_ms();

	c->has_job_ended = true;
	c->deadline_ms = now_ms + FINISH_MS;
	c->status = status;
	/* Healthchecks fails on a body that is not valid UTF-8. */
	c->output = job_outputs_escape(output, c->output_text);
	if (c->report == REPORT_START && c->exchange == NULL)
		advance(c); /* it is too late for another attempt */
	else
		loop_timer_set(c->timer, c->report == REPORT_START ? now_ms + LATE_START_MS : 0);
}

bool ping_client_is_done(const struct ping_client *c)
{
	return c->report == REPORTS;
}

void ping_client_hurry(struct ping_client *c)
{
	c->deadline_ms = num_min(c->deadline_ms, clock_now_ms() + HURRIED_MS);
	if (c->report == REPORT_END && c->exchange != NULL)
		loop_timer_set(c->timer, c->deadline_ms);
}

void ping_client_free(struct ping_client *c)
{
	if (c->failures[REPORT_END].text[0] != '\0')
		log_warning_cause(&c->failures[REPORT_END], "cannot report the job's result");
	else if (c->failures[REPORT_START].text[0] != '\0')
		log_warning_cause(&c->failures[REPORT_START], "cannot report the job's start");
	http_loop_free(c->http);
	loop_timer_free(c->timer);
	buf_release(&c->response);
	mem_free(c);
}
