/*
 * Writes this process's CPU time, memory, descriptors and start time as Prometheus metrics.
 *
 * The names are specified at prometheus.io/docs/instrumenting/writing_clientlibs, and the files in
 * proc(5).
 */
#include "daemon/process_metrics.h"

#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/num.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"

#include "base/banned.h"

enum {
	PROC_FILE_BYTES = 1 << 20,
	/* Fields of /proc/self/stat, numbered as in proc(5). */
	FIELD_STATE = 3,
	FIELD_START_TICKS = 22,
	FIELD_VIRTUAL_BYTES = 23,
	FIELD_RESIDENT_PAGES = 24
};

/* The kernel's time of the boot follows each step of the clock, which would look like a restart. */
static uint64_t first_boot_s;

static uint64_t timeval_us(struct timeval t)
{
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_usec;
}

static void write_cpu_time(struct metrics_writer *w)
{
	struct rusage usage;

	if (getrusage(RUSAGE_SELF, &usage) < 0)
		return;
	metrics_begin(w, "process_cpu_seconds_total", METRICS_COUNTER, "User and system CPU time.");
	metrics_sample_seconds(w, NULL, 0, timeval_us(usage.ru_utime) + timeval_us(usage.ru_stime));
}

static void write_descriptors(struct metrics_writer *w)
{
	uint64_t count = directory_count_descriptors();
	struct rlimit files;

	if (count > 0)
		metrics_gauge(w, "process_open_fds", "Open file descriptors.", count);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		metrics_gauge(w, "process_max_fds", "Limit of open file descriptors.",
			      files.rlim_cur);
}

/* Parse the word at this index as a number. Return false if it is absent or not a number. */
static bool parse_word(struct span text, size_t index, uint64_t *out)
{
	struct span word;

	for (size_t i = 0; i <= index; i++)
		if (!span_word(&text, &word))
			return false;
	return num_parse(word, 0, UINT64_MAX, out) == 0;
}

/* Return the time of the boot in seconds since the epoch, or 0 if it is unknown. */
static uint64_t read_boot_time(void)
{
	struct buf file = BUF_INIT(PROC_FILE_BYTES);
	uint64_t boot_s = 0;

	if (file_read("/proc/stat", &file, NULL) == 0) {
		struct span rest = buf_span(&file), line;

		while (span_cut(&rest, '\n', &line))
			if (span_starts(line, SPAN_LITERAL("btime ")) &&
			    parse_word(line, 1, &boot_s))
				break;
	}
	buf_release(&file);
	return boot_s;
}

/* fields is the part of /proc/self/stat after the command name, which may contain spaces. */
static void write_stat_fields(struct metrics_writer *w, struct span fields)
{
	uint64_t value;

	if (first_boot_s == 0)
		first_boot_s = read_boot_time();
	if (parse_word(fields, FIELD_RESIDENT_PAGES - FIELD_STATE, &value))
		metrics_gauge(w, "process_resident_memory_bytes", "Resident memory size.",
			      value * (uint64_t)sysconf(_SC_PAGESIZE));
	if (parse_word(fields, FIELD_VIRTUAL_BYTES - FIELD_STATE, &value))
		metrics_gauge(w, "process_virtual_memory_bytes", "Virtual memory size.", value);
	if (first_boot_s > 0 && parse_word(fields, FIELD_START_TICKS - FIELD_STATE, &value))
		metrics_gauge(w, "process_start_time_seconds", "Time at which the process started.",
			      first_boot_s + value / (uint64_t)sysconf(_SC_CLK_TCK));
}

void process_metrics_write(struct metrics_writer *w)
{
	struct buf file = BUF_INIT(PROC_FILE_BYTES);
	const char *name_end = NULL;

	write_cpu_time(w);
	write_descriptors(w);
	if (file_read("/proc/self/stat", &file, NULL) == 0 && file.size > 0)
		name_end = strrchr(file.data, ')');
	if (name_end != NULL)
		write_stat_fields(w, span_str(name_end + 1));
	buf_release(&file);
}
