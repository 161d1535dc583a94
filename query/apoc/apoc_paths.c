/*
 * The procedures of apoc.path: one traversal, which grows a tree of paths from its start nodes as rows are pulled.
 *
 * Labels and lists of nodes filter independently, and a node must pass both. In each, the first matching row decides:
 *
 *   the node is                    its path is returned                 and extended
 *   DENIED                         no                                   no
 *   TERMINAL                       yes                                  only below minLevel
 *   END                            yes                                  yes
 *   ALLOWED, or nothing is         unless something is TERMINAL or END  yes
 *   otherwise                      no                                   no
 *
 * Filters with commas are a *sequence*, with one filter for each depth, which repeats. A *lead-in* is a first relationship
 * before the part that repeats; the start node then has no filter on its labels.
 */
#include "query/apoc/apoc.h"
#include "query/apoc/path_filter.h"
#include "query/run/procedure_cursor.h"
#include "store/format/utf8.h"

enum { RELATIONSHIP_PATH, NODE_PATH, RELATIONSHIP_GLOBAL, NODE_GLOBAL, NONE };

typedef struct branch {
    qy_value relationship, node;
    const struct branch *parent; /* NULL at a start node */
    int64_t depth;
} branch;

typedef struct traversal {
    qy_context *cx;
    qy_value config;
    int64_t least, most, limit; /* negative: none */
    bool breadth_first, filters_start, returns_nodes;
    unsigned uniqueness;
    bool has_lead_in, has_end_labels;
    PF_ARRAY(qy_type_filter) types;   /* at least one after the lead-in */
    PF_ARRAY(qy_label_filter) labels; /* at least one */
    qy_set nodes[QY_NODE_ROLES], visited;
    PF_ARRAY(const branch *) waiting;
    size_t first; /* of those that still wait */
    qy_hops hops; /* the only member that is not in the arena; freed after each row */
    int64_t returned;
    qy_procedure_cursor cursor;
} traversal;

/* ---- the configuration ---- */

static qy_value entry_of(const traversal *t, const char *name)
{
    const qy_value *value = t->config.kind == QY_MAP ? qy_map_find(t->config, qy_cstring(name)) : NULL;
    return value ? *value : qy_null();
}

static sluice_status read_option(const traversal *t, const char *name, qy_value fallback, qy_value *ret)
{
    const qy_value value = entry_of(t, name);
    *ret = value.kind == QY_NULL ? fallback : value;
    if (ret->kind == QY_FLOAT && fallback.kind == QY_INTEGER && qy_truncate(ret->real, &fallback.integer))
        *ret = fallback; /* JavaScript's numbers */
    if (ret->kind != fallback.kind)
        return APOC_FAIL(t->cx, "the option %s must be %s, not %s", name, qy_kind_name(fallback.kind),
                         qy_kind_name(ret->kind));
    return SLUICE_OK;
}

static sluice_status add_filter(traversal *t, qy_value text, bool of_labels)
{
    qy_type_filter types;
    qy_label_filter labels;
    if (!of_labels) {
        PF_TRY(qy_read_type_filter(t->cx, text, &types));
        return QY_PUSH(t->cx, &t->types, types);
    }
    PF_TRY(qy_read_label_filter(t->cx, text, &labels));
    t->has_end_labels |= labels.roles[QY_NODE_TERMINAL].count || labels.roles[QY_NODE_END].count;
    return QY_PUSH(t->cx, &t->labels, labels);
}

/* Adds one filter for each part between commas, or one that admits everything for an empty text. */
static sluice_status add_sequence(traversal *t, qy_value text, bool of_labels, bool alternates)
{
    const char *at = text.text, *end = at + text.length;
    do {
        const char *comma = memchr(at, ',', (size_t)(end - at));
        PF_TRY(qy_spend(t->cx->graph, 1, t->cx->err));
        PF_TRY(add_filter(t, qy_string(at, (size_t)((comma ? comma : end) - at)), of_labels));
        of_labels ^= alternates;
        at = comma ? comma + 1 : end;
    } while (at < end);
    return SLUICE_OK;
}

static sluice_status read_filters(traversal *t)
{
    qy_value at_start = entry_of(t, "beginSequenceAtStart"), sequence, types, labels;
    PF_TRY(read_option(t, "sequence", qy_cstring(""), &sequence));
    PF_TRY(read_option(t, "relationshipFilter", qy_cstring(""), &types));
    PF_TRY(read_option(t, "labelFilter", qy_cstring(""), &labels));
    /* Without a sequence, that option may have any type. */
    if (sequence.length || memchr(types.text, ',', types.length) || memchr(labels.text, ',', labels.length))
        PF_TRY(read_option(t, "beginSequenceAtStart", qy_boolean(true), &at_start));
    t->has_lead_in = at_start.kind == QY_BOOLEAN && !at_start.boolean;
    if (sequence.length) {
        PF_TRY(add_sequence(t, sequence, !t->has_lead_in, true));
        if (t->labels.count == 0 || t->types.count <= t->has_lead_in)
            return APOC_FAIL(t->cx, "a sequence needs labels and a type that repeat, as in 'Person, KNOWS>'");
        return SLUICE_OK;
    }
    PF_TRY(add_sequence(t, types, false, false));
    if (t->has_lead_in && t->types.count == 1) /* a single filter applies at every depth */
        PF_TRY(add_sequence(t, types, false, false));
    return add_sequence(t, labels, true, false);
}

static sluice_status read_node_lists(traversal *t)
{
    static const char *const names[QY_NODE_ROLES][2] = {
        {"denylistNodes", "blacklistNodes"}, {"terminatorNodes"}, {"endNodes"}, {"allowlistNodes", "whitelistNodes"}};
    for (unsigned role = 0; role < QY_NODE_ROLES; role++) {
        qy_value nodes = qy_null();
        uint32_t index;
        t->nodes[role] = t->visited;
        for (size_t i = 0; i < 2 && names[role][i] && !nodes.length; i++)
            PF_TRY(qy_apoc_elements(t->cx, QY_NODE, entry_of(t, names[role][i]), &nodes));
        for (size_t i = 0; i < nodes.length; i++)
            PF_TRY(qy_set_add(&t->nodes[role], &nodes.items[i], &index, t->cx->err));
    }
    return SLUICE_OK;
}

static sluice_status read_options(traversal *t)
{
    static const char *const kinds[] = {"RELATIONSHIP_PATH", "NODE_PATH", "RELATIONSHIP_GLOBAL", "NODE_GLOBAL", "NONE"};
    qy_value least, most, limit, bfs, start, kind;
    PF_TRY(read_option(t, "minLevel", qy_integer(-1), &least));
    PF_TRY(read_option(t, "maxLevel", qy_integer(-1), &most));
    PF_TRY(read_option(t, "limit", qy_integer(-1), &limit));
    PF_TRY(read_option(t, "bfs", qy_boolean(true), &bfs));
    PF_TRY(read_option(t, "filterStartNode", qy_boolean(false), &start));
    PF_TRY(read_option(t, "uniqueness", qy_cstring(*kinds), &kind));
    t->least = least.integer, t->most = most.integer, t->limit = limit.integer;
    t->breadth_first = bfs.boolean, t->filters_start = start.boolean;
    for (t->uniqueness = 0; t->uniqueness <= NONE; t->uniqueness++)
        if (st_ascii_is(kind.text, kind.length, kinds[t->uniqueness]))
            return SLUICE_OK;
    return APOC_FAIL(t->cx, "the uniqueness %.*s is not supported; use NODE_PATH or NODE_GLOBAL", (int)kind.length,
                     kind.text);
}

/* ---- the traversal ---- */

/* With a global uniqueness, it also marks the element as visited. */
static sluice_status check_unique(traversal *t, const branch *b, bool *unique)
{
    const bool by_node = t->uniqueness == NODE_PATH || t->uniqueness == NODE_GLOBAL;
    const qy_value element = by_node ? b->node : b->relationship;
    uint32_t known = t->visited.count, index;
    *unique = !b->parent || qy_order(b->relationship, b->parent->relationship) != 0; /* no path turns straight back */
    if (!*unique || t->uniqueness == NONE || element.kind == QY_NULL)
        return SLUICE_OK;
    if (t->uniqueness >= RELATIONSHIP_GLOBAL) {
        PF_TRY(qy_set_add(&t->visited, &element, &index, t->cx->err));
        *unique = index == known;
        return SLUICE_OK;
    }
    for (const branch *earlier = b->parent; earlier && *unique; earlier = earlier->parent)
        *unique = qy_order(element, by_node ? earlier->node : earlier->relationship) != 0;
    return qy_spend(t->cx->graph, (uint64_t)b->depth, t->cx->err);
}

/* Applies the table above, and clears what it rules out. */
static sluice_status filter(traversal *t, const branch *b, bool by_label, bool *returns, bool *extends)
{
    const bool exempt = !b->parent && (!t->filters_start || (by_label && t->has_lead_in));
    const qy_label_filter *labels =
        &t->labels.items[b->parent ? (size_t)(b->depth - t->has_lead_in) % t->labels.count : 0];
    bool listed[QY_NODE_ROLES], has[QY_NODE_ROLES] = {0};
    for (unsigned role = 0; role < QY_NODE_ROLES; role++) {
        listed[role] = by_label ? labels->roles[role].count : t->nodes[role].count;
        if (exempt || !listed[role])
            continue;
        has[role] = !by_label && qy_set_find(&t->nodes[role], &b->node) != QY_ABSENT;
        for (size_t i = 0; by_label && !has[role] && i < labels->roles[role].count; i++)
            PF_TRY(qy_graph_has_labels(t->cx->graph, qy_ref_of(b->node), &labels->roles[role].items[i], &has[role],
                                       t->cx->err));
        PF_TRY(qy_spend(t->cx->graph, labels->roles[role].count, t->cx->err));
    }
    const bool ends = has[QY_NODE_TERMINAL] || has[QY_NODE_END],
               passes = !has[QY_NODE_DENIED] && (ends || exempt || has[QY_NODE_ALLOWED] || !listed[QY_NODE_ALLOWED]);
    *returns &= passes && (ends || !(by_label ? t->has_end_labels : listed[QY_NODE_TERMINAL] || listed[QY_NODE_END]));
    *extends &= passes && (!has[QY_NODE_TERMINAL] || b->depth < t->least);
    return SLUICE_OK;
}

/* Without a branch, the row holds null. */
static sluice_status make_row(traversal *t, const branch *b, pf_arena *arena, const qy_value **row)
{
    const size_t count = b && !t->returns_nodes ? 2 * (size_t)b->depth + 1 : 0;
    qy_value *values; /* the row's value, and then the items of its path */
    PF_TRY(PF_ARENA_NEW(arena, values, 1 + count, t->cx->err));
    const branch *each = b;
    for (size_t i = count; count && each; i -= 2, each = each->parent)
        values[i] = each->node, values[i - 1] = each->relationship;
    if (b)
        *values = count ? qy_path(values + 1, count) : b->node;
    *row = values;
    t->returned++;
    return qy_spend(t->cx->graph, count, t->cx->err);
}

/* A breadth-first search visits branches in the order in which it finds them, so it need not keep those that repeat. */
static sluice_status offer(traversal *t, branch b)
{
    bool unique = true;
    branch *kept;
    if (t->breadth_first)
        PF_TRY(check_unique(t, &b, &unique));
    if (!unique)
        return SLUICE_OK;
    PF_TRY(QY_NEW(t->cx, kept));
    *kept = b;
    return QY_PUSH(t->cx, &t->waiting, kept);
}

static sluice_status extend(traversal *t, const branch *b)
{
    const size_t lead = t->has_lead_in,
                 position = b->parent ? lead + ((size_t)b->depth - lead) % (t->types.count - lead) : 0;
    QY_EACH (step, t->types.items[position]) {
        t->hops.count = 0;
        PF_TRY(qy_graph_expand(t->cx->graph, qy_ref_of(b->node), step, NULL, &t->hops, t->cx->err));
        PF_TRY(qy_spend(t->cx->graph, 1 + t->hops.count, t->cx->err));
        *qy_graph_reads(t->cx->graph) += t->hops.count;
        QY_EACH (hop, t->hops)
            PF_TRY(offer(t, (branch){qy_relationship(hop->relationship), qy_node(hop->node), b, b->depth + 1}));
    }
    return SLUICE_OK;
}

static sluice_status traverse(traversal *t, pf_arena *arena, const qy_value **row)
{
    for (*row = NULL; !*row && t->first < t->waiting.count && t->returned != t->limit;) {
        const branch *b = t->waiting.items[t->breadth_first ? t->first++ : --t->waiting.count];
        bool unique = true, returns = b->depth >= t->least, extends = b->depth != t->most;
        if (!t->breadth_first)
            PF_TRY(check_unique(t, b, &unique));
        if (!unique)
            continue;
        PF_TRY(filter(t, b, true, &returns, &extends));
        PF_TRY(filter(t, b, false, &returns, &extends));
        PF_TRY(returns ? make_row(t, b, arena, row) : SLUICE_OK);
        PF_TRY(extends ? extend(t, b) : SLUICE_OK);
    }
    return !t->returned && qy_is_true(entry_of(t, "optional")) ? make_row(t, NULL, arena, row) : SLUICE_OK;
}

static sluice_status next_row(void *state, pf_arena *arena, const qy_value **row)
{
    traversal *t = state;
    const sluice_status status = traverse(t, arena, row);
    PF_ARRAY_FREE(&t->hops);
    return status;
}

/* A body returns the configuration. */
static sluice_status expand(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                            qy_value *rows, sluice_error *err)
{
    traversal *t;
    qy_value starts;
    PF_TRY(PF_ARENA_NEW(arena, t, 1, err));
    *t = (traversal){qy_caller_context(graph), arguments[1], .returns_nodes = qy_field_kinds(self->outputs) == T(NODE),
                     .visited = {.arena = arena, .width = 1}, .cursor = {.next = next_row, .state = t}};
    if (self->body) {
        PF_TRY(qy_call_body(self, graph, arguments, arena, rows, err));
        t->config = rows->items[0].items[0];
    }
    PF_TRY(qy_apoc_elements(t->cx, QY_NODE, arguments[0], &starts));
    PF_TRY(read_options(t));
    PF_TRY(read_filters(t));
    PF_TRY(read_node_lists(t));
    if (t->returns_nodes)
        t->uniqueness = NODE_GLOBAL;
    for (size_t i = 0; i < starts.length; i++)
        PF_TRY(offer(t, (branch){.node = starts.items[t->breadth_first ? i : starts.length - 1 - i]}));
    *rows = qy_cursor_as_rows(&t->cursor);
    return SLUICE_OK;
}

/* clang-format off */
const qy_procedure qy_apoc_paths[] = {
    {"apoc.path.expandConfig", QY_INPUTS({"start", "ANY"}, {"config", "MAP"}), QY_OUTPUTS({"path", "PATH"}),
     .call = expand, .description = "Lists the paths that pass the filters.",
     .example = "MATCH (p:Person) CALL apoc.path.expandConfig(p, {labelFilter: '/Film', limit: 5}) YIELD path "
                "RETURN length(path)"},
    {"apoc.path.expand", QY_INPUTS({"start", "ANY"}, {"relFilter", "STRING"}, {"labelFilter", "STRING"},
     {"minDepth", "INTEGER"}, {"maxDepth", "INTEGER"}), QY_OUTPUTS({"path", "PATH"}), .call = expand,
     .description = "Lists the paths that pass the filters.",
     .example = "MATCH (p:Person) CALL apoc.path.expand(p, 'RATED>', '+Film', 1, 2) YIELD path RETURN length(path)",
     .body = "RETURN {relationshipFilter: $relFilter, labelFilter: $labelFilter, "
             "minLevel: $minDepth, maxLevel: $maxDepth}"},
    {"apoc.path.spanningTree", QY_INPUTS({"start", "ANY"}, {"config", "MAP"}), QY_OUTPUTS({"path", "PATH"}),
     .call = expand, .description = "Lists one path to each reachable node.",
     .example = "MATCH (p:Person) CALL apoc.path.spanningTree(p, {minLevel: 1}) YIELD path RETURN length(path)",
     .body = "RETURN apoc.map.setKey($config, 'uniqueness', 'NODE_GLOBAL')"},
    {"apoc.path.subgraphNodes", QY_INPUTS({"start", "ANY"}, {"config", "MAP"}), QY_OUTPUTS({"node", "NODE"}),
     .call = expand, .description = "Lists the reachable nodes.",
     .example = "MATCH (p:Person) CALL apoc.path.subgraphNodes(p, {minLevel: 1}) YIELD node RETURN node.title"},
    {"apoc.path.subgraphAll", QY_INPUTS({"start", "ANY"}, {"config", "MAP"}), QY_OUTPUTS({"nodes", "LIST"},
     {"relationships", "LIST"}), .call = qy_call_body,
     .description = "Returns the reachable nodes and all relationships between them.",
     .example = "MATCH (p:Person) CALL apoc.path.subgraphAll(p, {maxLevel: 2}) YIELD nodes RETURN size(nodes)",
     .body = "CALL apoc.path.subgraphNodes($start, $config) YIELD node WITH collect(node) AS nodes "
             "RETURN nodes, " RELATIONSHIPS_AMONG("nodes")},
    {0},
};
/* clang-format on */
