/*
 * Helpers for all types of participant. They find the type for an address such as "pg:host=db1",
 * validate addresses and make their paths absolute, and pass a participant's result rows, warnings
 * and hints to its caller.
 */
#include "bin/tpc-coord/participant/participant.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "core/txn/command_words.h"
#include "core/txn/file_changes.h"
#include "core/txn/plan.h"

#include "base/banned.h"

/* All participant types, terminated by NULL. */
static const struct participant_type *const participant_types[] = {
	&participant_exec, &participant_rpc,   &participant_file,   &participant_remote_file,
	&participant_pg,   &participant_mysql, &participant_sqlite, NULL
};

const struct participant_type *participant_type_find(const char *text, const char **address_out)
{
	for (size_t i = 0; participant_types[i] != NULL; i++) {
		size_t size = strlen(participant_types[i]->scheme);

		if (strncmp(text, participant_types[i]->scheme, size) == 0 && text[size] == ':') {
			*address_out = text + size + 1;
			return participant_types[i];
		}
	}
	return NULL;
}

/* Return whether the command is valid, and its program is a relative path. */
static bool has_relative_program(const char *command)
{
	struct arena arena = ARENA_INIT;
	struct command_words words;
	bool is_relative = command_words_split(command, &arena, &words, NULL) == 0 &&
			   words.items[0][0] != '/' && strchr(words.items[0], '/') != NULL;

	arena_release(&arena);
	return is_relative;
}

bool participant_is_hook(const char *address)
{
	const char *rest;
	const struct participant_type *type = participant_type_find(address, &rest);

	return type == &participant_exec || type == &participant_rpc;
}

bool participant_is_directory(const char *address)
{
	const char *rest;
	const struct participant_type *type = participant_type_find(address, &rest);

	return type == &participant_file || type == &participant_remote_file;
}

bool participant_work_is_blank(struct span work)
{
	for (size_t i = 0; i < work.len; i++)
		if (memchr(" \t\r\n", work.data[i], 4) == NULL)
			return false;
	return true;
}

/* Return whether `path`, the part of an address after the colon, depends on the directory. */
static bool is_relative_address(const struct participant_type *type, const char *path)
{
	if (path[0] == '\0')
		return false;
	if (type->has_command)
		return has_relative_program(path);
	return type->has_path && path[0] != '/';
}

char *participant_normalize_address(const char *text)
{
	const char *path;
	const struct participant_type *type = participant_type_find(text, &path);
	struct buf address = BUF_INIT(TXN_PLAN_ADDRESS_BYTES + 2 * PATH_MAX);
	char directory[PATH_MAX];

	if (type == NULL || !is_relative_address(type, path) ||
	    getcwd(directory, sizeof(directory)) == NULL)
		return mem_copy(text, strlen(text));
	buf_addf(&address, "%s:", type->scheme);
	if (type->has_command) {
		command_words_quote(directory, &address);
		path += strspn(path, " \t");
	} else {
		buf_add_str(&address, directory);
	}
	buf_addf(&address, "/%s", path);
	return buf_detach(&address, NULL);
}

int participant_decode_work(const char *address, struct span *work, struct arena *arena,
			    struct err *err)
{
	struct buf text = BUF_INIT(TXN_PLAN_BYTES);
	int r;

	if (participant_is_hook(address))
		return 0;
	buf_add(&text, *work);
	r = text_decode(&text, err);
	/* A UTF-8 mark stays for the parsers to skip, because stored hashes of plans cover it. */
	if (r == 0 && !span_equal(utf8_skip_bom(*work), buf_span(&text)))
		*work = span_of(arena_copy(arena, buf_span(&text)), text.size);
	buf_release(&text);
	return r;
}

int participant_make_absolute(const char *address, struct span directory, struct span *work,
			      struct arena *arena, struct err *err)
{
	struct buf text = BUF_INIT(TXN_PLAN_BYTES);
	int r;

	if (!participant_is_directory(address))
		return 0;
	r = file_changes_make_absolute(*work, directory, &text);
	if (r == 0)
		*work = span_of(arena_copy(arena, buf_span(&text)), text.size);
	buf_release(&text);
	if (r == -EINVAL)
		return err_set(err, r,
			       "cannot resolve a relative source: the current "
			       "directory has no path");
	return r < 0 ? err_set(err, r, "the work is too large") : 0;
}

int participant_validate_plan(const struct txn_plan *plan, struct err *err)
{
	struct buf kinds = BUF_INIT(LIMIT_NAME_BYTES);
	int r = 0;

	for (size_t i = 0; participant_types[i] != NULL; i++)
		buf_addf(&kinds, " %s:", participant_types[i]->scheme);
	for (uint32_t i = 0; i < plan->count && r == 0; i++) {
		const struct txn_plan_participant *part = &plan->parts[i];
		const char *rest;
		const struct participant_type *type = participant_type_find(part->address, &rest);

		if (type == NULL)
			r = err_set(err, -EBADMSG,
				    "line %" PRIu64 ": an address must begin with one of%s",
				    part->line, kinds.data);
		else if (type->has_path && rest[0] == '\0')
			r = err_set(err, -EBADMSG,
				    "line %" PRIu64 ": the path after %s: must not be empty",
				    part->line, type->scheme);
	}
	buf_release(&kinds);
	return r;
}

void participant_send_report(const struct participant_call *call,
			     const struct participant_report *report)
{
	if (call->on_report != NULL)
		call->on_report(call->arg, report);
}

void participant_send_hint(const struct participant_call *call, const char *hint)
{
	if (call->on_hint != NULL && hint[0] != '\0')
		call->on_hint(call->arg, hint);
}

void participant_send_outage(const struct participant_call *call, const char *why)
{
	const struct participant_report report = { .kind = PARTICIPANT_FAILURE,
						   .message = why,
						   .is_retryable = true };

	participant_send_report(call, &report);
}

static void call_missing(void *participant, const struct participant_call *call)
{
	call->on_answer(call->arg, TXN_UNKNOWN, participant);
}

static void list_missing(void *participant, const struct participant_list *list)
{
	list->on_end(list->arg, TXN_UNKNOWN, participant);
}

static void release_missing(void *participant)
{
	(void)participant; /* the caller owns the message */
}

const struct participant_type participant_missing = {
	.call = call_missing,
	.list = list_missing,
	.release = release_missing,
};

bool participant_is_standby(const char *server)
{
	return span_ends(span_str(server), SPAN_LITERAL(PARTICIPANT_STANDBY_MARK));
}

bool participant_is_shared(struct span address)
{
	char *text = mem_copy(address.data, address.len);
	const char *rest;
	const struct participant_type *type = participant_type_find(text, &rest);

	mem_free(text);
	return type != NULL && type->is_shared;
}
