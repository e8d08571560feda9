/*
 * Runs three monitors through random schedules of faults, and compares the messages that arrive
 * with the true history of the subjects. A failure prints the seed of its run.
 */
#include "core/alert/alert.h"

#include "unit/core/alert/world.h"

enum {
	SUBJECTS =
		4, /* an even one gets a new incarnation with each recovery, an odd one has none */
	CHAIN = 3, /* in a run with dependencies, subject 2 depends on 1, and 1 on 0 */
	OUTAGES_MAX = 128,
	LAG_MS = 1500, /* a monitor notices a change within this time */
	SLACK_MS = LAG_MS + SECOND, /* and the clocks differ too */
	AFTER_MS = 12000, /* of the second receiver */
	FAULTS_MS = 150000,
	CALM_MS = 70000
};

enum level {
	RECEIVER_FAULTS,
	CRASHES, /* of one monitor at a time */
	PARTITIONS /* and any number of crashes */
};

struct outage {
	uint32_t subject;
	uint64_t started_ms, ended_ms; /* ended_ms is 0 while it lasts */
	uint64_t announced_ms; /* when is_announced became true */
	uint64_t maintained_ms; /* the last time at which it was in maintenance, or 0 */
	bool is_witnessed; /* a monitor has observed it for long enough that it must be delivered */
	bool is_announced; /* a monitor has observed it outside maintenance */
};

struct truth {
	uint32_t outage; /* the current one, or 0 */
	uint64_t incarnation, changed_ms;
	bool is_maintained;
};

/* What one monitor believes about a subject. */
struct belief {
	uint32_t outage;
	uint64_t incarnation, since_ms, observed_ms, update_ms;
	bool is_maintained, is_suspect, is_known, has_lasted;
	bool is_continued; /* it has missed a recovery, and believes in one long failure */
};

struct run {
	struct world world;
	uint64_t seed;
	enum level level;
	bool has_chain;
	uint32_t root_receivers; /* those that select subject 0 */
	struct truth truths[SUBJECTS];
	struct belief beliefs[MONITORS][SUBJECTS];
	struct outage outages[OUTAGES_MAX];
	uint32_t outage_count;
};

static void require(const struct run *r, bool holds, const char *rule)
{
	if (holds)
		return;
	for (const struct outage *o = r->outages + 1; o <= r->outages + r->outage_count; o++)
		print_message("# outage %td of subject %u: %llu to %llu ms\n", o - r->outages,
			      o->subject, (unsigned long long)o->started_ms,
			      (unsigned long long)o->ended_ms);
	for (const struct notice *n = r->world.notices;
	     n < r->world.notices + r->world.notice_count; n++)
		print_message(
			"# %6llu ms: monitor %zu to %zu: %s subject %u outage %u kind %u %llx\n",
			(unsigned long long)n->at_ms, n->monitor, n->receiver,
			n->is_resolved ? "resolved" : "firing", n->tag.subject, n->tag.outage,
			n->tag.kind, (unsigned long long)n->id);
	fail_msg("HOLDFAST_SEED=%llu, level %d: %s", (unsigned long long)r->seed, r->level, rule);
}

/* --- The subjects, and the monitors' beliefs. */

static uint32_t receivers_of(const struct run *r, uint32_t subject)
{
	return subject == 0 ? r->root_receivers : 3;
}

static bool is_dependent(const struct run *r, uint32_t subject)
{
	return r->world.dependencies[subject] != 0;
}

static void report(struct run *r, struct node *n, uint32_t subject, bool is_restored)
{
	const struct belief *b = &r->beliefs[n->index][subject];
	struct tag tag = { subject, b->outage, ALERT_DOWN, receivers_of(r, subject), subject / 3 };
	struct alert_observation o = { .failure.fact = b->incarnation,
				       .since_ms = b->since_ms,
				       .is_restored = is_restored,
				       .is_paused = b->is_maintained,
				       .is_masked = b->is_maintained && b->outage != 0 &&
						    !b->is_suspect };

	if (b->outage != 0)
		o.health = b->is_maintained || b->is_suspect ? ALERT_UNDECIDED : ALERT_FAILING;
	if (!r->outages[b->outage].is_announced)
		r->outages[b->outage].announced_ms = r->world.now_ms;
	r->outages[b->outage].is_announced |= o.health == ALERT_FAILING;
	node_observe(n, tag, o);
	tag.kind = ALERT_SUSPECT;
	o.is_masked = false;
	o.delay_ms = 5 * SECOND;
	if (b->outage != 0)
		o.health = b->is_suspect && !b->is_maintained ? ALERT_FAILING : ALERT_UNDECIDED;
	node_observe(n, tag, o);
}

/* An isolated monitor cannot reach subject 0, and hears nothing new about subject 1. */
static void update_belief(struct run *r, struct node *n, uint32_t subject)
{
	struct belief *b = &r->beliefs[n->index][subject];
	const struct truth *t = &r->truths[subject];
	uint64_t now_ms = r->world.now_ms;
	bool is_suspect = n->is_isolated && subject == 0 && t->outage != 0;

	if (b->is_known && b->outage == t->outage && b->is_maintained == t->is_maintained &&
	    b->is_suspect == is_suspect) {
		b->has_lasted |= b->outage != 0 && !b->is_maintained && !b->is_suspect &&
				 now_ms > b->observed_ms + ALERT_SKEW_MS + DETECT_MS;
		return;
	}
	if (b->update_ms == 0)
		b->update_ms = now_ms + unit_below(&r->world.random, LAG_MS);
	if (now_ms < b->update_ms || (n->is_isolated && subject == 1))
		return;
	if (t->outage == 0 && b->has_lasted && !b->is_continued &&
	    r->outages[b->outage].ended_ms == t->changed_ms)
		r->outages[b->outage].is_witnessed = true;
	*b = (struct belief){ .outage = t->outage,
			      .incarnation = t->incarnation,
			      .since_ms = b->outage != 0 && t->outage != 0 ? b->since_ms
									   : time_of(n).wall_ms,
			      .observed_ms = now_ms,
			      .is_maintained = t->is_maintained,
			      .is_suspect = is_suspect,
			      .is_continued = b->outage != 0 && t->outage != 0 &&
					      (b->is_continued || b->outage != t->outage),
			      .is_known = true };
	report(r, n, subject, false);
}

static void flip_subject(struct run *r, uint32_t subject)
{
	struct truth *t = &r->truths[subject];

	t->changed_ms = r->world.now_ms;
	if (t->outage != 0) {
		r->outages[t->outage].ended_ms = t->changed_ms;
		t->outage = 0;
		t->incarnation += subject % 2 == 0;
	} else if (r->outage_count + 1 < OUTAGES_MAX) {
		t->outage = ++r->outage_count;
		r->outages[t->outage] =
			(struct outage){ .subject = subject, .started_ms = t->changed_ms };
	}
}

/* Let the chain fail or recover together. The monitors notice its subjects in any order. */
static void flip_chain(struct run *r)
{
	bool fails = one_in(&r->world, 2);

	for (uint32_t i = 0; i < CHAIN; i++)
		if (fails != (r->truths[i].outage != 0) &&
		    r->world.now_ms > r->truths[i].changed_ms + 2 * LAG_MS)
			flip_subject(r, i);
}

/* --- Faults. */

static void restart(struct run *r, struct node *n)
{
	node_start(n);
	for (uint32_t i = 0; i < SUBJECTS; i++) {
		r->beliefs[n->index][i].observed_ms = r->world.now_ms;
		r->beliefs[n->index][i].update_ms = 0;
		if (r->beliefs[n->index][i].is_known)
			report(r, n, i, true);
	}
}

/* No design can keep what exists only on a disk that is lost. */
static bool is_all_saved(const struct world *w)
{
	for (const struct node *n = w->nodes; n < w->nodes + MONITORS; n++)
		for (size_t i = 0; i <= MONITORS; i++)
			if (n->core == NULL || n->queues[i].count > 0)
				return false;
	return true;
}

static bool may_crash(const struct run *r)
{
	for (const struct node *n = r->world.nodes; n < r->world.nodes + MONITORS; n++)
		if (n->core == NULL || r->world.now_ms < n->booted_ms + DETECT_MS)
			return r->level == PARTITIONS;
	return r->level >= CRASHES;
}

static void inject_faults(struct run *r)
{
	struct world *w = &r->world;
	struct node *n = &w->nodes[unit_below(&w->random, MONITORS)];
	uint32_t subject = (uint32_t)unit_below(&w->random, SUBJECTS);
	size_t receiver = unit_below(&w->random, RECEIVERS);
	enum fault fault = (enum fault)unit_below(&w->random, r->level == RECEIVER_FAULTS ? 3 : 4);

	if (one_in(w, 60) && w->now_ms > r->truths[subject].changed_ms + 2 * LAG_MS)
		flip_subject(r, subject);
	if (r->has_chain && one_in(w, 250))
		flip_chain(r);
	if (one_in(w, r->truths[subject].is_maintained ? 80 : 600))
		r->truths[subject].is_maintained ^= true;
	for (const struct truth *t = r->truths; t < r->truths + SUBJECTS; t++)
		if (t->outage != 0 && t->is_maintained)
			r->outages[t->outage].maintained_ms = w->now_ms;
	if (one_in(w, 150))
		n->faults[receiver] = fault;
	if (one_in(w, 200))
		for (size_t i = 0; i < MONITORS; i++)
			w->nodes[i].faults[receiver] = one_in(w, 4) ? WORKS : fault;
	if (r->level >= PARTITIONS && one_in(w, n->is_isolated ? 250 : 400))
		n->is_isolated ^= true;
	if (n->core == NULL && one_in(w, 80)) {
		restart(r, n);
	} else if (n->core != NULL && may_crash(r) &&
		   one_in(w, n->attempts[receiver].notices != NULL ? 60 : 400)) {
		bool loses_disk = is_all_saved(w) && one_in(w, 2);

		node_crash(n, loses_disk);
		if (loses_disk)
			memset(r->beliefs[n->index], 0, sizeof(r->beliefs[0]));
	}
}

static void advance(struct run *r, uint64_t for_ms, bool has_faults)
{
	struct world *w = &r->world;

	for (uint64_t until_ms = w->now_ms + for_ms; w->now_ms < until_ms; world_step(w)) {
		if (has_faults)
			inject_faults(r);
		for (struct node *n = w->nodes; n < w->nodes + MONITORS; n++)
			for (uint32_t i = 0; i < SUBJECTS && n->core != NULL; i++)
				update_belief(r, n, i);
	}
}

static void repair(struct run *r)
{
	for (struct node *n = r->world.nodes; n < r->world.nodes + MONITORS; n++) {
		n->is_isolated = false;
		n->faults[0] = n->faults[1] = WORKS;
		if (n->core == NULL)
			restart(r, n);
	}
	for (size_t i = 0; i < SUBJECTS; i++)
		r->truths[i].is_maintained = false;
}

/* --- The rules. */

/* Return the neighboring notice about the same alert at the same receiver, or NULL. */
static const struct notice *neighbor(const struct world *w, const struct notice *n, int direction)
{
	for (size_t i = (size_t)(n - w->notices + direction); i < w->notice_count;
	     i += (size_t)direction)
		if (w->notices[i].id == n->id && w->notices[i].receiver == n->receiver &&
		    w->notices[i].message != n->message)
			return &w->notices[i];
	return NULL;
}

static void check_receivers_know_the_truth(const struct run *r)
{
	const struct world *w = &r->world;
	bool is_firing[RECEIVERS][SUBJECTS] = { { false } };

	for (const struct notice *n = w->notices; n < w->notices + w->notice_count; n++) {
		if (n->is_resolved || neighbor(w, n, 1) != NULL)
			continue;
		require(r, r->truths[n->tag.subject].outage != 0, "an alert has no recovery");
		is_firing[n->receiver][n->tag.subject] |= n->tag.kind == ALERT_DOWN;
	}
	for (uint32_t i = 0; i < SUBJECTS * RECEIVERS; i++) {
		uint32_t subject = i / RECEIVERS, receiver = i % RECEIVERS;

		if (r->truths[subject].outage == 0 ||
		    (receivers_of(r, subject) >> receiver & 1) == 0)
			continue;
		/* The alert of a dependency stands for it. */
		is_firing[receiver][subject] |=
			is_dependent(r, subject) && is_firing[receiver][subject - 1];
		require(r, is_firing[receiver][subject], "a failure is not firing");
	}
}

/* Outages may share an incident if they are close together, or if a recovery was missed. */
static bool was_delivered(const struct run *r, const struct outage *o)
{
	const struct world *w = &r->world;
	uint64_t margin_ms = r->level == PARTITIONS ? ALERT_SKEW_MS + SLACK_MS : 0;

	for (const struct notice *n = w->notices; n < w->notices + w->notice_count; n++) {
		const struct notice *next = neighbor(w, n, 1);

		if (n->receiver != 0 || n->tag.kind != ALERT_DOWN || n->tag.subject != o->subject)
			continue;
		if (&r->outages[n->tag.outage] == o)
			return true;
		if (n->is_resolved && n->started_ms <= o->ended_ms + SLACK_MS + margin_ms &&
		    n->ended_ms + margin_ms >= o->started_ms)
			return true;
		if (n->is_resolved || n->at_ms > o->ended_ms || next == NULL)
			continue;
		if (r->level == PARTITIONS && next->at_ms >= o->started_ms)
			return true;
	}
	return false;
}

/* Return whether the first receiver has got, or was spared, an alert that stands for an outage. */
static bool is_excused(const struct run *r, const struct outage *o)
{
	uint64_t margin_ms =
		SLACK_MS + (r->level == RECEIVER_FAULTS ? 0 : GRACE_MS + ALERT_SKEW_MS);
	/* Maintenance defers a suppressed alert, so an outage that ends in it may last longer. */
	bool has_ended_in_maintenance =
		o->maintained_ms != 0 && o->ended_ms <= o->maintained_ms + margin_ms;
	uint64_t explained_ms = has_ended_in_maintenance ? o->started_ms : o->ended_ms;

	if (!is_dependent(r, o->subject) || (receivers_of(r, o->subject - 1) & 1) == 0)
		return false;
	/* The dependency's own outages are checked too, so the chain ends in a delivered alert. */
	for (const struct outage *d = r->outages + 1; d <= r->outages + r->outage_count; d++)
		if (d->subject == o->subject - 1 && d->is_announced &&
		    d->started_ms <= o->ended_ms + DEPENDENCY_WAIT_MS + margin_ms &&
		    explained_ms <= d->ended_ms + GRACE_MS + margin_ms)
			return true;
	/* An isolated monitor misses a recovery, so the alert that it sends lasts longer. */
	for (const struct notice *n = r->world.notices;
	     n < r->world.notices + r->world.notice_count && r->level == PARTITIONS; n++)
		if (n->receiver == 0 && n->is_resolved && n->tag.kind == ALERT_DOWN &&
		    n->tag.subject == o->subject - 1 && n->started_ms <= o->ended_ms &&
		    o->ended_ms <= n->ended_ms + GRACE_MS)
			return true;
	return false;
}

/* Return the time that o has to end after d. Only the first recovery during o grants any. */
static uint64_t grace_after(const struct run *r, const struct outage *o, const struct outage *d)
{
	for (const struct outage *e = r->outages + 1; e < d; e++)
		if (e->subject == d->subject && e->ended_ms + SLACK_MS > o->started_ms)
			return 0;
	return GRACE_MS;
}

/*
 * No alert is sent about a failure that has come and gone with its dependency's, whichever the
 * monitors have noticed first. That requires the receiver to get the dependency's alert.
 */
static void check_suppression(const struct run *r, const struct notice *n)
{
	const struct outage *o = &r->outages[n->tag.outage];

	if (!is_dependent(r, o->subject))
		return;
	for (const struct notice *m = r->world.notices;
	     m < r->world.notices + r->world.notice_count; m++) {
		const struct outage *d = &r->outages[m->tag.outage];

		require(r,
			m->receiver != 0 || n->receiver != 0 || d->subject != o->subject - 1 ||
				d->announced_ms + SECOND > o->announced_ms + DEPENDENCY_WAIT_MS ||
				o->ended_ms + SLACK_MS > d->ended_ms + grace_after(r, o, d) ||
				d->started_ms > o->ended_ms,
			"an alert was not suppressed");
	}
}

static void check_notice(const struct run *r, const struct notice *n)
{
	const struct notice *before = neighbor(&r->world, n, -1);
	const struct outage *o = &r->outages[n->tag.outage];

	require(r, before != NULL || !n->is_resolved, "a recovery precedes its alert");
	require(r, o->is_announced || n->tag.kind != ALERT_DOWN, "an alert during maintenance");
	if (r->level == PARTITIONS)
		return;
	require(r, !n->is_resolved || n->ended_ms >= o->ended_ms, "a recovery is premature");
	/* Monitors may open an incident just as the generation floor rises. */
	for (const struct notice *m = r->world.notices; m < n && r->world.history_max == 0; m++)
		require(r, m->id == n->id || m->tag.outage != n->tag.outage,
			"an outage has two IDs");
	if (r->level == CRASHES)
		return;
	require(r, before == NULL || (n->is_resolved && !before->is_resolved), "a duplicate");
	check_suppression(r, n);
	require(r, n->receiver == 0 || o->ended_ms + SLACK_MS >= o->started_ms + AFTER_MS,
		"a short outage was escalated");
	for (const struct notice *m = r->world.notices; m < n; m++) {
		if (m->receiver != n->receiver || m->tag.subject != n->tag.subject)
			continue;
		require(r, m->tag.outage <= n->tag.outage, "outages are out of order");
		require(r, m->id != n->id || m->tag.outage == n->tag.outage, "an ID is reused");
	}
}

static void simulate(uint64_t seed, enum level level, bool has_chain)
{
	struct run r = {
		.world = { .random = seed, .count = MONITORS, .receiver_count = RECEIVERS },
		.seed = seed,
		.level = level,
		.has_chain = has_chain,
		.root_receivers = has_chain ? 1 + (uint32_t)(seed % 3) : 3
	};
	struct world *w = &r.world;

	w->routes[0].group_wait_ms = unit_below(&w->random, 3) * SECOND;
	w->routes[0].repeat_ms = level != RECEIVER_FAULTS && one_in(w, 2) ? 9 * SECOND : 0;
	w->history_max = seed % 2;
	w->routes[1].after_ms = AFTER_MS;
	for (uint32_t i = 1; i < CHAIN && has_chain; i++)
		w->dependencies[i] = 1U << (i - 1);
	world_start(w);
	advance(&r, FAULTS_MS, true);
	repair(&r);
	advance(&r, CALM_MS, false);
	check_receivers_know_the_truth(&r);
	/* One monitor may be lost for good, and take the only view of a failure with it. */
	while (!is_all_saved(w))
		advance(&r, STEP_MS, false);
	if (level >= CRASHES)
		node_crash(&w->nodes[unit_below(&w->random, MONITORS)], true);
	for (uint32_t i = 0; i < SUBJECTS; i++)
		if (r.truths[i].outage != 0)
			flip_subject(&r, i);
	advance(&r, CALM_MS, false);
	check_receivers_know_the_truth(&r);
	for (uint32_t i = 1; i <= r.outage_count; i++) {
		const struct outage *o = &r.outages[i];
		bool is_due = level == RECEIVER_FAULTS ? o->is_announced : o->is_witnessed;
		char rule[32];

		(void)snprintf(rule, sizeof(rule), "outage %u was lost", i);
		require(&r,
			!is_due || (receivers_of(&r, o->subject) & 1) == 0 ||
				was_delivered(&r, o) || is_excused(&r, o),
			rule);
	}
	for (size_t i = 0; i < w->notice_count; i++)
		check_notice(&r, &w->notices[i]);
	world_release(w);
}

static void simulate_many(enum level level, bool has_chain)
{
	const char *runs = getenv("HOLDFAST_RUNS");
	size_t count = runs == NULL ? unit_cases(150) : strtoul(runs, NULL, 10);
	uint64_t seed = unit_seed(1);

	for (size_t i = 0; i < count; i++)
		simulate(seed + i, level, has_chain);
}

static void test_alert__each_message_is_sent_once_if_only_receivers_fail(void **state)
{
	(void)state;
	simulate_many(RECEIVER_FAULTS, false);
}

static void test_alert__crashes_lose_no_alert_and_cause_no_false_recovery(void **state)
{
	(void)state;
	simulate_many(CRASHES, false);
}

static void test_alert__partitions_lose_no_alert_and_no_recovery(void **state)
{
	(void)state;
	simulate_many(PARTITIONS, false);
}

static void test_alert__dependencies_suppress_what_they_explain_and_nothing_else(void **state)
{
	(void)state;
	simulate_many(RECEIVER_FAULTS, true);
}

static void test_alert__dependencies_hide_no_failure_despite_crashes(void **state)
{
	(void)state;
	simulate_many(CRASHES, true);
}

static void test_alert__dependencies_hide_no_failure_despite_partitions(void **state)
{
	(void)state;
	simulate_many(PARTITIONS, true);
}

/* In this run, a dependency's alert was firing long after its outage, and covered a later one. */
static void test_alert__a_stale_alert_of_a_dependency_stands_for_its_dependent(void **state)
{
	(void)state;
	simulate(658, PARTITIONS, true);
}
