/*
 * Creates the data directories of a new cluster from a backup or from a stopped member's data.
 *
 * The directories are built under a temporary name and renamed once all are complete and on disk.
 */
#include "bin/paxosctl/offline/new_cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/bolt/bolt_read.h"
#include "core/kv/clock_revision.h"
#include "core/kv/snapshot/bump_revision.h"
#include "core/kv/snapshot/snapshot.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/random.h"
#include "process/child_run.h"
#include "replica/seed.h"
#include "storage/data_directory.h"
#include "storage/quarantine.h"
#include "bin/paxosctl/cluster/member_list.h"
#include "bin/paxosctl/offline/etcd_file.h"
#include "bin/paxosctl/offline/loss_record.h"
#include "bin/paxosctl/offline/salvage.h"
#include "bin/paxosctl/offline/sequence.h"

#include "base/banned.h"

enum {
	READ_BYTES = 1 << 20,
	BUMP = 1000000000 /* exceeds the changes between a snapshot and the cluster's loss */
};

/*
 * Feed a snapshot file of paxosd to restore. A snapshot of etcd, which is a Bolt database, gets
 * here only if it is not a regular file, as with a pipe, and is refused.
 */
static int read_file(const char *path, struct kv_restore *restore, struct err *err)
{
	int fd = fd_open(path, O_RDONLY, 0);
	char *bytes;
	int64_t size;
	int r = 0;

	if (fd < 0)
		return err_set_errno(err, fd);
	bytes = mem_alloc(READ_BYTES);
	for (bool is_first = true; r == 0 && (size = fd_read_full(fd, bytes, READ_BYTES)) != 0;
	     is_first = false) {
		if (size < 0)
			r = err_set_errno(err, (int)size);
		else if (is_first && bolt_has_signature(span_of(bytes, (size_t)size)))
			r = err_set(err, -EINVAL, "an etcd snapshot must be a regular file");
		else
			r = kv_restore_add(restore, span_of(bytes, (size_t)size), err);
	}
	mem_free(bytes);
	fd_release(fd);
	return r;
}

/*
 * Raise the revision above any that the source's cluster may have issued. The same snapshot may be
 * restored again if the restored cluster is lost too, and revisions must still not repeat. The
 * revision therefore follows the wall clock, which advances faster than a cluster can make changes.
 */
static void raise_revision(struct kv *kv)
{
	uint64_t clock_revision = kv_clock_revision(clock_wall_ms());
	struct kv_status status;

	kv_bump_revision(kv, BUMP, clock_revision);
	kv_status(kv, &status);
	if (status.revision > clock_revision)
		log_warning_hint(
			"restore: the revision is ahead of the clock, so restoring an older "
			"snapshot later can repeat fencing tokens",
			"check this host's clock, and take a new snapshot once the cluster runs");
}

/* Load a member's data. A quarantined directory is accepted, because it may be the only copy. */
static int read_directory(const char *dir, struct kv_restore *restore, char *protocol_out,
			  struct err *err)
{
	struct buf reason = BUF_INIT(QUARANTINE_REASON_BYTES);
	int r = quarantine_read(dir, &reason, err);

	if (r > 0) /* the directory has a quarantine mark */
		log_warning_hint(
			ERR_TEXT("restore: %s is quarantined, so its data may be wrong: %s", dir,
				 reason.data),
			"if possible, restore from another member or from a snapshot instead");
	buf_release(&reason);
	return r < 0 ? r : salvage(dir, restore, protocol_out, err);
}

/* Load a snapshot or a data directory of paxosd. */
static int read_store(const char *path, struct kv **out, char *protocol_out, struct err *err)
{
	struct kv_restore *restore = kv_restore_open(&(struct kv_restore_config){ 0 });
	struct stat st;
	int r = stat(path, &st) == 0 && S_ISDIR(st.st_mode)
			? read_directory(path, restore, protocol_out, err)
			: read_file(path, restore, err);

	if (r == 0)
		r = kv_restore_end(restore, out, err);
	kv_restore_free(restore);
	return r;
}

/* Load the store, raise its revision, and give it a new key for signing tokens. */
static int read_source(const char *path, bool may_lack_hash, struct kv **out, char *protocol_out,
		       struct err *err)
{
	int r = etcd_file_is_at(path) ? etcd_file_load(path, may_lack_hash, out, err)
				      : read_store(path, out, protocol_out, err);
	uint8_t secret[32];

	if (r < 0)
		return err_wrap(err, r, "%s", path);
	raise_revision(*out);
	random_fill(secret, sizeof(secret));
	kv_auth_set_secret(*out, span_of(secret, sizeof(secret)));
	return 0;
}

static int check_addresses(const struct cluster_members *members, struct err *err)
{
	const struct cluster_member *all = members->all;

	for (uint32_t i = 0; i < members->count; i++)
		for (uint32_t k = 0; k < i; k++)
			if (member_is_same_address(all[k].peer_urls, all[i].peer_urls))
				return err_set(err, -EINVAL,
					       "--cluster: %s and %s have the same address",
					       all[k].name, all[i].name);
	return 0;
}

/* Fill members from --cluster or, without that option, with a single voter that has no address. */
static int read_members(const struct new_cluster *c, struct cluster_members *members,
			struct err *err)
{
	static const char name[] = "default"; /* paxosd's default member name */
	struct cluster_member alone = { .id = cluster_member_id(span_str(name)),
					.role = CORE_VOTER };
	int r;

	*members = (struct cluster_members){ .count = 0 };
	if (c->cluster == NULL) {
		memcpy(alone.name, name, sizeof(name));
		(void)cluster_members_put(members, &alone); /* an empty list has room */
		return 0;
	}
	r = cluster_members_parse(members, span_str(c->cluster), err);
	if (r < 0)
		return err_wrap(err, r, "--cluster");
	for (uint32_t i = 0; i < members->count && r == 0; i++)
		if (strchr(members->all[i].name, '/') != NULL || members->all[i].name[0] == '.')
			r = err_set(err, -EINVAL,
				    "--cluster: %s cannot be used as a directory name",
				    members->all[i].name);
	return r < 0 ? r : check_addresses(members, err);
}

/* Return a member's directory, which the caller frees: top/NAME with --cluster, or else top. */
static char *directory_of(const struct seed *seed, const struct cluster_member *m, const char *top)
{
	return seed->has_addresses ? path_join(span_str(top), span_str(m->name))
				   : mem_copy(top, strlen(top));
}

/*
 * Write the data directory of each member under top, and sync top. Return -ECANCELED if a
 * termination signal is pending after any of them.
 */
static int write_directories(const struct seed *seed, const char *top, struct err *err)
{
	int r = 0;

	for (uint32_t i = 0; i < seed->members->count && r == 0; i++) {
		char *dir = directory_of(seed, &seed->members->all[i], top);

		r = seed_write(seed, seed->members->all[i].id, dir, err);
		mem_free(dir);
		if (r == 0 && cancel_signal() != 0)
			r = err_set_errno(err, -ECANCELED);
	}
	if (r == 0) {
		r = file_sync_path(top);
		if (r < 0)
			(void)err_set_errno(err, r);
	}
	return r;
}

/* Write all directories under a temporary name, then rename it to dir. */
static int write_all(const struct seed *seed, const char *dir, struct err *err)
{
	static const char suffix[] = ".part.XXXXXX";
	struct buf temporary = BUF_INIT(strlen(dir) + sizeof(suffix));
	int r;

	buf_addf(&temporary, "%s%s", dir, suffix);
	r = buf_error(&temporary);
	if (r == 0 && mkdtemp(temporary.data) == NULL)
		r = -errno;
	if (r < 0) {
		err_set_errno(err, r);
	} else {
		r = write_directories(seed, temporary.data, err);
		if (r == 0) {
			r = rename(temporary.data, dir) < 0 ? -errno : file_sync_parent(dir);
			if (r < 0)
				err_set_errno(err, r);
		}
		if (r < 0) /* if the removal fails, the leftovers are recognizable by their name */
			(void)directory_remove(AT_FDCWD, temporary.data);
	}
	if (r < 0)
		(void)err_wrap(err, r, "cannot create %s", dir);
	buf_release(&temporary);
	return r;
}

/* Call write_all. A termination signal takes effect only when no temporary directory is left. */
static int write_all_or_nothing(const struct seed *seed, const char *dir, struct err *err)
{
	sigset_t termination = child_termination_signals(), before;
	int r;

	(void)sigprocmask(SIG_BLOCK, &termination, &before); /* cannot fail with a valid set */
	r = write_all(seed, dir, err);
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	return r;
}

/* Warn about lost changes, and say what the operator must do about them. */
static void warn_of_age(uint64_t time_ms, bool has_recorded_loss)
{
	char text[CLOCK_TEXT_BYTES];

	if (time_ms > 0)
		log_warning("restore: restored the store as of %s; later changes are lost",
			    clock_text(time_ms, text));
	if (has_recorded_loss)
		log_hint("the new cluster refuses work that could repeat, until you have made up "
			 "for the lost changes and run 'paxosctl accept-loss'");
}

static void report_members(const struct new_cluster *c, const struct seed *seed, const char *dir)
{
	struct kv_status status;

	kv_status(seed->kv, &status);
	for (uint32_t i = 0; i < seed->members->count; i++) {
		const struct cluster_member *m = &seed->members->all[i];
		char *path = directory_of(seed, m, dir);

		c->on_member(c->arg, m->name, path, &status);
		mem_free(path);
	}
}

int new_cluster_create(const struct new_cluster *c, const char *snapshot, const char *dir,
		       struct err *err)
{
	struct cluster_members members;
	char source_protocol[DATA_DIRECTORY_PROTOCOL_BYTES] = ""; /* only a directory has one */
	struct seed seed = { .protocol = c->protocol == NULL ? source_protocol : c->protocol,
			     .members = &members,
			     .has_addresses = c->cluster != NULL };
	struct kv_status status;
	bool has_recorded_loss = false;
	struct stat st;
	int r = read_members(c, &members, err);

	if (r < 0)
		return r;
	if (lstat(dir, &st) == 0)
		return err_set(err, -EEXIST, "%s already exists", dir);
	random_fill(&seed.cluster, sizeof(seed.cluster));
	seed.cluster |= 1; /* a random cluster ID that is never 0 */
	r = read_source(snapshot, c->may_lack_hash, &seed.kv, source_protocol, err);
	if (r == 0)
		r = sequences_raise(seed.kv, c->raise, err);
	if (r == 0) {
		has_recorded_loss = loss_record_add(seed.kv);
		r = write_all_or_nothing(&seed, dir, err);
	}
	if (r == 0) {
		kv_status(seed.kv, &status);
		warn_of_age(status.time_ms, has_recorded_loss);
		report_members(c, &seed, dir);
	}
	kv_free(seed.kv);
	return r;
}
