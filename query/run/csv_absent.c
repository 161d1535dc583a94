/*
 * Keeps a column that the file of LOAD CSV lacks from removing stored values.
 *
 * Such a column is null, since it may be optional. But its name may also be misspelt, so an assignment is refused if it replaces
 * a stored value by a null that it has computed from the column. A statement shows that it expects the absence by testing the
 * column with IS NULL, or by giving coalesce() another argument.
 *
 * One clause can read several files, of which only some lack the column. The row shows which kind it came from. But a value that
 * has passed through a variable may have outlived its row, so it counts as absent once any file has lacked the column.
 */
#include "query/graph/increments.h"
#include "query/run/run.h"

#define VISITS_MAX 512 /* for one value; variables can make its expression arbitrarily deep and wide */

typedef struct column_search {
    const qy_run *run;
    uint32_t visits;
    bool is_tested; /* an absent column is the operand of IS NULL */
} column_search;

qy_value qy_csv_column(const qy_expr *read)
{
    if (read->kind == QY_X_LITERAL)
        return read->value;
    return qy_string(read->name.text, read->name.length);
}

static bool is_absent(const qy_run *run, const qy_expr *read)
{
    QY_EACH (absent, run->absent_columns)
        if (*absent == read)
            return true;
    return false;
}

sluice_status qy_note_absent_column(qy_run *run, qy_expr *read)
{
    const qy_context lasting = {.arena = &run->arena, .err = run->cx.err};
    if (is_absent(run, read))
        return SLUICE_OK;
    return QY_PUSH(&lasting, &run->absent_columns, read);
}

/* ---- the origin of a value ---- */

static const qy_expr *find_in_items(const qy_items *items, uint32_t slot)
{
    QY_EACH (item, *items) {
        const bool is_passed_on = item->expr->kind == QY_X_VARIABLE && item->expr->slot == slot;
        if (item->slot == slot && !is_passed_on)
            return item->expr;
    }
    return NULL;
}

/* The expression that a WITH or RETURN assigns to the slot; or NULL.
 * NOLINTNEXTLINE(misc-no-recursion) */
static const qy_expr *find_definition(const qy_query *query, uint32_t slot)
{
    const qy_expr *found = NULL;
    QY_EACH (branch, query->branches)
        QY_EACH (each, branch->clauses) {
            const qy_clause *clause = *each;
            if (clause->query) {
                found = find_definition(clause->query, slot);
            } else if (clause->kind == QY_C_WITH || clause->kind == QY_C_RETURN) {
                found = find_in_items(&clause->keys, slot);
                if (!found)
                    found = find_in_items(&clause->items, slot);
            }
            if (found)
                return found;
        }
    return NULL;
}

/* Is this row.x or row['x'] for a column that some file lacks, but the current row has? */
static bool reads_present_column(const qy_run *run, const qy_expr *e)
{
    if (e->args.count == 0 || e->args.items[0]->kind != QY_X_VARIABLE)
        return false;
    const qy_expr *read = e->args.count == 2 ? e->args.items[1] : e;
    const bool is_column = e->args.count == 1 || read->kind == QY_X_LITERAL;
    if (!is_column || !is_absent(run, read))
        return false;
    const qy_value row = run->frame[e->args.items[0]->slot];
    return row.kind == QY_MAP && qy_map_find(row, qy_csv_column(read));
}

/* A read of an absent column on which the value depends; or NULL. `e` may be NULL. `is_current`: it belongs to the running clause,
 * so the frame has its variables.
 * NOLINTNEXTLINE(misc-no-recursion) */
static const qy_expr *find_absent(column_search *search, const qy_expr *e, bool is_current)
{
    const qy_expr *first = NULL;
    bool all_are_absent = true;
    if (!e || ++search->visits > VISITS_MAX)
        return NULL;
    if (is_current && reads_present_column(search->run, e))
        return NULL;
    if (is_absent(search->run, e))
        return e;
    if (e->kind == QY_X_VARIABLE)
        return find_absent(search, find_definition(search->run->ast->query, e->slot), false);
    QY_EACH (argument, e->args) {
        const qy_expr *found = find_absent(search, *argument, is_current);
        all_are_absent = all_are_absent && found;
        if (!first)
            first = found;
    }
    if (first && e->kind == QY_X_IS_NULL)
        search->is_tested = true;
    if (qy_expr_calls(e, "coalesce") && !all_are_absent)
        return NULL;
    return first;
}

/* ---- assignments ---- */

static sluice_status check_removal(qy_run *run, qy_ref element, qy_name *property, const qy_expr *source,
                                   bool is_current)
{
    column_search search = {.run = run};
    qy_value stored;
    if (run->absent_columns.count == 0 || qy_is_new(element))
        return SLUICE_OK;
    const qy_expr *read = find_absent(&search, source, is_current);
    if (!read || search.is_tested)
        return SLUICE_OK;
    PF_TRY(qy_graph_property(run->graph, element, property, run->cx.arena, &stored, run->cx.err));
    if (stored.kind == QY_NULL)
        return SLUICE_OK;
    const qy_value column = qy_csv_column(read);
    (void)pf_fail_private(run->cx.err, SLUICE_INPUT_SYNTAX, "a column that the file lacks would remove a stored value",
                          "the file has no column `%.*s`, so the stored value of `%.*s` would be removed",
                          (int)column.length, column.text, (int)property->length, property->text);
    pf_hint(run->cx.err, "correct the name. If the column is optional, write coalesce(row.x, n.x) to keep the value, "
                         "or coalesce(row.x, null) to remove it");
    return SLUICE_INPUT_SYNTAX;
}

sluice_status qy_check_removal(qy_run *run, qy_ref element, qy_name *property, const qy_expr *source)
{
    return check_removal(run, element, property, source, true);
}

sluice_status qy_check_removals(qy_run *run, qy_ref element, qy_value map, const qy_expr *source)
{
    if (run->absent_columns.count == 0)
        return SLUICE_OK;
    const bool is_current = source->kind != QY_X_VARIABLE;
    if (!is_current)
        source = find_definition(run->ast->query, source->slot);
    if (source && source->kind == QY_X_PROJECTION)
        source = source->args.items[1];
    if (!source || source->kind != QY_X_MAP)
        return SLUICE_OK;
    for (size_t i = 0; i < source->args.count; i += 2) {
        const qy_value key = source->args.items[i]->value, *value = qy_map_find(map, key);
        qy_name property = {.text = key.text, .length = key.length};
        if (value && value->kind == QY_NULL)
            PF_TRY(check_removal(run, element, &property, source->args.items[i + 1], is_current));
    }
    return SLUICE_OK;
}
