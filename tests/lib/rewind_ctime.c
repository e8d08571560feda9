/*
 * Makes a change to a file look like corruption on the disk, which leaves the ctime alone. No
 * process can set a ctime, so this moves the one that the state files record instead.
 *
 * usage: rewind_ctime FILE OLD-CTIME STATE...
 *
 * A record is changed only if it is that of FILE and has OLD-CTIME, in nanoseconds. Files that
 * are not state files are skipped.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bin/ckcheck/state/state_file.h"
#include "os/out.h"

struct rewinding {
	struct stamp now;
	uint64_t old_ns;
	struct out out;
};

/* After a scrub, the record of a replaced file still has the former inode. */
static bool is_of_file(const struct state_record *record, const struct stamp *now)
{
	return record->stamp.inode == now->inode ||
	       (record->is_replaced != 0 && record->stamp.mtime_ns == now->mtime_ns &&
		record->stamp.size == now->size);
}

static void copy_record(void *context, const struct state_record *record)
{
	struct rewinding *r = context;
	struct state_record copy = *record;

	if (is_of_file(record, &r->now) && copy.stamp.ctime_ns == r->old_ns)
		copy.stamp.ctime_ns = r->now.ctime_ns;
	state_file_write_record(&r->out, &copy);
}

static void skip_record(void *context, const struct state_record *record)
{
	(void)context;
	(void)record;
}

int main(int argc, char **argv)
{
	struct rewinding r;
	struct stat st;

	if (argc < 3 || stat(argv[1], &st) < 0)
		return 2;
	r.now = stamp_of(&st);
	r.old_ns = strtoull(argv[2], NULL, 10);
	for (int i = 3; i < argc; i++) {
		const int fd = open(argv[i], O_RDWR | O_CLOEXEC);
		struct state_header header;

		if (fd < 0)
			continue;
		if (state_file_read_header(fd, &header) == 0 &&
		    state_file_read_records(fd, skip_record, NULL) == header.record_count) {
			(void)lseek(fd, STATE_HEADER_BYTES, SEEK_SET);
			out_open(&r.out, fd);
			(void)state_file_read_records(fd, copy_record, &r);
			if (out_finish(&r.out) < 0)
				return 1;
		}
		(void)close(fd);
	}
	return 0;
}
