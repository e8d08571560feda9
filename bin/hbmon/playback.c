/*
 * Lines are checked here, so that what follows can rely on them.
 */
#include "playback.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/line.h"
#include "collections/map.h"
#include "monitor/receiver/monitor.h"
#include "os/fd.h"
#include "os/log.h"
#include "recording.h"

#include "base/banned.h"

enum {
	BATCH = 256,
	LINE_BYTES_MAX = 4096
};

struct reading {
	const struct playback *calls;
	struct map names;
	uint64_t *last_us; /* of each sender */
	size_t cap;
	bool is_started;
	struct err err;
};

static int read_start(struct reading *r, struct span line)
{
	struct span detect, wall;
	uint64_t detect_us, wall_us;

	line = span_from(line, strlen(RECORDING_HEAD));
	if (!span_cut(&line, '\t', &detect) || !span_cut(&line, '\t', &wall) || line.data != NULL ||
	    num_parse(detect, 1, (uint64_t)1 << 48, &detect_us) < 0 ||
	    num_parse(wall, 0, (uint64_t)1 << 60, &wall_us) < 0)
		return err_set(&r->err, -EBADMSG, "not the start of a recording");
	if (r->names.count > 0)
		memset(r->last_us, 0, r->names.count * sizeof(r->last_us[0]));
	r->is_started = true;
	r->calls->on_start(r->calls->arg, detect_us, wall_us);
	return 0;
}

static int find_sender(struct reading *r, struct span name, size_t *out)
{
	const uint64_t *place = map_find(&r->names, name);
	size_t count = r->names.count;

	if (place != NULL) {
		*out = *place;
		return 0;
	}
	if (count == LIMIT_HEARTBEAT_SENDERS)
		return err_set(&r->err, -EMSGSIZE, "more than %d senders", LIMIT_HEARTBEAT_SENDERS);
	r->last_us = mem_room(r->last_us, count, &r->cap, sizeof(r->last_us[0]));
	r->last_us[count] = 0;
	(void)map_add(&r->names, name, count); /* it was not there */
	*out = count;
	return 0;
}

static int read_line(struct reading *r, struct span line)
{
	struct input in;
	struct span name;
	size_t sender = 0;
	int error;

	if (span_starts(line, SPAN_LITERAL(RECORDING_HEAD)))
		return read_start(r, line);
	if (!r->is_started)
		return err_set(&r->err, -EBADMSG, "not a recording of hbmon watch --record");
	if (!input_read(&in, &name, line))
		return err_set(&r->err, -EBADMSG, "not a line of a recording");
	error = find_sender(r, name, &sender);
	if (error < 0)
		return error;
	if (in.at_us < r->last_us[sender])
		return err_set(&r->err, -EBADMSG, "its time is before that of the last line");
	r->last_us[sender] = in.at_us;
	r->calls->on_input(r->calls->arg, sender, name, &in);
	return 0;
}

/* The number of the wrong line, or 0 where the file itself is the trouble. */
static int read_lines(struct reading *r, int fd, uint64_t *number_out)
{
	struct span lines[BATCH];
	struct line line;
	int64_t n = 1;
	int error = 0;

	*number_out = 0;
	line_open(&line, '\n', LINE_BYTES_MAX);
	while (n > 0 && error == 0) {
		size_t size, count;
		char *room = line_room(&line, &size);

		if (room == NULL) {
			*number_out = line.number;
			error = err_set(&r->err, -EBADMSG, "longer than %d bytes", LINE_BYTES_MAX);
			break;
		}
		n = fd_read(fd, room, size);
		if (n < 0)
			error = err_set_errno(&r->err, (int)n);
		else
			line_fed(&line, (size_t)n);
		while (error == 0 && (count = line_batch(&line, lines, BATCH)) > 0)
			for (size_t i = 0; i < count && error == 0; i++) {
				error = read_line(r, lines[i]);
				*number_out = error < 0 ? line.number + i : 0;
			}
	}
	line_release(&line);
	return error;
}

enum exit_code playback_read(const char *path, const struct playback *calls)
{
	struct reading r = { .calls = calls };
	bool is_stdin = strcmp(path, "-") == 0;
	int fd = is_stdin ? STDIN_FILENO : fd_open(path, O_RDONLY, 0);
	int error = fd < 0 ? err_set_errno(&r.err, fd) : 0;
	uint64_t number = 0;

	if (is_stdin)
		log_typed_input();
	map_init(&r.names, 0); /* whoever makes the file slow to read waits himself */
	if (error == 0)
		error = read_lines(&r, fd, &number);
	if (error == 0 && !r.is_started)
		error = err_set(&r.err, -EBADMSG, "empty: nothing was recorded");
	if (number > 0)
		log_error("%s: line %" PRIu64 ": %s", path, number, r.err.text);
	else if (error < 0)
		log_error("%s: %s", path, r.err.text);
	if (!is_stdin)
		(void)fd_close(fd); /* opened for reading: nothing can be lost */
	mem_free(r.last_us);
	map_release(&r.names);
	return error == 0 ? EXIT_YES : exit_from_errno(error);
}
