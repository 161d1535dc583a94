/*
 * apoc.convert.toTree and apoc.paths.toJsonTree, which merge paths into nested maps.
 *
 * A *branch* is one appearance of a node, as a root or below a relationship. A node may have several; further
 * relationships attach to its *current* one. A branch is always newer than its parent, so branches form no cycle.
 *
 *               a relationship leads   the current branch   roots
 *   toTree      along its path         the latest           that branch of each path's first node
 *   toJsonTree  in its own direction   the first            the nodes whose first branch has no parent
 */
#include "query/apoc/apoc.h"

/* A level nests a map and a list, and describe_branch needs a few more around them. */
#define TREE_DEPTH_MAX (QY_DEPTH_MAX / 2 - 5)

enum { ALONG_PATHS, BY_DIRECTION };

typedef struct branch {
    qy_value node, relationship; /* null at a root */
    PF_ARRAY(struct branch *) children;
} branch;

typedef struct forest {
    qy_context *cx;
    qy_value options;
    bool follows_paths;
    qy_set nodes;
    PF_ARRAY(uint32_t) current; /* for each of those nodes, a position in `branches` */
    PF_ARRAY(branch *) branches;
    qy_set links; /* a parent's position and a relationship */
} forest;

/* clang-format off */
/* The names in a filter are kept, or with a minus are left out. */
#define KEPT_PAIRS(element, filter, prefix) \
    "[k IN keys(" element ") WHERE CASE WHEN " filter "[0] STARTS WITH '-' THEN NOT '-' + k IN " filter \
    " ELSE coalesce(k IN " filter ", true) END | [" prefix " + k, " element "[k]]]"

/* $x has the options, a node, its relationship, and its children. Those and the result are pairs of a key and a map. */
static const char describe_branch[] =
    "WITH $x[0] AS options, $x[1] AS n, $x[2] AS r "
    "WITH *, apoc.coll.sort(labels(n)) AS names, CASE WHEN options.lower THEN toLower(type(r)) ELSE type(r) END AS key "
    "WITH *, [l IN names WHERE options.nodes[l] IS NOT NULL | options.nodes[l]][0] AS filter "
    "RETURN [key, apoc.map.fromPairs([['_id', id(n)], ['_elementId', elementId(n)], "
    "['_type', apoc.text.join(names, ':')]] + " KEPT_PAIRS("n", "filter", "''")
    " + coalesce([[key + '._id', id(r)], [key + '._elementId', elementId(r)]] + "
    KEPT_PAIRS("r", "options.rels[key]", "key + '.'") ", []) "
    "+ COLLECT { UNWIND $x[3] AS child WITH child[0] AS type, collect(child[1]) AS maps RETURN [type, maps] })]";

/* Returns the options, the paths in the order in which they are merged, and their distinct first nodes. */
static const char order_paths[] =
    "WITH [p IN coalesce($paths, []) WHERE length(p) >= 0] AS paths "
    "RETURN {lower: coalesce($lowerCaseRels, true), nodes: $config.nodes, rels: $config.rels}, "
    "CASE WHEN NOT toBoolean($config.sortPaths) THEN paths ELSE "
    "[m IN apoc.coll.sortMaps([p IN paths | {path: p, size: length(p)}], 'size') | m.path] END, "
    "apoc.coll.toSet([p IN paths | nodes(p)[0]])";
/* clang-format on */

static sluice_status add_branch(forest *f, qy_value node, qy_value relationship, branch **ret)
{
    const uint32_t position = (uint32_t)f->branches.count;
    uint32_t index;
    PF_TRY(QY_NEW(f->cx, *ret));
    **ret = (branch){.node = node, .relationship = relationship};
    PF_TRY(QY_PUSH(f->cx, &f->branches, *ret));
    PF_TRY(qy_set_add(&f->nodes, &node, &index, f->cx->err));
    if (index >= f->current.count)
        return QY_PUSH(f->cx, &f->current, position);
    if (f->follows_paths)
        f->current.items[index] = position;
    return SLUICE_OK;
}

/* The position of the node's current branch. A node without one gets a root. */
static sluice_status find_branch(forest *f, qy_value node, uint32_t *ret)
{
    const uint32_t index = qy_set_find(&f->nodes, &node);
    *ret = index < f->current.count ? f->current.items[index] : (uint32_t)f->branches.count;
    return index < f->current.count ? SLUICE_OK : add_branch(f, node, qy_null(), &(branch *){0});
}

/* `step` points at a relationship within a path. */
static sluice_status add_step(forest *f, const qy_value *step)
{
    qy_ref from = qy_ref_of(step[-1]), to = qy_ref_of(step[1]);
    const uint32_t known = f->links.count;
    uint32_t parent, link;
    branch *child;
    if (!f->follows_paths)
        PF_TRY(qy_graph_endpoints(f->cx->graph, qy_ref_of(*step), &from, &to, f->cx->err));
    PF_TRY(find_branch(f, qy_node(from), &parent));
    PF_TRY(qy_set_add(&f->links, (qy_value[]){qy_integer(parent), *step}, &link, f->cx->err));
    if (link < known)
        return SLUICE_OK;
    PF_TRY(add_branch(f, qy_node(to), *step, &child));
    return QY_PUSH(f->cx, &f->branches.items[parent]->children, child);
}

static sluice_status add_path(forest *f, qy_value path)
{
    if (path.kind != QY_PATH)
        return APOC_FAIL(f->cx, "a tree is made of paths, not of %s", qy_kind_name(path.kind));
    PF_TRY(qy_visit(f->cx->graph, path, f->cx->err));
    for (size_t i = 1; i < path.length; i += 2)
        PF_TRY(add_step(f, &path.items[i]));
    return path.length == 1 ? find_branch(f, path.items[0], &(uint32_t){0}) : SLUICE_OK;
}

static sluice_status describe(const forest *f, const branch *b, unsigned depth, qy_value *ret)
{
    qy_value inputs[4] = {f->options, b->node, b->relationship}, *children, x;
    if (depth > TREE_DEPTH_MAX)
        return APOC_FAIL(f->cx, "a tree may have at most %d levels; return the paths instead", TREE_DEPTH_MAX);
    PF_TRY(PF_ARENA_NEW(f->cx->arena, children, b->children.count, f->cx->err));
    for (size_t i = 0; i < b->children.count; i++)
        PF_TRY(describe(f, b->children.items[i], depth + 1, &children[i]));
    PF_TRY(qy_list(f->cx, children, b->children.count, &inputs[3]));
    PF_TRY(qy_list(f->cx, inputs, 4, &x));
    return qy_apoc_evaluate(f->cx, describe_branch, x, ret);
}

static sluice_status add_row(const forest *f, const branch *root, qy_values *rows)
{
    qy_value pair, row;
    PF_TRY(describe(f, root, 1, &pair));
    PF_TRY(qy_list(f->cx, &pair.items[1], 1, &row));
    return QY_PUSH(f->cx, rows, row);
}

static sluice_status make_trees(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                qy_value *rows, sluice_error *err)
{
    qy_values trees = {0};
    PF_TRY(qy_call_body(self, graph, arguments, arena, rows, err));
    const qy_value *ordered = rows->items[0].items, paths = ordered[1], starts = ordered[2];
    forest f = {qy_caller_context(graph), ordered[0], .follows_paths = self == &qy_apoc_trees[ALONG_PATHS],
                .nodes = {.arena = arena, .width = 1}, .links = {.arena = arena, .width = 2}};
    if (paths.length == 0)
        return qy_run_nested(f.cx, qy_cstring("RETURN {}"), qy_null(), rows);
    for (size_t i = 0; i < paths.length; i++)
        PF_TRY(add_path(&f, paths.items[i]));
    for (size_t i = 0; f.follows_paths && i < starts.length; i++) {
        uint32_t root;
        PF_TRY(find_branch(&f, starts.items[i], &root));
        PF_TRY(add_row(&f, f.branches.items[root], &trees));
    }
    QY_EACH (each, f.branches)
        if (!f.follows_paths && (*each)->relationship.kind == QY_NULL)
            PF_TRY(add_row(&f, *each, &trees));
    return qy_list(f.cx, trees.items, trees.count, rows);
}

/* clang-format off */
#define TREES(name, text) \
    {name, QY_INPUTS({"paths", "LIST"}, {"lowerCaseRels", "BOOLEAN"}, {"config", "MAP"}), QY_OUTPUTS({"value", "MAP"}), \
     .optional_count = 2, .call = make_trees, .description = text, .body = order_paths, \
     .example = "MATCH p = ()-->() CALL " name "([p]) YIELD value RETURN value.name, value.rated[0].title"}

const qy_procedure qy_apoc_trees[] = {
    [ALONG_PATHS] = TREES("apoc.convert.toTree", "Merges paths into one nested map for each first node."),
    [BY_DIRECTION] = TREES("apoc.paths.toJsonTree", "Merges paths into nested maps that follow the relationships."),
    {0},
};
/* clang-format on */
