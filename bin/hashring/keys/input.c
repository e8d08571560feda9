/*
 * Reads the input of the hashring verbs that process keys. The input is read in blocks, which are
 * split into records (normally lines) and passed to the verb in batches.
 */
#include "bin/hashring/keys/input.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/limit.h"
#include "cli/standard_input.h"
#include "codec/text_stream.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/hashring/keys/csv.h"

#include "base/banned.h"

struct input_context {
	const struct record_choice *choice;
	const char *name;
	int fd;
	struct text_stream stream;
	input_fn *fn;
	void *arg;
	struct buf joined; /* the lines so far of a CSV record that spans several */
	uint64_t joined_number; /* the first line of that record; 0 if there is none */
	bool has_nul, has_newline; /* with -0: the input has had this byte, up to its first NUL */
};

static bool is_skipped(struct span record, char needed_separator)
{
	if (record.len > 0 && (unsigned char)record.data[0] > ' ')
		return false; /* the common case, which needs no call */
	return span_trim(record).len == 0 && span_find(record, needed_separator) == record.len;
}

/* Pass records to the callback. A skipped record ends a batch, so that line numbers stay right. */
static enum exit_code pass_batch(struct input_context *input, struct span *records, size_t count,
				 uint64_t number)
{
	const char separator = input->choice->needed_separator;
	enum exit_code code = EXIT_YES;
	size_t first = 0; /* the first record that has been neither passed on nor skipped */

	for (size_t i = 0; separator != '\0' && i < count && code == EXIT_YES; i++) {
		if (!is_skipped(records[i], separator))
			continue;
		if (i > first)
			code = input->fn(input->arg, &records[first], i - first, number + first);
		first = i + 1;
	}
	if (code != EXIT_YES || first == count)
		return code;
	return input->fn(input->arg, &records[first], count - first, number + first);
}

static enum exit_code report_open_quote(const struct input_context *input)
{
	log_error_hint(
		LOG_TEXT("input line %llu: a quoted field is never closed",
			 (unsigned long long)input->joined_number),
		"to keep a quote at the start of a field, quote the field and write the quote "
		"twice");
	return EXIT_MALFORMED;
}

/* Add a line to the record that spans several, and pass that record on if it is now complete. */
static enum exit_code join_line(struct input_context *input, struct span line,
				enum csv_line_end end)
{
	static const char slack[LINE_SLACK];
	struct span record;
	enum exit_code code;

	/* Inside quotes, a carriage return is data. The stream has left it behind the line. */
	if (end == CSV_OPEN && line.data[line.len] == '\r')
		line.len++;
	buf_add(&input->joined, line);
	buf_add(&input->joined,
		end == CSV_OPEN ? SPAN_LITERAL("\n") : span_of(slack, sizeof(slack)));
	if (end == CSV_STRAY || buf_error(&input->joined) < 0)
		return report_open_quote(input);
	if (end == CSV_OPEN)
		return EXIT_YES;
	record = span_of(input->joined.data, input->joined.size - sizeof(slack));
	code = pass_batch(input, &record, 1, input->joined_number);
	buf_reset(&input->joined);
	input->joined_number = 0;
	return code;
}

/* Pass on a batch of lines of CSV. A record that spans several lines becomes a batch of its own. */
static enum exit_code pass_csv(struct input_context *input, struct span *lines, size_t count)
{
	enum exit_code code = EXIT_YES;
	size_t first = 0; /* the first line that has been neither passed on nor joined */

	for (size_t i = 0; i < count && code == EXIT_YES; i++) {
		bool is_open = input->joined_number > 0;
		enum csv_line_end end =
			csv_scan_line(lines[i], input->choice->csv_separator, is_open);

		if (!is_open && end == CSV_COMPLETE)
			continue;
		if (!is_open) {
			code = pass_batch(input, &lines[first], i - first,
					  input->stream.lines.number + first);
			input->joined_number = input->stream.lines.number + i;
		}
		if (code == EXIT_YES)
			code = join_line(input, lines[i], end);
		first = i + 1;
	}
	if (code != EXIT_YES)
		return code;
	return pass_batch(input, &lines[first], count - first, input->stream.lines.number + first);
}

static void note_terminators(struct input_context *input, struct span block)
{
	if (!input->choice->is_zero || input->has_nul)
		return;
	input->has_nul = span_find(block, '\0') < block.len;
	input->has_newline |= span_find(block, '\n') < block.len;
}

/* Log an error and return true if -0 would take all lines of the input for one record. */
static bool refuse_lines(const struct input_context *input)
{
	if (input->has_nul || !input->has_newline)
		return false;
	log_error_hint(LOG_TEXT("%s: it has a newline, but no NUL", input->name),
		       "omit -0, or end each record with NUL, as find -print0 does");
	return true;
}

static enum exit_code pass_records(struct input_context *input)
{
	bool is_csv = input->choice->csv_separator != '\0' && !input->choice->is_zero;
	struct span lines[INPUT_BATCH];
	enum exit_code code = EXIT_YES;

	while (code == EXIT_YES) {
		struct err err;
		int count = text_stream_batch(&input->stream, lines, INPUT_BATCH, &err);

		if (count < 0) {
			if (!refuse_lines(input)) /* that would explain an overlong record */
				log_error_cause(&err, "%s", input->name);
			return EXIT_MALFORMED;
		}
		if (count == 0)
			break;
		if (is_csv && (input->joined_number > 0 || csv_has_quotes(lines, (size_t)count)))
			code = pass_csv(input, lines, (size_t)count);
		else
			code = pass_batch(input, lines, (size_t)count, input->stream.lines.number);
	}
	return code;
}

/*
 * Read the input to its end, and pass its records on in batches. Stop early if that fails, a
 * record is too long, or reading or flushing fails.
 */
static enum exit_code read_records(struct input_context *input, struct out *out)
{
	enum exit_code code = EXIT_YES;
	int64_t bytes_read = 1; /* 0 at the end of the input; negative after an error */

	text_stream_open(&input->stream, input->choice->is_zero ? '\0' : '\n', LIMIT_RECORD_BYTES);
	while (bytes_read > 0 && code == EXIT_YES) {
		size_t room_size;
		char *room = text_stream_room(&input->stream, &room_size);

		bytes_read = fd_read(input->fd, room, room_size);
		if (bytes_read < 0)
			break;
		note_terminators(input, span_of(room, (size_t)bytes_read));
		text_stream_fed(&input->stream, (size_t)bytes_read);
		if (bytes_read == 0 && refuse_lines(input))
			code = EXIT_MALFORMED;
		else
			code = pass_records(input);
		/*
		 * A short read means that the input has paused. Flush, because the writer may be
		 * waiting for the results.
		 */
		if ((size_t)bytes_read < room_size && out_flush(out) < 0)
			break;
	}
	if (bytes_read < 0) {
		struct err err;

		err_set_errno(&err, (int)bytes_read);
		log_error_cause(&err, "cannot read %s", input->name);
		code = EXIT_IO;
	}
	if (bytes_read == 0 && code == EXIT_YES && input->joined_number > 0)
		code = report_open_quote(input);
	buf_release(&input->joined);
	text_stream_release(&input->stream);
	return code;
}

enum exit_code input_read(const struct record_choice *choice, const char *path, struct out *out,
			  input_fn *fn, void *arg)
{
	struct input_context input = { .choice = choice,
				       .name = "standard input",
				       .fd = STDIN_FILENO,
				       .fn = fn,
				       .arg = arg,
				       .joined = BUF_INIT(LIMIT_RECORD_BYTES + LINE_SLACK) };
	enum exit_code code;
	struct err err;

	if (path == NULL || strcmp(path, "-") == 0) {
		log_if_stdin_is_terminal();
		return read_records(&input, out);
	}
	input.name = path;
	input.fd = fd_open(path, O_RDONLY, 0);
	if (input.fd < 0) {
		err_set_errno(&err, input.fd);
		if (input.fd == -ENOENT)
			err_hint(&err, input.fd,
				 "keys come from standard input or a file, one per line");
		log_error_cause(&err, "cannot read %s", path);
		return exit_from_errno(input.fd);
	}
	code = read_records(&input, out);
	fd_release(input.fd);
	return code;
}

bool input_is_standard(const char *path)
{
	return path == NULL || standard_input_is_consumed_by(path);
}

bool input_may_have_records(void)
{
	struct pollfd pipe = { .fd = 0, .events = POLLIN };
	struct stat st;

	if (fstat(0, &st) < 0)
		return false;
	if (S_ISREG(st.st_mode))
		return lseek(0, 0, SEEK_CUR) < st.st_size;
	/* An empty pipe may still deliver records as long as it has a writer. */
	return S_ISFIFO(st.st_mode) && poll(&pipe, 1, 0) >= 0 && pipe.revents != POLLHUP;
}
