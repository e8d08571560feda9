/*
 * Lists, reads and removes the PAR2 files in an archive's recovery directory.
 *
 * A recovery set consists of two files, NAME.par2 and NAME.volFIRST+COUNT.par2. The set is listed
 * even if only one of them exists, so that the remains of an interrupted run are found and removed.
 */
#include "bin/ckcheck/recovery/set_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/manifest/par2.h"
#include "collections/compare.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/recovery/member_packet.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

static const char *join(struct recovery *r, struct span name, const char *suffix)
{
	struct buf path = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *copy;

	buf_addf(&path, "%s/%.*s%s", r->directory, (int)name.len, name.data, suffix);
	copy = arena_copy(&r->arena, buf_span(&path));
	buf_release(&path);
	return copy;
}

struct recovery_set *set_files_add(struct recovery *r, struct span name)
{
	r->sets = mem_room(r->sets, r->set_count, &r->set_cap, sizeof(*r->sets));
	r->sets[r->set_count] = (struct recovery_set){ .name = arena_copy(&r->arena, name),
						       .path = join(r, name, ".par2"),
						       .base = "" };
	return &r->sets[r->set_count++];
}

static bool is_set_file(const char *name)
{
	if (strspn(name, "0123456789abcdef") != RECOVERY_NAME_LENGTH)
		return false;
	name += RECOVERY_NAME_LENGTH;
	if (strncmp(name, ".vol", 4) == 0)
		name += 4 + strspn(name + 4, "0123456789+");
	return strcmp(name, ".par2") == 0;
}

/* Add a set for each NAME among the file names NAME.par2 and NAME.vol....par2. */
static void add_files(struct recovery *r, char **names, size_t count)
{
	struct recovery_set *set = NULL;

	if (count > 0)
		qsort(names, count, sizeof(*names), compare_strings);
	for (size_t i = 0; i < count; i++) {
		struct span name = span_of(names[i], RECOVERY_NAME_LENGTH);

		if (set == NULL || !span_equal(name, span_str(set->name)))
			set = set_files_add(r, name);
		if (strcmp(names[i] + name.len, ".par2") != 0)
			set->volume_path = join(r, name, names[i] + name.len);
	}
}

int set_files_list(struct recovery *r)
{
	struct directory dir = subtree_list(&subtree_own, r->directory);
	struct arena arena = ARENA_INIT;
	size_t count = 0, cap = 0;
	char **names = NULL;

	while (directory_next(&dir)) {
		if (!is_set_file(dir.name))
			continue;
		names = mem_room(names, count, &cap, sizeof(*names));
		names[count++] = arena_copy(&arena, span_str(dir.name));
	}
	add_files(r, names, count);
	mem_free(names);
	arena_release(&arena);
	return directory_close(&dir);
}

/*
 * Read and verify the member packet at the start of fd, and append its body to `body`. Return 0,
 * -EBADMSG if the packet is missing or damaged, or another negative errno.
 */
static int read_packet(int fd, struct buf *body)
{
	char bytes[PAR2_HEADER_BYTES];
	struct par2_header header;
	int64_t n = fd_read_at(fd, bytes, sizeof(bytes), 0);
	size_t hashed_size, body_size;
	struct md5 hash;
	char *room;

	if (n != sizeof(bytes) || !par2_header_read(bytes, &header) ||
	    header.type != PAR2_MEMBERS || header.size > LIMIT_MEMBER_PACKET_BYTES)
		return n < 0 ? (int)n : -EBADMSG;
	/* The MD5 covers the end of the header as well as the body. */
	hashed_size = (size_t)header.size - PAR2_HASHED_FROM;
	room = buf_room(body, hashed_size);
	if (room == NULL)
		return -EBADMSG;
	n = fd_read_at(fd, room, hashed_size, PAR2_HASHED_FROM);
	if (n != (int64_t)hashed_size)
		return n < 0 ? (int)n : -EBADMSG;
	hash = md5(span_of(room, hashed_size));
	if (memcmp(&hash, &header.hash, sizeof(hash)) != 0)
		return -EBADMSG;
	/* Keep only the body. */
	body_size = (size_t)header.size - PAR2_HEADER_BYTES;
	memmove(room, room + PAR2_HEADER_BYTES - PAR2_HASHED_FROM, body_size);
	buf_commit(body, body_size);
	return 0;
}

int set_files_read_members(const char *path, struct buf *body, uint64_t *size_out)
{
	struct stat st;
	const int fd = subtree_open_regular(&subtree_own, path, &st);
	int r;

	*size_out = fd < 0 ? 0 : (uint64_t)st.st_size;
	buf_reset(body);
	if (fd < 0)
		return fd == SUBTREE_NOT_REGULAR ? -EBADMSG : fd;
	r = read_packet(fd, body);
	fd_release(fd);
	return r;
}

static enum exit_code remove_file(const char *path)
{
	struct err err;
	int error = path == NULL ? 0 : subtree_remove(&subtree_own, path);

	if (error == 0 || error == -ENOENT)
		return EXIT_YES;
	(void)err_set_errno(&err, error);
	log_error_cause(&err, "cannot remove %s", path);
	return exit_not_written(error);
}

enum exit_code set_files_remove(struct recovery_set *set)
{
	enum exit_code code = remove_file(set->path);

	if (code == EXIT_YES)
		code = remove_file(set->volume_path);
	set->is_removed = code == EXIT_YES;
	return code;
}

int set_files_read(const char *path, struct buf *contents)
{
	int fd = subtree_open_regular(&subtree_own, path, NULL);
	int r = fd < 0 ? fd : file_read_fd(fd, contents, NULL);

	fd_release(fd);
	return r;
}

enum exit_code set_files_refresh(const char *directory, const char *name, struct span contents)
{
	char *path = path_join(span_str(directory), span_str(name));
	struct buf old = BUF_INIT(contents.len + 1);
	struct err err;
	int r = 0;

	if (set_files_read(path, &old) < 0 || !span_equal(buf_span(&old), contents))
		r = file_write(path, contents, &err);
	if (r < 0)
		log_error_cause(&err, "cannot write %s", path);
	buf_release(&old);
	mem_free(path);
	return r < 0 ? exit_not_written(r) : EXIT_YES;
}

void set_files_remove_temporary(const char *directory)
{
	struct directory dir = subtree_list(&subtree_own, directory);

	while (directory_next(&dir)) {
		struct span name = span_str(dir.name);

		if (span_starts(name, SPAN_LITERAL(".holdfast-")) &&
		    span_ends(name, SPAN_LITERAL(".tmp")))
			(void)unlinkat(dir.fd, dir.name, 0); /* it only wastes space */
	}
	(void)directory_close(&dir); /* the next run tries again */
}
