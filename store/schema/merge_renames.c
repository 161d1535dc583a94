/* See merge_renames.h. */
#include "store/schema/merge_renames.h"
#include "platform/array.h"
#include "store/schema/grow.h"
#include "store/schema/scope.h"

typedef struct renaming {
    const st_schema *base, *renamer;
    st_schema *follower;
    const st_type_def *before, *after; /* one table, in the first two */
} renaming;

const char *st_type_only_label(const st_type_def *type, const st_type_def *other)
{
    const char *found = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        if (!st_type_has_label(other, st_type_label(type, i)) && count++ == 0)
            found = st_type_label(type, i);
    return count == 1 ? found : NULL;
}

static bool has_labels_of(const st_type_def *type, const st_type_def *other)
{
    for (uint32_t i = 0; i < st_type_label_count(other); i++)
        if (!st_type_has_label(type, st_type_label(other, i)))
            return false;
    return type->edge == other->edge && st_type_label_count(other) > 0;
}

bool st_is_renamed_for_label(const st_schema *schema, const st_type_def *type, const char *name, const st_schema *other,
                             const char *other_name)
{
    for (const st_type_def *here = schema->types; here < schema->types + schema->type_count; here++) {
        const int own = has_labels_of(type, here) ? st_type_find_property(here, name) : -1;
        const st_type_def *there = own < 0 ? NULL : st_schema_find_table(other, here->table);
        const int at = there ? st_type_find_property(there, other_name) : -1;
        if (at >= 0 && there->properties[at].id == here->properties[own].id)
            return true;
    }
    return false;
}

static bool has_property(const st_schema *schema, uint64_t table, const char *name)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    return type && st_type_find_property(type, name) >= 0;
}

static sluice_status spread_property(const renaming *r, const char *from, const char *to, sluice_error *err)
{
    for (const st_type_def *type = r->renamer->types; type < r->renamer->types + r->renamer->type_count; type++)
        if (has_labels_of(type, r->after) && st_type_find_property(type, from) >= 0)
            return SLUICE_OK;
    if (!has_property(r->follower, r->before->table, from)) /* it has renamed it too, so it means another property */
        return SLUICE_OK;
    for (st_type_def *type = r->follower->types; type < r->follower->types + r->follower->type_count; type++) {
        const int at = has_labels_of(type, r->before) ? st_type_find_property(type, from) : -1;
        if (at < 0 || !st_property_is_inferred(&type->properties[at]) || has_property(r->base, type->table, from) ||
            st_type_find_property(type, to) >= 0)
            continue;
        st_type_drop_name_index(type);
        PF_TRY(PF_RESIZE(type->properties[at].name, strlen(to) + 1, err));
        memcpy(type->properties[at].name, to, strlen(to) + 1);
    }
    return SLUICE_OK;
}

static sluice_status relabel(st_type_def *type, const char *from, const char *to, sluice_error *err)
{
    st_labels labels = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < st_type_label_count(type) && status == SLUICE_OK; i++)
        status = st_labels_add(&labels, strcmp(st_type_label(type, i), from) == 0 ? to : st_type_label(type, i), err);
    st_labels_free(&type->labels);
    type->labels = labels;
    type->labeled = true;
    st_type_normalize_labels(type);
    return status;
}

static sluice_status spread_label(const renaming *r, sluice_error *err)
{
    const char *from = st_type_only_label(r->before, r->after), *to = st_type_only_label(r->after, r->before);
    const st_type_def *own = from && to ? st_schema_find_table(r->follower, r->before->table) : NULL;
    if (!own || !st_type_has_label(own, from))
        return SLUICE_OK;
    for (const st_type_def *type = r->renamer->types; type < r->renamer->types + r->renamer->type_count; type++)
        if (type->edge == own->edge && st_type_has_label(type, from))
            return SLUICE_OK;
    for (st_type_def *type = r->follower->types; type < r->follower->types + r->follower->type_count; type++)
        if (type->edge == own->edge && st_type_has_label(type, from) && !st_type_stores_labels(type) &&
            type->table >= ST_DERIVED_ID_FIRST && !st_schema_find_table(r->base, type->table))
            PF_TRY(relabel(type, from, to, err));
    return SLUICE_OK;
}

sluice_status st_merge_spread_renames(const st_schema *base, const st_schema *renamer, st_schema *follower,
                                      sluice_error *err)
{
    renaming r = {.base = base, .renamer = renamer, .follower = follower};
    for (r.before = base->types; r.before < base->types + base->type_count; r.before++) {
        r.after = st_schema_find_table(renamer, r.before->table);
        for (uint32_t i = 0; r.after && i < r.before->property_count; i++) {
            const st_property *property = &r.before->properties[i];
            const int at = st_type_find_property_id(r.after, property->id);
            if (at >= 0 && strcmp(property->name, r.after->properties[at].name) != 0)
                PF_TRY(spread_property(&r, property->name, r.after->properties[at].name, err));
        }
    }
    for (r.before = base->types; r.before < base->types + base->type_count;
         r.before++) /* the above needs the old labels */
        if ((r.after = st_schema_find_table(renamer, r.before->table)))
            PF_TRY(spread_label(&r, err));
    return SLUICE_OK;
}
