/* See placement.h. In builds with failpoints, SLUICE_TEST_OWN_TYPES=N replaces both budgets, and
 * SLUICE_TEST_CROWDED_TYPES=N makes any schema of N types crowded. */
#include "store/schema/placement.h"
#include "platform/array.h"
#include "platform/test_switch.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "store/schema/rules.h"

#define NODE_TYPES       120u  /* at least */
#define OWN_TYPES        1024u /* of both kinds: all that release 0.3.0 allows, whose programs may use their names */
#define PAIRED_TYPES     252u  /* node types whose pairs all fit */
#define CROWDED_TYPES    8192u
#define MULTIPLIED_TYPES 256u /* edge types */
#define COLUMNS          1000u
#define SHARED_COLUMNS   32u /* each costs space in every row; properties with a rule may have as many again */

static_assert((PAIRED_TYPES + 1) * (PAIRED_TYPES + 2) + OWN_TYPES <= ST_SCHEMA_TYPES_MAX, "their pairs fit");

static uint32_t budget(uint32_t usual)
{
    return (uint32_t)pf_test_switch("SLUICE_TEST_OWN_TYPES", usual);
}

static uint32_t count_node_types(const st_schema *schema)
{
    uint32_t count = 0;
    while (count < schema->type_count && !schema->types[count].edge)
        count++;
    return count;
}

/* ---- nodes ---- */

static uint32_t count_own(const st_type_def *type, const st_scope *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++)
        count += st_type_has_label(type, set->labels[i]);
    return count;
}

bool st_type_is_exactly(const st_type_def *type, const st_scope *set)
{
    return st_type_label_count(type) == set->count && count_own(type, set) == set->count;
}

static bool can_hold(const st_type_def *type, const st_scope *set)
{
    return st_type_is_exactly(type, set) || (st_scope_extent(set, type) != ST_NO_ROWS && st_type_stores_labels(type));
}

static bool is_crowded(const st_schema *schema)
{
    const int64_t forced = pf_test_switch("SLUICE_TEST_CROWDED_TYPES", 0);
    return schema->open && (forced ? schema->type_count >= forced
                                   : schema->type_count >= CROWDED_TYPES && !schema->types[PAIRED_TYPES].edge);
}

/* Would the shared type accept and store the same values? */
static bool is_replaceable(const st_type_def *type)
{
    bool replaceable = !type->shared && st_has_generated_key(type);
    for (const st_property *at = type->properties; at < type->properties + type->property_count; at++)
        replaceable &= st_property_is_hidden(at) || (st_property_is_inferred(at) && !st_property_has_check(at) &&
                                                     !at->default_value.present && st_vector_length(at->type) == 0);
    return replaceable;
}

/* A constraint is cheapest while one type has all nodes of its label. */
typedef enum preference { UNSUITED, OVERFLOW_TYPE, EXACT_LABELS, HAS_UNIQUE, HAS_KEY } preference;

static preference rate(const st_schema *schema, const st_type_def *type, const st_scope *set)
{
    if (schema->open && st_type_label_count(type) == 1 && count_own(type, set) == 1) {
        if (type->key_count > 0 && !st_has_generated_key(type))
            return HAS_KEY;
        if (st_type_declares_unique(type))
            return HAS_UNIQUE;
    }
    if (schema->open && type->shared && type->key_count > 0 && !st_has_generated_key(type))
        return set->count > 0 && can_hold(type, set) ? HAS_KEY : UNSUITED; /* other labels need not have its key */
    if (!type->shared && st_type_is_exactly(type, set))
        return EXACT_LABELS;
    return (schema->open ? type->shared : (set->count > 0 || type->shared) && can_hold(type, set)) ? OVERFLOW_TYPE
                                                                                                   : UNSUITED;
}

static const st_type_def *choose_node_type(const st_schema *schema, const st_scope *set)
{
    const st_type_def *chosen = NULL;
    preference best = UNSUITED;
    for (uint32_t i = 0; i < schema->type_count && !schema->types[i].edge; i++) {
        const preference rating = rate(schema, &schema->types[i], set);
        if (rating <= best || (is_crowded(schema) && is_replaceable(&schema->types[i])))
            continue;
        chosen = &schema->types[i];
        best = rating;
    }
    return chosen;
}

const st_type_def *st_node_type_for(const st_schema *schema, const char *const *labels, uint32_t count)
{
    const st_scope set = {.count = count, .labels = labels};
    const st_type_def *type = choose_node_type(schema, &set);
    return type && can_hold(type, &set) ? type : NULL;
}

bool st_schema_has_shared_nodes(const st_schema *schema)
{
    for (uint32_t i = 0; i < schema->type_count && !schema->types[i].edge; i++)
        if (schema->types[i].shared)
            return true;
    return false;
}

bool st_schema_shares_nodes(const st_schema *schema)
{
    return st_schema_has_shared_nodes(schema) || is_crowded(schema) ||
           count_node_types(schema) >= budget(schema->type_count < OWN_TYPES ? OWN_TYPES : NODE_TYPES);
}

sluice_status st_schema_declare_shared(st_schema *schema, sluice_error *err)
{
    uint64_t table = 0;
    schema->open = true;
    if (st_schema_has_shared_nodes(schema))
        return SLUICE_OK;
    PF_TRY(st_schema_add_shared_type(schema, 0, 0, &table, err));
    st_type_def *type = &schema->types[count_node_types(schema) - 1];
    PF_ASSERT(type->table == table && type->property_count == 1);
    type->table = type->properties[0].id = 0; /* it gets its ids with the other types */
    return SLUICE_OK;
}

sluice_status st_schema_place_node(st_schema *schema, const char *const *labels, uint32_t count, uint64_t *ret_table,
                                   sluice_error *err)
{
    const st_scope set = {.count = count, .labels = labels};
    const st_type_def *type = choose_node_type(schema, &set);
    if (type)
        *ret_table = type->table;
    else if (st_schema_shares_nodes(schema))
        PF_TRY(st_schema_add_shared_type(schema, 0, 0, ret_table, err));
    else
        return st_schema_add_node_type(schema, labels, count, ret_table, err);
    for (uint32_t i = 0; i < count && !(type && st_type_is_exactly(type, &set)); i++)
        PF_TRY(st_schema_allow_label(schema, *ret_table, labels[i], err));
    return SLUICE_OK;
}

/* ---- relationships ---- */

static uint16_t *chain_of(const st_pair_index *index, uint64_t from, uint64_t to)
{
    return &index->first[pf_xxh64_of((uint64_t[]){from, to}, 2 * sizeof from) % ST_SCHEMA_TYPES_MAX];
}

/* `index` may be NULL. Position 0 is never that of an edge type. */
static const st_type_def *choose_edge_type(const st_pair_index *index, const st_schema *schema, const char *label,
                                           uint64_t from, uint64_t to)
{
    const st_type_def *shared = NULL;
    for (uint32_t i = index ? *chain_of(index, from, to) : 1; i > 0 && i < schema->type_count;
         i = index ? index->next[i] : i + 1) {
        const st_type_def *type = &schema->types[i];
        if (!type->edge || schema->types[type->from].table != from || schema->types[type->to].table != to)
            continue;
        if (st_type_has_label(type, label))
            return type;
        shared = type->shared && !shared ? type : shared;
    }
    return shared;
}

static const st_type_def *if_ready(const st_schema *schema, const char *label, const st_type_def *type)
{
    return type && (!type->shared || st_labels_has(&schema->shared_labels, label)) ? type : NULL;
}

const st_type_def *st_edge_type_for(const st_schema *schema, const char *label, uint64_t from, uint64_t to)
{
    return if_ready(schema, label, choose_edge_type(NULL, schema, label, from, to));
}

sluice_status st_pair_index_find(st_pair_index *index, const st_schema *schema, const char *label, uint64_t from,
                                 uint64_t to, const st_type_def **ret_type, sluice_error *err)
{
    static_assert(ST_SCHEMA_TYPES_MAX <= UINT16_MAX, "a chain holds any position");
    if (!index->first) {
        PF_TRY(PF_NEW(index->first, (size_t)2 * ST_SCHEMA_TYPES_MAX, err));
        index->next = index->first + ST_SCHEMA_TYPES_MAX;
    }
    for (; index->count < schema->type_count; index->count++) {
        const st_type_def *type = &schema->types[index->count];
        if (!type->edge)
            continue;
        uint16_t *link = chain_of(index, schema->types[type->from].table, schema->types[type->to].table);
        while (*link)
            link = &index->next[*link];
        *link = (uint16_t)index->count;
    }
    *ret_type = if_ready(schema, label, choose_edge_type(index, schema, label, from, to));
    return SLUICE_OK;
}

void st_pair_index_free(st_pair_index *index)
{
    free(index->first);
}

sluice_status st_schema_place_edge(st_schema *schema, const char *label, uint64_t from, uint64_t to,
                                   uint64_t *ret_table, sluice_error *err)
{
    const st_type_def *type = choose_edge_type(NULL, schema, label, from, to);
    const uint32_t nodes = count_node_types(schema);
    if (!st_label_is_valid(label, strlen(label)))
        return pf_fail(err, SLUICE_INVALID_NAME, "a label has 1 to 255 bytes and no control characters");
    if (type)
        *ret_table = type->table;
    else if (schema->type_count - nodes < budget(nodes < OWN_TYPES ? OWN_TYPES - nodes : 0) &&
             !st_schema_find_table(schema, from)->shared && !st_schema_find_table(schema, to)->shared)
        return st_schema_add_edge_type(schema, label, from, to, ret_table, err);
    else
        PF_TRY(st_schema_add_shared_type(schema, from, to, ret_table, err));
    return type && !type->shared ? SLUICE_OK : st_labels_add(&schema->shared_labels, label, err);
}

bool st_schema_is_multiplied(const st_schema *schema)
{
    uint32_t count = 0;
    for (uint32_t i = 0; schema->open && i < schema->type_count && count < MULTIPLIED_TYPES; i++)
        count += schema->types[i].edge && !schema->types[i].shared && st_has_generated_key(&schema->types[i]);
    return count == MULTIPLIED_TYPES;
}

/* ---- properties ---- */

bool st_type_takes_column(const st_schema *schema, const st_type_def *type, const char *name)
{
    if (!st_name_is_valid(name, strlen(name), type->edge) ||
        type->property_count >= (type->shared ? 2 * SHARED_COLUMNS : COLUMNS))
        return false;
    if (!type->shared || type->property_count < SHARED_COLUMNS)
        return true;
    for (uint32_t i = 0; i < schema->rule_count; i++)
        for (uint32_t k = 0; k < schema->rules[i].count; k++)
            if (strcmp(schema->rules[i].properties[k], name) == 0 &&
                st_rule_extent(&schema->rules[i], type) != ST_NO_ROWS)
                return true;
    return false;
}
