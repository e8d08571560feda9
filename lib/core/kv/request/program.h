/*
 * Represents a request to the key-value store: a range read, a put, a deletion of a range, or a
 * transaction. A transaction has a list of conditions (compares). If all of them hold, it runs its
 * success list of operations, and otherwise its failure list. Transactions may be nested.
 *
 * A whole request is called a program. It consists of one top-level operation, ops[0], and
 * everything nested in that operation, stored as a flat array in preorder: a transaction, then its
 * success list, then its failure list. This example builds a transaction with one compare and one
 * put:
 *
 *	struct kv_program p = { 0 };
 *	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = { 1, 1, 0 } });
 *	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = key, ... });
 *	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT, .put = { .key = key, ... } });
 *	error = kv_program_check(&p);
 *
 * The compares of all transactions share one array, in the order of their transactions. The caller
 * owns the bytes that the spans refer to. A program can be reused, and keeps its memory until
 * kv_program_release.
 */
#ifndef CORE_KV_REQUEST_PROGRAM_H
#define CORE_KV_REQUEST_PROGRAM_H

#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "core/kv/request/error.h"

/* A key range, as in the etcd API. */
struct kv_keys {
	struct span key; /* must not be empty */
	/*
	 * The end of the range, which is excluded. If it is empty, the range contains only `key`.
	 * If it is a single NUL, the range has no upper bound.
	 */
	struct span end;
};

enum kv_sort_order {
	KV_SORT_NONE = 0,
	KV_SORT_ASCEND = 1,
	KV_SORT_DESCEND = 2
};

enum kv_sort_target {
	KV_SORT_KEY = 0,
	KV_SORT_VERSION = 1,
	KV_SORT_CREATE = 2,
	KV_SORT_MOD = 3,
	KV_SORT_VALUE = 4
};

struct kv_range {
	struct kv_keys keys;
	uint64_t revision; /* 0: the current revision */
	uint64_t limit; /* maximum number of keys returned; 0: no limit */
	enum kv_sort_order order;
	/* The field to sort by. For any target but KV_SORT_KEY, KV_SORT_NONE means ascending. */
	enum kv_sort_target target;
	bool is_keys_only, is_count_only;
	/* Inclusive bounds on the revisions of a key's last change and creation; 0: unbounded. */
	uint64_t min_mod, max_mod, min_create, max_create;
};

struct kv_put {
	struct span key, value;
	uint64_t lease; /* 0: none */
	/*
	 * If wants_prev is set, the reply includes the key's previous version. ignores_value and
	 * ignores_lease keep the key's current value or lease, and require the key to exist.
	 */
	bool wants_prev, ignores_value, ignores_lease;
};

struct kv_delete {
	struct kv_keys keys;
	bool wants_prev;
};

enum kv_compare_result {
	KV_COMPARE_EQUAL = 0,
	KV_COMPARE_GREATER = 1,
	KV_COMPARE_LESS = 2,
	KV_COMPARE_NOT_EQUAL = 3
};

enum kv_compare_target {
	KV_COMPARE_VERSION = 0,
	KV_COMPARE_CREATE = 1,
	KV_COMPARE_MOD = 2,
	KV_COMPARE_VALUE = 3,
	KV_COMPARE_LEASE = 4
};

/*
 * A condition, which must hold for every key in the range. If the range has no keys, the numeric
 * targets count as 0 and a value comparison is false.
 */
struct kv_compare {
	struct kv_keys keys;
	enum kv_compare_result result;
	enum kv_compare_target target;
	int64_t number; /* signed, as in the API; revisions and versions are never negative */
	struct span value; /* for KV_COMPARE_VALUE */
};

struct kv_txn {
	/*
	 * The lengths of the transaction's three lists. A nested transaction counts as one
	 * operation, whatever it contains.
	 */
	uint32_t compare_count, success_count, failure_count;
	uint32_t first_compare; /* private */
};

enum kv_op_type {
	KV_OP_NONE = 0, /* an empty operation ({}) in the API; it is rejected */
	KV_OP_RANGE = 1,
	KV_OP_PUT = 2,
	KV_OP_DELETE = 3,
	KV_OP_TXN = 4
};

struct kv_op {
	enum kv_op_type type;
	bool in_failure; /* private: in the parent's failure list */
	uint32_t parent; /* private: index of the enclosing transaction; 0 for ops[0] */
	union {
		struct kv_range range;
		struct kv_put put;
		struct kv_delete del;
		struct kv_txn txn;
	};
};

struct kv_program {
	struct kv_op *ops;
	size_t op_count;
	struct kv_compare *compares;
	size_t compare_count;
	size_t op_cap, compare_cap; /* private */
};

/* Empty the program but keep its memory. */
void kv_program_reset(struct kv_program *p);
void kv_program_release(struct kv_program *p); /* p may be zeroed */

/* Append an operation or a compare. The bytes that its spans refer to are not copied. */
void kv_program_add_op(struct kv_program *p, struct kv_op op);
void kv_program_add_compare(struct kv_program *p, struct kv_compare compare);

/*
 * Link each operation to its enclosing transaction. Return KV_OK, KV_ERR_MALFORMED if the counts in
 * the transactions do not match the arrays, or KV_ERR_TOO_MANY_OPS if the program exceeds
 * LIMIT_KV_TXN_DEPTH or LIMIT_KV_TXN_OPS_ALL_CEILING. The program must not be run after an error.
 */
enum kv_error kv_program_link(struct kv_program *p);

/*
 * Link the program, and check the API's rules that do not depend on the store's contents. In etcd's
 * order, this rejects:
 *
 * - an empty key;
 * - too many operations: one list may have ops_max, and all lists together may have twice as many,
 *   or LIMIT_KV_TXN_OPS_ALL if that is more;
 * - a put that gives a value despite ignores_value, or a lease despite ignores_lease;
 * - a key that is put twice, or both put and deleted.
 *
 * A server calls this with its own limit before it proposes the request, and the store calls it
 * again with LIMIT_KV_TXN_OPS_CEILING.
 */
enum kv_error kv_program_check_within(struct kv_program *p, uint32_t ops_max);

/* Like kv_program_check_within, with the default limit, LIMIT_KV_TXN_OPS. */
enum kv_error kv_program_check(struct kv_program *p);

/*
 * Return true if the range ends after key. key must not precede keys->key, so this means that key
 * is in the range. A forward scan stops at the first key for which this is false.
 */
bool kv_keys_end_after(const struct kv_keys *keys, struct span key);

/* Return true if key is in the range. */
bool kv_keys_contain(const struct kv_keys *keys, struct span key);

#endif
