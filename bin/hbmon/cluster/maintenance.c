/*
 * Stores the maintenance requests of `hbmon set` as rules that all monitors share, and applies each
 * rule to the subjects (such as senders, jobs and probes) that it selects.
 *
 * A rule is an entry in the shared state under the topic SHARED_OPERATOR:
 *
 *	key	'n' and a plain name, or 'p' and any other selector (a pattern, group or zone)
 *	value	u64 time of the request, u64 end of the maintenance (Unix times in milliseconds)
 *
 * The rule for a plain name is found directly by its key, so only the 'p' rules must be matched
 * against each subject.
 *
 * A rule that ends maintenance is also stored under 'N' or 'P'. The rules that it has canceled
 * therefore stay canceled after a new rule with the same selector has replaced it.
 */
#include "bin/hbmon/cluster/maintenance.h"

#include <ctype.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "bin/hbmon/event/subject_labels.h"

#include "base/banned.h"

enum {
	RULE_BYTES = 16,
	TOLERANCE_MS = 100 /* the error of converting between clocks; a smaller change is ignored */
};

/* How long a rule is kept at least, to overrule earlier ones that have not arrived yet. */
static const uint64_t keep_ms = (uint64_t)30 * 24 * 3600000;

struct rule {
	uint64_t requested_ms, until_ms;
};

struct maintenance {
	struct loop *loop;
	struct shared_state *shared;
	struct subject_table *subjects;
	struct loop_timer *timer; /* applies a burst of rules in one pass */
	struct rule highest; /* the maximum of each field over all rules */
};

/* The search among the rules that select a subject. */
struct search {
	const struct maintenance *maintenance;
	const struct subject *subject;
	uint64_t ended_ms; /* the time of the latest request that ends the maintenance */
	uint64_t until_ms; /* the latest end among the requests that follow it */
};

bool maintenance_selects(const char *selector, const struct subject *s)
{
	struct subject_labels labels = { .group = NULL };

	if (subject_labels_is_selector(selector))
		labels = subject_labels(s);
	return subject_labels_select(selector, subject_name(s), &labels);
}

bool maintenance_is_name(const char *selector)
{
	return strpbrk(selector, "*?[\\=") == NULL;
}

static struct span key_of(const char *selector, char room[static SHARED_KEY_BYTES])
{
	size_t size = strlen(selector);

	assert(size <= MAINTENANCE_SELECTOR_BYTES);
	room[0] = maintenance_is_name(selector) ? 'n' : 'p';
	memcpy(room + 1, selector, size);
	return span_of(room, size + 1);
}

/* Return the key under which the latest request to end the selector's maintenance is kept. */
static struct span end_key_of(const char *selector, char room[static SHARED_KEY_BYTES])
{
	struct span key = key_of(selector, room);

	room[0] = (char)toupper((unsigned char)room[0]);
	return key;
}

static bool read_rule(const struct shared_entry *e, struct rule *out)
{
	struct wire w = wire_reader(e->value);

	out->requested_ms = wire_u64(&w);
	out->until_ms = wire_u64(&w);
	return wire_done(&w) == 0 && e->key.len > 1 && out->requested_ms <= INT64_MAX &&
	       memchr("npNP", e->key.data[0], 4) != NULL;
}

/* Return the latest of the monitors' rules for a key, or zeros. Of a tie, the shorter one wins. */
static struct rule latest_rule(const struct maintenance *m, struct span key)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(m->shared, SHARED_OPERATOR, key, entries);
	struct rule latest = { .requested_ms = 0 }, r;

	for (size_t i = 0; i < count; i++)
		if (read_rule(&entries[i], &r) &&
		    (r.requested_ms > latest.requested_ms ||
		     (r.requested_ms == latest.requested_ms && r.until_ms < latest.until_ms)))
			latest = r;
	return latest;
}

static void consider(struct search *s, struct rule r)
{
	if (r.requested_ms <= s->ended_ms)
		return;
	if (r.until_ms == 0)
		s->ended_ms = r.requested_ms;
	else if (r.until_ms > s->until_ms)
		s->until_ms = r.until_ms;
}

static void consider_pattern(void *arg, const struct shared_entry *e)
{
	struct search *s = arg;
	char selector[SHARED_KEY_BYTES] = "";

	memcpy(selector, e->key.data + 1, e->key.len - 1);
	if (maintenance_selects(selector, s->subject))
		consider(s, latest_rule(s->maintenance, e->key));
}

static void consider_all(struct search *s)
{
	char room[SHARED_KEY_BYTES];

	s->until_ms = 0;
	consider(s, latest_rule(s->maintenance, end_key_of(subject_name(s->subject), room)));
	shared_state_each_prefix(s->maintenance->shared, SHARED_OPERATOR, SPAN_LITERAL("P"),
				 consider_pattern, s);
	consider(s, latest_rule(s->maintenance, key_of(subject_name(s->subject), room)));
	shared_state_each_prefix(s->maintenance->shared, SHARED_OPERATOR, SPAN_LITERAL("p"),
				 consider_pattern, s);
}

uint64_t maintenance_remaining_ms(const struct maintenance *m, const struct subject *s)
{
	struct search search = { .maintenance = m, .subject = s };
	const uint64_t now_ms = clock_wall_ms();

	if (m->highest.until_ms == 0)
		return 0;
	consider_all(&search);
	if (search.ended_ms != 0) /* the first pass may have counted requests that it ends */
		consider_all(&search);
	if (search.until_ms <= now_ms)
		return 0;
	return num_min(search.until_ms - now_ms, MAINTENANCE_MS_MAX);
}

static void apply(void *arg, struct subject *s)
{
	uint64_t wanted_ms = maintenance_remaining_ms(arg, s);
	uint64_t current_ms = subject_maintenance_ms(s);

	if ((wanted_ms == 0) != (current_ms == 0) || wanted_ms > current_ms + TOLERANCE_MS ||
	    current_ms > wanted_ms + TOLERANCE_MS)
		subject_set_maintenance(s, wanted_ms);
}

void maintenance_refresh(struct maintenance *m)
{
	subject_table_each(m->subjects, apply, m);
}

static void on_timer(void *arg)
{
	maintenance_refresh(arg);
}

static void raise_highest(struct maintenance *m, struct rule r)
{
	m->highest.requested_ms = num_max(m->highest.requested_ms, r.requested_ms);
	m->highest.until_ms = num_max(m->highest.until_ms, r.until_ms);
}

uint64_t maintenance_set(struct maintenance *m, const char *selector, uint64_t for_ms)
{
	uint64_t now_ms = clock_wall_ms(), expires_ms, position;
	struct rule r = { .requested_ms = now_ms, .until_ms = for_ms == 0 ? 0 : now_ms + for_ms };
	char room[SHARED_KEY_BYTES], value[RULE_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	/* A request follows all known ones, whatever the clocks of their monitors said. */
	r.requested_ms = num_max(r.requested_ms, m->highest.requested_ms + 1);
	raise_highest(m, r);
	wire_put_u64(&w, r.requested_ms);
	wire_put_u64(&w, r.until_ms);
	/* The rule must outlive every rule that it may overrule. */
	expires_ms = num_max(m->highest.until_ms, now_ms + keep_ms);
	/*
	 * Store an end under a second key too, where the selector's next rule does not replace it.
	 */
	if (for_ms == 0)
		(void)shared_state_put(m->shared, SHARED_OPERATOR, end_key_of(selector, room),
				       span_of(value, w.used), expires_ms);
	position = shared_state_put(m->shared, SHARED_OPERATOR, key_of(selector, room),
				    span_of(value, w.used), expires_ms);
	maintenance_refresh(m);
	return position;
}

static void on_restored(void *arg, const struct shared_entry *e)
{
	struct rule r;

	if (read_rule(e, &r))
		raise_highest(arg, r);
}

static void on_entry(void *arg, const struct shared_entry *e)
{
	struct maintenance *m = arg;
	struct rule r;

	if (!read_rule(e, &r))
		return;
	raise_highest(m, r);
	loop_timer_set(m->timer, loop_now_ms(m->loop));
}

struct maintenance *maintenance_new(struct loop *loop, struct shared_state *shared,
				    struct subject_table *subjects)
{
	struct maintenance *m = mem_zalloc(1, sizeof(*m));

	*m = (struct maintenance){ .loop = loop, .shared = shared, .subjects = subjects };
	m->timer = loop_timer_new(loop, on_timer, m);
	shared_state_each(shared, SHARED_OPERATOR, on_restored, m);
	shared_state_subscribe(shared, SHARED_OPERATOR,
			       &(struct shared_subscriber){
				       .on_entry = on_entry, .on_clock_step = on_timer, .arg = m });
	maintenance_refresh(m);
	return m;
}

void maintenance_free(struct maintenance *m)
{
	if (m == NULL)
		return;
	loop_timer_free(m->timer);
	mem_free(m);
}
