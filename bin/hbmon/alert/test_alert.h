/*
 * Sends the test messages of `hbmon test-alert`, and handles the requests that this command sends
 * to a running monitor over the control socket.
 *
 * Requests and responses are lines of tab-separated fields. There are two requests:
 *
 * - "receivers" lists the receivers. The response has a hash of the monitor's configuration
 *   sections, and then NAME, TIMEOUT_MS and REFRESH_MS of each receiver.
 * - "test-alert STATUS NUMBER STARTED_MS NAME" sends a test message to the receiver NAME. When the
 *   attempt has ended, the response is "ok", or "failed" and the error.
 */
#ifndef HBMON_ALERT_TEST_ALERT_H
#define HBMON_ALERT_TEST_ALERT_H

#include "daemon/control.h"
#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/notify/receiver.h"

/* A made-up incident. */
struct test_alert {
	uint64_t number; /* random; becomes the incident's ID */
	uint64_t started_ms; /* Unix time */
	const char *page_url; /* as in struct notification */
	bool is_resolved;
};

/* Send a test message as receiver_send does, regardless of the receiver's route. */
void test_alert_send(struct receiver *r, const char *monitor, const struct test_alert *test,
		     receiver_done_fn *on_done, void *arg);

/* What a request is served from. It is not needed after test_alert_server_handle. */
struct test_alert_source {
	const char *monitor, *page_url;
	uint64_t sections_hash;
	struct alerter *alerter; /* has the receivers; must outlive the request */
};

struct test_alert_request;

/* The requests in progress. It must start zeroed. */
struct test_alert_server {
	struct test_alert_request *requests; /* private */
};

/* If the request is one of the above, reply to it now or later, and return true. */
bool test_alert_server_handle(struct test_alert_server *s, const struct test_alert_source *source,
			      struct control_connection *connection, struct span request);

/* Forget the connections of the requests in progress, before the control socket is closed. */
void test_alert_server_disconnect(struct test_alert_server *s);

/* Cancel the remaining attempts; see receiver_cancel. */
void test_alert_server_release(struct test_alert_server *s);

#endif
