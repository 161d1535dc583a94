/*
 * The tuples and indexes by which a type serves the rules that reach it (rules.h). A type that lacks a suitable column, or
 * room for another member, goes without.
 */
#include "platform/array.h"
#include "store/schema/copy.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/placement.h"
#include "store/schema/points.h"
#include "store/schema/rules.h"
#include <stdio.h>

static bool has_properties(const st_rule *rule, const st_type_def *type, const uint32_t *members, uint32_t count)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < count && count == rule->count; i++)
        for (uint32_t k = 0; k < count; k++)
            found += strcmp(type->properties[members[i]].name, rule->properties[k]) == 0;
    return found == rule->count;
}

const st_unique *st_rule_tuple(const st_rule *rule, const st_type_def *type)
{
    for (uint32_t i = 0; i < type->unique_count; i++)
        if (has_properties(rule, type, type->uniques[i].properties, type->uniques[i].count))
            return &type->uniques[i];
    return NULL;
}

bool st_rule_is_key(const st_rule *rule, const st_type_def *type)
{
    return !type->edge && has_properties(rule, type, type->key, type->key_count) && !st_has_generated_key(type);
}

/* The type's columns for those of the rule's properties that a member can have. */
static uint32_t find_columns(const st_rule *rule, const st_type_def *type, uint32_t *ret_columns)
{
    uint32_t count = 0;
    if (rule->kind == ST_RULE_POINT) {
        ret_columns[0] = (uint32_t)st_points_property(type);
        return st_type_spills(type) ? 1 : 0;
    }
    for (uint32_t i = 0; i < rule->count; i++) {
        const int column = st_visible_property(type, rule->properties[i]);
        if (column < 0)
            continue;
        const st_type kind = type->properties[column].type;
        if (rule->dimensions && st_vector_length(kind) && st_vector_length(kind) != rule->dimensions)
            continue;
        if (st_rule_is_constraint(rule) ? !st_type_is_nested(kind)
                                        : st_search_accepts(st_rule_index_kind(rule->kind), kind))
            ret_columns[count++] = (uint32_t)column;
    }
    return count;
}

static void drop_derived_indexes(st_type_def *type)
{
    PF_ASSERT(!type->borrowed);
    for (uint32_t i = type->index_count; i-- > 0;)
        if (type->indexes[i].derived)
            st_type_drop_index(type, &type->indexes[i]);
}

sluice_status st_rule_declare_index(const st_rule *rule, st_type_def *type, sluice_error *err)
{
    uint32_t columns[ST_KEY_MEMBERS_MAX] = {0};
    st_index_def def, labeled = {0};
    drop_derived_indexes(type);
    bool fits = !st_rule_is_constraint(rule) && rule->kind != ST_RULE_POINT &&
                type->index_count < ST_SCHEMA_INDEXES_MAX && st_name_is_valid(rule->name, strlen(rule->name), false) &&
                !st_type_find_index(type, rule->name) && find_columns(rule, type, columns) == rule->count &&
                (rule->kind != ST_RULE_VECTOR || rule->dimensions) &&
                st_index_define_search(type, st_rule_index_kind(rule->kind), columns, rule->count,
                                       rule->option[0] ? rule->option : NULL, &def, NULL) == SLUICE_OK;
    for (uint32_t i = 0; i < rule->scope.count && fits; i++)
        fits = st_index_add_label(&labeled, rule->scope.labels[i], strlen(rule->scope.labels[i]), NULL) == SLUICE_OK;
    if (!fits)
        return SLUICE_OK;
    def.strings = rule->kind == ST_RULE_STRING;
    def.dimensions = st_vector_length(type->properties[columns[0]].type) ? 0 : rule->dimensions;
    st_index_take_labels(type, &def, type, &labeled);
    return st_type_add_index(type, rule->name, &def, err);
}

/* Rules that differ only in their labels share one index, since its files cover all rows. */
static sluice_status derive_index(const st_rule *rule, st_type_def *type, const uint32_t *columns, uint32_t count,
                                  sluice_error *err)
{
    const st_index_kind kind = st_rule_index_kind(rule->kind);
    const uint32_t dimensions = st_vector_length(type->properties[columns[0]].type) ? 0 : rule->dimensions;
    for (uint32_t i = 0; i < type->index_count; i++) {
        const st_index_def *def = &type->indexes[i];
        if (def->kind == kind && def->count == count && def->option == rule->option && def->dimensions == dimensions &&
            memcmp(def->properties, columns, count * sizeof *columns) == 0)
            return SLUICE_OK;
    }
    if (type->index_count == ST_SCHEMA_INDEXES_MAX)
        return SLUICE_OK;
    st_index_def def = {
        .kind = kind, .count = count, .option = rule->option, .dimensions = dimensions, .derived = true};
    const char *name = rule->name;
    memcpy(def.properties, columns, count * sizeof *columns);
    for (unsigned n = 1; !st_name_is_valid(name, strlen(name), false) || st_type_find_index(type, name); n++) {
        (void)snprintf(def.name, sizeof def.name, "index_%u", n);
        name = def.name;
    }
    return st_type_add_index(type, name, &def, err);
}

/* `needed` has a bit for each of the type's tuples. */
static sluice_status derive_tuple(const st_rule *rule, st_type_def *type, const uint32_t *columns, uint64_t *needed,
                                  sluice_error *err)
{
    static_assert(ST_SCHEMA_UNIQUES_MAX <= 64, "a bit for each tuple");
    const st_unique *unique = st_rule_tuple(rule, type);
    if (st_rule_is_key(rule, type) || (!unique && type->unique_count == ST_SCHEMA_UNIQUES_MAX))
        return SLUICE_OK;
    *needed |= UINT64_C(1) << (unique ? (uint32_t)(unique - type->uniques) : type->unique_count);
    return unique ? SLUICE_OK : st_type_add_unique(type, columns, rule->count, true, err);
}

sluice_status st_rules_derive(st_schema *schema, st_type_def *type, sluice_error *err)
{
    uint64_t needed = 0;
    drop_derived_indexes(type);
    for (uint32_t i = 0; i < schema->rule_count && (schema->open || schema->rules[i].listed); i++) {
        const st_rule *rule = &schema->rules[i];
        uint32_t columns[ST_KEY_MEMBERS_MAX];
        const uint32_t count = st_rule_extent(rule, type) == ST_NO_ROWS ? 0 : find_columns(rule, type, columns);
        const uint32_t width = rule->kind == ST_RULE_TEXT ? count : 1;
        if (st_rule_is_constraint(rule) && count == rule->count)
            PF_TRY(derive_tuple(rule, type, columns, &needed, err));
        for (uint32_t k = 0; k < count && !st_rule_is_constraint(rule); k += width)
            PF_TRY(derive_index(rule, type, columns + k, width, err));
    }
    for (uint32_t i = type->unique_count; i-- > 0;)
        if (type->uniques[i].lookup && !(needed >> i & 1))
            st_type_drop_unique(type, i);
    return SLUICE_OK;
}

static sluice_status inherit_index(st_schema *schema, st_type_def *type, const st_rule *rule, sluice_error *err)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const int column = st_type_find_property(type, rule->properties[i]);
        if (column >= 0 && !st_index_accepts(st_rule_index_kind(rule->kind), type->properties[column].type))
            return SLUICE_OK;
        if (column >= 0 || !st_type_takes_column(schema, type, rule->properties[i]))
            continue;
        uint32_t added = 0;
        const bool is_fixed = !st_type_spills(type) && st_rule_has_fixed_vector(schema, rule);
        st_type provisional = rule->dimensions ? ST_LIST_OF(ST_FLOAT64) : ST_STRING;
        if (is_fixed)
            provisional = ST_VECTOR_OF(rule->dimensions);
        PF_TRY(st_schema_add_property(schema, type->table, rule->properties[i], provisional, &added, err));
        if (is_fixed)
            st_property_fix_vector(&type->properties[added]);
    }
    PF_TRY(st_rule_declare_index(rule, type, err));
    return st_rules_derive(schema, type, err);
}

sluice_status st_rules_inherit(st_schema *schema, uint64_t table, sluice_error *err)
{
    st_type_def *type;
    bool changed = false;
    PF_TRY(st_schema_own_type(schema, table, &type, err));
    for (uint32_t i = 0; i < schema->rule_count && !type->shared; i++) {
        const st_rule *rule = &schema->rules[i];
        if (rule->listed || st_rule_is_constraint(rule) || st_rule_extent(rule, type) == ST_NO_ROWS)
            continue;
        PF_TRY(inherit_index(schema, type, rule, err));
        changed = true;
    }
    /* The first type that declares an index decides its place among the rules. */
    return changed ? st_rules_imply(schema, err) : SLUICE_OK;
}
