/*
 * `hashring node` changes nodes in a ring file, and reports how much data the change moves. The
 * file is locked before it is read and until it has been replaced atomically, so concurrent changes
 * are not lost.
 */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/assert.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/invisible.h"
#include "base/limit.h"
#include "cli/announced_lock.h"
#include "codec/host_list.h"
#include "core/ring/address.h"
#include "core/ring/edit.h"
#include "os/fd.h"
#include "os/fs/safe_path.h"
#include "os/log.h"
#include "bin/hashring/verbs/change/comparison.h"
#include "bin/hashring/verbs/change/live_list.h"
#include "bin/hashring/verbs/output.h"
#include "bin/hashring/verbs/ring_load.h"
#include "bin/hashring/verbs/verbs.h"

#include "base/banned.h"

#define LOCK_SUFFIX ".node-lock"

struct node_config {
	const char *path;
	int is_dry_run;
	struct replica_choice replicas;
	struct comparison comparison;
};

enum action_kind {
	ACTION_ADD,
	ACTION_REMOVE,
	ACTION_SET,
	ACTION_LIVE
};

struct action {
	const char *name;
	enum action_kind kind;
	const char *key, *value; /* for ACTION_SET; a NULL value comes from the last operand */
};

static const struct action actions[] = {
	{ .name = "add", .kind = ACTION_ADD },
	{ .name = "rm", .kind = ACTION_REMOVE },
	{ .name = "weight", .kind = ACTION_SET, .key = "weight" },
	{ .name = "zone", .kind = ACTION_SET, .key = "zone" },
	{ .name = "drain", .kind = ACTION_SET, .key = "state", .value = "drain" },
	{ .name = "down", .kind = ACTION_SET, .key = "state", .value = "down" },
	{ .name = "up", .kind = ACTION_SET, .key = "state", .value = "" },
	{ .name = "live", .kind = ACTION_LIVE },
};

struct request {
	const struct action *action;
	struct opt_operands operands; /* ACTION NODE [VALUE...], or live FILE */
	struct buf live_list; /* the text of that FILE */
};

/* Look up the action and check its number of operands. Log an error and return NULL on failure. */
static const struct action *find_action(struct opt_operands operands)
{
	const char *name = operands.items[0];

	for (size_t i = 0; i < ARRAY_COUNT(actions); i++) {
		const struct action *a = &actions[i];
		bool needs_value = a->kind == ACTION_SET && a->value == NULL;

		if (strcmp(name, a->name) != 0)
			continue;
		/*
		 * The operands are ACTION NODE [VALUE]. Only add accepts any number of attributes.
		 */
		if (a->kind == ACTION_ADD || operands.count == (needs_value ? 3 : 2))
			return a;
		log_error("node %s: expected a %s%s", name,
			  a->kind == ACTION_LIVE ? "file" : "node",
			  needs_value ? " and a value" : " and nothing else");
		return NULL;
	}
	log_error("%s: must be add, rm, weight, zone, drain, down, up or live", name);
	return NULL;
}

/*
 * Append the edited ring file to `to`. The operands are ACTION NODE [VALUE...]. Return 0, or
 * -ENOENT if the node does not exist.
 */
static int edit_text(const struct action *a, struct opt_operands operands, struct span text,
		     struct buf *to)
{
	struct span node = span_str(operands.items[1]);
	struct buf attributes = BUF_INIT(LIMIT_CONFIG_BYTES);

	switch (a->kind) {
	case ACTION_REMOVE:
		return ring_edit_remove(text, node, to);
	case ACTION_SET:
		return ring_edit_set(text, node, span_str(a->key),
				     span_str(a->value != NULL ? a->value : operands.items[2]), to);
	case ACTION_ADD:
	case ACTION_LIVE:
		break;
	}
	assert(a->kind == ACTION_ADD);
	/* The remaining operands are the new node's KEY=VALUE attributes. */
	for (size_t i = 2; i < operands.count; i++)
		buf_addf(&attributes, "%s%s", i > 2 ? " " : "", operands.items[i]);
	ring_edit_add(text, node, buf_span(&attributes), to);
	buf_release(&attributes);
	return 0;
}

/*
 * Append the edited ring file to `to`, like edit_text. A Redis or Cassandra ring may leave its
 * slots or tokens implicit. Write them out before adding or removing a node, because they would
 * otherwise be redistributed among all nodes.
 */
static int change_text(const struct action *action, struct opt_operands operands, struct span text,
		       struct buf *to)
{
	/* This intermediate text may exceed the size limit, which `to` enforces for the result. */
	struct buf explicit_text = BUF_INIT(2 * (size_t)LIMIT_CONFIG_BYTES);
	struct ring_spec spec;
	int r;

	/* An invalid ring file is left as it is here, and reported when it is loaded. */
	if (action->kind != ACTION_SET && ring_spec_parse(&spec, text, -1, NULL) == 0) {
		/* is_shared_out means that the file lists no slots or tokens. */
		if (spec.is_shared_out) {
			ring_edit_write_shares(text, &spec, &explicit_text);
			text = buf_span(&explicit_text);
		}
		ring_spec_release(&spec);
	}
	r = edit_text(action, operands, text, to);
	buf_release(&explicit_text);
	return r;
}

static enum exit_code load_text(const struct node_config *c, struct span text,
				struct loaded_ring *l)
{
	struct err err;
	enum exit_code code;

	if (ring_spec_parse(&l->spec, text, -1, &err) < 0) {
		log_error_cause(&err, "%s", c->path);
		return EXIT_MALFORMED;
	}
	code = loaded_ring_build(l, c->path, &c->replicas);
	if (code != EXIT_YES)
		ring_spec_release(&l->spec);
	return code;
}

static enum exit_code check_new_node(const struct node_config *c, enum ring_layout layout,
				     const char *address)
{
	struct err err;

	if (ring_address_check(layout, span_str(address), &err) == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", c->path);
	return EXIT_MALFORMED;
}

/* Print what moves between two versions of the file. added is the new node's address, or NULL. */
static enum exit_code compare_texts(const struct node_config *c, struct span old, struct span new,
				    const char *added, struct out *out)
{
	struct loaded_ring before, after;
	enum exit_code code = load_text(c, old, &before);

	if (code != EXIT_YES)
		return code;
	if (added != NULL)
		code = check_new_node(c, before.spec.layout, added);
	if (code == EXIT_YES)
		code = load_text(c, new, &after);
	if (code == EXIT_YES) {
		code = comparison_print(&c->comparison, &before, &after, out);
		loaded_ring_release(&after);
	}
	loaded_ring_release(&before);
	return code;
}

/* Return true for a ring file, and false for a server list, which cannot hold node attributes. */
static bool is_ring_file(struct span text)
{
	struct host_list list = host_list_of(text);
	struct span line, word;

	return host_list_next(&list, &line) && span_word(&line, &word) &&
	       span_equal(word, SPAN_LITERAL("hashring"));
}

/*
 * Return the reason why the action is refused for a node that has this many lines, or NULL. Some
 * layouts allow a repeated address, but it should not come about by accident.
 */
static const char *repeats_validate(const struct action *a, uint32_t lines)
{
	if (a->kind == ACTION_ADD && lines > 0)
		return "duplicate node";
	if (lines > 1 && strcmp(a->name, "weight") == 0)
		return "edit the file to change the weights of the repeated node";
	return NULL;
}

/* Append the ring file `text` to `to`, with the change to one node. */
static enum exit_code change_node(const struct node_config *c, const struct request *request,
				  struct span text, struct buf *to)
{
	const char *node = request->operands.items[1];
	/* Adding a node that exists, or reweighting one with several lines, is refused. */
	const char *problem =
		repeats_validate(request->action, ring_edit_count(text, span_str(node)));

	if (problem != NULL) {
		log_error("%s: %s %s", c->path, problem, node);
		return EXIT_MALFORMED;
	}
	if (change_text(request->action, request->operands, text, to) < 0) {
		log_error("%s: no such node: %s", c->path, node);
		return EXIT_USAGE;
	}
	return EXIT_YES;
}

static const char *list_name(const struct request *request)
{
	const char *path = request->operands.items[1];

	return strcmp(path, "-") == 0 ? "standard input" : path;
}

/* Append the ring file `text` to `to`, with the states that the list of live nodes gives. */
static enum exit_code change_states(const struct node_config *c, const struct request *request,
				    struct span text, struct buf *to)
{
	struct ring_spec spec;
	struct err err;
	int r;

	if (ring_spec_parse(&spec, text, -1, &err) < 0) {
		log_error_cause(&err, "%s", c->path);
		return EXIT_MALFORMED;
	}
	r = live_list_apply(buf_span(&request->live_list), text, &spec, to, &err);
	if (r < 0)
		log_error_cause(&err, "%s", list_name(request));
	ring_spec_release(&spec);
	return r < 0 ? EXIT_MALFORMED : EXIT_YES;
}

/*
 * Read the ring file, apply the action to its text, and print what moves. Then replace the file,
 * unless this is a dry run, the edit is invalid, or the comparison refuses the change.
 */
static enum exit_code change_file(const struct node_config *c, const struct request *request,
				  struct out *out)
{
	struct buf old = BUF_INIT(LIMIT_CONFIG_BYTES), new = BUF_INIT(LIMIT_CONFIG_BYTES);
	const enum action_kind kind = request->action->kind;
	enum exit_code code = EXIT_YES;
	struct err err;
	int r = ring_read_text(c->path, &old, &err);

	if (r < 0) {
		log_error_cause(&err, "%s", c->path);
		code = exit_from_errno(r);
	} else if (!is_ring_file(buf_span(&old))) {
		log_error_hint(
			LOG_TEXT("cannot edit %s: it is a server list, not a ring file", c->path),
			"start it with the line 'hashring 1', and write each node as 'node ADDRESS "
			"weight=2'");
		code = EXIT_MALFORMED;
	} else if (kind == ACTION_LIVE) {
		code = change_states(c, request, buf_span(&old), &new);
	} else {
		code = change_node(c, request, buf_span(&old), &new);
	}
	if (code == EXIT_YES && buf_error(&new) < 0) {
		log_error("cannot edit %s: the result would exceed %d bytes", c->path,
			  LIMIT_CONFIG_BYTES);
		code = EXIT_MALFORMED;
	}
	if (code == EXIT_YES)
		code = compare_texts(c, buf_span(&old), buf_span(&new),
				     kind == ACTION_ADD ? request->operands.items[1] : NULL, out);
	if (code == EXIT_YES && out_flush(out) < 0)
		code = EXIT_IO; /* the write error is reported at exit */
	if (code == EXIT_YES && !c->is_dry_run)
		code = output_replace(c->path, buf_span(&new));
	else if (code != EXIT_YES)
		log_error("%s: not modified", c->path);
	buf_release(&old);
	buf_release(&new);
	return code;
}

/*
 * Return the reason why an operand cannot be written to a ring file safely, or NULL if it can. The
 * operand at position 1 is the node's address, and the later operands are its values. *hint_out is
 * set if there is a hint.
 */
static const char *operand_validate(const struct action *action, struct span word, size_t position,
				    const char **hint_out)
{
	if (word.len == 0)
		return "cannot be empty";
	for (size_t k = 0; k < word.len; k++)
		if ((unsigned char)word.data[k] <= ' ')
			return "cannot contain a space or a control character";
	if (position > 1 && invisible_find(word) != NULL)
		return "cannot contain an invisible character";
	/* The remaining checks apply only to the words of a new node's line. */
	if (action->kind != ACTION_ADD)
		return NULL;
	if (word.data[0] == '#')
		return "cannot begin with #";
	if (position > 1) /* an attribute, KEY=VALUE */
		return span_find(word, '=') == word.len - 1 ? "needs text after =" : NULL;
	/* The word is the new node's address. */
	if (span_find(word, '=') < word.len) {
		*hint_out = "write NODE weight=2";
		return "cannot contain =";
	}
	if (span_find(word, ',') < word.len) {
		*hint_out = "add one node at a time";
		return "cannot contain a comma";
	}
	return NULL;
}

static bool check_operands(const struct action *a, struct opt_operands operands)
{
	for (size_t i = 1; i < operands.count; i++) {
		const char *hint = "";
		const char *problem = operand_validate(a, span_str(operands.items[i]), i, &hint);

		if (problem != NULL) {
			log_error_hint(LOG_TEXT("node %s: a %s %s", a->name,
						i == 1 ? "node" : "value", problem),
				       "%s", hint);
			return false;
		}
	}
	return true;
}

static enum exit_code report_lock(const char *path, int error, const struct err *err)
{
	log_error_cause(err, "cannot lock %s", path);
	return exit_from_errno(error);
}

/*
 * Call change_file while holding a lock. The lock is on a temporary file beside the ring, because
 * any reader could lock the ring itself.
 */
static enum exit_code change_locked(const struct node_config *c, const struct request *request,
				    struct out *out)
{
	char lock_path[PATH_MAX + NAME_MAX + sizeof(LOCK_SUFFIX)];
	struct safe_path ring;
	enum exit_code code;
	struct err err;
	int r = safe_path_resolve(&ring, c->path, &err);
	int lock_fd;

	if (r < 0)
		return report_lock(c->path, r, &err);
	fd_release(ring.dir_fd); /* only the resolved name is needed */
	(void)snprintf(lock_path, sizeof(lock_path), "%s%s" LOCK_SUFFIX, ring.dir, ring.name);
	lock_fd = announced_lock_path(lock_path, O_RDWR | O_CREAT, 0666);
	if (lock_fd < 0)
		return report_lock(lock_path, err_set_errno(&err, lock_fd), &err);
	code = change_file(c, request, out);
	(void)unlink(lock_path); /* otherwise the next run reuses it */
	fd_release(lock_fd);
	return code;
}

/* Read the list of live nodes. Its producer may be slow, so the ring is not locked yet. */
static enum exit_code read_live_list(struct request *request)
{
	const char *path = request->operands.items[1];
	struct err err;
	int r;

	if (strcmp(path, "-") == 0)
		log_if_stdin_is_terminal();
	r = ring_read_text(path, &request->live_list, &err);
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", list_name(request));
	return exit_from_errno(r);
}

static enum exit_code node_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct node_config *c = config;
	struct request request = { .action = find_action(operands),
				   .operands = operands,
				   .live_list = BUF_INIT(LIMIT_CONFIG_BYTES) };
	enum exit_code code;

	if (request.action == NULL)
		return EXIT_USAGE;
	if (c->path == NULL || strcmp(c->path, "-") == 0) {
		log_error("no ring file specified: use --ring RING");
		return EXIT_USAGE;
	}
	if (request.action->kind == ACTION_LIVE)
		code = read_live_list(&request);
	else
		code = check_operands(request.action, operands) ? EXIT_YES : EXIT_USAGE;
	if (code == EXIT_YES)
		code = c->is_dry_run ? change_file(c, &request, out)
				     : change_locked(c, &request, out);
	buf_release(&request.live_list);
	return code;
}

static struct node_config node_config = { .replicas = REPLICA_DEFAULTS,
					  .comparison = { .max_move = COMPARISON_ALL } };

static const struct opt node_options[] = {
	OPT_TEXT("ring", 0, node_config, path, "RING", "ring file to edit", .hint = OPT_HINT_FILE),
	REPLICA_OPTIONS(node_config),
	OPT_FLAG("dry-run", 0, node_config, is_dry_run,
		 "print what would move without changing the file"),
	OPT_DECIMAL("max-move", 0, node_config, comparison.max_move, "PERCENT", 0, COMPARISON_ALL,
		    "refuse the change (status 1) if more than this share of the data moves"),
	OPT_FLAG("json", 0, node_config, comparison.is_json,
		 "print pairs of nodes as JSON objects"),
	{ .name = NULL },
};

const struct opt_verb node_verb = {
	.name = "node",
	.summary = "Add, remove or change nodes in a ring file, and print what moves.",
	.page = "hashring-change",
	.operands = "add|rm|weight|zone|drain|down|up NODE [VALUE...] | live FILE",
	.operands_min = 2,
	.operands_max = SIZE_MAX,
	.options = node_options,
	.config = &node_config,
	.run = node_run,
	.example = "hashring node --ring ring.conf --dry-run add cache-4:11211\n",
};
