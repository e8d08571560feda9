/*
 * Runs the clients of `paxosctl bench`, and schedules their requests.
 *
 * Without a target rate, each client sends its next request as soon as the previous one completes.
 * With a target rate, requests are due at even intervals. If all clients are busy when a request is
 * due, the time that the request waits counts as part of its latency.
 */
#include "bin/paxosctl/bench/load.h"

#include <signal.h>

#include "base/limit.h"
#include "base/mem.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/bench/load_client.h"
#include "bin/paxosctl/bench/load_watch.h"

#include "base/banned.h"

enum {
	TIMEOUT_MS = 10000, /* per request */
	PROGRESS_US = 500000
};

/* Set by SIGINT and SIGTERM. */
static volatile sig_atomic_t is_interrupted;

static void start_request(struct load_client *c, uint64_t due_us);

static void add_to_waiting(struct load_client *c)
{
	c->next = c->load->waiting;
	c->load->waiting = c;
}

static bool is_over(const struct bench_load *l, uint64_t now_us)
{
	const struct load_config *config = l->config;

	return now_us >= l->end_us || is_interrupted ||
	       (config->operations_max != 0 && l->started >= config->operations_max);
}

/*
 * Count a response. Without a target rate, the client sends its next request at once, unless it
 * must back off after a failure. Otherwise it waits for start_due.
 */
static void on_done(void *arg, const struct http_answer *answer)
{
	struct load_client *client = arg;
	struct bench_load *load = client->load;
	bool has_succeeded = load_client_count(client, answer);
	uint64_t now_us = clock_now_us();

	load->running--;
	if (!has_succeeded)
		client->due_us =
			now_us + 1000 * endpoints_pause_ms(load->cluster, client->failures);
	if (has_succeeded && load->config->rate == 0 && !is_over(load, now_us))
		start_request(client, now_us);
	else
		add_to_waiting(client);
}

static void start_request(struct load_client *c, uint64_t due_us)
{
	struct bench_load *l = c->load;

	c->due_us = due_us;
	l->started++;
	l->running++;
	load_client_send(c);
	http_client_start(endpoints_http(l->cluster),
			  &(struct http_call){ .url = c->url.data,
					       .body = buf_span(&c->body),
					       .authorization = l->authorization,
					       .timeout_ms = TIMEOUT_MS,
					       .on_done = on_done,
					       .arg = c });
}

/*
 * Remove and return a waiting client: the first one that has failed and whose backoff has ended, or
 * else the first one that has not failed. Return NULL if there is neither.
 */
static struct load_client *remove_waiting(struct bench_load *l, uint64_t now_us)
{
	struct load_client **found = NULL, *c;

	for (struct load_client **at = &l->waiting; *at != NULL; at = &(*at)->next) {
		if ((*at)->failures > 0 && (*at)->due_us > now_us)
			continue; /* it is still in backoff */
		if (found == NULL || (*at)->failures > 0)
			found = at; /* the first candidate, or one that takes precedence */
		if ((*at)->failures > 0)
			break; /* a client that has failed goes first */
	}
	if (found == NULL)
		return NULL;
	c = *found;
	*found = c->next;
	return c;
}

/*
 * Start the requests that are due, as far as clients are idle. Without a rate (0), all are due now.
 */
static void start_due(struct bench_load *load, uint64_t now_us)
{
	uint64_t rate = load->config->rate;
	struct load_client *client;

	while (!is_over(load, now_us) && (rate == 0 || load->next_us <= now_us)) {
		client = remove_waiting(load, now_us);
		if (client == NULL)
			return;
		start_request(client, rate == 0 ? now_us : load->next_us);
		if (rate != 0)
			load->next_us = load->start_us + load->started * 1000000 / rate;
	}
}

/* Return the time until the next scheduled event, rounded up to whole milliseconds. */
static uint64_t wait_ms(const struct bench_load *l, uint64_t now_us)
{
	uint64_t until_us = l->end_us;

	if (l->config->rate != 0 && l->next_us < until_us)
		until_us = l->next_us;
	if (l->waiting != NULL && l->config->rate == 0)
		until_us = now_us + 1000; /* poll for the end of a client's backoff */
	if (until_us <= now_us)
		return 1; /* a request is overdue, for example because all clients are busy */
	return (until_us - now_us + 999) / 1000;
}

static void show(const struct bench_load *l, uint64_t now_us)
{
	const struct latency *latency = &l->result->latency;
	uint64_t took_us = now_us - l->start_us + 1;

	log_progress("%llu s, %llu responses, %llu/s, p99 %llu us, %llu failed",
		     (unsigned long long)(took_us / 1000000), (unsigned long long)latency->total,
		     (unsigned long long)(latency->total * 1000000 / took_us),
		     (unsigned long long)latency_at(latency, 990000),
		     (unsigned long long)(l->result->refused + l->result->unknown));
}

/* Run until a limit is reached and every request has completed, so the history is complete. */
static int run(struct bench_load *load, struct err *err)
{
	uint64_t now_us = load->start_us, shown_us = load->start_us;

	while (!is_over(load, now_us) || load->running > 0) {
		int r;

		start_due(load, now_us);
		r = http_client_run(endpoints_http(load->cluster),
				    is_over(load, now_us) ? UINT64_MAX : wait_ms(load, now_us));
		if (r < 0)
			return err_set_errno(err, r);
		now_us = clock_now_us();
		if (now_us - shown_us < PROGRESS_US)
			continue; /* the progress and the history are updated only periodically */
		shown_us = now_us;
		if (load->config->shows_progress)
			show(load, now_us);
		if (load->config->history != NULL)
			(void)out_flush(load->config->history); /* errors are reported at exit */
	}
	load->result->took_us = now_us - load->start_us;
	if (load->config->shows_progress)
		log_progress_end();
	return 0;
}

static void open_clients(struct bench_load *l)
{
	/* The watch workload has a single writer; its other clients are streams. */
	uint64_t count = l->config->kind == LOAD_WATCH ? 1 : l->config->clients;

	l->clients = mem_zalloc(count, sizeof(l->clients[0]));
	/* In reverse order, so that client 0 heads the waiting list. */
	for (uint64_t i = count; i-- > 0;) {
		struct load_client *c = &l->clients[i];

		c->load = l;
		c->process = i;
		c->server = (size_t)(i % endpoints_count(l->cluster));
		buf_init(&c->url, 2 * LIMIT_URL_BYTES);
		buf_init(&c->body, LIMIT_REPLY_BYTES);
		add_to_waiting(c);
	}
}

static void release(struct bench_load *l)
{
	uint64_t count = l->config->kind == LOAD_WATCH ? 1 : l->config->clients;

	for (uint64_t i = 0; i < count; i++) {
		buf_release(&l->clients[i].url);
		buf_release(&l->clients[i].body);
	}
	mem_free(l->clients);
	mem_free(l->keys);
	mem_free(l->value);
	kv_reply_release(&l->reply);
	arena_release(&l->arena);
}

static void on_interrupt(int number)
{
	cancel_note(number);
	is_interrupted = true;
}

/* Make the first signal end the run with its results. The second terminates the process. */
static void catch_signal(int number)
{
	struct sigaction action = { .sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND };
	struct sigaction old;

	if (sigaction(number, NULL, &old) == 0 && old.sa_handler == SIG_IGN)
		return;
	sigemptyset(&action.sa_mask);
	(void)sigaction(number, &action, NULL); /* cannot fail for these signals */
}

int load_run(struct endpoints *e, const struct load_config *config, struct load_result *out,
	     struct err *err)
{
	struct bench_load load = { .cluster = e,
				   .authorization = endpoints_authorization(e),
				   .config = config,
				   .result = out };
	struct load_watch *watch = NULL;
	int r = 0;

	*out = (struct load_result){ 0 };
	load.keys = mem_zalloc(config->keys, sizeof(load.keys[0]));
	load.value = mem_zalloc(config->value_bytes + 1, 1);
	memset(load.value, 'v', config->value_bytes);
	kv_reply_init(&load.reply);
	load.draws = clock_now_us(); /* the random seed */
	open_clients(&load);
	if (!is_interrupted) { /* after a first signal, the next must still terminate the process */
		catch_signal(SIGINT);
		catch_signal(SIGTERM);
	}
	if (config->kind == LOAD_WATCH)
		r = load_watch_open(&watch, &load, err);
	load.start_us = load.next_us = clock_now_us();
	load.end_us = config->time_ms == 0 ? UINT64_MAX : load.start_us + config->time_ms * 1000;
	if (r == 0)
		r = run(&load, err);
	load_watch_free(watch);
	release(&load);
	return r;
}
