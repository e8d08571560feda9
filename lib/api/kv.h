/*
 * Converts between API messages and the store's programs and replies. It performs no I/O.
 *
 *	api_kv_txn_program(txn, &program);
 *	error = kv_program_check(&program);
 *	...
 *	response = api_kv_txn_response(&reply, &header, &arena);
 *
 * Converted requests point into their messages. Responses are allocated in the arena and point into
 * the reply. Values that the store does not support, such as negative revisions, are interpreted as
 * etcd interprets them.
 */
#ifndef API_KV_H
#define API_KV_H

#include "codec/protocol/message.h"
#include "core/kv/program.h"
#include "core/kv/reply.h"
#include "core/kv/watch.h"

/* Convert the fields of a request to the store's types. */
struct kv_range api_kv_range(const Api__RangeRequest *range);
struct kv_keys api_kv_keys(ProtobufCBinaryData key, ProtobufCBinaryData end);

struct kv_delete api_kv_delete(const Api__DeleteRangeRequest *del);

/* Reset program and fill it from a request. Validate it afterwards with kv_program_check. */
void api_kv_put_program(const Api__PutRequest *put, struct kv_program *program);
void api_kv_txn_program(const Api__TxnRequest *txn, struct kv_program *program);

/*
 * Build a response from reply, which must hold the result of the matching request type. header may
 * be NULL.
 */
ProtobufCMessage *api_kv_range_response(const struct kv_reply *reply, Api__ResponseHeader *header,
					struct arena *arena);
ProtobufCMessage *api_kv_put_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				      struct arena *arena);
ProtobufCMessage *api_kv_delete_response(const struct kv_reply *reply, Api__ResponseHeader *header,
					 struct arena *arena);
ProtobufCMessage *api_kv_txn_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				      struct arena *arena);

/* Convert a stored key and its metadata to a message. */
Api__KeyValue *api_kv_item(const struct kv_item *item, struct arena *arena);
void api_kv_fill_item(Api__KeyValue *kv, const struct kv_item *item);

/* Convert watch events to an array of events->count pointers. */
Api__Event **api_kv_events(const struct kv_events *events, struct arena *arena);

#endif
