/*
 * Writes, searches and expires the archive files, which retain finished transactions after they
 * have left the decision log.
 *
 * Each file is a hash table whose key is the name of the transaction (its gid). Numbers are
 * big-endian, and hashes and checksums are XXH3. A file has these parts:
 *
 *	header	earliest expiry, latest expiry, number of buckets, checksum of the header
 *	slot	for each bucket: its offset, its size and its checksum
 *	bucket	a list of entries; each has the hash of the gid, a length, and a body
 *	body	transaction number, whether it was committed, its description, and the
 *		body of its final log record (TXN_RECORD_END)
 *
 * Checksums are seeded with the numbers of the file and the bucket, so that data in the wrong place
 * fails its checksum.
 *
 * The "horizon", horizon_s, is a time: a decision that expires at or before it may be missing from
 * the archive. The "pending" entries are those in memory that are not in a file yet.
 */
#include "bin/tpc-coord/log/archive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "bin/tpc-coord/log/timelines.h"

#include "base/banned.h"

enum {
	HEADER_BYTES = 32,
	SLOT_BYTES = 16,
	BUCKET_ENTRIES = 8, /* on average */
	SERVER_BYTES = 64, /* a longer identity is not kept */
	STORE_BYTES = 4096, /* likewise for the URL of a store */
	/* Enough for what reduce_participant keeps. */
	BODY_BYTES = 1024 + STORE_BYTES + TXN_BRANCHES_MAX * 256,
	END_BYTES = 8 + TXN_BRANCHES_MAX + 1,
	ENTRIES_BYTES = 1 << 30 /* limit per file; a compaction normally adds about 250 kB */
};

struct archive_file {
	int fd;
	uint64_t number, size;
	uint64_t earliest_s, latest_s, bucket_count;
};

/* Selects the entries to load. */
struct query {
	struct span gid; /* empty: all */
	uint64_t hash; /* of the gid */
	const struct branch_id *branch; /* NULL: named transactions */
	/* If set, this receives each committed transaction, and the table stays empty. */
	archive_fn *each_commit;
	void *arg;
};

void archive_init(struct archive *a, const char *dir)
{
	*a = (struct archive){ .dir = mem_copy(dir, strlen(dir)),
			       .pending = BUF_INIT(ENTRIES_BYTES) };
}

void archive_release(struct archive *a)
{
	mem_free(a->dir);
	buf_release(&a->pending);
}

static char *path_of(const struct archive *a, uint64_t number)
{
	struct buf path = BUF_INIT(2 * PATH_MAX);

	buf_addf(&path, "%s/archive.%" PRIu64, a->dir, number);
	return buf_detach(&path, NULL);
}

static uint64_t bucket_checksum(struct span bucket, uint64_t file, uint64_t index)
{
	return xxh3(bucket, file << 32 | index);
}

/* --- Writing. */

/* Reduce a participant to what an audit needs. The address then points into `tag`. */
static void reduce_participant(struct txn_participant *part, bool is_auditable,
			       char tag[static TIMELINES_TAG_BYTES])
{
	if (!is_auditable) {
		part->address = part->server = part->evidence = span_str("");
		return;
	}
	part->address = timelines_tag(part->address, tag);
	part->server.len = span_find(part->server, '|');
	if (part->server.len > SERVER_BYTES)
		part->server.len = 0;
}

/*
 * Encode the body of an entry, with a reduced copy of the description. The copy keeps what a lookup
 * needs. For a branch that PostgreSQL has committed (is_auditable), it also keeps the "evidence",
 * with which recovery can later ask the server whether a failover has lost the commit (an audit).
 */
static void write_body(struct wire_writer *w, const struct txn_entry *t)
{
	struct txn_description d;
	char tags[TXN_BRANCHES_MAX][TIMELINES_TAG_BYTES];
	bool has_evidence = false, needs_store;
	uint8_t description[BODY_BYTES], end[END_BYTES];
	struct wire_writer description_writer = wire_writer(description, sizeof(description));
	struct wire_writer end_writer = wire_writer(end, sizeof(end));

	txn_description_copy(&d, &t->description);
	for (uint32_t i = 0; i < d.count; i++) {
		bool is_auditable = timelines_of_commit(t, i) != 0;

		reduce_participant(&d.parts[i], is_auditable, tags[i]);
		has_evidence = has_evidence || d.parts[i].evidence.len > 0;
	}
	/*
	 * A lookup of the name needs the URL of the store, where another host may have used the
	 * name since, and so does an audit. An overlong URL is not kept.
	 */
	needs_store = d.is_named || has_evidence;
	if (!needs_store || d.store.len > STORE_BYTES)
		d.store = span_str("");
	txn_description_write(&description_writer, &d);
	txn_entry_copy_end(t, &end_writer);
	wire_put_u64(w, t->number);
	wire_put_bool(w, t->last == TXN_RECORD_COMMIT);
	wire_put_bytes(w, span_of(description, description_writer.used));
	wire_put_bytes(w, span_of(end, end_writer.used));
}

static int add_entry(struct buf *entries, uint64_t hash, struct span body)
{
	struct wire_writer w = wire_buf(entries);

	wire_put_u64(&w, hash);
	wire_put_bytes(&w, body);
	return wire_end(&w);
}

/* Read the next entry. Return false at the end. */
static bool next_entry(struct wire *entries, uint64_t *hash_out, struct span *body_out)
{
	*hash_out = wire_u64(entries);
	*body_out = wire_bytes(entries, BODY_BYTES);
	return wire_error(entries) == 0;
}

void archive_add(struct archive *a, const struct txn_entry *t)
{
	const struct txn_description *d = &t->description;
	/*
	 * The expiry in the branch IDs counts from the transaction's start, but the entry is kept
	 * for the retention period after its end.
	 */
	uint64_t expires_s = txn_description_branch(d, 0, 0).expires_s;
	uint64_t kept_until_s = (t->ended_ms + d->retain_ms) / 1000;
	uint8_t body[BODY_BYTES];
	struct wire_writer w = wire_writer(body, sizeof(body));

	/* Widen the range of expiry times that the next file will cover. */
	if (a->pending_count++ == 0)
		a->earliest_s = a->latest_s = expires_s;
	if (expires_s < a->earliest_s)
		a->earliest_s = expires_s;
	if (expires_s > a->latest_s)
		a->latest_s = expires_s;
	if (kept_until_s > a->latest_s)
		a->latest_s = kept_until_s;
	write_body(&w, t);
	/* If the entry does not fit, record that decisions with this expiry may be missing. */
	if (wire_end(&w) < 0 || add_entry(&a->pending, xxh3(d->gid, 0), span_of(body, w.used)) < 0)
		archive_raise_horizon(a, expires_s);
}

void archive_discard_pending(struct archive *a)
{
	buf_reset(&a->pending);
	a->pending_count = 0;
}

/* Encode the pending entries as the next file. */
static int encode_file(const struct archive *a, struct buf *out)
{
	size_t bucket_count = a->pending_count / BUCKET_ENTRIES + 1;
	size_t offset = HEADER_BYTES + bucket_count * SLOT_BYTES;
	struct buf *buckets = mem_zalloc(bucket_count, sizeof(buckets[0]));
	struct wire entries = wire_reader(buf_span(&a->pending));
	uint8_t header[HEADER_BYTES - sizeof(uint64_t)]; /* without its checksum */
	struct wire_writer w = wire_writer(header, sizeof(header));
	struct span body;
	uint64_t hash;

	for (size_t i = 0; i < bucket_count; i++)
		buf_init(&buckets[i], ENTRIES_BYTES);
	while (next_entry(&entries, &hash, &body))
		/* A bucket can hold all entries. */
		(void)add_entry(&buckets[hash % bucket_count], hash, body);
	/* The header is encoded separately first, so that its checksum can be computed. */
	wire_put_u64(&w, a->earliest_s);
	wire_put_u64(&w, a->latest_s);
	wire_put_u64(&w, bucket_count);
	w = wire_buf(out);
	wire_put_raw(&w, span_of(header, sizeof(header)));
	wire_put_u64(&w, xxh3(span_of(header, sizeof(header)), a->next));
	/* Write the slots, and then the buckets to which they point. */
	for (size_t i = 0; i < bucket_count; i++) {
		wire_put_u32(&w, (uint32_t)offset);
		wire_put_u32(&w, (uint32_t)buckets[i].size);
		wire_put_u64(&w, bucket_checksum(buf_span(&buckets[i]), a->next, i));
		offset += buckets[i].size;
	}
	for (size_t i = 0; i < bucket_count; i++) {
		wire_put_raw(&w, buf_span(&buckets[i]));
		buf_release(&buckets[i]);
	}
	mem_free(buckets);
	return wire_end(&w);
}

int archive_flush(struct archive *a)
{
	struct buf bytes = BUF_INIT(2 * (size_t)ENTRIES_BYTES);
	char *path;
	int r;

	if (a->pending_count == 0)
		return 0;
	path = path_of(a, a->next);
	r = encode_file(a, &bytes);
	if (r == 0)
		r = file_write(path, buf_span(&bytes), NULL);
	buf_release(&bytes);
	mem_free(path);
	if (r < 0)
		return r;
	a->next++;
	archive_discard_pending(a);
	return 0;
}

/* --- Reading. */

/*
 * Open a file and verify its header. Return 0, -EBADMSG if it is missing or corrupt, or another
 * negative errno. The caller releases f->fd, also after a failure.
 */
static int open_file(const struct archive *a, uint64_t number, struct archive_file *f)
{
	uint8_t header[HEADER_BYTES];
	char *path = path_of(a, number);
	struct stat st;
	struct wire w;
	int64_t n;

	*f = (struct archive_file){ .fd = fd_open(path, O_RDONLY, 0), .number = number };
	mem_free(path);
	if (f->fd < 0)
		return file_is_absent(f->fd) ? -EBADMSG : f->fd;
	if (fstat(f->fd, &st) < 0)
		return -errno;
	n = fd_read_at(f->fd, header, sizeof(header), 0);
	if (n != HEADER_BYTES)
		return n < 0 ? (int)n : -EBADMSG;
	f->size = (uint64_t)st.st_size;
	w = wire_reader(span_of(header, sizeof(header)));
	f->earliest_s = wire_u64(&w);
	f->latest_s = wire_u64(&w);
	f->bucket_count = wire_u64(&w);
	if (wire_u64(&w) != xxh3(span_of(header, HEADER_BYTES - sizeof(uint64_t)), number))
		return -EBADMSG;
	return f->bucket_count > 0 && f->bucket_count <= f->size / SLOT_BYTES ? 0 : -EBADMSG;
}

/* Return whether an entry is of the kind that the query asks for. */
static bool is_selected(const struct query *q, const struct txn_description *d, bool is_commit)
{
	if (q->each_commit != NULL)
		return is_commit; /* a scan of the commits */
	if (q->branch != NULL)
		return txn_description_has_branch(d, q->branch);
	return d->is_named; /* a search or a scan of the names */
}

/*
 * If the transaction of an entry matches the query, rebuild it in the table by applying its two log
 * records: the decision and the end. With q->each_commit, it is only passed to that callback.
 */
static void load_entry(struct span body, const struct query *q, struct txn_table *out)
{
	struct wire w = wire_reader(body);
	struct txn_log_record r = { .number = wire_u64(&w) };
	struct txn_description d;

	r.kind = wire_bool(&w) ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT;
	r.body = wire_bytes(&w, BODY_BYTES);
	if (txn_description_read(r.body, &d) < 0)
		return;
	if (q->gid.len > 0 && !span_equal(d.gid, q->gid))
		return; /* another name has the same hash */
	if (!is_selected(q, &d, r.kind == TXN_RECORD_COMMIT))
		return;
	(void)txn_table_apply(out, &r); /* the checksum has been verified */
	r.kind = TXN_RECORD_END;
	r.body = wire_bytes(&w, END_BYTES);
	(void)txn_table_apply(out, &r);
	if (q->each_commit != NULL) {
		q->each_commit(q->arg, txn_table_first(out));
		txn_table_remove(out, txn_table_first(out));
	}
}

static void load_entries(struct span entries, const struct query *q, struct txn_table *out)
{
	struct wire w = wire_reader(entries);
	struct span body;
	uint64_t hash;

	while (next_entry(&w, &hash, &body))
		if (q->gid.len == 0 || hash == q->hash)
			load_entry(body, q, out);
}

/*
 * Read one bucket of a file, and add its entries that match the query to the table. Return 0,
 * -EBADMSG if the bucket is corrupt, or another negative errno.
 */
static int load_bucket(const struct archive_file *f, uint64_t index, const struct query *q,
		       struct txn_table *out)
{
	uint8_t slot[SLOT_BYTES];
	uint32_t offset, size;
	struct wire w;
	bool is_intact;
	char *bytes;
	int64_t n = fd_read_at(f->fd, slot, sizeof(slot), HEADER_BYTES + index * SLOT_BYTES);

	if (n != SLOT_BYTES)
		return n < 0 ? (int)n : -EBADMSG;
	w = wire_reader(span_of(slot, sizeof(slot)));
	offset = wire_u32(&w);
	size = wire_u32(&w);
	if (size > ENTRIES_BYTES || size > f->size)
		return -EBADMSG;
	bytes = mem_alloc(size + 1);
	n = fd_read_at(f->fd, bytes, size, offset);
	is_intact = n == size &&
		    wire_u64(&w) == bucket_checksum(span_of(bytes, size), f->number, index);
	if (is_intact)
		load_entries(span_of(bytes, size), q, out);
	mem_free(bytes);
	if (is_intact)
		return 0;
	return n < 0 ? (int)n : -EBADMSG;
}

/* Return false if the query is for a branch whose expiry is outside the file's range. */
static bool may_contain(const struct archive_file *f, const struct query *q)
{
	return q->branch == NULL ||
	       (q->branch->expires_s >= f->earliest_s && q->branch->expires_s <= f->latest_s);
}

/*
 * Load the latest transaction that matches the query: search the entries in memory, and then the
 * files from newest to oldest, until one has a match. Return 0, -ENOENT if there is no match, or
 * the error of a damaged or unreadable file that could have changed the answer.
 */
static int load(const struct archive *a, const struct query *query, struct txn_table *out)
{
	int read_error = -ENOENT; /* stays so while every file can be read */

	load_entries(buf_span(&a->pending), query, out);
	for (uint64_t number = a->next; txn_table_first(out) == NULL && number-- > a->first;) {
		struct archive_file f;
		int error = open_file(a, number, &f);

		if (error == 0 && may_contain(&f, query))
			error = load_bucket(&f, query->hash % f.bucket_count, query, out);
		if (error < 0)
			read_error = file_is_absent(error) ? -EBADMSG : error;
		fd_release(f.fd);
	}
	if (txn_table_first(out) == NULL)
		return read_error;
	if (read_error == -ENOENT)
		return 0; /* no newer file was skipped */
	/*
	 * A newer file was unreadable. In a search by name (no query->branch), that matters if the
	 * match has released its name, because a later transaction in that file may have reused it.
	 */
	if (query->branch == NULL && txn_table_find_gid(out, query->gid)->is_released)
		return read_error;
	return 0;
}

int archive_load_name(const struct archive *a, struct span gid, struct txn_table *out)
{
	const struct query q = { .gid = gid, .hash = xxh3(gid, 0) };

	return gid.len == 0 ? -ENOENT : load(a, &q, out);
}

int archive_load_branch(const struct archive *a, const struct branch_id *id, struct txn_table *out)
{
	const struct query q = { .gid = id->gid, .hash = xxh3(id->gid, 0), .branch = id };

	return load(a, &q, out);
}

/* Return false if the file is missing or corrupt. */
static bool load_file(const struct archive *a, uint64_t number, const struct query *q,
		      struct txn_table *out)
{
	struct archive_file f;
	bool has_header = open_file(a, number, &f) == 0, is_intact = has_header;

	for (uint64_t i = 0; has_header && i < f.bucket_count; i++)
		is_intact = load_bucket(&f, i, q, out) == 0 && is_intact;
	fd_release(f.fd);
	return is_intact;
}

uint64_t archive_scan(const struct archive *a, archive_fn *each, void *arg)
{
	const struct query all = { .gid = SPAN_LITERAL("") };
	uint64_t damaged = 0;

	for (uint64_t number = a->first; number <= a->next; number++) {
		struct txn_table table;

		txn_table_init(&table);
		if (number == a->next) /* the entries that are not in a file yet */
			load_entries(buf_span(&a->pending), &all, &table);
		else if (!load_file(a, number, &all, &table))
			damaged++;
		for (struct txn_entry *t = txn_table_first(&table); t != NULL && each != NULL;
		     t = txn_table_next(t))
			each(arg, t);
		txn_table_release(&table);
	}
	return damaged;
}

bool archive_scan_commits(const struct archive *a, uint64_t number, archive_fn *each, void *arg)
{
	const struct query commits = { .gid = SPAN_LITERAL(""), .each_commit = each, .arg = arg };
	bool is_intact = true;
	struct txn_table table;

	txn_table_init(&table);
	if (number == a->next)
		load_entries(buf_span(&a->pending), &commits, &table);
	else
		is_intact = load_file(a, number, &commits, &table);
	txn_table_release(&table);
	return is_intact;
}

/* --- Expiry. */

void archive_raise_horizon(struct archive *a, uint64_t expires_s)
{
	if (expires_s > a->horizon_s)
		a->horizon_s = expires_s;
}

void archive_note_gap(struct archive *a, uint64_t now_s)
{
	if (now_s >= a->complete_from_s)
		a->complete_from_s = now_s + 1;
	/* 1.0.0-rc.12 knows a gap only by the horizon, and must still be able to use the log. */
	archive_raise_horizon(a, now_s + TXN_RETAIN_MS / 1000);
}

void archive_expire(struct archive *a, uint64_t now_s)
{
	for (uint64_t number = a->first; number < a->next; number++) {
		struct archive_file f;
		int r = open_file(a, number, &f);

		fd_release(f.fd);
		if (r == -EBADMSG)
			continue; /* a damaged file expires with the next intact one */
		if (r < 0)
			return; /* the file cannot be read now, but may be intact */
		if (f.latest_s >= now_s)
			return; /* it has a transaction that is still retained */
		archive_raise_horizon(a, f.latest_s);
		if (number > a->first) /* the damaged files may have had any retention period */
			archive_note_gap(a, now_s);
		a->first = number + 1;
	}
}

void archive_delete_before(const struct archive *a, uint64_t end)
{
	int r = 0;

	for (uint64_t number = end; number > 0 && r == 0; number--) {
		char *path = path_of(a, number - 1);

		r = unlink(path);
		mem_free(path);
	}
}
