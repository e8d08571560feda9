/*
 * Walks a directory for `ckcheck diff`, and hashes its files on a thread pool.
 *
 * The hash is cryptographic, so that two different files cannot be crafted to compare equal. The
 * algorithm is chosen by file size, for speed. That is safe because the digests are never printed,
 * and because two files that get different algorithms differ in size anyway.
 */
#include "bin/ckcheck/compare/tree_digests.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/log.h"
#include "bin/ckcheck/scan/hash_pool.h"

#include "base/banned.h"

/* The entries name one algorithm, so that all of them are comparable. */
static const enum digest_id algorithm = DIGEST_SHA256;

struct tree_reader {
	struct subtree tree;
	struct hash_pool *pool;
	size_t root_len; /* of the directory's path, without trailing slashes */
	tree_digests_fn *fn;
	void *context;
	bool has_failed;
};

/* Pass a hashed file to the callback. The entry of an unreadable file has no digest. */
static void deliver_file(void *context, void *arg)
{
	struct tree_reader *t = context;
	const struct hash_job *job = arg;
	struct manifest_entry entry = { .name = span_str(job->path + t->root_len + 1),
					.algs = 1u << algorithm };

	if (job->verdict == HASH_DONE) {
		entry.digest_size = digest_alg(algorithm)->size;
		/* job->algs has one bit: the algorithm that was chosen for the file's size. */
		memcpy(entry.digest, job->digests[__builtin_ctz(job->algs)], entry.digest_size);
	} else {
		log_error_cause(&job->err, "%s", job->path);
		t->has_failed = true;
	}
	t->fn(t->context, &entry);
}

static bool submit_file(void *context, const char *path, const struct stat *st)
{
	struct tree_reader *t = context;
	struct hash_job *job = hash_pool_job(t->pool, span_str(path));

	(void)st;
	job->source = HASH_CONFINED;
	job->tree = &t->tree;
	job->chooses_digest = true;
	hash_pool_submit(t->pool);
	return true;
}

/* Pass a symbolic link and its target to the callback. An unreadable link has no target. */
static bool deliver_link(void *context, const char *path, const struct stat *st)
{
	struct tree_reader *t = context;
	struct manifest_entry entry = { .name = span_str(path + t->root_len + 1) };
	struct subtree_symlink link;
	const int r = subtree_read_symlink(&t->tree, path, &link);

	(void)st;
	hash_pool_drain(t->pool); /* keep the entries in order */
	if (r < 0)
		subtree_log_error(path, r);
	else
		entry.target = span_str(link.target);
	t->has_failed |= r < 0;
	t->fn(t->context, &entry);
	return true;
}

bool tree_digests_read(const char *directory, struct walk_limits limits, struct out *out,
		       tree_digests_fn *fn, void *context)
{
	char *root = mem_copy(directory, strlen(directory));
	struct tree_reader t = { .root_len = strlen(root), .fn = fn, .context = context };
	const struct walk_sizes sizes = { .tree = &t.tree,
					  .paths = { .items = &root, .count = 1 },
					  .limits = &limits };
	const struct hash_pool_config hashing = { .job_size = sizeof(struct hash_job),
						  .done = deliver_file,
						  .out = out,
						  .context = &t,
						  .reading = HASH_EVICT_FIRST,
						  .count = walk_count,
						  .count_context = &sizes };
	struct walk_config walking = { .tree = &t.tree,
				       .fn = submit_file,
				       .link_fn = deliver_link,
				       .context = &t,
				       .limits = &limits,
				       .is_exhaustive = true,
				       .needs_names_only = true };

	limits.is_relative = true; /* so that a pattern means the same in both directories */
	while (t.root_len > 0 && root[t.root_len - 1] == '/')
		t.root_len--;
	subtree_init(&t.tree, SUBTREE_NO_LINKS);
	(void)subtree_add(&t.tree, root, &subtree_anywhere); /* walk reports the error */
	t.pool = hash_pool_open(&hashing);
	walk(root, &walking);
	hash_pool_close(t.pool);
	subtree_release(&t.tree);
	mem_free(root);
	return !t.has_failed && walking.failures == 0;
}

bool tree_digests_lacks(const char *directory, const char *name)
{
	char *path = path_join(span_str(directory), span_str(name));
	struct stat st;
	const int r = subtree_lstat(&subtree_anywhere, path, &st);

	mem_free(path);
	if (r < 0)
		return subtree_is_missing(&subtree_anywhere, r);
	return !S_ISREG(st.st_mode) && !S_ISLNK(st.st_mode);
}
