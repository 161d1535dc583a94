/* See query/graph/increments.h. */
#include "query/graph/increments.h"
#include "query/graph/graph_impl.h"
#include "query/graph/usage.h"
#include "store/schema/property_rules.h"
#include "store/state/assignments.h"
#include <math.h>

#define WRITTEN_MAX 1024u /* bounds the search, and the mark */

/* Rows write their properties in the same order, so the search starts where the last one ended. */
static qy_written_property *find_written(qy_written_properties *written, const qy_written_property *sought)
{
    for (size_t i = 0; i < written->all.count; i++) {
        qy_written_property *property = &written->all.items[written->last];
        if (property->name == sought->name && property->table == sought->table)
            return property;
        if (++written->last == written->all.count)
            written->last = 0;
    }
    return NULL;
}

static sluice_status add_written(qy_written_properties *written, pf_arena *arena, const qy_written_property *added,
                                 sluice_error *err)
{
    written->uses_former_value |= added->uses_former_value;
    if (written->is_incomplete)
        return SLUICE_OK;
    qy_written_property *property = find_written(written, added);
    if (property) {
        property->is_assigned |= added->is_assigned;
        property->uses_former_value |= added->uses_former_value;
        if (added->column)
            property->column = added->column;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARENA_RESERVE(arena, &written->all, 1, err));
    written->all.items[written->all.count++] = *added;
    written->is_incomplete = written->all.count == WRITTEN_MAX;
    return SLUICE_OK;
}

bool qy_is_new(qy_ref element)
{
    return (element.id & QY_NEW_ROW) != 0;
}

static bool is_nonzero_number(qy_value value)
{
    if (value.kind == QY_INTEGER)
        return value.integer != 0;
    return value.kind == QY_FLOAT && fpclassify(value.real) != FP_ZERO;
}

/* Completes `added`, which has only its flags, and records it. */
static sluice_status note_property(qy_graph *graph, qy_ref element, qy_name *name, qy_value value,
                                   qy_written_property added, sluice_error *err)
{
    if (qy_is_new(element) && !is_nonzero_number(value))
        return SLUICE_OK;
    added.name = pf_xxh64_of(name->text, name->length);
    if (!qy_is_new(element)) {
        const qy_table *table = qy_table_of(graph, element);
        const int column = added.uses_former_value ? qy_table_column(table, name) : -1;
        added.table = table->id;
        added.column = column < 0 ? 0 : table->type->properties[column].id;
    }
    return add_written(&graph->written, &graph->arena, &added, err);
}

sluice_status qy_note_written(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, bool is_increment,
                              sluice_error *err)
{
    qy_written_property added = {.is_assigned = !is_increment, .uses_former_value = is_increment};
    if (!is_increment && !qy_is_new(element) && qy_has_kind(value, QY_NUMBERS))
        added.uses_former_value = qy_was_read_earlier(graph, qy_table_of(graph, element), name);
    return note_property(graph, element, name, value, added, err);
}

sluice_status qy_note_derived(qy_graph *graph, qy_ref element, qy_name *name, qy_value value, sluice_error *err)
{
    const qy_written_property added = {.is_assigned = true, .uses_former_value = true};
    return note_property(graph, element, name, value, added, err);
}

sluice_status qy_effect_add_written(qy_effect *effect, const qy_graph *graph, sluice_error *err)
{
    for (size_t i = 0; i < graph->written.all.count; i++)
        PF_TRY(add_written(&effect->written, &effect->arena, &graph->written.all.items[i], err));
    effect->written.has_new_rows |= graph->written.has_new_rows;
    effect->written.uses_former_value |= graph->written.uses_former_value;
    effect->written.is_incomplete |= graph->written.is_incomplete;
    return SLUICE_OK;
}

static bool stores_sum(const st_schema *schema)
{
    for (uint32_t i = 0; i < schema->merge_rules.count; i++)
        if (schema->merge_rules.items[i].settlement == ST_SETTLE_SUM)
            return true;
    return false;
}

sluice_status qy_effect_mark(const qy_effect *effect, const st_schema *schema, st_delta *delta, sluice_error *err)
{
    const qy_written_properties *written = &effect->written;
    st_marked_key keys[WRITTEN_MAX];
    uint32_t first_values = 0;
    size_t count = 0;
    if (written->is_incomplete)
        return written->uses_former_value ? st_mark_all_derived(delta, err) : SLUICE_OK;
    for (size_t i = 0; i < written->all.count; i++) {
        const qy_written_property *property = &written->all.items[i];
        const uint64_t key = st_property_key(property->table, property->column ? property->column : property->name);
        if (property->uses_former_value)
            keys[count++] = (st_marked_key){key, .is_derived = property->is_assigned};
        if (property->is_assigned && property->table == 0)
            first_values |= st_filter_of(key);
    }
    if (count == 0 && !(written->has_new_rows && stores_sum(schema)))
        return SLUICE_OK;
    return st_mark_increments(delta, first_values, keys, count, err);
}
