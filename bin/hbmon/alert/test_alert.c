/*
 * Sends the messages of hbmon test-alert, and serves its requests on the control socket.
 *
 * A test goes straight to the receiver. It opens no incident, is not retried, and is not shared
 * with other monitors.
 */
#include "bin/hbmon/alert/test_alert.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/list.h"
#include "os/clock.h"
#include "bin/hbmon/event/incident.h"

#include "base/banned.h"

struct test_alert_request {
	struct test_alert_request *next, **prev_next;
	struct control_connection *connection; /* NULL if the control socket has been closed */
	struct receiver *receiver;
	struct alerter *alerter;
};

void test_alert_send(struct receiver *r, const char *monitor, const struct test_alert *test,
		     receiver_done_fn *on_done, void *arg)
{
	struct incident incident = { .type = SUBJECT_SENDER,
				     .name = "test-alert",
				     .state = "down",
				     .severity = SEVERITY_CRITICAL,
				     .cause = "test",
				     .blame = "-",
				     .started_ms = test->started_ms,
				     .ended_ms = test->is_resolved ? clock_wall_ms() : 0 };
	struct notification n = { .monitor = monitor,
				  .page_url = test->page_url,
				  .is_resolved = test->is_resolved,
				  .is_test = true,
				  .incidents = &incident,
				  .incident_count = 1 };

	(void)snprintf(incident.id, sizeof(incident.id), "%016" PRIx64, test->number);
	memcpy(n.id, incident.id, sizeof(n.id));
	receiver_send(r, &n, on_done, arg);
}

static void list_receivers(const struct test_alert_source *source, struct control_connection *c)
{
	struct buf text = BUF_INIT(SIZE_MAX / 2);
	const struct receiver *r;

	buf_addf(&text, "%" PRIu64 "\n", source->sections_hash);
	for (size_t i = 0; (r = alerter_receiver(source->alerter, i)) != NULL; i++)
		buf_addf(&text, "%s\t%" PRIu64 "\t%" PRIu64 "\n", receiver_name(r),
			 receiver_route(r)->timeout_ms, receiver_route(r)->refresh_ms);
	control_reply(c, buf_span(&text));
	buf_release(&text);
}

static void free_request(struct test_alert_request *request)
{
	LIST_UNLINK(request);
	receiver_release(request->receiver);
	mem_free(request);
}

static void on_done(void *arg, const struct err *error, bool is_rejected)
{
	struct test_alert_request *request = arg;
	char reply[sizeof(*error) + sizeof("failed\t\t\n")] = "ok\n";

	(void)is_rejected;
	if (error != NULL)
		(void)snprintf(reply, sizeof(reply), "failed\t%s\t%s\n", error->text, error->hint);
	else
		alerter_confirm(request->alerter, request->receiver);
	if (request->connection != NULL)
		control_reply(request->connection, span_str(reply));
	free_request(request);
}

/* Parse the fields after the first. Return the receiver that they name, or NULL. */
static struct receiver *parse_test(const struct test_alert_source *source, struct span fields,
				   struct test_alert *out)
{
	struct span status, number, started;
	struct receiver *r;

	if (!span_cut(&fields, '\t', &status) || !span_cut(&fields, '\t', &number) ||
	    !span_cut(&fields, '\t', &started) ||
	    num_parse(number, 0, UINT64_MAX, &out->number) < 0 ||
	    num_parse(started, 0, UINT32_MAX * 1000ULL, &out->started_ms) < 0)
		return NULL;
	out->is_resolved = span_equal(status, SPAN_LITERAL("resolved"));
	/* The last field is the receiver's name. r is NULL if the loop finds none. */
	for (size_t i = 0; (r = alerter_receiver(source->alerter, i)) != NULL; i++)
		if (span_equal(fields, span_str(receiver_name(r))))
			break;
	return r;
}

bool test_alert_server_handle(struct test_alert_server *s, const struct test_alert_source *source,
			      struct control_connection *connection, struct span request)
{
	const struct span verb = SPAN_LITERAL("test-alert\t");
	struct test_alert_request *pending;
	struct test_alert test = { .page_url = source->page_url };
	struct receiver *r;

	if (span_equal(request, SPAN_LITERAL("receivers"))) {
		list_receivers(source, connection);
		return true;
	}
	if (!span_starts(request, verb))
		return false;
	r = parse_test(source, span_from(request, verb.len), &test);
	if (r == NULL) {
		control_reply(connection,
			      SPAN_LITERAL("failed\tthe monitor has no such receiver\n"));
		return true;
	}
	control_audit_admin(connection, "test alert", receiver_name(r));
	pending = mem_zalloc(1, sizeof(*pending));
	pending->connection = connection;
	pending->receiver = receiver_retain(r);
	pending->alerter = source->alerter;
	LIST_PUSH(&s->requests, pending);
	test_alert_send(r, source->monitor, &test, on_done, pending);
	return true;
}

void test_alert_server_disconnect(struct test_alert_server *s)
{
	for (struct test_alert_request *r = s->requests; r != NULL; r = r->next)
		r->connection = NULL;
}

void test_alert_server_release(struct test_alert_server *s)
{
	while (s->requests != NULL) {
		receiver_cancel(s->requests->receiver);
		free_request(s->requests);
	}
}
