/*
 * Creates an alert receiver of any type from its section of hbmon.conf, and makes single attempts
 * to deliver a message to it.
 *
 * An attempt runs one command, or sends one HTTP request to each URL. Its result is always reported
 * from a timer, so that the caller's callback may free the receiver and its HTTP client.
 *
 * An Alertmanager receiver may have one URL for each member of a cluster. An attempt succeeds as
 * soon as one member has accepted the message, so a member that hangs causes no delay. A test
 * message, however, must be accepted by all members. Once an attempt has reported its result, it
 * drops its reference to the receiver. Any requests that are still running are aborted when the
 * receiver is freed.
 */
#include "bin/hbmon/notify/receiver.h"

#include <string.h>
#include <sys/prctl.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "net/loop.h"
#include "os/log.h"
#include "bin/hbmon/action/command_check.h"
#include "bin/hbmon/notify/alertmanager.h"
#include "bin/hbmon/notify/command_delivery.h"
#include "bin/hbmon/notify/mail.h"
#include "bin/hbmon/notify/receiver_settings.h"
#include "bin/hbmon/notify/silence.h"
#include "bin/hbmon/notify/unsilence.h"
#include "bin/hbmon/notify/webhook.h"

#include "base/banned.h"

struct attempt {
	struct attempt *next, **prev_next;
	struct receiver *owner;
	receiver_done_fn *on_done; /* NULL once it has been called */
	void *arg;
	struct loop_timer *timer; /* runs report_result */
	struct message message;
	struct buf body;
	struct unsilence **unsilences; /* one for each URL of a recovery at Alertmanager, or NULL */
	struct command_delivery *command; /* NULL unless it is running */
	size_t running, accepted, failed, rejected; /* commands or requests */
	bool is_test;
	struct err error; /* of the first failure */
};

struct receiver {
	size_t references;
	struct receiver_context context;
	struct arena arena;
	const char *name, *groups, *severities;
	enum receiver_type type;
	struct receiver_route route;
	struct attempt *attempts;
	/* These depend on the type, and are otherwise NULL. */
	const char *command;
	struct mail_settings mail;
	struct http_delivery *http;
	struct webhook *webhook;
	struct silence *silence;
	bool has_failing_member; /* the last attempt succeeded at only some URLs */
};

static void free_attempt(struct attempt *a)
{
	LIST_UNLINK(a);
	command_delivery_cancel(a->command);
	loop_timer_free(a->timer);
	for (size_t i = 0; a->unsilences != NULL && i < http_delivery_url_count(a->owner->http);
	     i++)
		unsilence_free(a->unsilences[i]);
	mem_free(a->unsilences);
	message_release(&a->message);
	buf_release(&a->body);
	mem_free(a);
}

/* Abort all attempts, and return the number of references that they held. */
static size_t abort_attempts(struct receiver *r)
{
	size_t references = 0;

	if (r->http != NULL)
		http_delivery_cancel(r->http);
	while (r->attempts != NULL) {
		bool has_reported = r->attempts->on_done == NULL;

		if (!has_reported)
			references++;
		free_attempt(r->attempts);
	}
	return references;
}

/* --- Configuration. */

static const char *copy(struct receiver *r, const char *text)
{
	return text == NULL ? NULL : arena_copy(&r->arena, span_str(text));
}

static int set_command(struct receiver *r, const struct config_section *section, const char *key,
		       const char *command, struct err *err)
{
	int error;

	r->command = copy(r, command);
	error = command_check(key, LOG_TEXT("[receiver %s]", r->name), span_str(command), err);
	if (error < 0)
		(void)config_section_wrap(section, key, NULL, err);
	return error;
}

/* Copy the settings of a section into r, and open what its type of receiver needs. */
static int configure(struct receiver *r, const struct config_section *section, struct err *err)
{
	const struct receiver_settings *settings = section->values;
	int result;

	r->name = copy(r, section->name);
	r->groups = copy(r, settings->groups);
	r->severities = copy(r, settings->severities);
	r->type = (enum receiver_type)settings->type;
	r->route = settings->route;
	if (r->type == RECEIVER_COMMAND)
		return set_command(r, section, "command", settings->command, err);
	if (r->type == RECEIVER_MAIL) {
		r->mail = (struct mail_settings){ r->name, copy(r, settings->to),
						  copy(r, settings->from) };
		return set_command(r, section, "sendmail",
				   settings->sendmail != NULL ? settings->sendmail : MAIL_SENDMAIL,
				   err);
	}
	/* The remaining types use HTTP. Alertmanager forgets alerts that are not sent again. */
	if (r->type == RECEIVER_ALERTMANAGER)
		r->route.refresh_ms = ALERTMANAGER_REFRESH_MS;
	result = http_delivery_open(&r->http, section, r->context.loop, err);
	if (result == 0 && r->type == RECEIVER_WEBHOOK)
		result = webhook_open(&r->webhook, section, err);
	if (result == 0 && r->type == RECEIVER_ALERTMANAGER)
		r->silence = silence_new(r->http, r->name);
	return result;
}

int receiver_open(struct receiver **out, const struct config_section *section,
		  const struct receiver_context *context, struct err *err)
{
	struct receiver *r = mem_zalloc(1, sizeof(*r));
	struct err reason;
	int result = receiver_settings_check(section, &reason);

	assert(!section->is_pattern);
	r->references = 1;
	if (context != NULL)
		r->context = *context;
	if (result == 0)
		result = configure(r, section, &reason);
	if (result < 0) {
		receiver_release(r);
		return err_copy(err, result, &reason);
	}
	*out = r;
	return 0;
}

struct receiver *receiver_retain(struct receiver *r)
{
	r->references++;
	return r;
}

void receiver_release(struct receiver *r)
{
	if (r == NULL || --r->references > 0)
		return;
	(void)abort_attempts(r); /* none holds a reference */
	silence_free(r->silence);
	webhook_free(r->webhook);
	http_delivery_free(r->http);
	arena_release(&r->arena);
	mem_free(r);
}

const char *receiver_name(const struct receiver *r)
{
	return r->name;
}

const struct receiver_route *receiver_route(const struct receiver *r)
{
	return &r->route;
}

struct receiver_filter receiver_filter(const struct receiver *r)
{
	return (struct receiver_filter){ .groups = r->groups, .severities = r->severities };
}

/* --- Attempts. */

/* Log the failure of some members of a cluster when it begins, because the caller cannot see it. */
static void note_partial_failure(const struct attempt *a)
{
	struct receiver *r = a->owner;
	bool is_partial = a->accepted > 0 && a->failed > 0;

	if (is_partial && !r->has_failing_member)
		log_warning_cause(&a->error, "[receiver %s]: %zu of %zu URLs failed", r->name,
				  a->failed, a->failed + a->accepted);
	r->has_failing_member = is_partial;
}

/* Return whether an attempt has succeeded: a test at all URLs, or another message at any. */
static bool has_succeeded(const struct attempt *a)
{
	if (a->is_test)
		return a->running == 0 && a->failed == 0;
	return a->accepted > 0;
}

/*
 * Report the result of an attempt as soon as it is known, and free the attempt once none of its
 * requests is running. This runs from the attempt's timer after each command or request has ended.
 */
static void report_result(void *arg)
{
	struct attempt *attempt = arg;
	struct receiver *receiver = attempt->owner;
	receiver_done_fn *on_done = attempt->on_done;
	bool must_report = on_done != NULL; /* it is NULL once the result has been reported */
	bool is_success = has_succeeded(attempt);

	if (must_report && !is_success && attempt->running > 0)
		return; /* the remaining requests decide */
	attempt->on_done = NULL;
	if (must_report) {
		/* It counts as rejected if no request succeeded, and each was a rejection. */
		bool is_rejected = attempt->accepted == 0 && attempt->rejected == attempt->failed;

		on_done(attempt->arg, is_success ? NULL : &attempt->error, is_rejected);
	}
	if (attempt->running == 0) {
		note_partial_failure(attempt);
		free_attempt(attempt);
	}
	if (must_report)
		receiver_release(receiver); /* an attempt holds a reference until it has reported */
}

/* The usual sendmail is a set-ID program, which systemd's NoNewPrivileges disables. */
static const char *hint_for(const struct receiver *r, const struct err *error)
{
	if (r->type != RECEIVER_MAIL || strcmp(r->command, MAIL_SENDMAIL) != 0 ||
	    prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) != 1)
		return error->hint;
	return "sendmail cannot gain privileges in this sandbox; see MAIL in "
	       "hbmon-receivers(5)";
}

/* Count the result of one command or request of an attempt, and keep the first error. */
static void on_delivery_done(void *arg, const struct err *error, bool is_rejected)
{
	struct attempt *a = arg;

	a->command = NULL;
	a->running--;
	a->rejected += is_rejected;
	if (error == NULL)
		a->accepted++;
	else if (a->failed++ == 0)
		(void)err_hint(&a->error, err_copy(&a->error, 0, error), "%s",
			       hint_for(a->owner, error));
	loop_timer_set(a->timer, loop_now_ms(a->owner->context.loop));
}

static void start_command(struct attempt *a, const struct message *m)
{
	const struct receiver *r = a->owner;
	const struct command_delivery_config config = { .children = r->context.children,
							.command = r->command,
							.message = m,
							.input = buf_span(&a->body),
							.timeout_ms = r->route.timeout_ms,
							.on_done = on_delivery_done,
							.arg = a };
	struct err err;

	if (command_delivery_start(&a->command, &config, &err) < 0)
		on_delivery_done(a, &err, false);
}

/* Send a notification to each URL of an Alertmanager receiver. a->running is their number. */
static void start_alertmanager(struct attempt *a, const struct notification *n,
			       struct http_delivery_request request)
{
	const struct receiver *r = a->owner;

	alertmanager_write(n, &a->body);
	request.path = ALERTMANAGER_PATH;
	request.body = buf_span(&a->body);
	/* A silence would suppress a recovery notice, so first take the incidents out of it. */
	if (n->is_resolved && !n->is_test)
		a->unsilences = mem_zalloc(a->running, sizeof(a->unsilences[0]));
	for (size_t i = 0; i < a->running; i++) {
		request.url_index = i;
		if (a->unsilences != NULL)
			a->unsilences[i] = unsilence_start(r->http, r->name, n, &request);
		else
			http_delivery_start(r->http, &request);
	}
}

/* Write the body for the receiver's type, and start one request for each URL, or the command. */
static void start(struct attempt *a, const struct notification *n, const struct message *m)
{
	const struct receiver *r = a->owner;
	struct http_delivery_request request = {
		.message = m, .headers = "", .on_done = on_delivery_done, .arg = a
	};

	a->running = r->http != NULL ? http_delivery_url_count(r->http) : 1;
	if (r->type == RECEIVER_WEBHOOK) {
		webhook_send(r->webhook, r->http, n, request, &a->body);
	} else if (r->type == RECEIVER_ALERTMANAGER) {
		start_alertmanager(a, n, request);
	} else {
		if (r->type == RECEIVER_MAIL)
			mail_write(&r->mail, n, m, &a->body);
		else
			message_write_json(m, n, &a->body);
		start_command(a, m);
	}
}

void receiver_send(struct receiver *r, const struct notification *n, receiver_done_fn *on_done,
		   void *arg)
{
	struct attempt *a = mem_zalloc(1, sizeof(*a));

	assert(r->context.loop != NULL);
	assert(n->incident_count > 0);
	a->owner = receiver_retain(r);
	a->on_done = on_done;
	a->arg = arg;
	a->is_test = n->is_test;
	a->timer = loop_timer_new(r->context.loop, report_result, a);
	buf_init(&a->body, MESSAGE_BODY_BYTES);
	LIST_PUSH(&r->attempts, a);
	message_render(&a->message, n);
	start(a, n, &a->message);
}

struct silence *receiver_silence(const struct receiver *r)
{
	return r->silence;
}

uint64_t receiver_retry_after_ms(const struct receiver *r)
{
	return r->http == NULL ? 0 : http_delivery_retry_after_ms(r->http);
}

void receiver_cancel(struct receiver *r)
{
	size_t references = abort_attempts(r);

	if (references == 0)
		return;
	/*
	 * Drop the attempts' references. The last goes through receiver_release, which may free r.
	 */
	r->references -= references - 1;
	receiver_release(r);
}
