/* The table of required features, and the checks against it (features.h). */
#include "store/graph/features.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/graph/internal.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"
#include "store/schema/large.h"
#include "store/schema/points.h"
#include <stdio.h>
#include <string.h>

#define MARK(number) (2 * ST_DERIVED_ID_FIRST + (number)) /* above every id of a type or property */

/* A writer must retire a derived id that it drops. Every release that accepts an open schema does. */
static bool has_derived_ids(const st_schema *before, const st_schema *after)
{
    bool found = false;
    (void)before;
    for (uint32_t t = 0; t < after->type_count && !after->open; t++) {
        const st_type_def *type = &after->types[t];
        found |= type->table >= ST_DERIVED_ID_FIRST;
        for (uint32_t p = 0; p < type->property_count; p++)
            found |= type->properties[p].id >= ST_DERIVED_ID_FIRST;
    }
    return found;
}

/* A narrowing does not count: every release meets one when it reverts a widening. */
static bool is_rewritten(const st_type_def *before, const st_type_def *after)
{
    bool found = before->key_count != after->key_count || before->identity != after->identity;
    for (uint32_t k = 0; k < after->key_count && !found; k++)
        found = before->properties[before->key[k]].id != after->properties[after->key[k]].id;
    for (uint32_t p = 0; p < after->property_count && !found; p++) {
        const st_property *property = &after->properties[p];
        const bool in_place = p < before->property_count && before->properties[p].id == property->id;
        const int at = in_place ? (int)p : st_type_find_property_id(before, property->id);
        const st_type old = at < 0 ? property->type : before->properties[at].type;
        found = old != property->type && !st_type_widens(old, property->type) && !st_type_widens(property->type, old);
    }
    return found;
}

/* A revert, diff, feed or merge must know that a table's key and types can differ between two commits. */
static bool rewrites_types(const st_schema *before, const st_schema *after)
{
    for (uint32_t t = 0; t < after->type_count; t++) {
        const st_type_def *old = st_schema_find_table(before, after->types[t].table);
        if (old && !st_type_borrows(&after->types[t], old) && is_rewritten(old, &after->types[t]))
            return true;
    }
    return false;
}

static bool is_large(const st_schema *before, const st_schema *after)
{
    (void)before;
    return st_schema_is_large(after);
}

static bool has_merge_rules(const st_schema *before, const st_schema *after)
{
    (void)before;
    return after->merge_rules.count > 0;
}

static bool has_points(const st_schema *before, const st_schema *after)
{
    (void)before;
    return st_schema_has_points(after);
}

/* A merge must know that a branch may still have such a column under the id that gave way. */
static bool joins_columns(const st_schema *before, const st_schema *after)
{
    for (uint32_t i = 0; i < after->retired_count && !before->open && !after->open; i++)
        if (st_schema_is_undone(after, after->retired[i]) && !st_schema_is_undone(before, after->retired[i]))
            return true;
    return false;
}

const st_feature st_features[ST_FEATURE_COUNT] = {
    [ST_FEATURE_DERIVED_IDS] = {"derived-ids", .mark = MARK(0), .used_by = has_derived_ids},
    [ST_FEATURE_REWRITTEN_TYPES] = {"rewritten-types", .readers = true, .mark = MARK(1), .used_by = rewrites_types},
    [ST_FEATURE_LARGE_SCHEMAS] = {"large-schemas", .readers = true, .used_by = is_large},
    [ST_FEATURE_CONTROL_DELTAS] = {"control-deltas", .readers = true},
    [ST_FEATURE_DROPPED_METADATA] = {"dropped-metadata", .readers = true},
    [ST_FEATURE_BORROWED_COLUMNS] = {"borrowed-columns", .readers = true},
    [ST_FEATURE_MERGE_RULES] = {"merge-rules", .readers = true, .used_by = has_merge_rules},
    [ST_FEATURE_POINTS] = {"points", .readers = true, .used_by = has_points},
    [ST_FEATURE_JOINED_COLUMNS] = {"joined-columns", .used_by = joins_columns},
};
_Static_assert(ST_FEATURE_COUNT <= 8 * sizeof(st_feature_set), "a set has a bit for each feature");

/* ---- schemas ---- */

st_feature_set st_features_used(const st_schema *before, const st_schema *after)
{
    st_feature_set used = 0;
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++)
        if (st_features[id].used_by && st_features[id].used_by(before, after))
            used |= ST_FEATURE_BIT(id);
    return used;
}

st_feature_set st_features_marked(const st_schema *schema)
{
    st_feature_set marked = 0;
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++)
        if (st_features[id].mark && st_schema_is_retired(schema, st_features[id].mark))
            marked |= ST_FEATURE_BIT(id);
    return marked;
}

sluice_status st_features_mark(st_schema *schema, st_feature_set features, sluice_error *err)
{
    PF_ASSERT(schema->shares == 0);
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++)
        if (features & ST_FEATURE_BIT(id) && st_features[id].mark)
            PF_TRY(st_schema_retire(schema, st_features[id].mark, err));
    return SLUICE_OK;
}

/* ---- the list ---- */

static st_feature_set bit_of(const st_listed_feature *entry) /* 0: unknown */
{
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++)
        if (strcmp(st_features[id].name, entry->name) == 0)
            return ST_FEATURE_BIT(id);
    return 0;
}

st_feature_set st_features_listed(const st_control *control)
{
    st_feature_set listed = 0;
    for (uint32_t i = 0; i < control->feature_count; i++)
        listed |= bit_of(&control->features[i]);
    return listed;
}

st_feature_set st_features_enforced(const st_control *control)
{
    st_feature_set enforced = 0;
    for (uint32_t i = 0; i < control->feature_count; i++)
        if (control->features[i].enforced)
            enforced |= bit_of(&control->features[i]);
    return enforced;
}

sluice_status st_features_list(st_control *control, st_feature_set features, bool enforced, sluice_error *err)
{
    for (uint32_t i = 0; i < control->feature_count; i++) {
        const st_feature_set bit = bit_of(&control->features[i]);
        control->features[i].enforced |= enforced && features & bit;
        features &= ~bit;
    }
    for (unsigned id = 0; id < ST_FEATURE_COUNT; id++) {
        if (!(features & ST_FEATURE_BIT(id)))
            continue;
        st_listed_feature entry = {.readers = st_features[id].readers, .enforced = enforced};
        (void)snprintf(entry.name, sizeof entry.name, "%s", st_features[id].name);
        PF_TRY(PF_APPEND(control->features, control->feature_count, err, entry));
    }
    return SLUICE_OK;
}

/* ---- checks ---- */

sluice_status st_features_check(const st_control *control, pf_access access, sluice_error *err)
{
    for (uint32_t i = 0; i < control->feature_count; i++) {
        const st_listed_feature *entry = &control->features[i];
        if (bit_of(entry) || (access == PF_READ && !entry->readers))
            continue;
        pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s this graph needs the feature %s, which this version does not know",
                entry->readers ? "reading or writing" : "writing or copying", entry->name);
        pf_details(err, "{\"feature\":\"%s\"}", entry->name);
        pf_hint(err, "use a newer version of Sluice");
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    return SLUICE_OK;
}

sluice_status st_features_check_graph(st_graph *graph, pf_access access, sluice_error *err)
{
    unsigned format = 0;
    PF_TRY(st_format_read(graph->volume, &format, err));
    if (format < ST_FORMAT_FEATURES)
        return SLUICE_OK;
    PF_TRY(st_control_refresh(graph, err));
    return st_features_check(&graph->now, access, err);
}

sluice_status st_features_check_log(st_graph *graph, const st_log *log, pf_access access, sluice_error *err)
{
    if (st_log_version(log) < ST_FORMAT_FEATURES || graph->damaged)
        return SLUICE_OK;
    const struct st_segment_id active = {st_log_incarnation(log), st_log_end(log).segment};
    if (graph->now_at == 0 || graph->features_at.incarnation != active.incarnation ||
        graph->features_at.segment != active.segment)
        PF_TRY(st_control_refresh(graph, err));
    graph->features_at = active;
    return st_features_check(&graph->now, access, err);
}

sluice_status st_features_check_open(st_graph *graph, sluice_error *err)
{
    if (graph->format < ST_FORMAT_FEATURES)
        return SLUICE_OK;
    const bool readable = st_control_refresh(graph, NULL) == SLUICE_OK;
    st_graph_close_log(graph, graph->control); /* a new handle has no open file */
    graph->control = NULL;
    return readable ? st_features_check(&graph->now, PF_READ, err) : SLUICE_OK;
}
