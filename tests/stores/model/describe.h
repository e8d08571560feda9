/*
 * Renders programs, replies and events as text. Two answers agree if their texts are equal.
 */
#ifndef STORES_MODEL_DESCRIBE_H
#define STORES_MODEL_DESCRIBE_H

#include "base/buf.h"
#include "core/kv/request/program.h"
#include "core/kv/request/reply.h"
#include "core/kv/watch.h"

/* Each function appends lines that are TAP comments. */
void describe_program(struct buf *b, const struct kv_program *p);
void describe_reply(struct buf *b, const struct kv_reply *reply);
void describe_events(struct buf *b, const struct kv_event *events, size_t count);

#endif
