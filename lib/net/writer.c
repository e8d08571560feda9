/*
 * Queues the event loop's output for a descriptor that may block, and writes it in another thread.
 *
 * There are two buffers: the loop fills one while the thread writes the other. Everything that is
 * added during one write is therefore combined into the next write. If the caller's write function
 * syncs the file, that data also shares one sync.
 */
#include "net/writer.h"

#include <unistd.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "os/fd.h"
#include "os/terminal.h"

#include "base/banned.h"

struct writer {
	struct writer_config config;
	bool is_terminal;
	bool is_busy; /* the other thread owns `leaving` and `error` */
	struct buf waiting, leaving;
	uint64_t added, written;
	int error;
};

static void work(void *arg)
{
	struct writer *w = arg;
	struct span bytes = buf_span(&w->leaving);

	if (w->config.write_out != NULL)
		w->error = w->config.write_out(w->config.arg, bytes);
	else
		w->error = w->is_terminal ? terminal_write(w->config.fd, bytes)
					  : fd_write(w->config.fd, bytes);
}

static void start(struct writer *w);

static void on_written(void *arg)
{
	struct writer *w = arg;

	w->is_busy = false;
	if (w->error == 0)
		w->written += w->leaving.size;
	buf_release(&w->leaving); /* do not hold a large buffer while idle */
	if (w->error == 0 && w->waiting.size > 0)
		start(w);
	w->config.on_done(w->config.arg);
}

static void start(struct writer *w)
{
	buf_move(&w->leaving, &w->waiting);
	w->is_busy = true;
	loop_background(w->config.loop, work, on_written, w);
}

bool writer_add(struct writer *w, struct span bytes)
{
	if (writer_error(w) < 0 || bytes.len > buf_left(&w->waiting))
		return false;
	buf_add(&w->waiting, bytes);
	w->added += bytes.len;
	if (!w->is_busy)
		start(w);
	return true;
}

uint64_t writer_added(const struct writer *w)
{
	return w->added;
}

uint64_t writer_written(const struct writer *w)
{
	return w->written;
}

int writer_error(const struct writer *w)
{
	return w->is_busy ? 0 : w->error;
}

struct writer *writer_new(const struct writer_config *config)
{
	struct writer *w = mem_zalloc(1, sizeof(*w));

	w->config = *config;
	w->is_terminal = config->write_out == NULL && isatty(config->fd) != 0;
	buf_init(&w->waiting, config->bytes_max);
	buf_init(&w->leaving, config->bytes_max);
	return w;
}

void writer_free(struct writer *w)
{
	if (w == NULL)
		return;
	assert(!w->is_busy);
	buf_release(&w->waiting);
	buf_release(&w->leaving);
	mem_free(w);
}
