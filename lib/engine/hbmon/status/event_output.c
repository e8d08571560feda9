/*
 * Writes a monitor's events to standard output without blocking, and drops events if the reader is
 * too slow.
 *
 * A line that reports the number of dropped events is written before any later event, so the reader
 * can see where events are missing.
 */
#include "engine/hbmon/status/event_output.h"

#include "base/err.h"
#include "base/mem.h"
#include "net/writer.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

struct event_output {
	struct event_output_config config;
	struct writer *writer;
	struct out line; /* formatting buffer */
	uint64_t dropped;
};

static bool add(struct event_output *l, const struct event *e)
{
	event_write(e, &l->line, l->config.form);
	return writer_add(l->writer, out_drain(&l->line));
}

static void write_dropped(struct event_output *l)
{
	struct event e = { .time_ms = clock_wall_ms(),
			   .name = "-",
			   .kind = EVENT_DROPPED,
			   .cause = { .kind = CAUSE_UNREAD },
			   .number = l->dropped,
			   .address = "-" };

	if (l->dropped > 0 && add(l, &e))
		l->dropped = 0;
}

static void print(void *arg, struct event *e)
{
	struct event_output *l = arg;

	write_dropped(l);
	if (l->dropped > 0 || !add(l, e))
		l->dropped++;
}

static void on_written(void *arg)
{
	struct event_output *l = arg;
	struct err err;

	if (writer_error(l->writer) < 0) {
		err_set_errno(&err, writer_error(l->writer));
		log_error_cause(&err, "cannot write output");
		l->config.on_error(l->config.arg);
		return;
	}
	write_dropped(l);
	if (event_output_is_idle(l))
		l->config.on_idle(l->config.arg);
}

bool event_output_is_idle(const struct event_output *l)
{
	return writer_error(l->writer) < 0 || writer_written(l->writer) == writer_added(l->writer);
}

bool event_output_check_written(const struct event_output *l)
{
	if (!event_output_is_idle(l))
		log_error(
			"cannot write output: it is not being read, and the last events are lost");
	return event_output_is_idle(l);
}

struct event_output *event_output_new(const struct event_output_config *config)
{
	struct event_output *l = mem_zalloc(1, sizeof(*l));
	struct writer_config writer = { .loop = config->loop,
					.fd = config->fd,
					.bytes_max = EVENT_OUTPUT_BYTES_MAX,
					.on_done = on_written,
					.arg = l };

	l->config = *config;
	l->writer = writer_new(&writer);
	out_open(&l->line, -1);
	event_queue_subscribe(config->events, print, l);
	return l;
}

void event_output_free(struct event_output *l)
{
	if (l == NULL)
		return;
	out_release(&l->line);
	writer_free(l->writer);
	mem_free(l);
}
