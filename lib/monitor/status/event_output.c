/*
 * The event that tells of dropped ones comes before those that follow them: so the reader knows
 * where some are missing.
 */
#include "monitor/status/event_output.h"

#include "base/err.h"
#include "base/mem.h"
#include "net/writer.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

struct lines {
	struct lines_config config;
	struct writer *writer;
	struct out line; /* on its way to the writer */
	uint64_t dropped;
};

static bool add(struct lines *l, const struct event *e)
{
	event_write(e, &l->line, l->config.form);
	return writer_add(l->writer, out_drain(&l->line));
}

static void write_dropped(struct lines *l)
{
	struct event e = { .time_ms = clock_wall_ms(),
			   .name = "-",
			   .state = "dropped",
			   .previous = "-",
			   .cause = "unread",
			   .number = l->dropped,
			   .address = "-" };

	if (l->dropped > 0 && add(l, &e))
		l->dropped = 0;
}

static void print(void *arg, struct event *e)
{
	struct lines *l = arg;

	write_dropped(l);
	if (l->dropped > 0 || !add(l, e))
		l->dropped++;
}

static void on_written(void *arg)
{
	struct lines *l = arg;
	struct err err;

	if (writer_error(l->writer) < 0) {
		err_set_errno(&err, writer_error(l->writer));
		log_error("cannot write output: %s", err.text);
		l->config.on_error(l->config.arg);
		return;
	}
	write_dropped(l);
	if (lines_are_idle(l))
		l->config.on_idle(l->config.arg);
}

bool lines_are_idle(const struct lines *l)
{
	return writer_error(l->writer) < 0 || writer_written(l->writer) == writer_added(l->writer);
}

bool lines_check_written(const struct lines *l)
{
	if (!lines_are_idle(l))
		log_error(
			"cannot write output: it is not being read, and the last events are lost");
	return lines_are_idle(l);
}

struct lines *lines_new(const struct lines_config *config)
{
	struct lines *l = mem_zalloc(1, sizeof(*l));
	struct writer_config writer = { .loop = config->loop,
					.fd = config->fd,
					.bytes_max = LINES_BYTES_MAX,
					.on_done = on_written,
					.arg = l };

	l->config = *config;
	l->writer = writer_new(&writer);
	out_open(&l->line, -1);
	events_subscribe(config->events, print, l);
	return l;
}

void lines_free(struct lines *l)
{
	if (l == NULL)
		return;
	out_release(&l->line);
	writer_free(l->writer);
	mem_free(l);
}
