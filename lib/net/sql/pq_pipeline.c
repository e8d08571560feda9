/*
 * Sends SQL statements and their parameters to PostgreSQL in libpq's pipeline mode, and passes on
 * their results.
 *
 * Each parameter must be sent in either text or binary format, and the right choice depends on its
 * type, which the server infers:
 *
 * - A bytea needs binary format. In text format, the server would remove backslash escapes and
 *   convert the encoding, and the value could not contain NUL.
 * - Other types need text format. In binary format, the server would take the digits of a number
 *   for its internal representation.
 *
 * A value that is ASCII without NUL or backslashes is safe in text format for every type. If a
 * statement has any other value, the client must know the types first. It therefore ends the
 * current batch of statements with a request for those types, and sends that statement in the next
 * batch.
 */
#include "net/sql/pq_pipeline.h"

#include "base/arena.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

enum {
	BATCH_COMMANDS = 1024, /* bounds the memory that libpq uses for buffering */
	QUERY_BYTES = 1 << 20,
	BYTEA_OID = 17,
	FIRST_USER_OID = 16384
};

/* --- Sending. */

static bool is_plain(struct span value)
{
	for (size_t i = 0; i < value.len; i++)
		if (value.data[i] == '\0' || value.data[i] == '\\' || (value.data[i] & 0x80) != 0)
			return false;
	return true;
}

static bool needs_types(const struct sql_command *c)
{
	for (size_t i = 0; i < c->value_count; i++)
		if (!is_plain(c->values[i].bytes))
			return true;
	return false;
}

static bool is_binary(const struct pq_pipeline *p, size_t index)
{
	return p->type_state == PQ_TYPES_RESOLVED && p->types[index] == BYTEA_OID;
}

/* Return whether the value needs its type, and that type may be a domain over bytea. */
static bool is_unresolved(const struct pq_pipeline *p, const struct sql_command *c, size_t index)
{
	return p->types[index] >= FIRST_USER_OID && !is_plain(c->values[index].bytes);
}

static bool describe(struct pq_pipeline *p, const char *text, size_t count, const Oid *types)
{
	return pq->PQsendPrepare(p->db, "", text, (int)count, types) &&
	       pq->PQsendDescribePrepared(p->db, "");
}

/* The description of a result column has the base type of a domain. */
static bool describe_domains(struct pq_pipeline *p, const struct sql_command *c)
{
	struct buf text = BUF_INIT(QUERY_BYTES);
	bool is_sent;

	for (size_t i = 0; i < c->value_count; i++)
		if (is_unresolved(p, c, i))
			buf_addf(&text, "%s$%zu", text.size == 0 ? "SELECT " : ",", i + 1);
	is_sent = describe(p, text.data, c->value_count, p->types);
	buf_release(&text);
	return is_sent;
}

/* Fail the call if text format would cut off a value. */
static void check_values(struct pq_pipeline *p, const struct sql_command *c)
{
	static const struct sql_diagnostic error = {
		.message = "a parameter contains a NUL byte, which only the type bytea can hold",
		.state = "22021",
		.detail = "",
		.hint = ""
	};

	for (size_t i = 0; i < c->value_count; i++)
		if (!is_binary(p, i) &&
		    span_find(c->values[i].bytes, '\0') < c->values[i].bytes.len)
			sql_session_fail_with(p->session, 0, &error);
}

/* Queue one command with its values, each in text or binary format. Return false on failure. */
static bool send_command(struct pq_pipeline *p, const struct sql_command *c)
{
	struct arena arena = ARENA_INIT;
	const char **values = NULL;
	int *sizes = NULL, *formats = NULL;
	bool is_sent;

	if (c->value_count > 0) {
		values = arena_alloc(&arena, c->value_count, sizeof(*values));
		sizes = arena_alloc(&arena, c->value_count, sizeof(*sizes));
		formats = arena_alloc(&arena, c->value_count, sizeof(*formats));
	}
	for (size_t i = 0; i < c->value_count; i++) {
		values[i] = arena_copy(&arena, c->values[i].bytes);
		sizes[i] = (int)c->values[i].bytes.len;
		formats[i] = is_binary(p, i) ? 1 : 0; /* 1: binary, 0: text */
	}
	is_sent = pq->PQsendQueryParams(p->db, c->text, (int)c->value_count, NULL, values, sizes,
					formats, 0);
	arena_release(&arena);
	return is_sent;
}

/*
 * Queue the commands that have not been sent yet. If the parameter types of a command are needed,
 * end the batch with a request for them. Return false if the connection has failed.
 *
 * p->type_state is about the next command. Its types go from UNKNOWN (not asked for) to RESOLVED,
 * by way of DECLARED if the server has reported user-defined types.
 */
static bool queue_batch(struct pq_pipeline *p)
{
	const struct sql_call *call = &p->session->call;

	for (size_t n = 0; n < BATCH_COMMANDS && p->sent < call->command_count; n++) {
		const struct sql_command *command = &call->commands[p->sent];

		/* The types are known, but some may be domains, so ask for their base types. */
		if (p->type_state == PQ_TYPES_DECLARED)
			return describe_domains(p, command);
		if (p->type_state == PQ_TYPES_UNKNOWN && needs_types(command))
			return describe(p, command->text, command->value_count, /* types */ NULL);
		if (p->type_state == PQ_TYPES_RESOLVED)
			check_values(p, command); /* it fails the call if a text value has a NUL */
		if (p->session->outcome != SQL_DONE)
			return true; /* the call has failed, but the connection is intact */
		if (!send_command(p, command))
			return false;
		p->type_state = PQ_TYPES_UNKNOWN; /* for the next command */
		p->sent++;
	}
	return true;
}

bool pq_pipeline_start(struct pq_pipeline *p, struct sql_session *session, PGconn *db)
{
	*p = (struct pq_pipeline){ .session = session, .db = db, .types = p->types };
	return pq->PQenterPipelineMode(db) && pq_pipeline_send_more(p);
}

bool pq_pipeline_send_more(struct pq_pipeline *p)
{
	if (!queue_batch(p))
		return false;
	(void)pq->PQsetSingleRowMode(p->db); /* fails if the batch starts without a command */
	return pq->PQpipelineSync(p->db);
}

/* --- Results. */

/*
 * Store the parameter types that the server has reported for the next command. A user-defined type
 * may be a domain over bytea, so it needs a second description (describe_domains). That one has a
 * result column with the base type for each unresolved parameter, in order.
 */
static void use_description(struct pq_pipeline *p, const PGresult *result)
{
	const struct sql_command *command = &p->session->call.commands[p->sent];
	bool is_second_description = p->type_state == PQ_TYPES_DECLARED;
	int column = 0;

	p->types = mem_resize(p->types, command->value_count, sizeof(*p->types));
	p->type_state = PQ_TYPES_RESOLVED;
	for (size_t i = 0; i < command->value_count; i++) {
		p->types[i] = pq->PQparamtype(result, (int)i);
		/* A type is unresolved if it is user-defined, and the value is not safe as text. */
		if (is_unresolved(p, command, i) && is_second_description)
			p->types[i] = pq->PQftype(result, column++);
		else if (is_unresolved(p, command, i))
			p->type_state = PQ_TYPES_DECLARED; /* ask for the second description */
	}
}

static bool is_escaped_bytea(const PGresult *result, int column)
{
	return pq->PQftype(result, column) == BYTEA_OID && pq->PQfformat(result, column) == 0;
}

/* Pass one row of a result to the session, with bytea values decoded from their text format. */
static void pass_row(struct pq_pipeline *p, const PGresult *result, int row)
{
	int count = pq->PQnfields(result);
	struct sql_column *columns = mem_zalloc((size_t)count + 1, sizeof(*columns));

	for (int i = 0; i < count; i++) {
		struct sql_column *c = &columns[i];

		c->name = span_str(pq->PQfname(result, i));
		c->is_null = pq->PQgetisnull(result, row, i);
		c->value = span_of(pq->PQgetvalue(result, row, i),
				   (size_t)pq->PQgetlength(result, row, i));
		if (is_escaped_bytea(result, i))
			c->value.data = (const char *)pq->PQunescapeBytea(
				(const unsigned char *)c->value.data, &c->value.len);
		assert(c->value.data != NULL); /* fails only if out of memory */
	}
	sql_session_pass_row(p->session, columns, (size_t)count);
	for (int i = 0; i < count; i++)
		if (is_escaped_bytea(result, i))
			pq->PQfreemem((void *)(uintptr_t)columns[i].value.data);
	mem_free(columns);
}

void pq_pipeline_use_result(struct pq_pipeline *p, PGresult *result)
{
	ExecStatusType status = pq->PQresultStatus(result);
	bool has_count;

	if (p->session->outcome != SQL_DONE)
		return;
	/* All commands that were sent have finished, so this answers a request for types. */
	if (p->session->place.command == p->sent) {
		if (pq->PQnparams(result) > 0) /* not the result of PQsendPrepare */
			use_description(p, result);
		return;
	}
	for (int row = 0; row < pq->PQntuples(result); row++, p->rows++)
		pass_row(p, result, row);
	if (status == PGRES_SINGLE_TUPLE)
		return; /* the command has more results */
	/* A query counts the rows it has returned. Other commands may have a count in their tag. */
	has_count = status == PGRES_TUPLES_OK ||
		    num_parse(span_str(pq->PQcmdTuples(result)), 0, UINT64_MAX, &p->rows) == 0;
	sql_session_end_command(p->session, has_count ? &p->rows : NULL);
	p->rows = 0;
}

void pq_pipeline_release(struct pq_pipeline *p)
{
	mem_free(p->types);
}
