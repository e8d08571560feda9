/*
 * Writes and reads the small text files that tell other processes why a transaction has not
 * finished yet.
 *
 * A file is overwritten in place, so a concurrent reader may briefly find it empty.
 */
#include "bin/tpc-coord/log/pending_note.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/fd.h"
#include "os/fs/file.h"

#include "base/banned.h"

static void format_path(const struct pending_note *note, char path[static PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/pending/%016" PRIx64 "-%" PRIx64, note->dir,
		     note->coordinator, note->number) >= PATH_MAX)
		path[0] = '\0';
}

void pending_note_write(const struct pending_note *note, struct span text)
{
	char path[PATH_MAX];
	int fd;

	if (text.len > 0 && snprintf(path, sizeof(path), "%s/pending", note->dir) < PATH_MAX)
		(void)mkdir(path, 0700);
	format_path(note, path);
	if (text.len == 0) {
		(void)unlink(path);
		return;
	}
	fd = fd_open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, 0600);
	if (fd >= 0)
		(void)fd_write(fd, text);
	fd_release(fd);
}

void pending_note_read(const struct pending_note *note, struct buf *out)
{
	char path[PATH_MAX];

	format_path(note, path);
	(void)file_read(path, out, NULL);
}
