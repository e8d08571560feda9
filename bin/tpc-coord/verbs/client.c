/*
 * tpc-coord begin, exec, commit and abort: the verbs with which a script runs an interactive
 * transaction. Each verb sends one request to the `tpc-coord serve` daemon.
 */
#include "bin/tpc-coord/verbs/client.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/wire_buf.h"
#include "core/txn/plan_wire.h"
#include "daemon/control.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/participant/report_queue.h"
#include "bin/tpc-coord/participant/result_row.h"
#include "bin/tpc-coord/transaction/gid.h"
#include "bin/tpc-coord/verbs/diagnostics.h"
#include "bin/tpc-coord/verbs/gid_binding.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/parameters.h"
#include "bin/tpc-coord/verbs/plan_file.h"
#include "bin/tpc-coord/verbs/report.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct client_config {
	uint64_t timeout_ms, lock_timeout_ms;
	uint64_t jobs;
	const char *gid, *log, *file;
	struct parameters_options parameters;
	int is_json;
};

static struct client_config config = { .timeout_ms = 30000,
				       .jobs = TXN_PLAN_JOBS,
				       .lock_timeout_ms = LOCK_TIMEOUT_DEFAULT_MS };

static const struct opt begin_options[] = {
	PARAMETERS_OPTIONS(client_config),
	OPT_SECONDS("timeout", 't', client_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "abort if the transaction is still undecided after this time (default: 30s)"),
	LOCK_TIMEOUT_OPTION(client_config),
	OPT_TEXT("id", 0, client_config, gid, "GID",
		 "transaction name; must be unused (default: random)"),
	JOBS_OPTION(client_config),
	LOG_OPTION(client_config),
	{ .name = NULL },
};

static const struct opt exec_options[] = {
	PARAMETERS_OPTIONS(client_config),
	OPT_TEXT("file", 'f', client_config, file, "FILE", "read the work from this file, as it is",
		 .hint = OPT_HINT_FILE),
	LOG_OPTION(client_config),
	OPT_JSON(client_config),
	{ .name = NULL },
};

static const struct opt end_options[] = {
	LOG_OPTION(client_config),
	OPT_JSON(client_config),
	{ .name = NULL },
};

/* Send the request and read the reply, whose strings point into `bytes`. */
static int exchange(int fd, const struct txn_request *request, struct buf *bytes,
		    struct txn_reply *reply, struct err *err)
{
	struct buf out = BUF_INIT(TXN_REQUEST_BYTES);
	struct wire_writer w = wire_buf(&out);
	int r;

	txn_request_write(&w, request);
	r = wire_end(&w);
	if (r == 0)
		r = control_exchange(fd, buf_span(&out), bytes, err);
	buf_release(&out);
	return r == 0 ? txn_reply_read(buf_span(bytes), reply) : r;
}

enum exit_code client_request(const char *log, const struct txn_request *request, struct buf *bytes,
			      struct txn_reply *reply)
{
	char *path = log_directory_socket_path(log);
	struct err err;
	int fd = unix_socket_connect(path, &err), r;

	mem_free(path);
	if (fd < 0) {
		bool is_denied = fd == -EACCES || fd == -EPERM;

		buf_add_str(bytes, err.text);
		*reply = (struct txn_reply){ .why = buf_span(bytes) };
		if (!is_denied)
			reply->failure.hint = SPAN_LITERAL("start tpc-coord serve");
		return is_denied ? EXIT_DENIED : EXIT_UNAVAILABLE;
	}
	r = exchange(fd, request, bytes, reply, &err);
	fd_release(fd);
	if (r == -EPROTONOSUPPORT) { /* the server has another version, and did nothing */
		buf_addf(bytes, "tpc-coord serve %s", err.text);
		*reply = (struct txn_reply){ .why = buf_span(bytes) };
		return EXIT_UNAVAILABLE;
	}
	if (r < 0) {
		log_error_hint(
			LOG_TEXT("%.*s: outcome unknown: the coordinator exited before it replied",
				 (int)request->gid.len, request->gid.data),
			"run tpc-coord list with the same --log");
		*reply = (struct txn_reply){ .why = span_str("") };
		return EXIT_UNKNOWN;
	}
	return (enum exit_code)reply->status;
}

void client_log_refusal(struct span gid, const struct txn_reply *reply)
{
	diagnostics_log_error(LOG_TEXT("%.*s: %.*s", (int)gid.len, gid.data, (int)reply->why.len,
				       reply->why.data),
			      reply->failure.hint);
}

/* Call client_request, and log the reason for a failure. request->gid must end with a NUL. */
static enum exit_code send_request(const struct client_config *c, const struct txn_request *request,
				   struct buf *bytes, struct txn_reply *reply)
{
	enum exit_code code = client_request(c->log, request, bytes, reply);

	if (code != EXIT_YES && reply->why.len > 0)
		client_log_refusal(request->gid, reply);
	if (code != EXIT_YES || request->kind == TXN_REQUEST_BEGIN)
		return code;
	if (reply->outcome == TRANSACTION_COMMITTED)
		name_claim_note_commit(c->log, request->gid.data);
	if (reply->outcome != TRANSACTION_ABORTED)
		return code;
	if (!name_claim_confirm_abort(c->log, request->gid.data))
		return EXIT_UNKNOWN;
	/* A retryable abort frees the name. Its begin has exited, and cannot withdraw the claim. */
	if (reply->is_retryable)
		name_claim_withdraw(c->log, request->gid.data);
	return code;
}

struct report_printer {
	struct diagnostics diagnostics;
	struct out *out; /* receives the rows; NULL discards them */
	bool is_json;
};

static void print_report(void *arg, const char *name, const struct participant_report *report)
{
	struct report_printer *p = arg;

	if (report->kind == PARTICIPANT_WARNING)
		diagnostics_add_warning(&p->diagnostics, name, report);
	else if (report->kind == PARTICIPANT_ROW && p->out != NULL)
		result_row_write(report, p->is_json, p->out);
}

/* Print the rows and the warnings of a reply. Return false if they are malformed. */
static bool print_reports(struct report_printer *p, const struct txn_reply *reply)
{
	int r = report_queue_deliver(reply->reports, print_report, p);

	diagnostics_flush(&p->diagnostics);
	diagnostics_release(&p->diagnostics);
	if (reply->has_lost_warnings)
		log_warning("more warnings are not shown");
	if (r < 0)
		log_error("cannot decode the rows and warnings in the server's reply");
	return r == 0;
}

/*
 * Send a begin or exec request, and print its rows if it succeeds. `source` translates the lines of
 * the work to places in files.
 */
static enum exit_code run_step(const struct client_config *c, const struct txn_request *request,
			       const struct txn_plan *source, struct out *out)
{
	struct report_printer printer = { .diagnostics.plan = source, .is_json = c->is_json };
	struct buf bytes = BUF_INIT(TXN_REPLY_MESSAGE_BYTES);
	struct txn_request step = *request;
	char directory[TXN_DIRECTORY_BYTES];
	struct txn_reply reply;
	enum exit_code code;

	step.directory = span_str(getcwd(directory, sizeof(directory)) == NULL ? "" : directory);
	code = send_request(c, &step, &bytes, &reply);
	/* The step has succeeded only if the transaction is still open. If not, print no rows. */
	printer.out = reply.outcome == TRANSACTION_OPEN ? out : NULL;
	if (code == EXIT_YES && !print_reports(&printer, &reply))
		code = EXIT_IO;
	if (code == EXIT_YES && reply.outcome != TRANSACTION_OPEN) {
		diagnostics_locate(&printer.diagnostics, &reply.failure);
		report_reason(request->gid, &reply);
		/* A transaction that is neither open nor aborted has already used up the name. */
		code = reply.outcome == TRANSACTION_ABORTED ? report_status(&reply)
							    : EXIT_KEY_REUSED;
	}
	buf_release(&bytes);
	return code;
}

/* Encode the plan with absolute paths, because the server has another working directory. */
static enum exit_code write_plan(struct txn_plan *plan, struct arena *arena, struct buf *out)
{
	struct wire_writer w = wire_buf(out);
	bool fits = true;

	for (uint32_t i = 0; i < plan->count; i++) {
		char *address = participant_normalize_address(plan->parts[i].address);

		plan->parts[i].address = arena_copy(arena, span_str(address));
		fits = fits && strlen(address) <= TXN_PLAN_ADDRESS_BYTES;
		mem_free(address);
	}
	txn_plan_wire_write(&w, plan);
	if (wire_end(&w) == 0 && fits)
		return EXIT_YES;
	log_error("%s: %s", plan->path, fits ? "the plan is too large" : "an address is too long");
	return EXIT_MALFORMED;
}

/* Keep other hosts from beginning this name, unless the server's store or a step does that. */
static enum exit_code claim_name(struct name_claim *claim, const struct client_config *c,
				 const struct key_binding *binding)
{
	struct buf bytes = BUF_INIT(TXN_REPLY_MESSAGE_BYTES);
	struct txn_request request = { .kind = TXN_REQUEST_RETENTION };
	uint64_t retain_ms = TXN_RETAIN_MS;
	enum exit_code code = EXIT_YES;
	struct txn_reply reply;
	bool is_needed = false;

	if (c->gid != NULL && !key_binding_is_bound(binding))
		code = name_claim_is_needed(&is_needed);
	if (!is_needed)
		return code;
	request.gid = span_str(c->gid);
	code = client_request(c->log, &request, &bytes, &reply);
	if (code == EXIT_YES)
		is_needed = num_parse(reply.why, 1, TXN_RETAIN_MS_MAX, &retain_ms) == 0;
	else if (code == EXIT_MALFORMED) /* a server that is older than this request */
		code = EXIT_YES;
	else if (reply.why.len > 0)
		client_log_refusal(request.gid, &reply);
	buf_release(&bytes);
	if (code != EXIT_YES)
		return code;
	if (!is_needed) /* the server has --store */
		return name_claim_check_unowned(NULL, NULL, c->log, c->gid);
	return name_claim_acquire(claim, c->log, c->gid, retain_ms);
}

/*
 * Send the plan to the server, and print the name of the new transaction. Inside a step of once(1),
 * the name is first bound to this log directory; see gid_binding.h.
 */
static enum exit_code begin(const void *given, struct opt_operands operands, struct out *out)
{
	const struct client_config *c = given;
	const char *path = operands.items[0];
	struct buf encoded = BUF_INIT(TXN_PLAN_BYTES);
	struct arena arena = ARENA_INIT;
	struct txn_plan plan;
	struct txn_request request = { .kind = TXN_REQUEST_BEGIN,
				       .is_named = c->gid != NULL,
				       .lock_timeout_ms = c->lock_timeout_ms,
				       .timeout_ms = c->timeout_ms };
	char gid[BRANCH_GID_BYTES + 1];
	struct key_binding binding = { 0 };
	struct name_claim claim = { .gid = NULL };
	bool may_have_begun;
	enum exit_code code = gid_choose(c->gid, gid);

	request.gid = span_str(gid);
	if (code == EXIT_YES)
		code = parameters_load(&c->parameters, &arena, &request.parameters);
	if (code == EXIT_YES)
		code = plan_file_load(path, &arena, &plan);
	plan.jobs = (uint32_t)c->jobs;
	if (code == EXIT_YES)
		code = write_plan(&plan, &arena, &encoded);
	request.text = buf_span(&encoded);
	if (code == EXIT_YES)
		code = gid_binding_bind_served(&binding, c->gid, c->log);
	if (code == EXIT_YES)
		code = claim_name(&claim, c, &binding);
	if (code == EXIT_YES)
		code = run_step(c, &request, &plan, NULL);
	may_have_begun = code == EXIT_YES || code == EXIT_UNKNOWN || code == EXIT_IO;
	/* After EXIT_KEY_REUSED, another transaction has the name, but may not be logged yet. */
	name_claim_release(&claim, /* may_be_free */ !may_have_begun && code != EXIT_KEY_REUSED);
	if (!may_have_begun)
		key_binding_cancel(&binding);
	if (code == EXIT_YES) {
		out_add(out, request.gid);
		out_char(out, '\n');
	}
	buf_release(&encoded);
	arena_release(&arena);
	return code;
}

/*
 * Read the work from the file `path` ("-" is standard input). If path is NULL, join the WORK
 * operands into one line instead. The caller never passes both.
 */
static enum exit_code read_work(const char *path, struct opt_operands operands, struct buf *work)
{
	struct err err;
	int r = 0;

	if (path != NULL && strcmp(path, "-") == 0)
		log_if_stdin_is_terminal();
	if (path != NULL)
		r = plan_file_read_lines(path, work, &err);
	for (size_t i = 2; i < operands.count; i++) /* the operands are GID NAME [WORK...] */
		buf_addf(work, "%s%s", operands.items[i], i + 1 < operands.count ? " " : "\n");
	if (r == -EMSGSIZE || buf_error(work) < 0) {
		log_error("%s: the work is too large", operands.items[0]);
		return EXIT_MALFORMED;
	}
	if (r < 0)
		log_error_cause(&err, "cannot read %s",
				strcmp(path, "-") == 0 ? "standard input" : path);
	return r < 0 ? plan_file_exit_code(r) : EXIT_YES;
}

/* Send work to one participant. The operands are GID NAME [WORK...]. */
static enum exit_code exec(const void *given, struct opt_operands operands, struct out *out)
{
	const struct client_config *c = given;
	/* Without --file, and with only GID and NAME, the work is read from standard input. */
	const char *path = c->file == NULL && operands.count == 2 ? "-" : c->file;
	/* With --file, a plan of one participant lets messages refer to the lines of that file. */
	const struct txn_plan source = { .parts = { { .name = operands.items[1],
						      .work_file = c->file } },
					 .count = c->file != NULL ? 1 : 0 };
	struct buf work = BUF_INIT(TXN_PLAN_BYTES);
	struct arena arena = ARENA_INIT;
	struct txn_request request = { .kind = TXN_REQUEST_EXEC,
				       .gid = span_str(operands.items[0]),
				       .name = span_str(operands.items[1]),
				       .is_verbatim = c->file != NULL };
	enum exit_code code;

	if (!gid_validate(operands.items[0]) || !gid_validate(operands.items[1]))
		return EXIT_USAGE;
	if (c->file != NULL && operands.count > 2) {
		log_error("--file cannot be combined with WORK arguments");
		return EXIT_USAGE;
	}
	code = parameters_load(&c->parameters, &arena, &request.parameters);
	if (code == EXIT_YES)
		code = read_work(path, operands, &work);
	request.text = buf_span(&work);
	if (code == EXIT_YES)
		code = run_step(c, &request, &source, out);
	buf_release(&work);
	arena_release(&arena);
	return code;
}

/* Ask the server to commit or abort a transaction, as `kind` says, and report the outcome. */
static enum exit_code end(const struct client_config *c, const char *gid,
			  enum txn_request_kind kind, struct out *out)
{
	struct buf bytes = BUF_INIT(TXN_REPLY_MESSAGE_BYTES);
	struct txn_request request = { .kind = kind, .gid = span_str(gid) };
	const struct txn_plan no_source = { .count = 0 };
	struct report_printer printer = { .diagnostics.plan = &no_source };
	struct txn_reply reply;
	enum exit_code code;

	if (!gid_validate(gid))
		return EXIT_USAGE;
	code = send_request(c, &request, &bytes, &reply);
	if (code == EXIT_YES) {
		(void)print_reports(&printer, &reply); /* only the outcome decides the status */
		report_set_source(c->log, NULL);
		code = report_reply(request.gid, &reply, c->is_json, out);
		if (kind == TXN_REQUEST_ABORT) /* an abort that was asked for is a success */
			code = report_decision_status(request.gid, &reply, /* is_commit */ false);
	}
	buf_release(&bytes);
	return code;
}

static enum exit_code commit(const void *given, struct opt_operands operands, struct out *out)
{
	return report_end(end(given, operands.items[0], TXN_REQUEST_COMMIT, out), out);
}

static enum exit_code abort_one(const void *given, struct opt_operands operands, struct out *out)
{
	return end(given, operands.items[0], TXN_REQUEST_ABORT, out);
}

const struct opt_verb begin_verb = {
	.name = "begin",
	.summary = "Begin an interactive transaction and print its name.",
	.page = "tpc-coord-serve",
	.operands = "PLAN",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = 1,
	.options = begin_options,
	.config = &config,
	.run = begin,
	.example = "echo 'site file:www' | tpc-coord begin --id release-18 -\n",
};

const struct opt_verb exec_verb = {
	.name = "exec",
	.summary = "Send work to a participant of a transaction, and print its rows.",
	.page = "tpc-coord-serve",
	.operands = "GID NAME [WORK...]",
	.hint = OPT_HINT_NAME,
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.options = exec_options,
	.config = &config,
	.run = exec,
	.example = "tpc-coord exec release-18 site put index.html new.html\n",
};

const struct opt_verb commit_verb = {
	.name = "commit",
	.summary = "Commit an interactive transaction.",
	.page = "tpc-coord-serve",
	.operands = "GID",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = end_options,
	.config = &config,
	.run = commit,
	.example = "tpc-coord commit release-18\n",
};

const struct opt_verb abort_verb = {
	.name = "abort",
	.summary = "Abort an interactive transaction.",
	.page = "tpc-coord-serve",
	.operands = "GID",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = end_options,
	.config = &config,
	.run = abort_one,
	.example = "tpc-coord abort release-19\n",
};
