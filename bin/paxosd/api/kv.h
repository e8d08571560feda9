/*
 * Converts between API messages and the store's programs and replies. It performs no I/O.
 *
 *	api_kv_add_txn(txn, &program);
 *	error = kv_program_check(&program);
 *	...
 *	response = api_kv_response(&reply, &header, &arena);
 *
 * Converted requests point into their messages. Responses are allocated in the arena and point into
 * the reply. Values that the store does not support, such as negative revisions, are interpreted as
 * etcd interprets them.
 */
#ifndef PAXOSD_API_KV_H
#define PAXOSD_API_KV_H

#include "codec/protocol/message.h"
#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"
#include "core/kv/watch.h"

/* Convert the fields of a request to the store's types. */
struct kv_range api_kv_range(const Api__RangeRequest *range);
struct kv_keys api_kv_keys(ProtobufCBinaryData key, ProtobufCBinaryData end);

struct kv_delete api_kv_delete(const Api__DeleteRangeRequest *del);
struct kv_op api_kv_put(const Api__PutRequest *put);

/* Append a transaction to program. Validate it afterwards with kv_program_check. */
void api_kv_add_txn(const Api__TxnRequest *txn, struct kv_program *program);

/* Build the response of the type that matches the first result of reply. header may be NULL. */
ProtobufCMessage *api_kv_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				  struct arena *arena);

/* Convert a stored key and its metadata to a message. */
Api__KeyValue *api_kv_item(const struct kv_item *item, struct arena *arena);
void api_kv_fill_item(Api__KeyValue *kv, const struct kv_item *item);

/* Convert watch events to an array of events->count pointers. */
Api__Event **api_kv_events(const struct kv_events *events, struct arena *arena);

#endif
