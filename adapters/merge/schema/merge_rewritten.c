/*
 * Tables whose key, or the type of a property, has changed since the merge base.
 *
 * Their older files cannot be used under the merged schema. One side's table is taken as it is if that loses nothing: if the
 * other side has not changed a row, or has the same rows. All sides are then made to show that table, so the rest of the merge
 * finds no change in it and checks other tables against it. Otherwise the rows are converted and merged (merge_convert.h),
 * unless the key has changed, which is a conflict.
 *
 * Equal rows do not suffice if both sides have changed a property with the rule `sum`, which would have to add their changes.
 *
 * Rows without a key are the same if their values are, since two branches that ran one load gave them different row ids.
 *
 * Edges hold the keys of their nodes, so all tables that a changed key touches are taken from the same side.
 */
#include "adapters/common/recast.h"
#include "adapters/common/schema_check.h"
#include "adapters/merge/base/merge_convert.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/schema/merge_schema.h"

#define REMEDY                                                                                                         \
    "apply the same schema on both branches; if both have changed these rows, repeat one's changes on the other"
#define UNDO_REMEDY                                                                                                    \
    "first undo the later commits that changed this type's key or rows, newest first; or correct the rows with a new " \
    "write instead"

typedef struct group { /* tables that are taken from one side */
    mrg_job *job;
    st_schema *schema; /* the merged one */
    bool *has;         /* per type */
    bool *converts;    /* likewise, set for a table that cannot be taken; NULL: the group has a changed key */
} group;

static bool is_outdated(const group *g, const st_type_def *type, bool by_key)
{
    for (uint32_t i = 0; mrg_stored_side(g->job, i); i++) {
        const st_view *view = st_snapshot_view(mrg_stored_side(g->job, i));
        const st_type_def *stored = st_schema_find_table(view->schema, type->table);
        if (!co_schema_outdates(view, g->schema, type))
            continue;
        if (i >= 2 && st_type_keeps_files(g->schema, type, view->schema, stored))
            continue; /* an ancestor is only compared, so its values may be wider */
        if (!by_key || !st_type_same_key(view->schema, stored, g->schema, type))
            return true;
    }
    return false;
}

/* ---- may a side be taken? ---- */

typedef struct search {
    unsigned kinds;
    bool found;
} search;

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    search *sought = context;
    (void)err;
    sought->found |= sought->kinds >> change->kind & 1;
    return SLUICE_OK;
}

sluice_status mrg_seek_change(const mrg_job *job, st_snapshot *from, st_snapshot *to, uint64_t table, unsigned kinds,
                              bool *found, sluice_error *err)
{
    const st_diff_options options = {.watch = job->options->watch, .by_id = true};
    search sought = {kinds, *found};
    PF_TRY(*found ? SLUICE_OK : st_diff_table_with(from, to, table, &options, note_change, &sought, err));
    *found = sought.found;
    return SLUICE_OK;
}

sluice_status mrg_has_changed(const mrg_job *job, st_snapshot *side, uint64_t table, unsigned kinds, bool *ret_has,
                              sluice_error *err)
{
    *ret_has = false;
    for (uint32_t i = 0; i < job->base_count; i++)
        PF_TRY(mrg_seek_change(job, job->bases[i].snapshot, side, table, kinds, ret_has, err));
    return SLUICE_OK;
}

/* Clears *fits unless the side's files and rows suit the merged schema as they are. */
static sluice_status check_schema(const group *g, st_snapshot *side, bool *fits, sluice_error *err)
{
    st_evolution changes = {0};
    for (uint32_t i = 0; i < g->schema->type_count; i++)
        *fits &= !g->has[i] || !co_schema_outdates(st_snapshot_view(side), g->schema, &g->schema->types[i]);
    sluice_status status = st_schema_compare(st_snapshot_view(side)->schema, g->schema, &changes, err);
    for (uint32_t i = 0; i < changes.count && *fits && status == SLUICE_OK; i++) {
        const st_step *step = &changes.steps[i];
        co_schema_step judged = {.cost = CO_COST_METADATA};
        if (step->before && step->after && g->has[step->after - g->schema->types])
            status = co_schema_judge(side, step, &judged, err);
        *fits = judged.cost == CO_COST_METADATA;
    }
    st_evolution_free(&changes);
    return status;
}

/* The merge checks only what the source has changed, and those changes will be hidden. So neither side may have deleted
 * a node if the other has written an edge of its type. */
static sluice_status check_endpoints(const group *g, bool *fits, sluice_error *err)
{
    for (uint32_t i = 0; i < 2 * g->schema->type_count && *fits; i++) {
        const st_type_def *edge = &g->schema->types[i / 2];
        const uint32_t node = i % 2 ? edge->to : edge->from;
        bool added = false, deleted = false;
        if (!edge->edge || g->has[i / 2] == g->has[node])
            continue;
        PF_TRY(mrg_has_changed(g->job, mrg_stored_side(g->job, g->has[i / 2]), edge->table,
                               MRG_ANY_CHANGE & ~(1u << ST_DELETED), &added, err));
        if (added)
            PF_TRY(mrg_has_changed(g->job, mrg_stored_side(g->job, g->has[node]), g->schema->types[node].table,
                                   1u << ST_DELETED, &deleted, err));
        *fits = !deleted;
    }
    return SLUICE_OK;
}

static sluice_status add_hashes(const mrg_job *job, st_scan *scan, uint32_t columns, pf_buffer *text, pf_xxh128 *sum,
                                sluice_error *err)
{
    for (;;) {
        const st_batch *batch = NULL;
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return SLUICE_OK;
        for (uint64_t row = 0; row < batch->rows; row++) {
            text->length = 0;
            PF_TRY(pf_buffer_append(text, "[", 1, err));
            for (uint32_t i = 0; i < columns; i++) {
                PF_TRY(st_value_json(&batch->columns[i], row, text, err));
                PF_TRY(pf_buffer_append(text, ",", 1, err));
            }
            const pf_xxh128 hash = pf_xxh128_of(text->data, text->length);
            sum->low += hash.low;
            sum->high += hash.high;
        }
        PF_TRY(st_watch_step(job->options->watch, batch->rows, err));
    }
}

/* The sum of the hashes of a side's rows, whose files must suit the merged schema. */
static sluice_status sum_rows(const group *g, st_snapshot *side, const st_type_def *type, pf_xxh128 *sum,
                              sluice_error *err)
{
    const uint32_t count = type->property_count + (type->edge ? 2 : 0);
    st_snapshot *cast = NULL;
    st_scan *scan = NULL;
    pf_buffer text = {0};
    uint32_t *columns;
    sluice_status status;

    PF_TRY(PF_ARENA_NEW(&g->job->write->arena, columns, (size_t)count + 1, err));
    for (uint32_t i = 0; i < count; i++)
        columns[i] = i;
    PF_TRY(st_snapshot_recast(side, g->schema, &cast, err));
    PF_GOTO(status, done, st_scan_open(cast, type, columns, count, &scan, err));
    status = add_hashes(g->job, scan, count, &text, sum, err);
done:
    pf_buffer_free(&text);
    st_scan_close(scan);
    st_snapshot_close(cast);
    return status;
}

typedef struct omission { /* one type in three schemas */
    const st_type_def *taken, *other, *merged;
    bool found;
} omission;

/* Does the merge keep this property of the other side, though the taken side lacks it? */
static bool is_omitted(const omission *sought, uint32_t property)
{
    const uint64_t id = sought->other->properties[property].id;
    return st_type_find_property_id(sought->taken, id) < 0 && st_type_find_property_id(sought->merged, id) >= 0;
}

static sluice_status note_omitted(void *context, const st_row_change *change, sluice_error *err)
{
    omission *sought = context;
    (void)err;
    for (uint32_t i = 0; i < change->property_count && !sought->found; i++)
        sought->found = is_omitted(sought, change->properties[i]);
    return SLUICE_OK;
}

/* A diff ignores the properties that only its first side has, so their values need one in the opposite direction. */
static sluice_status seek_omitted(const mrg_job *job, st_snapshot *taken, st_snapshot *other, const st_type_def *type,
                                  bool *unequal, sluice_error *err)
{
    const st_diff_options options = {.watch = job->options->watch, .by_id = true};
    omission sought = {st_schema_find_table(st_snapshot_view(taken)->schema, type->table),
                       st_schema_find_table(st_snapshot_view(other)->schema, type->table), type, false};
    bool any = false;
    for (uint32_t i = 0; sought.taken && sought.other && i < sought.other->property_count; i++)
        any |= is_omitted(&sought, i);
    if (any && !*unequal)
        PF_TRY(st_diff_table_with(taken, other, type->table, &options, note_omitted, &sought, err));
    *unequal |= sought.found;
    return SLUICE_OK;
}

/* Only the target's rows are kept for being equal by value: its edges may name their row ids. */
static sluice_status seek_unequal(const group *g, bool source, const st_type_def *type, bool *unequal,
                                  sluice_error *err)
{
    st_snapshot *taken = mrg_stored_side(g->job, source), *other = mrg_stored_side(g->job, !source);
    pf_xxh128 sums[2] = {0};

    if (source || !mrg_is_keyless(type) || co_schema_outdates(st_snapshot_view(other), g->schema, type)) {
        PF_TRY(mrg_seek_change(g->job, other, taken, type->table, MRG_ANY_CHANGE, unequal, err));
        return seek_omitted(g->job, taken, other, type, unequal, err);
    }
    PF_TRY(sum_rows(g, taken, type, &sums[0], err));
    PF_TRY(sum_rows(g, other, type, &sums[1], err));
    *unequal |= sums[0].low != sums[1].low || sums[0].high != sums[1].high;
    return SLUICE_OK;
}

typedef struct counting { /* one side of a type that has counters */
    const mrg_job *job;
    const st_type_def *merged;
    const st_schema *schema;
    bool found;
} counting;

static sluice_status note_counted(void *context, const st_row_change *change, sluice_error *err)
{
    counting *side = context;
    (void)err;
    side->found |= change->kind == ST_INSERTED;
    for (uint32_t i = 0; i < change->property_count && !side->found; i++) {
        const st_property *property = st_changed_property(change, i);
        side->found = st_property_is_hidden(property) || /* it may hold a counter, or the label that has the rule */
                      mrg_may_sum(side->job, side->merged,
                                  mrg_name_in(side->schema, change->newer, property->name, mrg_schema(side->job)));
    }
    return SLUICE_OK;
}

/* Sets *unequal if both sides may have changed a counter. */
static sluice_status seek_sums(const group *g, const st_type_def *type, bool *unequal, sluice_error *err)
{
    const st_diff_options options = {.watch = g->job->options->watch, .by_id = true};
    bool changed = !*unequal && mrg_has_rule(g->job, type, ST_SETTLE_SUM);
    for (uint32_t side = 0; side < MRG_ANCESTORS && changed; side++) {
        st_snapshot *head = mrg_stored_side(g->job, side);
        counting sought = {g->job, type, st_snapshot_view(head)->schema, false};
        for (uint32_t i = 0; i < g->job->base_count && !sought.found; i++)
            PF_TRY(
                st_diff_table_with(g->job->bases[i].snapshot, head, type->table, &options, note_counted, &sought, err));
        changed = sought.found;
    }
    *unequal |= changed;
    return SLUICE_OK;
}

static sluice_status may_take(const group *g, bool source, bool *ret_may, sluice_error *err)
{
    st_snapshot *taken = mrg_stored_side(g->job, source), *other = mrg_stored_side(g->job, !source);
    bool changed = false, unequal = false;

    *ret_may = true;
    PF_TRY(check_schema(g, taken, ret_may, err));
    for (uint32_t i = 0; i < g->schema->type_count && *ret_may && !changed; i++)
        if (g->has[i])
            PF_TRY(mrg_has_changed(g->job, other, g->schema->types[i].table, MRG_ANY_CHANGE, &changed, err));
    for (uint32_t i = 0; i < g->schema->type_count && changed; i++)
        if (g->has[i]) {
            /* Converting the source's changes finds equal rows too, without reading all others. */
            if (g->converts && !source &&
                co_schema_outdates(st_snapshot_view(other), g->schema, &g->schema->types[i])) {
                *ret_may = false;
                return SLUICE_OK;
            }
            PF_TRY(seek_unequal(g, source, &g->schema->types[i], &unequal, err));
            PF_TRY(seek_sums(g, &g->schema->types[i], &unequal, err));
        }
    *ret_may &= !unequal;
    return source ? check_endpoints(g, ret_may, err) : SLUICE_OK;
}

/* ---- taking it ---- */

static sluice_status show(const group *g, uint64_t table, const st_snapshot *taken, sluice_error *err)
{
    mrg_job *job = g->job;
    for (uint32_t i = 0; mrg_stored_side(job, i); i++) {
        if (mrg_stored_side(job, i) == taken)
            continue;
        PF_TRY(mrg_cast_side(job, i, err));
        PF_TRY(ad_recast_table(mrg_shown_side(job, i), table, taken, &job->write->arena, err));
    }
    return SLUICE_OK;
}

static sluice_status report(const group *g, const st_type_def *type, sluice_error *err)
{
    const char *text = "one branch changed a key, the other one changed the rows, their endpoints or their constraints";
    const char *remedy = REMEDY;
    if (g->job->options->undo)
        text = "the commit or a later one changed a key, and the other changed the rows, their endpoints or their "
               "constraints";
    if (mrg_has_rule(g->job, type, ST_SETTLE_SUM))
        remedy = REMEDY ", and pass --rule PROPERTY=ours for each counter, so that they do not count twice";
    PF_TRY(mrg_schema_conflict(g->job, type->name, NULL, NULL, text, err));
    mrg_advise_last(g->job, remedy, UNDO_REMEDY);
    return SLUICE_OK;
}

/* A table that is taken as it is can neither hide the remains of a column nor give one a new id. */
static bool has_revived(const group *g)
{
    bool has = false;
    for (uint32_t i = 0; i < 2 * g->schema->type_count; i++) {
        const st_type_def *type = &g->schema->types[i / 2];
        const st_type_def *own =
            st_schema_find_table(st_snapshot_view(mrg_stored_side(g->job, i % 2))->schema, type->table);
        for (uint32_t k = 0; g->has[i / 2] && k < type->property_count; k++)
            has |= !own || st_type_find_property_id(own, type->properties[k].id) < 0;
        has |= g->has[i / 2] && mrg_has_rival(g->job, type);
    }
    return has;
}

static sluice_status take_group(const group *g, sluice_error *err)
{
    mrg_job *job = g->job;
    uint32_t first = 0;
    bool ours = false, theirs = false;

    while (first < g->schema->type_count && !g->has[first])
        first++;
    if (first == g->schema->type_count)
        return SLUICE_OK;
    job->retyped = true;
    PF_TRY(may_take(g, false, &ours, err));
    if (!ours)
        PF_TRY(may_take(g, true, &theirs, err));
    if ((!ours && !theirs) || (job->revives && has_revived(g))) {
        if (!g->converts)
            return report(g, &g->schema->types[first], err);
        g->converts[first] = true;
        return SLUICE_OK;
    }
    for (uint32_t i = first; i < g->schema->type_count; i++) {
        if (g->has[i])
            PF_TRY(show(g, g->schema->types[i].table, mrg_stored_side(job, theirs), err));
        job->rewritten[i] |= g->has[i] && theirs;
    }
    return SLUICE_OK;
}

sluice_status mrg_choose_rewritten(mrg_job *job, sluice_error *err)
{
    group keys = {job, st_snapshot_view(mrg_target(job))->schema, NULL, NULL}, one = keys;
    const uint32_t count = keys.schema->type_count;

    PF_TRY(PF_ARENA_NEW(&job->write->arena, job->rewritten, 4 * (size_t)count + 1, err));
    keys.has = job->rewritten + count;
    one.has = keys.has + count;
    one.converts = one.has + count;
    for (uint32_t i = 0; i < count; i++) { /* nodes come first */
        const st_type_def *type = &keys.schema->types[i];
        keys.has[i] = is_outdated(&keys, type, true) || (type->edge && (keys.has[type->from] || keys.has[type->to]));
    }
    PF_TRY(take_group(&keys, err));
    for (uint32_t i = 0; i < count; i++) {
        if (keys.has[i] || !is_outdated(&one, &one.schema->types[i], false))
            continue;
        one.has[i] = true;
        PF_TRY(take_group(&one, err));
        one.has[i] = false;
    }
    return job->retyped ? mrg_convert_tables(job, one.converts, err) : SLUICE_OK;
}

sluice_status mrg_adopt_rewritten(mrg_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->table_count; i++) {
        mrg_table *table = &job->tables[i];
        if (!job->rewritten[i] ||
            !st_schema_find_table(st_snapshot_view(job->source.snapshot)->schema, table->type->table))
            continue;
        table->whole = true;
        PF_TRY(mrg_adopt_table(job, table->type->table, err));
    }
    return SLUICE_OK;
}
