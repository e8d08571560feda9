/*
 * Checks a plan and its parameters for errors before the transaction begins.
 *
 * Other errors are found by the participants themselves, when they run their work or prepare. Those
 * steps can still be rolled back, and a dry run performs them too.
 */
#include "bin/tpc-coord/transaction/plan_check.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base/mem.h"
#include "codec/sql_scan.h"
#include "core/txn/plan_work.h"
#include "net/sql/pq_library.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/allow_list.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

static int add_location(const struct txn_plan *plan, uint32_t index, uint64_t line, struct err *err)
{
	struct txn_plan_location at = txn_plan_locate(plan, index, line);

	return err_wrap(err, -EBADMSG, "%s:%" PRIu64 ": %s", at.file, at.line,
			plan->parts[index].name);
}

static int no_value(struct span name, struct err *err)
{
	return err_set_hinted(err, -EBADMSG,
			      ERR_TEXT("no value for :%.*s", (int)name.len, name.data),
			      "check the names given with -v");
}

static void describe_unused(const struct txn_plan *plan, struct span name, struct err *err)
{
	(void)err_set_hinted(err, -EBADMSG,
			     ERR_TEXT("%s: no participant uses the parameter %.*s", plan->path,
				      (int)name.len, name.data),
			     ":NAME is recognized only in inline SQL, outside quotes and comments");
}

static bool is_name(const void *arg, struct span name)
{
	(void)arg; /* names without a value count too */
	return txn_parameter_name_is_valid(name);
}

/*
 * Set is_used[i] for each parameter that the participant can use. Fail if its SQL refers to one
 * that lacks a value or a type.
 */
static int check_references(const struct txn_plan *plan, uint32_t index,
			    struct txn_parameters parameters, bool *is_used, struct err *err)
{
	const struct txn_plan_participant *part = &plan->parts[index];
	struct sql_scan scan = { .work = txn_plan_inline_work(part), .is_parameter = is_name };
	bool is_sql = txn_plan_work_is_sql(part->address, &scan.kind);
	struct sql_statement statement;
	const char *rest;
	int scan_result = -1; /* ends as 0 only if all the work is well-formed SQL */
	int first_error = 0;

	if (participant_type_find(part->address, &rest) == &participant_file)
		return 0; /* file: uses no parameters */
	while (is_sql && (scan_result = sql_scan_next(&scan, &statement, NULL)) > 0) {
		for (struct sql_reference ref = { 0 };
		     sql_scan_next_reference(&scan, &statement, &ref);) {
			const struct txn_parameter *parameter =
				txn_parameters_find(parameters, ref.name);

			if (parameter != NULL)
				is_used[parameter - parameters.items] = true;
			if (first_error < 0)
				continue; /* keep the first error, but go on marking */
			if (parameter == NULL)
				first_error = no_value(ref.name, err);
			else
				first_error = txn_parameter_check_declared(parameter, err);
			if (first_error < 0)
				first_error = add_location(
					plan, index, sql_statement_line_at(&statement, ref.start),
					err);
		}
	}
	/* Work that is not SQL may use any parameter. So may malformed SQL, which fails later. */
	for (size_t i = 0; scan_result < 0 && i < parameters.count; i++)
		is_used[i] = true;
	return first_error;
}

static int check_allow_list(const struct txn_plan *plan, struct err *err)
{
	struct allow_list allowed;
	int r = 0;

	allow_list_load(&allowed);
	for (uint32_t i = 0; r == 0 && i < plan->count; i++) {
		char *address = participant_normalize_address(plan->parts[i].address);

		if (allow_list_check(&allowed, span_str(address), err) < 0)
			r = err_wrap(err, -EBADMSG, "%s", plan->parts[i].name);
		mem_free(address);
	}
	allow_list_release(&allowed);
	return r;
}

int plan_check_store(const struct txn_plan *plan, const char *store, struct err *err)
{
	for (uint32_t i = 0; store != NULL && i < plan->count; i++) {
		const char *address = plan->parts[i].address;

		if (span_starts(span_str(address), SPAN_LITERAL("pg:")) &&
		    pq_library_has_password(address + strlen("pg:")))
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("%s: with --store, the address cannot contain a password, "
					 "because the store records it",
					 plan->parts[i].name),
				"keep the password in ~/.pgpass or a service file, on each host");
		if (!participant_is_shared(span_str(address)))
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT("%s: cannot use this participant with --store: "
					 "another host could not finish its branch",
					 plan->parts[i].name),
				"use only pg: and mysql: participants, or omit --store");
	}
	return store == NULL ? 0 : check_allow_list(plan, err);
}

int plan_check(const struct txn_plan *plan, bool is_interactive, struct txn_parameters *parameters,
	       struct arena *arena, struct err *err)
{
	bool is_used[TXN_PARAMETERS_MAX] = { false };
	int r = txn_parameters_set_types(parameters, plan->declarations, arena, err);

	/* Go on after an error, to mark all used parameters, but keep the first message. */
	for (uint32_t i = 0; i < plan->count; i++)
		if (check_references(plan, i, *parameters, is_used, r == 0 ? err : NULL) < 0)
			r = -EBADMSG;
	for (size_t i = 0; !is_interactive && i < parameters->count; i++) {
		const struct txn_parameter *parameter = &parameters->items[i];
		struct err why;

		if (is_used[i])
			continue;
		describe_unused(plan, parameter->name, &why);
		/*
		 * A script may pass a spare value, but a declaration shows that the plan needs it.
		 */
		if (r == 0 && parameter->type != TXN_PARAMETER_UNDECLARED)
			r = err_copy(err, -EBADMSG, &why);
		else
			log_warning_hint(why.text, "%s", why.hint);
	}
	/* Every declared parameter needs a value, unless later work can still supply it. */
	for (size_t i = 0; r == 0 && !is_interactive && i < plan->declarations.count; i++)
		if (txn_parameters_find(*parameters, plan->declarations.items[i].name) == NULL)
			r = no_value(plan->declarations.items[i].name, err);
	return r;
}
