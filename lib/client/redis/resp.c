/*
 * hiredis's own reply objects would allocate an array as soon as a server announces its length, so
 * callbacks build the replies here.
 *
 * A package that is built with hiredis 0.14 must also run with 1.x, whose structs differ. This file
 * therefore uses only what they have in common: the first three callbacks and the type of a task.
 * hiredis skips a value that has no callback, which shows in the number of items.
 */
#include "client/redis/resp.h"

#include <errno.h>
#include <hiredis/hiredis.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/num.h"
#include "client/database/driver.h"
#include "os/dynlib.h"

#include "base/banned.h"

#if HIREDIS_MAJOR == 0
#define ARRAY_LENGTH int
#define LIBRARIES \
	"libhiredis0.14 or libhiredis1.1.0", "libhiredis.so.0.14", "libhiredis.so.1.1.0", \
		"libhiredis.so.1"
#else
#define ARRAY_LENGTH size_t
#define LIBRARIES "libhiredis1.1.0", "libhiredis.so.1.1.0", "libhiredis.so.1", "libhiredis.so.1.0.0"
#endif

#define HIREDIS_FUNCTIONS(X) \
	X(redisReaderCreateWithFunctions) \
	X(redisReaderFeed) \
	X(redisReaderFree) \
	X(redisReaderGetReply)

/* A macro expands LIBRARIES into the separate arguments of DYNLIB_INIT. */
#define HIREDIS_INIT(...) DYNLIB_INIT(function_names, &hiredis, __VA_ARGS__)

static struct {
	HIREDIS_FUNCTIONS(DYNLIB_MEMBER)
} hiredis;
static const char *const function_names[] = { HIREDIS_FUNCTIONS(DYNLIB_NAME) NULL };
static struct dynlib library = HIREDIS_INIT(LIBRARIES);

struct resp_reader {
	redisReader *parser;
	struct {
		redisReplyObjectFunctions table;
		void *later_members[16]; /* NULL for the callbacks that later versions add */
	} callbacks;
	struct resp_reply partial;
	size_t items_cap, announced_count;
	size_t allowed_bytes;
	int error;
};

/* The reader that is being called back. The offset of a task's privdata depends on the version. */
static _Thread_local struct resp_reader *current;

void resp_reply_release(struct resp_reply *reply)
{
	arena_release(&reply->arena);
	mem_free(reply->items);
	*reply = (struct resp_reply){ .type = RESP_NULL };
}

static void add_length(struct buf *b, char type, size_t length)
{
	char digits[NUM_TEXT_BYTES];

	buf_add_char(b, type);
	buf_add(b, span_of(digits, num_put(length, digits)));
	buf_add_str(b, "\r\n");
}

void resp_add_command(struct buf *b, size_t count)
{
	add_length(b, '*', count);
}

void resp_add_argument(struct buf *b, struct span argument)
{
	add_length(b, '$', argument.len);
	buf_add(b, argument);
	buf_add_str(b, "\r\n");
}

/* --- The callbacks return any pointer to continue, or NULL to stop. */

static void *stop(int error)
{
	current->error = error;
	return NULL;
}

static void *add_value(enum resp_type type, struct span text)
{
	struct resp_reply *reply = &current->partial;

	text.data = arena_copy(&reply->arena, text);
	if (reply->type != RESP_ARRAY) {
		reply->type = type;
		reply->text = text;
		return reply;
	}
	if (type == RESP_ERROR)
		return stop(-EBADMSG);
	reply->items = mem_room(reply->items, reply->count, &current->items_cap, sizeof(text));
	reply->items[reply->count++] = text;
	return reply;
}

static void *on_string(const redisReadTask *task, char *text, size_t size)
{
	return add_value(task->type == REDIS_REPLY_ERROR ? RESP_ERROR : RESP_STRING,
			 span_of(text, size));
}

static void *on_integer(const redisReadTask *task, long long value)
{
	char text[NUM_TEXT_BYTES];

	(void)task;
	(void)snprintf(text, sizeof(text), "%lld", value);
	return add_value(RESP_STRING, span_str(text));
}

static void *on_array(const redisReadTask *task, ARRAY_LENGTH length)
{
	if (task->type != REDIS_REPLY_ARRAY || current->partial.type == RESP_ARRAY)
		return stop(-EBADMSG);
	if ((size_t)length > DATABASE_REPLY_FIELDS)
		return stop(-EMSGSIZE);
	current->partial.type = RESP_ARRAY;
	current->announced_count = (size_t)length;
	return &current->partial;
}

/* --- The reader. */

int resp_reader_open(struct resp_reader **out, struct err *err)
{
	struct resp_reader *r;
	int loaded = dynlib_load(&library, err);

	if (loaded < 0)
		return loaded;
	r = mem_zalloc(1, sizeof(*r));
	r->callbacks.table.createString = on_string;
	r->callbacks.table.createArray = on_array;
	r->callbacks.table.createInteger = on_integer;
	r->parser = hiredis.redisReaderCreateWithFunctions(&r->callbacks.table);
	if (r->parser == NULL) {
		mem_free(r);
		return err_set_errno(err, -ENOMEM);
	}
	*out = r;
	return 0;
}

void resp_reader_free(struct resp_reader *r)
{
	if (r == NULL)
		return;
	hiredis.redisReaderFree(r->parser);
	resp_reply_release(&r->partial);
	mem_free(r);
}

void resp_reader_allow(struct resp_reader *r, size_t size)
{
	r->allowed_bytes = size;
}

void resp_reader_feed(struct resp_reader *r, struct span bytes)
{
	if (r->error < 0)
		return;
	if (bytes.len > r->allowed_bytes ||
	    hiredis.redisReaderFeed(r->parser, bytes.data, bytes.len) != REDIS_OK)
		r->error = -EMSGSIZE;
	else
		r->allowed_bytes -= bytes.len;
}

int resp_reader_next(struct resp_reader *r, struct resp_reply *reply)
{
	void *complete = NULL;

	if (r->error < 0)
		return r->error;
	current = r;
	if (hiredis.redisReaderGetReply(r->parser, &complete) != REDIS_OK && r->error == 0)
		r->error = -EBADMSG;
	current = NULL;
	if (r->error == 0 && complete != NULL && r->partial.count != r->announced_count)
		r->error = -EBADMSG;
	if (r->error < 0 || complete == NULL)
		return r->error < 0 ? r->error : -EAGAIN;
	resp_reply_release(reply);
	*reply = r->partial;
	r->partial = (struct resp_reply){ .type = RESP_NULL };
	r->items_cap = r->announced_count = 0;
	return 0;
}
