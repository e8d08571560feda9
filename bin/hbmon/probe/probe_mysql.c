/*
 * Parses the URL of a MySQL or MariaDB server, and decides when a check may log in there.
 *
 * Only a successful login is harmless. The server bans a host whose connections end before their
 * login, and can lock an account after failed logins. MySQL's plugin connection_control delays each
 * further login, and holds its connection even if the client has left. An account therefore has one
 * login at a time, which may outlast its check, and a refused login is not repeated soon.
 */
#include "bin/hbmon/probe/probe_mysql.h"

#include "base/mem.h"
#include "base/num.h"
#include "net/sql/sql_dial.h"
#include "os/clock.h"
#include "bin/hbmon/probe/mysql_login.h"

#include "base/banned.h"

static constexpr uint64_t LOGIN_MS = 300000; /* after which a login is abandoned */
static constexpr uint64_t REFUSAL_MS = 300000; /* from a refused login to the next */

struct mysql_account {
	struct probe_mysql *owner;
	struct sql_dial *dial; /* NULL between logins */
	struct loop_timer *expiry; /* of the dial */
	uint64_t next_login_ms;
	struct probe_result last;
};

/* The state of a login's thread, which may outlive the account. */
struct login_job {
	struct mysql_account *account; /* not for the thread */
	struct buf texts; /* the strings of login */
	struct mysql_login login;
	struct probe_result result;
};

/* --- The URL. */

static struct span socket_of(const struct url *url)
{
	return probe_database_parameter(url, "socket",
					probe_database_parameter(url, "unix_socket", span_str("")));
}

const char *probe_mysql_parse(struct span text, struct url *out)
{
	const char *why;

	*out = url_split(text);
	out->scheme = URL_MYSQL;
	out->user = probe_database_parameter(out, "user", out->user);
	out->password = probe_database_parameter(out, "password", out->password);
	why = probe_database_check_url(text, out);
	if (why != NULL)
		return why;
	if (out->user.len == 0) /* the library would log in under the name of this process's user */
		return "a check of MySQL logs in, so write USER:PASSWORD@ before the host";
	if (socket_of(out).len == 0)
		return probe_database_set_host(out, PROBE_MYSQL_PORT);
	out->authority = out->host.name = socket_of(out);
	return NULL;
}

void probe_mysql_write_socket(const struct url *url, struct buf *out)
{
	(void)url_decode(socket_of(url), out); /* a stray '%' stands for itself */
}

/* --- Logins. */

/* Append a part of a URL and a NUL, and return the offset of the part. */
static size_t add_decoded(struct buf *out, struct span text)
{
	const size_t offset = out->size;

	(void)url_decode(text, out); /* a stray '%' stands for itself */
	buf_add_char(out, '\0');
	return offset;
}

/* Create the job for a URL. Its texts identify the account. */
static struct login_job *new_job(const struct url *url, uint64_t timeout_ms)
{
	struct login_job *job = mem_zalloc(1, sizeof(*job));
	size_t user_at, password_at;

	buf_init(&job->texts, SIZE_MAX);
	(void)add_decoded(&job->texts, url->host.name);
	user_at = add_decoded(&job->texts, url->user);
	password_at = add_decoded(&job->texts, url->password);
	buf_addf(&job->texts, "%u", url->host.port);
	job->login = (struct mysql_login){ .server = job->texts.data,
					   .port = url->host.port,
					   .user = job->texts.data + user_at,
					   .password = job->texts.data + password_at,
					   .connect_ms = timeout_ms };
	return job;
}

static void free_job(void *arg)
{
	struct login_job *job = arg;

	buf_release(&job->texts);
	mem_free(job);
}

static void run_job(void *arg, const struct sql_wait *wait)
{
	struct login_job *job = arg;

	job->result = mysql_login_run(&job->login, wait);
}

static void end_login(struct mysql_account *a, struct probe_result result)
{
	/* One failed handshake may be due to the network, but the server counts all of them. */
	if (result.cause.kind == CAUSE_TLS && a->last.cause.kind == CAUSE_TLS)
		result.is_login_refused = true;
	a->dial = NULL;
	a->last = result;
	loop_timer_set(a->expiry, UINT64_MAX);
	if (result.is_login_refused) {
		a->next_login_ms = clock_now_ms() + REFUSAL_MS;
		(void)err_set(&a->last.detail, 0, "%s; the login is not repeated for five minutes",
			      result.detail.text);
	}
	a->owner->on_login(a->owner->arg, a, &a->last);
}

static void on_job_done(void *arg)
{
	struct login_job *job = arg;

	end_login(job->account, job->result);
	free_job(job);
}

static struct probe_result no_response(uint64_t within_ms)
{
	struct probe_result result = { .outcome = PROBE_FAILED, .cause.kind = CAUSE_NO_RESPONSE };
	char time[NUM_TEXT_BYTES];

	(void)err_set(&result.detail, 0, "no response within %s",
		      num_duration_text(within_ms, time));
	return result;
}

static void on_expiry(void *arg)
{
	struct mysql_account *a = arg;

	sql_dial_cancel(a->dial);
	end_login(a, no_response(LOGIN_MS));
}

static struct mysql_account *account_of(struct probe_mysql *p, const struct login_job *job)
{
	struct tree_node *node = tree_add(&p->accounts, buf_span(&job->texts));
	struct mysql_account *a = node->value;

	if (a == NULL) {
		a = node->value = mem_zalloc(1, sizeof(*a));
		a->owner = p;
		a->expiry = loop_timer_new(p->loop, on_expiry, a);
	}
	return a;
}

const struct mysql_account *probe_mysql_start(struct probe_mysql *p, const struct url *url,
					      uint64_t timeout_ms, struct probe_result *result)
{
	static const struct sql_dial_ops ops = { run_job, on_job_done, free_job };
	struct login_job *job = new_job(url, timeout_ms);
	struct mysql_account *a = job->account = account_of(p, job);

	*result = no_response(timeout_ms);
	if (a->dial != NULL) {
		free_job(job);
		return a;
	}
	if (clock_now_ms() < a->next_login_ms) {
		free_job(job);
		*result = a->last;
		return NULL;
	}
	a->dial = sql_dial_start(p->loop, &ops, job);
	if (a->dial == NULL) {
		free_job(job);
		*result = (struct probe_result){ .outcome = PROBE_UNCHECKED,
						 .cause.kind = CAUSE_START_FAILED,
						 .detail.text = "out of threads or open files" };
		return NULL;
	}
	loop_timer_set(a->expiry, clock_now_ms() + num_max(LOGIN_MS, timeout_ms));
	return a;
}

void probe_mysql_release(struct probe_mysql *p)
{
	for (struct tree_node *n = tree_first(&p->accounts); n != NULL; n = tree_next(n)) {
		struct mysql_account *a = n->value;

		if (a->dial != NULL)
			sql_dial_cancel(a->dial);
		loop_timer_free(a->expiry);
		mem_free(a);
	}
	tree_release(&p->accounts);
}
