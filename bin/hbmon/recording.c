/*
 * Lines are collected for a second, and written by another thread: no heartbeat waits for the disk.
 * A recording with a gap would give other events: when lines do not fit any more it ends.
 */
#include "recording.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/mem.h"
#include "net/writer.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/safe_path.h"

#include "base/banned.h"

enum {
	FULL_BYTES = 1 << 16,
	LINE_BYTES = 256, /* the longest */
	WAITING_BYTES_MAX = 16 << 20,
	DELAY_MS = 1000
};

struct recording {
	const char *path;
	int fd;
	off_t size; /* of the file, with whole lines; of the writer's thread */
	bool has_ended; /* it could not be written */
	struct buf lines;
	struct writer *writer;
	struct loop *loop;
	struct loop_timer *timer;
};

static void end_with(struct recording *r, int error)
{
	struct err err;

	if (error == 0 || r->has_ended)
		return;
	r->has_ended = true;
	(void)err_set_errno(&err, error);
	log_error("--record %s: nothing more is recorded: %s", r->path, err.text);
}

/* Half a line at the end would be a part of what comes next. In the writer's thread. */
static int write_whole(void *arg, struct span lines)
{
	struct recording *r = arg;
	int error = fd_write(r->fd, lines);

	if (error == 0)
		error = fd_check_name(r->fd);
	if (error == 0)
		r->size = lseek(r->fd, 0, SEEK_END);
	else if (ftruncate(r->fd, r->size) < 0)
		log_warning("--record %s: its last line is not whole", r->path);
	return error;
}

static void on_written(void *arg)
{
	struct recording *r = arg;

	end_with(r, writer_error(r->writer));
}

static void write_lines(void *arg)
{
	struct recording *r = arg;

	loop_timer_set(r->timer, UINT64_MAX);
	if (!r->has_ended && !writer_add(r->writer, buf_span(&r->lines)))
		end_with(r, -ENOBUFS);
	buf_reset(&r->lines);
}

void recording_add(struct recording *r, const char *name, const struct input *in)
{
	if (r->has_ended)
		return;
	if (r->lines.size == 0)
		loop_timer_set(r->timer, loop_now_ms(r->loop) + DELAY_MS);
	input_write(in, span_str(name), &r->lines);
	buf_add_char(&r->lines, '\n');
	if (r->lines.size >= FULL_BYTES)
		write_lines(r);
}

int recording_open(struct recording **out, const char *path, uint64_t detect_us, struct loop *loop,
		   struct err *err)
{
	struct recording *r = mem_zalloc(1, sizeof(*r));

	*r = (struct recording){ .path = path,
				 .fd = safe_path_open(path, O_WRONLY | O_CREAT | O_APPEND, 0644,
						      NULL),
				 .lines = BUF_INIT(FULL_BYTES + LINE_BYTES),
				 .loop = loop };
	r->timer = loop_timer_new(loop, write_lines, r);
	r->writer = writer_new(&(struct writer_config){ .loop = loop,
							.write_out = write_whole,
							.bytes_max = WAITING_BYTES_MAX,
							.on_done = on_written,
							.arg = r });
	if (r->fd < 0) {
		int error = err_wrap(err, err_set_errno(err, r->fd), "--record %s", path);

		recording_free(r);
		return error;
	}
	buf_addf(&r->lines, RECORDING_HEAD "%" PRIu64 "\t%" PRIu64 "\n", detect_us,
		 clock_wall_ms() * 1000 - clock_now_us());
	r->size = lseek(r->fd, 0, SEEK_END);
	write_lines(r);
	*out = r;
	return 0;
}

bool recording_is_idle(const struct recording *r)
{
	return r->has_ended || writer_written(r->writer) == writer_added(r->writer);
}

void recording_flush(struct recording *r)
{
	if (r->lines.size > 0)
		write_lines(r);
}

bool recording_is_complete(const struct recording *r)
{
	return !r->has_ended && r->lines.size == 0 && recording_is_idle(r);
}

void recording_free(struct recording *r)
{
	if (r == NULL)
		return;
	writer_free(r->writer);
	(void)fd_close(r->fd); /* each write was checked */
	loop_timer_free(r->timer);
	buf_release(&r->lines);
	mem_free(r);
}
