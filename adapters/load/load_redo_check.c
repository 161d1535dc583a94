/*
 * The checks of a redo (load_redo.h). The *result* is the new base without the rows that the outcome removes or updates,
 * and with those that it adds. The earlier result met all constraints, and so does the new base. So only these can fail:
 *
 *   | row                                     | in the result                                                       |
 *   | newly added                             | its key and tuples are unique, its endpoints exist and have room    |
 *   | of the base: touched, or now not removed | the same, as far as an added row shares the value                  |
 *   | a node that was touched or is removed   | it exists, or no added edge needs it                                |
 *
 * A row that a rule skipped stays skipped, for the same reason, unless it shares a probed value with a row whose existence
 * or probed values have changed: in either base, or as the outcome added it before or adds it now.
 */
#include "adapters/load/load_redo.h"
#include "store/read/row_cursor.h"

static const wk_catalogue *added_rows(const load_redo *redo)
{
    return &((const load_upsert_state *)redo->job->plan.state)->rows;
}

/* ---- constraints ---- */

/* Adds the rows of the base that have the value and stay as they are. */
static sluice_status count_staying(load_redo_type *of, const wk_run_plan *plan, const wk_value *value, uint64_t *count,
                                   sluice_error *err)
{
    PF_TRY(wk_finder_find(&of->base, plan, value, err));
    for (size_t i = 0; i < of->base.found.count; i++) {
        const uint64_t place = of->base.found.items[i];
        uint64_t id = 0;
        PF_TRY(st_place_row_id(of->base.reader, place, &id, err));
        *count += !st_row_set_contains(of->gone->ids, id) && !(of->removed && st_row_set_contains(*of->removed, place));
    }
    return SLUICE_OK;
}

static sluice_status node_exists(load_redo_type *node, const wk_value *key, bool *ret_exists, sluice_error *err)
{
    PF_TRY(wk_finder_find(&node->base, &node->key, key, err));
    *ret_exists = node->base.found.count > 0 &&
                  !(node->removed && st_row_set_contains(*node->removed, node->base.found.items[0]));
    if (*ret_exists)
        return SLUICE_OK;
    PF_TRY(wk_finder_find(&node->added, &node->key, key, err));
    *ret_exists = node->added.found.count > 0;
    return SLUICE_OK;
}

/* Is one of the added rows that were found last an insert? An updated edge keeps its endpoints. */
static bool found_insert(const load_redo *redo, const load_redo_type *of)
{
    for (size_t i = 0; i < of->added.found.count; i++)
        if (!added_rows(redo)->items[of->added.found.items[i] >> 32].updates)
            return true;
    return false;
}

static sluice_status check_value(load_redo *redo, load_redo_type *of, const wk_run_plan *plan, bool inserted,
                                 sluice_error *err)
{
    load_redo_type *node = load_redo_node(redo, of, plan);
    const uint64_t limit = !node ? 1 : plan->use == ST_RUN_FROM ? of->type->max_out : of->type->max_in;
    bool exists = true;

    if (node && inserted)
        PF_TRY(node_exists(node, &redo->value, &exists, err));
    if (!exists)
        return ad_redo_give_up(err);
    if (limit == ST_NO_LIMIT)
        return SLUICE_OK;
    PF_TRY(wk_finder_find(&of->added, plan, &redo->value, err));
    uint64_t count = of->added.found.count;
    if (node ? !found_insert(redo, of) : count == 0)
        return SLUICE_OK;
    PF_TRY(count_staying(of, plan, &redo->value, &count, err));
    return count > limit ? ad_redo_give_up(err) : SLUICE_OK;
}

static sluice_status check_rows(load_redo *redo, load_redo_type *of, wk_finder *side, const st_row_set *set,
                                sluice_error *err)
{
    const wk_catalogue *added = added_rows(redo);
    st_row_iterator rows = {.set = set};

    for (uint64_t row; wk_side_count(of->added.side) > 0 && st_row_next(&rows, &row);) {
        const uint32_t item = (uint32_t)(row >> 32);
        if (side == &of->added && load_row_sets_has(added->dead, item, (uint32_t)row))
            continue;
        for (const wk_run_plan *plan = of->plans; plan < of->plans + of->plan_count; plan++) {
            PF_TRY(wk_finder_read(side, plan, row, &redo->value, err));
            PF_TRY(check_value(redo, of, plan, side == &of->added && !added->items[item].updates, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status check_nodes(load_redo *redo, load_redo_type *edge, const wk_run_plan *end, wk_finder *side,
                                 const st_row_set *set, sluice_error *err)
{
    load_redo_type *node = load_redo_node(redo, edge, end);
    st_row_iterator rows = {.set = set};

    for (uint64_t place; st_row_next(&rows, &place);) {
        bool exists = false;
        PF_TRY(wk_finder_read(side, &node->key, place, &redo->value, err));
        PF_TRY(node_exists(node, &redo->value, &exists, err));
        if (exists)
            continue;
        PF_TRY(wk_finder_find(&edge->added, end, &redo->value, err));
        if (edge->added.found.count > 0)
            return ad_redo_give_up(err);
    }
    return SLUICE_OK;
}

static bool inserts(const load_redo *redo, const load_redo_type *of)
{
    const wk_catalogue *added = added_rows(redo);

    for (uint32_t i = 0; i < added->count; i++)
        if (added->items[i].table == of->type->table && !added->items[i].updates &&
            added->items[i].add.fragment.rows > load_row_sets_count(added->dead, i))
            return true;
    return false;
}

static sluice_status check_constraints(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    PF_TRY(check_rows(redo, of, &of->added, of->rewritten, err));
    PF_TRY(check_rows(redo, of, &of->base, of->after, err));
    PF_TRY(check_rows(redo, of, &of->base, of->flipped, err));
    for (const wk_run_plan *end = of->plans; end < of->plans + of->plan_count; end++) {
        load_redo_type *node = load_redo_node(redo, of, end);
        if (!node || !inserts(redo, of))
            continue;
        PF_TRY(check_nodes(redo, of, end, &node->old, node->before, err));
        PF_TRY(check_nodes(redo, of, end, &node->base, node->flipped, err));
    }
    return SLUICE_OK;
}

/* ---- skipped rows ---- */

/* Do both bases have a row with this one's key, and with the same probed values? */
static sluice_status is_neutral(load_redo *redo, load_redo_type *of, wk_finder *side, uint64_t row, bool *ret_neutral,
                                sluice_error *err)
{
    PF_TRY(wk_finder_read(side, &of->key, row, &redo->value, err));
    PF_TRY(wk_finder_find(&of->old, &of->key, &redo->value, err));
    PF_TRY(wk_finder_find(&of->base, &of->key, &redo->value, err));
    *ret_neutral = of->old.found.count > 0 && of->base.found.count > 0;
    for (const wk_run_plan *plan = of->plans; *ret_neutral && plan < of->plans + of->plan_count; plan++) {
        const uint64_t before = of->old.found.items[0], after = of->base.found.items[0];
        wk_key a, b;
        PF_TRY(wk_side_key(of->old.side, plan, (uint32_t)(before >> 32), (uint32_t)before, &a, err));
        PF_TRY(wk_side_key(of->base.side, plan, (uint32_t)(after >> 32), (uint32_t)after, &b, err));
        /* Member by member, since the input may fill in a null of a tuple and keep its other members. */
        for (uint32_t i = 0; *ret_neutral && i < a.count; i++)
            *ret_neutral = st_column_is_null(a.columns[i], a.row)
                               ? st_column_is_null(b.columns[i], b.row)
                               : !st_column_is_null(b.columns[i], b.row) &&
                                     st_key_equal(&a.columns[i], a.row, &b.columns[i], b.row, 1);
    }
    return SLUICE_OK;
}

static sluice_status meet_skipped(load_redo *redo, const wk_probe *probe, wk_finder *checked, load_redo_type *of,
                                  wk_finder *side, const st_row_set *set, sluice_error *err)
{
    const load_job *job = redo->job;
    const bool by_key = probe->rule == WK_RULE_ENDS || (probe->must_exist && probe->node);
    st_row_iterator rows = {.set = set};

    for (uint64_t row; st_row_next(&rows, &row);) {
        bool neutral = false;
        PF_TRY(is_neutral(redo, of, side, row, &neutral, err));
        if (neutral)
            continue;
        PF_TRY(wk_finder_read(side, by_key ? &of->key : &probe->plan, row, &redo->value, err));
        PF_TRY(wk_finder_find(checked, &probe->plan, &redo->value, err));
        for (size_t i = 0; i < checked->found.count; i++) {
            const uint32_t item = (uint32_t)(checked->found.items[i] >> 32),
                           position = (uint32_t)checked->found.items[i];
            if (load_row_sets_has(job->catalogue.dead, item, position) &&
                !load_row_sets_has(job->plan.superseded, item, position))
                return ad_redo_give_up(err);
        }
    }
    return SLUICE_OK;
}

static sluice_status check_probe(load_redo *redo, const wk_probe *probe, sluice_error *err)
{
    const load_job *job = redo->job;
    const uint64_t table = (probe->rule == WK_RULE_ENDS ? probe->node : probe->type)->table;
    load_redo_type *of = load_redo_of(redo, st_schema_find_table(job->payload.schema, table));
    wk_catalogue all = *job->plan.checked;
    wk_finder checked;
    sluice_status status;

    all.dead = NULL;
    PF_GOTO(status, done, wk_finder_of_load(&job->runner.spool, &all, probe->type, &checked, err));
    PF_GOTO(status, done, meet_skipped(redo, probe, &checked, of, &of->old, of->before, err));
    PF_GOTO(status, done, meet_skipped(redo, probe, &checked, of, &of->base, of->after, err));
    status = meet_skipped(redo, probe, &checked, of, &of->added, of->rewritten, err);
done:
    wk_finder_close(&checked);
    return status;
}

static bool rule_has_skipped(const load_job *job, uint64_t table)
{
    for (uint32_t i = 0; job->spec->options->skip_bad_rows && i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == table && load_left_out(job, i) > job->catalogue.items[i].bad_count)
            return true;
    return false;
}

sluice_status load_redo_check(load_redo *redo, sluice_error *err)
{
    const load_job *job = redo->job;

    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        if (redo->types[i].type)
            PF_TRY(check_constraints(redo, &redo->types[i], err));
    for (const wk_probe *probe = job->plan.probes; probe < job->plan.probes + job->plan.probe_count; probe++)
        if (probe->rule != WK_RULE_DELETE && !probe->of_names && rule_has_skipped(job, probe->type->table))
            PF_TRY(check_probe(redo, probe, err));
    return SLUICE_OK;
}
