/*
 * Builds the requests of database stores. docs/design/DATABASES.md describes their fields.
 *
 *	database_request_begin(&request, seen, "renew");
 *	database_request_add_number(&request, lease);
 *
 * A request owns copies of its fields. A zeroed request is empty, and a request can be reused.
 */
#ifndef CLIENT_DATABASE_DATABASE_REQUEST_H
#define CLIENT_DATABASE_DATABASE_REQUEST_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/span.h"
#include "core/kv/request/program.h"

struct database_request {
	struct span *fields;
	size_t count;
	size_t cap; /* private */
	struct arena arena; /* private */
};

/* Remove all fields. */
void database_request_clear(struct database_request *r);

/* Discard the previous request, and start one with the highest revision seen and a verb. */
void database_request_begin(struct database_request *r, uint64_t seen, const char *verb);

/* Free the memory of a request. */
void database_request_release(struct database_request *r);

/* Append a field. */
void database_request_add(struct database_request *r, struct span field);

/* Append a number. One above INT64_MAX, which no revision or lease reaches, becomes INT64_MAX. */
void database_request_add_number(struct database_request *r, uint64_t number);

/* Append the two fields of a key range. */
void database_request_add_keys(struct database_request *r, struct kv_keys keys);

/*
 * Append the instructions of a program that has passed kv_program_check. Return KV_OK, or
 * KV_ERR_REQUEST_TOO_LARGE if a key or the whole program is larger than a cluster allows.
 */
enum kv_error database_request_add_program(struct database_request *r, const struct kv_program *p);

#endif
