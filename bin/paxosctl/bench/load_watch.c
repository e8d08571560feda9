/*
 * Implements the watch workload of `paxosctl bench`: opens the watch streams, and measures how long
 * each change takes to arrive. The writer stores its send time as the value of the key, and events
 * with any other value are not measured.
 */
#include "bin/paxosctl/bench/load_watch.h"

#include <errno.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/store.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	OPEN_MS = 10000 /* timeout for establishing all streams */
};

struct watch_stream {
	struct load_watch *watch;
	struct http_exchange *exchange; /* NULL when it has ended */
	struct buf input;
	bool has_begun;
};

struct load_watch {
	struct bench_load *load;
	struct buf url, body;
	struct watch_stream *streams;
	uint64_t begun, ended;
};

static void measure_event(struct load_watch *w, const Api__Event *event)
{
	uint64_t sent_us, now_us = clock_now_us();

	if (num_parse(etcd_item(event->kv).value, 1, now_us, &sent_us) == 0)
		latency_add(&w->load->result->latency, now_us - sent_us);
}

/* Process one message of a watch stream: the confirmation that it has started, or events. */
static void read_line(struct watch_stream *s, struct span line)
{
	struct arena *arena = &s->watch->load->arena;
	const Api__WatchResponse *message;

	arena_reset(arena);
	message = (const Api__WatchResponse *)message_read_answer(&api__watch_response__descriptor,
								  line, arena, NULL);
	if (message == NULL)
		return;
	if (!s->has_begun && message->created) {
		s->has_begun = true;
		s->watch->begun++;
	}
	for (size_t i = 0; i < message->n_events; i++)
		measure_event(s->watch, message->events[i]);
}

static bool on_piece(void *arg, struct span piece)
{
	struct watch_stream *s = arg;
	size_t taken = 0;
	struct span line;

	buf_add(&s->input, piece);
	while (buf_cut_line(&s->input, &taken, &line))
		read_line(s, line);
	return buf_error(&s->input) == 0;
}

static void on_end(void *arg, const struct http_answer *answer)
{
	struct watch_stream *s = arg;
	struct load_result *result = s->watch->load->result;

	s->exchange = NULL;
	s->watch->ended++;
	result->refused++;
	err_set(&result->reason, 0, "a watch ended: %s",
		answer->reason == NULL ? "closed by the server" : answer->reason);
	if (answer->reason != NULL)
		err_hint(&result->reason, 0, "%s", answer->hint);
}

int load_watch_open(struct load_watch **out, struct bench_load *l, struct err *err)
{
	struct load_watch *w = mem_zalloc(1, sizeof(*w));
	uint64_t count = l->config->clients, end_ms = clock_now_ms() + OPEN_MS;
	Api__WatchCreateRequest create = API__WATCH_CREATE_REQUEST__INIT;
	Api__WatchRequest request = API__WATCH_REQUEST__INIT;
	struct buf end = BUF_INIT(LIMIT_NAME_BYTES);

	*out = w;
	w->load = l;
	w->streams = mem_zalloc(count, sizeof(w->streams[0]));
	buf_init(&w->url, 2 * LIMIT_URL_BYTES);
	buf_init(&w->body, LIMIT_REQUEST_BYTES);
	request.request_union_case = API__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
	request.create_request = &create;
	create.key = message_bytes(span_str(l->config->prefix));
	create.range_end = message_bytes(store_prefix(span_str(l->config->prefix), &end).end);
	message_write(&w->body, &request.base);
	buf_release(&end);
	/* Start one stream per client, spread over the servers. */
	for (uint64_t i = 0; i < count; i++) {
		struct watch_stream *s = &w->streams[i];

		s->watch = w;
		buf_init(&s->input, LIMIT_REPLY_BYTES);
		buf_reset(&w->url);
		buf_addf(&w->url, "%s/v3/watch",
			 endpoints_url(l->cluster, (size_t)i % endpoints_count(l->cluster)));
		s->exchange =
			http_client_start(endpoints_http(l->cluster),
					  &(struct http_call){ .url = w->url.data,
							       .body = buf_span(&w->body),
							       .authorization = l->authorization,
							       .on_body = on_piece,
							       .on_done = on_end,
							       .arg = s });
	}
	/* Wait until the servers have confirmed all streams, one has failed, or the time is up. */
	while (w->begun < count && w->ended == 0) {
		uint64_t now_ms = clock_now_ms();

		if (now_ms >= end_ms ||
		    http_client_run(endpoints_http(l->cluster), end_ms - now_ms) < 0)
			break;
	}
	if (w->begun < count)
		return err_set_hinted(err, -ETIMEDOUT,
				      ERR_TEXT("only %llu of %llu watches started%s%s",
					       (unsigned long long)w->begun,
					       (unsigned long long)count, w->ended > 0 ? ": " : "",
					       l->result->reason.text),
				      "%s", l->result->reason.hint);
	return 0;
}

void load_watch_free(struct load_watch *w)
{
	if (w == NULL)
		return;
	for (uint64_t i = 0; i < w->load->config->clients; i++) {
		if (w->streams[i].exchange != NULL)
			http_client_cancel(endpoints_http(w->load->cluster),
					   w->streams[i].exchange);
		buf_release(&w->streams[i].input);
	}
	mem_free(w->streams);
	buf_release(&w->url);
	buf_release(&w->body);
	mem_free(w);
}
