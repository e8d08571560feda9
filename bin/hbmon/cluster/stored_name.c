/*
 * Reads and writes the file with a monitor's name. It contains the name and a newline.
 */
#include "bin/hbmon/cluster/stored_name.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

static char *path_in(const char *directory)
{
	return path_join(span_str(directory), SPAN_LITERAL("name"));
}

/* Read the name into out. Return 0, -EBADMSG if the file is corrupt, or an error of file_read. */
static int read_name(const char *directory, char out[static HEARTBEAT_NAME_BYTES + 1],
		     struct err *err)
{
	struct buf text = BUF_INIT(HEARTBEAT_NAME_BYTES + 1);
	char *path = path_in(directory);
	int r = file_read(path, &text, err);
	struct span name = buf_span(&text);

	name.len = span_find(name, '\n');
	if (r == 0 && (name.len + 1 != text.size || !heartbeat_name_is_valid(name)))
		r = err_set(err, -EBADMSG, "the file is corrupt");
	if (r == 0) {
		memcpy(out, name.data, name.len);
		out[name.len] = '\0';
	}
	buf_release(&text);
	mem_free(path);
	return r;
}

int stored_name_choose(const char *given, const char *directory,
		       char out[static HEARTBEAT_NAME_BYTES + 1], struct err *err)
{
	if (given == NULL && directory != NULL && read_name(directory, out, NULL) == 0)
		return 0;
	return key_files_find_name(given, out, err);
}

static int write_name(const char *path, const char *name, struct err *err)
{
	struct file_replace f = FILE_REPLACE_INIT;
	struct buf line = BUF_INIT(HEARTBEAT_NAME_BYTES + 1);
	int r = file_replace_open_private(&f, path, err);

	buf_addf(&line, "%s\n", name);
	if (r == 0) {
		r = fd_write(f.fd, buf_span(&line));
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&f, err);
	}
	file_replace_release(&f);
	buf_release(&line);
	return r;
}

void stored_name_save(const char *directory, const char *name)
{
	char stored[HEARTBEAT_NAME_BYTES + 1], *path = path_in(directory);
	struct err err;
	int r = read_name(directory, stored, &err);
	bool is_current = r == 0 && strcmp(stored, name) == 0;

	if (r < 0 && !file_is_absent(r))
		log_warning_cause(&err, "running as %s: cannot read the name in %s", name, path);
	if (!is_current && write_name(path, name, &err) < 0)
		log_warning_cause(&err, "cannot store the monitor's name in %s", path);
	mem_free(path);
}
