/*
 * A file whose stamp (size, timestamps and inode) is unchanged has not been written.
 */
#include "integrity/update/survey.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/banned.h"

void survey_listed_files(struct update *u)
{
	size_t files = 0, missing = 0;

	for (size_t i = 0; i < u->lines.count; i++) {
		struct manifest_edit_line *l = &u->lines.items[i];
		struct stamp now;
		struct stat st;
		bool exists;

		if (l->name == NULL)
			continue;
		files++;
		exists = stat(l->name, &st) == 0;
		if (exists && !S_ISDIR(st.st_mode)) {
			now = stamp_of(&st);
			u->copies.found += l->first == i;
			l->state = stamp_equal(&now, &l->stamp) ? LINE_KEPT : LINE_PENDING;
			u->bytes += l->state == LINE_PENDING ? (uint64_t)st.st_size : 0;
		} else if (exists || errno == ENOENT || errno == ENOTDIR) {
			l->state = LINE_MISSING;
			move_detect_add(&u->moves, l->digest, l->first);
			if (l->first == i)
				origins_add(&u->origins, i);
			/* A directory in its place shows that the disk is mounted. */
			missing += !exists;
		} else {
			l->state = LINE_PENDING; /* the read will report the error */
		}
	}
	u->is_lost = files > 0 && missing == files;
}
