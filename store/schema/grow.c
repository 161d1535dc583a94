/*
 * Growing an accepted schema (grow.h).
 *
 * What an id is derived from is part of the format: a release that hashed anything else would stop merging with
 * branches grown by this one.
 */
#include "store/schema/grow.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/schema/copy.h"
#include "store/schema/extra.h"
#include "store/schema/merge.h"
#include "store/schema/rules.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SHARED        "shared"
#define NAME_STEM_MAX 240u                      /* leaves room for a suffix that makes the name unique */
#define UNDONE        (2 * ST_DERIVED_ID_FIRST) /* added to an id, it gives a mark above that of points */

/* ---- ids ---- */

bool st_schema_is_retired(const st_schema *schema, uint64_t id)
{
    for (uint32_t i = 0; i < schema->retired_count; i++)
        if (schema->retired[i] == id)
            return true;
    return false;
}

static bool is_used(const st_schema *schema, uint64_t id)
{
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (schema->types[i].table == id || st_type_find_property_id(&schema->types[i], id) >= 0)
            return true;
    return false;
}

sluice_status st_schema_retire(st_schema *schema, uint64_t id, sluice_error *err)
{
    if (id < ST_DERIVED_ID_FIRST || is_used(schema, id) || st_schema_is_retired(schema, id))
        return SLUICE_OK;
    uint64_t *retired = realloc(schema->retired, ((size_t)schema->retired_count + 1) * sizeof *retired);
    if (!retired)
        return pf_fail_memory(err);
    uint32_t at = schema->retired_count++;
    for (; at > 0 && retired[at - 1] > id; at--)
        retired[at] = retired[at - 1];
    retired[at] = id;
    schema->retired = retired;
    return SLUICE_OK;
}

sluice_status st_schema_inherit_retired(st_schema *schema, const st_schema *older, sluice_error *err)
{
    for (uint32_t i = 0; i < older->retired_count; i++) {
        const uint64_t id = older->retired[i]; /* a mark comes after its id */
        if (id < UNDONE + ST_DERIVED_ID_FIRST ||
            (st_schema_is_retired(schema, id - UNDONE) && st_schema_is_retired(older, id - UNDONE)))
            PF_TRY(st_schema_retire(schema, id, err));
    }
    for (uint32_t i = 0; i < older->type_count; i++) {
        const st_type_def *type = &older->types[i], *kept = st_schema_find_table(schema, type->table);
        if (!kept) /* the ids of its properties derive from this one */
            PF_TRY(st_schema_retire(schema, type->table, err));
        for (uint32_t p = 0; kept && p < type->property_count; p++)
            if (st_type_find_property_id(kept, type->properties[p].id) < 0)
                PF_TRY(st_schema_retire(schema, type->properties[p].id, err));
    }
    return SLUICE_OK;
}

sluice_status st_schema_mark_undone(st_schema *schema, const st_schema *a, const st_schema *b, sluice_error *err)
{
    for (uint32_t i = 0; schema->open && i < schema->retired_count && schema->retired[i] < UNDONE; i++)
        if (!st_schema_is_retired(a, schema->retired[i]) && !st_schema_is_retired(b, schema->retired[i]))
            PF_TRY(st_schema_retire(schema, schema->retired[i] + UNDONE, err));
    return SLUICE_OK;
}

sluice_status st_schema_retire_rival(st_schema *schema, uint64_t id, sluice_error *err)
{
    PF_ASSERT(id >= ST_DERIVED_ID_FIRST);
    PF_TRY(st_schema_retire(schema, id, err));
    return st_schema_retire(schema, id + UNDONE, err);
}

bool st_schema_is_undone(const st_schema *schema, uint64_t id)
{
    return st_schema_is_retired(schema, id + UNDONE);
}

static uint64_t derive_id(const st_schema *schema, const void *description, size_t length)
{
    for (uint64_t hash = pf_xxh64_of(description, length);; hash++) {
        uint64_t id = ST_DERIVED_ID_FIRST + hash % ST_DERIVED_ID_FIRST;
        if (!is_used(schema, id) && !st_schema_is_retired(schema, id))
            return id;
    }
}

/* ---- properties ---- */

static st_type_def *find_type(st_schema *schema, uint64_t table)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    PF_ALWAYS(type);
    return &schema->types[type - schema->types];
}

static uint64_t derive_property_id(const st_schema *schema, uint64_t table, st_type type, const char *name)
{
    char description[320];
    (void)snprintf(description, sizeof description, "property\n%" PRIu64 "\n%s\n%s", table, st_type_name(type), name);
    return derive_id(schema, description, strlen(description));
}

bool st_property_is_undone(const st_schema *schema, const st_schema *keeper, uint64_t table,
                           const st_property *property)
{
    if (!st_schema_is_undone(schema, property->id))
        return false;
    /* The columns that replaced it have taken the ids from the keeper's next free one on. */
    uint64_t id = derive_property_id(keeper, table, property->type, property->name);
    while (st_schema_is_undone(schema, id))
        id = ST_DERIVED_ID_FIRST + (id + 1) % ST_DERIVED_ID_FIRST;
    return !is_used(schema, id) && !st_schema_is_retired(schema, id);
}

bool st_property_was_dropped(const st_schema *schema, const st_type_def *type, const st_property *like)
{
    const uint64_t first_id = derive_property_id(&(st_schema){0}, type->table, like->type, like->name);
    return st_type_find_property(type, like->name) < 0 && st_schema_is_retired(schema, first_id);
}

void st_property_assign_id(const st_schema *schema, st_type_def *type, uint32_t index, uint64_t counted)
{
    st_property *property = &type->properties[index];
    property->id =
        property->inferred ? derive_property_id(schema, type->table, property->type, property->name) : counted;
}

static sluice_status append_property(st_schema *schema, st_type_def *type, st_property property, const char *name,
                                     sluice_error *err)
{
    PF_ASSERT(st_type_find_property(type, name) < 0);
    if (type->property_count == ST_SCHEMA_PROPERTIES_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a type would have more than %u properties",
                       ST_SCHEMA_PROPERTIES_MAX);
    st_property *properties = realloc(type->properties, ((size_t)type->property_count + 1) * sizeof *properties);
    if (!properties)
        return pf_fail_memory(err);
    type->properties = properties;
    property.id = derive_property_id(schema, type->table, property.type, name);
    property.name = strdup(name);
    if (!property.name)
        return pf_fail_memory(err);
    properties[type->property_count++] = property;
    return st_type_index_names(type, type->property_count - 1, err);
}

sluice_status st_schema_add_property(st_schema *schema, uint64_t table, const char *name, st_type type,
                                     uint32_t *ret_index, sluice_error *err)
{
    st_type_def *def;
    PF_TRY(st_schema_own_type(schema, table, &def, err));
    const st_hidden *hidden = st_hidden_find(name);
    PF_ASSERT(hidden ? hidden->nullable && hidden->type == type : st_name_is_valid(name, strlen(name), def->edge));
    (void)hidden;
    *ret_index = def->property_count;
    PF_TRY(append_property(schema, def, (st_property){.type = type, .nullable = true}, name, err));
    return st_rules_derive(schema, def, err);
}

bool st_property_has_index_or_tuple(const st_type_def *type, uint32_t property)
{
    bool has = false;

    for (uint32_t i = 0; i < type->unique_count; i++)
        for (uint32_t k = 0; k < type->uniques[i].count; k++)
            has |= type->uniques[i].properties[k] == property;
    for (uint32_t i = 0; i < type->index_count; i++)
        for (uint32_t k = 0; k < type->indexes[i].count; k++)
            has |= type->indexes[i].properties[k] == property;
    return has;
}

bool st_property_may_retype(const st_schema *schema, const st_type_def *type, uint32_t index, st_type wanted)
{
    const st_property *property = &type->properties[index];
    if (st_property_is_hidden(property) || st_property_has_check(property) || property->default_value.present ||
        (property->initial.present && !property->initial.is_null))
        return false;
    for (uint32_t i = 0; i < type->index_count; i++) { /* one without a label cannot become a listed rule */
        const st_index_def *def = &type->indexes[i];
        for (uint32_t k = 0; k < def->count && !def->derived && !st_index_label(type, def, 0); k++)
            if (def->properties[k] == index && (def->kind == ST_INDEX_VECTOR || !st_index_accepts(def->kind, wanted)))
                return false;
    }
    return !st_type_is_nested(wanted) || st_property_may_spill(schema, type, index);
}

sluice_status st_schema_retype_property(st_schema *schema, uint64_t table, uint32_t index, st_type type,
                                        sluice_error *err)
{
    st_type_def *def;
    PF_TRY(st_schema_own_type(schema, table, &def, err));
    st_property *property = &def->properties[index];
    uint64_t old = property->id;
    PF_ASSERT(st_property_may_retype(schema, def, index, type));
    PF_TRY(st_rules_before_retype(schema, def, index, type, err));
    property->id = derive_property_id(schema, table, type, property->name);
    property->type = type;
    property->guess = 0;
    PF_TRY(st_schema_retire(schema, old, err));
    return st_rules_derive(schema, def, err);
}

sluice_status st_type_add_unique(st_type_def *type, const uint32_t *properties, uint32_t count, bool lookup,
                                 sluice_error *err)
{
    PF_ASSERT(count > 0 && !type->borrowed);
    if (type->unique_count == ST_SCHEMA_UNIQUES_MAX || count > ST_KEY_MEMBERS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a type has at most %u unique constraints of %u properties each",
                       ST_SCHEMA_UNIQUES_MAX, ST_KEY_MEMBERS_MAX);
    st_unique *uniques = realloc(type->uniques, ((size_t)type->unique_count + 1) * sizeof *uniques);
    if (!uniques)
        return pf_fail_memory(err);
    type->uniques = uniques;
    uint32_t *members = malloc(count * sizeof *members);
    if (!members)
        return pf_fail_memory(err);
    memcpy(members, properties, count * sizeof *members);
    uniques[type->unique_count++] =
        (st_unique){.id = type->next_unique++, .properties = members, .count = count, .lookup = lookup};
    return SLUICE_OK;
}

void st_type_drop_unique(st_type_def *type, uint32_t index)
{
    PF_ASSERT(index < type->unique_count);
    free(type->uniques[index].properties);
    type->unique_count--;
    memmove(&type->uniques[index], &type->uniques[index + 1], (type->unique_count - index) * sizeof *type->uniques);
}

/* ---- labels ---- */

static sluice_status add_label(st_labels *labels, const char *label, sluice_error *err)
{
    if (st_label_is_valid(label, strlen(label)))
        return st_labels_add(labels, label, err);
    return pf_fail(err, SLUICE_INVALID_NAME, "a label must be 1 to 255 bytes of UTF-8 without control characters");
}

sluice_status st_schema_add_hidden(st_schema *schema, uint64_t table, const char *name, sluice_error *err)
{
    if (st_type_find_property(st_schema_find_table(schema, table), name) >= 0)
        return SLUICE_OK;
    return st_schema_add_property(schema, table, name, st_hidden_find(name)->type, &(uint32_t){0}, err);
}

bool st_property_may_spill(const st_schema *schema, const st_type_def *type, uint32_t index)
{
    return !st_property_has_check(&type->properties[index]) &&
           (!st_property_has_rule(type, index) || st_rules_can_relax(schema, type, (int)index));
}

bool st_spill_needs_growth(const st_schema *schema, const st_type_def *type, int property)
{
    return !st_type_spills(type) || (property >= 0 && st_rules_can_relax(schema, type, property));
}

sluice_status st_schema_allow_spill(st_schema *schema, uint64_t table, int property, sluice_error *err)
{
    st_type_def *type;
    PF_TRY(st_schema_own_type(schema, table, &type, err));
    PF_TRY(st_schema_add_hidden(schema, table, ST_PROPERTY_EXTRA, err));
    return st_spill_needs_growth(schema, type, property) ? st_rules_relax(schema, type, property, err) : SLUICE_OK;
}

sluice_status st_schema_allow_label(st_schema *schema, uint64_t table, const char *label, sluice_error *err)
{
    st_type_def *type;
    PF_TRY(st_schema_own_type(schema, table, &type, err));
    PF_ASSERT(!type->edge);
    if (st_label_column(type) < 0)
        PF_TRY(st_schema_add_hidden(schema, table, ST_PROPERTY_LABELS, err));
    if (!label || st_type_may_have_label(type, label))
        return SLUICE_OK;
    PF_TRY(add_label(&type->other_labels, label, err));
    return st_rules_derive(schema, type, err);
}

/* ---- types ---- */

/* Joins the parts with "_" into a name that is valid and that no other type has. */
static sluice_status name_type(const st_schema *schema, st_type_def *type, const char *const *parts, uint32_t count,
                               sluice_error *err)
{
    char stem[NAME_STEM_MAX + 1] = "", name[256];
    size_t length = 0;
    for (uint32_t i = 0; i < count; i++)
        for (const char *c = parts[i]; length < NAME_STEM_MAX && (*c || i + 1 < count); c++) {
            stem[length++] = *c && !strchr("/\\=:", *c) ? *c : '_';
            if (!*c)
                break;
        }
    while (!st_utf8_is_valid(stem, length)) /* truncated within a character */
        stem[--length] = '\0';
    if (count == 0)
        length = (size_t)snprintf(stem, sizeof stem, "unlabeled");
    const char *prefix = st_name_is_valid(stem, length, false) ? "" : "T";
    (void)snprintf(name, sizeof name, "%s%s", prefix, stem);
    for (unsigned suffix = 2; st_schema_find(schema, name); suffix++)
        (void)snprintf(name, sizeof name, "%s%s_%u", prefix, stem, suffix);
    type->name = strdup(name);
    return type->name ? SLUICE_OK : pf_fail_memory(err);
}

/* Moves `type` into the schema, which keeps nodes before edges, and gives it the key `_id`. */
static sluice_status insert_type(st_schema *schema, st_type_def *type, const pf_buffer *description,
                                 uint64_t *ret_table, sluice_error *err)
{
    if (schema->type_count == ST_SCHEMA_TYPES_MAX) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "the schema would have more than %u types", ST_SCHEMA_TYPES_MAX);
        pf_hint(err, "each connected pair of node types takes one; use a graph that was created with --shared-types");
        return SLUICE_RESOURCE_LIMIT;
    }
    st_type_def *types =
        realloc(schema->types, ((size_t)(schema->type_count | 63) + 1) * sizeof *types); /* moves rarely */
    if (!types)
        return pf_fail_memory(err);
    schema->types = types;
    st_type_normalize_labels(type);
    *ret_table = type->table = derive_id(schema, description->data, description->length);
    uint32_t at = schema->type_count++;
    for (; !type->edge && at > 0 && types[at - 1].edge; at--)
        types[at] = types[at - 1];
    types[at] = *type;
    *type = (st_type_def){0};
    types[at].key = calloc(1, sizeof *types[at].key);
    if (!types[at].key)
        return pf_fail_memory(err);
    types[at].key_count = 1;
    return append_property(schema, &types[at], (st_property){.type = ST_INT64}, ST_PROPERTY_ID, err);
}

sluice_status st_schema_add_node_type(st_schema *schema, const char *const *labels, uint32_t count, uint64_t *ret_table,
                                      sluice_error *err)
{
    st_type_def type = {.labeled = true};
    pf_buffer description = {0};
    sluice_status status;
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, add_label(&type.labels, labels[i], err));
    PF_GOTO(status, done, pf_buffer_append_text(&description, "node", err));
    for (uint32_t i = 0; i < type.labels.count; i++)
        PF_GOTO(status, done, pf_buffer_append_format(&description, err, "\n%s", type.labels.names[i]));
    PF_GOTO(status, done, name_type(schema, &type, (const char *const *)type.labels.names, type.labels.count, err));
    status = insert_type(schema, &type, &description, ret_table, err);
done:
    pf_buffer_free(&description);
    st_labels_free(&type.labels);
    free(type.name);
    return status;
}

/* `label` NULL: the shared one. */
static sluice_status add_edge_type(st_schema *schema, const char *label, uint64_t from, uint64_t to,
                                   uint64_t *ret_table, sluice_error *err)
{
    const st_type_def *source = find_type(schema, from), *target = find_type(schema, to);
    const char *const parts[] = {source->name, label ? label : SHARED, target->name};
    st_type_def type = {.edge = true,
                        .identity = ST_EDGE_KEYED,
                        .from = (uint32_t)(source - schema->types),
                        .to = (uint32_t)(target - schema->types),
                        .max_out = ST_NO_LIMIT,
                        .max_in = ST_NO_LIMIT,
                        .labeled = true,
                        .shared = !label};
    pf_buffer description = {0};
    sluice_status status;
    PF_ASSERT(!source->edge && !target->edge);
    PF_GOTO(status, done, label ? add_label(&type.labels, label, err) : SLUICE_OK);
    PF_GOTO(
        status, done,
        pf_buffer_append_format(&description, err, "edge\n%" PRIu64 "\n%" PRIu64 "\n%s", from, to, label ? label : ""));
    PF_GOTO(status, done, name_type(schema, &type, parts, 3, err));
    status = insert_type(schema, &type, &description, ret_table, err);
done:
    pf_buffer_free(&description);
    st_labels_free(&type.labels);
    free(type.name);
    return status;
}

sluice_status st_schema_add_edge_type(st_schema *schema, const char *label, uint64_t from, uint64_t to,
                                      uint64_t *ret_table, sluice_error *err)
{
    PF_ASSERT(label);
    return add_edge_type(schema, label, from, to, ret_table, err);
}

sluice_status st_schema_add_shared_type(st_schema *schema, uint64_t from, uint64_t to, uint64_t *ret_table,
                                        sluice_error *err)
{
    st_type_def type = {.labeled = true, .shared = true};
    uint8_t description[] = SHARED;
    if (from) {
        PF_TRY(add_edge_type(schema, NULL, from, to, ret_table, err));
        return append_property(schema, find_type(schema, *ret_table), (st_property){.type = ST_STRING},
                               ST_PROPERTY_LABEL, err);
    }
    PF_TRY(name_type(schema, &type, &(const char *){SHARED}, 1, err));
    const sluice_status status =
        insert_type(schema, &type, &(pf_buffer){.data = description, .length = strlen(SHARED)}, ret_table, err);
    free(type.name);
    return status;
}

/* Two branches get the same type only if its rows have the same identity in both. */
static sluice_status describe_type(const st_schema *schema, const st_type_def *type, pf_buffer *text, sluice_error *err)
{
    text->length = 0;
    PF_TRY(pf_buffer_append_format(text, err, "type\n%s", type->name));
    if (type->edge)
        PF_TRY(pf_buffer_append_format(text, err, "\n%" PRIu64 "\n%" PRIu64 "\n%s", schema->types[type->from].table,
                                       schema->types[type->to].table,
                                       type->identity == ST_EDGE_KEYED ? "keyed" : "parallel"));
    for (uint32_t i = 0; i < type->key_count; i++) {
        const st_property *member = &type->properties[type->key[i]];
        PF_TRY(pf_buffer_append_format(text, err, "\n%s\n%s", st_type_name(member->type), member->name));
    }
    return SLUICE_OK;
}

sluice_status st_schema_derive_missing_ids(st_schema *schema, sluice_error *err)
{
    pf_buffer description = {0};
    sluice_status status = SLUICE_OK;
    for (uint32_t t = 0; t < schema->type_count; t++) { /* nodes come first */
        st_type_def *type = &schema->types[t];
        if (type->table == 0) {
            PF_GOTO(status, done, describe_type(schema, type, &description, err));
            type->table = derive_id(schema, description.data, description.length);
        }
        for (uint32_t i = 0; i < type->property_count; i++) {
            st_property *property = &type->properties[i];
            if (property->id == 0)
                property->id = derive_property_id(schema, type->table, property->type, property->name);
        }
    }
done:
    pf_buffer_free(&description);
    return status;
}
