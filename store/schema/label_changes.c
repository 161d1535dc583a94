/* See label_changes.h. */
#include "store/schema/label_changes.h"
#include "store/schema/grow.h"
#include "store/schema/indexes.h"
#include <string.h>

/* ---- changes ---- */

static bool same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static st_scope labels_of(const st_type_def *type)
{
    return (st_scope){type->edge, .count = st_type_label_count(type),
                      .labels = (const char *const *)(type->labeled ? type->labels.names : &type->name)};
}

static st_label_change change_of(const st_step *step, uint32_t number)
{
    const st_type_def *type = step->before;

    return (st_label_change){number, type, type->properties[step->property_before].name,
                             step->kind == ST_STEP_RENAME_PROPERTY ? step->after->properties[step->property_after].name
                                                                   : NULL,
                             .own = labels_of(type)};
}

/* Thousands of edge types may have one label, and each has a step of its own. */
static bool is_repeated(const st_label_changes *changes, const st_label_change *change)
{
    for (size_t i = 0; i < changes->list.count && !st_type_stores_labels(change->origin); i++) {
        const st_label_change *earlier = &changes->list.items[i];
        if (same_text(earlier->name, change->name) && same_text(earlier->new_name, change->new_name) &&
            earlier->origin->edge == change->origin->edge && st_type_has_same_labels(earlier->origin, change->origin))
            return true;
    }
    return false;
}

/* Has the type a column with this name afterwards, which it has kept or gets for its members? */
static bool retains_column(const st_type_def *before, const st_type_def *after, const char *name)
{
    const int now = after ? st_type_find_property(after, name) : -1, old = st_type_find_property(before, name);

    if (now < 0)
        return false;
    return old >= 0 ? before->properties[old].id == after->properties[now].id
                    : st_type_find_property_id(before, after->properties[now].id) < 0;
}

static bool spreads(const st_schema *older, const st_schema *newer, const st_label_change *change)
{
    for (const st_type_def *type = older->types; !older->open && type < older->types + older->type_count; type++)
        if (st_scope_extent(&change->own, type) != ST_NO_ROWS &&
            retains_column(type, st_schema_find_table(newer, type->table), change->name))
            return false;
    return change->own.count > 0;
}

sluice_status st_label_changes_find(const st_schema *older, const st_schema *newer, const st_evolution *evolution,
                                    st_label_changes *changes, sluice_error *err)
{
    static const st_step_kind kinds[] = {ST_STEP_RENAME_PROPERTY, ST_STEP_DROP_PROPERTY};

    for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
        for (uint32_t i = 0; i < evolution->count; i++) {
            const st_step *step = &evolution->steps[i];
            if (step->kind != kinds[k] || st_property_is_hidden(&step->before->properties[step->property_before]))
                continue;
            st_label_change change = change_of(step, i);
            if (is_repeated(changes, &change))
                continue;
            change.spreads = spreads(older, newer, &change);
            PF_TRY(PF_ARRAY_PUSH(&changes->list, err, change));
        }
    return SLUICE_OK;
}

bool st_label_change_reaches(const st_label_change *change, const st_type_def *type)
{
    return change->own.count > 0 && st_scope_extent(&change->own, type) != ST_NO_ROWS;
}

bool st_label_change_concerns(const st_label_change *change, const st_type_def *type)
{
    return st_type_spills(type) && st_type_find_property(type, change->name) < 0 &&
           st_label_change_reaches(change, type);
}

bool st_label_change_concerns_row(const st_label_change *change, const st_properties *row)
{
    return st_scope_has_row(&change->own, row->type, st_properties_labels(row));
}

/* ---- columns ---- */

/* Is the property among these? With `removes`, lowers the numbers that follow it. */
static bool visit_numbers(uint32_t *numbers, uint32_t count, uint32_t property, bool removes)
{
    bool found = false;
    for (uint32_t i = 0; i < count; i++) {
        found |= numbers[i] == property;
        if (removes && numbers[i] > property)
            numbers[i]--;
    }
    return found;
}

/* The same for the type's key, tuples and indexes. */
static bool visit_uses(st_type_def *type, uint32_t property, bool removes)
{
    bool found = visit_numbers(type->key, type->key_count, property, removes);
    for (uint32_t i = 0; i < type->unique_count; i++)
        found |= visit_numbers(type->uniques[i].properties, type->uniques[i].count, property, removes);
    for (uint32_t i = 0; i < type->index_count; i++)
        found |= visit_numbers(type->indexes[i].properties, type->indexes[i].count, property, removes);
    return found;
}

sluice_status st_label_change_repeat(const st_label_change *change, st_type_def *type, sluice_error *err)
{
    const int at = st_type_find_property(type, change->name);
    if (at < 0 || type->properties[at].renamed_from) /* another change has come first */
        return SLUICE_OK;
    st_property *property = &type->properties[at];
    if (st_property_has_check(property) || visit_uses(type, (uint32_t)at, false))
        return SLUICE_OK;
    if (!change->new_name) {
        (void)visit_uses(type, (uint32_t)at, true);
        st_type_drop_name_index(type);
        st_property_free(property);
        memmove(property, property + 1, (--type->property_count - (uint32_t)at) * sizeof *property);
    } else if (st_type_find_property(type, change->new_name) < 0) {
        char *name = strdup(change->new_name);
        if (!name)
            return pf_fail_memory(err);
        property->renamed_from = property->name;
        property->name = name;
        st_type_drop_name_index(type);
    }
    return SLUICE_OK;
}

static bool has_new_name(const st_type_def *type, const st_label_change *change)
{
    return type && st_type_find_property(type, change->name) < 0 && st_type_find_property(type, change->new_name) >= 0;
}

/* Repeats a rename in the types of `parsed` whose older versions have followed it. */
static sluice_status recall_rename(const st_schema *older, const st_label_change *change, st_schema *parsed,
                                   sluice_error *err)
{
    for (st_type_def *type = parsed->types; type < parsed->types + parsed->type_count; type++) {
        const st_type_def *before = st_schema_find(older, type->name);
        if (has_new_name(before, change) && st_label_change_reaches(change, before))
            PF_TRY(st_label_change_repeat(change, type, err));
    }
    return SLUICE_OK;
}

/* Has a type of the file omitted this column of `before`, and has the graph already dropped it from both? */
static bool has_followed_drop(const st_schema *older, const st_schema *parsed, const st_type_def *before,
                              const st_property *property)
{
    if (!property->inferred || !st_property_was_dropped(older, before, property))
        return false;
    for (const st_type_def *origin = older->types; origin < older->types + older->type_count; origin++) {
        const st_type_def *given = st_schema_find(parsed, origin->name);
        if (given && st_type_find_property(given, property->name) < 0 &&
            st_label_change_reaches(&(st_label_change){.own = labels_of(origin)}, before) &&
            st_property_was_dropped(older, origin, property))
            return true;
    }
    return false;
}

sluice_status st_label_changes_recall(const st_schema *older, st_schema *parsed, sluice_error *err)
{
    for (st_type_def *type = parsed->types; older->open && type < parsed->types + parsed->type_count; type++) {
        const st_type_def *origin = st_schema_find(older, type->name);
        for (uint32_t i = type->property_count; origin && i-- > 0;) {
            const st_label_change change = {.origin = origin,
                                            .name = type->properties[i].renamed_from,
                                            .new_name = type->properties[i].name,
                                            .own = labels_of(origin)};
            if (change.name && has_new_name(origin, &change))
                PF_TRY(recall_rename(older, &change, parsed, err));
            else if (has_followed_drop(older, parsed, origin, &type->properties[i]))
                PF_TRY(st_label_change_repeat(&(st_label_change){.name = type->properties[i].name}, type, err));
        }
    }
    return SLUICE_OK;
}

/* ---- rows ---- */

static bool allows_member(const st_type_def *type, const char *name)
{
    const int at = st_type_find_property(type, name);

    return at < 0 || (!type->properties[at].default_value.present && !st_property_has_rule(type, (uint32_t)at));
}

/* The first change that spreads to this property of the row, even if its new name is taken. */
static const st_label_change *find_spreading(const st_following *following, const st_named *property)
{
    const st_properties *row = &following->row;

    for (size_t i = 0; following->changes && property->column < 0 && i < following->changes->list.count; i++) {
        const st_label_change *change = &following->changes->list.items[i];
        if (change->spreads && change->origin->edge == row->type->edge && strcmp(change->name, property->name) == 0 &&
            strlen(change->name) == property->length && st_label_change_concerns_row(change, row))
            return change;
    }
    return NULL;
}

const st_label_change *st_following_change(const st_following *following, const st_named *property)
{
    const st_label_change *change = find_spreading(following, property);

    if (change && change->new_name && (following->collides || !allows_member(following->after, change->new_name)))
        return NULL;
    return change;
}

const char *st_following_name(const void *context, const st_named *property)
{
    const st_following *following = context;
    const st_property *column = st_named_definition(&following->row, property);

    if (column) {
        const int now = st_type_find_property_id(following->after, column->id);
        const char *name = now < 0 ? NULL : following->after->properties[now].name;
        return same_text(name, property->name) ? property->name : name;
    }
    const st_label_change *change = st_following_change(following, property);
    return change ? change->new_name : property->name;
}

static bool has_collision(const st_following *following)
{
    const st_properties *row = &following->row;

    for (const st_node *member = row->extra.first; member; member = member->next) {
        const st_named renamed = st_properties_member(row, member);
        const st_label_change *change = st_following_change(following, &renamed);
        for (st_named other = {0}; change && change->new_name && st_properties_next(row, &other);)
            if (other.member != member && same_text(st_following_name(following, &other), change->new_name))
                return true;
    }
    return false;
}

sluice_status st_following_read(st_following *following, const st_column *columns, uint64_t row, sluice_error *err)
{
    PF_TRY(st_properties_read(&following->row, columns, row, err));
    following->collides = false;
    following->collides = following->changes && has_collision(following);
    return SLUICE_OK;
}
