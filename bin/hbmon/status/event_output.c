/*
 * Writes a monitor's events to standard output without blocking, and drops events if the reader is
 * too slow.
 *
 * A line that reports the number of dropped events is written before any later event, so the reader
 * can see where events are missing.
 */
#include "bin/hbmon/status/event_output.h"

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

static bool add(struct event_output *output, const struct event *e)
{
	event_write(e, &output->line, output->config.form);
	return writer_add(output->writer, out_drain(&output->line));
}

static void write_dropped(struct event_output *output)
{
	struct event e = { .time_ms = clock_wall_ms(),
			   .name = "-",
			   .kind = EVENT_DROPPED,
			   .cause = { .kind = CAUSE_UNREAD },
			   .number = output->dropped,
			   .address = "-" };

	if (output->dropped > 0 && add(output, &e))
		output->dropped = 0;
}

static void print(void *arg, struct event *e)
{
	struct event_output *output = arg;

	write_dropped(output);
	if (output->dropped > 0 || !add(output, e))
		output->dropped++;
}

static void on_written(void *arg)
{
	struct event_output *output = arg;
	struct err err;

	if (writer_error(output->writer) < 0) {
		err_set_errno(&err, writer_error(output->writer));
		log_error_cause(&err, "cannot write output");
		output->config.on_error(output->config.arg);
		return;
	}
	write_dropped(output);
	if (event_output_is_idle(output))
		output->config.on_idle(output->config.arg);
}

bool event_output_is_idle(const struct event_output *output)
{
	return writer_error(output->writer) < 0 ||
	       writer_written(output->writer) == writer_added(output->writer);
}

bool event_output_check_written(const struct event_output *output)
{
	if (!event_output_is_idle(output))
		log_error(
			"cannot write output: it is not being read, and the last events are lost");
	return event_output_is_idle(output);
}

struct event_output *event_output_new(const struct event_output_config *config)
{
	struct event_output *output = mem_zalloc(1, sizeof(*output));
	struct writer_config writer = { .loop = config->loop,
					.fd = config->fd,
					.bytes_max = EVENT_OUTPUT_BYTES_MAX,
					.on_done = on_written,
					.arg = output };

	output->config = *config;
	output->writer = writer_new(&writer);
	out_open(&output->line, -1);
	event_queue_subscribe(config->events, print, output);
	return output;
}

void event_output_free(struct event_output *output)
{
	if (output == NULL)
		return;
	out_release(&output->line);
	writer_free(output->writer);
	mem_free(output);
}
