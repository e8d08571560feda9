/*
 * Reports the results when `rpc fleet` has finished: prints the summary, chooses the exit status,
 * and writes the file that lists the hosts to retry.
 *
 * The summary is written directly to standard error, because its list of hosts can exceed the
 * maximum length of a log message.
 *
 * Two kinds of hosts with an unknown outcome need special advice. A "held" host was not called,
 * because the list already marked it as unknown. A "crashed" host has an earlier job with the same
 * key whose outcome its server does not know.
 */
#include "bin/rpc/fleet/fleet_summary.h"

#include <unistd.h>

#include "base/num.h"
#include "base/shell_quote.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/rpc/fleet/hosts_file.h"

#include "base/banned.h"

enum {
	NAMED_MAX = 20 /* hosts named for each state, if a retry file has them all */
};

struct totals {
	size_t done_earlier; /* unlike replayed, without the results that a retry has collected */
	size_t crashed; /* unknown hosts that need rpc resolve */
	size_t hosts[FLEET_STATES];
	size_t replayed, keys_reused, held, duplicates;
};

static struct totals count_hosts(const struct fleet_run_config *run)
{
	struct totals totals = { .replayed = 0 };

	for (const struct fleet_host *h = run->hosts; h < run->hosts + run->count; h++) {
		totals.hosts[h->state]++;
		totals.replayed += h->is_replayed;
		totals.held += h->is_held;
		totals.duplicates += h->is_duplicate;
		totals.done_earlier += h->is_replayed && !h->was_called;
		totals.crashed += h->unknown_job[0] != '\0';
		totals.keys_reused += h->is_key_reused;
	}
	return totals;
}

static const char *describe_stop(enum fleet_stop stop)
{
	switch (stop) {
	case FLEET_STOP_FAILURES:
		return "the limit of --max-failures was reached";
	case FLEET_STOP_DEADLINE:
		return "the deadline passed";
	case FLEET_STOP_KEY_REUSED:
		return "the key belongs to another run";
	case FLEET_STOP_BINDING:
		return "the enclosing step may not use the key";
	case FLEET_STOP_OUTPUT:
		return "output could not be written";
	case FLEET_STOP_SIGNAL:
		return "interrupted";
	case FLEET_STOP_NONE:
		break;
	}
	return NULL;
}

static void add_names(struct buf *text, const struct fleet_run_config *run, enum fleet_state state,
		      size_t named_max)
{
	size_t count = 0;

	buf_addf(text, "rpc: %s:", fleet_host_state_name(state));
	for (size_t i = 0; i < run->count; i++)
		if (run->hosts[i].state == state && count++ < named_max)
			buf_addf(text, " %s", run->hosts[i].name);
	if (count > named_max)
		buf_addf(text, " and %zu more", count - named_max);
	buf_add_char(text, '\n');
}

/* Advise the user on the hosts that need attention, and warn if nothing ran at all. */
static void print_hints(const struct fleet_run_config *run, const struct totals *totals)
{
	bool has_key = run->key[0] != '\0';
	bool has_other_unknown;

	if (totals->keys_reused > 0)
		log_hint("repeat the original arguments and input, or choose a new --id");
	if (totals->held > 0) /* these were not called */
		log_hint("check the hosts that the list marks as unknown; then delete their lines, "
			 "or leave only their names to run the command there");
	/* The hosts that are held or have a crashed job get their own hints. */
	has_other_unknown = totals->hosts[FLEET_UNKNOWN] > totals->held + totals->crashed;
	if (has_other_unknown && has_key)
		log_hint("run again with --id %s to collect the unknown results",
			 HINT_WORD(run->key));
	else if (has_other_unknown)
		log_hint("the command may have run on the unknown hosts; check them first");
	if (totals->crashed > 0)
		log_hint("resolve each job below, and then repeat this run with the same key");
	if (totals->done_earlier == run->count)
		log_warning_hint(LOG_TEXT("nothing ran: every host has replayed its stored result "
					  "for the key %s",
					  run->key),
				 "to run the command again, choose a new --id");
}

void fleet_summary_print(const struct fleet_run_config *run, enum fleet_stop stop,
			 bool has_retry_file)
{
	struct buf text = BUF_INIT(HOSTS_FILE_BYTES_MAX);
	const struct totals totals = count_hosts(run);
	const char *separator = ":";
	int r;

	if (stop != FLEET_STOP_NONE)
		log_error("stopped: %s", describe_stop(stop));
	/* Name the hosts of each unsuccessful state, and then give the counts of all states. */
	for (enum fleet_state s = FLEET_FAILED; s <= FLEET_NOT_STARTED; s++)
		if (totals.hosts[s] > 0)
			add_names(&text, run, s, has_retry_file ? NAMED_MAX : SIZE_MAX);
	buf_addf(&text, "rpc: %zu host%s", run->count, num_plural(run->count));
	for (enum fleet_state s = FLEET_SUCCEEDED; s <= FLEET_NOT_STARTED; s++) {
		if (totals.hosts[s] == 0 && s != FLEET_SUCCEEDED)
			continue;
		buf_addf(&text, "%s %zu %s", separator, totals.hosts[s], fleet_host_state_name(s));
		separator = ",";
	}
	if (totals.replayed > 0)
		buf_addf(&text, " (%zu stored result%s)", totals.replayed,
			 num_plural(totals.replayed));
	buf_add_char(&text, '\n');
	r = fd_write(STDERR_FILENO, buf_span(&text));
	buf_release(&text);
	if (r == 0)
		print_hints(run, &totals);
}

enum exit_code fleet_summary_status(const struct fleet_run_config *run)
{
	const struct totals totals = count_hosts(run);

	if (totals.hosts[FLEET_SUCCEEDED] == run->count)
		return EXIT_YES;
	if (totals.hosts[FLEET_UNKNOWN] > 0)
		return EXIT_UNKNOWN;
	if (totals.keys_reused > 0)
		return EXIT_KEY_REUSED;
	return totals.hosts[FLEET_SUCCEEDED] > 0 ? EXIT_MIXED : EXIT_NO;
}

/* Append the text of the retry file: advice in comments, and a line for each unsuccessful host. */
static void add_retry_list(struct buf *text, const struct fleet_run_config *run)
{
	const struct totals totals = count_hosts(run);

	if (totals.hosts[FLEET_SUCCEEDED] < run->count && run->key[0] != '\0')
		buf_add_str(text,
			    "# Use the same --id: an earlier run may have reached these hosts.\n");
	if (totals.held > 0 || (totals.hosts[FLEET_UNKNOWN] > 0 && !run->is_resumable))
		buf_add_str(text,
			    "# Unknown hosts are commented out: the command may have run there.\n");
	if (totals.duplicates > 0)
		buf_add_str(
			text,
			"# Delete second names of a server, or it may run the command twice.\n");
	for (const struct fleet_host *h = run->hosts; h < run->hosts + run->count; h++) {
		if (h->state == FLEET_SUCCEEDED)
			continue;
		/*
		 * Comment out a host on which the command may have run, unless the user's key makes
		 * it safe to repeat. A held host was already marked as unknown in the list.
		 */
		if (h->is_held || (h->state == FLEET_UNKNOWN && !run->is_resumable))
			buf_add_str(text, "# ");
		buf_addf(text, "%s # %s%s%s\n", h->name, fleet_host_state_name(h->state),
			 h->reason.text[0] == '\0' ? "" : ": ", h->reason.text);
	}
}

int fleet_summary_write_retry_file(const struct fleet_run_config *run, const char *path,
				   struct err *err)
{
	struct buf text = BUF_INIT(HOSTS_FILE_BYTES_MAX);
	struct file_replace file = FILE_REPLACE_INIT;
	int r = file_replace_open(&file, path, err);

	add_retry_list(&text, run);
	if (r == 0) {
		r = fd_write(file.fd, buf_span(&text));
		r = r < 0 ? err_set_errno(err, r) : file_replace_commit(&file, err);
	}
	file_replace_release(&file);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "cannot write %s", path) : 0;
}
