/*
 * A model of a year in the life of hbmon's monitors. It checks that replacing monitors changes no
 * verdict. Run it with `make monitors-sim`; with SEEDS=1, every event is printed.
 *
 *	sim FIRST_SEED COUNT
 *
 * Each seed runs twice, with the same jobs, senders and operator requests at the same times. The
 * first run, called the twin, has one monitor that never stops. In the second run, monitors are
 * also replaced, added, removed and switched off. After each step, every running monitor must have
 * the twin's verdicts, due times and maintenance. judge.c also checks alerts and storage,
 * and hidden.c adds failures that are checked against the truth instead of the twin.
 *
 * A step takes a few minutes. Between steps, all hosts are suspended, for at most a day at a time.
 * Steps begin at multiples of 20 minutes, and all deadlines lie 10 minutes off that grid, so no
 * deadline passes while the monitors are being compared.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/array.h"
#include "base/num.h"
#include "base/splitmix.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "sim/monitors/world.h"

#define GRID_MS (20 * MINUTE_MS)
#define YEAR_MS (365 * DAY_MS)

enum {
	STEPS_MAX = 2000,
	WAKE_MS = 15000, /* how long the hosts run after a suspension */
	RESTART_MS = 15000, /* between the restarts of two monitors */
	STEP_MS = 100000, /* for a change of the monitors, and for them to settle */
	STATE_BYTES_MAX = 64 << 20
};

/* What happens to the monitors in a seed. A narrow plan keeps one fault from hiding another. */
struct plan {
	const char *name;
	unsigned host_count; /* at the start */
	bool has_replacements, has_absences, has_resizes;
};

static const struct plan plans[] = {
	{ "three steady monitors", 3, false, false, false },
	{ "one monitor that is replaced", 1, true, false, false },
	{ "three monitors that are replaced", 3, true, false, false },
	{ "three monitors with absences", 3, false, true, false },
	{ "all changes, from one monitor", 1, true, true, true },
	{ "all changes, from three monitors", 3, true, true, true },
};

enum naming {
	RISING,
	FALLING,
	RANDOM,
	NAMINGS
};

struct world world;

static uint64_t seed;
static const struct plan *plan;
static bool is_tracing, is_twin, has_failed;
/* Three random generators. The twin does not use the one for changes of the monitors. */
static uint64_t workload, hidden, changes;
static unsigned name_count, address_count;
static uint64_t departure_ms; /* when a sender last left */
static struct verdict twin_verdicts[STEPS_MAX][SUBJECTS];

void trace(const char *format, ...)
{
	const uint64_t ms = world.now_ms;
	va_list arguments;

	if (!is_tracing || is_twin)
		return;
	printf("# day %3u %02u:%02u:%06.3f ", (unsigned)(ms / DAY_MS),
	       (unsigned)(ms / HOUR_MS % 24), (unsigned)(ms / MINUTE_MS % 60),
	       (double)(ms % MINUTE_MS) / 1000);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
}

static void print_failure(const char *format, va_list arguments)
{
	printf("# seed %" PRIu64 " (%s), day %" PRIu64 ": ", seed,
	       is_twin ? "the twin" : plan->name, world.now_ms / DAY_MS);
	vprintf(format, arguments);
	putchar('\n');
	(void)fflush(stdout);
	has_failed = true;
}

void fail_later(const char *format, ...)
{
	va_list arguments;

	if (has_failed)
		return;
	va_start(arguments, format);
	print_failure(format, arguments);
	va_end(arguments);
}

void fail(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_failure(format, arguments);
	va_end(arguments);
	_exit(EXIT_FAILURE);
}

static void trace_log(const void *arg, const struct log_message *message)
{
	(void)arg;
	trace("  log: %s", message->text);
}

static uint64_t below(uint64_t *generator, uint64_t bound)
{
	return splitmix_below(generator, bound);
}

/* --- State directories. */

/* Replace the state directory `to` with a copy of `from`, or with an empty one if that is NULL. */
static void replace_state(const char *to, const char *from)
{
	static const char *const logs[] = { "events", "shared/events" };
	char path[2 * TEXT_BYTES];
	struct err err;

	(void)directory_remove(AT_FDCWD, to); /* it may not exist */
	(void)snprintf(path, sizeof(path), "%s/shared", to);
	if (mkdir(to, 0700) < 0 || mkdir(path, 0700) < 0)
		fail("cannot create %s", path);
	for (size_t i = 0; from != NULL && i < ARRAY_COUNT(logs); i++) {
		struct buf bytes = BUF_INIT(STATE_BYTES_MAX);
		int r;

		(void)snprintf(path, sizeof(path), "%s/%s", from, logs[i]);
		r = file_read(path, &bytes, &err);
		(void)snprintf(path, sizeof(path), "%s/%s", to, logs[i]);
		if (r == 0)
			r = file_write(path, buf_span(&bytes), &err);
		if (r < 0 && !file_is_absent(r))
			fail("cannot copy a state directory: %s", err.text);
		buf_release(&bytes);
	}
}

static const char *backup_of(const struct host *h)
{
	static const char *const names[HOSTS] = { "backup0", "backup1", "backup2" };

	return names[h - world.hosts];
}

/* --- Changes of the monitors. */

static void run_for(uint64_t ms)
{
	world_run_until(world.now_ms + ms);
}

static void rename_host(struct host *h)
{
	const enum naming naming = seed / ARRAY_COUNT(plans) % NAMINGS;
	const unsigned number = name_count++;
	const unsigned ranks[NAMINGS] = {
		[RISING] = number, [FALLING] = 9999 - number, [RANDOM] = below(&changes, 10000)
	};

	(void)snprintf(h->name, sizeof(h->name), "mon%04u-%u", ranks[naming], number);
}

static struct host *find_absent(void)
{
	for (struct host *h = world.hosts; h < world.hosts + world.host_count; h++)
		if (h->process == NULL)
			return h;
	return NULL;
}

static struct host *pick_running(uint64_t *generator)
{
	unsigned i = below(generator, world.host_count);

	while (world.hosts[i].process == NULL)
		i = (i + 1) % world.host_count;
	return &world.hosts[i];
}

/* Restart a monitor, which is how it gets a new list of observers. */
static void restart(struct host *h)
{
	host_stop(h, /* is_orderly */ true);
	host_start(h);
	run_for(RESTART_MS);
}

/*
 * An old journal restores the senders that have been forgotten since, unless it is that of an
 * absent monitor. docs/design/MONITORS.md states this limit, so remove a journal that would meet
 * it.
 */
static void drop_outdated_journal(const struct host *h)
{
	char path[2 * TEXT_BYTES];

	(void)snprintf(path, sizeof(path), "%s/events", h->directory);
	if (h->state_ms <= departure_ms)
		(void)unlink(path); /* it may not exist */
}

/* Give a stopped host its current state directory, an empty one, or an old one. */
static void choose_state(struct host *h)
{
	h->failed_checks = 0;
	switch (below(&changes, 4)) {
	case 0:
		trace("%s has lost its state", h->name);
		replace_state(h->directory, NULL);
		break;
	case 1:
		trace("%s gets the state of a backup", h->name);
		replace_state(h->directory, backup_of(h));
		h->state_ms = h->backup_ms;
		break;
	default:
		replace_state(backup_of(h), h->directory);
		h->backup_ms = h->state_ms;
	}
	drop_outdated_journal(h);
}

static void replace_monitor(void)
{
	struct host *h = pick_running(&changes);
	const bool has_moved = below(&changes, 3) == 0;

	host_stop(h, /* is_orderly */ below(&changes, 4) != 0);
	run_for(below(&changes, RESTART_MS));
	if (below(&changes, 8) != 0)
		rename_host(h);
	if (world.host_count > 1) /* the state of a single monitor must survive */
		choose_state(h);
	if (has_moved)
		h->address = ++address_count;
	host_start(h);
	for (struct host *other = world.hosts; has_moved && other < world.hosts + HOSTS; other++)
		if (other != h && other->process != NULL)
			restart(other);
}

/* Turn one monitor into three. */
static void grow(void)
{
	world.host_count = HOSTS;
	host_stop(&world.hosts[0], /* is_orderly */ true);
	for (struct host *h = world.hosts + 1; h < world.hosts + HOSTS; h++) {
		rename_host(h);
		choose_state(h);
	}
	for (struct host *h = world.hosts; h < world.hosts + HOSTS; h++) {
		host_start(h);
		run_for(below(&changes, DETECT_MS));
	}
}

/* Turn three running monitors into one. */
static void shrink(void)
{
	world.host_count = 1;
	for (struct host *h = world.hosts + 1; h < world.hosts + HOSTS; h++)
		host_stop(h, /* is_orderly */ true);
	restart(&world.hosts[0]);
}

static void change_monitors(void)
{
	struct host *absent = find_absent();
	const unsigned choice = below(&changes, 12);

	if (absent != NULL && choice < 3)
		host_start(absent);
	else if (absent == NULL && choice < 2 && plan->has_absences && world.host_count > 1)
		host_stop(pick_running(&changes), /* is_orderly */ choice == 0);
	else if (absent == NULL && choice == 2 && plan->has_resizes && world.host_count > 1)
		shrink();
	else if (choice < 3 && plan->has_resizes && world.host_count == 1)
		grow();
	else if (choice >= 6 && plan->has_replacements)
		replace_monitor();
}

/* --- The workload, which is the same in both runs. */

static void report_run(unsigned job, uint8_t status)
{
	char id[NUM_TEXT_BYTES];
	const struct job_ping ping = { .name = span_str(subject_names[job]),
				       .kind = JOB_PING_END,
				       .status = status,
				       .run_id = span_of(id, num_put(world.now_ms, id)) };
	uint64_t position;

	trace("%s exits with %u", subject_names[job], status);
	/* The report of a removed job is refused. */
	(void)job_tracker_add_ping(pick_running(&changes)->process->jobs, &ping, &position);
}

static void maintain(const char *selector, uint64_t for_ms)
{
	char request[TEXT_BYTES];
	struct out names;

	trace("maintenance of %s for %" PRIu64 " minutes", selector, for_ms / MINUTE_MS);
	(void)snprintf(request, sizeof(request), "maintain\t%" PRIu64 "\t%s", for_ms, selector);
	out_open(&names, -1);
	if (!operator_requests_apply(pick_running(&changes)->process->requests, span_str(request),
				     &names))
		fail("a request for maintenance was refused");
	out_release(&names);
}

static void redeclare(unsigned subject, struct declaration d)
{
	trace("%s is %s, with labels %u", subject_names[subject],
	      d.is_removed ? "removed" : "configured", d.labels);
	world.declarations[subject] = d;
	for (struct host *h = world.hosts; h < world.hosts + HOSTS; h++)
		if (h->process != NULL)
			host_reload(h);
}

/* Start or resume a sender that is not heard. Make any other sender leave or fall silent. */
static void change_service(unsigned sender, bool should_leave)
{
	struct service *service = &world.services[sender];
	const char *name = subject_names[JOBS + sender];

	if (service->incarnation == 0) {
		trace("%s starts", name);
		*service = (struct service){ .incarnation = clock_wall_ms() };
	} else if (service->is_silent || !should_leave) {
		service->is_silent = !service->is_silent;
		trace("%s %s", name, service->is_silent ? "falls silent" : "is heard again");
	} else {
		trace("%s leaves", name);
		service_send(sender, HEARTBEAT_LEAVE);
		service->incarnation = 0;
		departure_ms = world.now_ms;
	}
}

static void change_workload(void)
{
	static const uint64_t maintenance_days[] = { 0, 3, 29, 31, 60 };
	const unsigned subject = below(&workload, SUBJECTS), choice = below(&workload, 16);
	struct declaration d = world.declarations[subject];
	char own[TEXT_BYTES];
	const char *selector = below(&workload, 4) == 0 ? "group=team1" : own;

	/* A plain name must be known to the monitor, which is certain only for a declared job. */
	(void)snprintf(own, sizeof(own), "%s%s", subject_names[subject],
		       subject < JOBS && !d.is_removed ? "" : "*");
	if (choice == 0) {
		maintain(selector,
			 maintenance_days[below(&workload, ARRAY_COUNT(maintenance_days))] *
					 DAY_MS +
				 GRID_MS / 2);
	} else if (choice == 1) {
		maintain(selector, 0);
	} else if (choice == 2) {
		d.labels = below(&workload, 4);
		redeclare(subject, d);
	} else if (subject < JOBS && (choice == 3 || (d.is_removed && choice < 10))) {
		d.is_removed = !d.is_removed;
		redeclare(subject, d);
	} else if (subject < JOBS) {
		report_run(subject, choice % 4 == 0 ? 1 : 0);
	} else { /* the first sender keeps its process, so that it fails more than once */
		change_service(subject - JOBS, subject > JOBS && choice % 3 != 0);
	}
}

/* Return the time between two steps. Some are just below or above a retention period. */
static uint64_t choose_pause_ms(void)
{
	static const uint64_t retentions_ms[] = { HOUR_MS, DAY_MS, 7 * DAY_MS, 30 * DAY_MS };

	if (below(&workload, 6) != 0)
		return (1 + below(&workload, DAY_MS / GRID_MS)) * GRID_MS;
	return retentions_ms[below(&workload, ARRAY_COUNT(retentions_ms))] - GRID_MS +
	       below(&workload, 3) * GRID_MS;
}

/* --- A year. */

static void suspend_until(uint64_t end_ms)
{
	for (uint64_t at_ms = world.now_ms / GRID_MS * GRID_MS; at_ms < end_ms;) {
		world.now_ms = at_ms = num_min(at_ms + DAY_MS, end_ms);
		run_for(WAKE_MS);
	}
}

/* End every failure and all maintenance, so that every alert must be resolved. */
static void heal(void)
{
	if (find_absent() != NULL)
		host_start(find_absent());
	run_for(STEP_MS);
	hidden_heal(&world.hosts[0]);
	run_for(STEP_MS);
	suspend_until((world.now_ms + 2 * DAY_MS) / GRID_MS * GRID_MS);
	run_for(WAKE_MS);
	maintain("*", 0);
	for (unsigned i = 0; i < JOBS; i++)
		report_run(i, 0);
	for (unsigned i = 0; i < SENDERS; i++)
		world.services[i].is_silent = false;
	run_for(2 * STEP_MS);
}

static void create_world(void)
{
	world = (struct world){ .now_ms = GRID_MS,
				.random = seed,
				.host_count = is_twin ? 1 : plan->host_count };
	workload = splitmix_of(seed);
	hidden = splitmix_of(workload);
	changes = splitmix_of(~seed);
	name_count = address_count = 0;
	departure_ms = 0;
	for (struct host *h = world.hosts; h < world.hosts + HOSTS; h++) {
		h->address = ++address_count;
		(void)snprintf(h->directory, sizeof(h->directory), "state%u", h->address);
		rename_host(h);
		replace_state(h->directory, NULL);
		replace_state(backup_of(h), NULL);
	}
	for (unsigned i = 0; i < world.host_count; i++)
		host_start(&world.hosts[i]);
	run_for(STEP_MS);
}

static void run_year(void)
{
	uint64_t step_ms = GRID_MS;

	create_world();
	for (unsigned step = 0; step < STEPS_MAX && step_ms < YEAR_MS; step++) {
		step_ms += choose_pause_ms();
		suspend_until(step_ms);
		/* The monitors may change while the alert about the last event is pending. */
		for (unsigned i = 0; i < 2; i++) {
			run_for(WAKE_MS);
			change_workload();
		}
		hidden_change(&hidden, pick_running(&changes));
		run_for(SECOND_MS + below(&workload, WAKE_MS));
		if (!is_twin)
			change_monitors();
		world_run_until(step_ms + 4 * WAKE_MS + STEP_MS);
		for (unsigned i = 0; is_twin && i < SUBJECTS; i++)
			twin_verdicts[step][i] = judge_read(&world.hosts[0], i);
		judge_compare(twin_verdicts[step]);
		hidden_check();
	}
	heal();
	if (judge_finish() == 0)
		fail("no alert was sent in a whole year");
	for (unsigned i = 0; i < world.host_count; i++)
		host_stop(&world.hosts[i], /* is_orderly */ true);
}

/* Run the seed in a child process, so that a failure still leaves no directory behind. */
static bool run_seed(void)
{
	const char *parent = getenv("TMPDIR");
	char directory[PATH_MAX];
	int status = EXIT_FAILURE;
	pid_t child;

	(void)snprintf(directory, sizeof(directory), "%s/holdfast-sim.XXXXXX",
		       parent == NULL ? "/tmp" : parent);
	if (mkdtemp(directory) == NULL) {
		perror(directory);
		return false;
	}
	(void)fflush(stdout);
	child = fork();
	if (child == 0) {
		plan = &plans[seed % ARRAY_COUNT(plans)];
		if (chdir(directory) < 0)
			fail("cannot enter %s", directory);
		is_twin = true;
		run_year();
		is_twin = false;
		run_year();
		exit(has_failed ? EXIT_FAILURE : EXIT_SUCCESS);
	}
	if (child > 0)
		(void)waitpid(child, &status, 0); /* after an error, status is a failure */
	(void)directory_remove(AT_FDCWD, directory); /* a leftover does not affect the result */
	return status == 0;
}

int main(int argc, char **argv)
{
	uint64_t first, count, failures = 0;

	if (argc != 3 || num_parse(span_str(argv[1]), 0, INT64_MAX, &first) < 0 ||
	    num_parse(span_str(argv[2]), 1, INT32_MAX, &count) < 0) {
		fprintf(stderr, "usage: %s FIRST_SEED COUNT\n", argv[0]);
		return 2;
	}
	is_tracing = count == 1;
	log_redirect(trace_log, NULL);
	for (seed = first; seed < first + count; seed++) {
		if (run_seed())
			continue;
		printf("not ok - monitors; for a trace: make monitors-sim SEED=%" PRIu64
		       " SEEDS=1\n",
		       seed);
		failures++;
	}
	if (failures == 0)
		printf("ok - monitors: %" PRIu64 " seeds are clean\n", count);
	return failures == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
