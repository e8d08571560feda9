/*
 * Formats events and effects. Each protocol describes its own messages.
 */
#include "replay_text.h"

#include <inttypes.h>

#include "os/clock.h"

#include "base/banned.h"

enum {
	MESSAGE_BYTES = 512
};

static void put_member(struct buf *b, const struct replay_words *words, const char *before,
		       uint64_t id)
{
	const struct cluster_member *m = cluster_members_find(words->members, id);

	buf_add_str(b, before);
	if (m != NULL && m->name[0] != '\0')
		buf_add_str(b, m->name);
	else
		buf_addf(b, "%" PRIu64, id);
}

static void put_message(struct buf *b, const struct replay_words *words, const uint8_t *head,
			uint32_t size)
{
	char text[MESSAGE_BYTES];

	(void)words->ops->describe(head, size, text, sizeof(text));
	buf_add_str(b, text);
}

static const char *kind_name(enum core_kind kind)
{
	switch (kind) {
	case CORE_DATA:
		return "data";
	case CORE_NOOP:
		return "noop";
	case CORE_CONFIG:
		return "members";
	}
	return "?";
}

/* Append a payload, such as "data of 12 bytes", "noop" or "members 1 2 3". */
static void put_payload(struct buf *b, const struct replay_words *words, enum core_kind kind,
			const struct core_blob *blob)
{
	struct core_members members = { .count = 0 };

	buf_add_str(b, kind_name(kind));
	if (blob == NULL)
		buf_add_str(b, ", damaged");
	else if (kind == CORE_DATA)
		buf_addf(b, " of %" PRIu32 " bytes", blob->size);
	else if (kind == CORE_CONFIG)
		(void)core_members_decode(blob->data, blob->size, &members);
	for (uint32_t i = 0; i < members.count; i++) {
		put_member(b, words, " ", members.all[i].id);
		if (members.all[i].role == CORE_LEARNER)
			buf_add_str(b, " (learner)");
	}
}

static void put_log_position(struct buf *b, uint64_t index, uint64_t epoch)
{
	buf_addf(b, "%" PRIu64 "/%" PRIu64, index, epoch);
}

/* Append the position and payload of each entry. */
static void put_entries(struct buf *b, const struct replay_words *words,
			const struct core_entry *entries, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		buf_add_str(b, i == 0 ? " " : ", ");
		put_log_position(b, entries[i].index, entries[i].epoch);
		buf_add_char(b, ' ');
		put_payload(b, words, entries[i].kind, entries[i].blob);
	}
}

void replay_put_boot(struct buf *b, const struct trace_boot *boot)
{
	const struct replay_words words = { .members = &boot->members };
	char text[CLOCK_TEXT_BYTES];

	buf_addf(b, "%s %s, member ", clock_text(boot->wall_ms, text), boot->protocol);
	put_member(b, &words, "", boot->config.self);
	buf_add_str(b, " of");
	for (uint32_t i = 0; i < boot->members.count; i++) {
		put_member(b, &words, " ", boot->members.all[i].id);
	}
}

/* --- events */

static void put_stored(struct buf *b, const struct replay_words *words,
		       const struct core_record *record)
{
	switch (record->type) {
	case CORE_RECORD_STATE:
		buf_addf(b, "stored state of %" PRIu32 " bytes", record->state_size);
		break;
	case CORE_RECORD_ENTRY:
		buf_add_str(b, "stored entry");
		put_entries(b, words, &record->entry, 1);
		break;
	case CORE_RECORD_BASE:
		buf_add_str(b, "snapshot ");
		put_log_position(b, record->index, record->epoch);
		break;
	}
}

static void put_received(struct buf *b, const struct replay_words *words,
			 const struct core_event *e)
{
	uint64_t bytes = 0;

	put_member(b, words, "from ", e->peer);
	buf_add_str(b, ": ");
	put_message(b, words, e->head, e->head_size);
	for (uint32_t i = 0; i < e->blob_count; i++)
		bytes += e->blobs[i] == NULL ? 0 : e->blobs[i]->size;
	if (e->blob_count > 0)
		buf_addf(b, ", %" PRIu32 " payloads of %" PRIu64 " bytes", e->blob_count, bytes);
}

static void put_snapshot(struct buf *b, const struct replay_words *words,
			 const struct core_event *e)
{
	static const char *const what[] = { "taken", "sent to ", "received from ", "installed" };

	buf_addf(b, "snapshot %s", what[e->snapshot]);
	if (e->snapshot == CORE_SNAPSHOT_SENT || e->snapshot == CORE_SNAPSHOT_RECEIVED)
		put_member(b, words, "", e->peer);
	buf_add_str(b, ": ");
	put_log_position(b, e->index, e->epoch);
	if (e->snapshot == CORE_SNAPSHOT_SENT && !e->is_ok)
		buf_add_str(b, ", which failed");
}

void replay_put_event(struct buf *b, const struct replay_words *words, const struct core_event *e)
{
	switch (e->type) {
	case CORE_REPLAY:
		put_stored(b, words, e->record);
		break;
	case CORE_START:
		buf_add_str(b, "start");
		break;
	case CORE_RECV:
		put_received(b, words, e);
		break;
	case CORE_TIMEOUT:
		buf_add_str(b, "time");
		break;
	case CORE_LINK:
		put_member(b, words, e->is_up ? "link up: " : "link down: ", e->peer);
		break;
	case CORE_PROPOSE:
		buf_addf(b, "propose %" PRIu64 ": ", e->cookie);
		put_payload(b, words, e->kind, e->blob);
		break;
	case CORE_READ:
		buf_addf(b, "read %" PRIu64, e->cookie);
		break;
	case CORE_TRANSFER:
		put_member(b, words, "hand over to ", e->peer);
		break;
	case CORE_PERSISTED:
		buf_addf(b, "on disk: records up to %" PRIu64, e->seq);
		break;
	case CORE_LOADED:
		put_member(b, words, "loaded for ", e->peer);
		buf_add_char(b, ':');
		put_entries(b, words, e->entries, e->entry_count);
		break;
	case CORE_APPLIED:
		buf_addf(b, "applied up to %" PRIu64, e->index);
		break;
	case CORE_SNAPSHOT:
		put_snapshot(b, words, e);
		break;
	case CORE_HEARD:
		put_member(b, words, "part of a large message, to or from ", e->peer);
		break;
	case CORE_SET_ELECTION_TIMEOUT:
		buf_addf(b, "elections after %" PRIu64 "ms", e->election_ms);
		break;
	}
}

/* --- effects */

static void put_outcome(struct buf *b, const struct replay_words *words,
			const struct core_effect *e)
{
	static const char *const outcomes[] = { "accepted at ", "refused, not the leader",
						"refused, too much is waiting", "refused", "lost" };

	buf_addf(b, "proposal %" PRIu64 " %s", e->cookie, outcomes[e->outcome]);
	if (e->outcome == CORE_ACCEPTED)
		put_log_position(b, e->index, e->epoch);
	if (e->outcome == CORE_NOT_LEADER && e->peer != 0) {
		put_member(b, words, ": ask ", e->peer);
	}
}

static void put_persist(struct buf *b, const struct replay_words *words,
			const struct core_effect *e)
{
	buf_addf(b, "record %" PRIu64 ":", e->seq);
	if (e->entry_count == 0)
		buf_addf(b, " state of %" PRIu32 " bytes", e->head_size);
	put_entries(b, words, e->entries, e->entry_count);
}

static void put_role(struct buf *b, const struct replay_words *words, const struct core_effect *e)
{
	if (e->peer == 0)
		buf_add_str(b, "nobody");
	else
		put_member(b, words, "", e->peer);
	buf_addf(b, " leads in epoch %" PRIu64, e->epoch);
}

void replay_put_effect(struct buf *b, const struct replay_words *words, const struct core_effect *e)
{
	switch (e->type) {
	case CORE_PERSIST:
		put_persist(b, words, e);
		return;
	case CORE_SEND:
		put_member(b, words, "to ", e->peer);
		buf_add_str(b, ": ");
		put_message(b, words, e->head, e->head_size);
		if (e->entry_count > 0)
			buf_add_str(b, ", entries");
		put_entries(b, words, e->entries, e->entry_count);
		break;
	case CORE_COMMIT:
		buf_addf(b, "decided up to %" PRIu64, e->index);
		break;
	case CORE_READ_OK:
		buf_addf(b, "read %" PRIu64 " is answered at %" PRIu64, e->cookie, e->index);
		break;
	case CORE_OUTCOME:
		put_outcome(b, words, e);
		break;
	case CORE_ROLE:
		put_role(b, words, e);
		break;
	case CORE_LOAD:
		buf_addf(b, "load %" PRIu64 " entries from %" PRIu64, e->count, e->first);
		put_member(b, words, " for ", e->peer);
		break;
	case CORE_SEND_SNAPSHOT:
		put_member(b, words, "send a snapshot to ", e->peer);
		break;
	case CORE_INSTALL:
		buf_addf(b, "install the snapshot at %" PRIu64, e->index);
		put_member(b, words, " of ", e->peer);
		break;
	case CORE_TRIM:
		buf_addf(b, "forget the log up to %" PRIu64, e->index);
		break;
	}
	if (e->seq > 0)
		buf_addf(b, "; after record %" PRIu64, e->seq);
}
