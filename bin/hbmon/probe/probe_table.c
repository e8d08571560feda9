/*
 * Schedules the health checks of a monitor's probes, shares this monitor's vote (passing or
 * failing) on each probe with the other monitors, and reports state changes.
 *
 * New probes get their first checks in quick succession, so that results appear soon. After that,
 * each probe is checked at its own offset (phase) within its interval, to spread the load. The
 * phases are successive multiples of the golden ratio, which are spread evenly for any number of
 * probes, so a reload never has to change the phase of an existing probe.
 *
 * A probe that has never failed has no vote in the shared state. The failed checks that do not
 * amount to a vote yet are counted in the journal, in lines of "failures<tab>NAME<tab>COUNT", or
 * frequent restarts would hide the failure of a probe with a long interval.
 */
#include "bin/hbmon/probe/probe_table.h"

#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/clock.h"
#include "bin/hbmon/probe/probe_health.h"

#include "base/banned.h"

enum {
	FIRST_CHECK_SPACING_MS = 4,
	PHASE_STEPS = 1 << 16,
	GOLDEN_STEPS = 40503, /* PHASE_STEPS divided by the golden ratio */
	BATCHES = 200, /* phases per interval; checks that share one also share their wakeups */
	VOTE_LIFETIME_MS = 7 * PROBE_DAY_MS,
	VOTE_REFRESH_MS = PROBE_DAY_MS,
	UNSAVED_MIN_MS = 1000, /* limits the journal lines of a probe with a short interval */
	SAVE_MS = 60000, /* between journal lines of a probe, if they affect its availability */
	SAVE_IDLE_MS = 24 * SAVE_MS, /* otherwise */
	CHECKPOINT_PROBES = 2000, /* whose history is certain to fit in a checkpoint */
	TARGET_TEXT_BYTES = 200 /* of the target in an event's output */
};

struct entry {
	struct probe_table *owner;
	struct probe_spec *spec;
	struct probe *check; /* NULL between checks */
	struct loop_timer *timer;
	uint64_t due_ms; /* of the next check */
	uint32_t phase; /* in PHASE_STEPS of the interval */
	struct probe_health health;
	bool is_degraded; /* as last reported */
	enum probe_vote vote; /* as last shared */
	uint64_t voted_ms; /* Unix time */
	struct probe_result last; /* zeroed before the first check */
	uint64_t checked_ms, certificate_expires_ms;
	uint64_t checks, failed, saved_ms;
	uint64_t saved_failures; /* the count of consecutive failures in the journal */
	struct probe_history history;
	char name[];
};

/* The probes of one load of the configuration. */
struct probe_set {
	struct map names; /* name -> index in entries */
	struct entry **entries; /* probe_table_adopt leaves NULL in the set that it replaces */
	size_t cap;
};

struct probe_table {
	struct loop *loop;
	struct subject_table *subjects;
	struct shared_state *shared;
	struct probe_runner *runner;
	struct journal *journal;
	struct probe_set current, prepared;
	uint32_t next_phase;
	bool is_stopped;
};

static struct entry *find(const struct probe_set *set, struct span name)
{
	const uint64_t *index = map_find(&set->names, name);

	return index == NULL ? NULL : set->entries[*index];
}

static struct subject *subject_of(const struct entry *e)
{
	return subject_table_find(e->owner->subjects, span_str(e->name), SUBJECT_PROBE);
}

/* --- Votes. */

static void put_vote(struct probe_table *t, const char *name, enum probe_vote vote,
		     const struct probe_result *failure)
{
	struct buf value = BUF_INIT(PROBE_VOTE_BYTES);

	probe_health_write_vote(vote, failure, &value);
	(void)shared_state_put(t->shared, SHARED_PROBE, span_str(name), buf_span(&value),
			       clock_wall_ms() + VOTE_LIFETIME_MS); /* it need not be durable */
	buf_release(&value);
}

static void share_vote(struct entry *e)
{
	enum probe_vote vote = probe_health_vote(&e->health);

	if (vote == e->vote &&
	    (vote == PROBE_VOTE_PASSING || clock_wall_ms() - e->voted_ms < VOTE_REFRESH_MS))
		return;
	e->vote = vote;
	e->voted_ms = clock_wall_ms();
	put_vote(e->owner, e->name, vote, &e->last);
}

/*
 * Count the votes of this monitor and the other live ones. If this monitor does not vote "failing"
 * but another does, store the first such monitor's result in *failure_out.
 */
static struct probe_tally count_votes(const struct entry *entry, struct probe_result *failure_out)
{
	struct shared_entry votes[SHARED_MONITORS_MAX];
	size_t count =
		shared_state_get(entry->owner->shared, SHARED_PROBE, span_str(entry->name), votes);
	struct shared_view view = shared_state_view(entry->owner->shared);
	struct probe_tally tally = { .failing = entry->vote == PROBE_VOTE_FAILING,
				     .unconfirmed = entry->vote == PROBE_VOTE_UNCONFIRMED,
				     .quorum = view.quorum,
				     .is_settled = view.is_settled };

	for (size_t i = 0; i < count; i++) {
		enum probe_vote vote;

		if (votes[i].is_own || !votes[i].is_live)
			continue;
		vote = probe_health_read_vote(votes[i].value,
					      tally.failing == 0 ? failure_out : NULL);
		tally.failing += vote == PROBE_VOTE_FAILING ? 1 : 0;
		tally.unconfirmed += vote == PROBE_VOTE_UNCONFIRMED ? 1 : 0;
	}
	return tally;
}

/* --- Events. */

/* Return the text for an event's output field, which is stored in out. */
static struct span describe(const struct entry *e, const char *detail, struct err *out)
{
	if (e->spec->command != NULL)
		(void)err_set(out, 0, "%s", detail);
	else
		(void)err_set(out, 0, "%.*s: %s", TARGET_TEXT_BYTES, e->spec->shown, detail);
	return span_str(out->text);
}

/*
 * Return the component at fault for a failure, as an event names it. failing_count is the number of
 * monitors that vote "failing". The result may be stored in room.
 */
static const char *blame_of(const struct entry *entry, const struct probe_result *result,
			    uint32_t failing_count, struct err *room)
{
	bool is_silence =
		entry->spec->command == NULL && (result->cause.kind == CAUSE_NO_RESPONSE ||
						 result->cause.kind == CAUSE_UNREACHABLE);

	if (result->outcome == PROBE_UNCHECKED) {
		/* This monitor was unable to check, so it blames itself. */
		(void)err_set(room, 0, "observer:%s", shared_state_name(entry->owner->shared));
		return room->text;
	}
	if (entry->health.state != PEER_DOWN)
		return "unknown";
	if (result->blame == PROBE_BLAME_PROCESS)
		return "process";
	if (result->blame == PROBE_BLAME_HOST)
		return "host";
	/* Silence is blamed on the host only if several monitors observe it. */
	return is_silence && failing_count > 1 ? "host" : "unknown";
}

/*
 * Post an event for a probe's new state. Unless the probe is up, failure supplies the cause, and
 * failing_count is the number of monitors that vote "failing".
 */
static void report_state(struct entry *entry, const struct probe_result *failure,
			 uint32_t failing_count)
{
	const struct subject *subject = subject_of(entry);
	struct event change = { .name = entry->name,
				.type = SUBJECT_PROBE,
				.state = entry->health.state,
				.previous = subject == NULL ? PEER_UNKNOWN : subject->state,
				.cause = { .kind = CAUSE_HEARD },
				.blame = "-" };
	struct err output, blame;

	if (change.state != PEER_UP) {
		change.cause = failure->cause;
		change.output = describe(entry, failure->detail.text, &output);
		change.blame = blame_of(entry, failure, failing_count, &blame);
	}
	if (change.state == PEER_DOWN)
		entry->is_degraded = false; /* being down replaces being degraded */
	subject_table_update(entry->owner->subjects, &change);
}

/*
 * Tell the subject table if a probe that is up has become degraded, has a new warning, or is no
 * longer degraded. entry->is_degraded is what was last reported.
 */
static void report_degraded(struct entry *entry)
{
	bool is_degraded = probe_health_is_degraded(&entry->health);
	struct event_cause new_warning = { .kind = probe_health_new_warning(&entry->health) };
	struct err output;

	if (entry->health.state != PEER_UP)
		return;
	if (!is_degraded) {
		if (entry->is_degraded) {
			entry->is_degraded = false;
			(void)subject_set_degraded(subject_of(entry), false); /* it is up */
		}
		return;
	}
	if (entry->last.outcome != PROBE_DEGRADED)
		return; /* the last check has no warning to describe */
	if (entry->is_degraded && new_warning.kind == CAUSE_NONE &&
	    subject_of(entry)->suppression.is_degraded)
		return; /* there is nothing new to report, and no operator has cleared it */
	entry->is_degraded = true;
	probe_health_mark_reported(&entry->health);
	(void)subject_degrade(
		subject_of(entry), new_warning.kind == CAUSE_NONE ? entry->last.cause : new_warning,
		entry->last.warnings,
		describe(entry, entry->last.detail.text, &output)); /* the subject is up */
}

static void decide(struct entry *e)
{
	struct probe_result failure = e->last;
	struct probe_tally tally;

	share_vote(e);
	tally = count_votes(e, &failure);
	if (probe_health_decide(&e->health, &tally))
		report_state(e, e->health.state == PEER_DOWN ? &failure : &e->last, tally.failing);
	report_degraded(e);
}

/* --- The history. */

static void save_checks(struct entry *e)
{
	probe_history_save(&e->history, e->name, false, journal_store_history, e->owner->journal);
	e->saved_ms = clock_wall_ms();
}

static void save_failures(struct entry *e)
{
	char line[sizeof("failures\t\t") + HEARTBEAT_NAME_BYTES + NUM_TEXT_BYTES];

	e->saved_failures = probe_health_failure_count(&e->health);
	(void)snprintf(line, sizeof(line), "failures\t%s\t%" PRIu64, e->name, e->saved_failures);
	journal_store_history(e->owner->journal, span_str(line));
}

static void save_changed_failures(struct entry *e)
{
	if (probe_health_failure_count(&e->health) != e->saved_failures)
		save_failures(e);
}

/* Apply a line from save_failures, and ignore any other. */
static void restore_failures(const struct probe_table *t, struct span line)
{
	struct span type, name;
	uint64_t count;
	struct entry *e;

	if (!span_cut(&line, '\t', &type) || !span_equal(type, SPAN_LITERAL("failures")) ||
	    !span_cut(&line, '\t', &name))
		return;
	e = find(&t->prepared, name);
	if (e != NULL && num_parse(line, 0, UINT32_MAX, &count) == 0)
		e->saved_failures = count;
}

/* Return whether a check may correct the availability that the probe's states imply. */
static bool may_correct_availability(const struct entry *entry, const struct subject *subject,
				     bool is_down)
{
	if (entry->checked_ms == 0 || subject == NULL)
		return false; /* there is no earlier check or state */
	if (subject_maintenance_ms(subject) != 0 || entry->health.is_blind)
		return false;
	/* If the other monitors have overruled this one's vote, its checks correct nothing. */
	return is_down == (entry->vote != PROBE_VOTE_PASSING);
}

/* Return whether to write the unsaved checks to the journal now. */
static bool is_save_due(const struct entry *entry, const struct probe_bucket *check)
{
	const struct probe_bucket *unsaved = &entry->history.unsaved;

	/*
	 * Unsaved failures look like uptime, so save them once they amount to the detection time.
	 */
	if (unsaved->lost_ms >=
	    (int64_t)num_max(entry->spec->fall * entry->spec->interval_ms, UNSAVED_MIN_MS))
		return true;
	return check->start_ms - entry->saved_ms >=
	       (unsaved->lost_ms != 0 ? SAVE_MS : SAVE_IDLE_MS);
}

/* Add a check to the probe's counters and history, and save the history if that is due. */
static void count_check(struct entry *entry, const struct probe_result *result)
{
	const struct subject *subject = subject_of(entry);
	const struct probe_bucket *unsaved = &entry->history.unsaved;
	struct probe_bucket check = { .start_ms = clock_wall_ms(), .checks = 1 };
	/*
	 * A check stands for the time since the previous one, but at most for one interval and its
	 * own duration.
	 */
	uint64_t covered_ms = num_min(check.start_ms - num_min(entry->checked_ms, check.start_ms),
				      entry->spec->interval_ms + result->took_us / 1000);
	bool is_down = entry->health.state == PEER_DOWN;

	check.failed = result->outcome == PROBE_FAILED || result->outcome == PROBE_UNRESOLVED;
	check.total_us = check.max_us =
		check.failed ? 0 : (uint32_t)num_min(result->took_us, UINT32_MAX);
	/*
	 * lost_ms corrects the downtime that the probe's states imply. It is +covered_ms for a
	 * failure while the probe is up, -covered_ms for a success while it is down, and otherwise
	 * 0.
	 */
	if (may_correct_availability(entry, subject, is_down))
		check.lost_ms = ((int32_t)check.failed - (is_down ? 1 : 0)) * (int32_t)covered_ms;
	entry->checks++;
	entry->failed += check.failed;
	probe_history_add(&entry->history, &check);
	if (!is_save_due(entry, &check))
		return;
	/*
	 * Record that the monitor is running, so that a crash does not exclude these checks' time.
	 */
	if (unsaved->lost_ms != 0)
		journal_mark_uptime(entry->owner->journal);
	save_checks(entry);
}

static void save_history(void *arg)
{
	const struct probe_table *t = arg;
	const struct probe_set *set = &t->current;

	for (size_t i = 0; i < set->names.count && i < CHECKPOINT_PROBES; i++)
		probe_history_save(&set->entries[i]->history, set->entries[i]->name, true,
				   journal_store_history, t->journal);
	for (size_t i = 0; i < set->names.count; i++)
		if (set->entries[i]->saved_failures > 0)
			save_failures(set->entries[i]);
}

static void restore_history(void *arg, struct span line)
{
	const struct probe_table *t = arg;
	struct probe_record record;
	struct entry *e =
		probe_history_parse(line, &record) ? find(&t->prepared, record.name) : NULL;

	if (e != NULL)
		probe_history_restore(&e->history, &record);
	else
		restore_failures(t, line);
}

/* --- Checks. */

static void schedule(struct entry *e, uint64_t at_ms)
{
	e->due_ms = at_ms;
	loop_timer_set(e->timer, at_ms);
}

static void assign_phase(struct entry *e)
{
	e->phase = e->owner->next_phase;
	e->owner->next_phase = (e->phase + GOLDEN_STEPS) % PHASE_STEPS;
}

/* Schedule a check for the next time at which the probe's phase comes around. */
static void schedule_in_phase(struct entry *e)
{
	uint64_t interval_ms = e->spec->interval_ms, now_ms = loop_now_ms(e->owner->loop);
	uint64_t offset_ms = (uint64_t)e->phase * BATCHES / PHASE_STEPS * interval_ms / BATCHES;

	schedule(e, now_ms + interval_ms - (now_ms + offset_ms) % interval_ms);
}

/* Record the result of a probe's check, schedule the next check, and report any change of state. */
static void on_result(void *arg, const struct probe_result *checked)
{
	struct entry *entry = arg;
	struct probe_result result = *checked;

	if (result.outcome != PROBE_UNCHECKED)
		count_check(entry, &result);
	probe_health_add(&entry->health, &result, entry->spec->rise, entry->spec->fall);
	if (entry->spec->interval_ms >= UNSAVED_MIN_MS)
		save_changed_failures(entry);
	entry->check = NULL;
	entry->last = result;
	entry->checked_ms = clock_wall_ms();
	/* An outage does not make the certificate's expiry unknown. */
	if (result.certificate_expires_ms != 0 || result.outcome == PROBE_PASSED)
		entry->certificate_expires_ms = result.certificate_expires_ms;
	/*
	 * If the check could not start, move it within the interval: hung checks of other probes
	 * may use up the descriptors at the same point of every interval.
	 */
	if (result.cause.kind == CAUSE_START_FAILED)
		assign_phase(entry);
	schedule_in_phase(entry);
	decide(entry);
}

static void on_due(void *arg)
{
	struct entry *e = arg;

	/* The timer is more than an interval late, so this monitor was stalled. */
	if (loop_now_ms(e->owner->loop) > e->due_ms + e->spec->interval_ms) {
		probe_health_expire(&e->health);
		share_vote(e);
	}
	e->check = probe_start(e->owner->runner, e->spec, on_result, e);
}

static void cancel_check(struct entry *e)
{
	probe_cancel(e->check);
	e->check = NULL;
	loop_timer_set(e->timer, UINT64_MAX);
	save_checks(e);
	save_changed_failures(e);
}

/* --- The shared state. */

/*
 * Make this monitor's shared vote agree with its present one. The two differ if the vote was cast
 * before a restart, or if its probe has been removed.
 */
static void correct_own_vote(void *arg, const struct shared_entry *stored)
{
	struct probe_table *t = arg;
	struct entry *entry = find(&t->current, stored->key);
	enum probe_vote stored_vote = probe_health_read_vote(stored->value, NULL);
	char name[SHARED_KEY_BYTES + 1];

	if (!stored->is_own)
		return;
	if (stored_vote == (entry == NULL ? PROBE_VOTE_PASSING : entry->vote))
		return; /* they agree */
	if (entry == NULL) {
		/* The probe has been removed, so withdraw the vote. */
		(void)snprintf(name, sizeof(name), "%.*s", (int)stored->key.len, stored->key.data);
		put_vote(t, name, PROBE_VOTE_PASSING, NULL);
		return;
	}
	/*
	 * The probe was failing here before the restart, and is not known to be up. Continue from
	 * that failure, so that a recovery takes `rise` checks.
	 */
	if (stored_vote != PROBE_VOTE_PASSING && entry->health.state != PEER_UP &&
	    probe_health_vote(&entry->health) == PROBE_VOTE_PASSING)
		probe_health_restore(&entry->health, entry->health.state, /* was_failing */ true,
				     entry->is_degraded);
	/* share_vote replaces this vote if the present one differs. */
	entry->vote = stored_vote;
	share_vote(entry);
}

static void on_shared_entry(void *arg, const struct shared_entry *shared)
{
	struct probe_table *t = arg;
	struct entry *e = find(&t->current, shared->key);

	if (t->is_stopped)
		return;
	correct_own_vote(t, shared);
	if (e != NULL)
		decide(e);
}

static void on_shared_view(void *arg)
{
	struct probe_table *t = arg;

	for (size_t i = 0; i < t->current.names.count && !t->is_stopped; i++)
		decide(t->current.entries[i]);
}

/* --- Loading. */

static void free_entry(struct entry *e)
{
	if (e == NULL)
		return;
	probe_cancel(e->check);
	loop_timer_free(e->timer);
	probe_spec_release(e->spec);
	mem_free(e);
}

static void release_set(struct probe_set *set)
{
	for (size_t i = 0; i < set->names.count; i++)
		free_entry(set->entries[i]);
	mem_free(set->entries);
	map_release(&set->names);
	*set = (struct probe_set){ .entries = NULL };
}

/* Validate a [probe] section, and add an entry for it to set. The probe is not started yet. */
static int add_entry(struct probe_set *set, const struct config_section *section,
		     struct probe_tls_pool *pool, struct err *err)
{
	struct span name = span_str(section->name);
	size_t count = set->names.count;
	struct probe_spec *spec;
	struct entry *entry;
	const char *invalid_key;
	struct err why;
	struct probe_settings settings = *(const struct probe_settings *)section->values;
	int error;

	/* A value that comes from a pattern need not apply to this probe's kind of target. */
	settings.inherits_redirects = !config_section_has_key(section, "redirects");
	settings.inherits_certificate_warning =
		!config_section_has_key(section, "certificate-warning");
	error = probe_spec_open(&spec, &settings, pool, &invalid_key, &why);
	if (error < 0) {
		(void)config_section_error(section, invalid_key, err, "%s: %s", invalid_key,
					   why.text);
		return err_hint(err, error, "%s", why.hint);
	}
	entry = mem_zalloc(1, sizeof(*entry) + name.len + 1);
	memcpy(entry->name, name.data, name.len);
	entry->spec = spec;
	set->entries = mem_room(set->entries, count, &set->cap, sizeof(set->entries[0]));
	set->entries[count] = entry;
	(void)map_add(&set->names, name, count); /* section names are unique */
	return 0;
}

/* Fill set with an entry for each [probe] section. On failure, leave it empty. */
static int load_set(struct probe_set *set, const struct config_sections *sections, struct err *err)
{
	const struct config_section *section = NULL;
	struct probe_tls_pool pool = { .first = NULL };
	int r = 0;

	map_init(&set->names, 0); /* no seed: the names are configured */
	while (r == 0 &&
	       (section = config_sections_next(sections, &probe_section, section)) != NULL)
		if (!section->is_pattern)
			r = add_entry(set, section, &pool, err);
	probe_tls_pool_release(&pool);
	for (size_t i = 0; r == 0 && i < set->names.count; i++)
		if (probe_spec_warn(set->entries[i]->spec))
			break; /* one warning is enough */
	if (r < 0)
		release_set(set);
	return r;
}

/* Start a new or changed probe. old is the entry that it replaces, or NULL. */
static void start_entry(struct probe_table *t, struct entry *entry, const struct entry *old,
			uint64_t delay_ms)
{
	const struct subject *subject;

	entry->owner = t;
	entry->timer = loop_timer_new(t->loop, on_due, entry);
	assign_phase(entry);
	subject = subject_of(entry);
	/* Continue from the state that was last reported for this probe. */
	if (subject != NULL) {
		struct event last = subject_last_event(subject);

		entry->is_degraded = subject->suppression.is_degraded;
		probe_health_restore(&entry->health, subject->state,
				     /* was_failing */ subject->suppression.state == PEER_DOWN,
				     entry->is_degraded);
		entry->health.is_blind = event_lacks_evidence(&last);
		if (entry->is_degraded)
			probe_health_restore_warnings(&entry->health, last.warnings);
	}
	if (old == NULL) {
		probe_health_restore_failure_count(&entry->health, entry->saved_failures);
	} else { /* the failures of the old settings no longer count */
		entry->history = old->history;
		entry->saved_failures = old->saved_failures;
	}
	entry->vote = old == NULL ? PROBE_VOTE_PASSING : old->vote;
	share_vote(entry);
	/* Make the first check after delay_ms, but within one interval. */
	schedule(entry, clock_now_ms() + delay_ms % entry->spec->interval_ms);
}

static void retire_if_undeclared(void *arg, struct subject *subject)
{
	const struct probe_table *t = arg;

	if (subject_type(subject) == SUBJECT_PROBE &&
	    find(&t->current, span_str(subject_name(subject))) == NULL)
		subject_retire(subject);
}

/* --- Public functions. */

struct probe_table *probe_table_new(struct loop *loop, struct subject_table *subjects,
				    struct shared_state *shared, struct probe_runner *runner,
				    struct journal *journal)
{
	struct probe_table *t = mem_zalloc(1, sizeof(*t));

	*t = (struct probe_table){ .loop = loop,
				   .subjects = subjects,
				   .shared = shared,
				   .journal = journal,
				   .runner = runner };
	shared_state_subscribe(shared, SHARED_PROBE,
			       &(struct shared_subscriber){ .on_entry = on_shared_entry,
							    .on_view = on_shared_view,
							    .arg = t });
	journal_subscribe(journal, &(struct journal_subscriber){ .on_checkpoint = save_history,
								 .on_history = restore_history,
								 .arg = t });
	return t;
}

void probe_table_free(struct probe_table *t)
{
	if (t == NULL)
		return;
	release_set(&t->prepared);
	release_set(&t->current);
	mem_free(t);
}

int probe_table_check(const struct config_sections *sections, struct err *err)
{
	struct probe_set set = { .entries = NULL };
	int r = load_set(&set, sections, err);

	release_set(&set);
	return r;
}

int probe_table_prepare(struct probe_table *t, const struct config_sections *sections,
			struct err *err)
{
	release_set(&t->prepared);
	return load_set(&t->prepared, sections, err);
}

void probe_table_adopt(struct probe_table *t)
{
	struct probe_set before = t->current;
	uint64_t started_count = 0;

	t->current = t->prepared;
	t->prepared = (struct probe_set){ .entries = NULL };
	for (size_t i = 0; i < t->current.names.count; i++) {
		struct entry *entry = t->current.entries[i];
		const uint64_t *index = map_find(&before.names, span_str(entry->name));
		struct entry *old = index == NULL ? NULL : before.entries[*index];

		if (old == NULL || old->spec->hash != entry->spec->hash) {
			/* The probe is new or has changed. */
			start_entry(t, entry, old, started_count++ * FIRST_CHECK_SPACING_MS);
			continue;
		}
		/*
		 * It is unchanged, so keep the old entry, with its state and schedule. Give it the
		 * new spec, which has the same settings but a freshly loaded CA store.
		 */
		probe_spec_release(old->spec);
		old->spec = probe_spec_retain(entry->spec);
		free_entry(entry);
		t->current.entries[i] = old;
		before.entries[*index] = NULL;
	}
	release_set(&before);
	shared_state_each(t->shared, SHARED_PROBE, correct_own_vote, t);
	subject_table_each(t->subjects, retire_if_undeclared, t);
}

void probe_table_stop(struct probe_table *t)
{
	t->is_stopped = true;
	for (size_t i = 0; i < t->current.names.count; i++)
		cancel_check(t->current.entries[i]);
}

bool probe_table_details(const struct probe_table *t, struct span name, struct probe_details *out)
{
	const struct entry *e = t == NULL ? NULL : find(&t->current, name);

	if (e == NULL)
		return false;
	*out = (struct probe_details){ .target = e->spec->shown,
				       .history = &e->history,
				       .is_stale = e->health.is_stale,
				       .checks = e->checks,
				       .failed = e->failed,
				       .checked_ms = e->checked_ms,
				       .latency_us = e->last.took_us,
				       .certificate_expires_ms = e->certificate_expires_ms,
				       .last_check = e->checked_ms == 0 ? NULL : &e->last,
				       .result = e->last.detail.text };
	return true;
}
