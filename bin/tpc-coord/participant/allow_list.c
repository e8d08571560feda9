/*
 * Loads the list of participant addresses that this host may connect to when transactions are
 * recorded in a store (--store), and checks addresses against that list.
 *
 * The list has its own file instead of being part of tpc-coord.conf, because every verb and every
 * user needs it.
 */
#include "bin/tpc-coord/participant/allow_list.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "daemon/config_sources.h"
#include "os/fs/user_path.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

#define FILE_NAME "holdfast/tpc-coord-participants.conf"

void allow_list_add(struct allow_list *list, struct span address)
{
	(void)tree_add(&list->addresses, address);
}

static int add_entry(void *arg, const struct ini_entry *entry, struct err *err)
{
	const struct participant_type *type;
	const char *rest;

	if (entry->key == NULL || strcmp(entry->key, "participant") != 0)
		return err_set(err, -EINVAL, "expected participant = ADDRESS");
	type = participant_type_find(entry->value, &rest);
	if (type == NULL || !type->is_shared || (type->has_path && rest[0] != '/'))
		return err_set(err, -EINVAL, "the address must begin with pg: or mysql:/");
	allow_list_add(arg, span_str(entry->value));
	return 0;
}

static int load_file(struct allow_list *list, const char *path)
{
	struct config_sources sources;
	int r;

	if (!config_sources_are_reachable(path))
		return 0;
	r = config_sources_read(&sources, path, true, &list->err);
	for (size_t i = 0; r == 0 && i < sources.count; i++)
		r = ini_syntax_parse(&sources.items[i], add_entry, list, &list->err);
	config_sources_release(&sources);
	return r;
}

void allow_list_load(struct allow_list *list)
{
	char *own = user_path("XDG_CONFIG_HOME", ".config", FILE_NAME);

	tree_init(&list->addresses);
	list->error = load_file(list, "/etc/" FILE_NAME);
	if (list->error == 0)
		list->error = load_file(list, own);
	mem_free(own);
}

bool allow_list_is_configured(void)
{
	struct allow_list list;
	bool is_configured;

	allow_list_load(&list);
	is_configured = list.error < 0 || list.addresses.count > 0;
	allow_list_release(&list);
	return is_configured;
}

int allow_list_check(const struct allow_list *list, struct span address, struct err *err)
{
	struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);

	if (list->error < 0)
		return err_copy(err, list->error, &list->err);
	if (tree_find(&list->addresses, address) != NULL)
		return 0;
	txn_plan_redact_address(address, &shown);
	(void)err_set_hinted(err, -EACCES, "the address is not listed for use with a store",
			     "only if you trust it, add this line to /etc/" FILE_NAME
			     ": participant = %s",
			     shown.data);
	buf_release(&shown);
	return -EACCES;
}

void allow_list_release(struct allow_list *list)
{
	tree_release(&list->addresses);
}
