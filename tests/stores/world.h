/*
 * stores: asks a store the questions of a file of cases, and compares its answers. What any store
 * must do alike stands in tests/stores/cases; tests/e2e/common/stores.bats gives it to every
 * backend.
 *
 *	stores URL CASES...
 */
#ifndef STORES_WORLD_H
#define STORES_WORLD_H

#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "client/store.h"

enum {
	CLIENTS = 2, /* of one store; "@2" at the start of a command means the second one */
	NAMES = 8 /* leases and watches of a group: A to H */
};

struct world {
	struct store *clients[CLIENTS];
	struct store *s; /* whose turn it is */
	uint64_t base; /* revision at the start of the group, which answers show as +0 */
	uint64_t leases[NAMES];
	struct store_watch *watches[NAMES];
	struct kv_reply reply;
	struct err err;
	struct buf bytes; /* of the keys and values of a command */
	struct buf answer;
};

/* Runs one command and puts what came of it into w->answer. */
void command_run(struct world *w, struct span text);

/* Bytes as a person reads them; long ones that are a pattern as their size. */
void say_bytes(struct buf *b, struct span bytes);
void say_item(struct world *w, const struct kv_item *item, bool is_full);

/* A watch is opened, followed until it has shown so many changes, or shown to have none. */
void watch_command(struct world *w, struct span verb, struct span rest);

/* Leases: whatever is granted, renewed, revoked, or left to end. */
void lease_command(struct world *w, struct span verb, struct span rest);
uint64_t *lease_of(struct world *w, struct span name);

/* The field as bytes, which stay until the end of the command. */
struct span field_bytes(struct world *w, struct span field);
uint64_t field_revision(const struct world *w, struct span field);
uint64_t number_of(struct span text);
void say_result(struct world *w, enum store_result result);

/* A mistake in the file of cases ends the program. */
__attribute__((noreturn, format(printf, 1, 2))) void fail(const char *format, ...);

#endif
