/*
 * Marks a member's data directory as untrustworthy, so that paxosd refuses to start with it again.
 *
 * The mark is the file `quarantine` in the data directory. Only the existence of the file matters;
 * its text gives the reason to the operator.
 */
#include "storage/quarantine.h"

#include <errno.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/fs/file.h"

#include "base/banned.h"

int quarantine_mark(const char *dir, const char *why, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("quarantine"));
	int r = file_write(path, span_str(why), err);

	if (r < 0)
		r = err_wrap(err, r, "cannot write %s", path);
	mem_free(path);
	return r;
}

int quarantine_check(const char *dir, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("quarantine"));
	int r = file_exists(path, err);

	if (r > 0)
		r = err_set(err, -EBADMSG,
			    "this member's data cannot be trusted, for the reason in %s; if the "
			    "others have a quorum, use 'paxosctl member replace'",
			    path);
	mem_free(path);
	return r;
}

int quarantine_read(const char *dir, struct buf *reason, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("quarantine"));
	struct buf text = BUF_INIT(QUARANTINE_REASON_BYTES);
	int r = file_exists(path, err);

	if (r > 0) {
		struct span line = SPAN_LITERAL("");

		if (file_read(path, &text, NULL) == 0)
			line = buf_span(&text);
		line.len = span_find(line, '\n');
		buf_add(reason, line.len > 0 ? line : SPAN_LITERAL("unknown reason"));
	}
	buf_release(&text);
	mem_free(path);
	return r;
}
