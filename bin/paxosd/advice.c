/*
 * A folder that lost something for good is no use to its member, but others have it all: the member
 * takes its own place as a new one. One that is alone has only what was saved of it.
 */
#include "advice.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/num.h"

#include "base/banned.h"

enum {
	COMMAND_BYTES = 5 * CORE_ADDRESS_BYTES_MAX
};

/* The command that puts a new member in the place of this one, and asks another one for it. */
static void write_replace(char command[static COMMAND_BYTES], const struct cluster_members *members,
			  const struct plan *plan)
{
	const char *name = plan->config->name, *url = "URL", *store = "";

	for (uint32_t i = 0; i < members->count; i++) {
		const struct cluster_member *m = &members->all[i];

		if (strcmp(m->name, name) != 0 && m->client_urls[0] != '\0')
			store = m->client_urls;
		else if (strcmp(m->name, name) == 0 && m->peer_urls[0] != '\0')
			url = m->peer_urls;
	}
	(void)snprintf(command, COMMAND_BYTES, "paxosctl member replace %s %s %s -t 1h%s%s", name,
		       name, url, store[0] == '\0' ? "" : " -s ", store);
}

void advice_replace(const struct cluster_members *members, const struct plan *plan,
		    const struct daemon_log *journal)
{
	char command[COMMAND_BYTES];

	write_replace(command, members, plan);
	DAEMON_LOG(
		journal, ERROR, "cluster",
		"replace this member by a new one: delete the folder, run this command, and while "
		"it waits start the member with --join",
		"folder", plan->data, "run", command);
}

/* An empty folder is that of a new store, or the data was there and is lost. */
static void advise_begin(const struct plan *plan, const struct daemon_log *journal)
{
	char command[COMMAND_BYTES];

	(void)snprintf(command, sizeof(command), "paxosd --new -n %s -d %s", plan->config->name,
		       plan->data);
	DAEMON_LOG(journal, ERROR, "daemon",
		   "for a new store, add --new to the options this one time", "run", command);
	write_replace(command, &plan->members, plan);
	DAEMON_LOG(journal, ERROR, "daemon",
		   "if the data is lost, replace the member: run this command, and while it waits "
		   "start the member with --join",
		   "run", command);
}

static enum exit_code exit_of(int error)
{
	switch (error) {
	case -EINVAL:
		return EXIT_USAGE;
	case -EBUSY:
		return EXIT_RETRY;
	case -ENOMEDIUM:
		return EXIT_NO_INPUT;
	case -EHOSTUNREACH:
	case -ELIBACC:
		return EXIT_UNAVAILABLE;
	default:
		return exit_from_errno(error);
	}
}

enum exit_code advice_give(int error, const struct data_folder *home, const struct plan *plan,
			   const struct daemon_log *journal)
{
	bool is_alone = home->first.count == 1 && home->incarnations.count == 0;

	if (error == -ENOMEDIUM)
		advise_begin(plan, journal);
	if (error == -ENOSPC)
		DAEMON_LOG(
			journal, ERROR, "disk",
			"free some space, or move the folder to a larger disk, and start it again",
			"folder", plan->data);
	if (error == -EBADMSG && is_alone)
		DAEMON_LOG(journal, ERROR, "disk",
			   "move the folder away and restore what was last saved", "folder",
			   plan->data, "run", "paxosctl restore FILE DIR");
	else if (error == -EBADMSG)
		advice_replace(&home->first, plan, journal);
	return exit_of(error);
}

void advice_damage(uint64_t records, const struct daemon_log *journal)
{
	char count[NUM_TEXT_BYTES];

	if (records == 0)
		return;
	count[num_put(records, count)] = '\0';
	DAEMON_LOG(journal, WARNING, "disk",
		   "records of the log are damaged and are fetched from the other members; if none "
		   "has them, there will be no leader",
		   "count", count);
}

void advice_room(bool *was_full, bool is_full, const struct daemon_log *journal)
{
	if (is_full == *was_full)
		return;
	*was_full = is_full;
	if (is_full)
		DAEMON_LOG(
			journal, WARNING, "store",
			"the store has reached its --quota and refuses writes: delete keys, then "
			"end the alarm",
			"run", "paxosctl alarm disarm");
	else
		DAEMON_LOG(journal, INFO, "store", "the store accepts writes again");
}

void advice_shortage(void *arg, int error)
{
	const struct daemon_log **journal = arg;
	struct err err;

	(void)err_set_errno(&err, error);
	DAEMON_LOG(*journal, WARNING, "daemon",
		   "new clients must wait until others disconnect: raise ulimit -n", "why",
		   err.text);
}

void advice_newcomer(const struct newcomer *newcomer, const struct daemon_log *journal)
{
	char names[NEWCOMER_TEXT_BYTES], count[NUM_TEXT_BYTES];

	if (newcomer->first == NULL)
		return;
	count[num_put(newcomer_missing(newcomer, names), count)] = '\0';
	DAEMON_LOG(journal, WARNING, "cluster",
		   "this member is new, or lost its folder: it takes part once enough "
		   "others confirm that it is new",
		   "missing", names, "needed", count);
}
