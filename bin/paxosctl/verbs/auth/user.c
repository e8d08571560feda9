/*
 * paxosctl user and auth: manage users, and enable or disable authentication.
 */
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "cli/opt_value.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/auth/account.h"
#include "bin/paxosctl/verbs/auth/role.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct user_config {
	struct paxosctl_options common;
	int has_no_password;
	const char *role;
	const char *allowed_prefix;
};

static_assert(offsetof(struct user_config, common) == 0, "shared options use its offsets");

static struct user_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_FLAG("no-password", 0, user_config, has_no_password,
		 "add a user who cannot log in with a password"),
	OPT_TEXT("role", 0, user_config, role, "ROLE", "grant this role to the new user",
		 .validate = opt_validate_not_empty),
	OPT_TEXT("allow-prefix", 0, user_config, allowed_prefix, "PREFIX",
		 "let the new user read and write the keys that start with PREFIX",
		 .validate = opt_validate_not_empty),
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* --- Passwords, typed twice at a terminal or read from standard input */

static bool type_password(struct buf *out)
{
	const char *typed = getpass("Password: ");

	buf_add_str(out, typed == NULL ? "" : typed);
	if (out->size == 0) {
		log_error("the password is empty");
		return false;
	}
	typed = getpass("Retype password: ");
	if (typed != NULL && span_equal(span_str(typed), buf_span(out)))
		return true;
	log_error("the passwords do not match");
	return false;
}

/* Read a password into out, as a string: typed twice at a terminal, or else from standard input. */
static enum exit_code read_password(struct buf *out)
{
	const struct paxosctl_options plain = { .is_hex = 0 };
	enum exit_code code;
	struct span line;

	if (isatty(STDIN_FILENO))
		return type_password(out) ? EXIT_YES : EXIT_USAGE;
	code = common_read_input(&plain, out, &line);
	if (code != EXIT_YES)
		return code;
	out->size = line.len; /* drop the trailing newline */
	buf_add_char(out, '\0');
	if (line.len > 0 && strlen(out->data) == line.len)
		return EXIT_YES;
	log_error("the password on standard input is empty or contains a NUL byte");
	return EXIT_USAGE;
}

/* --- user */

/* Grant a role to the user that the first operand names. */
static enum exit_code grant(struct account *a, const char *role)
{
	Api__AuthUserGrantRoleRequest request = API__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

	request.user = a->words[0];
	request.role = arena_copy(&a->arena, span_str(role));
	return account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/user/grant",
							     auth_user_grant_role, request));
}

/* Create the user that the first operand names, with a password unless --no-password is given. */
static enum exit_code create(struct account *a)
{
	const struct user_config *c = a->config;
	Api__AuthUserAddRequest request = API__AUTH_USER_ADD_REQUEST__INIT;
	Api__UserAddOptions no_password = API__USER_ADD_OPTIONS__INIT;
	struct buf password = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = c->has_no_password ? EXIT_YES : read_password(&password);

	request.name = a->words[0];
	if (c->has_no_password) {
		no_password.no_password = 1;
		request.options = &no_password;
	} else {
		request.password = password.data;
	}
	if (code == EXIT_YES)
		code = account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/user/add",
								     auth_user_add, request));
	buf_release(&password);
	return code;
}

/* Apply --role and --allow-prefix, whose decoded value is prefix, to a new user. */
static enum exit_code grant_initial_roles(struct account *a, struct span prefix)
{
	const struct user_config *c = a->config;
	enum exit_code code = c->role == NULL ? EXIT_YES : grant(a, c->role);

	if (code == EXIT_YES && c->allowed_prefix != NULL) {
		/* The permission goes into a new role that has the user's name. */
		code = role_add_for_prefix(a, a->words[0], prefix);
		if (code == EXIT_YES)
			code = grant(a, a->words[0]);
	}
	if (code != EXIT_YES)
		log_error("user %s was added, but may lack the requested permissions", a->words[0]);
	return code;
}

/* Run `user add`. An invalid --allow-prefix is refused before the user is created. */
static enum exit_code add(struct account *a)
{
	const struct user_config *c = a->config;
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span prefix = SPAN_LITERAL("");
	enum exit_code code = EXIT_USAGE;

	if (c->allowed_prefix == NULL ||
	    common_read_key(a->common, c->allowed_prefix, /* is_prefix */ true, &text, &prefix))
		code = create(a);
	if (code == EXIT_YES)
		code = grant_initial_roles(a, prefix);
	buf_release(&text);
	return code;
}

static enum exit_code passwd(struct account *a)
{
	Api__AuthUserChangePasswordRequest request = API__AUTH_USER_CHANGE_PASSWORD_REQUEST__INIT;
	struct buf password = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = read_password(&password);

	request.name = a->words[0];
	request.password = password.data;
	if (code == EXIT_YES)
		code = account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/user/changepw",
								     auth_user_change_password,
								     request));
	buf_release(&password);
	return code;
}

static enum exit_code remove_user(struct account *a)
{
	Api__AuthUserDeleteRequest request = API__AUTH_USER_DELETE_REQUEST__INIT;

	request.name = a->words[0];
	return account_change(
		a, (struct etcd_call)ETCD_CALL("/v3/auth/user/delete", auth_user_delete, request));
}

static enum exit_code grant_role(struct account *a)
{
	return grant(a, a->words[1]);
}

static enum exit_code revoke_role(struct account *a)
{
	Api__AuthUserRevokeRoleRequest request = API__AUTH_USER_REVOKE_ROLE_REQUEST__INIT;

	request.name = a->words[0];
	request.role = a->words[1];
	return account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/user/revoke",
							     auth_user_revoke_role, request));
}

static enum exit_code get(struct account *a)
{
	Api__AuthUserGetRequest request = API__AUTH_USER_GET_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/auth/user/get", auth_user_get, request);
	const ProtobufCMessage *answer;
	enum exit_code code;

	request.name = a->words[0];
	code = account_read(a, call, &answer);
	if (code == EXIT_YES) {
		const Api__AuthUserGetResponse *user = (const Api__AuthUserGetResponse *)answer;

		account_print(a, "role", user->roles, user->n_roles);
	}
	return code;
}

static enum exit_code list(struct account *a)
{
	Api__AuthUserListRequest request = API__AUTH_USER_LIST_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/auth/user/list", auth_user_list, request);
	const ProtobufCMessage *answer;
	enum exit_code code = account_read(a, call, &answer);

	if (code == EXIT_YES) {
		const Api__AuthUserListResponse *all = (const Api__AuthUserListResponse *)answer;

		account_print(a, "user", all->users, all->n_users);
	}
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	/* Each action's name, its minimum and maximum number of operands, and its function. */
	static const struct account_action actions[] = {
		{ "add", 1, 1, add },
		{ "passwd", 1, 1, passwd },
		{ "delete", 1, 1, remove_user },
		{ "get", 1, 1, get },
		{ "list", 0, 0, list },
		{ "grant-role", 2, 2, grant_role },
		{ "revoke-role", 2, 2, revoke_role },
		{ .name = NULL },
	};
	const struct user_config *c = given;
	struct account a = { .common = &c->common, .config = c, .arena = ARENA_INIT, .out = out };
	bool has_add_option = c->has_no_password || c->role != NULL || c->allowed_prefix != NULL;

	if (has_add_option && strcmp(operands.items[0], "add") != 0) {
		log_error("user: --no-password, --role and --allow-prefix apply only to add");
		return EXIT_USAGE;
	}
	return account_run(actions, &user_verb, &a, operands);
}

const struct opt_verb user_verb = {
	.name = "user",
	.summary = "Manage users, their passwords and their roles.",
	.page = "paxosctl-cluster",
	.operands = "list | add NAME | passwd NAME | delete NAME | get NAME | grant-role NAME ROLE "
		    "| revoke-role NAME ROLE",
	.operands_min = 1,
	.operands_max = 3,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl user add --no-password --allow-prefix web/ web\n",
};

/* --- auth */

static enum exit_code enable(struct account *a)
{
	Api__AuthEnableRequest request = API__AUTH_ENABLE_REQUEST__INIT;

	return account_change(a,
			      (struct etcd_call)ETCD_CALL("/v3/auth/enable", auth_enable, request));
}

static enum exit_code disable(struct account *a)
{
	Api__AuthDisableRequest request = API__AUTH_DISABLE_REQUEST__INIT;

	return account_change(
		a, (struct etcd_call)ETCD_CALL("/v3/auth/disable", auth_disable, request));
}

static enum exit_code rotate_key(struct account *a)
{
	Api__AuthEnableRequest request = API__AUTH_ENABLE_REQUEST__INIT;

	return account_change(
		a, (struct etcd_call)ETCD_CALL("/v3/auth/rotate-key", auth_enable, request));
}

static enum exit_code status(struct account *a)
{
	Api__AuthStatusRequest request = API__AUTH_STATUS_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/auth/status", auth_status, request);
	const ProtobufCMessage *answer;
	enum exit_code code = account_read(a, call, &answer);
	struct row row;

	if (code == EXIT_YES) {
		common_row(&row, a->common, a->out);
		row_text(&row, "auth",
			 ((const Api__AuthStatusResponse *)answer)->enabled
				 ? SPAN_LITERAL("enabled")
				 : SPAN_LITERAL("disabled"));
		row_close(&row);
	}
	return code;
}

static enum exit_code run_auth(const void *given, struct opt_operands operands, struct out *out)
{
	static const struct account_action actions[] = {
		{ "enable", 0, 0, enable },
		{ "disable", 0, 0, disable },
		{ "rotate-key", 0, 0, rotate_key },
		{ "status", 0, 0, status },
		{ .name = NULL },
	};
	struct account a = { .common = given, .config = given, .arena = ARENA_INIT, .out = out };

	return account_run(actions, &auth_verb, &a, operands);
}

const struct opt_verb auth_verb = {
	.name = "auth",
	.summary = "Enable, disable or query authentication, or rotate its key.",
	.page = "paxosctl-cluster",
	.operands = "enable | disable | rotate-key | status",
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run_auth,
	.example = "paxosctl auth status\n",
};
