/*
 * Whether many hosts are silent at once shows in one walk over all senders, which serves all
 * verdicts of some milliseconds. Hosts are counted by a hash of their addresses: two that share it
 * count as one.
 */
#include "monitor/receiver/diagnosis.h"

#include <errno.h>

#include "base/mem.h"
#include "base/splitmix.h"
#include "monitor/probe.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	WORDS = 64, /* of 64 hosts each */
	COUNT_MS = 10,
	CHECK_MS = 250, /* between two looks at the canary */
	WAITS = 10 /* times the detection time, where there is nobody to ask */
};

/* Hosts of a zone, or of all. */
struct tally {
	uint64_t heard[WORDS], silent[WORDS];
};

struct judge {
	struct judge_config config;
	struct tally *zones; /* by zone_index; 0 is of all */
	uint64_t counted_ms;
	struct check *canary; /* NULL: none */
	bool is_checking;
	uint64_t checked_ms, answered_us; /* it was looked at; it has answered */
	bool is_reported; /* that nobody can be asked */
	bool is_short; /* the same, that there is no quorum */
};

/* --- Hosts. */

static bool is_heard(const struct member *m)
{
	return m->peer.state == PEER_UP || monitor_host_answers(m);
}

/* Not long ago: one that failed last week says nothing about this minute. */
static bool is_silent(const struct judge *j, const struct member *m, uint64_t now_us)
{
	bool is_by_silence = m->peer.cause == PEER_SILENT || m->peer.cause == PEER_ISOLATED ||
			     m->peer.cause == PEER_UNREACHABLE;

	return is_by_silence &&
	       (m->peer.state == PEER_SUSPECT ||
		(m->peer.state == PEER_DOWN && now_us - m->heard_us < 3 * j->config.detect_us));
}

/* 0: none. */
static size_t zone_of(const struct judge *j, const char *name)
{
	const struct place *place = monitor_place(j->config.monitor, name);

	return place == NULL ? 0 : place->zone_index;
}

static void count_member(void *arg, const struct member *m)
{
	struct judge *j = arg;
	uint64_t host = splitmix_of(address_network(&m->address)) >> 52;
	size_t zone = zone_of(j, m->name);
	bool is_up = is_heard(m);

	if (!is_up && !is_silent(j, m, clock_now_us()))
		return;
	for (size_t i = 0; i < 2; i++) {
		struct tally *t = &j->zones[i == 0 ? 0 : zone];

		(is_up ? t->heard : t->silent)[host / 64] |= (uint64_t)1 << host % 64;
	}
}

static void count(struct judge *j)
{
	uint64_t now_ms = loop_now_ms(j->config.loop);

	if (now_ms - j->counted_ms < COUNT_MS)
		return;
	j->counted_ms = now_ms;
	memset(j->zones, 0, (places_zone_count(j->config.places) + 1) * sizeof(j->zones[0]));
	monitor_each(j->config.monitor, count_member, j);
}

static uint32_t heard_of(const struct tally *t)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < WORDS; i++)
		sum += (uint32_t)__builtin_popcountll(t->heard[i]);
	return sum;
}

/* Those of which no sender is heard. */
static uint32_t silent_of(const struct tally *t)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < WORDS; i++)
		sum += (uint32_t)__builtin_popcountll(t->silent[i] & ~t->heard[i]);
	return sum;
}

/* --- The canary. */

static void on_checked(void *arg, const struct check_result *result)
{
	struct judge *j = arg;

	j->is_checking = false;
	if (result->state == NAGIOS_OK)
		j->answered_us = clock_now_us();
}

void judge_doubt(struct judge *j, struct member *m)
{
	uint64_t now_ms = loop_now_ms(j->config.loop);

	observers_ask(j->config.observers, m);
	if (j->canary == NULL || j->is_checking || now_ms - j->checked_ms < CHECK_MS)
		return;
	j->is_checking = true;
	j->checked_ms = now_ms;
	check_start(j->canary);
}

/* --- The verdict. */

static void warn_alone(struct judge *j)
{
	if (!j->is_reported)
		log_warning("most hosts are silent at once, so this monitor may be cut off; "
			    "--canary or --observers would show it sooner");
	j->is_reported = true;
}

/* Nobody is down before a quorum can agree: people must hear why. */
static void warn_short(struct judge *j, const struct member *m, const struct locate_facts *f)
{
	uint32_t silent = 0, strangers = 0;

	for (uint32_t i = 0; i < f->other_count; i++) {
		silent += f->others[i] == LOCATE_NO_ANSWER;
		strangers += f->others[i] == LOCATE_STRANGER;
	}
	if (j->is_short || silent + strangers == 0)
		return;
	j->is_short = true;
	log_warning(
		"%s is silent, but stays suspect: %u observers must agree, and of the %u others "
		"%u %s",
		m->name, f->quorum, f->other_count, strangers > 0 ? strangers : silent,
		strangers > 0 ? "never heard it: give hbmon send the addresses of all"
			      : "do not answer");
}

static void count_hosts(const struct judge *j, const struct member *m, struct locate_facts *f)
{
	size_t own = zone_of(j, monitor_name(j->config.monitor));
	size_t zone = zone_of(j, m->name);
	uint32_t hosts = heard_of(&j->zones[0]), heard = hosts, silent = silent_of(&j->zones[0]);

	for (uint32_t i = 0; i < f->other_count; i++)
		*(f->others[i] == LOCATE_NO_ANSWER ? &silent : &heard) += 1;
	f->are_most_silent = locate_are_most(silent, heard);
	f->is_zone_silent =
		zone > 0 && heard_of(&j->zones[zone]) == 0 && silent_of(&j->zones[zone]) >= 2;
	f->is_own_zone_heard = own > 0 && hosts > 0 && heard_of(&j->zones[own]) == hosts;
}

struct locate_verdict judge_decide(struct judge *j, const struct member *m, uint64_t now_us)
{
	struct locate_facts f = { .own = monitor_host_answers(m) ? LOCATE_HUNG : LOCATE_SILENT };
	struct locate_verdict v;

	if (m->peer.is_link_over)
		f.own = LOCATE_CLOSED;
	f.is_overdue = now_us - m->heard_us >= j->config.detect_us;
	count(j);
	observers_facts(j->config.observers, m, now_us, &f);
	f.quorum = j->config.quorum > 0 ? j->config.quorum : (1 + f.other_count) / 2 + 1;
	if (f.other_count == 0)
		f.quorum = 1;
	if (j->canary != NULL)
		f.canary =
			j->answered_us > m->heard_us ? LOCATE_CANARY_ANSWERS : LOCATE_CANARY_SILENT;
	count_hosts(j, m, &f);
	if (j->canary == NULL && f.other_count == 0) {
		f.has_waited = now_us - m->heard_us > WAITS * j->config.detect_us;
		if (f.are_most_silent)
			warn_alone(j);
	}
	v = locate(&f);
	/* A reset came from a firewall, or from a live host whose process died with unread data. */
	if (v.blame == LOCATE_HOST && m->was_reset)
		v.blame = LOCATE_UNKNOWN;
	if (!v.is_down && (v.cause == PEER_SILENT || v.cause == PEER_HUNG))
		warn_short(j, m, &f);
	return v;
}

int judge_open(struct judge **out, const struct judge_config *config, struct err *err)
{
	struct judge *j = mem_zalloc(1, sizeof(*j));

	j->config = *config;
	j->zones = mem_zalloc(places_zone_count(config->places) + 1, sizeof(j->zones[0]));
	if (config->canary != NULL) {
		j->canary = check_new(config->loop, config->canary, config->detect_us / 1000,
				      on_checked, j, err);
		if (j->canary == NULL) {
			judge_free(j);
			return err_wrap(err, -EINVAL, "--canary %s", config->canary);
		}
	}
	*out = j;
	return 0;
}

void judge_free(struct judge *j)
{
	if (j == NULL)
		return;
	check_free(j->canary);
	mem_free(j->zones);
	mem_free(j);
}
