/* See schema_members.h. */
#include "adapters/schema/schema_members.h"
#include "platform/check.h"
#include "store/labels/extra_scan.h"
#include <inttypes.h>

typedef struct member_count { /* of one change, in one type */
    bool concerned;
    uint64_t following, remaining;
} member_count;

static sluice_status count_row(st_following *following, const st_batch *batch, uint64_t row, member_count *counts,
                               sluice_error *err)
{
    PF_TRY(st_following_read(following, batch->columns, row, err));
    for (size_t i = 0; i < following->changes->list.count; i++) {
        const st_label_change *change = &following->changes->list.items[i];
        if (!counts[i].concerned)
            continue;
        const st_named property = st_properties_find(&following->row, change->name);
        if (!st_named_member(&property) || !st_label_change_concerns_row(change, &following->row))
            continue;
        const st_label_change *applied = st_following_change(following, &property);
        counts[i].following += applied == change;
        counts[i].remaining += applied == NULL;
    }
    return SLUICE_OK;
}

static sluice_status count_rows(st_snapshot *base, st_following *following, member_count *counts, sluice_error *err)
{
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    sluice_status status;

    PF_TRY(st_scan_open(base, following->row.type, NULL, 0, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch)
        for (uint64_t row = 0; row < batch->rows; row++)
            if (st_properties_may_spill(&following->row, batch->columns, row))
                PF_GOTO(status, done, count_row(following, batch, row, counts, err));
done:
    st_scan_close(scan);
    st_properties_free(&following->row);
    return status;
}

static sluice_status note_count(co_schema_plan *plan, const st_label_change *change, const st_type_def *type,
                                const member_count *count, sluice_error *err)
{
    const char *text = plan->evolution.steps[change->step].text;

    if (count->following > 0)
        PF_TRY(ad_warn(&plan->warnings, AD_WARN_VALUES_FOLLOW, err,
                       "%s, also for %" PRIu64 " values outside the columns of %s", text, count->following,
                       type->name));
    if (count->remaining == 0)
        return SLUICE_OK;
    return ad_warn(&plan->warnings, AD_WARN_VALUES_REMAIN, err,
                   "%s, but %" PRIu64 " values of %s remain outside the columns of %s, which shares "
                   "a label with it; a statement with SET or REMOVE changes them",
                   text, count->remaining, change->name, type->name);
}

/* A step that is refused stays so. */
static void add_cost(co_schema_step *step, const st_label_change *change, uint64_t values, uint64_t rows)
{
    if (step->cost == CO_COST_REFUSED)
        return;
    step->cost = change->new_name ? CO_COST_REWRITES : CO_COST_LOSES;
    step->rows += change->new_name ? rows : values;
}

/* Whole rows are read only if `_extra` has one of the names. */
static sluice_status judge_type(st_snapshot *base, co_schema_plan *plan, const st_type_def *before,
                                const st_type_def *after, member_count *counts, sluice_error *err)
{
    const st_label_changes *changes = &plan->label_changes;
    st_following following = {changes, after, .row = st_properties_of(before)};
    const char *found = NULL;
    bool concerned = false, follows = false;

    for (size_t i = 0; i < changes->list.count; i++) {
        counts[i] = (member_count){.concerned = st_label_change_concerns(&changes->list.items[i], before)};
        concerned |= counts[i].concerned;
        if (counts[i].concerned && !found)
            PF_TRY(st_extra_search(base, before, changes->list.items[i].name, &found, NULL, err));
    }
    if (found)
        PF_TRY(count_rows(base, &following, counts, err));
    for (size_t i = 0; found && i < changes->list.count; i++) {
        const st_label_change *change = &changes->list.items[i];
        if (counts[i].following > 0)
            add_cost(&plan->steps[change->step], change, counts[i].following,
                     st_view_table(st_snapshot_view(base), before->table)->rows);
        follows |= counts[i].following > 0;
        PF_TRY(note_count(plan, change, after, &counts[i], err));
    }
    const co_schema_spilled spilled = {before->table, .follows = follows};
    return concerned ? PF_ARRAY_PUSH(&plan->spilled, err, spilled) : SLUICE_OK;
}

static sluice_status count_batch(st_properties *view, const st_column *columns, uint64_t rows,
                                 const st_label_change *change, uint64_t *count, sluice_error *err)
{
    for (uint64_t row = 0; row < rows; row++) {
        PF_TRY(st_properties_read(view, columns, row, err));
        const st_named property = st_properties_find(view, change->name);
        if (st_named_in_column(view, &property) || st_named_member(&property))
            *count += st_label_change_concerns_row(change, view);
    }
    return SLUICE_OK;
}

sluice_status schema_count_remaining(st_snapshot *rows, const st_type_def *type, const st_label_change *change,
                                     st_watch watch, uint64_t *ret_count, sluice_error *err)
{
    st_properties view = st_properties_of(type);
    const int column = st_properties_find(&view, change->name).column;
    const uint32_t width = type->property_count + (type->edge ? 2 : 0);
    uint32_t scanned[3], count = 0; /* the property, the members and the labels */
    st_column *layout = NULL;
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    sluice_status status;

    *ret_count = 0;
    if ((column < 0 && !st_type_spills(type)) || !st_label_change_shares_label(change, type))
        return SLUICE_OK;
    for (uint32_t i = 0; i < width; i++)
        if ((int)i == column || st_properties_needs(&view, i)) {
            PF_ASSERT(count < sizeof scanned / sizeof *scanned);
            scanned[count++] = i;
        }
    PF_TRY(PF_NEW(layout, width, err));
    PF_GOTO(status, done, st_scan_open(rows, type, scanned, count, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch) {
        for (uint32_t i = 0; i < count; i++)
            layout[scanned[i]] = batch->columns[i];
        PF_GOTO(status, done, count_batch(&view, layout, batch->rows, change, ret_count, err));
        PF_GOTO(status, done, st_watch_step(watch, batch->rows, err));
    }
done:
    st_scan_close(scan);
    st_properties_free(&view);
    free(layout);
    return status;
}

static bool keeps_column(const st_type_def *before, const st_type_def *after, const char *name)
{
    const int old = st_type_find_property(before, name), now = st_type_find_property(after, name);

    return old >= 0 && now >= 0 && before->properties[old].id == after->properties[now].id;
}

/* The warning suggests changing the column only if that would touch no row of another label. */
static sluice_status note_kept_columns(st_snapshot *base, co_schema_plan *plan, const st_type_def *before,
                                       const st_type_def *after, sluice_error *err)
{
    for (size_t i = 0; i < plan->label_changes.list.count; i++) {
        const st_label_change *change = &plan->label_changes.list.items[i];
        uint64_t count = 0;
        if (keeps_column(before, after, change->name))
            PF_TRY(schema_count_remaining(base, before, change, (st_watch){0}, &count, err));
        if (count == 0)
            continue;
        const bool covers_type = change->own.count > 0 && st_scope_extent(&change->own, before) == ST_ALL_ROWS;
        PF_TRY(ad_warn(&plan->warnings, AD_WARN_VALUES_REMAIN, err,
                       "%s, but %" PRIu64 " values of %s remain in %s, which shares a label with it and has its own "
                       "column; %s changes them",
                       plan->evolution.steps[change->step].text, count, change->name, after->name,
                       covers_type ? "the same step in that type" : "a statement with SET or REMOVE"));
    }
    return SLUICE_OK;
}

sluice_status schema_members_judge(st_snapshot *base, co_schema_plan *plan, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(base)->schema;
    member_count *counts = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_label_changes_find(older, plan->newer, &plan->evolution, &plan->label_changes, err));
    if (plan->label_changes.list.count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(counts, plan->label_changes.list.count, err));
    for (uint32_t i = 0; i < older->type_count && status == SLUICE_OK; i++) {
        const st_type_def *before = &older->types[i];
        const st_type_def *after = st_schema_find_table(plan->newer, before->table);
        if (after && st_type_spills(before) && st_type_spills(after))
            status = judge_type(base, plan, before, after, counts, err);
        if (after && status == SLUICE_OK)
            status = note_kept_columns(base, plan, before, after, err);
    }
    free(counts);
    return status;
}
