/*
 * Implements the table that redundant monitors share, by connecting the pure replication protocol
 * of core/shared to the clocks, the disk and the subscribers' callbacks.
 *
 * Every change of the table, whichever monitor made it, is appended as one base64 line to a log
 * (journal/event_log.h) in the subdirectory "shared" of the state directory. A checkpoint of that
 * log contains the whole table. A change is sent to the other monitors before it is on disk: if
 * this monitor loses the change in a crash, the others send it back.
 *
 * An eviction is logged as a record whose times and stamp are 0. A release that does not evict
 * ignores such a record, because it has expired.
 */
#include "bin/hbmon/cluster/shared_state.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "codec/base64.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/hbmon/journal/event_log.h"

#include "base/banned.h"

enum {
	FULL_REPORT_MS = 600000, /* between errors about the same full topic */
	STEP_CHECK_MS = 1000, /* between checks for a step of the wall clock */
	FILE_BYTES = 8 << 20,
	LINE_BYTES = (SHARED_RECORD_BYTES + 2) / 3 * 4,
	DETECT_MS_MIN = 500 /* a shorter time would make monitors fail whenever a host is busy */
};

static_assert((int)SHARED_TOPICS <= (int)SHARED_TOPICS_MAX, "each topic has a quota");

const char *const shared_topic_names[SHARED_TOPICS] = {
	[SHARED_OPERATOR] = "operator", [SHARED_JOB] = "job",
	[SHARED_PROBE] = "probe",       [SHARED_INCIDENT] = "incident",
	[SHARED_DELIVERY] = "delivery", [SHARED_MONITOR] = "monitor",
	[SHARED_SENDER] = "sender"
};

/*
 * The sum keeps a checkpoint, which is in base64, below about 64 MiB. Less than half of the memory
 * of a sender's entry goes into the checkpoint.
 */
static const size_t topic_bytes_max[SHARED_TOPICS_MAX] = {
	[SHARED_OPERATOR] = 5 << 20,  [SHARED_JOB] = 8 << 20,        [SHARED_PROBE] = 6 << 20,
	[SHARED_INCIDENT] = 28 << 20, [SHARED_DELIVERY] = 256 << 10, [SHARED_MONITOR] = 256 << 10,
	[SHARED_SENDER] = 6 << 20
};

struct subscription {
	enum shared_topic topic;
	struct shared_subscriber subscriber;
};

struct shared_state {
	struct loop *loop;
	char name[SHARED_NAME_BYTES + 1];
	struct loop_timer *timer; /* runs tick */
	char *directory;
	struct event_log *log; /* NULL without --state */
	shared_send_fn *send; /* NULL unless connected */
	void *send_arg;
	struct subscription subscriptions[SHARED_SUBSCRIBERS_MAX];
	size_t subscription_count;
	struct shared_view announced_view;
	uint32_t announced_live; /* a bit for each live link */
	uint64_t announced_stall_ms;
	uint64_t offset_ms; /* clock_wall_offset_ms at the last tick */
	uint64_t reported_refusals[SHARED_TOPICS], next_report_ms[SHARED_TOPICS];
	struct shared_sync sync;
};

/* The arguments of shared_state_each_prefix. */
struct visit {
	const struct shared_state *state;
	uint64_t wall_ms;
	shared_entry_fn *each;
	void *arg;
};

static struct shared_time time_now(void)
{
	return (struct shared_time){ .ms = clock_now_ms(), .wall_ms = clock_wall_ms() };
}

/* --- The disk. */

static uint64_t append(struct shared_state *s, const struct shared_record *r)
{
	uint8_t bytes[SHARED_RECORD_BYTES];
	char line[LINE_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));

	shared_record_write(r, &w);
	assert(wire_end(&w) == 0);
	base64_encode(span_of(bytes, w.used), line);
	return event_log_append(s->log, span_of(line, base64_size(w.used)));
}

static uint64_t save(struct shared_state *s, const struct shared_item *item)
{
	return s->log == NULL ? item->number : append(s, &item->record);
}

static void load(void *arg, struct span line)
{
	struct shared_state *s = arg;
	uint8_t bytes[LINE_BYTES / 4 * 3];
	struct shared_record r;
	struct wire w;
	size_t size;

	if (line.len > LINE_BYTES || base64_decode(line, bytes, &size, NULL) < 0)
		return;
	w = wire_reader(span_of(bytes, size));
	if (!shared_record_read(&w, &r))
		return;
	if (r.keep_ms == 0)
		shared_table_evict(&s->sync.table, &r);
	else
		(void)shared_table_merge(&s->sync.table, &r, 0, clock_wall_ms());
}

static void write_checkpoint(void *arg)
{
	struct shared_state *s = arg;

	for (const struct shared_item *i = shared_table_after(&s->sync.table, 0); i != NULL;
	     i = shared_table_after(&s->sync.table, i->number))
		(void)save(s, i);
}

static void on_progress(void *arg)
{
	const struct shared_state *s = arg;

	for (size_t i = 0; i < s->subscription_count; i++) {
		const struct shared_subscriber *to = &s->subscriptions[i].subscriber;

		if (to->on_durable != NULL)
			to->on_durable(to->arg);
	}
}

/* Create the subdirectory unless it exists, and make its path durable in either case. */
static int make_directory(const char *parent)
{
	int fd = fd_open(parent, O_RDONLY | O_DIRECTORY, 0), r;

	if (fd < 0)
		return fd;
	r = mkdirat(fd, "shared", 0700) < 0 && errno != EEXIST ? -errno : file_sync_ancestors(fd);
	fd_release(fd); /* it was only synced */
	return r;
}

static int open_log(struct shared_state *s, const char *parent, struct err *err)
{
	struct event_log_config config = { .loop = s->loop,
					   .file_bytes = FILE_BYTES,
					   .has_no_history = true,
					   .is_subdirectory = true,
					   .may_be_new = true,
					   .load = load,
					   .write_checkpoint = write_checkpoint,
					   .on_progress = on_progress,
					   .arg = s };
	int r = make_directory(parent);

	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "--state %s", parent);
	config.directory = s->directory = path_join(span_str(parent), SPAN_LITERAL("shared"));
	return event_log_open(&s->log, &config, err);
}

void shared_state_verify(struct shared_state *s)
{
	if (s->log != NULL)
		event_log_verify(s->log);
}

bool shared_state_is_durable(const struct shared_state *s, uint64_t position)
{
	return s->log == NULL || event_log_is_durable(s->log, position);
}

bool shared_state_is_stalled(const struct shared_state *s)
{
	return s->log != NULL && event_log_is_stalled(s->log);
}

bool shared_state_has_failed(const struct shared_state *s)
{
	return s->log != NULL && event_log_has_failed(s->log);
}

bool shared_state_is_disk_full(const struct shared_state *s)
{
	return s->log != NULL && event_log_is_disk_full(s->log);
}

bool shared_state_is_idle(const struct shared_state *s)
{
	return s->log == NULL || event_log_is_idle(s->log);
}

/* --- Entries. */

static struct shared_entry entry_of(const struct shared_state *s, const struct shared_record *r,
				    const char *writer)
{
	struct shared_entry e = { .monitor = writer, .key = r->key, .value = r->value };

	e.stamp = r->stamp;
	e.is_former = !shared_sync_is_member(&s->sync, r->writer);
	e.is_live = e.is_own = strcmp(writer, s->name) == 0;
	for (uint32_t i = 0; i < s->sync.link_count && !e.is_live; i++)
		e.is_live = strcmp(s->sync.links[i].name, writer) == 0 &&
			    shared_sync_is_live(&s->sync, &s->sync.links[i], clock_now_ms());
	return e;
}

uint64_t shared_state_put(struct shared_state *s, enum shared_topic topic, struct span key,
			  struct span value, uint64_t expires_ms)
{
	struct shared_record r = {
		.topic = (uint8_t)topic, .key = key, .value = value, .expires_ms = expires_ms
	};

	loop_timer_set(s->timer, loop_now_ms(s->loop));
	return save(s, shared_sync_put(&s->sync, &r, time_now()));
}

void shared_state_forget(struct shared_state *s, enum shared_topic topic, struct span key)
{
	shared_table_forget(&s->sync.table, (uint8_t)topic, key);
}

void shared_state_evict(struct shared_state *s, enum shared_topic topic,
			const struct shared_entry *e)
{
	struct shared_record r = { .topic = (uint8_t)topic,
				   .key = e->key,
				   .writer = span_str(e->monitor) };

	assert(e->is_former);
	if (s->log != NULL)
		(void)append(s, &r); /* nothing waits for it */
	shared_table_evict(&s->sync.table, &r);
}

size_t shared_state_get(const struct shared_state *s, enum shared_topic topic, struct span key,
			struct shared_entry out[static SHARED_MONITORS_MAX])
{
	const struct shared_item *first = shared_table_find(&s->sync.table, (uint8_t)topic, key);
	uint64_t wall_ms = clock_wall_ms();
	size_t count = 0;

	for (int pass = 0; pass < 2; pass++) {
		bool wants_members = pass == 0;

		for (const struct shared_item *i = first; i != NULL && count < SHARED_MONITORS_MAX;
		     i = i->next)
			if (i->record.expires_ms > wall_ms &&
			    shared_sync_is_member(&s->sync, i->record.writer) == wants_members)
				out[count++] = entry_of(s, &i->record, i->record.writer.data);
	}
	return count;
}

static void visit_item(void *arg, const struct shared_item *item)
{
	const struct visit *v = arg;
	struct shared_entry e;

	if (item->record.expires_ms <= v->wall_ms)
		return;
	e = entry_of(v->state, &item->record, item->record.writer.data);
	if (e.is_own)
		e.monitor = v->state->name; /* outlives a put by the callback */
	v->each(v->arg, &e);
}

void shared_state_each_prefix(const struct shared_state *s, enum shared_topic topic,
			      struct span prefix, shared_entry_fn *each, void *arg)
{
	struct visit v = { .state = s, .wall_ms = clock_wall_ms(), .each = each, .arg = arg };

	shared_table_each(&s->sync.table, (uint8_t)topic, prefix, visit_item, &v);
}

void shared_state_each(const struct shared_state *s, enum shared_topic topic, shared_entry_fn *each,
		       void *arg)
{
	shared_state_each_prefix(s, topic, span_of(NULL, 0), each, arg);
}

void shared_state_subscribe(struct shared_state *s, enum shared_topic topic,
			    const struct shared_subscriber *subscriber)
{
	assert(s->subscription_count < SHARED_SUBSCRIBERS_MAX);
	s->subscriptions[s->subscription_count++] =
		(struct subscription){ .topic = topic, .subscriber = *subscriber };
}

/*
 * Save a change of the table that a message has caused. If it is a new version of an entry, and not
 * just a new stamp for the current one, also pass the entry to the subscribers of its topic.
 */
static void on_merge(void *arg, const struct shared_record *r, enum shared_merge result)
{
	struct shared_state *s = arg;
	char writer[SHARED_NAME_BYTES + 1] = "";
	struct shared_entry e;

	/* The change is the latest one in the table. */
	(void)save(s, shared_table_after(&s->sync.table, s->sync.table.last_number - 1));
	if (result != SHARED_MERGE_ADOPTED)
		return;
	memcpy(writer, r->writer.data, r->writer.len);
	e = entry_of(s, r, writer);
	if (r->expires_ms <= clock_wall_ms())
		e.value.len = 0; /* an expired entry is a deletion */
	for (size_t i = 0; i < s->subscription_count; i++) {
		const struct shared_subscriber *to = &s->subscriptions[i].subscriber;

		if (s->subscriptions[i].topic == r->topic && to->on_entry != NULL)
			to->on_entry(to->arg, &e);
	}
}

/* --- The other monitors. */

struct shared_view shared_state_view(const struct shared_state *s)
{
	return shared_sync_view(&s->sync, clock_now_ms());
}

const char *shared_state_name(const struct shared_state *s)
{
	return s->name;
}

const struct shared_sync *shared_state_sync(const struct shared_state *s)
{
	return &s->sync;
}

/*
 * Evict the probe results and the monitor names that former monitors have written. Call this only
 * while all monitors are live, because each of them then writes such entries itself.
 */
static void evict_obsolete(struct shared_state *s)
{
	const struct shared_item *item;

	for (uint64_t number = 0; (item = shared_table_after(&s->sync.table, number)) != NULL;) {
		enum shared_topic topic = (enum shared_topic)item->record.topic;
		struct shared_entry e;

		number = item->number;
		if (topic != SHARED_PROBE && topic != SHARED_MONITOR)
			continue;
		e = entry_of(s, &item->record, item->record.writer.data);
		if (e.is_former)
			shared_state_evict(s, topic, &e);
	}
}

/* Call the subscribers if the view of the monitors has changed since they were last called. */
static void announce_view(struct shared_state *s, uint64_t now_ms)
{
	struct shared_view v = shared_sync_view(&s->sync, now_ms), old = s->announced_view;
	uint32_t live = 0; /* a bit for each link */
	bool is_view_unchanged, has_stalled;

	for (uint32_t i = 0; i < s->sync.link_count; i++)
		live |= (uint32_t)shared_sync_is_live(&s->sync, &s->sync.links[i], now_ms) << i;
	is_view_unchanged = live == s->announced_live && v.count == old.count &&
			    v.quorum == old.quorum && v.rank == old.rank &&
			    v.is_settled == old.is_settled;
	/* A stall is announced even if the view has settled again within the same iteration. */
	has_stalled = v.count != 1 && s->sync.unsettled_ms != s->announced_stall_ms;
	if (is_view_unchanged && !has_stalled)
		return;
	s->announced_view = v;
	s->announced_live = live;
	s->announced_stall_ms = s->sync.unsettled_ms;
	if (v.is_settled && v.live == v.count)
		evict_obsolete(s);
	for (size_t i = 0; i < s->subscription_count; i++) {
		const struct shared_subscriber *to = &s->subscriptions[i].subscriber;

		if (to->on_view != NULL)
			to->on_view(to->arg);
	}
}

static void announce_clock_step(struct shared_state *s)
{
	uint64_t before_ms = s->offset_ms;

	s->offset_ms = clock_wall_offset_ms();
	if ((int64_t)(s->offset_ms - before_ms) < CLOCK_STEP_MS)
		return;
	for (size_t i = 0; i < s->subscription_count; i++) {
		const struct shared_subscriber *to = &s->subscriptions[i].subscriber;

		if (to->on_clock_step != NULL)
			to->on_clock_step(to->arg);
	}
}

static void tick(void *arg)
{
	struct shared_state *s = arg;
	struct shared_time now = time_now();

	if (s->send == NULL && s->sync.link_count > 0)
		return; /* shutting down */
	loop_timer_set(s->timer, num_min(shared_sync_tick(&s->sync, now), now.ms + STEP_CHECK_MS));
	announce_view(s, now.ms);
	announce_clock_step(s);
}

static void send_message(void *arg, uint32_t link, struct span message)
{
	const struct shared_state *s = arg;

	s->send(s->send_arg, link, message);
}

void shared_state_connect(struct shared_state *s, shared_send_fn *send, void *arg)
{
	s->send = send;
	s->send_arg = arg;
	loop_timer_set(s->timer, loop_now_ms(s->loop));
}

void shared_state_disconnect(struct shared_state *s)
{
	if (s->send != NULL)
		shared_sync_leave(&s->sync, time_now());
	s->send = NULL;
}

static void report_full_topics(struct shared_state *s)
{
	for (size_t i = 0; i < SHARED_TOPICS; i++) {
		uint64_t count = s->sync.table.topics[i].refused_count;

		if (count == s->reported_refusals[i] || loop_now_ms(s->loop) < s->next_report_ms[i])
			continue;
		log_error("the shared state is full: %s entries of other monitors are refused",
			  shared_topic_names[i]);
		s->reported_refusals[i] = count;
		s->next_report_ms[i] = loop_now_ms(s->loop) + FULL_REPORT_MS;
	}
}

void shared_state_receive(struct shared_state *s, struct span name, struct span message)
{
	if (s->send == NULL || !shared_sync_receive(&s->sync, name, message, time_now()))
		return;
	loop_timer_set(s->timer, loop_now_ms(s->loop));
	report_full_topics(s);
}

/* --- Lifecycle. */

void shared_state_configure(struct shared_state *s, uint64_t detect_ms, uint64_t quorum)
{
	shared_sync_configure(&s->sync, detect_ms < DETECT_MS_MIN ? DETECT_MS_MIN : detect_ms,
			      (uint32_t)quorum);
	loop_timer_set(s->timer, loop_now_ms(s->loop));
}

int shared_state_open(struct shared_state **out, const struct shared_state_config *config,
		      struct err *err)
{
	struct shared_state *s = mem_zalloc(1, sizeof(*s));
	struct shared_sync_config sync = { .name = s->name,
					   .bytes_max = SIZE_MAX,
					   .send = send_message,
					   .on_merge = on_merge,
					   .arg = s };
	struct span rest =
		config->observers == NULL ? span_of(NULL, 0) : span_str(config->observers);
	struct span address;
	int r;

	assert(strlen(config->name) <= SHARED_NAME_BYTES);
	memcpy(s->name, config->name, strlen(config->name));
	s->loop = config->loop;
	s->offset_ms = clock_wall_offset_ms();
	s->timer = loop_timer_new(s->loop, tick, s);
	random_fill(&sync.seed, sizeof(sync.seed));
	shared_sync_init(&s->sync, &sync);
	/* A job's record may hold the only copy of a run, until job_store_inherit has copied it. */
	s->sync.table.topics[SHARED_JOB].has_unlimited_writers = true;
	/*
	 * Add a link for each observer. If there are too many, observers_check_list reports that.
	 */
	while (s->sync.link_count < SHARED_LINKS_MAX && span_cut(&rest, ',', &address))
		shared_sync_add_link(&s->sync, address);
	shared_state_configure(s, config->detect_ms, config->quorum);
	s->announced_view = shared_state_view(s);
	r = config->directory == NULL ? 0 : open_log(s, config->directory, err);
	/*
	 * Set the size limits only after loading. The log also holds forgotten entries, which must
	 * not keep newer ones from loading.
	 */
	for (size_t i = 0; i < SHARED_TOPICS_MAX; i++)
		s->sync.table.topics[i].bytes_max = topic_bytes_max[i];
	if (r < 0)
		shared_state_free(s);
	else
		*out = s;
	return r;
}

void shared_state_free(struct shared_state *s)
{
	if (s == NULL)
		return;
	event_log_free(s->log);
	loop_timer_free(s->timer);
	shared_sync_release(&s->sync);
	mem_free(s->directory);
	mem_free(s);
}
