/* See query/run/row_local.h. */
#include "query/run/row_local.h"
#include "query/graph/graph_impl.h"
#include "query/run/run.h"

static const qy_branch *branch_of(const qy_run *run)
{
    return run->ast->query->branches.items;
}

static const qy_pattern *pattern_of(const qy_run *run)
{
    return branch_of(run)->clauses.items[0]->patterns.items;
}

static bool matches_relationships(const qy_run *run)
{
    return pattern_of(run)->elements.count == 3;
}

static const qy_element *subject_of(const qy_run *run)
{
    return &pattern_of(run)->elements.items[matches_relationships(run)];
}

/* ---- the form of the statement ---- */

static bool is_local(const qy_expr *e)
{
    return !e || !(e->flags & QY_HAS_RANDOM);
}

static bool is_subject(const qy_run *run, const qy_expr *e)
{
    return e && e->kind == QY_X_VARIABLE && e->slot == subject_of(run)->slot;
}

static bool is_local_match(const qy_run *run, const qy_clause *clause)
{
    if (clause->kind != QY_C_MATCH || clause->optional || clause->patterns.count != 1)
        return false;
    const qy_pattern *pattern = pattern_of(run);
    bool local = !pattern->symbol && pattern->selector == QY_EVERY_PATH &&
                 (matches_relationships(run) ? subject_of(run)->direction != ST_BOTH : pattern->elements.count == 1);
    QY_EACH (element, pattern->elements)
        local = local && element->declares && !element->variable_length;
    QY_EACH (condition, clause->conditions)
        local = local && is_local(*condition);
    return local;
}

static bool is_local_update(const qy_run *run, const qy_clause *clause)
{
    bool local = clause->kind == QY_C_UPDATE;
    QY_EACH (update, clause->updates)
        local = local && is_local(update->target) && is_local(update->value) && !update->computed.count &&
                is_subject(run, update->kind == QY_U_SET_PROPERTY ? update->target->args.items[0] : update->target);
    return local;
}

static bool returns_count(const qy_run *run, const qy_clause *clause)
{
    if (clause->kind != QY_C_RETURN || clause->items.count != 1 || clause->aggregates.count != 1 || clause->skip ||
        clause->limit || clause->order.count > 0 || clause->items.items[0].expr->kind != QY_X_VARIABLE)
        return false;
    const qy_expr *call = clause->aggregates.items[0].expr;
    return qy_expr_calls(call, "count") && (call->args.count == 0 || is_subject(run, call->args.items[0]));
}

/* Are all updates assignments to named properties, other than `spared`? That may be NULL. */
static bool only_sets_properties(const qy_run *run, const qy_name *spared)
{
    QY_EACH (clause, branch_of(run)->clauses)
        QY_EACH (update, (*clause)->updates)
            if (update->kind != QY_U_SET_PROPERTY || update->target->kind != QY_X_PROPERTY ||
                (spared && qy_name_equal(&update->target->name, spared)))
                return false;
    return true;
}

/* Does the expression read only labels, and properties that the statement leaves alone? */
static bool ignores_updates(const qy_run *run, const qy_expr *e)
{
    bool ignores = !(e->flags & (QY_HAS_RANDOM | QY_HAS_SUBQUERY)) && e->kind != QY_X_VARIABLE;
    if (e->kind == QY_X_PROPERTY || e->kind == QY_X_HAS_LABELS)
        return e->args.items[0]->kind <= QY_X_VARIABLE &&
               (e->kind == QY_X_HAS_LABELS || only_sets_properties(run, &e->name));
    QY_EACH (argument, e->args)
        ignores = ignores && (!*argument || ignores_updates(run, *argument));
    return ignores;
}

static const qy_clause *match_of(const qy_expr *subquery)
{
    return subquery->query->branches.items->clauses.items[0];
}

/* A subquery that the planner has joined to its MATCH cannot be evaluated alone. */
static bool is_one_hop(const qy_run *run, const qy_expr *e)
{
    const qy_clause *match = match_of(e);
    if (e->variant > QY_S_COUNT || !run->plan->subqueries[e->slot] || e->query->branches.count != 1 ||
        e->query->branches.items->clauses.count != 1 || match->kind != QY_C_MATCH || match->optional ||
        match->patterns.count != 1 || match->patterns.items->elements.count != 3)
        return false;
    const qy_pattern *pattern = match->patterns.items;
    const qy_element *elements = pattern->elements.items;
    bool local = !pattern->symbol && pattern->selector == QY_EVERY_PATH && !elements[1].variable_length &&
                 (elements[0].slot == subject_of(run)->slot || elements[2].slot == subject_of(run)->slot);
    QY_EACH (element, pattern->elements)
        local = local && !element->computed.count && (element->declares || element->slot == subject_of(run)->slot);
    QY_EACH (condition, match->conditions)
        local = local && ignores_updates(run, *condition);
    return local;
}

bool qy_is_row_local(const qy_run *run)
{
    qy_clause *const *clauses = branch_of(run)->clauses.items;
    bool local = !run->ast->profile && run->ast->query->branches.count == 1 && is_local_match(run, clauses[0]);
    for (size_t i = 1; local && i < branch_of(run)->clauses.count; i++)
        local = is_local_update(run, clauses[i]) || returns_count(run, clauses[i]);
    QY_EACH (subquery, run->ast->subqueries)
        local = local && !matches_relationships(run) && only_sets_properties(run, NULL) && is_one_hop(run, *subquery);
    return local;
}

/* ---- its dependencies ---- */

static bool deletes_nodes(const qy_run *run)
{
    QY_EACH (clause, branch_of(run)->clauses)
        QY_EACH (update, (*clause)->updates)
            if (update->kind == QY_U_DELETE || update->kind == QY_U_DETACH_DELETE)
                return !matches_relationships(run);
    return false;
}

static bool holds_subjects(const qy_run *run, const qy_table *table)
{
    const qy_element *subject = subject_of(run);
    const int ahead = subject->direction == ST_IN ? -1 : 1;
    if (table->type->edge != matches_relationships(run) || !qy_table_may_match(table, &subject->names))
        return false;
    return !table->type->edge || (qy_table_may_match(table->ends[0].nodes, &subject[-ahead].names) &&
                                  qy_table_may_match(table->ends[1].nodes, &subject[ahead].names));
}

/* Does a subquery test more than the existence of relationships? */
static bool reads_neighbours(const qy_run *run)
{
    QY_EACH (subquery, run->ast->subqueries) {
        const qy_element *elements = match_of(*subquery)->patterns.items->elements.items;
        if (match_of(*subquery)->conditions.count + elements[0].names.count + elements[2].names.count > 0)
            return true;
    }
    return false;
}

/* Can these edges of a subject at this end decide its effect? */
static bool follows_edges(const qy_run *run, const qy_table *edges, uint32_t end)
{
    bool follows = deletes_nodes(run);
    QY_EACH (subquery, run->ast->subqueries)
        follows |= qy_table_may_match(edges, &match_of(*subquery)->patterns.items->elements.items[1].names);
    return follows && holds_subjects(run, edges->ends[end].nodes);
}

sluice_status qy_row_local_read(qy_run *run, uint32_t type, bool *ret_read, sluice_error *err)
{
    qy_table *table = qy_stored_table(run->graph, type);
    *ret_read = holds_subjects(run, table);
    for (uint32_t end = 0; end < 2; end++) {
        *ret_read |= table->type->edge && follows_edges(run, table, end);
        for (const qy_table *edges = table->type->edge ? NULL : qy_edges_at(run->graph, table, end); edges;
             edges = edges->ends[end].next)
            *ret_read |= holds_subjects(run, edges) || (reads_neighbours(run) && follows_edges(run, edges, !end));
    }
    if (*ret_read && table->rows > 0)
        PF_TRY(qy_table_open(run->graph, table, err));
    return *ret_read ? qy_note_scan(run->graph, table, err) : SLUICE_OK;
}

sluice_status qy_row_local_dependents(qy_run *run, qy_ref row, qy_refs *rows, sluice_error *err)
{
    const bool is_edge = qy_table_of(run->graph, row)->type->edge;
    qy_step step = {.types = matches_relationships(run) ? subject_of(run)->names : (qy_names){0}, .direction = ST_BOTH};
    qy_hops *hops = &run->states->hops;
    qy_ref ends[2];
    const bool has_dependents =
        is_edge ? run->ast->subqueries.count > 0 : matches_relationships(run) || reads_neighbours(run);
    if (!deletes_nodes(run) && !has_dependents)
        return SLUICE_OK;
    if (is_edge) {
        PF_TRY(qy_graph_endpoints(run->graph, row, &ends[0], &ends[1], err));
        return PF_ARRAY_EXTEND(rows, ends, 2, err);
    }
    hops->count = 0;
    PF_TRY(qy_graph_expand(run->graph, row, &step, NULL, hops, err));
    QY_EACH (hop, *hops)
        PF_TRY(PF_ARRAY_PUSH(rows, err, hop->relationship));
    return SLUICE_OK;
}

/* ---- one row ---- */

static sluice_status bind_row(qy_run *run, qy_ref row, bool *ret_matches)
{
    const qy_pattern *pattern = pattern_of(run);
    const size_t from = subject_of(run)->direction == ST_IN ? 2 : 0;
    qy_ref rows[3] = {row, row, row};
    *ret_matches = holds_subjects(run, qy_table_of(run->graph, row));
    if (*ret_matches && matches_relationships(run))
        PF_TRY(qy_graph_endpoints(run->graph, row, &rows[from], &rows[2 - from], run->cx.err));
    for (size_t i = 0; *ret_matches && i < (matches_relationships(run) ? 3u : 1u); i++) {
        const qy_element *element = &pattern->elements.items[i];
        run->frame[element->slot] = i == 1 ? qy_relationship(row) : qy_node(rows[i]);
        PF_TRY(qy_graph_has_labels(run->graph, rows[i], &element->names, ret_matches, run->cx.err));
    }
    return SLUICE_OK;
}

sluice_status qy_row_local_apply(qy_run *run, qy_ref row, uint64_t *matches, sluice_error *err)
{
    bool keep = false;
    run->cx.err = err;
    run->cx.arena = &run->states->row;
    pf_arena_reset(run->cx.arena);
    PF_TRY(qy_tick(run, 1));
    PF_TRY(bind_row(run, row, &keep));
    if (!keep)
        return SLUICE_OK;
    QY_EACH (condition, branch_of(run)->clauses.items[0]->conditions) {
        qy_value value;
        PF_TRY(qy_eval_condition(run, *condition, &value));
        keep = keep && qy_is_true(value);
    }
    *matches += keep;
    QY_EACH (clause, branch_of(run)->clauses)
        if (keep && (*clause)->kind == QY_C_UPDATE)
            PF_TRY(qy_op_update.row(run, &(qy_op){.type = &qy_op_update, .clause = *clause}, run->states, &keep));
    return SLUICE_OK;
}
