/*
 * Helpers that repairs from PAR2 sets and from RAID parity sets share. They find the directory to
 * which a set's file names are relative, test whether a file may have been edited, and print the
 * result for each file.
 *
 * Neither kind of set records the mtimes of its files, so an edit is recognized by comparing the
 * file's timestamps with the mtime of the set itself.
 */
#include "bin/ckcheck/repair/repair_rules.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "cli/row.h"
#include "os/log.h"

#include "base/banned.h"

char *repair_base_directory(const char *directory, const char *path)
{
	return directory == NULL ? path_dir(path) : mem_copy(directory, strlen(directory));
}

bool repair_is_later(struct timespec a, struct timespec b)
{
	return a.tv_sec != b.tv_sec ? a.tv_sec > b.tv_sec : a.tv_nsec > b.tv_nsec;
}

bool repair_is_newer(const struct stat *file, struct timespec set_time)
{
	if (repair_is_later(set_time, file->st_mtim))
		return false;
	/*
	 * A write in the same clock tick as the set's may have come after it. A later ctime shows
	 * that the equal mtime was assigned, for example by an earlier repair.
	 */
	return repair_is_later(file->st_mtim, set_time) ||
	       !repair_is_later(file->st_ctim, file->st_mtim);
}

bool repair_may_be_edited(const struct stat *file, struct timespec set_time)
{
	return !repair_is_later(set_time, file->st_ctim);
}

void repair_log_newer(const char *set, size_t count)
{
	if (count == 0)
		return;
	log_error("%s: %zu %s newer than the set and may have been edited", set, count,
		  count == 1 ? "file is" : "files are");
	log_hint("to keep the edits, repair the other files and write a new set; to discard them, "
		 "run: ckcheck repair --overwrite-newer %s FILE...",
		 HINT_PATH(set));
}

void repair_write_verdict(const struct repair_config *config, struct out *out, const char *verdict,
			  const char *path)
{
	struct row row;

	if (config->is_quiet && strcmp(verdict, "OK") == 0)
		return;
	row_open(&row, out, config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "verdict", span_str(verdict));
	row_text(&row, "path", span_str(path));
	row_close(&row);
}
