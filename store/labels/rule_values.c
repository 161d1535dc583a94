/*
 * See rule_values.h. A property's value is that of its column or, if that is null or absent, its member of `_extra`.
 */
#include "store/labels/rule_values.h"
#include "store/labels/element_text.h"
#include "store/read/cell.h"
#include "store/read/memos.h"
#include "store/read/schema_search.h"
#include "store/schema/extra.h"
#include "store/schema/points.h"

#define WINDOW_BYTES 65536u /* of values that a scan reads ahead */

enum { LABELS, EXTRA, MEMBERS, SLOTS = MEMBERS + ST_KEY_MEMBERS_MAX };

typedef struct binding { /* a rule in one type */
    const st_rule *rule;
    bool has_points; /* set by bind_values */
    const st_type_def *type;
    int at[SLOTS]; /* positions in the layout; -1: the column is absent or not needed */
    st_column columns[SLOTS];
} binding;

static uint32_t ends_of(const st_type_def *type)
{
    return type->edge ? 2 : 0;
}

/* False if no row can have a value. */
static bool bind_rule(binding *bound, const st_rule *rule, const st_type_def *type)
{
    const st_extent extent = st_rule_extent(rule, type);
    PF_ASSERT(rule->count > 0 && rule->count <= ST_KEY_MEMBERS_MAX);
    if (extent == ST_NO_ROWS)
        return false;
    bound->rule = rule;
    bound->type = type;
    bound->at[LABELS] = extent == ST_SOME_ROWS ? st_label_column(type) : -1;
    bound->at[EXTRA] = st_extra_column(type);
    for (uint32_t i = 0; i < rule->count; i++) {
        const int property = st_visible_property(type, rule->properties[i]);
        if (property < 0 && bound->at[EXTRA] < 0)
            return false;
        bound->at[MEMBERS + i] = property < 0 ? -1 : property + (int)ends_of(type);
    }
    return true;
}

static bool bind_values(binding *bound, const st_rule *rule, const st_schema *schema, const st_type_def *type)
{
    bound->has_points = st_schema_has_points(schema);
    return bind_rule(bound, rule, type);
}

/* ---- what the schema shows ---- */

bool st_rule_reaches(const st_rule *rule, const st_type_def *type)
{
    binding bound;
    return bind_rule(&bound, rule, type);
}

bool st_rule_is_declared(const st_rule *rule, const st_type_def *type)
{
    const st_unique *tuple = st_rule_tuple(rule, type);
    return (tuple && !tuple->lookup) || st_rule_is_key(rule, type);
}

bool st_rule_is_spread(const st_schema *schema, const st_rule *rule)
{
    uint32_t reached = 0;
    if (!st_rule_is_constraint(rule) || rule->scope.type)
        return false;
    for (uint32_t i = 0; i < schema->type_count && (rule->scope.edges || !schema->types[i].edge); i++)
        if (st_rule_reaches(rule, &schema->types[i]) &&
            (reached++ > 0 || !st_rule_is_declared(rule, &schema->types[i])))
            return true;
    return false;
}

static bool reaches_type(const st_schema *schema, uint32_t rule, uint32_t type)
{
    return st_rule_reaches(&schema->rules[rule], &schema->types[type]);
}

uint32_t st_rule_next_type(const st_snapshot *snapshot, const st_rule *rule, uint32_t first)
{
    const st_schema *schema = snapshot->view->schema;
    const uintptr_t index = ((uintptr_t)rule - (uintptr_t)schema->rules) / sizeof *rule;
    if (index < schema->rule_count) /* the caller has not made it up */
        return st_schema_search(snapshot, reaches_type, (uint32_t)index, first, schema->type_count);
    while (first < schema->type_count && !st_rule_reaches(rule, &schema->types[first]))
        first++;
    return first;
}

bool st_rule_is_nested(const st_rule *rule, const st_type_def *type)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const int property = st_visible_property(type, rule->properties[i]);
        if (property >= 0 && st_type_is_nested(type->properties[property].type))
            return !st_rule_tuple(rule, type);
    }
    return false;
}

/* ---- the value of a row ---- */

static st_datum cell_of(const binding *bound, uint32_t slot, uint64_t row)
{
    const st_column *column = &bound->columns[slot];
    return bound->at[slot] < 0 || st_column_is_null(column, row) ? ((st_datum){0}) : st_column_datum(column, row);
}

static sluice_status append_member(const binding *bound, uint32_t i, uint64_t row, st_extra *extra, pf_buffer *value,
                                   sluice_error *err)
{
    const st_datum cell = cell_of(bound, MEMBERS + i, row);
    const char *name = bound->rule->properties[i];
    float narrow;
    if (!cell.bytes) {
        if (!extra->tree && bound->at[EXTRA] >= 0)
            PF_TRY(st_extra_read(&bound->columns[EXTRA], row, extra, err));
        return st_canonical_node(st_extra_find(extra, name, strlen(name)), bound->has_points, value, err);
    }
    const st_type stored = bound->columns[MEMBERS + i].type;
    if (stored != ST_FLOAT32 ||
        bound->type->properties[bound->at[MEMBERS + i] - (int)ends_of(bound->type)].type == stored)
        return st_canonical_datum(stored, cell, value, err);
    memcpy(&narrow, cell.bytes, sizeof narrow); /* the fragment is older than the property's widening */
    return st_canonical_datum(ST_FLOAT64, (st_datum){&(double){(double)narrow}, sizeof(double)}, value, err);
}

/* Appends nothing if the row has no value. */
static sluice_status append_value(const binding *bound, uint64_t row, pf_buffer *value, sluice_error *err)
{
    const size_t start = value->length;
    st_extra extra = {0};
    sluice_status status = SLUICE_OK;
    if (bound->at[LABELS] >= 0 && !st_scope_has_row(&bound->rule->scope, bound->type, cell_of(bound, LABELS, row)))
        return SLUICE_OK;
    for (uint32_t i = 0; i < bound->rule->count && status == SLUICE_OK; i++)
        status = append_member(bound, i, row, &extra, value, err);
    st_tree_free(extra.tree);
    if (status != SLUICE_OK || st_canonical_has_null((st_datum){value->data + start, value->length - start}))
        value->length = start;
    return status;
}

/* The columns of the batch that has this row, as st_element_column gives them. */
static sluice_status load(binding *bound, st_element element, uint64_t *ret_row, sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(element.reader, (uint32_t)(element.place >> 32), &fragment, err));
    st_fragment_locate(fragment, (uint32_t)element.place, &batch, ret_row ? ret_row : &(uint64_t){0});
    const st_row_at at = {fragment, batch, .row = ret_row ? *ret_row : ST_EVERY_ROW};
    for (uint32_t i = 0; i < MEMBERS + bound->rule->count; i++)
        if (bound->at[i] >= 0)
            PF_TRY(st_reader_cell(element.reader, at, (uint32_t)bound->at[i], &bound->columns[i], NULL, err));
    return SLUICE_OK;
}

sluice_status st_rule_value(const st_rule *rule, st_element row, pf_buffer *value, sluice_error *err)
{
    binding bound;
    uint64_t at = 0;
    value->length = 0;
    if (!bind_values(&bound, rule, row.reader->schema, row.reader->type))
        return SLUICE_OK;
    PF_TRY(load(&bound, row, &at, err));
    return append_value(&bound, at, value, err);
}

sluice_status st_rule_value_in(const st_rule *rule, const st_schema *schema, const st_type_def *type,
                               const st_column *columns, uint64_t row, pf_buffer *value, sluice_error *err)
{
    binding bound;
    value->length = 0;
    if (!bind_values(&bound, rule, schema, type))
        return SLUICE_OK;
    for (uint32_t i = 0; i < MEMBERS + rule->count; i++)
        if (bound.at[i] >= 0)
            bound.columns[i] = columns[bound.at[i]];
    return append_value(&bound, row, value, err);
}

sluice_status st_element_in_scope(st_element row, const st_scope *scope, bool *ret_in, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    const st_extent extent = st_scope_extent(scope, type);
    st_datum cell;
    *ret_in = extent == ST_ALL_ROWS;
    if (extent != ST_SOME_ROWS)
        return SLUICE_OK;
    PF_TRY(st_element_cell(row, st_label_column(type), &cell, err));
    *ret_in = st_scope_has_row(scope, type, cell);
    return SLUICE_OK;
}

/* ---- scans ---- */

typedef struct value_scan {
    binding *bound;
    st_table_reader *reader;
    st_valued_fn *each;
    void *context;
    pf_buffer values;
} value_scan;

/* The values of a window are copied first, since a callback may invalidate the columns. */
static sluice_status scan_batch(void *context, uint32_t fragment, uint64_t first, st_key_batch *batch,
                                sluice_error *err)
{
    value_scan *scan = context;
    size_t starts[ST_ROW_WINDOW + 1];
    for (uint32_t done = 0, count; done < batch->count; done += count) {
        starts[0] = scan->values.length = 0;
        PF_TRY(load(scan->bound, (st_element){scan->reader, ST_PLACE(fragment, first)}, NULL, err));
        for (count = 0; count < ST_ROW_WINDOW && done + count < batch->count && starts[count] < WINDOW_BYTES; count++) {
            PF_TRY(append_value(scan->bound, batch->rows[done + count], &scan->values, err));
            starts[count + 1] = scan->values.length;
        }
        for (uint32_t i = 0; i < count; i++)
            if (starts[i + 1] > starts[i])
                PF_TRY(scan->each(scan->context,
                                  (st_element){scan->reader, ST_PLACE(fragment, first + batch->rows[done + i])},
                                  (st_datum){scan->values.data + starts[i], starts[i + 1] - starts[i]}, err));
    }
    return SLUICE_OK;
}

sluice_status st_rule_scan(const st_rule *rule, st_table_reader *reader, const st_row_set *places, st_watch watch,
                           st_valued_fn *each, void *context, sluice_error *err)
{
    binding bound;
    value_scan scan = {&bound, reader, each, context, {0}};
    if (!bind_values(&bound, rule, reader->schema, reader->type))
        return SLUICE_OK;
    const sluice_status status =
        st_hash_rows(&(st_hash_walk){reader, places, .batch = scan_batch, .context = &scan, .watch = watch}, err);
    pf_buffer_free(&scan.values);
    return status;
}

/* ---- lookups ---- */

/* Leaves key->count as it is if the property's column cannot hold the value. */
static sluice_status add_key_member(const st_property *property, st_datum value, st_key_values *key, sluice_error *err)
{
    const uint32_t i = key->count;
    st_datum_room room = {0};
    st_datum datum = {0};
    sluice_status status = st_canonical_to_datum(value, property->type, &room, &datum, err);
    if (status != SLUICE_OK || !datum.bytes)
        goto done;
    PF_GOTO(status, done,
            st_column_builder_new(&(st_column_spec){property->name, .type = property->type}, &key->builders[i], err));
    PF_GOTO(status, done, st_append_datum(key->builders[i], datum, err));
    st_builder_view(key->builders[i], &key->views[i]);
    key->columns[key->count++] = &key->views[i];
done:
    pf_buffer_free(&room.buffer);
    return status;
}

sluice_status st_rule_key(const st_rule *rule, const st_type_def *type, st_datum value, st_key_values *ret_key,
                          sluice_error *err)
{
    const st_unique *tuple = st_rule_tuple(rule, type);
    const uint32_t *order = st_rule_is_key(rule, type) ? type->key : tuple ? tuple->properties : NULL;
    *ret_key = (st_key_values){0};
    for (uint32_t i = 0; i < rule->count && ret_key->count == i; i++) {
        const int property = order ? (int)order[i] : st_visible_property(type, rule->properties[i]);
        st_datum rest = value;
        if (property < 0)
            break;
        for (uint32_t k = 0; strcmp(rule->properties[k], type->properties[property].name) != 0; k++)
            (void)st_canonical_next(&rest);
        PF_TRY(add_key_member(&type->properties[property], st_canonical_next(&rest), ret_key, err));
    }
    if (ret_key->count < rule->count)
        ret_key->count = 0;
    return SLUICE_OK;
}

typedef struct lookup {
    binding *bound;
    st_table_reader *reader;
    st_datum value;
    st_row_places candidates;
} lookup;

static sluice_status take_match(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return PF_ARRAY_PUSH(&((lookup *)context)->candidates, err, ST_PLACE(fragment, position));
}

/* By the first nested column. */
static sluice_status probe_nested(lookup *sought, sluice_error *err)
{
    const st_type_def *type = sought->bound->type;
    const int *at = &sought->bound->at[MEMBERS];
    st_datum rest = sought->value;
    for (; *at < 0 || !st_type_is_nested(type->properties[*at - (int)ends_of(type)].type); at++)
        (void)st_canonical_next(&rest);
    return st_select_nested_equal(sought->reader, (uint32_t)*at, st_canonical_next(&rest), &(st_effort){0},
                                  &sought->candidates, err);
}

static sluice_status probe_columns(lookup *sought, const st_key_values *key, sluice_error *err)
{
    const binding *bound = sought->bound;
    const st_unique *tuple = st_rule_tuple(bound->rule, bound->type);
    uint32_t columns[ST_KEY_MEMBERS_MAX];
    if (st_rule_is_key(bound->rule, bound->type))
        return st_table_each_match(sought->reader, ST_RUN_KEY, 0, key->columns, key->count, 0, take_match, sought, err);
    if (tuple)
        return st_table_each_match(sought->reader, ST_RUN_UNIQUE, tuple->id, key->columns, key->count, 0, take_match,
                                   sought, err);
    for (uint32_t i = 0; i < key->count; i++)
        columns[i] = (uint32_t)bound->at[MEMBERS + i];
    const st_equality equality = {columns, key->columns, key->count};
    return st_select_equal(sought->reader, &equality, &(st_effort){0}, &sought->candidates, err);
}

/* Any property may be the one in `_extra`. One without a column must be, so the rarest of those is enough. */
static sluice_status probe_extra(lookup *sought, sluice_error *err)
{
    const st_rule *rule = sought->bound->rule;
    st_row_places *places = &sought->candidates;
    st_datum rest = sought->value;
    size_t first = 0, fewest = SIZE_MAX;
    for (uint32_t i = 0; i < rule->count && fewest > 0; i++) {
        const size_t before = places->count;
        PF_TRY(st_select_extra_equal(sought->reader, rule->properties[i], strlen(rule->properties[i]),
                                     st_canonical_next(&rest), &(st_effort){0}, places, err));
        if (sought->bound->at[MEMBERS + i] < 0 && places->count - before < fewest) {
            first = before;
            fewest = places->count - before;
        }
    }
    if (fewest < places->count) {
        memmove(places->items, places->items + first, fewest * sizeof *places->items);
        places->count = fewest;
    }
    return SLUICE_OK;
}

static sluice_status confirm(lookup *sought, pf_buffer *value, st_elements *found, sluice_error *err)
{
    PF_ARRAY_SORT(&sought->candidates, pf_compare_u64);
    for (size_t i = 0; i < sought->candidates.count; i++) {
        const st_element element = {sought->reader, sought->candidates.items[i]};
        uint64_t row = 0;
        if (i > 0 && element.place == sought->candidates.items[i - 1])
            continue;
        value->length = 0;
        PF_TRY(load(sought->bound, element, &row, err));
        PF_TRY(append_value(sought->bound, row, value, err));
        if (st_canonical_equal(st_bytes_of(value), sought->value))
            PF_TRY(PF_ARRAY_PUSH(found, err, element));
    }
    return SLUICE_OK;
}

sluice_status st_rule_find_in(const st_rule *rule, st_table_reader *reader, st_datum value, st_elements *found,
                              sluice_error *err)
{
    const unsigned probed = reader->probed; /* a write reads the rule's value, not this table's runs */
    binding bound;
    lookup sought = {&bound, reader, value, {0}};
    st_key_values key = {0};
    pf_buffer room = {0};
    sluice_status status;
    if (value.length == 0 || !bind_values(&bound, rule, reader->schema, reader->type))
        return SLUICE_OK;
    PF_GOTO(status, done,
            st_rule_is_nested(rule, reader->type) ? probe_nested(&sought, err)
                                                  : st_rule_key(rule, reader->type, value, &key, err));
    if (key.count > 0)
        PF_GOTO(status, done, probe_columns(&sought, &key, err));
    if (bound.at[EXTRA] >= 0 && !st_rule_is_declared(rule, reader->type))
        PF_GOTO(status, done, probe_extra(&sought, err));
    status = confirm(&sought, &room, found, err);
done:
    reader->probed = probed;
    st_key_values_free(&key);
    pf_buffer_free(&room);
    free(sought.candidates.items);
    return status;
}

sluice_status st_rule_find(const st_rule *rule, st_snapshot *snapshot, st_datum value, st_elements *found,
                           sluice_error *err)
{
    const st_schema *schema = snapshot->view->schema;
    for (uint32_t i = 0; (i = st_rule_next_type(snapshot, rule, i)) < schema->type_count; i++) {
        st_table_reader *reader = NULL;
        PF_TRY(st_table_reader_get(snapshot, schema->types[i].table, &reader, err));
        PF_TRY(st_rule_find_in(rule, reader, value, found, err));
    }
    return SLUICE_OK;
}
