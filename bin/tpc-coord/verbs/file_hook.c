/*
 * tpc-coord file-hook: changes the files in a directory, DIR, on behalf of a coordinator on another
 * host, which calls this verb through a remote-file: participant.
 *
 * The remote coordinator controls the operands that follow DIR (VERB and ID), and standard input.
 * Option parsing therefore ends at DIR, so that the coordinator cannot add an option such as
 * --validate.
 */
#include "bin/tpc-coord/participant/file/file_hook.h"
#include "bin/tpc-coord/participant/hook/hook.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "core/txn/branch_id.h"
#include "core/txn/file_bundle.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "process/shell.h"
#include "bin/tpc-coord/participant/file/file_stage.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct file_hook_config {
	struct opt_texts validators, unchecked, allowed;
};

static struct file_hook_config config;

/*
 * An empty command, for example from an unset variable, would accept everything. Only prepare calls
 * shell_check, because a refusal of commit or rollback would strand a prepared transaction.
 */
static const char *check_command(const char *text)
{
	return shell_is_blank(text) ? "the command is empty" : NULL;
}

static const char *check_allowed(const char *text)
{
	if (span_starts(span_str(text), SPAN_LITERAL("owner=")) ||
	    span_starts(span_str(text), SPAN_LITERAL("mode=")))
		return NULL;
	return "expected owner=OWNER or mode=OCTAL";
}

static const struct opt options[] = {
	OPT_TEXTS("validate", 0, file_hook_config, validators, "COMMAND",
		  "check a copy of the changed directory before voting (repeatable)",
		  .max = FILE_VALIDATORS_MAX, .validate = check_command),
	OPT_TEXTS("unchecked", 0, file_hook_config, unchecked, "GLOB",
		  "accept matching changes that no validator has seen (repeatable)",
		  .max = FILE_UNCHECKED_MAX),
	OPT_TEXTS("allow", 0, file_hook_config, allowed, "OPTION",
		  "let the caller use this owner= or world-writable mode= (repeatable)",
		  .validate = check_allowed),
	{ .name = NULL },
};

static void print_line(void *out, struct span line)
{
	out_add(out, line);
	out_char(out, '\n');
}

static enum exit_code print_word(struct out *out, const char *word)
{
	out_add(out, SPAN_LITERAL("tpc-answer: "));
	print_line(out, span_str(word));
	return EXIT_YES;
}

/* Print a line, and break up any marker in it, which may come from a name or from a validator. */
static void print_escaped(struct out *out, const char *text)
{
	for (struct span rest = span_str(text); rest.len > 0;) {
		bool is_marker = span_starts(rest, SPAN_LITERAL("tpc-answer:")) ||
				 span_starts(rest, SPAN_LITERAL(HOOK_HINT_MARKER));
		struct span piece = is_marker ? SPAN_LITERAL("tpc ") : span_of(rest.data, 1);

		out_add(out, piece);
		rest = span_from(rest, piece.len);
	}
	out_char(out, '\n');
}

/*
 * Print an answer in the protocol of hooks, and return the hook's exit status. The reason for a
 * failure goes to standard output, so that the coordinator can report it with the branch.
 */
static enum exit_code print_answer(struct out *out, enum txn_answer answer, const struct err *why)
{
	if (answer == TXN_DONE)
		return EXIT_YES;
	if (answer != TXN_READ_ONLY) { /* a failure */
		print_escaped(out, why->text);
		if (why->hint[0] != '\0') {
			out_add(out, SPAN_LITERAL(HOOK_HINT_MARKER));
			print_escaped(out, why->hint);
		}
	}
	return answer == TXN_UNKNOWN ? EXIT_RETRY : print_word(out, txn_answer_names[answer]);
}

/* Read all input before locking the branch, so that a stalled sender cannot delay a rollback. */
static enum txn_answer prepare(const struct file_hook *hook, struct err *err)
{
	struct buf input = BUF_INIT(FILE_BUNDLE_BYTES);
	enum txn_answer answer = TXN_REFUSED;
	int r;

	log_if_stdin_is_terminal();
	r = file_read("-", &input, err);
	if (r == -EMSGSIZE)
		err_set(err, 0, "the input exceeds %d MiB", FILE_BUNDLE_BYTES >> 20);
	else if (r < 0)
		err_wrap(err, r, "cannot read the input");
	else
		answer = file_hook_prepare(hook, buf_span(&input), err);
	buf_release(&input);
	return answer;
}

static enum exit_code list(const char *dir, struct out *out)
{
	struct err err;

	if (file_stage_list(dir, print_line, out, &err) == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot list the branches in %s", dir);
	return EXIT_RETRY;
}

/* Return whether a hook need not implement this verb. */
static bool is_optional(const char *verb)
{
	return strcmp(verb, "status") == 0 || strcmp(verb, "forget") == 0 ||
	       strcmp(verb, "commit-many") == 0 || strcmp(verb, "rollback-many") == 0;
}

/* Carry out one call of the hook protocol. The operands are DIR VERB [ID]. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct file_hook_config *c = given;
	const char *verb = operands.items[1];
	const struct file_hook hook = { .dir = operands.items[0],
					.id = operands.count > 2 ? operands.items[2] : "",
					.validators = c->validators.items,
					.validator_count = c->validators.count,
					.unchecked = c->unchecked.items,
					.unchecked_count = c->unchecked.count,
					.allowed = c->allowed.items,
					.allowed_count = c->allowed.count };
	struct err why = { .text = "" };
	struct branch_id id;

	if (strcmp(verb, "list") == 0)
		return list(hook.dir, out);
	if (is_optional(verb))
		return print_word(out, "unsupported");
	if (strcmp(verb, "prepare") != 0 && strcmp(verb, "commit") != 0 &&
	    strcmp(verb, "rollback") != 0) {
		log_error_hint(LOG_TEXT("'%s' is not a verb of a hook", verb),
			       "options must precede DIR");
		return EXIT_USAGE;
	}
	if (!branch_id_read(span_str(hook.id), &id)) {
		log_error("'%s' is not a branch ID", hook.id);
		return EXIT_USAGE;
	}
	if (strcmp(verb, "prepare") == 0)
		return print_answer(out, prepare(&hook, &why), &why);
	if (strcmp(verb, "commit") == 0)
		return print_answer(out, file_hook_commit(&hook, &why), &why);
	return print_answer(out, file_hook_rollback(&hook, &why), &why);
}

const struct opt_verb file_hook_verb = {
	.name = "file-hook",
	.summary = "Change a directory on behalf of a remote-file: participant.",
	.page = "tpc-coord-file-hook",
	.operands = "DIR VERB [ID]",
	.instead = "options must precede DIR",
	.hint = OPT_HINT_DIR,
	.operands_min = 2,
	.operands_max = 3,
	.command_at = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "printf '%s\\n' 'site remote-file:tpc-coord file-hook www' \\\n"
		   "    '  put index.html new.html' | tpc-coord run -\n",
};
