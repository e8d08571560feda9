/*
 * Requests and replies about keys between the messages of the API and the values of the store. A
 * pure mapping: no sockets, no replica.
 *
 *	api_kv_txn_program(txn, &program);
 *	error = kv_program_check(&program);
 *	...
 *	response = api_kv_txn_response(&reply, &header, &arena);
 *
 * Programs view the messages that they are made of; responses live in the arena and view the
 * reply. What the API allows and the store does not know, such as negative revisions, becomes
 * what etcd takes it for.
 */
#ifndef API_KV_H
#define API_KV_H

#include "codec/protocol/message.h"
#include "core/kv/program.h"
#include "core/kv/reply.h"
#include "core/kv/watch.h"

struct kv_range api_kv_range(const Api__RangeRequest *range);
struct kv_keys api_kv_keys(ProtobufCBinaryData key, ProtobufCBinaryData end);

struct kv_delete api_kv_delete(const Api__DeleteRangeRequest *del);

/* Each fills a program that is used over and over. Nothing is checked here. */
void api_kv_put_program(const Api__PutRequest *put, struct kv_program *program);
void api_kv_txn_program(const Api__TxnRequest *txn, struct kv_program *program);

/* The reply has the one result that the request is to have; the header may be NULL. */
ProtobufCMessage *api_kv_range_response(const struct kv_reply *reply, Api__ResponseHeader *header,
					struct arena *arena);
ProtobufCMessage *api_kv_put_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				      struct arena *arena);
ProtobufCMessage *api_kv_delete_response(const struct kv_reply *reply, Api__ResponseHeader *header,
					 struct arena *arena);
ProtobufCMessage *api_kv_txn_response(const struct kv_reply *reply, Api__ResponseHeader *header,
				      struct arena *arena);

Api__KeyValue *api_kv_item(const struct kv_item *item, struct arena *arena);

/* The events of a watch. */
Api__Event **api_kv_events(const struct kv_events *events, struct arena *arena);

#endif
