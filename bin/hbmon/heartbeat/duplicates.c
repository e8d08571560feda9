/*
 * Detects that several processes send heartbeats under the same sender name. A short overlap is a
 * normal handover from an old process to a new one, and a long overlap is reported as a duplicate.
 *
 * The overlap is measured with the send times in the additional process's replies to pings. These
 * times come from that process's own clock, and must increase. A replayed or delayed reply
 * therefore cannot make a handover look like a duplicate.
 *
 * An incarnation is the ID of one process of a sender, and a pong is its reply to a ping. A struct
 * duplicate is the record of any untracked process. It is_confirmed once the process has outlasted
 * a handover, and has_ended once the process is down or has left.
 */
#include "bin/hbmon/heartbeat/duplicates.h"

#include "base/buf.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	CHECKS_PER_DETECT = 10,
	KEEP_DETECTS = 10 /* detection times for which the record of an ended process remains */
};

/* The untracked processes of one name. */
struct shared_name {
	struct duplicates *owner;
	struct sender *sender;
	struct loop_timer *timer; /* runs check */
	struct duplicate *all;
	size_t count;
	uint64_t newest, newest_heard_us; /* the highest incarnation, and when it first answered */
	uint64_t keep_until_us; /* after a restart, the condition stays until then */
	bool owns_condition; /* this module has set the condition, and not an operator */
};

struct duplicates {
	struct duplicates_config config;
	struct tree names; /* sender name -> struct shared_name */
};

static struct shared_name *find_name(const struct duplicates *d, const struct sender *s)
{
	const struct tree_node *node = tree_find(&d->names, span_str(s->name));

	return node == NULL ? NULL : node->value;
}

static struct duplicate *find_process(const struct shared_name *n, uint64_t incarnation)
{
	for (size_t i = 0; i < n->count; i++)
		if (n->all[i].incarnation == incarnation)
			return &n->all[i];
	return NULL;
}

static bool is_duplicate(const struct duplicate *duplicate)
{
	return duplicate->is_confirmed && !duplicate->has_ended;
}

static bool has_duplicate(const struct shared_name *n)
{
	for (size_t i = 0; n != NULL && i < n->count; i++)
		if (is_duplicate(&n->all[i]))
			return true;
	return false;
}

/* Return a new record. If all are in use, reuse that of an ended process, or return NULL. */
static struct duplicate *add_process(struct shared_name *n)
{
	if (n->count < DUPLICATES_MAX) {
		n->all = mem_resize(n->all, n->count + 1, sizeof(n->all[0]));
		return &n->all[n->count++];
	}
	for (size_t i = 0; i < n->count; i++)
		if (n->all[i].has_ended)
			return &n->all[i];
	return NULL;
}

static void remove_process(struct shared_name *n, struct duplicate *duplicate)
{
	*duplicate = n->all[--n->count];
}

/* Return a state machine with the interval of duplicate, for computing its time limits. */
static struct peer peer_of(const struct duplicate *duplicate)
{
	return (struct peer){ .detector.interval_us = duplicate->interval_us };
}

/* --- The condition. */

static const char *address_or_dash(const struct address *a, char text[static ADDRESS_TEXT_BYTES])
{
	return a->size == 0 ? "-" : address_text(a, text);
}

/* Mark the sender as degraded, with a text that lists the addresses of its processes. */
static void degrade(struct shared_name *name, struct subject *subject)
{
	struct buf text = BUF_INIT(HEARTBEAT_OUTPUT_BYTES);
	char address[ADDRESS_TEXT_BYTES];

	buf_addf(&text, "several senders use this name: %s",
		 address_or_dash(&name->sender->address, address));
	for (size_t i = 0; i < name->count; i++)
		if (is_duplicate(&name->all[i]))
			buf_addf(&text, ", %s", address_or_dash(&name->all[i].address, address));
	if (!subject->suppression.is_degraded) {
		name->owns_condition = true; /* so report() clears it again */
		log_warning("%s: %s", name->sender->name, text.data);
	}
	(void)subject_degrade(subject, (struct event_cause){ .kind = CAUSE_DUPLICATE },
			      name->owns_condition ? DUPLICATES_WARNING : 0,
			      buf_span(&text)); /* fails only for a forgotten subject */
	buf_release(&text);
}

/*
 * Set the sender's degraded condition while it has a duplicate, and clear it afterwards. A
 * condition that an operator has set is not cleared.
 */
static void report(struct shared_name *name)
{
	struct subject *subject = subject_table_find(name->owner->config.subjects,
						     span_str(name->sender->name), SUBJECT_SENDER);

	if (subject == NULL)
		return;
	/* The condition may have been cleared elsewhere, for example because the sender failed. */
	name->owns_condition = name->owns_condition && subject->suppression.is_degraded;
	if (has_duplicate(name)) {
		if (name->sender->peer.state == PEER_UP)
			degrade(name, subject);
	} else if (name->owns_condition && clock_now_us() >= name->keep_until_us) {
		/* No duplicate is left, or none has reappeared in time after a restart. */
		name->owns_condition = false;
		(void)subject_set_degraded(subject, false); /* a degraded subject is up */
	}
}

/* --- Time. */

static void free_name(struct shared_name *n)
{
	loop_timer_free(n->timer);
	mem_free(n->all);
	mem_free(n);
}

static void schedule(const struct shared_name *n)
{
	const struct duplicates_config *c = &n->owner->config;

	loop_timer_set(n->timer,
		       loop_now_ms(c->loop) + c->rules->detect_us / 1000 / CHECKS_PER_DETECT + 1);
}

/* Return whether the record of an untracked process has been silent long enough to be dropped. */
static bool is_obsolete(const struct shared_name *n, const struct duplicate *duplicate,
			uint64_t now_us)
{
	const struct peer peer = peer_of(duplicate);
	uint64_t detect_us = peer_detect_us(&peer, n->owner->config.rules);

	if (duplicate->has_ended)
		return now_us - duplicate->heard_us > KEEP_DETECTS * detect_us;
	/*
	 * Keep a confirmed duplicate, so that check() examines its silence, unless the sender is
	 * down already.
	 */
	return (!duplicate->is_confirmed || n->sender->peer.state == PEER_DOWN) &&
	       now_us - duplicate->heard_us > detect_us;
}

/*
 * Return whether a duplicate is overdue, and should swap roles with the tracked process. A tracked
 * process that is up must have been heard since then, or two dead processes would change places
 * forever.
 */
static bool needs_examination(const struct shared_name *n, const struct duplicate *duplicate,
			      uint64_t now_us)
{
	const struct peer peer = peer_of(duplicate);
	uint64_t due_us = duplicate->heard_us + peer_suspect_us(&peer, n->owner->config.rules);
	const struct sender *s = n->sender;

	if (!is_duplicate(duplicate))
		return false;
	if (s->peer.state == PEER_UP)
		return s->heard_us > due_us;
	return s->peer.state == PEER_LEFT && now_us > due_us;
}

/*
 * Review the untracked processes of one name periodically: examine a duplicate that has fallen
 * silent, and drop obsolete records. Free the name's entry once nothing is left to do.
 */
static void check(void *arg)
{
	struct shared_name *name = arg;
	const struct duplicates_config *config = &name->owner->config;
	uint64_t now_us = clock_now_us();

	for (size_t i = name->count; i > 0; i--) {
		const struct duplicate process = name->all[i - 1];

		if (needs_examination(name, &process, now_us)) {
			/* It swaps roles with the tracked process, which changes the records. */
			config->examine(name->sender, &process);
			break;
		}
		if (is_obsolete(name, &process, now_us)) {
			remove_process(name, &name->all[i - 1]);
			/* This changes the nonce of pings, so its pongs cannot be replayed. */
			name->sender->peer.changes++;
		}
	}
	if (!has_duplicate(name))
		report(name);
	else if (name->sender->peer.state == PEER_UP)
		config->notify(name->sender); /* tell the tracked process about its duplicates */
	/* Go on while records remain, or a degraded condition that this module must clear. */
	if (name->count > 0 || name->owns_condition) {
		schedule(name);
		return;
	}
	tree_remove(&name->owner->names,
		    tree_find(&name->owner->names, span_str(name->sender->name)));
	free_name(name);
}

/* --- Records. */

static struct shared_name *find_or_add_name(struct duplicates *d, struct sender *s)
{
	struct shared_name *n = find_name(d, s);

	if (n != NULL)
		return n;
	n = mem_zalloc(1, sizeof(*n));
	n->owner = d;
	n->sender = s;
	n->newest = s->incarnation;
	n->timer = loop_timer_new(d->config.loop, check, n);
	tree_add(&d->names, span_str(s->name))->value = n;
	schedule(n);
	return n;
}

static void note_incarnation(struct shared_name *n, uint64_t incarnation)
{
	if (incarnation <= n->newest)
		return;
	n->newest = incarnation;
	n->newest_heard_us = clock_now_us();
}

struct duplicates *duplicates_new(const struct duplicates_config *config)
{
	struct duplicates *d = mem_zalloc(1, sizeof(*d));

	d->config = *config;
	return d;
}

void duplicates_free(struct duplicates *d)
{
	if (d == NULL)
		return;
	for (struct tree_node *n = tree_first(&d->names); n != NULL; n = tree_next(n))
		free_name(n->value);
	tree_release(&d->names);
	mem_free(d);
}

void duplicates_add_answer(struct duplicates *d, struct sender *s, const struct duplicate *process)
{
	struct shared_name *name = find_or_add_name(d, s);
	struct duplicate *duplicate = find_process(name, process->incarnation);
	/* The previous record of the process. Its incarnation stays 0 if there is none. */
	struct duplicate previous = { .first_sent_us = process->last_sent_us };

	note_incarnation(name, process->incarnation);
	if (duplicate != NULL)
		previous = *duplicate;
	else
		duplicate = add_process(name);
	if (duplicate == NULL)
		return; /* all records are in use */
	if (process->last_sent_us < previous.last_sent_us)
		return; /* a later answer has overtaken this one, or the process has ended */
	if (previous.incarnation != 0 && process->last_sent_us == previous.last_sent_us)
		return; /* a known process, whose last answer has arrived again */
	*duplicate = *process;
	duplicate->first_sent_us = previous.first_sent_us;
	if (duplicate->address.size == 0)
		duplicate->address = previous.address;
	duplicate->view = LOCATE_SILENT;
	duplicate->has_ended = false;
	/* A process that overlaps for longer than a handover is a duplicate. */
	duplicate->is_confirmed = previous.is_confirmed ||
				  duplicate->last_sent_us - duplicate->first_sent_us >=
					  DUPLICATES_HANDOVER_DETECTS * d->config.rules->detect_us;
	if (is_duplicate(duplicate) && !is_duplicate(&previous)) {
		name->keep_until_us = 0; /* stop waiting for a duplicate from before a restart */
		report(name);
	}
}

void duplicates_add_leave(struct duplicates *d, struct sender *s, uint64_t incarnation)
{
	const struct shared_name *n = find_name(d, s);
	struct duplicate *duplicate = n == NULL ? NULL : find_process(n, incarnation);

	if (duplicate == NULL)
		return;
	duplicate->has_ended = true;
	duplicate->view = LOCATE_LEFT;
	duplicate->last_sent_us = UINT64_MAX; /* a delayed pong does not revive it */
}

void duplicates_exchange(struct duplicates *d, struct sender *s, uint64_t incarnation)
{
	struct shared_name *n = find_name(d, s);
	struct duplicate *duplicate = n == NULL ? NULL : find_process(n, incarnation);
	bool is_alive = s->peer.state == PEER_UP || s->peer.state == PEER_SUSPECT;
	bool has_exited = s->peer.cause == PEER_EXIT || s->peer.state == PEER_LEFT;

	if (n != NULL)
		note_incarnation(n, incarnation);
	if (duplicate == NULL)
		return;
	/* A short overlap is a handover, so the previous process needs no record. */
	if (!duplicate->is_confirmed) {
		remove_process(n, duplicate);
		return;
	}
	/*
	 * Swap roles: the record now describes the process that was tracked. If that process has
	 * exited, the maximum send time keeps a delayed pong from reviving it.
	 */
	*duplicate = (struct duplicate){ .incarnation = s->incarnation,
					 .token = s->token,
					 .heard_us = s->heard_us,
					 .last_sent_us = has_exited ? UINT64_MAX
								    : s->peer.detector.last_sent_us,
					 .interval_us = s->peer.detector.interval_us,
					 .address = s->address,
					 .key = s->key,
					 .view = is_alive ? LOCATE_SILENT : monitor_view(s),
					 .is_confirmed = true,
					 .has_ended = !is_alive || monitor_has_given_up(s) };
}

void duplicates_report(struct duplicates *d, struct sender *s)
{
	struct shared_name *n = find_name(d, s);

	if (n != NULL)
		report(n);
}

void duplicates_restore(struct duplicates *d, struct sender *s)
{
	struct shared_name *n = find_or_add_name(d, s);

	n->owns_condition = true;
	n->keep_until_us = clock_now_us() +
			   DUPLICATES_HANDOVER_DETECTS * d->config.rules->detect_us +
			   2 * peer_detect_us(&s->peer, d->config.rules);
}

const struct duplicate *duplicates_find(const struct duplicates *d, const struct sender *s,
					uint64_t incarnation)
{
	const struct shared_name *n = find_name(d, s);

	return n == NULL ? NULL : find_process(n, incarnation);
}

bool duplicates_exist(const struct duplicates *d, const struct sender *s)
{
	return has_duplicate(find_name(d, s));
}

uint64_t duplicates_newest_survivor(const struct duplicates *d, const struct sender *s)
{
	const struct shared_name *n = find_name(d, s);

	if (n == NULL || s->heard_us == 0)
		return 0;
	if (!has_duplicate(n) && clock_now_us() >= n->keep_until_us)
		return 0;
	/* A process that appeared after the last message of s is its replacement. */
	return s->incarnation == n->newest || s->heard_us > n->newest_heard_us ? n->newest : 0;
}

bool duplicates_refer_to(const struct duplicates *d, const struct sender *s)
{
	return find_name(d, s) != NULL;
}
