/*
 * Keeps the standard output of each done item in a file of its own, for --output-dir.
 *
 * A file gets its name only when it is complete. The name is the item, with %XX for each '/', '%',
 * '#' and control character, and for a leading '.' or '-'. A name that would be too long is cut
 * like a key. Distinct items thus have distinct names, none of which leads out of the directory.
 *
 * No file is replaced, except one that an earlier attempt has named before a crash. Such a file is
 * recognized by its *marker*: an empty, hidden file with the same modification time, which stays
 * until the item is done. A file that the command has written, moved there or changed has none.
 */
#ifndef ONCE_BATCH_OUTPUT_DIR_H
#define ONCE_BATCH_OUTPUT_DIR_H

#include "base/arena.h"
#include "os/fs/file.h"

/* The start of the hint for a file that is in the way. */
#define OUTPUT_DIR_HINT "if the command writes its own files, omit --output-dir; otherwise, "

struct output_dir {
	const char *path;
	int fd;
	bool skips_sync; /* --no-sync */
};

/*
 * Open the directory at dir->path, and create it if its parent exists. Return 0, or a negative
 * errno if that fails or no file can be written there. Release dir->fd in either case.
 */
[[nodiscard]] int output_dir_open(struct output_dir *dir);

/* Return the path of an item's file. */
const char *output_dir_path(const struct output_dir *dir, const char *item, struct arena *arena);

/* Return 1 if the item has its file, 0 if it does not, or a negative errno. */
[[nodiscard]] int output_dir_has(const struct output_dir *dir, const char *item);

/*
 * Create the item's new file. Write to file->fd, and name it with output_dir_name. Return 0 or
 * a negative errno, and call file_replace_release in either case.
 */
[[nodiscard]] int output_dir_create(const struct output_dir *dir, const char *item,
				    struct file_replace *file);

/*
 * Sync the file, and give it its name, with a marker unless its item is done. That name need not be
 * durable, because a missing file is noticed, unlike an empty one. Return 0, -EEXIST if another
 * file is in the way, or another negative errno.
 */
[[nodiscard]] int output_dir_name(const struct output_dir *dir, struct file_replace *file,
				  bool is_done);

/* Return whether the item's file has its marker, and so may be replaced. */
bool output_dir_is_marked(const struct output_dir *dir, const char *item);

/* Remove any marker of an item that is done. */
void output_dir_unmark(const struct output_dir *dir, const char *item);

#endif
