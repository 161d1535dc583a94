/*
 * After a conflict, a row-local statement (query/run/row_local.h) runs again only for the rows that other commits have touched.
 *
 * The *stale* rows are those that the log shows as written or deleted since the base of the last full pass, and their
 * dependents. The statement runs on them in both bases, and the difference corrects its counts. The new plan is the effect on
 * them in the new base, plus the lost plan's edits without them. A small plan keeps no edits: all its rows count as stale.
 *
 * Invariants:
 *   1. Values, counts and the result equal those of a full pass on the new base. Kept edits keep their change sets and any
 *      growth of the schema, even the part that only stale rows needed.
 *   2. The new plan reads every table that can decide the effect entirely, so it needs no read of the lost one.
 *   3. Kept rows change no unique value and no property's type, so the constraints on each row can be checked alone.
 *   4. The choice of a full pass instead is made before the write or the outcome is changed.
 *
 * Crash rule: the lost plan is in memory only. Its files are synced, and are orphans until a commit names them.
 */
#include "adapters/common/redo.h"
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/query/statement.h"
#include "platform/check.h"
#include "query/run/row_local.h"
#include "store/diff/touched.h"
#include "store/read/row_cursor.h"
#include "store/state/codec.h"
#include "store/state/list.h"
#include <inttypes.h>
#include <stdio.h>

#define STALE_COST 4u /* a stale row costs about as much as this many rows of a full pass */

struct ad_lost { /* the last full pass; its effect stays in the writer */
    st_reach base;
    pf_sha256 base_digest;
    qy_changes counts;
    uint64_t matches;
    bool keeps_edits;
    PF_ARRAY(st_edit) edits; /* otherwise only their deletions */
    st_changes changes;
};

typedef struct side { /* the statement on the stale rows of one base */
    st_snapshot *stored, *recast;
    ad_run run;
    ad_outcome outcome;
} side;

typedef struct redo {
    ad_writer *writer;
    co_write *write;
    const st_schema *schema;
    side sides[2];      /* the lost plan's base and the new one */
    st_row_set **stale; /* row ids, by type; NULL: the statement does not depend on it */
    uint64_t budget;    /* of stale rows */
    qy_refs rows, dependents;
    qy_effect effect;
} redo;

/* ---- the lost plan ---- */

static bool lists_fragment(const st_delta *delta, const struct st_change_run *run)
{
    for (const struct st_delta_edit *at = delta->edits; at && at < delta->edits + delta->edit_count; at++)
        for (uint32_t i = 0; at->edit.table == run->table && i < at->edit.add_count; i++)
            if (strcmp(at->edit.adds[i].fragment.name, run->fragment.name) == 0)
                return true;
    return false;
}

/* Without the runs of fragments that the delta lacks, since nothing would keep their files. */
static sluice_status copy_changes(const st_changes *from, const st_delta *delta, st_changes *to, sluice_error *err)
{
    for (uint32_t i = 0; i < from->count; i++) {
        const st_change *set = &from->items[i];
        PF_TRY(PF_APPEND(to->items, to->count, err,
                         (st_change){set->table, set->space, set->unique, set->property, .whole = set->whole}));
        st_change *copy = &to->items[to->count - 1];
        if (set->hash_count > 0)
            PF_TRY(PF_NEW(copy->hashes, set->hash_count, err));
        for (; copy->hash_count < set->hash_count; copy->hash_count++)
            copy->hashes[copy->hash_count] = set->hashes[copy->hash_count];
        for (uint32_t k = 0; k < set->run_count; k++)
            if (lists_fragment(delta, &set->runs[k]))
                PF_TRY(PF_APPEND(copy->runs, copy->run_count, err, set->runs[k]));
        to->count -= !copy->whole && !copy->hashes && !copy->runs;
    }
    return SLUICE_OK;
}

static sluice_status append_add(st_edit *edit, const st_edit_add *add, sluice_error *err)
{
    PF_TRY(PF_APPEND(edit->adds, edit->add_count, err, (st_edit_add){0}));
    return st_add_copy(add, &edit->adds[edit->add_count - 1], err);
}

/* Invariant 3. */
static bool has_independent_rows(const co_write *write, const st_schema *grown)
{
    const st_schema *stored = st_snapshot_view(write->base)->schema;
    if (write->delta.commit.updated > 0 && ad_changes_have_tuples(&write->delta.changes))
        return false;
    if (grown && grown->type_count != stored->type_count)
        return false;
    for (uint32_t t = 0; grown && t < stored->type_count; t++)
        for (uint32_t i = 0; i < stored->types[t].property_count; i++)
            if (stored->types[t].properties[i].type != grown->types[t].properties[i].type)
                return false;
    return true;
}

sluice_status ad_redo_note(ad_writer *writer, const co_write *write, sluice_error *err)
{
    const st_view *view = st_snapshot_view(write->base);
    const st_delta *delta = &write->delta;
    const bool keeps = write->arms && delta->commit.updated + delta->commit.deleted > ST_LISTED_ROWS_MAX;
    PF_ASSERT(!writer->lost);
    if (!writer->lone || !writer->lone->outcome.is_row_local || !ad_effect_scans(&writer->effect) ||
        (keeps && !has_independent_rows(write, writer->effect.schema)))
        return SLUICE_OK;
    PF_TRY(PF_NEW(writer->lost, 1, err));
    struct ad_lost *lost = writer->lost;
    *lost = (struct ad_lost){.base = {view->incarnation, view->generation, view->index},
                             .base_digest = view->digest,
                             .counts = writer->lone->outcome.summary.changes,
                             .matches = writer->lone->outcome.matches,
                             .keeps_edits = keeps};
    for (uint32_t t = 0; t < delta->edit_count; t++) {
        const st_edit *edit = &delta->edits[t].edit;
        PF_TRY(PF_ARRAY_PUSH(&lost->edits, err, (st_edit){.table = edit->table, .deletes = edit->deletes}));
        st_edit *copy = &lost->edits.items[t];
        for (uint32_t i = 0; i < edit->delete_count; i++)
            PF_TRY(PF_APPEND(copy->delete_rows, copy->delete_count, err, edit->delete_rows[i]));
        for (uint32_t i = 0; keeps && i < edit->add_count; i++)
            PF_TRY(append_add(copy, &edit->adds[i], err));
    }
    return keeps ? copy_changes(&delta->changes, delta, &lost->changes, err) : SLUICE_OK;
}

void ad_redo_forget(ad_writer *writer)
{
    if (!writer->lost)
        return;
    for (size_t i = 0; i < writer->lost->edits.count; i++)
        st_edit_free(&writer->lost->edits.items[i]);
    PF_ARRAY_FREE(&writer->lost->edits);
    st_changes_free(&writer->lost->changes);
    free(writer->lost);
    writer->lost = NULL;
}

/* ---- the stale rows ---- */

static st_row_set *stale_of(const redo *state, const st_edit *edit)
{
    st_row_set *ids = state->stale[st_schema_find_table(state->schema, edit->table) - state->schema->types];
    PF_ALWAYS(ids);
    return ids;
}

static sluice_status get_reader(const redo *state, const side *at, uint32_t type, st_table_reader **ret_reader,
                                sluice_error *err)
{
    return st_table_reader_get(at->recast ? at->recast : at->stored, state->schema->types[type].table, ret_reader, err);
}

static sluice_status list_type(redo *state, const side *at, uint32_t type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;
    PF_TRY(get_reader(state, at, type, &reader, err));
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = ad_row_places(reader, 0, state->stale[type], places, err);
    st_row_iterator rows = {.set = places};
    for (uint64_t place; status == SLUICE_OK && st_row_next(&rows, &place);)
        status = PF_ARRAY_PUSH(&state->rows, err, (qy_ref){.id = place, .table = (uint16_t)type});
    st_row_set_free(places);
    return status;
}

/* Sets state->rows to the stale nodes, or edges, that exist in this base. */
static sluice_status list_stale(redo *state, const side *at, bool edges, sluice_error *err)
{
    uint64_t count = 0;
    state->rows.count = 0;
    for (uint32_t type = 0; type < state->schema->type_count; type++) {
        count += st_row_set_count(state->stale[type]);
        if (count > state->budget)
            return ad_redo_give_up(err);
        if (state->stale[type] && state->schema->types[type].edge == edges)
            PF_TRY(list_type(state, at, type, err));
    }
    return SLUICE_OK;
}

static sluice_status add_dependents(redo *state, const side *at, bool of_edges, sluice_error *err)
{
    PF_TRY(list_stale(state, at, of_edges, err));
    state->dependents.count = 0;
    for (size_t i = 0; i < state->rows.count; i++)
        PF_TRY(qy_row_local_dependents(at->run.run, state->rows.items[i], &state->dependents, err));
    for (size_t i = 0; i < state->dependents.count; i++) {
        const qy_ref row = state->dependents.items[i];
        st_table_reader *reader = NULL;
        uint64_t id = 0;
        if (!state->stale[row.table])
            continue;
        PF_TRY(get_reader(state, at, row.table, &reader, err));
        PF_TRY(st_reader_row_id(reader, (uint32_t)(row.id >> 32), (uint32_t)row.id, &id, err));
        PF_TRY(st_row_set_add(state->stale[row.table], id, err));
    }
    return SLUICE_OK;
}

static sluice_status find_stale(redo *state, sluice_error *err)
{
    const struct ad_lost *lost = state->writer->lost;
    for (uint32_t i = 0; i < state->schema->type_count; i++) {
        const st_type_def *type = &state->schema->types[i];
        uint64_t rows = 0;
        bool read = false;
        for (unsigned k = 0; k < 2; k++)
            PF_TRY(qy_row_local_read(state->sides[k].run.run, i, &read, err));
        if (!read)
            continue;
        PF_TRY(st_snapshot_count(state->write->base, type, &rows, err));
        state->budget += rows / STALE_COST;
        state->stale[i] = st_touched_rows(state->sides[0].stored, state->write->base, type->table, UINT64_MAX);
        if (!state->stale[i])
            return ad_redo_give_up(err);
    }
    for (size_t i = 0; !lost->keeps_edits && i < lost->edits.count; i++)
        PF_TRY(
            st_deleted_rows(state->write->graph, &lost->edits.items[i], stale_of(state, &lost->edits.items[i]), err));
    /* Nodes come first: an edge goes with either endpoint, so each stale edge needs both decided again. */
    for (unsigned step = 0; step < 4; step++)
        PF_TRY(add_dependents(state, &state->sides[step % 2], step >= 2, err));
    return SLUICE_OK;
}

/* ---- running on them ---- */

static sluice_status open_side(redo *state, side *at, sluice_error *err)
{
    const ad_writer *writer = state->writer;
    at->run = (ad_run){.statement = &writer->lone->statement, .outcome = &at->outcome};
    if (writer->lost->keeps_edits && writer->effect.schema)
        PF_TRY(st_snapshot_recast(at->stored, writer->effect.schema, &at->recast, err));
    at->run.is_recast = at->recast != NULL;
    PF_TRY(qy_graph_open(at->recast ? at->recast : at->stored, &(pf_id){0}, &at->run.graph, err));
    PF_TRY(ad_run_begin(&at->run, writer->limits, err));
    qy_graph_watch(at->run.graph, (st_watch){ad_limits_step, writer->limits});
    return SLUICE_OK;
}

static sluice_status run_side(redo *state, side *at, sluice_error *err)
{
    for (unsigned edges = 0; edges < 2; edges++) {
        PF_TRY(list_stale(state, at, edges, err));
        for (size_t i = 0; i < state->rows.count; i++)
            PF_TRY(qy_row_local_apply(at->run.run, state->rows.items[i], &at->outcome.matches, err));
    }
    return ad_run_summarize(&at->run, err);
}

static sluice_status make_effect(redo *state, sluice_error *err)
{
    const struct ad_lost *lost = state->writer->lost;
    side *old = &state->sides[0], *new = &state->sides[1];
    PF_TRY(st_snapshot_open_commit(state->write->graph, &lost->base, &old->stored, err));
    const st_view *before = st_snapshot_view(old->stored), *now = st_snapshot_view(new->stored);
    if (lost->base.incarnation != now->incarnation || !pf_sha256_equal(&before->digest, &lost->base_digest) ||
        !pf_sha256_equal(&before->schema_identity, &now->schema_identity))
        return ad_redo_give_up(err);
    PF_TRY(ad_redo_refuse_purge(new->stored, lost->base.generation, err));
    PF_TRY(open_side(state, old, err));
    PF_TRY(open_side(state, new, err));
    PF_TRY(find_stale(state, err));
    PF_TRY(run_side(state, old, err));
    PF_TRY(run_side(state, new, err));
    PF_TRY(qy_graph_effect(new->run.graph, &state->effect, err));
    if (lost->keeps_edits && state->effect.schema)
        return ad_redo_give_up(err);
    if (new->recast)
        state->effect.schema = st_schema_share(state->writer->effect.schema);
    return SLUICE_OK;
}

/* ---- the new plan ---- */

static sluice_status replace_outcome(redo *state, sluice_error *err)
{
    ad_writer *writer = state->writer;
    ad_outcome *outcome = &state->sides[1].outcome;
    const qy_changes *all = &writer->lost->counts, *stale = &state->sides[0].outcome.summary.changes;
    qy_changes *counts = &outcome->summary.changes;
    counts->nodes_deleted += all->nodes_deleted - stale->nodes_deleted;
    counts->relationships_deleted += all->relationships_deleted - stale->relationships_deleted;
    counts->properties_set += all->properties_set - stale->properties_set;
    counts->labels_added += all->labels_added - stale->labels_added;
    counts->labels_removed += all->labels_removed - stale->labels_removed;
    outcome->matches += writer->lost->matches - state->sides[0].outcome.matches;
    PF_TRY(ad_run_return_matches(&state->sides[1].run, err));
    writer->digest = outcome->digest;
    ad_outcome_free(&writer->lone->outcome);
    writer->lone->outcome = *outcome;
    *outcome = (ad_outcome){0};
    return SLUICE_OK;
}

/* Adds a fragment of the lost plan to the edit, with its stale rows dead. */
static sluice_status keep_fragment(const redo *state, st_item item, st_edit *edit, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(state->write->graph);
    char stem[AD_STEM], name[AD_STEM + 24];
    st_row_set *dead = NULL;
    sluice_status status;
    ad_commit_stem(state->write, stem);
    (void)snprintf(name, sizeof name, "%s-%u.dead", stem, edit->add_count);
    PF_TRY(st_row_ids_bounds(volume, edit->table, &item.add, &item.low, &item.high, err));
    PF_TRY(st_row_set_new(&dead, err));
    PF_GOTO(status, done, st_row_ids_positions(volume, NULL, edit->table, &item, stale_of(state, edit), dead, err));
    if (st_row_set_count(dead) == item.add.fragment.rows)
        goto done;
    if (st_row_set_count(dead) > 0) {
        ad_redo_read_purges(state->write);
        PF_GOTO(status, done, st_deletion_write(volume, edit->table, name, dead, &item.add.dead, err));
    }
    state->write->delta.commit.updated += item.add.fragment.rows - st_row_set_count(dead);
    status = append_add(edit, &item.add, err);
done:
    st_row_set_free(dead);
    return status;
}

/* Joins an edit of the lost plan with the delta's edit of the same table. The caller frees `edit` and `gone`. */
static sluice_status keep_edit(const redo *state, const st_edit *lost, st_edit *edit, st_row_set *gone,
                               sluice_error *err)
{
    co_write *write = state->write;
    st_delta *delta = &write->delta;
    const uint64_t updated = delta->commit.updated;
    char directory[64];
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        if (delta->edits[i].edit.table != lost->table)
            continue;
        *edit = delta->edits[i].edit;
        memmove(&delta->edits[i], &delta->edits[i + 1], (--delta->edit_count - i) * sizeof *delta->edits);
    }
    PF_TRY(st_deleted_rows(write->graph, lost, gone, err));
    PF_TRY(st_row_set_remove_set(gone, stale_of(state, lost), err));
    PF_TRY(st_deleted_rows(write->graph, edit, gone, err));
    const uint64_t kept = st_row_set_count(gone) - edit->deletes.rows - edit->delete_count;
    free(edit->delete_rows);
    *edit = (st_edit){.table = lost->table, .adds = edit->adds, .add_count = edit->add_count};
    for (uint32_t i = 0; i < lost->add_count; i++)
        PF_TRY(keep_fragment(state, (st_item){.add = lost->adds[i]}, edit, err));
    PF_ASSERT(kept >= delta->commit.updated - updated); /* an update deletes the old row */
    delta->commit.deleted += kept - (delta->commit.updated - updated);
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/deletions", lost->table);
    if (lost->add_count > 0) /* otherwise the table may have no directories */
        PF_TRY(pf_sync_dir(st_graph_volume(write->graph), directory, err));
    PF_TRY(ad_gate_table(write, lost->table, false, err));
    return st_row_set_count(gone) > 0 ? ad_commit_edit(write, edit, gone, err) : SLUICE_OK;
}

static sluice_status make_plan(redo *state, sluice_error *err)
{
    ad_writer *writer = state->writer;
    const struct ad_lost *lost = writer->lost;
    co_write *write = state->write;
    PF_TRY(replace_outcome(state, err));
    PF_TRY(ad_stamp_commit(writer, write, err));
    write->arms |= lost->keeps_edits;
    PF_TRY(ad_plan_effect(writer, write, &state->effect, NULL, err));
    if (!lost->keeps_edits)
        return SLUICE_OK;
    write->plan_number++; /* the joined edits need other file names than those that they replace */
    for (size_t i = 0; i < lost->edits.count; i++) {
        st_edit edit = {0};
        st_row_set *gone = NULL;
        PF_TRY(st_row_set_new(&gone, err));
        const sluice_status status = keep_edit(state, &lost->edits.items[i], &edit, gone, err);
        st_edit_free(&edit);
        st_row_set_free(gone);
        PF_TRY(status);
    }
    PF_TRY(copy_changes(&lost->changes, &write->delta, &write->delta.changes, err));
    return ad_gate_branch(write, err);
}

sluice_status ad_redo_plan(ad_writer *writer, co_write *write, bool *ret_done, sluice_error *err)
{
    redo state = {writer, write, st_snapshot_view(write->base)->schema, .sides[1].stored = write->base};
    PF_TRY(PF_ARENA_NEW(&write->arena, state.stale, state.schema->type_count, err));
    sluice_status status = make_effect(&state, err);
    *ret_done = status == SLUICE_OK;
    if (*ret_done) {
        status = make_plan(&state, err);
    } else if (status != SLUICE_CANCELLED && status != SLUICE_TIMEOUT) { /* the full pass reports a real failure */
        pf_error_clear(err);
        ad_redo_forget(writer);
        status = SLUICE_OK;
    }
    for (side *at = state.sides; at < state.sides + 2; at++) {
        ad_run_end(&at->run);
        ad_outcome_free(&at->outcome);
        qy_graph_close(at->run.graph);
        st_snapshot_close(at->recast);
    }
    st_snapshot_close(state.sides[0].stored);
    for (uint32_t i = 0; i < state.schema->type_count; i++)
        st_row_set_free(state.stale[i]);
    PF_ARRAY_FREE(&state.rows);
    PF_ARRAY_FREE(&state.dependents);
    qy_effect_free(&state.effect);
    return status;
}
