/*
 * Shares an operator's `hbmon ack` or `hbmon forget` of a failure with all monitors.
 *
 * Each such decision, called a mark, is an entry in the shared state under the topic
 * SHARED_OPERATOR. If several monitors have an entry for the same subject (such as a sender or
 * job), the latest entry counts. The format is:
 *
 *	key	's' and the subject's key
 *	value	u8 enum failure_mark, u64 Unix time in milliseconds, u64 the sender's incarnation
 *
 * A monitor that cannot tell whether a mark was meant for the current failure does not apply the
 * mark, because a needless reminder does less harm than a missing one.
 *
 * A mark may arrive before this monitor has seen the failure. It then waits: the map f->waiting has
 * its key, and the time until which it may still be applied.
 */
#include "bin/hbmon/cluster/failure_marks.h"

#include <string.h>

#include "base/mem.h"
#include "collections/map.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	KEY_BYTES = HEARTBEAT_NAME_BYTES + 2,
	RECORD_BYTES = 17,
	/* A mark waits this long for a failure that is not even suspected here yet. */
	WAIT_MS = 10000,
	WAIT_DETECTS = 10,
	REVIEW_MS = 3600000
};

static const uint64_t lifetime_ms = (uint64_t)30 * 24 * 3600000;
/* Each failed run is a new failure, and must not go unnoticed for a month. */
static const uint64_t job_lifetime_ms = (uint64_t)24 * 3600000;

struct mark_record {
	enum failure_mark mark;
	uint64_t time_ms, incarnation;
};

/* Both maps have the keys of the marks. */
struct failure_marks {
	struct loop *loop;
	struct shared_state *shared;
	struct subject_table *subjects;
	struct map waiting; /* marks without a failure here, and until when (loop time) they wait */
	struct map recoveries; /* the Unix time of each subject's last recovery */
	struct loop_timer *forget_timer, *review_timer;
	uint64_t next_review_ms; /* Unix time; valid only while review() runs */
};

/* --- Times by key. */

static void set_time(struct map *times, struct span key, uint64_t time_ms)
{
	if (!map_add(times, key, time_ms))
		*map_find(times, key) = time_ms;
}

/* Return the key's time, or 0. */
static uint64_t time_of(const struct map *times, struct span key)
{
	const uint64_t *time_ms = map_find(times, key);

	return time_ms == NULL ? 0 : *time_ms;
}

static void remove_up_to(struct map *times, uint64_t time_ms)
{
	for (size_t i = times->count; i > 0; i--)
		if (times->entries[i - 1].value <= time_ms)
			map_remove(times, times->entries[i - 1].key);
}

/* --- Records. */

static struct span key_of(const struct subject *s, char room[static KEY_BYTES])
{
	room[0] = 's';
	return span_of(room,
		       1 + subject_key(span_str(subject_name(s)), subject_type(s), room + 1).len);
}

/* Return the subject of a mark, or NULL if it is unknown or forgotten. */
static struct subject *subject_of(const struct failure_marks *f, struct span key)
{
	struct subject *s = subject_table_find(f->subjects, span_from(key, 2),
					       (enum subject_type)(key.data[1] - 'a'));

	return s == NULL || s->state == PEER_UNKNOWN ? NULL : s;
}

/* Return the Unix time at which a mark stops counting, although its record remains. */
static uint64_t lapses_ms(struct span key, const struct mark_record *r)
{
	return r->mark == FAILURE_MARK_ACKNOWLEDGED && key.data[1] == 'a' + SUBJECT_JOB
		       ? r->time_ms + job_lifetime_ms
		       : UINT64_MAX;
}

/* Return the latest of all monitors' records for a key. If that has lapsed, its mark is NONE. */
static struct mark_record latest_record(const struct failure_marks *f, struct span key)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(f->shared, SHARED_OPERATOR, key, entries);
	struct mark_record latest = { .mark = FAILURE_MARK_NONE };

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		uint8_t mark = wire_u8(&w);
		struct mark_record r = { .mark = (enum failure_mark)mark, .time_ms = wire_u64(&w) };

		r.incarnation = wire_u64(&w);
		if (wire_done(&w) != 0 || mark > FAILURE_MARK_FORGOTTEN || r.time_ms > INT64_MAX)
			continue; /* malformed */
		/* In a tie, the weaker mark wins. */
		if (r.time_ms > latest.time_ms ||
		    (r.time_ms == latest.time_ms && r.mark < latest.mark))
			latest = r;
	}
	if (lapses_ms(key, &latest) <= clock_wall_ms())
		latest.mark = FAILURE_MARK_NONE;
	return latest;
}

/*
 * Store a mark that overrules all known records for the key, even those from a clock that is ahead.
 * Return its position in the shared state.
 */
static uint64_t write_record(struct failure_marks *f, struct span key, enum failure_mark mark,
			     uint64_t incarnation)
{
	uint64_t now_ms = clock_wall_ms(), latest_ms = latest_record(f, key).time_ms;
	uint64_t time_ms = now_ms > latest_ms ? now_ms : latest_ms + 1;
	char value[RECORD_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	map_remove(&f->waiting, key);
	wire_put_u8(&w, (uint8_t)mark);
	wire_put_u64(&w, time_ms);
	wire_put_u64(&w, incarnation);
	/* The lifetime counts from time_ms, so that a record outlives those that it overrules. */
	return shared_state_put(f->shared, SHARED_OPERATOR, key, span_of(value, w.used),
				time_ms + lifetime_ms);
}

static void withdraw(struct failure_marks *f, struct span key)
{
	if (latest_record(f, key).mark != FAILURE_MARK_NONE)
		(void)write_record(f, key, FAILURE_MARK_NONE, 0);
}

/* Return what identifies a sender's process, or 0. A job's incarnation changes with each run. */
static uint64_t incarnation_of(const struct event *e)
{
	return e->type == SUBJECT_SENDER ? e->incarnation : 0;
}

static bool apply(struct subject *s, enum failure_mark mark)
{
	return mark == FAILURE_MARK_ACKNOWLEDGED ? subject_acknowledge(s) : subject_forget(s);
}

bool failure_marks_set(struct failure_marks *f, struct subject *s, enum failure_mark mark,
		       uint64_t *position_out)
{
	struct event last = subject_last_event(s);
	uint64_t incarnation = incarnation_of(&last);
	char room[KEY_BYTES];

	if (!apply(s, mark))
		return false;
	*position_out = write_record(f, key_of(s, room), mark, incarnation);
	return true;
}

/* --- Marks of other monitors. */

/* Return whether this monitor knows that the failure of the mark is over. e is the latest event. */
static bool is_outdated(const struct failure_marks *f, struct span key, const struct mark_record *r,
			const struct event *e)
{
	return time_of(&f->recoveries, key) > r->time_ms ||
	       (r->incarnation != 0 && incarnation_of(e) > r->incarnation);
}

/*
 * Bring a subject in line with its latest mark. If the mark cannot be applied yet, because this
 * monitor has not seen the failure, make it wait.
 */
static void follow(struct failure_marks *f, struct span key)
{
	uint64_t now_ms = loop_now_ms(f->loop), detect_ms = shared_state_sync(f->shared)->detect_ms;
	struct mark_record r = latest_record(f, key);
	struct subject *s = subject_of(f, key);
	struct event last = { .is_acknowledged = false };

	map_remove(&f->waiting, key);
	if (s != NULL)
		last = subject_last_event(s);
	if (r.mark == FAILURE_MARK_NONE) {
		/*
		 * The mark was withdrawn. End an acknowledgment only after a delay, because usually
		 * this monitor is about to see the same recovery.
		 */
		if (last.is_acknowledged)
			loop_timer_set(f->review_timer, now_ms + detect_ms);
	} else if (r.mark == FAILURE_MARK_ACKNOWLEDGED && last.is_acknowledged) {
		return; /* already applied */
	} else if (is_outdated(f, key, &r, &last)) {
		withdraw(f, key); /* the failure that it was meant for is over */
	} else if (s == NULL || !apply(s, r.mark)) { /* the subject has not failed here yet */
		/* The mark waits for as long as the subject is suspect, and otherwise briefly. */
		set_time(&f->waiting, key,
			 last.state == PEER_SUSPECT ? UINT64_MAX
						    : now_ms + WAIT_MS + WAIT_DETECTS * detect_ms);
	}
}

static void on_entry(void *arg, const struct shared_entry *e)
{
	char room[KEY_BYTES];

	if (e->key.len < 3 || e->key.len > KEY_BYTES || e->key.data[0] != 's' ||
	    e->key.data[1] < 'a' || e->key.data[1] >= 'a' + SUBJECT_TYPES)
		return;
	memcpy(room, e->key.data, e->key.len); /* follow may put an entry */
	follow(arg, span_of(room, e->key.len));
}

/* Apply the waiting marks whose subjects have failed. */
static void forget_failed(void *arg)
{
	struct failure_marks *f = arg;

	remove_up_to(&f->waiting, loop_now_ms(f->loop));
	for (size_t i = f->waiting.count; i > 0; i--) {
		struct subject *s = subject_of(f, f->waiting.entries[i - 1].key);
		char room[KEY_BYTES];

		if (s != NULL && (s->state == PEER_DOWN || s->state == PEER_LEFT))
			follow(f, key_of(s, room));
	}
}

/*
 * Decide what becomes of a mark that waits for its subject to fail, now that the subject changes to
 * the state in e. was_suspect says that the subject was suspect before this change.
 */
static void resolve_waiting(struct failure_marks *f, struct span key, struct event *e,
			    bool was_suspect)
{
	struct mark_record r = latest_record(f, key);

	if (e->state == PEER_SUSPECT) {
		set_time(&f->waiting, key, UINT64_MAX); /* wait until the suspicion is resolved */
	} else if (is_outdated(f, key, &r, e)) {
		withdraw(f, key); /* the failure that it was meant for is over */
	} else if (e->state != PEER_UP && r.mark == FAILURE_MARK_FORGOTTEN) {
		/* It has failed or left. Forget it once this event has been posted. */
		loop_timer_set(f->forget_timer, loop_now_ms(f->loop));
	} else if (e->state != PEER_UP || was_suspect) {
		/* It has failed or left, or the suspicion was false. Either ends the wait. */
		e->is_acknowledged = e->state == PEER_DOWN && r.mark == FAILURE_MARK_ACKNOWLEDGED;
		map_remove(&f->waiting, key);
	}
}

void failure_marks_prepare(struct failure_marks *f, struct subject *s, struct event *e, bool is_new)
{
	enum peer_state before = s->suppression.state;
	bool is_up = e->state == PEER_UP;
	bool has_failure_ended = before == PEER_DOWN && (is_up || e->state == PEER_LEFT);
	bool has_returned = is_up && (before == PEER_LEFT || e->cause.kind == CAUSE_RESTARTED);
	bool has_recovered = has_failure_ended || has_returned;
	/*
	 * A mark is also left over from an earlier failure if the subject returns after it was
	 * forgotten, or if a sender is up at its first event. is_new means that the subject had no
	 * state before e.
	 */
	bool was_forgotten = is_new && s->last != NULL;
	bool is_new_live_sender = is_new && is_up && e->type == SUBJECT_SENDER;
	char room[KEY_BYTES];
	struct span key = key_of(s, room);

	/*
	 * Remember the recovery, because another monitor's mark for that failure may still arrive.
	 */
	if (has_recovered && shared_state_view(f->shared).count > 1)
		set_time(&f->recoveries, key, clock_wall_ms());
	if (has_recovered || was_forgotten || is_new_live_sender)
		withdraw(f, key);
	else if (time_of(&f->waiting, key) > loop_now_ms(f->loop)) /* a mark is waiting */
		resolve_waiting(f, key, e, s->suppression.is_suspect);
}

/*
 * End the acknowledgment of a failed subject if its mark is gone. Otherwise make sure that the next
 * review is no later than the time at which the mark lapses.
 */
static void review_subject(void *arg, struct subject *s)
{
	struct failure_marks *f = arg;
	char room[KEY_BYTES];
	struct mark_record r;
	struct span key;

	if (s->suppression.state != PEER_DOWN)
		return;
	key = key_of(s, room);
	r = latest_record(f, key);
	if (r.mark != FAILURE_MARK_ACKNOWLEDGED)
		(void)subject_unacknowledge(s);
	else if (lapses_ms(key, &r) < f->next_review_ms)
		f->next_review_ms = lapses_ms(key, &r);
}

/* End the acknowledgments that have been withdrawn or have lapsed, and free old bookkeeping. */
static void review(void *arg)
{
	struct failure_marks *f = arg;
	uint64_t wall_ms = clock_wall_ms();

	f->next_review_ms = wall_ms + REVIEW_MS;
	subject_table_each(f->subjects, review_subject, f);
	remove_up_to(&f->waiting, loop_now_ms(f->loop));
	remove_up_to(&f->recoveries, wall_ms > lifetime_ms ? wall_ms - lifetime_ms : 0);
	loop_timer_set(f->review_timer,
		       loop_now_ms(f->loop) +
			       (f->next_review_ms > wall_ms ? f->next_review_ms - wall_ms : 0));
}

/* --- Lifecycle. */

struct failure_marks *failure_marks_new(struct loop *loop, struct shared_state *shared,
					struct subject_table *subjects)
{
	struct failure_marks *f = mem_zalloc(1, sizeof(*f));

	*f = (struct failure_marks){ .loop = loop, .shared = shared, .subjects = subjects };
	map_init(&f->waiting, 0); /* no seed: the names are authenticated */
	map_init(&f->recoveries, 0);
	f->forget_timer = loop_timer_new(loop, forget_failed, f);
	f->review_timer = loop_timer_new(loop, review, f);
	review(f);
	/* The keys of marks start with 's'. The topic also holds maintenance rules. */
	shared_state_each_prefix(shared, SHARED_OPERATOR, SPAN_LITERAL("s"), on_entry, f);
	shared_state_subscribe(shared, SHARED_OPERATOR,
			       &(struct shared_subscriber){
				       .on_entry = on_entry, .on_clock_step = review, .arg = f });
	return f;
}

void failure_marks_free(struct failure_marks *f)
{
	if (f == NULL)
		return;
	map_release(&f->waiting);
	map_release(&f->recoveries);
	loop_timer_free(f->forget_timer);
	loop_timer_free(f->review_timer);
	mem_free(f);
}
