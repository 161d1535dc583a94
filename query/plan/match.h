/*
 * The inside of pattern planning.
 *
 *   match_clauses.c  the clauses that are planned as one pattern, and what later clauses need of it
 *   match_study.c    the access paths that its conditions offer, and their selectivities
 *   match_choice.c   the labels and types that its conditions allow
 *   match_sample.c   selectivities from sampled rows
 *   match_degree.c   the degrees that its rows meet, from sampled relationships
 *   match_memos.c    the price of hubs that a run remembers
 *   match_ordering.c scans that can stop early, in the order of an index
 *   match_order.c    the cheapest order of moves
 *   match_reach.c    trails of which only the ends matter
 *   match_route.c    the steps of groups and path selectors
 *   match_windows.c  conditions on neighboring parts of a trail
 *   plan_match.c     moves to operators
 *
 * A *move* binds more of the pattern: it *anchors* a node or a relationship by a seek, a scan or a semi-join, or expands
 * a relationship from a bound node. A condition is tested as soon as its variables are bound. That is safe in any
 * order, because its error is deferred until the match is complete (run.h).
 */
#ifndef QUERY_PLAN_MATCH_H
#define QUERY_PLAN_MATCH_H

#include "query/plan/plan.h"

#define MAX_SEARCHED 32   /* elements, or eight conditions for each; a larger pattern is ordered greedily */
#define MAX_TERMS    64   /* of one element */
#define PRICED_HOPS  4    /* beyond the least length of a trail */
#define COMMON_SHARE 0.02 /* of the rows; a scan finds so many faster than a seek */

typedef struct matcher matcher;

typedef struct slot_set { /* by matcher.bits */
    uint64_t words[QY_MAX_PATTERN / 64];
} slot_set;

typedef struct condition {
    qy_expr *expr;
    bool moved; /* from a later clause or a subquery */
    bool planned;
    bool measured; /* its share comes from a key or a sample */
    slot_set needs;
    double share; /* of the rows, for which it is true */
    double work;  /* of its subqueries, for one row */
} condition;

/* A condition of the form `subject = value` or `subject IN value`, where the subject is n, n.key or elementId(n). */
typedef struct lookup {
    qy_expr *subject, *value;
    bool in_list;
    bool implied; /* by its source, which must still be tested */
    condition *source;
    slot_set needs;
    qy_access_path path;
    double values, rows; /* that it seeks, and that it finds in all */
} lookup;

typedef struct term { /* a part of qy_op.narrowing */
    qy_expr *expr;
    qy_predicate *predicate;
    const condition *source;
    slot_set needs;
} term;

typedef struct semi_join { /* an EXISTS whose pattern can find the node that it tests */
    matcher *inner;
    condition *source;
    double cost, rows;
    bool is_correlated; /* it reads other elements of the pattern, which must be bound first */
} semi_join;

typedef struct element { /* a node, or a relationship of fixed length */
    uint32_t slot;
    bool relationship;
    qy_names names;         /* labels or types */
    qy_exprs choice;        /* without names: those that a condition allows, */
    qy_names chosen;        /* and their values, if the planner knows them */
    const qy_names *likely; /* the names to assume in estimates */
    double count;           /* of elements with those */
    double correlation;     /* the joint share of its sampled conditions, over the product of their shares */
    PF_ARRAY(lookup) lookups;
    PF_ARRAY(term) terms;
    uint64_t priced;     /* a set of terms, */
    qy_access_path path; /* and their access path */
    semi_join join;
    uint32_t bound_by; /* 1 + the id of its operator; 0 for an earlier clause */
    bool expanded;     /* that operator binds a relationship too */
    double bound_rows; /* that it returns; 0 without one */
} element;

typedef struct edge {
    const qy_clause *clause; /* within which relationships are unique */
    const qy_pattern *pattern;
    const qy_element *syntax; /* under a path selector, the pattern is one edge: its span */
    element self, *ends[2];
    double degree[2];         /* rows for each node at that end */
    double *met[2];           /* the same by the edge that leads there, or 0; NULL without samples (match_degree.c) */
    const qy_op *provisional; /* once it is bound: its operator, if its trail must be rechecked (match_reach.c) */
} edge;

struct matcher {
    qy_planner *p;
    pf_arena *arena;
    sluice_error *err;
    qy_clause *const *clauses, *const *rest, *const *end; /* its own; the later ones; the end of the branch */
    qy_clause *const *consumer; /* the clause, or `end`, whose result repeated rows do not change; NULL: none */
    const element *joined;      /* of a semi-join or Prefilter: the outer node, which this pattern binds too */
    bool prefilters;            /* it leaves out the conditions that may read other outer variables */
    bool answers;               /* as in qy_op */
    uint32_t first_slot, end_slot;
    uint16_t *bits, bit_count; /* by slot from the first: 1 + its bit; 0 if the pattern does not bind it */
    uint32_t first_op;         /* operators with a lower id are not its own */
    PF_ARRAY(const qy_pattern *) patterns;
    PF_ARRAY(const qy_pattern *) spans; /* parts of those, each of which is one edge (match_reach.c) */
    PF_ARRAY(element) vertices;
    PF_ARRAY(edge) edges;
    PF_ARRAY(condition) conditions;
    const element *ordered; /* a scan for it can stop early; may be NULL */
    qy_ordering *ordering;
    const qy_clause *aggregation; /* directly after the pattern, if summaries may decide the order; or NULL */
    bool has_met_degrees;
    double input_rows; /* set with has_met_degrees */
};

typedef struct move {
    enum { NO_MOVE, SCAN, SEEK, SEMI_JOIN, EXPAND } kind;
    element *to;
    edge *edge;
    int side; /* of the edge, at which it starts */
    const lookup *lookups[QY_MAX_KEYS];
    size_t lookup_count;
    qy_access_path path;
    double work, found, kept; /* for each input row: its cost, and its rows before and after the conditions */
    double setup;             /* a cost that arises only once */
    double summarized;        /* the share of its rows that a summary spares the later moves */
} move;

static inline uint32_t bit_of(const matcher *m, uint32_t slot)
{
    return slot >= m->first_slot && slot < m->end_slot ? m->bits[slot - m->first_slot] : 0;
}

static inline void add_slot(const matcher *m, slot_set *set, uint32_t slot)
{
    const uint32_t bit = bit_of(m, slot);
    if (bit)
        set->words[(bit - 1) / 64] |= (uint64_t)1 << (bit - 1) % 64;
}

/* The variables of earlier clauses are in every set. */
static inline bool has_slot(const matcher *m, const slot_set *set, uint32_t slot)
{
    const uint32_t bit = bit_of(m, slot);
    return !bit || (set->words[(bit - 1) / 64] >> (bit - 1) % 64 & 1);
}

static inline void add_element(const matcher *m, slot_set *set, const qy_element *x)
{
    for (uint32_t i = 0; i <= (x->body ? x->body->elements.count : 0); i++)
        add_slot(m, set, x->slot + i);
}

static inline bool includes(const slot_set *set, const slot_set *part)
{
    for (size_t i = 0; i < QY_MAX_PATTERN / 64; i++)
        if (part->words[i] & ~set->words[i])
            return false;
    return true;
}

static inline bool is_variable(const qy_expr *e, uint32_t slot)
{
    return e->kind == QY_X_VARIABLE && e->slot == slot;
}

static inline bool is_constant(const move *seek)
{
    for (size_t i = 0; i < seek->lookup_count; i++)
        if (qy_expr_reads(seek->lookups[i]->value, 0, UINT32_MAX))
            return false;
    return true;
}

static inline bool may_share_type(const qy_names *a, const qy_names *b)
{
    QY_EACH (x, *a)
        QY_EACH (y, *b)
            if (qy_name_equal(x, y))
                return true;
    return !a->count || !b->count;
}

static inline bool is_shortest(const edge *e)
{
    return e->pattern->selector != QY_EVERY_PATH;
}

/* Must its relationships differ from the other's? */
static inline bool must_differ(const edge *e, const edge *other)
{
    return !is_shortest(e) && other != e && other->clause == e->clause &&
           may_share_type(&e->self.names, &other->self.names);
}

/* Is its shape beyond a plain breadth-first search? */
static inline bool needs_route(const edge *e)
{
    const qy_element *first = &e->pattern->elements.items[1];
    if (!e->pattern->quota)
        return e->syntax->body;
    return e->pattern->quota > 1 || e->pattern->elements.count > 3 || first->body || !first->variable_length ||
           first->least > 1;
}

static inline st_direction direction_from(const qy_element *syntax, int side)
{
    st_direction direction = syntax->direction;
    return side == 0 || direction == ST_BOTH ? direction : direction == ST_OUT ? ST_IN : ST_OUT;
}

/* ---- match_clauses.c ---- */

/* From m->clauses and m->end, sets the other clauses, the slots, the patterns and the conditions. */
sluice_status qy_match_gather(matcher *m);
bool qy_match_is_random(const qy_clause *clause);
/* Does it treat each row by itself? */
bool qy_match_is_plain_projection(const qy_clause *clause);
/* An operand in that later clause, in terms of the variables that are bound at the end of the pattern; or NULL. */
qy_expr *qy_match_early_operand(const matcher *m, qy_clause *const *clause, qy_expr *e);
/* Might one row make it exceed a limit? Such an error is not deferred, so it must not run before its guards. */
bool qy_match_is_unbounded(const qy_ast *ast, const qy_expr *e);
/* The one node from outside at which the whole pattern starts, if it can be matched without that node too; or NULL. */
const element *qy_match_only_start(const matcher *m);
/* The only MATCH of an EXISTS that may become a semi-join, or NULL. */
qy_clause *const *qy_match_joinable(const qy_ast *ast, const qy_expr *e);
typedef enum path_use { PATH_UNUSED, PATH_LEAST_LENGTH, PATH_USED } path_use;
/* What the later clauses, up to m->consumer, need of the path or list in the slot. */
path_use qy_match_later_use(const matcher *m, uint32_t slot);

/* ---- match_study.c ---- */

sluice_status qy_match_study(matcher *m);
/* The new element x of `x`, `x.key` or `elementId(x)`, or NULL. */
element *qy_match_subject(const matcher *m, const qy_expr *subject);
void qy_match_needs(const matcher *m, slot_set *set, const qy_expr *e);
typedef enum path_test { NOT_ON_PATH, ON_EACH_RELATIONSHIP, ON_EACH_NODE, ON_WHOLE_PATH } path_test;
/* How the condition restricts an edge of variable length. all() and none() can be tested at each step. */
path_test qy_match_path_test(const matcher *m, const slot_set *bound, const edge *e, const condition *c);

/* ---- match_choice.c ---- */

/* After the conditions have been studied. */
sluice_status qy_match_narrow_names(matcher *m, element *x);

/* ---- match_sample.c ---- */

/* Measures the shares of the conditions on this element alone, or notes in the plan that they are guesses. */
sluice_status qy_match_sample(matcher *m, element *x);

/* ---- match_degree.c ---- */

/* Samples the degrees, or notes in the plan that they matter. After the elements have been studied. */
sluice_status qy_match_study_degrees(matcher *m);
/* Of the rows that arrive at a move, those that remain when repeated ones are dropped (repeated_rows.h). */
double qy_match_unrepeated_rows(const matcher *m, const slot_set *bound, const move *step, double rows);
/* The relationships of the edge that a row meets at this end, which is bound. */
double qy_match_degree(const matcher *m, const slot_set *bound, const edge *e, int side);

/* ---- match_memos.c ---- */

/* Sets m->aggregation. */
void qy_match_find_aggregation(matcher *m);
/* Lowers the work of an expansion to a new node, if its rows will return to the same hubs. */
move qy_match_discount_hubs(const matcher *m, const slot_set *bound, move step);

/* ---- match_ordering.c ---- */

/* Sets m->ordered and m->ordering, once the elements have their names. */
sluice_status qy_match_find_ordering(matcher *m);
/* Of the moves from `first` on, which would have this cost and return so many rows if they did not stop early. */
double qy_match_ordered_cost(const matcher *m, const move *first, double cost, double rows);
/* Gives the ordering to the operator of an anchor, if that can use it. */
void qy_match_order_scan(matcher *m, const move *step, qy_op *op);

/* ---- match_reach.c ---- */

/* Sets m->spans, before the elements are made. */
sluice_status qy_match_find_spans(matcher *m);
/* The parts of the clause that are matched after an edge, and can use the same relationships. */
typedef enum later_sharers { NO_SHARERS, SINGLE_SHARERS, VARIABLE_SHARERS } later_sharers;
/* Gives this copy of an edge a quota of one path, if that is enough. With sharers, that path is provisional. */
sluice_status qy_match_select_ends(matcher *m, const slot_set *bound, later_sharers sharers, edge *e);
/* Of a pattern that has got its quota in one of those two ways: does the length of the selected path matter? */
bool qy_match_needs_shortest(const matcher *m, const qy_pattern *part);

/* ---- match_route.c ---- */

/* Could a step of the route of this pattern, which has a quota, test the condition? */
sluice_status qy_match_fits_route(matcher *m, const slot_set *bound, const qy_pattern *pattern, const qy_expr *e,
                                  bool *ret_fits);
/* Gives the last operator its route. */
sluice_status qy_match_route(matcher *m, const slot_set *bound, const edge *e);

/* ---- match_windows.c ---- */

/* Gives the last operator, which lists trails, its windows. */
sluice_status qy_match_add_windows(matcher *m, const slot_set *bound);

/* ---- match_order.c; an interruption shows at the next qy_plan_tick ---- */

slot_set qy_match_after(const matcher *m, slot_set bound, const move *step);
/* Is the pattern small enough for its orders to be compared? */
bool qy_match_is_searchable(const matcher *m);
/* *searched starts as false. Once it is set, the move is chosen greedily. */
move qy_match_next(const matcher *m, const slot_set *bound, bool *searched);
/* Of all moves from `first` on, for p->rows input rows. */
double qy_match_cost(const matcher *m, slot_set bound, move first, bool searched, double *ret_rows);
/* An expansion from another bound node into the same part of the pattern, if actual degrees should decide. */
move qy_match_alternative(const matcher *m, const slot_set *bound, const move *step);

typedef struct start_choice { /* between a bound node and a list of values, at the two ends of a part of the pattern */
    move forward;             /* from that node */
    move backward[2];         /* the seek for the list, and the expansion from its nodes; or only the seek of a MERGE */
    double bias;              /* as in qy_op; each node of the seek counts like a relationship */
} start_choice;
/* If `step` is one of the two starts, and the actual sizes should decide. */
bool qy_match_start_choice(const matcher *m, const slot_set *bound, const move *step, start_choice *ret_choice);

#endif
