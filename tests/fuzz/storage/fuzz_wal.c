/*
 * Fuzzes recovery of the write-ahead log. The input is up to three segment files, each preceded by
 * a 2-byte size. The log must always open. Then either it reports data loss, and does so again when
 * reopened, or a newly appended record is replayed last.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "os/fd.h"
#include "storage/wal.h"

#include "fuzz/fuzz.h"

enum {
	FILES_MAX = 3,
	SEGMENT_BYTES = 4096,
	PATH_BYTES = 128
};

static void path_of(char *path, const char *dir, unsigned number)
{
	(void)snprintf(path, PATH_BYTES, "%s/%016x.wal", dir, number);
}

static void see(void *arg, const struct wal_record *record)
{
	struct wal_record *last = arg;

	fuzz_require(record->type >= WAL_STATE && record->type <= WAL_BASE);
	*last = *record;
}

static struct wal *open_log(const char *dir, struct wal_record *last, struct wal_report *report)
{
	struct wal_config config = {
		.dir = dir, .segment_bytes = SEGMENT_BYTES, .replay = see, .arg = last
	};
	struct wal *w;

	fuzz_require(wal_open(&w, &config, report, NULL) == 0);
	return w;
}

static void go_on(const char *dir)
{
	struct wal_record last = { 0 }, added = { .type = WAL_ENTRY, .index = 7, .epoch = 3 };
	struct wal_report report;
	struct wal *w = open_log(dir, &last, &report);
	struct wal_sync sync;

	if (report.is_forgetful) {
		wal_close(w);
		w = open_log(dir, &last, &report);
		fuzz_require(report.is_forgetful);
		wal_close(w);
		return;
	}
	added.body = SPAN_LITERAL("added");
	fuzz_require(wal_append(w, &added, 1) == 0);
	while (wal_sync_start(w, &sync)) {
		wal_sync_run(&sync);
		fuzz_require(wal_sync_end(w, &sync) == 0);
	}
	wal_close(w);
	w = open_log(dir, &last, &report);
	fuzz_require(last.index == 7 && last.epoch == 3 && !last.is_lost);
	wal_close(w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char dir[] = "/dev/shm/holdfast-fuzz-XXXXXX", path[PATH_BYTES];

	if (mkdtemp(dir) == NULL)
		return 0;
	for (unsigned n = 1; n <= FILES_MAX && size >= 2; n++) {
		size_t wanted = (size_t)data[0] << 8 | data[1];
		int fd;

		data += 2;
		size -= 2;
		wanted = wanted < size ? wanted : size;
		path_of(path, dir, n);
		fd = fd_open(path, O_WRONLY | O_CREAT, 0600);
		fuzz_require(fd >= 0 && fd_write(fd, span_of(data, wanted)) == 0);
		fd_release(fd);
		data += wanted;
		size -= wanted;
	}
	go_on(dir);
	for (unsigned n = 1; n <= FILES_MAX + 2; n++) {
		path_of(path, dir, n);
		(void)unlink(path);
	}
	fuzz_require(rmdir(dir) == 0);
	return 0;
}
