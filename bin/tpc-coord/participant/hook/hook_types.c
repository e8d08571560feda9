/*
 * Defines the participant types that are external programs (hooks); see tpc-coord-hook(7).
 *
 * - exec:HOOK is run as HOOK VERB ID, with the verbs prepare, commit, rollback, list, status and
 *   forget. prepare receives the work on standard input.
 * - rpc:HOST:PORT/METHOD is a hook on another host, which is called through rpc(1).
 */
#include <errno.h>
#include <limits.h>
#include <string.h>

#include "base/mem.h"
#include "core/txn/command_words.h"
#include "process/tool_path.h"
#include "bin/tpc-coord/participant/hook/hook.h"

#include "base/banned.h"

static void *create_exec(const struct participant_host *host, const char *address, struct err *err)
{
	const struct hook_config config = { .command = address, .takes_parameters = true };

	return hook_create(host, &config, err);
}

/* Create a hook that runs `rpc call HOST:PORT METHOD`, from the address HOST:PORT/METHOD. */
static void *create_rpc(const struct participant_host *host, const char *address, struct err *err)
{
	struct buf command = BUF_INIT(4 * (TXN_PLAN_ADDRESS_BYTES + PATH_MAX));
	const char *slash = strrchr(address, '/');
	char *program, *server;
	void *hook;

	if (slash == NULL || slash == address || slash[1] == '\0') {
		(void)err_set(err, -EINVAL, "%s: must be HOST:PORT/METHOD", address);
		return NULL;
	}
	program = tool_path("rpc");
	server = mem_copy(address, (size_t)(slash - address));
	command_words_quote(program, &command);
	buf_add_str(&command, " call ");
	command_words_quote(server, &command);
	buf_add_char(&command, ' ');
	command_words_quote(slash + 1, &command);
	hook = hook_create(host, &(struct hook_config){ .command = command.data }, err);
	buf_release(&command);
	mem_free(server);
	mem_free(program);
	return hook;
}

const struct participant_type participant_exec = {
	.scheme = "exec",
	.has_command = true,
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create_exec,
	.call = hook_call,
	.list = hook_list,
	.release = hook_release,
};

const struct participant_type participant_rpc = {
	.scheme = "rpc",
	.capabilities = TXN_CAN_PREPARE | TXN_CAN_LIST,
	.create = create_rpc,
	.call = hook_call,
	.list = hook_list,
	.release = hook_release,
};
