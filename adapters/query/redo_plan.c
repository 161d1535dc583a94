/*
 * Makes the new plan of a redo (adapters/query/redo.h). Where it can, it spares the validator another pass over the kept rows,
 * during which other writers would wait.
 *
 * The kept rows were valid on the old base. Updated ones stay so if they have the labels and unique values of the rows that they
 * replace. New ones stay so unless a row that others have touched now has one of their values. In any other case, the validator
 * checks the entire plan.
 */
#include "adapters/mutate/mutate_spool.h"
#include "adapters/query/redo.h"
#include "coord/read_set/rule_reads.h"
#include "coord/stages/validate.h"

#define FEW_NEW_ROWS 1024u /* are validated again, so that the commit lists their values */

static bool may_change_rule_value(const st_schema *schema, const st_change *update)
{
    const st_type_def *type = st_schema_find_table(schema, update->table);
    const int column = st_type_find_property_id(type, update->property);
    if (column < 0 || st_property_is_hidden(&type->properties[column]))
        return true;
    for (uint32_t i = 0; i < schema->rule_count; i++)
        for (uint32_t k = 0; st_rule_is_constraint(&schema->rules[i]) && k < schema->rules[i].count; k++)
            if (strcmp(schema->rules[i].properties[k], type->properties[column].name) == 0)
                return true;
    return false;
}

static bool updates_keep_rule_values(const ad_redo *redo)
{
    const st_changes *changes = &redo->lost->changes;
    for (uint32_t i = 0; i < changes->count; i++)
        if (ad_redo_is_update(&changes->items[i]) && may_change_rule_value(redo->schema, &changes->items[i]))
            return false;
    return true;
}

/* ---- new rows ---- */

typedef struct rule_check {
    ad_redo *redo;
    const st_rule *rule;
    pf_buffer value;
    st_elements holders;
    bool has_duplicate;
} rule_check;

static bool limits_edges(const st_schema *schema)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (type->edge && (type->max_out != ST_NO_LIMIT || type->max_in != ST_NO_LIMIT))
            return true;
    return false;
}

static bool reaches_edit(const rule_check *check, const st_edit *edit)
{
    return edit->add_count > 0 && st_rule_reaches(check->rule, st_schema_find_table(check->redo->schema, edit->table));
}

/* Looks for the value of a touched row among the kept ones, apart from its own stale version. */
static sluice_status check_row(rule_check *check, uint64_t table, uint64_t id, sluice_error *err)
{
    const ad_redo *redo = check->redo;
    st_element row = {0};
    uint64_t own = 0;
    PF_TRY(ad_redo_find_row(redo, QY_NOW, table, id, &row.place, err));
    if (row.place == UINT64_MAX)
        return SLUICE_OK;
    PF_TRY(ad_redo_find_row(redo, QY_PLANNED, table, id, &own, err));
    PF_TRY(st_table_reader_get(redo->views[QY_NOW], table, &row.reader, err));
    PF_TRY(st_rule_value(check->rule, row, &check->value, err));
    check->holders.count = 0;
    for (size_t i = 0; check->value.length > 0 && i < redo->lost->edits.count; i++) {
        st_table_reader *kept = NULL;
        if (!reaches_edit(check, &redo->lost->edits.items[i]))
            continue;
        PF_TRY(st_table_reader_get(redo->views[QY_PLANNED], redo->lost->edits.items[i].table, &kept, err));
        PF_TRY(st_rule_find_in(check->rule, kept, st_bytes_of(&check->value), &check->holders, err));
    }
    for (size_t i = 0; i < check->holders.count; i++)
        check->has_duplicate |= check->holders.items[i].reader->table != table || check->holders.items[i].place != own;
    return SLUICE_OK;
}

/* The plan then reads the table entirely, in place of the rule's values. */
static sluice_status check_type(rule_check *check, uint32_t type, sluice_error *err)
{
    const uint64_t table = check->redo->schema->types[type].table;
    PF_TRY(ad_redo_find_touched(check->redo, type, err));
    st_row_iterator ids = {.set = check->redo->stale[type]};
    for (uint64_t id, count = 1; !check->has_duplicate && st_row_next(&ids, &id); count++) {
        PF_TRY(check_row(check, table, id, err));
        if (count % ST_WATCH_ROWS == 0)
            PF_TRY(ad_redo_step(check->redo, table, err));
    }
    return SLUICE_OK;
}

static sluice_status check_rule(rule_check *check, sluice_error *err)
{
    const ad_redo *redo = check->redo;
    bool is_reached = false;
    for (size_t i = 0; st_rule_is_constraint(check->rule) && i < redo->lost->edits.count; i++)
        is_reached |= reaches_edit(check, &redo->lost->edits.items[i]);
    if (!is_reached || !st_rule_is_spread(redo->schema, check->rule))
        return SLUICE_OK;
    for (uint32_t type = 0; type < redo->schema->type_count; type++)
        if (st_rule_reaches(check->rule, &redo->schema->types[type]))
            PF_TRY(check_type(check, type, err));
    return co_change_all_spread_values(&redo->write->delta.changes, check->rule, err);
}

/* ---- the plan ---- */

/* Validates the plan before the kept edits join it, if they can violate nothing. */
static sluice_status validate_stale(ad_redo *redo, sluice_error *err)
{
    const uint64_t inserted = redo->lost->inserted;
    rule_check check = {.redo = redo};
    sluice_status status = SLUICE_OK;
    if (!updates_keep_rule_values(redo) || (inserted > 0 && (inserted <= FEW_NEW_ROWS || limits_edges(redo->schema))))
        return SLUICE_OK;
    for (uint32_t i = 0; inserted > 0 && i < redo->schema->rule_count && status == SLUICE_OK; i++) {
        check.rule = &redo->schema->rules[i];
        status = check_rule(&check, err);
    }
    pf_buffer_free(&check.value);
    PF_ARRAY_FREE(&check.holders);
    PF_TRY(status);
    return check.has_duplicate ? SLUICE_OK : co_write_validate_early(redo->write, err);
}

sluice_status ad_redo_plan_graph(ad_redo *redo, qy_graph *graph, sluice_error *err)
{
    ad_writer *writer = redo->writer;
    co_write *write = redo->write;
    PF_TRY(ad_take_effect(write, graph, &redo->effect, &redo->spool, err));
    if (redo->keeps_edits && redo->effect.schema)
        return ad_redo_give_up(err);
    if (redo->keeps_edits && redo->spool)
        mut_spool_limit_carrying(redo->spool, redo->stale);
    if (redo->grows)
        redo->effect.schema = st_schema_share(redo->schema);
    PF_TRY(ad_stamp_commit(writer, write, err));
    write->arms |= redo->keeps_edits;
    PF_TRY(ad_plan_effect(writer, write, &redo->effect, redo->spool, err));
    if (!redo->keeps_edits)
        return SLUICE_OK;
    PF_TRY(validate_stale(redo, err));
    return ad_redo_keep_edits(redo, err);
}
