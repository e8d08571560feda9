/*
 * Implements an ordered map from byte strings to pointers.
 *
 * The map is an AVL tree (Adelson-Velsky and Landis, 1962) with parent pointers, so that no
 * operation recurses and iteration needs only a node.
 *
 * An AVL tree is shallower than a red-black tree or a treap, and rebalancing touches only nodes on
 * the search path, which are already cached. A B+tree would cause fewer cache misses, but it moves
 * entries, and the interface guarantees stable nodes.
 *
 * Invariants:
 *
 * - balance is the height of child[1] minus that of child[0], and is -1, 0 or 1.
 * - If the tree has a summarize function, stamp and counted are exact for the node's subtree
 *   (Cormen et al., Introduction to Algorithms, "Augmenting Data Structures"), and else 0.
 */
#include "collections/tree.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	SMALLER = 0,
	LARGER = 1
};

void tree_init(struct tree *t)
{
	*t = (struct tree)TREE_INIT;
}

/* Return the last node on `side`. Prefetch the opposite children, which iteration visits next. */
static struct tree_node *outermost(struct tree_node *node, int side)
{
	while (node->child[side] != NULL) {
		__builtin_prefetch(node->child[!side]);
		node = node->child[side];
	}
	return node;
}

/* Return the side of `up` on which node hangs. */
static int side_of(const struct tree_node *up, const struct tree_node *node)
{
	return up->child[LARGER] == node;
}

/* Free the nodes in post-order, without recursion. */
void tree_release(struct tree *t)
{
	struct tree_node *node = t->root;

	while (node != NULL) {
		struct tree_node *up = node->up;

		if (node->child[SMALLER] != NULL) {
			node = node->child[SMALLER];
		} else if (node->child[LARGER] != NULL) {
			node = node->child[LARGER];
		} else {
			if (up != NULL)
				up->child[side_of(up, node)] = NULL;
			mem_free(node);
			node = up;
		}
	}
	t->root = NULL;
	t->count = 0;
}

static int compare(struct span key, const struct tree_node *node)
{
	size_t common = key.len < node->key_size ? key.len : node->key_size;
	int order = common == 0 ? 0 : memcmp(key.data, node->key, common);

	if (order != 0)
		return order;
	return key.len < node->key_size ? -1 : key.len > node->key_size;
}

static uint32_t counted_in(const struct tree_node *subtree)
{
	return subtree == NULL ? 0 : subtree->counted;
}

static uint64_t stamp_in(const struct tree_node *subtree)
{
	return subtree == NULL ? 0 : subtree->stamp;
}

/* Return the number of counted nodes in node's subtree, given node's own summary. */
static uint32_t total_counted(const struct tree_node *node, struct tree_summary own)
{
	return counted_in(node->child[SMALLER]) + own.is_counted + counted_in(node->child[LARGER]);
}

/* Return the highest stamp in node's subtree, given node's own summary. */
static uint64_t highest_stamp(const struct tree_node *node, struct tree_summary own)
{
	uint64_t smaller = stamp_in(node->child[SMALLER]), larger = stamp_in(node->child[LARGER]);
	uint64_t below = smaller > larger ? smaller : larger;

	return own.stamp > below ? own.stamp : below;
}

/* Recompute the summary of a subtree from those of its parts. Return true if it changed. */
static bool recompute(const struct tree *t, struct tree_node *node)
{
	uint64_t stamp = node->stamp;
	uint32_t counted = node->counted;
	struct tree_summary own;

	if (t->summarize == NULL)
		return false;
	own = t->summarize(node);
	node->stamp = highest_stamp(node, own);
	node->counted = total_counted(node, own);
	return node->stamp != stamp || node->counted != counted;
}

/* Recompute the summaries from node, which may be NULL, upward for as long as they change. */
static void recompute_path(const struct tree *t, struct tree_node *node)
{
	while (node != NULL && recompute(t, node))
		node = node->up;
}

/* Give heir the summary of the subtree whose root it becomes. */
static void inherit_summary(struct tree_node *heir, const struct tree_node *node)
{
	heir->stamp = node->stamp;
	heir->counted = node->counted;
}

/* Put `new`, which may be NULL, in the position of `old` under its parent. */
static void replace(struct tree *t, const struct tree_node *old, struct tree_node *new)
{
	struct tree_node *up = old->up;

	if (up == NULL)
		t->root = new;
	else
		up->child[side_of(up, old)] = new;
	if (new != NULL)
		new->up = up;
}

/*
 * Rotate node down toward `side`, so that its opposite child takes its place. The new balance
 * factors are computed from the old ones, for any values.
 */
static void rotate(struct tree *t, struct tree_node *node, int side)
{
	struct tree_node *riser = node->child[!side]; /* !side is the opposite side */
	/* Mirror the balance factors if necessary, so that positive means toward the riser. */
	int sign = side == SMALLER ? 1 : -1;
	int node_balance = sign * node->balance, riser_balance = sign * riser->balance;

	replace(t, node, riser);
	/* The riser's inner subtree passes to node. */
	node->child[!side] = riser->child[side];
	if (node->child[!side] != NULL)
		node->child[!side]->up = node;
	riser->child[side] = node;
	node->up = riser;
	/*
	 * Both factors fall by one for the level that has changed sides. That of node falls further
	 * if the riser's outer subtree, which node loses, was taller than the inner one. That of
	 * the riser falls further if node now leans the other way.
	 */
	node_balance = node_balance - 1 - (riser_balance > 0 ? riser_balance : 0);
	riser_balance = riser_balance - 1 + (node_balance < 0 ? node_balance : 0);
	node->balance = (int8_t)(sign * node_balance);
	riser->balance = (int8_t)(sign * riser_balance);
	inherit_summary(riser, node);
	(void)recompute(t, node); /* the ancestors keep their summaries in any case */
}

/* Rebalance a node whose balance factor is 2 or -2, and return the new root of its subtree. */
static struct tree_node *straighten(struct tree *t, struct tree_node *node)
{
	int side = node->balance > 0 ? LARGER : SMALLER;
	struct tree_node *heavy = node->child[side];

	assert(node->balance == 2 || node->balance == -2);
	/* If the taller child leans inward, a double rotation is needed. */
	if ((heavy->balance > 0) != (side == LARGER) && heavy->balance != 0)
		rotate(t, heavy, side);
	rotate(t, node, !side);
	return node->up;
}

/* Rebalance upward from a new leaf, until a subtree has not grown taller. */
static void repair_added(struct tree *t, struct tree_node *node)
{
	for (struct tree_node *up; (up = node->up) != NULL; node = up) {
		up->balance = (int8_t)(up->balance + (up->child[LARGER] == node ? 1 : -1));
		if (up->balance == 0)
			return;
		if (up->balance == 2 || up->balance == -2) {
			(void)straighten(t, up); /* restores the previous height */
			return;
		}
	}
}

struct tree_node *tree_add(struct tree *t, struct span key)
{
	struct tree_node *up = NULL, *node = t->root;
	int order = 0;
	size_t size;

	assert(key.len < UINT32_MAX);
	while (node != NULL) {
		order = compare(key, node);
		if (order == 0)
			return node;
		up = node;
		node = node->child[order > 0]; /* child[1] has the larger keys */
	}
	assert(t->summarize == NULL || t->count < UINT32_MAX);
	/* The key starts in the struct's final padding, but allocate at least the struct. */
	size = offsetof(struct tree_node, key) + key.len;
	node = mem_alloc(size < sizeof(*node) ? sizeof(*node) : size);
	*node = (struct tree_node){ .up = up, .key_size = (uint32_t)key.len };
	if (key.len > 0)
		memcpy(node->key, key.data, key.len);
	if (up == NULL)
		t->root = node;
	else
		up->child[order > 0] = node;
	t->count++;
	repair_added(t, node); /* rebalance */
	return node;
}

/* Rebalance after the subtree on `side` of node has become one level shorter. */
static void repair_removed(struct tree *t, struct tree_node *node, int side)
{
	while (node != NULL) {
		struct tree_node *up = node->up;
		int up_side = up != NULL && up->child[LARGER] == node ? LARGER : SMALLER;

		node->balance = (int8_t)(node->balance - (side == LARGER ? 1 : -1));
		if (node->balance == 1 || node->balance == -1)
			return; /* the subtree has kept its height */
		if (node->balance != 0 && straighten(t, node)->balance != 0)
			return; /* likewise, after the rotation */
		node = up;
		side = up_side;
	}
}

/* Unlink a node with two children by replacing it with its in-order successor. */
static void replace_by_next(struct tree *t, struct tree_node *node)
{
	struct tree_node *successor = outermost(node->child[LARGER], SMALLER);
	struct tree_node *shortened = successor; /* its subtree on `side` loses a level */
	int side = LARGER;

	/* Unless it is node's own child, detach the successor and give it node's larger subtree. */
	if (successor->up != node) {
		shortened = successor->up;
		side = SMALLER;
		replace(t, successor, successor->child[LARGER]);
		successor->child[LARGER] = node->child[LARGER];
		successor->child[LARGER]->up = successor;
	}
	successor->child[SMALLER] = node->child[SMALLER];
	successor->child[SMALLER]->up = successor;
	successor->balance = node->balance;
	replace(t, node, successor);
	inherit_summary(successor, node);
	recompute_path(t, shortened); /* its subtree has lost the successor */
	recompute_path(t, successor); /* its subtree has lost node */
	repair_removed(t, shortened, side);
}

void tree_remove(struct tree *t, struct tree_node *node)
{
	assert(t->count > 0);
	if (node->child[SMALLER] != NULL && node->child[LARGER] != NULL) {
		replace_by_next(t, node);
	} else {
		struct tree_node *up = node->up;
		int side = up != NULL && up->child[LARGER] == node ? LARGER : SMALLER;

		/* The node's only child, or NULL, takes its place. */
		replace(t, node, node->child[node->child[SMALLER] == NULL ? LARGER : SMALLER]);
		recompute_path(t, up); /* update the summaries */
		repair_removed(t, up, side); /* rebalance */
	}
	t->count--;
	mem_free(node);
}

struct tree_node *tree_find(const struct tree *t, struct span key)
{
	struct tree_node *node = t->root;

	while (node != NULL) {
		int order = compare(key, node);

		if (order == 0)
			break;
		node = node->child[order > 0];
	}
	return node;
}

struct tree_node *tree_first_from(const struct tree *t, struct span key)
{
	struct tree_node *node = t->root, *found = NULL;

	while (node != NULL) {
		int order = compare(key, node);

		if (order == 0)
			return node;
		if (order < 0)
			found = node;
		node = node->child[order > 0];
	}
	return found;
}

struct tree_node *tree_first(const struct tree *t)
{
	return t->root == NULL ? NULL : outermost(t->root, SMALLER);
}

struct tree_node *tree_last(const struct tree *t)
{
	return t->root == NULL ? NULL : outermost(t->root, LARGER);
}

static struct tree_node *neighbour(const struct tree_node *node, int side)
{
	if (node->child[side] != NULL)
		return outermost(node->child[side], !side);
	while (node->up != NULL && node->up->child[side] == node)
		node = node->up;
	return node->up;
}

struct tree_node *tree_next(const struct tree_node *node)
{
	return neighbour(node, LARGER);
}

struct tree_node *tree_prev(const struct tree_node *node)
{
	return neighbour(node, SMALLER);
}

/* Unless a stamp may have fallen, the ancestors are updated without reading their values. */
void tree_resummarize(struct tree *t, struct tree_node *node)
{
	struct tree_summary own = t->summarize(node);
	int64_t added = (int64_t)total_counted(node, own) - node->counted;

	if (own.stamp < node->stamp) {
		recompute_path(t, node);
		return;
	}
	for (; node != NULL; node = node->up) {
		node->counted = (uint32_t)(node->counted + added);
		if (node->stamp < own.stamp)
			node->stamp = own.stamp;
	}
}

size_t tree_count_before(const struct tree *t, const struct tree_node *node)
{
	size_t count;

	if (node == NULL)
		return counted_in(t->root);
	count = counted_in(node->child[SMALLER]);
	for (; node->up != NULL; node = node->up)
		if (node->up->child[LARGER] == node)
			count += node->up->counted - node->counted;
	return count;
}

/* Like neighbour, but skip the subtrees that have no stamp higher than `stamp`. */
static const struct tree_node *newer_neighbour(const struct tree_node *node, int side,
					       uint64_t stamp)
{
	if (stamp_in(node->child[side]) > stamp) {
		node = node->child[side];
		while (stamp_in(node->child[!side]) > stamp)
			node = node->child[!side];
		return node;
	}
	while (node->up != NULL && node->up->child[side] == node)
		node = node->up;
	return node->up;
}

const struct tree_node *tree_seek_newer(const struct tree *t, const struct tree_node *node,
					uint64_t stamp, bool is_backward)
{
	while (node != NULL && (node->stamp <= stamp || t->summarize(node).stamp <= stamp))
		node = newer_neighbour(node, is_backward ? SMALLER : LARGER, stamp);
	return node;
}

static bool is_summarized(const struct tree *t, const struct tree_node *node)
{
	struct tree_summary own = { 0 };

	if (t->summarize != NULL)
		own = t->summarize(node);
	return node->counted == total_counted(node, own) && node->stamp == highest_stamp(node, own);
}

/* Return the height of a subtree as implied by its balance factors. */
static int height(const struct tree_node *node)
{
	int levels = 0;

	for (; node != NULL; levels++)
		node = node->child[node->balance > 0];
	return levels;
}

const char *tree_validate(const struct tree *t)
{
	const struct tree_node *before = NULL;
	size_t count = 0;

	for (const struct tree_node *n = tree_first(t); n != NULL; n = tree_next(n)) {
		if (before != NULL && compare(tree_key(before), n) >= 0)
			return "keys ascend";
		for (int side = SMALLER; side <= LARGER; side++)
			if (n->child[side] != NULL && n->child[side]->up != n)
				return "a child knows its parent";
		if (height(n->child[LARGER]) - height(n->child[SMALLER]) != n->balance)
			return "balance is the difference of the heights";
		if (n->balance < -1 || n->balance > 1)
			return "heights differ by one at most";
		if (!is_summarized(t, n))
			return "a subtree's summary does not match its nodes";
		before = n;
		count++;
	}
	return count == t->count ? NULL : "count counts the nodes";
}
