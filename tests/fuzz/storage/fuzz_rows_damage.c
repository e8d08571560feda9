/*
 * Fuzzes damage to a row database. The first byte of the input says whether a connection stays
 * open, which preserves the WAL index. Each following group of 4 bytes selects a file, an offset
 * (2 bytes) and the bits to flip there. A read must then fail or return the latest rows.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/rows.h"

#include "fuzz/fuzz.h"

enum {
	PATH_BYTES = 64,
	EDIT_BYTES = 4,
	FILES = 4,
	EDITED_FILES = 2, /* the WAL index and the marker are trusted */
	ROW_COUNT = 40,
	VALUE_BYTES = 100,
	COMMITS = 30 /* enough for one checkpoint */
};

static const char *const endings[FILES] = { "", "-wal", "-shm", "-made" };

/* Write the rows, and store the byte that fills each value in expected. */
static void write_rows(struct rows *rows, char expected[ROW_COUNT])
{
	for (int i = 0; i < COMMITS; i++) {
		fuzz_require(rows_begin(rows, ROWS_WRITE_NO_SYNC, NULL) == 0);
		for (int row = i % 10; row < ROW_COUNT; row += 10) {
			char key = (char)row, value[VALUE_BYTES];

			expected[row] = (char)i;
			memset(value, i, sizeof(value));
			fuzz_require(rows_set(rows, span_of(&key, 1), span_of(value, sizeof(value)),
					      NULL) == 0);
		}
		fuzz_require(rows_commit(rows, NULL) == 0);
	}
}

static void check_rows(const struct rows_config *config, const char expected[ROW_COUNT])
{
	struct rows_entry entry;
	struct rows *rows;
	int count = 0, r;

	if (rows_open(&rows, config, NULL) < 0)
		return;
	r = rows_begin(rows, ROWS_READ, NULL);
	if (r == 0)
		r = rows_seek(rows, SPAN_LITERAL("\0"), ROWS_FORWARD, &entry, NULL);
	for (; r > 0; r = rows_next(rows, &entry, NULL), count++) {
		fuzz_require(count < ROW_COUNT && entry.key.len == 1 && entry.key.data[0] == count);
		fuzz_require(entry.value.len == VALUE_BYTES);
		for (size_t i = 0; i < VALUE_BYTES; i++)
			fuzz_require(entry.value.data[i] == expected[count]);
	}
	fuzz_require(r < 0 || count == ROW_COUNT);
	rows_free(rows);
}

static void flip(int fd, const uint8_t edit[EDIT_BYTES])
{
	struct stat info;
	uint8_t byte;
	off_t at;

	fuzz_require(fstat(fd, &info) == 0 && info.st_size > 0);
	at = (edit[1] << 8 | edit[2]) % info.st_size;
	fuzz_require(pread(fd, &byte, 1, at) == 1);
	byte ^= edit[3];
	fuzz_require(pwrite(fd, &byte, 1, at) == 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char dir[] = "/dev/shm/holdfast-fuzz-XXXXXX", paths[FILES][PATH_BYTES], expected[ROW_COUNT];
	struct rows_config config = { .path = paths[0] };
	int fds[FILES];
	struct rows *rows;

	if (size == 0 || mkdtemp(dir) == NULL)
		return 0;
	for (size_t i = 0; i < FILES; i++)
		(void)snprintf(paths[i], PATH_BYTES, "%s/db%s", dir, endings[i]);
	fuzz_require(rows_open(&rows, &config, NULL) == 0);
	write_rows(rows, expected);
	if (data[0] % 2 == 0) {
		rows_free(rows);
		rows = NULL;
	}
	for (size_t i = 0; i < FILES; i++)
		fds[i] = open(paths[i], O_RDWR);
	for (size_t at = 1; at + EDIT_BYTES <= size; at += EDIT_BYTES)
		flip(fds[data[at] % EDITED_FILES], data + at);
	check_rows(&config, expected);
	rows_free(rows);
	for (size_t i = 0; i < FILES; i++) {
		close(fds[i]);
		(void)unlink(paths[i]);
	}
	fuzz_require(rmdir(dir) == 0);
	return 0;
}
