/*
 * The procedures algo.*: their options, and their rows. query/graph/subgraph.h reads the graph, and query/algo computes.
 *
 * A call computes its entire result, so later writes do not change its rows.
 */
#include "query/run/procedure_algo.h"

#include "query/graph/graph_impl.h"
#include "query/graph/subgraph.h"
#include "query/run/algorithm_filter.h"
#include "query/run/procedure_cursor.h"
#include "query/value/integral.h"
#include "store/schema/nearest.h"
#include <float.h>
#include <math.h>
#include <strings.h>

typedef enum algorithm { PAGE_RANK, BETWEENNESS, COMPONENTS, STRONG_COMPONENTS, COMMUNITIES, CHEAPEST_PATH } algorithm;

/* ---- options ---- */

typedef enum option {
    LABELS,
    TYPES,
    NODE_FILTER,
    RELATIONSHIP_FILTER,
    DIRECTION,
    WEIGHT,
    DAMPING,
    ITERATIONS,
    TOLERANCE,
    SOURCES,
    SAMPLES,
    NORMALIZED,
    RESOLUTION,
    SEED,
    SNAPSHOT,
    OPTIONS
} option;

#define NAMES (QY_IS(QY_STRING) | QY_IS(QY_LIST))

static const struct {
    const char *name;
    const char *foreign[2]; /* its names in other libraries, for hints */
    qy_kinds kinds;
    const char *expected;
    unsigned only;               /* a bit for each algorithm that has it; 0: all */
    double initial, least, most; /* of a number */
} options[OPTIONS] = {
    [LABELS] = {"labels", {"nodeLabels", "nodeProjection"}, NAMES, .expected = "a name or a list of 1 to 128 names"},
    [TYPES] = {"types",
               {"relationshipTypes", "relationshipProjection"},
               NAMES,
               .expected = "a name or a list of 1 to 128 names"},
    [NODE_FILTER] = {"nodeFilter",
                     {"nodeQuery", "where"},
                     QY_IS(QY_STRING),
                     .expected = "a condition on n, as a string"},
    [RELATIONSHIP_FILTER] = {"relationshipFilter",
                             {"relationshipQuery", "edgeFilter"},
                             QY_IS(QY_STRING),
                             .expected = "a condition on r, as a string"},
    [DIRECTION] = {"direction", {"orientation", "directed"}, QY_IS(QY_STRING), .expected = "'out', 'in' or 'both'"},
    [WEIGHT] = {"weight",
                {"relationshipWeightProperty", "weightProperty"},
                QY_IS(QY_STRING),
                .expected = "the name of a property"},
    [DAMPING] = {"dampingFactor",
                 {"alpha", "damping"},
                 QY_NUMBERS,
                 "at least 0 and less than 1",
                 1 << PAGE_RANK,
                 0.85,
                 0,
                 1 - DBL_EPSILON / 2},
    [ITERATIONS] = {"maxIterations",
                    {"max_iter", "iterations"},
                    QY_IS(QY_INTEGER),
                    "a positive integer",
                    1 << PAGE_RANK | 1 << COMMUNITIES,
                    1000,
                    1,
                    DBL_MAX},
    [TOLERANCE] = {"tolerance", {"tol"}, QY_NUMBERS, "a finite number of 0 or more", 1 << PAGE_RANK, 1e-6, 0, DBL_MAX},
    [SOURCES] = {"sourceNodes",
                 {"personalization", "sources"},
                 QY_IS(QY_NODE) | QY_IS(QY_LIST),
                 "a list of nodes, or of [node, share] with shares of 0 or more and a positive sum",
                 .only = 1 << PAGE_RANK},
    [SAMPLES] =
        {"samplingSize", {"k", "samples"}, QY_IS(QY_INTEGER), "a positive integer", 1 << BETWEENNESS, 0, 1, DBL_MAX},
    [NORMALIZED] = {"normalized", {0}, QY_IS(QY_BOOLEAN), "true or false", .only = 1 << BETWEENNESS},
    [RESOLUTION] =
        {"resolution", {"gamma"}, QY_NUMBERS, "a finite number of 0 or more", 1 << COMMUNITIES, 1, 0, DBL_MAX},
    [SEED] = {"seed",
              {"randomSeed", "samplingSeed"},
              QY_IS(QY_INTEGER),
              "an integer",
              1 << BETWEENNESS | 1 << COMMUNITIES,
              0,
              -DBL_MAX,
              DBL_MAX},
    [SNAPSHOT] = {"snapshot", {0}, QY_IS(QY_BOOLEAN), "true or false", .only = ~(1u << CHEAPEST_PATH)},
};

typedef struct invocation {
    algorithm algorithm;
    qy_value given[OPTIONS];
    qy_subgraph sub;
} invocation;

static bool has_option(const invocation *call, option i)
{
    return !options[i].only || options[i].only >> call->algorithm & 1;
}

static double number(const invocation *call, option i)
{
    return call->given[i].kind == QY_NULL ? options[i].initial : qy_real(call->given[i]);
}

static uint64_t integer(const invocation *call, option i)
{
    return call->given[i].kind == QY_NULL ? (uint64_t)options[i].initial : (uint64_t)call->given[i].integer;
}

static sluice_status fail_option(const invocation *call, option i)
{
    return qy_fail(call->sub.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "the option `%s` of %s must be %s",
                   options[i].name, qy_algorithms[call->algorithm].name, options[i].expected);
}

static sluice_status fail_unknown(const invocation *call, qy_value key)
{
    const char *name = pf_arena_copy(call->sub.work, key.text, key.length), *known = name ? "" : NULL, *meant = NULL;
    st_nearest nearest;
    st_nearest_begin(&nearest, name ? name : "");
    for (option i = 0; i < OPTIONS && known; i++) {
        if (!has_option(call, i))
            continue;
        st_nearest_offer(&nearest, options[i].name);
        for (size_t k = 0; k < 2 && options[i].foreign[k]; k++)
            meant = strcmp(name, options[i].foreign[k]) == 0 ? options[i].name : meant;
        known = pf_arena_format(call->sub.work, "%s%s%s", known, i ? ", " : "", options[i].name);
    }
    if (!known)
        return pf_fail_memory(call->sub.err);
    const sluice_status status =
        qy_fail(call->sub.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s has no option `%s`; its options are %s",
                qy_algorithms[call->algorithm].name, name, known);
    if (meant || nearest.best)
        pf_hint(call->sub.err, "did you mean %s?", meant ? meant : nearest.best);
    return status;
}

/* A single value stands for a list of it. */
static const qy_value *items_of(const qy_value *value, size_t *ret_count)
{
    *ret_count = value->kind == QY_LIST ? value->length : value->kind != QY_NULL;
    return value->kind == QY_LIST ? value->items : value;
}

static sluice_status read_names(const invocation *call, option which, qy_names *names)
{
    const qy_caller *caller = &call->sub.graph->caller;
    const qy_value *items = items_of(&call->given[which], &names->count);
    if (call->given[which].kind == QY_LIST && (names->count == 0 || names->count > QY_MAX_NAMES))
        return fail_option(call, which);
    PF_TRY(PF_ARENA_NEW(call->sub.work, names->items, names->count, call->sub.err));
    for (size_t i = 0; i < names->count; i++) {
        if (items[i].kind != QY_STRING)
            return fail_option(call, which);
        names->items[i] = (qy_name){.text = items[i].text, .length = items[i].length};
        if (*caller->warning ||
            qy_graph_knows(call->sub.graph, which == LABELS ? QY_NAME_LABEL : QY_NAME_TYPE, &names->items[i]))
            continue;
        *caller->warning =
            pf_arena_format(caller->arena, "the graph has no %s `%.*s`",
                            which == LABELS ? "label" : "relationship type", (int)items[i].length, items[i].text);
        if (!*caller->warning)
            return pf_fail_memory(call->sub.err);
    }
    return SLUICE_OK;
}

static sluice_status read_direction(invocation *call)
{
    static const char *const names[] = {[ST_OUT] = "out", [ST_IN] = "in", [ST_BOTH] = "both"};
    const qy_value given = call->given[DIRECTION].kind == QY_NULL ? qy_cstring("out") : call->given[DIRECTION];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (given.length == strlen(names[i]) && strncasecmp(given.text, names[i], given.length) == 0) {
            call->sub.direction = (st_direction)i;
            return SLUICE_OK;
        }
    return fail_option(call, DIRECTION);
}

/* A null option has its default. */
static sluice_status read_options(const qy_procedure *self, qy_graph *graph, qy_value map, invocation *call,
                                  sluice_error *err)
{
    *call = (invocation){(algorithm)(self - qy_algorithms), .sub = {graph, .work = graph->caller.work, .err = err}};
    for (size_t k = 0; map.kind == QY_MAP && k < map.length; k++) {
        option i = 0;
        while (i < OPTIONS &&
               (!has_option(call, i) || qy_compare_text(map.entries[k].key, qy_cstring(options[i].name))))
            i++;
        if (i == OPTIONS)
            return fail_unknown(call, map.entries[k].key);
        const qy_value given = map.entries[k].value;
        const qy_value value = call->given[i] = options[i].kinds == QY_IS(QY_INTEGER) ? qy_narrow_float(given) : given;
        if (!qy_has_kind(value, options[i].kinds | QY_IS(QY_NULL)) ||
            (qy_has_kind(value, QY_NUMBERS) &&
             !(qy_real(value) >= options[i].least && qy_real(value) <= options[i].most)))
            return fail_option(call, i);
    }
    if (call->given[WEIGHT].kind != QY_NULL && call->algorithm != COMPONENTS && call->algorithm != STRONG_COMPONENTS)
        call->sub.weight = (qy_name){.text = call->given[WEIGHT].text, .length = call->given[WEIGHT].length};
    call->sub.positive = call->algorithm == BETWEENNESS;
    PF_TRY(read_names(call, LABELS, &call->sub.labels));
    PF_TRY(read_names(call, TYPES, &call->sub.types));
    PF_TRY(qy_compile_algorithm_filter(&call->sub, options[NODE_FILTER].name, QY_NODE, call->given[NODE_FILTER],
                                       &call->sub.node_filter));
    PF_TRY(qy_compile_algorithm_filter(&call->sub, options[RELATIONSHIP_FILTER].name, QY_RELATIONSHIP,
                                       call->given[RELATIONSHIP_FILTER], &call->sub.relationship_filter));
    return read_direction(call);
}

/* ---- a number for each node ---- */

static sluice_status read_sources(const invocation *call, const qy_numbering *nodes, const double **ret_shares)
{
    size_t count;
    const qy_value *items = items_of(&call->given[SOURCES], &count);
    double *shares, sum = 0;
    PF_TRY(PF_ARENA_NEW(call->sub.work, shares, nodes->count, call->sub.err));
    for (size_t i = 0; i < count; i++) {
        const bool pair = items[i].kind == QY_LIST && items[i].length == 2;
        const qy_value node = pair ? items[i].items[0] : items[i], share = pair ? items[i].items[1] : qy_integer(1);
        if (node.kind != QY_NODE || !qy_has_kind(share, QY_NUMBERS) || qy_real(share) < 0)
            return fail_option(call, SOURCES);
        const uint32_t at = qy_node_number(nodes, qy_ref_of(node));
        if (at == QY_ABSENT)
            return qy_fail(call->sub.err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                           "item %zu of `sourceNodes` is deleted, or `labels` or `nodeFilter` excludes it", i);
        shares[at] += qy_real(share);
        sum += qy_real(share);
    }
    *ret_shares = shares;
    return isfinite(sum) && sum > 0 ? SLUICE_OK : fail_option(call, SOURCES);
}

static sluice_status page_rank(invocation *call, const qy_numbering *nodes, double *scores)
{
    qy_page_rank_options how = {number(call, DAMPING), number(call, TOLERANCE), integer(call, ITERATIONS), NULL};
    qy_network net;
    bool converged = true;
    if (call->given[SOURCES].kind != QY_NULL)
        PF_TRY(read_sources(call, nodes, &how.restarts));
    PF_TRY(qy_subgraph_network(&call->sub, nodes, call->sub.direction == ST_BOTH, true, &net));
    PF_TRY(qy_page_rank(&net, &how, scores, &converged));
    if (!converged) /* it matters more than an earlier warning */
        *call->sub.graph->caller.warning = "algo.pageRank has not converged; raise `maxIterations` or `tolerance`";
    return SLUICE_OK;
}

static sluice_status betweenness(invocation *call, const qy_numbering *nodes, double *scores)
{
    qy_network net;
    PF_TRY(qy_subgraph_network(&call->sub, nodes, true, call->sub.direction == ST_BOTH, &net));
    PF_TRY(qy_betweenness(&net, integer(call, SAMPLES), integer(call, SEED), scores));
    const double pairs = (net.nodes - 1.0) * (net.nodes - 2.0) / (net.undirected ? 2 : 1);
    for (uint32_t i = 0; qy_is_true(call->given[NORMALIZED]) && pairs > 0 && i < net.nodes; i++)
        scores[i] /= pairs;
    return SLUICE_OK;
}

static sluice_status partition(invocation *call, const qy_numbering *nodes, uint32_t *groups)
{
    const bool strong = call->algorithm == STRONG_COMPONENTS && call->sub.direction != ST_BOTH;
    qy_network net;
    call->sub.direction = ST_OUT;
    PF_TRY(qy_subgraph_network(&call->sub, nodes, true, call->algorithm == COMMUNITIES, &net));
    if (call->algorithm == COMMUNITIES)
        return qy_communities(&net, number(call, RESOLUTION), integer(call, ITERATIONS), integer(call, SEED), groups);
    return strong ? qy_strong_components(&net, groups) : qy_components(&net, groups);
}

typedef struct node_rows {
    qy_procedure_cursor cursor;
    qy_numbering nodes;
    double *scores; /* or else groups */
    uint32_t *groups;
} node_rows;

static int by_range(const void *number, const void *item)
{
    const qy_node_range *range = item;
    return *(const size_t *)number < range->first ? -1 : *(const size_t *)number >= range->first + range->count;
}

static void fill_rows(const void *state, size_t first, size_t count, qy_value *const *columns)
{
    const node_rows *rows = state;
    const qy_node_range *range =
        count ? bsearch(&first, rows->nodes.ranges.items, rows->nodes.ranges.count, sizeof *range, by_range) : NULL;
    for (size_t i = 0, at = first; i < count; i++, at++) {
        if (at == range->first + range->count)
            range++;
        columns[0][i] = qy_node((qy_ref){range->id + (at - range->first), range->table});
        columns[1][i] = rows->scores ? qy_float(rows->scores[at]) : qy_integer(rows->groups[at]);
    }
}

static sluice_status compute_rows(invocation *call, pf_arena *kept, node_rows *rows)
{
    qy_numbering *nodes = &rows->nodes;
    PF_TRY(qy_subgraph_nodes(&call->sub, kept, nodes));
    rows->cursor = (qy_procedure_cursor){NULL, rows, fill_rows, nodes->count};
    if (call->algorithm != PAGE_RANK && call->algorithm != BETWEENNESS) {
        PF_TRY(PF_ARENA_NEW(kept, rows->groups, nodes->count, call->sub.err));
        return partition(call, nodes, rows->groups);
    }
    PF_TRY(PF_ARENA_NEW(kept, rows->scores, nodes->count, call->sub.err));
    return (call->algorithm == PAGE_RANK ? page_rank : betweenness)(call, nodes, rows->scores);
}

static sluice_status call_each_node(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *ret_rows, sluice_error *err)
{
    invocation call;
    node_rows *rows;
    (void)arena;
    PF_TRY(read_options(self, graph, arguments[0], &call, err));
    PF_TRY(PF_ARENA_NEW(graph->caller.kept, rows, 1, err));
    const bool was_suspended = qy_usage_begin_algorithm(graph, qy_is_true(call.given[SNAPSHOT]));
    const sluice_status status = compute_rows(&call, graph->caller.kept, rows);
    qy_usage_end_algorithm(graph, was_suspended);
    PF_TRY(status);
    for (size_t i = 0; i < rows->nodes.ranges.count; i++)
        qy_use_table(graph, graph->by_index[rows->nodes.ranges.items[i].table], QY_YIELDS);
    *ret_rows = qy_cursor_as_rows(&rows->cursor);
    return SLUICE_OK;
}

bool qy_yields_each_node(const qy_procedure *procedure)
{
    return procedure->call == call_each_node;
}

/* ---- a path ---- */

static sluice_status call_path(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                               qy_value *rows, sluice_error *err)
{
    const qy_ref ends[2] = {qy_ref_of(arguments[0]), qy_ref_of(arguments[1])};
    invocation call;
    qy_value *values; /* the row's, and the row */
    double *costs = NULL;
    PF_TRY(read_options(self, graph, arguments[2], &call, err));
    PF_TRY(PF_ARENA_NEW(arena, values, 3, err));
    if (arguments[0].kind != QY_NULL && arguments[1].kind != QY_NULL)
        PF_TRY(qy_cheapest_path(&call.sub, ends, arena, &values[0], &costs));
    if (costs)
        values[1] = qy_float(costs[values[0].length / 2]);
    PF_TRY(qy_list(graph->caller.cx, values, 2, &values[2]));
    return qy_list(graph->caller.cx, &values[2], costs != NULL, rows);
}

#define EACH_NODE(output, type)                                                                                        \
    QY_INPUTS({"options", "MAP"}), QY_OUTPUTS({"node", "NODE"}, {output, type}), .optional_count = 1,                  \
        .call = call_each_node

const qy_procedure qy_algorithms[] = {
    [PAGE_RANK] = {"algo.pageRank", EACH_NODE("score", "FLOAT"),
                   .description = "Ranks nodes by PageRank, which `sourceNodes` personalizes.",
                   .example = "CALL algo.pageRank() YIELD node, score RETURN node.title ORDER BY score DESC LIMIT 1"},
    [BETWEENNESS] = {"algo.betweenness", EACH_NODE("score", "FLOAT"),
                     .description =
                         "Counts the shortest paths through each node, exactly or from `samplingSize` sources.",
                     .example = "CALL algo.betweenness({direction: 'both'}) YIELD score RETURN max(score)"},
    [COMPONENTS] = {"algo.components", EACH_NODE("component", "INTEGER"),
                    .description = "Groups the nodes that are connected, ignoring directions.",
                    .example =
                        "CALL algo.components({types: 'RATED'}) YIELD component RETURN count(DISTINCT component)"},
    [STRONG_COMPONENTS] =
        {"algo.strongComponents", EACH_NODE("component", "INTEGER"),
         .description = "Groups the nodes that can reach each other.",
         .example = "CALL algo.strongComponents({labels: 'Film'}) YIELD component RETURN count(DISTINCT component)"},
    [COMMUNITIES] = {"algo.communities", EACH_NODE("community", "INTEGER"),
                     .description = "Finds densely connected groups, by the Leiden algorithm.",
                     .example = "CALL algo.communities({seed: 1}) YIELD community RETURN count(DISTINCT community)"},
    [CHEAPEST_PATH] = {"algo.cheapestPath", QY_INPUTS({"start", "NODE"}, {"end", "NODE"}, {"options", "MAP"}),
                       QY_OUTPUTS({"path", "PATH"}, {"cost", "FLOAT"}), .optional_count = 1, .call = call_path,
                       .description = "Finds a path with the least sum of the property that `weight` names.",
                       .example =
                           "MATCH (p:Person), (f:Film) CALL algo.cheapestPath(p, f) YIELD cost RETURN f.title, cost"},
    {0},
};
