/*
 * Reads the source files that a transaction copies into directories, and detects a file that
 * changes between two reads.
 *
 * Only a hash of each file is kept. Keeping the files open or copying them would not work: a
 * transaction may have more source files than there are descriptors, and files that are too large
 * for memory or for the temporary directory.
 */
#include "bin/tpc-coord/participant/file/file_sources.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/arena.h"
#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "collections/tree.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "os/fs/safe_path.h"

#include "base/banned.h"

enum {
	BLOCK_BYTES = 1 << 20
};

struct file_sources {
	atomic_uint references;
	pthread_mutex_t lock;
	struct tree hashes; /* maps a path to a uint64_t in the arena */
	struct arena arena;
};

struct file_sources *file_sources_new(void)
{
	struct file_sources *s = mem_alloc(sizeof(*s));

	*s = (struct file_sources){ .references = 1, .hashes = TREE_INIT, .arena = ARENA_INIT };
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

struct file_sources *file_sources_share(struct file_sources *s)
{
	if (s != NULL)
		atomic_fetch_add(&s->references, 1);
	return s;
}

void file_sources_free(struct file_sources *s)
{
	if (s == NULL || atomic_fetch_sub(&s->references, 1) > 1)
		return;
	pthread_mutex_destroy(&s->lock);
	tree_release(&s->hashes);
	arena_release(&s->arena);
	mem_free(s);
}

static int report_change(struct err *err)
{
	return err_set(err, -ESTALE, "the file changed while the transaction was reading it");
}

int file_sources_check(struct file_sources *s, const char *path, uint64_t hash, struct err *err)
{
	struct tree_node *node;
	uint64_t *first;

	pthread_mutex_lock(&s->lock);
	node = tree_add(&s->hashes, span_str(path));
	first = node->value;
	if (first == NULL) {
		node->value = first = arena_alloc(&s->arena, 1, sizeof(*first));
		*first = hash;
	}
	pthread_mutex_unlock(&s->lock);
	return *first == hash ? 0 : report_change(err);
}

/* Read fd to its end, pass each block to source->on_block, and store the hash of the contents. */
static int read_blocks(int fd, struct file_source *source)
{
	char *block = mem_alloc(BLOCK_BYTES);
	struct xxh *x = xxh_new(XXH_3);
	int64_t n = 0;
	int r = 0;

	while (r == 0 && (n = fd_read(fd, block, BLOCK_BYTES)) > 0) {
		xxh_add(x, span_of(block, (size_t)n));
		if (source->on_block != NULL)
			r = source->on_block(source->arg, span_of(block, (size_t)n));
	}
	source->hash = xxh_value(x);
	xxh_free(x);
	mem_free(block);
	return n < 0 ? (int)n : r;
}

/*
 * Read a source file, and store its status in source->st. Fail if it is not a regular file, or if
 * it is modified while it is being read.
 */
static int read_regular_file(int fd, struct file_source *source, struct err *err)
{
	struct stat *st = &source->st, after;
	int r = fd_stat(fd, st);

	if (r == 0 && !S_ISREG(st->st_mode))
		return err_set_hinted(err, -EINVAL, "not a regular file",
				      "write the contents to a file first");
	if (r == 0)
		r = read_blocks(fd, source);
	if (r == 0)
		r = fd_stat(fd, &after);
	if (r != 0)
		return err_set_errno(err, r);
	if (after.st_size != st->st_size || after.st_mtim.tv_sec != st->st_mtim.tv_sec ||
	    after.st_mtim.tv_nsec != st->st_mtim.tv_nsec)
		return report_change(err);
	/* If the file has an ACL, reduce the mode to one that is safe without that ACL. */
	st->st_mode = permissions_plain_mode(fd, st->st_mode & 0777);
	return 0;
}

int file_sources_read(struct file_sources *s, struct file_source *source, struct err *err)
{
	int fd = safe_path_open(source->path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, err);
	int r = fd < 0 ? fd : read_regular_file(fd, source, err);

	fd_release(fd);
	if (r == 0)
		r = file_sources_check(s, source->path, source->hash, err);
	return r < 0 ? err_wrap(err, r, "cannot copy %s", source->path) : 0;
}
