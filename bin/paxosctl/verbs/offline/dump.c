/*
 * paxosctl dump: prints the log of a stopped member, one operation per line.
 */
#include <errno.h>
#include <stddef.h>

#include "base/mem.h"
#include "base/path.h"
#include "core/cluster/batch.h"
#include "core/consensus/core.h"
#include "core/kv/entry.h"
#include "os/log.h"
#include "storage/data_directory.h"
#include "storage/wal.h"
#include "bin/paxosctl/offline/stopped_member.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct dump {
	const struct paxosctl_options *config;
	struct out *out;
	const struct wal_record *record; /* the record being printed */
	struct kv_entry entry;
};

static void print(struct dump *d, const char *what, struct span key, struct span value,
		  uint64_t number)
{
	struct row row;

	common_row(&row, d->config, d->out);
	row_number(&row, "index", d->record->index);
	row_number(&row, "epoch", d->record->epoch);
	row_text(&row, "operation", span_str(what));
	row_bytes(&row, "key", key);
	row_bytes(&row, "value", value);
	row_id(&row, "number", number);
	row_close(&row);
}

static void print_plain(struct dump *d, const char *what, uint64_t number)
{
	print(d, what, SPAN_LITERAL(""), SPAN_LITERAL(""), number);
}

/*
 * Print a row for each comparison and operation of a write. The value column of a get or del has
 * the end of its range. The number column has the comparison's operand, the lease of a put, or the
 * number of operations in the success branch of a txn.
 */
static void print_program(struct dump *d, const struct kv_program *p)
{
	for (size_t i = 0; i < p->compare_count; i++)
		print(d, "if", p->compares[i].keys.key, p->compares[i].value,
		      (uint64_t)p->compares[i].number);
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		switch (op->type) {
		case KV_OP_RANGE:
			print(d, "get", op->range.keys.key, op->range.keys.end, 0);
			break;
		case KV_OP_PUT:
			print(d, "put", op->put.key, op->put.value, op->put.lease);
			break;
		case KV_OP_DELETE:
			print(d, "del", op->del.keys.key, op->del.keys.end, 0);
			break;
		case KV_OP_TXN:
			print_plain(d, "txn", op->txn.success_count);
			break;
		case KV_OP_NONE:
			break;
		}
	}
}

static void print_request(struct dump *d, struct span item)
{
	const struct kv_entry *e = &d->entry;

	if (kv_entry_decode(&d->entry, item) < 0) {
		print_plain(d, "malformed", 0);
		return;
	}
	switch (e->type) {
	case KV_ENTRY_NOOP:
		print_plain(d, "noop", 0);
		break;
	case KV_ENTRY_WRITE:
		print_program(d, &e->program);
		break;
	case KV_ENTRY_COMPACT:
		print_plain(d, "compact", e->revision);
		break;
	case KV_ENTRY_LEASE_GRANT:
		print_plain(d, "grant", e->lease);
		break;
	case KV_ENTRY_LEASE_REVOKE:
		print_plain(d, "revoke", e->lease);
		break;
	case KV_ENTRY_LEASE_RENEW:
		print_plain(d, "renew", e->lease);
		break;
	case KV_ENTRY_LEASE_EXPIRE:
		print_plain(d, "expire", e->lease);
		break;
	case KV_ENTRY_AUTH:
		print_plain(d, "auth", 0); /* the details may include a password hash */
		break;
	case KV_ENTRY_LIMIT:
		print_plain(d, "limit", e->work_max);
		break;
	case KV_ENTRY_RAISE:
		print_plain(d, "raise", e->revision);
		break;
	case KV_ENTRY_TICK:
		print_plain(d, "tick", e->ticks);
		break;
	}
}

/*
 * Print the rows for one record of the log. WAL_BASE marks the position of a snapshot. An entry is
 * a no-op, a change of the members, or else a batch of store requests and alarms.
 */
static void on_record(void *arg, const struct wal_record *record)
{
	struct cluster_batch batch;
	struct dump *d = arg;
	struct span item;
	struct wire items;
	uint8_t type;

	d->record = record;
	if (record->type == WAL_BASE)
		print_plain(d, "snapshot", 0);
	if (record->type != WAL_ENTRY)
		return; /* other records have no row */
	if (record->is_lost)
		print_plain(d, "damaged", 0);
	else if (record->kind == CORE_NOOP)
		print_plain(d, "noop", 0);
	else if (record->kind == CORE_CONFIG)
		print_plain(d, "members", 0);
	else if (!cluster_batch_decode(record->body, &batch, &items))
		print_plain(d, "malformed", 0);
	else
		while (cluster_batch_next(&items, &type, &item))
			if (type == CLUSTER_ITEM_STORE)
				print_request(d, item);
			else
				print_plain(d, "alarm", 0);
}

/* Open the log in a stopped member's directory. wal_open replays it through on_record. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct dump d = { .config = given, .out = out };
	const char *dir = operands.items[0];
	char *path = path_join(span_str(dir), SPAN_LITERAL("log"));
	struct wal_config how = {
		.dir = path, .is_read_only = true, .replay = on_record, .arg = &d
	};
	struct wal_report report;
	struct data_directory directory;
	struct wal *wal;
	struct err err;
	int r = stopped_member_inspect(&directory, dir, &err);

	if (r == 0) {
		how.seed = directory.secret;
		r = wal_open(&wal, &how, &report, &err);
		if (r == 0)
			wal_close(wal);
		data_directory_release(&directory);
	}
	kv_entry_release(&d.entry);
	mem_free(path);
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return r == -EBUSY ? EXIT_RETRY : exit_from_errno(r); /* -EBUSY: the member is running */
}

const struct opt_verb dump_verb = {
	.name = "dump",
	.summary = "Print the log of a stopped member, one operation per line.",
	.page = "paxosctl-debug",
	.operands = "DIR",
	.hint = OPT_HINT_DIR,
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl dump restored\n",
};
