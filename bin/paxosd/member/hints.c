/*
 * Logs advice for the operator of a paxosd member that cannot start or is degraded.
 *
 * If the member's data is damaged beyond repair, the advice is to replace it with a new member of
 * the same name, which copies the data from the other members. A replacement needs a quorum, so if
 * a majority of the members have lost their data, the only remedy is `paxosctl restore`.
 */
#include "bin/paxosd/member/hints.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/num.h"
#include "base/shell_quote.h"
#include "net/peer/peer.h"

#include "base/banned.h"

enum {
	COMMAND_BYTES = 3 * HINT_WORD_BYTES
};

/* Return text, which another member may have chosen, or a placeholder if it is unsafe to paste. */
static const char *plain_or(const char *text, const char *placeholder)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789%+,-./:@[]_";

	return text[0] != '-' && text[strspn(text, plain)] == '\0' ? text : placeholder;
}

/* Format the command that replaces this member, addressed to another member. */
static void write_replace(char command[static COMMAND_BYTES], const struct cluster_members *members,
			  const struct settings *settings)
{
	const char *name = settings->name, *store = "";

	for (uint32_t i = 0; i < members->count; i++) {
		const struct cluster_member *m = &members->all[i];

		if (strcmp(m->name, name) != 0 && m->client_urls[0] != '\0')
			store = plain_or(m->client_urls, "STORE");
	}
	name = plain_or(name, "NAME");
	(void)snprintf(command, COMMAND_BYTES, "paxosctl member replace %s --store-timeout 1h%s%s",
		       name, store[0] == '\0' ? "" : " -s ", store);
}

/* A member cannot tell lost peers from unreachable ones, so the operator has to decide. */
static void hint_restore(const struct daemon_log *log)
{
	DAEMON_LOG(log, WARNING, "cluster",
		   "only if the data of a majority is permanently lost: stop all members, keep "
		   "their data, and use 'paxosctl restore'",
		   "see", "DISASTER RECOVERY in paxosctl-cluster(1)");
}

void hints_replace_member(const struct cluster_members *members, const struct settings *settings,
			  const struct daemon_log *log)
{
	char command[COMMAND_BYTES];

	write_replace(command, members, settings);
	DAEMON_LOG(log, ERROR, "cluster",
		   "if the others have a quorum, replace this member: move its data aside, "
		   "run this command, and start the member without --new while the command waits",
		   "data", settings->data, "run", command);
	hint_restore(log);
}

/* An empty directory means either a new store or lost data, so log the remedy for both. */
static void hint_new_store(const struct settings *settings, const struct daemon_log *log)
{
	char command[COMMAND_BYTES];

	(void)snprintf(command, sizeof(command), "paxosd --new -n %s -d %s",
		       HINT_WORD(settings->name), HINT_PATH(settings->data));
	DAEMON_LOG(log, ERROR, "daemon", "to create a new store, start once with --new", "run",
		   command);
	write_replace(command, &settings->members, settings);
	DAEMON_LOG(log, ERROR, "daemon",
		   "if the data is lost, replace the member: run this command, and start the "
		   "member while the command waits",
		   "run", command);
	hint_restore(log);
}

static void hint_cannot_join(const struct settings *settings, const struct daemon_log *log)
{
	DAEMON_LOG(log, INFO, "daemon",
		   "the data directory is empty; if the cluster has never run, start each member "
		   "once with --new; otherwise check that the disk is mounted and the others run",
		   "data", settings->data);
	hint_restore(log);
}

/*
 * setup->first is the initial member list, and incarnations.known lists the members of which this
 * one has a record.
 */
void hints_start_failed(int error, const struct data_setup *setup, const struct settings *settings,
			const struct daemon_log *log)
{
	/* The cluster began with one member, which has never known another. */
	bool is_alone = setup->first.count == 1 && setup->incarnations.known.count == 0;

	if (error == -ENOMEDIUM) /* the directory is empty, and the start is not marked as new */
		hint_new_store(settings, log);
	/* Joining has failed: the directory is empty, and no member list was received. */
	if (error == -EHOSTUNREACH && setup->directory.cluster == 0 && setup->first.count == 0)
		hint_cannot_join(settings, log);
	if (error == -ENOSPC)
		DAEMON_LOG(log, ERROR, "disk",
			   "free some space or move the data directory to a larger disk, then "
			   "restart",
			   "data", settings->data);
	/* The data is damaged. Without other members to copy from, only a restore helps. */
	if (error == -EBADMSG && is_alone)
		/* A member with the default name (RUN_NAME) is restored without --cluster. */
		DAEMON_LOG(log, ERROR, "disk",
			   "move the data directory aside and restore the latest snapshot, "
			   "or that directory up to the damage",
			   "data", settings->data, "run",
			   strcmp(settings->name, RUN_NAME) == 0
				   ? "paxosctl restore FILE DIR"
				   : "paxosctl restore --cluster NAME=ADDRESS FILE DIR");
	else if (error == -EBADMSG)
		hints_replace_member(&setup->first, settings, log);
}

void hints_no_link(const char *why, const struct daemon_log *log)
{
	if (why != peer_other_protocol)
		return;
	DAEMON_LOG(log, WARNING, "cluster",
		   "a data directory keeps its first protocol; if the others have a quorum, stop "
		   "the member that differs, correct its protocol setting, and replace it",
		   "see", "member replace in paxosctl-cluster(1)");
	DAEMON_LOG(log, WARNING, "cluster",
		   "if the cluster has accepted no write since a restore, you can instead stop all "
		   "members and repeat 'paxosctl restore' with --protocol",
		   "see", "DISASTER RECOVERY in paxosctl-cluster(1)");
}

void hints_corrupt_records(uint64_t records, const struct daemon_log *log)
{
	char count[NUM_TEXT_BYTES];

	if (records == 0)
		return;
	count[num_put(records, count)] = '\0';
	DAEMON_LOG(log, WARNING, "disk",
		   "fetching damaged log records from the other members; no leader can be "
		   "elected unless a member has them",
		   "count", count);
}

void hints_store_full(bool *was_full, bool is_full, const struct daemon_log *log)
{
	if (is_full == *was_full)
		return;
	*was_full = is_full;
	if (is_full)
		DAEMON_LOG(log, WARNING, "store",
			   "the store has reached its --quota and refuses writes; delete keys, "
			   "then disarm the alarm",
			   "run", "paxosctl alarm disarm");
	else
		DAEMON_LOG(log, INFO, "store", "the store accepts writes again");
}

void hints_disk_stalled(bool *was_stalled, bool is_stalled, const struct daemon_log *log)
{
	if (is_stalled == *was_stalled)
		return;
	*was_stalled = is_stalled;
	if (is_stalled)
		DAEMON_LOG(log, WARNING, "disk",
			   "the disk is stalled; the cluster cannot rely on this member");
	else
		DAEMON_LOG(log, INFO, "disk", "the disk responds again");
}

void hints_accept_failed(void *arg, int error)
{
	const struct daemon_log **log = arg;
	struct err err;

	(void)err_set_errno(&err, error);
	DAEMON_LOG(*log, WARNING, "daemon",
		   "cannot accept more clients until others disconnect; raise ulimit -n", "why",
		   err.text);
}

void hints_waiting_for_peers(const struct newcomer *newcomer, const struct daemon_log *log)
{
	char names[NEWCOMER_TEXT_BYTES], count[NUM_TEXT_BYTES];

	if (newcomer->first == NULL)
		return;
	count[num_put(newcomer_missing(newcomer, names), count)] = '\0';
	DAEMON_LOG(log, WARNING, "cluster",
		   "the data directory is empty; waiting for enough members to confirm that "
		   "this member is new",
		   "missing", names, "needed", count);
}
