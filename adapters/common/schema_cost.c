/*
 * The cost of one step of a schema change, judged by the rows of a snapshot.
 */
#include "adapters/common/schema_check.h"
#include "platform/check.h"
#include "store/labels/extra_scan.h"
#include "store/schema/convert.h"

static uint64_t count_rows(const st_snapshot *base, const st_type_def *type)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(base), type->table);
    return entry ? entry->rows : 0;
}

static bool has_fragments(const st_view *view, const st_type_def *type)
{
    const st_table_entry *entry = st_view_table(view, type->table);
    return entry && (entry->rows > 0 || entry->bytes > 0);
}

bool co_schema_outdates(const st_view *view, const st_schema *newer, const st_type_def *type)
{
    const st_type_def *stored = type->table ? st_schema_find_table(view->schema, type->table) : NULL;
    return stored && has_fragments(view, stored) && !st_type_keeps_files(view->schema, stored, newer, type);
}

/* A new key of nodes, also one that only has another type, is in their edges too. */
static co_schema_step judge_rewrite(const st_snapshot *base, const st_step *step)
{
    const st_view *view = st_snapshot_view(base);
    const bool of_key = step->kind == ST_STEP_KEY || st_type_key_has(step->before, (uint32_t)step->property_before);
    co_schema_step judged = {.cost = CO_COST_METADATA};
    for (const st_type_def *type = view->schema->types; type < view->schema->types + view->schema->type_count; type++) {
        const bool ends_here = type->edge && (view->schema->types[type->from].table == step->before->table ||
                                              view->schema->types[type->to].table == step->before->table);
        if ((type->table == step->before->table || (of_key && ends_here)) && has_fragments(view, type)) {
            judged.cost = CO_COST_REWRITES;
            judged.rows += count_rows(base, type);
        }
    }
    return judged;
}

static sluice_status count_values(st_snapshot *base, const st_type_def *type, int property, uint64_t *ret_values,
                                  sluice_error *err)
{
    uint32_t column = (type->edge ? 2 : 0) + (uint32_t)property;
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    *ret_values = 0;
    PF_TRY(st_scan_open(base, type, &column, 1, &scan, err));
    sluice_status status = st_scan_next(scan, &batch, err);
    while (status == SLUICE_OK && batch) {
        for (uint64_t row = 0; row < batch->rows; row++)
            *ret_values += !st_column_is_null(&batch->columns[0], row);
        status = st_scan_next(scan, &batch, err);
    }
    st_scan_close(scan);
    return status;
}

static co_schema_step refused(sluice_status code, const char *why)
{
    return (co_schema_step){.cost = CO_COST_REFUSED, .code = code, .why = why};
}

bool co_schema_lacks_value(const st_property *added)
{
    return !added->nullable && (!added->default_value.present || added->default_value.is_null);
}

static co_schema_step judge_added(const st_snapshot *base, const st_step *step)
{
    if (!co_schema_lacks_value(&step->after->properties[step->property_after]) || count_rows(base, step->before) == 0)
        return (co_schema_step){.cost = CO_COST_METADATA};
    return refused(SLUICE_CONSTRAINT_NULL,
                   "existing rows would have no value: make it nullable (\"?\") or give it a \"default\"");
}

bool co_schema_misses_extra(const st_step *step)
{
    if (!step->before || !step->after || !st_type_spills(step->before) || !st_type_spills(step->after))
        return false;
    if (step->kind == ST_STEP_ADD_PROPERTY)
        return step->after->properties[step->property_after].default_value.present ||
               st_property_has_rule(step->after, (uint32_t)step->property_after);
    return step->kind == ST_STEP_DROP_PROPERTY || step->kind == ST_STEP_RENAME_PROPERTY ||
           step->kind == ST_STEP_TIGHTEN_CHECKS || step->kind == ST_STEP_RETYPE_PROPERTY;
}

static sluice_status judge_extra(st_snapshot *base, const st_step *step, co_schema_step *judged, sluice_error *err)
{
    const char *old = step->property_before < 0 ? NULL : step->before->properties[step->property_before].name;
    const char *name = step->property_after < 0 ? NULL : step->after->properties[step->property_after].name;
    const bool renames = step->kind == ST_STEP_RENAME_PROPERTY, drops = step->kind == ST_STEP_DROP_PROPERTY;
    const char *missed = NULL, *hidden = NULL;
    uint64_t members = 0;
    if (old && old[0] != '_')
        PF_TRY(st_extra_search(base, step->before, old, &missed, drops ? &members : NULL, err));
    if (name && name[0] != '_' &&
        !(renames && st_type_find_property(step->before, name) >= 0)) /* that has a step too */
        PF_TRY(st_extra_search(base, step->before, name, &hidden, NULL, err));
    if (!missed && !hidden)
        return SLUICE_OK;
    *judged = refused(SLUICE_CONSTRAINT_TYPE,
                      "some values of this property are in _extra, not in a column: "
                      "first move them there with SET n.p = n.p, converting them to the column's present "
                      "type if they have another, or REMOVE them");
    if (hidden || !(renames || drops))
        return SLUICE_OK;
    if (drops)
        PF_TRY(count_values(base, step->before, step->property_before, &judged->rows, err));
    judged->rows += drops ? members : count_rows(base, step->before);
    judged->in_extra = true;
    return SLUICE_OK;
}

static bool tightens_constraint(st_step_kind kind)
{
    return kind == ST_STEP_FORBID_NULL || kind == ST_STEP_TIGHTEN_CHECKS || kind == ST_STEP_ADD_UNIQUE ||
           kind == ST_STEP_TIGHTEN_CARDINALITY;
}

sluice_status co_schema_judge(st_snapshot *base, const st_step *step, co_schema_step *ret_step, sluice_error *err)
{
    *ret_step = (co_schema_step){.cost = CO_COST_METADATA};
    if (co_schema_misses_extra(step))
        PF_TRY(judge_extra(base, step, ret_step, err));
    if (ret_step->cost == CO_COST_REFUSED)
        return SLUICE_OK;
    const st_step_kind kind = step->kind;
    if (kind == ST_STEP_ADD_PROPERTY) {
        *ret_step = judge_added(base, step);
    } else if (kind == ST_STEP_DROP_TYPE) {
        ret_step->rows = count_rows(base, step->before);
        ret_step->cost = ret_step->rows > 0 ? CO_COST_LOSES : CO_COST_METADATA;
    } else if (kind == ST_STEP_DROP_PROPERTY) {
        PF_TRY(count_values(base, step->before, step->property_before, &ret_step->rows, err));
        ret_step->cost = ret_step->rows > 0 ? CO_COST_LOSES : CO_COST_METADATA;
    } else if (kind == ST_STEP_RETYPE_PROPERTY || kind == ST_STEP_KEY) {
        *ret_step = judge_rewrite(base, step);
    } else if (kind == ST_STEP_ENDS) {
        if (has_fragments(st_snapshot_view(base), step->before))
            *ret_step = refused(SLUICE_CONSTRAINT_CHECK, "the identity of existing rows cannot change: export the "
                                                         "type, drop it, add it again, and load it");
    } else if (tightens_constraint(kind)) {
        ret_step->rows = step->before ? count_rows(base, step->before) : 0;
        ret_step->cost = ret_step->rows > 0 ? CO_COST_CHECKS : CO_COST_METADATA;
    }
    return SLUICE_OK;
}
