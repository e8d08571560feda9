/*
 * Presents the output and the outcome of each host of `rpc fleet` as prefixed lines, grouped
 * results, JSON or files.
 *
 * Grouping shows identical results only once. Only a part of a long output is kept in memory, so
 * results are compared by the SHA-256 of their complete output. Two results that differ only after
 * the kept part are therefore still told apart.
 */
#include "bin/rpc/fleet/fleet_output.h"

#include <unistd.h>

#include "base/mem.h"
#include "base/printable.h"
#include "cli/row.h"
#include "codec/hash/sha256.h"
#include "collections/map.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/rpc/client/resumed_output.h"
#include "bin/rpc/fleet/fleet_files.h"

#include "base/banned.h"

enum {
	LINE_BYTES_MAX = 64 << 10, /* a longer line is split */
	STREAM_BYTES_MAX = 1 << 20, /* retained of each stream, for groups and JSON */
	GROUPS_BYTES_MAX = 64 << 20, /* retained of all groups together */
	ESCAPED_BYTES = 4096
};

/* The output of one host. Index 0 is standard output, and 1 is standard error. */
struct capture {
	struct buf text[2]; /* the incomplete line, or the retained part of the stream */
	struct sha256 hash[2];
	struct fleet_files files;
	bool is_truncated;
	size_t group; /* 0: none; otherwise 1 + the index of the host that holds the text */
	bool is_printed; /* the group whose text this host holds has been written */
};

struct fleet_output {
	struct fleet_output_config config;
	struct capture *captures; /* one per host */
	struct out errors;
	int dir_fd;
	struct map groups; /* digest of a result -> its value of capture.group */
	size_t group_bytes;
	bool has_truncated_file;
	bool has_failed;
};

static void reset_capture(const struct fleet_output *o, struct capture *c)
{
	for (int i = 0; i < 2; i++) {
		buf_release(&c->text[i]);
		buf_init(&c->text[i],
			 o->config.form == FLEET_OUTPUT_LINES ? LINE_BYTES_MAX : STREAM_BYTES_MAX);
		c->hash[i] = sha256_start();
	}
	c->is_truncated = false;
}

/* Write one line of a host without its newline, after a prefix. */
static void write_line(struct out *out, const char *name, const char *separator, struct span line)
{
	out_add(out, span_str(name));
	out_add(out, span_str(separator));
	while (line.len > 0) {
		char *room = out_room(out, ESCAPED_BYTES);

		out_commit(out, printable_copy(room, ESCAPED_BYTES, &line, true));
	}
	out_char(out, '\n');
}

static void flush(struct fleet_output *o)
{
	if (out_flush(o->config.out) < 0)
		o->has_failed = true;
	if (out_flush(&o->errors) < 0)
		o->has_failed = true;
}

static void check_files(struct fleet_output *o, int result, const struct err *err)
{
	if (result == 0)
		return;
	if (!o->has_failed)
		log_error_cause(err, "cannot write to %s", o->config.directory);
	o->has_failed = true;
}

/* --- Prefixed lines. */

static void end_line(struct fleet_output *o, size_t index, int stream)
{
	struct buf *line = &o->captures[index].text[stream];

	write_line(stream == 0 ? o->config.out : &o->errors, o->config.hosts[index].name, ": ",
		   buf_span(line));
	buf_reset(line);
}

/* Add a piece to a host's unfinished line, and write each line that is complete or too long. */
static void add_lines(struct fleet_output *o, size_t index, int stream, struct span piece)
{
	struct buf *line = &o->captures[index].text[stream];

	while (piece.len > 0) {
		size_t size = span_find(piece, '\n');

		if (size > buf_left(line))
			size = buf_left(line);
		buf_add(line, span_of(piece.data, size));
		piece = span_from(piece, size);
		if (piece.len == 0)
			break; /* the line continues in a later piece */
		end_line(o, index, stream);
		/* Skip the newline, which is absent if the line was split for its length. */
		piece = span_from(piece, piece.data[0] == '\n' ? 1 : 0);
	}
	flush(o);
}

static void end_lines(struct fleet_output *o, size_t index)
{
	for (int i = 0; i < 2; i++)
		if (o->captures[index].text[i].size > 0)
			end_line(o, index, i);
	flush(o);
}

/* --- Groups and JSON. */

static void retain(struct capture *c, int stream, struct span piece)
{
	if (piece.len > buf_left(&c->text[stream])) {
		piece.len = buf_left(&c->text[stream]);
		c->is_truncated = true;
	}
	buf_add(&c->text[stream], piece);
}

/*
 * Add a host to the group of hosts with the same result. Only the first host to join keeps its
 * text, and the group's number is that host's index plus 1.
 */
static void join_group(struct fleet_output *o, size_t index)
{
	const struct fleet_host *host = &o->config.hosts[index];
	struct capture *capture = &o->captures[index];
	/* The key has three bytes for the outcome, and then the hashes of both streams. */
	uint8_t digest[3 + 2 * SHA256_BYTES] = { (uint8_t)host->state, (uint8_t)host->code,
						 host->has_exited };
	struct span key = span_of(digest, sizeof(digest));
	size_t size = capture->text[0].size + capture->text[1].size;

	sha256_end(&capture->hash[0], digest + 3);
	sha256_end(&capture->hash[1], digest + 3 + SHA256_BYTES);
	if (!map_add(&o->groups, key, index + 1)) { /* the group exists already */
		capture->group = (size_t)*map_find(&o->groups, key);
		reset_capture(o, capture);
		return;
	}
	capture->group = index + 1;
	if (size > GROUPS_BYTES_MAX - o->group_bytes) { /* no memory is left for its text */
		reset_capture(o, capture);
		capture->is_truncated = true;
	} else {
		o->group_bytes += size;
	}
}

/*
 * Write a group: the names of its hosts, their state, and then their output. `first` is the index
 * of its earliest host in the list.
 */
static void write_group(struct fleet_output *o, size_t first)
{
	const struct fleet_host *h = &o->config.hosts[first];
	/* One host holds the text for the whole group, whose number is that host's index plus 1. */
	struct capture *holder = &o->captures[o->captures[first].group - 1];
	struct buf status = BUF_INIT(LIMIT_ERR_BYTES);
	struct out *out = o->config.out;
	size_t count = 0;

	for (size_t i = first; i < o->config.count; i++) {
		if (o->captures[i].group != o->captures[first].group)
			continue;
		out_add(out, span_str(o->config.hosts[i].name));
		out_char(out, ' ');
		count++;
	}
	buf_addf(&status, "(%zu): %s", count, fleet_host_state_name(h->state));
	if (h->has_exited && h->state == FLEET_FAILED)
		buf_addf(&status, ", exit status %u", h->code);
	write_line(out, status.data, holder->is_truncated ? ", output truncated" : "",
		   SPAN_LITERAL(""));
	/* Indent standard output, and mark standard error with "!". */
	for (int i = 0; i < 2; i++) {
		struct span rest = buf_span(&holder->text[i]), line;

		while (rest.len > 0 && span_cut(&rest, '\n', &line))
			write_line(out, "", i == 0 ? "  " : "! ", line);
	}
	holder->is_printed = true;
	buf_release(&status);
}

static void write_json(struct fleet_output *o, size_t index)
{
	const struct fleet_host *h = &o->config.hosts[index];
	const struct capture *c = &o->captures[index];
	struct row row;

	row_open(&row, o->config.out, ROW_JSON);
	row_text(&row, "host", span_str(h->name));
	row_text(&row, "state", span_str(fleet_host_state_name(h->state)));
	if (h->has_exited)
		row_number(&row, "code", h->code);
	else
		row_nothing(&row, "code");
	row_text(&row, "output", buf_span(&c->text[0]));
	row_text(&row, "errors", buf_span(&c->text[1]));
	row_optional(&row, "reason", span_str(h->reason.text));
	row_boolean(&row, "replayed", h->is_replayed);
	row_boolean(&row, "truncated", c->is_truncated || h->is_truncated);
	row_close(&row);
	flush(o);
}

/* --- Public interface. */

int fleet_output_open(struct fleet_output **out, const struct fleet_output_config *config,
		      struct err *err)
{
	struct fleet_output *o;
	int dir_fd = -1;

	if (config->directory != NULL) {
		dir_fd = fleet_files_prepare(config->directory, config->hosts, config->count, err);
		if (dir_fd < 0)
			return err_wrap(err, dir_fd, "cannot write to %s", config->directory);
	}
	o = mem_zalloc(1, sizeof(*o));
	o->config = *config;
	o->dir_fd = dir_fd;
	o->captures = mem_zalloc(config->count, sizeof(o->captures[0]));
	for (size_t i = 0; i < config->count; i++) {
		reset_capture(o, &o->captures[i]);
		o->captures[i].files = (struct fleet_files){ .fds = { -1, -1 },
							     .bytes_max = config->file_bytes_max };
	}
	out_open(&o->errors, STDERR_FILENO);
	map_init(&o->groups, 0); /* no seed: the keys are digests */
	*out = o;
	return 0;
}

bool fleet_output_begin(struct fleet_output *o, size_t index)
{
	struct err err;
	int r = 0;

	if (o->config.directory != NULL)
		r = fleet_files_open(&o->captures[index].files, o->dir_fd,
				     o->config.hosts[index].name, &err);
	check_files(o, r, &err);
	return r == 0;
}

void fleet_output_pause(struct fleet_output *o, size_t index)
{
	struct err err;

	check_files(o, fleet_files_close(&o->captures[index].files, &err), &err);
}

void fleet_output_add(struct fleet_output *o, size_t index, int stream, struct span piece)
{
	struct capture *c = &o->captures[index];
	struct err err;

	stream -= STDOUT_FILENO; /* from here on, an index: 0 or 1 */
	switch (o->config.form) {
	case FLEET_OUTPUT_LINES:
		add_lines(o, index, stream, piece);
		break;
	case FLEET_OUTPUT_GROUPS:
		sha256_add(&c->hash[stream], piece);
		retain(c, stream, piece);
		break;
	case FLEET_OUTPUT_JSON:
		retain(c, stream, piece);
		break;
	case FLEET_OUTPUT_NONE:
		break;
	}
	if (o->config.directory != NULL)
		check_files(o, fleet_files_write(&c->files, stream, piece, &err), &err);
}

void fleet_output_end(struct fleet_output *o, size_t index)
{
	const struct fleet_host *host = &o->config.hosts[index];
	struct capture *capture = &o->captures[index];
	bool is_cut_in_memory = capture->is_truncated;
	struct err err;

	switch (o->config.form) {
	case FLEET_OUTPUT_LINES:
		end_lines(o, index);
		break;
	case FLEET_OUTPUT_GROUPS:
		/* A host without an exit status or output has nothing to show in a group. */
		if (host->has_exited || capture->text[0].size > 0 || capture->text[1].size > 0)
			join_group(o, index);
		break;
	case FLEET_OUTPUT_JSON:
		write_json(o, index);
		break;
	case FLEET_OUTPUT_NONE:
		break;
	}
	if (o->config.directory != NULL)
		check_files(o, fleet_files_finish(&capture->files, o->dir_fd, host, &err), &err);
	/* Output can be truncated in three places: in its file, on the server, or in memory. */
	if (capture->files.is_truncated)
		log_warning_hint(LOG_TEXT("%s: output file truncated", host->name),
				 "raise --max-file-size");
	o->has_truncated_file |= capture->files.is_truncated;
	/* Group 0 means none. The text of a grouped host is needed until fleet_output_close. */
	if (capture->group == 0)
		reset_capture(o, capture);
	if (host->is_mixed)
		log_warning("%s: %s", host->name, RESUMED_OUTPUT_MIXED);
	else if (host->is_truncated)
		log_warning("%s: the %soutput is truncated", host->name,
			    host->is_replayed ? "stored " : "");
	else if (is_cut_in_memory && capture->group == 0) /* a group's heading says so itself */
		log_warning_hint(LOG_TEXT("%s: output truncated at 1 MiB", host->name),
				 "use --output-dir");
	if (host->reason.text[0] == '\0')
		return;
	if (host->has_exited && capture->group != 0)
		return; /* the heading of its group shows the exit status */
	log_error_cause(&host->reason, "%s", host->name);
}

bool fleet_output_has_failed(const struct fleet_output *o)
{
	return o->has_failed;
}

/* Return whether a host belongs to a group that has not been written yet. */
static bool has_unprinted_group(const struct fleet_output *o, size_t index)
{
	size_t group = o->captures[index].group;

	return group != 0 && !o->captures[group - 1].is_printed;
}

bool fleet_output_close(struct fleet_output *o)
{
	bool is_complete;

	for (size_t i = 0; i < o->config.count; i++)
		if (has_unprinted_group(o, i))
			write_group(o, i);
	flush(o);
	is_complete = !o->has_failed && (!o->has_truncated_file || o->config.may_truncate_files);
	for (size_t i = 0; i < o->config.count; i++)
		reset_capture(o, &o->captures[i]);
	fd_release(o->dir_fd);
	out_release(&o->errors);
	map_release(&o->groups);
	mem_free(o->captures);
	mem_free(o);
	return is_complete;
}
