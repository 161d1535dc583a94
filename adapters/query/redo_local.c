/*
 * After a conflict, a row-local statement (query/run/row_local.h) runs again only for the stale rows (adapters/query/redo.h).
 *
 * These are the rows that other commits have touched, and their dependents. The statement runs on them in both bases, and the
 * difference corrects its counts. If the lost plan keeps no edits, all its rows count as stale.
 */
#include "adapters/common/deletes.h"
#include "adapters/query/redo.h"
#include "platform/check.h"
#include "query/run/row_local.h"
#include "store/diff/touched.h"
#include "store/read/row_cursor.h"

#define STALE_COST 4u /* a stale row costs about as much as this many rows of a full pass */

typedef struct side { /* the statement on the stale rows of one base */
    st_snapshot *view;
    ad_run run;
    ad_outcome outcome;
} side;

typedef struct rerun {
    ad_redo *redo;
    side sides[2];   /* the lost plan's base and the new one */
    uint64_t budget; /* of stale rows */
    qy_refs rows, dependents;
} rerun;

/* ---- the stale rows ---- */

static bool is_within_budget(const rerun *state)
{
    uint64_t count = 0;
    for (uint32_t type = 0; type < state->redo->schema->type_count; type++)
        count += st_row_set_count(state->redo->stale[type]);
    return count <= state->budget;
}

static sluice_status get_reader(const rerun *state, const side *at, uint32_t type, st_table_reader **ret_reader,
                                sluice_error *err)
{
    return st_table_reader_get(at->view, state->redo->schema->types[type].table, ret_reader, err);
}

static sluice_status list_type(rerun *state, const side *at, uint32_t type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    PF_TRY(get_reader(state, at, type, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = ad_row_places(reader, 0, state->redo->stale[type], places, err);
    st_row_iterator rows = {.set = places};
    for (uint64_t place; status == SLUICE_OK && st_row_next(&rows, &place);)
        status = PF_ARRAY_PUSH(&state->rows, err, (qy_ref){.id = place, .table = (uint16_t)type});
    st_row_set_free(places);
    return status;
}

/* Sets state->rows to the stale nodes, or edges, that exist in this base. */
static sluice_status list_stale(rerun *state, const side *at, bool edges, sluice_error *err)
{
    state->rows.count = 0;
    for (uint32_t type = 0; type < state->redo->schema->type_count; type++)
        if (state->redo->stale[type] && state->redo->schema->types[type].edge == edges)
            PF_TRY(list_type(state, at, type, err));
    return SLUICE_OK;
}

static sluice_status add_dependents(rerun *state, const side *at, bool of_edges, sluice_error *err)
{
    PF_TRY(list_stale(state, at, of_edges, err));
    state->dependents.count = 0;
    for (size_t i = 0; i < state->rows.count; i++)
        PF_TRY(qy_row_local_dependents(at->run.run, state->rows.items[i], &state->dependents, err));
    for (size_t i = 0; i < state->dependents.count; i++) {
        const qy_ref row = state->dependents.items[i];
        st_table_reader *reader = NULL;
        uint64_t id = 0;
        if (!state->redo->stale[row.table])
            continue;
        PF_TRY(get_reader(state, at, row.table, &reader, err));
        PF_TRY(st_reader_row_id(reader, (uint32_t)(row.id >> 32), (uint32_t)row.id, &id, err));
        PF_TRY(st_row_set_add(state->redo->stale[row.table], id, err));
    }
    return SLUICE_OK;
}

/* It stops early beyond the budget. */
static sluice_status find_stale(rerun *state, sluice_error *err)
{
    ad_redo *redo = state->redo;
    for (uint32_t i = 0; i < redo->schema->type_count; i++) {
        uint64_t rows = 0;
        bool read = false;
        for (unsigned k = 0; k < 2; k++)
            PF_TRY(qy_row_local_read(state->sides[k].run.run, i, &read, err));
        if (!read)
            continue;
        PF_TRY(st_snapshot_count(redo->views[QY_NOW], &redo->schema->types[i], &rows, err));
        state->budget += rows / STALE_COST;
        PF_TRY(ad_redo_find_touched(redo, i, err));
    }
    for (size_t i = 0; !redo->keeps_edits && i < redo->lost->edits.count; i++) {
        const st_edit *edit = &redo->lost->edits.items[i];
        st_row_set *ids = redo->stale[ad_redo_type_of(redo, edit->table)];
        PF_ALWAYS(ids);
        PF_TRY(st_deleted_rows(redo->write->graph, edit, ids, err));
    }
    /* Nodes come first: each edge of a stale node can affect its other endpoint. */
    for (unsigned step = 0; step < 4 && is_within_budget(state); step++)
        PF_TRY(add_dependents(state, &state->sides[step % 2], step >= 2, err));
    return SLUICE_OK;
}

/* ---- running on them ---- */

static sluice_status open_side(const ad_redo *redo, side *at, sluice_error *err)
{
    const ad_writer *writer = redo->writer;
    at->run = (ad_run){.statement = &writer->lone->statement, .outcome = &at->outcome, .is_recast = at->view->recast};
    PF_TRY(qy_graph_open(at->view, &(pf_id){0}, &at->run.graph, err));
    PF_TRY(ad_run_begin(&at->run, writer->limits, err));
    qy_graph_watch(at->run.graph, (st_watch){ad_limits_step, writer->limits});
    return SLUICE_OK;
}

static sluice_status run_side(rerun *state, side *at, sluice_error *err)
{
    for (unsigned edges = 0; edges < 2; edges++) {
        PF_TRY(list_stale(state, at, edges, err));
        for (size_t i = 0; i < state->rows.count; i++)
            PF_TRY(qy_row_local_apply(at->run.run, state->rows.items[i], &at->outcome.matches, err));
    }
    return ad_run_summarize(&at->run, err);
}

static sluice_status replace_outcome(rerun *state, sluice_error *err)
{
    ad_writer *writer = state->redo->writer;
    ad_outcome *outcome = &state->sides[1].outcome;
    const qy_changes *all = &writer->lone->outcome.summary.changes, *stale = &state->sides[0].outcome.summary.changes;
    qy_changes *counts = &outcome->summary.changes;
    counts->nodes_deleted += all->nodes_deleted - stale->nodes_deleted;
    counts->relationships_deleted += all->relationships_deleted - stale->relationships_deleted;
    counts->properties_set += all->properties_set - stale->properties_set;
    counts->labels_added += all->labels_added - stale->labels_added;
    counts->labels_removed += all->labels_removed - stale->labels_removed;
    outcome->matches += writer->lone->outcome.matches - state->sides[0].outcome.matches;
    PF_TRY(ad_run_return_matches(&state->sides[1].run, err));
    writer->digest = outcome->digest;
    ad_outcome_free(&writer->lone->outcome);
    writer->lone->outcome = *outcome;
    *outcome = (ad_outcome){0};
    return SLUICE_OK;
}

static sluice_status run_again(rerun *state, bool *ret_done, sluice_error *err)
{
    for (side *at = state->sides; at < state->sides + 2; at++) {
        PF_TRY(open_side(state->redo, at, err));
        if (!qy_is_row_local(at->run.run)) /* it has another query plan now */
            return SLUICE_OK;
    }
    PF_TRY(find_stale(state, err));
    if (!(*ret_done = is_within_budget(state)))
        return SLUICE_OK;
    PF_TRY(ad_redo_narrow_if_long(state->redo, err));
    for (side *at = state->sides; at < state->sides + 2; at++)
        PF_TRY(run_side(state, at, err));
    PF_TRY(replace_outcome(state, err));
    /* On their new values, the stale rows may have taken another branch of the statement. */
    PF_TRY(qy_effect_add_written(&state->redo->writer->effect, state->sides[1].run.graph, err));
    return ad_redo_plan_graph(state->redo, state->sides[1].run.graph, err);
}

sluice_status ad_redo_local(ad_redo *redo, bool *ret_done, sluice_error *err)
{
    rerun state = {redo, .sides = {{.view = redo->views[QY_BEFORE]}, {.view = redo->views[QY_NOW]}}};
    *ret_done = false;
    const sluice_status status = run_again(&state, ret_done, err);
    for (side *at = state.sides; at < state.sides + 2; at++) {
        ad_run_end(&at->run);
        ad_outcome_free(&at->outcome);
        qy_graph_close(at->run.graph);
    }
    PF_ARRAY_FREE(&state.rows);
    PF_ARRAY_FREE(&state.dependents);
    return status;
}
