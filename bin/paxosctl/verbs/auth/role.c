/*
 * paxosctl role: manages roles, which are named sets of permissions on keys.
 */
#include "bin/paxosctl/verbs/auth/role.h"

#include <stddef.h>
#include <string.h>

#include "base/array.h"
#include "base/assert.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/auth/account.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct role_config {
	struct paxosctl_options common;
	int has_prefix, is_all;
};

static_assert(offsetof(struct role_config, common) == 0, "shared options use its offsets");

static struct role_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_FLAG("prefix", 'p', role_config, has_prefix, "select all keys that start with KEY"),
	OPT_FLAG("all", 0, role_config, is_all, "select every key, instead of KEY",
		 .conflicts = "prefix"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const char *const permissions[] = {
	[API__PERMISSION__TYPE__READ] = "read",
	[API__PERMISSION__TYPE__WRITE] = "write",
	[API__PERMISSION__TYPE__READWRITE] = "readwrite",
};

enum {
	PERMISSIONS = ARRAY_COUNT(permissions)
};

static enum exit_code create(struct account *a, char *role)
{
	Api__AuthRoleAddRequest request = API__AUTH_ROLE_ADD_REQUEST__INIT;

	request.name = role;
	return account_change(
		a, (struct etcd_call)ETCD_CALL("/v3/auth/role/add", auth_role_add, request));
}

static enum exit_code permit(struct account *a, char *role, Api__Permission__Type type,
			     struct kv_keys keys)
{
	Api__AuthRoleGrantPermissionRequest request = API__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
	Api__Permission permission = API__PERMISSION__INIT;

	request.name = role;
	request.perm = &permission;
	permission.permtype = type;
	permission.key = message_bytes(keys.key);
	permission.range_end = message_bytes(keys.end);
	return account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/role/grant",
							     auth_role_grant_permission, request));
}

enum exit_code role_add_for_prefix(struct account *a, char *role, struct span prefix)
{
	struct buf end = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = create(a, role);

	if (code == EXIT_YES)
		code = permit(a, role, API__PERMISSION__TYPE__READWRITE,
			      store_prefix(prefix, &end));
	buf_release(&end);
	return code;
}

static enum exit_code add(struct account *a)
{
	return create(a, a->words[0]);
}

static enum exit_code remove_role(struct account *a)
{
	Api__AuthRoleDeleteRequest request = API__AUTH_ROLE_DELETE_REQUEST__INIT;

	request.role = a->words[0];
	return account_change(
		a, (struct etcd_call)ETCD_CALL("/v3/auth/role/delete", auth_role_delete, request));
}

static enum exit_code list(struct account *a)
{
	Api__AuthRoleListRequest request = API__AUTH_ROLE_LIST_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/auth/role/list", auth_role_list, request);
	const ProtobufCMessage *answer;
	enum exit_code code = account_read(a, call, &answer);

	if (code == EXIT_YES) {
		const Api__AuthRoleListResponse *all = (const Api__AuthRoleListResponse *)answer;

		account_print(a, "role", all->roles, all->n_roles);
	}
	return code;
}

static void print_permission(struct account *a, const Api__Permission *permission)
{
	struct row row;

	common_table_row(&row, a->common, a->out);
	row_text(&row, "may", span_str(permissions[permission->permtype % PERMISSIONS]));
	row_bytes(&row, "key", message_span(permission->key));
	row_bytes(&row, "end", message_span(permission->range_end));
	row_close(&row);
}

static enum exit_code get(struct account *a)
{
	Api__AuthRoleGetRequest request = API__AUTH_ROLE_GET_REQUEST__INIT;
	struct etcd_call call = ETCD_CALL("/v3/auth/role/get", auth_role_get, request);
	const ProtobufCMessage *answer;
	enum exit_code code;

	request.role = a->words[0];
	code = account_read(a, call, &answer);
	if (code == EXIT_YES) {
		const Api__AuthRoleGetResponse *role = (const Api__AuthRoleGetResponse *)answer;

		for (size_t i = 0; i < role->n_perm; i++)
			print_permission(a, role->perm[i]);
	}
	return code;
}

/*
 * Read the range that the operands give from index `at` on: KEY [END]; with --prefix, all keys
 * that start with KEY; or with --all, every key. The two buffers provide the storage. After an
 * error, print it and return false.
 */
static bool read_keys(const struct account *a, size_t at, struct buf buffers[static 2],
		      struct kv_keys *out)
{
	const struct role_config *c = a->config;
	bool has_end = a->count > at + 1;

	*out = (struct kv_keys){ .end = SPAN_LITERAL("") };
	if (c->is_all == (a->count > at)) {
		log_error("role: specify either KEY or --all");
		return false;
	}
	if (c->is_all) {
		*out = store_prefix(SPAN_LITERAL(""), &buffers[1]);
		return true;
	}
	if (has_end && c->has_prefix) {
		log_error("role: --prefix cannot be combined with END");
		return false;
	}
	if (!common_read_key(a->common, a->words[at], c->has_prefix != 0, &buffers[0], &out->key))
		return false;
	if (c->has_prefix)
		*out = store_prefix(out->key, &buffers[1]);
	if (!has_end)
		return true;
	return common_read_key(a->common, a->words[at + 1], /* is_prefix */ false, &buffers[1],
			       &out->end);
}

/* Run `role grant-permission`, whose operands are ROLE read|write|readwrite KEY [END]. */
static enum exit_code grant_permission(struct account *a)
{
	const struct role_config *c = a->config;
	struct buf buffers[2] = { BUF_INIT(LIMIT_RECORD_BYTES), BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code = EXIT_USAGE;
	struct kv_keys keys;
	int type = 0;

	while (type < PERMISSIONS && strcmp(permissions[type], a->words[1]) != 0)
		type++;
	if (type == PERMISSIONS) {
		log_error("role grant-permission %s: must be read, write or readwrite",
			  a->words[1]);
		return EXIT_USAGE;
	}
	if (c->has_prefix && a->count > 2 && !common_check_prefix(a->words[2]))
		return EXIT_USAGE;
	if (read_keys(a, /* at */ 2, buffers, &keys))
		code = permit(a, a->words[0], (Api__Permission__Type)type, keys);
	buf_release(&buffers[0]);
	buf_release(&buffers[1]);
	return code;
}

/* Run `role revoke-permission`, whose operands are ROLE KEY [END]. */
static enum exit_code revoke_permission(struct account *a)
{
	Api__AuthRoleRevokePermissionRequest request =
		API__AUTH_ROLE_REVOKE_PERMISSION_REQUEST__INIT;
	struct buf buffers[2] = { BUF_INIT(LIMIT_RECORD_BYTES), BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code = EXIT_USAGE;
	struct kv_keys keys;

	if (read_keys(a, /* at */ 1, buffers, &keys)) {
		request.role = a->words[0];
		request.key = message_bytes(keys.key);
		request.range_end = message_bytes(keys.end);
		code = account_change(a, (struct etcd_call)ETCD_CALL("/v3/auth/role/revoke",
								     auth_role_revoke_permission,
								     request));
	}
	buf_release(&buffers[0]);
	buf_release(&buffers[1]);
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	/* Each action's name, its minimum and maximum number of operands, and its function. */
	static const struct account_action actions[] = {
		{ "add", 1, 1, add },
		{ "delete", 1, 1, remove_role },
		{ "get", 1, 1, get },
		{ "list", 0, 0, list },
		{ "grant-permission", 2, 4, grant_permission },
		{ "revoke-permission", 1, 3, revoke_permission },
		{ .name = NULL },
	};
	const struct role_config *c = given;
	struct account a = { .common = &c->common, .config = c, .arena = ARENA_INIT, .out = out };

	return account_run(actions, &role_verb, &a, operands);
}

const struct opt_verb role_verb = {
	.name = "role",
	.summary = "Manage roles and their permissions.",
	.page = "paxosctl-cluster",
	.operands = "list | add ROLE | delete ROLE | get ROLE | grant-permission ROLE "
		    "read|write|readwrite KEY [END] | revoke-permission ROLE KEY [END]",
	.operands_min = 1,
	.operands_max = 5,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl role list\n",
};
