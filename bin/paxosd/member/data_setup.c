/*
 * Opens or creates the data directory of a paxosd member, and checks it against the options.
 *
 * If the directory exists, it determines the member's identity (its own ID and the cluster's ID).
 * For a new directory, the identity comes from the options, or from the cluster that the member
 * joins.
 *
 * The directory also stores the initial member list, which is called the roster, and is loaded into
 * setup->first.
 */
#include "bin/paxosd/member/data_setup.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/fs/trust.h"
#include "os/random.h"
#include "replica/roster.h"
#include "storage/snapshot_file.h"
#include "bin/paxosd/member/join.h"

#include "base/banned.h"

enum {
	BUSY_MS = 10000, /* time for a killed process to release its lock */
	BUSY_STEP_MS = 50
};

/*
 * Return whether an empty directory may become a new store. It could be the mount point of a
 * missing disk, so this requires a start that is marked as new, or the default configuration
 * without any setting from a file.
 */
static bool may_create_store(const struct settings *settings)
{
	const struct paxosd_config *config = settings->config;
	bool has_default_config = config->data == NULL && config->listen_peer == NULL &&
				  config->cluster == NULL &&
				  strcmp(settings->name, RUN_NAME) == 0 &&
				  memcmp(config, settings->given, sizeof(*config)) == 0;

	return settings->is_new || has_default_config;
}

/* Choose the identity for a new directory: from the running cluster, or as a new cluster. */
static int choose_identity(struct data_setup *setup, const struct settings *settings,
			   struct data_directory_identity *identity, struct err *err)
{
	struct join join = { .cluster = 0 };
	int r;

	/* Unless this start is marked as new, join the other members of --cluster. */
	if (!settings->is_new && join_has_servers(settings)) {
		r = join_query(&join, settings, err);
		setup->first = join.members;
		identity->cluster = join.cluster;
		identity->member = join.self;
		identity->protocol = join.protocol;
		return r;
	}
	if (!may_create_store(settings))
		return err_set(err, -ENOMEDIUM, "data directory %s is empty; is its disk mounted?",
			       settings->data);
	setup->first = settings->members;
	/* The cluster ID is the hash of --cluster, or else random. It must not be 0. */
	identity->cluster = settings->cluster;
	if (identity->cluster == 0) {
		random_fill(&identity->cluster, sizeof(identity->cluster));
		identity->cluster |= 1;
	}
	return 0;
}

/* Check the name against an existing directory, and take the member ID from the directory. */
static int check_identity(struct data_setup *setup, const struct settings *settings,
			  struct data_directory_identity *identity, struct err *err)
{
	const struct cluster_member *self =
		cluster_members_find(&setup->first, setup->directory.member);

	if (self == NULL || strcmp(self->name, settings->name) != 0)
		return err_set(err, -EINVAL, "data directory %s belongs to member %s, not %s",
			       settings->data, self == NULL ? "?" : self->name, settings->name);
	identity->member = setup->directory.member;
	return 0;
}

/*
 * Handle a data directory that has no initial member list (roster), and rebuild the list if that is
 * safe. settings->cluster is the hash of --cluster, or 0 if no such list describes this member.
 */
static int recover_roster(struct data_setup *setup, const struct settings *settings,
			  struct err *err)
{
	int r = incarnation_file_load(&setup->incarnations, settings->data, err);
	bool is_original_list =
		settings->cluster != 0 && settings->cluster == setup->directory.cluster;

	setup->first = settings->members;
	if (r < 0)
		return r;
	/* Without a usable --cluster, the directory's member ID must match the name. */
	if (settings->cluster == 0 && setup->directory.member != settings->self)
		return err_set(err, -EINVAL,
			       "data directory %s does not belong to member %s; check --name",
			       settings->data, settings->name);
	if (!is_original_list && snapshot_find(settings->data, UINT64_MAX) != 0)
		return 0; /* a restored directory, whose snapshot has the members */
	/*
	 * Rebuild the roster from the original list, or if this member has never known a peer. One
	 * that has known a peer must not assume that it is alone, because it would elect itself.
	 */
	if (is_original_list || setup->incarnations.known.count == 0)
		return roster_save(&setup->first, settings->data, err);
	return err_set(err, -EBADMSG,
		       "%s has lost its member list; pass the original --cluster, or replace "
		       "the member",
		       settings->data);
}

/* Compare names and peer URLs. IDs are ignored, because a replaced member has a new one. */
static bool are_same_members(const struct cluster_members *a, const struct cluster_members *b)
{
	uint32_t found = 0;

	for (uint32_t i = 0; i < a->count; i++)
		for (uint32_t k = 0; k < b->count; k++)
			found += strcmp(a->all[i].name, b->all[k].name) == 0 &&
				 strcmp(a->all[i].peer_urls, b->all[k].peer_urls) == 0;
	return a->count == b->count && found == a->count;
}

/*
 * Return whether --cluster is absent or matches the directory's initial member list. Comparing
 * cluster IDs is not enough, because a restored cluster has a new ID.
 */
static bool matches_cluster_option(const struct data_setup *setup, const struct settings *settings)
{
	struct cluster_members first;

	return settings->cluster == 0 || settings->cluster == setup->directory.cluster ||
	       (roster_load(&first, settings->data, NULL) == 0 &&
		are_same_members(&first, &settings->members));
}

/*
 * Return whether --cluster must match the data directory. The option may be edited later, so it
 * must match only at a start that is marked as new, or if the stored member list is lost.
 */
static bool is_cluster_option_binding(const struct settings *settings)
{
	struct cluster_members first;

	return settings->is_new || !roster_peek(&first, settings->data);
}

static int reject_cluster_option(const struct settings *settings, struct err *err)
{
	return err_set(err, -EINVAL,
		       "--cluster: %s was created with a different member list; pass that list, "
		       "or delete the directory if that cluster never started",
		       settings->data);
}

static int check_directory(const char *dir, struct err *err)
{
	int r = trust_check_state(dir, TRUST_ALLOW_LINKS, err);

	return r < 0 ? err_wrap(err, r, "cannot use data directory %s", dir) : 0;
}

/* Save the member list before the identity, so that a log never exists without the list. */
static int create_roster(struct data_setup *setup, const struct settings *settings, struct err *err)
{
	int r;

	if (mkdir(settings->data, 0700) < 0 && errno != EEXIST) {
		r = err_set_errno(err, -errno);
		return err_wrap(err, r, "cannot create directory %s", settings->data);
	}
	r = check_directory(settings->data, err); /* another user may have created it first */
	return r < 0 ? r : roster_save(&setup->first, settings->data, err);
}

/*
 * Determine this member's identity, from an existing data directory or for a new one, and then open
 * and lock the directory with that identity. The roster is the initial member list.
 */
static int open_directory(struct data_setup *setup, const struct settings *settings,
			  struct err *err)
{
	struct data_directory_identity identity = { .cluster = settings->cluster,
						    .member = settings->self,
						    .protocol = settings->config->protocol };
	int r = check_directory(settings->data, err);

	setup->directory = (struct data_directory){ .lock_fd = -1 };
	if (r == 0)
		r = data_directory_inspect(&setup->directory, settings->data, err);
	/*
	 * The inspection returns 0 for an existing data directory, and -ENOENT if there is none
	 * yet. An existing one must match --cluster only if the start is marked as new or the
	 * roster is lost, because the option may be edited later.
	 */
	if (r == 0 && is_cluster_option_binding(settings) &&
	    !matches_cluster_option(setup, settings)) {
		r = reject_cluster_option(settings, err);
	} else if (r == 0) { /* an existing directory */
		identity.cluster = setup->directory.cluster;
		r = roster_load(&setup->first, settings->data, err);
		if (r == -ENOENT)
			r = recover_roster(setup, settings, err);
		else if (r == 0)
			r = check_identity(setup, settings, &identity, err);
	} else if (r == -ENOENT) { /* an absent or empty directory */
		r = choose_identity(setup, settings, &identity, err);
		if (r == 0)
			r = create_roster(setup, settings, err);
	}
	if (identity.protocol == NULL && setup->directory.protocol[0] == '\0')
		identity.protocol = "paxos"; /* the directory is new or has just been restored */
	data_directory_release(&setup->directory); /* it was opened only for inspection */
	return r < 0 ? r : data_directory_open(&setup->directory, settings->data, &identity, err);
}

/* Remove the mark of a first start. If that fails, the next start tries again. */
static void remove_new_file(const char *dir)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL(SETTINGS_NEW_FILE));

	(void)unlink(path);
	mem_free(path);
}

int data_setup_open(struct data_setup *setup, const struct settings *settings,
		    const struct daemon_log *log, struct err *err)
{
	uint64_t until_ms = clock_now_ms() + BUSY_MS;
	int r = open_directory(setup, settings, err);

	if (r == -EBUSY)
		DAEMON_LOG(log, WARNING, "daemon",
			   "waiting for another process to release the data directory", "data",
			   settings->data);
	while (r == -EBUSY && clock_now_ms() < until_ms) {
		clock_pause(BUSY_STEP_MS);
		r = open_directory(setup, settings, err);
	}
	if (r == 0 && settings->is_new)
		remove_new_file(settings->data); /* the mark of a first start has been used */
	if (r == 0 && setup->directory.is_new)
		DAEMON_LOG(log, INFO, "daemon", "initialized an empty data directory", "data",
			   settings->data);
	/* Warn of a leftover --new, except under --dev, which passes it at every start. */
	if (r == 0 && settings->config->is_new && settings->config->dev_members == 0 &&
	    !setup->directory.is_new)
		DAEMON_LOG(log, WARNING, "daemon",
			   "the data directory already has a store; remove --new, which would "
			   "create an empty store if the disk were not mounted",
			   "data", settings->data);
	return r < 0 ? r : incarnation_file_load(&setup->incarnations, settings->data, err);
}

bool data_setup_is_known(struct data_setup *setup, uint64_t commit)
{
	uint64_t self = setup->directory.member;
	bool is_confirmed = incarnations_find(&setup->incarnations.known, self) != NULL;

	setup->newcomer = newcomer_begin(&setup->first, self, commit > 0 || is_confirmed);
	return setup->newcomer.first == NULL;
}

void data_setup_close(struct data_setup *setup)
{
	data_directory_release(&setup->directory);
}
