/* See schema_members.h. */
#include "adapters/schema/schema_members.h"
#include "platform/check.h"
#include "store/labels/extra_scan.h"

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

static void refuse_step(co_schema_step *step, const char *why)
{
    if (step->cost != CO_COST_REFUSED)
        *step = (co_schema_step){CO_COST_REFUSED, .code = SLUICE_USAGE, .why = why};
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
        if (counts[i].remaining > 0 && st_snapshot_view(base)->schema->open)
            refuse_step(&plan->steps[change->step],
                        "rows of this label in another type cannot take the new name, since they have it already or it "
                        "has a rule there; first move their values with SET and REMOVE in a statement");
    }
    const co_schema_spilled spilled = {before->table, .follows = follows};
    return concerned ? PF_ARRAY_PUSH(&plan->spilled, err, spilled) : SLUICE_OK;
}

static sluice_status count_batch(st_properties *view, const st_column *columns, uint64_t rows,
                                 const st_label_change *change, schema_value_count *count, sluice_error *err)
{
    for (uint64_t row = 0; row < rows; row++) {
        PF_TRY(st_properties_read(view, columns, row, err));
        const st_named property = st_properties_find(view, change->name);
        if (!st_named_in_column(view, &property) && !st_named_member(&property))
            continue;
        if (st_label_change_concerns_row(change, view))
            count->inside++;
        else
            count->outside++;
    }
    return SLUICE_OK;
}

sluice_status schema_count_values(st_snapshot *rows, const st_type_def *type, const st_label_change *change,
                                  st_watch watch, schema_value_count *ret_count, sluice_error *err)
{
    st_properties view = st_properties_of(type);
    const int column = st_properties_find(&view, change->name).column;
    const uint32_t width = type->property_count + (type->edge ? 2 : 0);
    uint32_t scanned[3], count = 0; /* the property, the members and the labels */
    st_column *layout = NULL;
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    sluice_status status;

    *ret_count = (schema_value_count){0};
    if ((column < 0 && !st_type_spills(type)) || !st_label_change_reaches(change, type))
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

/* ---- columns of other types ---- */

/* May the older type have rows of the change's labels, and does it keep its column of the old name? */
static bool keeps_column(const st_type_def *before, const st_schema *newer, const st_label_change *change)
{
    if (!st_label_change_reaches(change, before))
        return false;
    const st_type_def *after = st_schema_find_table(newer, before->table);
    const int old = st_type_find_property(before, change->name);
    const int now = after ? st_type_find_property(after, change->name) : -1;
    return old >= 0 && now >= 0 && before->properties[old].id == after->properties[now].id;
}

static sluice_status spread_change(st_snapshot *base, const st_schema *newer, const st_label_change *change,
                                   st_schema *parsed, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(base)->schema;

    for (const st_type_def *type = older->types; type < older->types + older->type_count; type++) {
        schema_value_count count = {0};
        if (!keeps_column(type, newer, change))
            continue;
        if (st_scope_extent(&change->own, type) != ST_ALL_ROWS) {
            /* Otherwise its column is there for rows without the labels, which another branch may have added. */
            if (type->shared || !st_scope_has_row(&change->own, type, (st_datum){0}))
                continue;
            PF_TRY(schema_count_values(base, type, change, (st_watch){0}, &count, err));
            if (count.inside == 0 || count.outside > 0)
                continue;
        }
        PF_TRY(st_label_change_repeat(change, &parsed->types[st_schema_find_table(newer, type->table) - newer->types],
                                      err));
    }
    return SLUICE_OK;
}

sluice_status schema_spread_changes(st_snapshot *base, const co_schema_plan *plan, st_schema *parsed, sluice_error *err)
{
    st_label_changes changes = {0};
    sluice_status status =
        st_label_changes_find(st_snapshot_view(base)->schema, plan->newer, &plan->evolution, &changes, err);

    for (size_t i = 0; i < changes.list.count && status == SLUICE_OK; i++)
        status = spread_change(base, plan->newer, &changes.list.items[i], parsed, err);
    free(changes.list.items);
    return status;
}

static bool is_changed_alike(const st_label_change *a, const st_label_change *b)
{
    const bool same_new_name =
        a->new_name && b->new_name ? strcmp(a->new_name, b->new_name) == 0 : a->new_name == b->new_name;
    return same_new_name && strcmp(a->name, b->name) == 0;
}

/* Refuses a step whose own column has values in rows that have lost the labels, unless a step for other labels covers them. */
static sluice_status judge_origin(st_snapshot *base, co_schema_plan *plan, const st_label_change *change,
                                  sluice_error *err)
{
    const st_label_changes *changes = &plan->label_changes;

    if (!st_type_stores_labels(change->origin))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&plan->spilled, err, (co_schema_spilled){.table = change->origin->table}));
    for (const st_label_change *each = changes->list.items; each < changes->list.items + changes->list.count; each++) {
        schema_value_count count;
        if (!is_changed_alike(each, change) || !st_label_change_reaches(each, change->origin))
            continue;
        PF_TRY(schema_count_values(base, change->origin, each, (st_watch){0}, &count, err));
        if (count.outside == 0)
            return SLUICE_OK;
    }
    refuse_step(&plan->steps[change->step], "its column also has values of rows that no longer have the type's labels; "
                                            "change the property with SET and REMOVE in a statement instead");
    return SLUICE_OK;
}

/* Refuses a step that would leave values of its label in a type that keeps its column. */
static sluice_status judge_columns(st_snapshot *base, co_schema_plan *plan, const st_label_change *change,
                                   sluice_error *err)
{
    const st_schema *older = st_snapshot_view(base)->schema;

    for (const st_type_def *type = older->types; type < older->types + older->type_count; type++) {
        schema_value_count count;
        if (!keeps_column(type, plan->newer, change))
            continue;
        PF_TRY(PF_ARRAY_PUSH(&plan->spilled, err, (co_schema_spilled){.table = type->table}));
        PF_TRY(schema_count_values(base, type, change, (st_watch){0}, &count, err));
        if (count.inside > 0)
            refuse_step(&plan->steps[change->step],
                        "another type has values of this label in a column that cannot follow, since it also serves "
                        "other labels, has a rule or an index, or the new name is taken; make the same change in that "
                        "type, or first change those values with SET and REMOVE in a statement");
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
    }
    free(counts);
    PF_TRY(status);
    for (size_t i = 0; older->open && i < plan->label_changes.list.count; i++) {
        const st_label_change *change = &plan->label_changes.list.items[i];
        if (!change->spreads)
            continue;
        PF_TRY(judge_origin(base, plan, change, err));
        PF_TRY(judge_columns(base, plan, change, err));
    }
    return SLUICE_OK;
}
