/*
 * Collects the facts from which core/detect/locate decides why a sender is silent: what the other
 * monitors see, whether a known-good target (the canary) responds, and how many hosts are silent.
 * If most hosts are silent, this monitor may itself be cut off.
 *
 * Counting the silent hosts requires a scan of all senders, so the result is cached for COUNT_MS.
 * Hosts are counted in a bitmap indexed by a hash of the address, so hosts whose hashes collide
 * count as one.
 */
#include "bin/hbmon/heartbeat/diagnosis.h"

#include "base/mem.h"
#include "base/num.h"
#include "base/splitmix.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	BITMAP_WORDS = 64, /* size of a bitmap in 64-bit words */
	COUNT_MS = 10,
	/* Detection times to wait without an observer or canary. is_excused adds one. */
	ISOLATION_DETECTS = 9
};

/* Bitmaps of the responsive and the silent hosts. */
struct host_set {
	uint64_t heard[BITMAP_WORDS], silent[BITMAP_WORDS];
};

struct diagnosis {
	struct diagnosis_config config;
	struct host_set hosts;
	uint64_t counted_ms;
	uint64_t isolated_us; /* when a verdict last found this monitor isolated, or 0 */
	const struct probe_canary *canary;
	bool is_reported; /* warn_isolated has logged */
	bool is_quorum_reported; /* warn_no_quorum has logged */
};

/* --- Hosts. */

/* An adopted sender is up because another monitor hears it, which proves nothing here. */
static bool is_heard(const struct sender *s)
{
	return (s->peer.state == PEER_UP && s->heard_us != 0) || monitor_host_answers(s);
}

/* Return whether the sender fell silent recently. An old failure is no evidence of a new outage. */
static bool is_silent(const struct diagnosis *d, const struct sender *s, uint64_t now_us)
{
	bool is_by_silence = s->peer.cause == PEER_SILENT || s->peer.cause == PEER_ISOLATED ||
			     s->peer.cause == PEER_UNREACHABLE;

	return is_by_silence &&
	       (s->peer.state == PEER_SUSPECT ||
		(s->peer.state == PEER_DOWN && now_us - s->heard_us < 3 * d->config.detect_us));
}

/*
 * Mark the sender's host as heard or silent. A restored sender whose address is unknown counts as a
 * host of its own.
 */
static void count_sender(void *arg, const struct sender *s)
{
	struct diagnosis *d = arg;
	bool is_unknown = s->standing == SENDER_RESTORED && s->address.size == 0;
	uint64_t hash = is_unknown ? splitmix_of((uintptr_t)s) : address_host_hash(&s->address);
	uint64_t host = hash >> 52; /* 12 bits, which select a bit of the bitmap */
	bool is_up = is_heard(s);

	if (is_up || is_silent(d, s, clock_now_us())) {
		uint64_t *bitmap = is_up ? d->hosts.heard : d->hosts.silent;

		bitmap[host / 64] |= (uint64_t)1 << host % 64;
	}
}

static void refresh_hosts(struct diagnosis *d)
{
	uint64_t now_ms = loop_now_ms(d->config.loop);

	if (now_ms - d->counted_ms < COUNT_MS)
		return;
	d->counted_ms = now_ms;
	memset(&d->hosts, 0, sizeof(d->hosts));
	monitor_each(d->config.monitor, count_sender, d);
}

static uint32_t count_heard(const struct host_set *set)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < BITMAP_WORDS; i++)
		sum += (uint32_t)__builtin_popcountll(set->heard[i]);
	return sum;
}

/* Count the hosts on which all senders are silent. */
static uint32_t count_silent(const struct host_set *set)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < BITMAP_WORDS; i++)
		sum += (uint32_t)__builtin_popcountll(set->silent[i] & ~set->heard[i]);
	return sum;
}

/* --- The canary. */

static void investigate(void *arg, struct sender *s)
{
	struct diagnosis *d = arg;

	observers_ask(d->config.observers, s);
	if (s->peer.state == PEER_SUSPECT)
		probe_runner_ask_canary(d->config.runner);
}

/* The canary must have outlived the sender, and must still respond. */
static bool is_network_proven(const struct diagnosis *d, const struct sender *s)
{
	return d->canary->answered_us > s->heard_us + d->config.detect_us / 2 &&
	       d->canary->cut_off_us != UINT64_MAX;
}

/* --- The verdict. */

static void warn_isolated(struct diagnosis *d)
{
	if (!d->is_reported)
		log_warning_hint(
			"most hosts became silent together, so this monitor may be isolated",
			"add --canary or --observers for a faster verdict");
	d->is_reported = true;
}

/* Log once why a silent sender cannot be declared down: too few observers can confirm it. */
static void warn_no_quorum(struct diagnosis *d, const struct sender *s,
			   const struct locate_facts *f)
{
	uint32_t silent = 0;

	for (uint32_t i = 0; i < f->other_count; i++)
		silent += f->others[i] == LOCATE_NO_ANSWER;
	if (d->is_quorum_reported || silent == 0)
		return;
	d->is_quorum_reported = true;
	log_warning("%s is silent but stays suspect: the quorum is %u, and of the %u other "
		    "observers, %u did not respond",
		    s->name, f->quorum, f->other_count, silent);
}

/* Fill in the facts that suggest that this monitor is isolated. Each observer counts as a host. */
static void count_hosts(const struct diagnosis *d, struct locate_facts *facts)
{
	uint32_t heard_sender_hosts = count_heard(&d->hosts);
	uint32_t heard = heard_sender_hosts, silent = count_silent(&d->hosts);

	for (uint32_t i = 0; i < facts->other_count; i++) {
		uint32_t *count = facts->others[i] == LOCATE_NO_ANSWER ? &silent : &heard;

		*count += 1;
	}
	facts->are_most_silent = locate_is_majority(silent, heard);
	/* Observers do not count here, because they may share this monitor's router. */
	facts->is_cut_off = facts->canary == LOCATE_CANARY_SILENT && heard_sender_hosts == 0;
}

/*
 * Return whether the sender is within its extra time after an isolation of this monitor, and start
 * that time if it is due.
 *
 * After an outage, hosts return one by one, so a sender whose silence overlaps the isolation gets
 * one more detection time. It gets that again only after it has been heard, or a flapping network
 * would hide a dead host.
 */
static bool is_excused(const struct diagnosis *d, struct sender *s, uint64_t now_us)
{
	/*
	 * The canary also notices an outage that is too short for a verdict. cut_off_us is the end
	 * of its last outage, or UINT64_MAX during one.
	 */
	const uint64_t recovered_us =
		d->canary->cut_off_us == UINT64_MAX ? 0 : d->canary->cut_off_us;
	const uint64_t isolated_us = num_max(d->isolated_us, recovered_us);
	const bool was_heard_since_last_excuse =
		s->heard_us + d->config.detect_us >= s->excused_until_us;

	if (s->heard_us < isolated_us && was_heard_since_last_excuse)
		s->excused_until_us = now_us + d->config.detect_us;
	return now_us < s->excused_until_us;
}

/*
 * Return whether the sender was up when this monitor last ran, and may still be starting. A reboot
 * stops both together, so the monitor misses the sender's orderly stop. The sender is suspect while
 * it waits, so another restart of the monitor does not renew the wait.
 */
static bool may_be_starting(const struct diagnosis *d, const struct sender *s, uint64_t now_us)
{
	/* monitor_restore sets excused_until_us for a sender that was suspect. */
	const bool was_up = s->standing == SENDER_RESTORED && s->excused_until_us == 0;

	return was_up && now_us < d->config.first_due_us;
}

/* Return the verdict on a suspect sender that has timed out: whether it is down, and why. */
static struct locate_verdict decide(void *arg, struct sender *s, uint64_t now_us)
{
	struct diagnosis *d = arg;
	struct locate_facts facts = { .own = monitor_host_answers(s) ? LOCATE_HUNG
								     : LOCATE_SILENT };
	struct locate_verdict verdict;
	bool is_unresponsive;

	if (s->peer.is_link_closed)
		facts.own = LOCATE_CLOSED;
	facts.is_overdue = now_us - s->heard_us >= d->config.detect_us;
	refresh_hosts(d);
	observers_facts(d->config.observers, s, now_us, &facts);
	/* The default quorum is a majority of all monitors, including this one. */
	facts.quorum = d->config.quorum > 0 ? d->config.quorum : (1 + facts.other_count) / 2 + 1;
	if (facts.other_count == 0)
		facts.quorum = 1; /* a monitor that runs alone ignores --quorum */
	if (d->canary->spec != NULL)
		facts.canary =
			is_network_proven(d, s) ? LOCATE_CANARY_ANSWERS : LOCATE_CANARY_SILENT;
	count_hosts(d, &facts);
	/* Without a canary or an observer, nothing can disprove an isolation, so limit the wait. */
	if (d->canary->spec == NULL && facts.other_count == 0) {
		facts.has_waited = now_us - s->heard_us > ISOLATION_DETECTS * d->config.detect_us;
		if (facts.are_most_silent)
			warn_isolated(d);
	}

	verdict = locate(&facts);
	/*
	 * Do not blame the host if the connection was reset. The reset came from a firewall, or
	 * from a live host whose process died with unread data.
	 */
	if (verdict.blame == LOCATE_HOST && s->was_reset)
		verdict.blame = LOCATE_UNKNOWN;
	is_unresponsive = verdict.cause == PEER_SILENT || verdict.cause == PEER_HUNG;
	if (!verdict.is_down && is_unresponsive)
		warn_no_quorum(d, s, &facts);
	if (verdict.cause == PEER_ISOLATED)
		d->isolated_us = now_us;

	/* The sender stays suspect if it may be starting after a reboot along with this monitor. */
	if (verdict.is_down && verdict.cause == PEER_SILENT && may_be_starting(d, s, now_us))
		return (struct locate_verdict){ .cause = PEER_SILENT, .blame = LOCATE_UNKNOWN };
	/* It also stays suspect during its extra time after an isolation of this monitor. */
	if (verdict.is_down && is_unresponsive && is_excused(d, s, now_us))
		return (struct locate_verdict){ .cause = s->peer.cause, .blame = s->blame };
	return verdict;
}

struct diagnosis *diagnosis_new(const struct diagnosis_config *config)
{
	struct diagnosis *d = mem_zalloc(1, sizeof(*d));

	d->config = *config;
	d->canary = probe_runner_canary(config->runner);
	monitor_set_diagnosis(config->monitor,
			      &(struct monitor_diagnosis){
				      .investigate = investigate, .decide = decide, .arg = d });
	return d;
}

void diagnosis_reload(struct diagnosis *d, uint32_t quorum, uint64_t detect_us)
{
	d->config.quorum = quorum;
	d->config.detect_us = detect_us;
}

void diagnosis_free(struct diagnosis *d)
{
	mem_free(d);
}
