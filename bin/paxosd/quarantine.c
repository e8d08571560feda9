/*
 * The mark is the file DIR/differs. Only its existence matters; its text is for the operator.
 */
#include "quarantine.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/file.h"

#include "base/banned.h"

static const char text[] = "The store of this member differed from that of the others.\n";

int quarantine_mark(const char *dir, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("differs"));
	int r = file_write(path, span_str(text), err);

	if (r < 0)
		r = err_wrap(err, r, "cannot write %s", path);
	mem_free(path);
	return r;
}

int quarantine_check(const char *dir, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL("differs"));
	int r = 0;

	if (access(path, F_OK) == 0)
		r = err_set(err, -EBADMSG,
			    "the store in %s differed from that of the other members; delete "
			    "the directory and replace this member with 'paxosctl member "
			    "replace'",
			    dir);
	mem_free(path);
	return r;
}
