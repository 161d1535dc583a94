/*
 * Hashes by which a row of an input is paired with one of several parallel relationships (pairs.c).
 *
 * Invariant: a row and a stored relationship have the same hash if their values are equal in each property that the input gives,
 * whether a value lies in a column or in `_extra`. A directory named COLUMN=VALUE also gives a property. So does each name that
 * any row of the input has in its own column `_extra`.
 */
#include "ops/input/bind/binder.h"
#include "ops/input/bind/points.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/schema/points.h"

/* Equal numbers get the same hash, whatever their types. `name` is the hash of the property's. */
static sluice_status add_typed(bind_state *binder, uint64_t name, st_typed value, uint64_t *sum, sluice_error *err)
{
    const st_datum datum = value.datum;
    int64_t integer;
    int32_t small;
    double real;

    if (value.type == ST_STRING) {
        *sum += st_mix(pf_xxh64_of(datum.bytes, datum.length) + name);
        return SLUICE_OK;
    }
    if (value.type == ST_INT32) {
        memcpy(&small, datum.bytes, sizeof small);
        integer = small;
    } else if (value.type == ST_INT64 || value.type == ST_FLOAT64) {
        memcpy(&integer, datum.bytes, sizeof integer);
        memcpy(&real, datum.bytes, sizeof real);
        const bool fits = real > -0x1p63 && real < 0x1p63; // cppcheck-suppress incorrectLogicOperator
        if (value.type == ST_FLOAT64 && fits && real == (double)(int64_t)real)
            integer = (int64_t)real;
    } else {
        binder->bytes.length = 0;
        PF_TRY(st_canonical_input(value.type, datum, bind_reads_point_tags(binder), &binder->bytes, err));
        integer = (int64_t)st_canonical_hash(st_bytes_of(&binder->bytes));
    }
    *sum += st_mix(st_mix((uint64_t)integer) + name);
    return SLUICE_OK;
}

static sluice_status add_member(bind_state *binder, uint64_t name, const st_node *member, uint64_t *sum,
                                sluice_error *err)
{
    st_typed value = {0};

    if (member->kind != ST_NODE_OBJECT && member->kind != ST_NODE_ARRAY) {
        PF_TRY(st_member_value(&binder->scratch, member, st_schema_has_points(binder->base), &value, err));
    } else {
        binder->text.length = 0;
        PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, &binder->text, err));
        value = (st_typed){ST_JSON, st_bytes_of(&binder->text)};
    }
    return value.datum.bytes ? add_typed(binder, name, value, sum, err) : SLUICE_OK;
}

static sluice_status add_value(bind_state *binder, uint64_t name, st_typed value, uint64_t *sum, sluice_error *err)
{
    st_tree *tree = NULL;

    if (value.type != ST_JSON)
        return add_typed(binder, name, value, sum, err);
    PF_TRY(st_tree_parse(value.datum.bytes, value.datum.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const sluice_status status = add_member(binder, name, st_tree_root(tree), sum, err);
    st_tree_free(tree);
    return status;
}

/* A new property would make every row differ from every stored relationship. */
static bool is_hashed(const bind_field *field)
{
    return field->role == BIND_PROPERTY && !field->is_new && !field->is_omitted;
}

static bool is_new_member(const bind_input *input, uint32_t number)
{
    return number > 0 && number <= BIND_EXAMINED_MEMBERS && (input->new_members >> (number - 1) & 1);
}

uint32_t bind_count_hashed(const bind_input *input)
{
    uint32_t count = (uint32_t)input->members.ends.count - (uint32_t)__builtin_popcountll(input->new_members);

    for (size_t i = 0; i < input->fields.count; i++)
        count += is_hashed(&input->fields.items[i]);
    IMP_EACH (const wk_partition, partition, bind_directories_of(input))
        count += bind_find_field(input, partition->name) == IMP_NONE;
    return count;
}

st_typed bind_find_default(const st_type_def *type, const char *name, float *room)
{
    const int at = st_type_find_property(type, name);

    if (at < 0)
        return (st_typed){0};
    return (st_typed){type->properties[at].type, st_value_datum(&type->properties[at].default_value, room)};
}

/* Does the loader fill a property of the type from this directory? */
static bool fills_property(const bind_input *input, const st_type_def *type, const wk_partition *partition)
{
    return !wk_partition_find(partition->next, partition->name) &&
           bind_find_field(input, partition->name) == IMP_NONE && st_visible_property(type, partition->name) >= 0;
}

/* ---- a row of the input ---- */

/* The loader reports a value that does not fit its column. */
static sluice_status add_row_directories(bind_state *binder, const st_type_def *type, uint64_t *sum, sluice_error *err)
{
    const bind_input *input = binder->input;
    float room;

    IMP_EACH (const wk_partition, partition, bind_directories_of(input)) {
        if (!fills_property(input, type, partition))
            continue;
        st_typed value = bind_find_default(type, partition->name, &room);
        if (partition->value && wk_parse_spelled(&input->table->dialect.spelling, true, value.type, (st_text_style){0},
                                                 (st_datum){partition->value, strlen(partition->value)},
                                                 &binder->job->datum, &value.datum, NULL) != SLUICE_OK)
            continue;
        if (value.datum.bytes)
            PF_TRY(add_value(binder, pf_xxh64_of(partition->name, strlen(partition->name)), value, sum, err));
    }
    return SLUICE_OK;
}

sluice_status bind_parse_members(const wk_cell *cell, st_extra *ret_members, sluice_error *err)
{
    uint64_t faulty_line = 0;

    *ret_members = (st_extra){0};
    if (!cell)
        return SLUICE_OK;
    const sluice_status status = st_tree_parse(cell->text, cell->length, ST_JSON_VALUE_NODES, &ret_members->tree,
                                               &(const char *){0}, &faulty_line, err);
    if (status == SLUICE_OK && st_tree_root(ret_members->tree)->kind == ST_NODE_OBJECT)
        ret_members->first = st_tree_root(ret_members->tree)->first;
    if (status != SLUICE_INPUT_SYNTAX && !(status == SLUICE_RESOURCE_LIMIT && faulty_line > 0))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static uint32_t absent_member_flag(const bind_input *input, uint32_t number)
{
    return bind_absent_flag((uint32_t)input->fields.count + number - 1);
}

/* The value of a field hides the member with its name. */
static sluice_status add_row_members(bind_state *binder, const st_node *first, bind_row_hash *hash, sluice_error *err)
{
    const bind_input *input = binder->input;
    bool is_given[BIND_EXAMINED_MEMBERS + 1] = {false};

    IMP_EACH (const st_node, member, first) {
        const uint32_t number = bind_texts_find(&input->members, (st_datum){member->name, member->name_length});
        const uint32_t column = bind_find_field(input, member->name);
        if (number <= BIND_EXAMINED_MEMBERS)
            is_given[number] = true;
        if (member->kind == ST_NODE_NULL || (column != IMP_NONE && input->fields.items[column].value.present))
            continue;
        if (is_new_member(input, number)) {
            hash->flags |= BIND_HAS_NEW_PROPERTY;
            continue;
        }
        hash->has_spilled_field |= column != IMP_NONE;
        PF_TRY(add_member(binder, pf_xxh64_of(member->name, member->name_length), member,
                          column == IMP_NONE ? &hash->indirect : &hash->all, err));
    }
    for (uint32_t number = 1; number <= input->members.ends.count && number <= BIND_EXAMINED_MEMBERS; number++)
        hash->flags |= is_given[number] ? 0 : absent_member_flag(input, number);
    return SLUICE_OK;
}

/* As in wk_rows_cell, for a field without a value. */
static bool takes_default(const bind_input *input, uint32_t column, const st_type_def *type)
{
    const bind_field *field = &input->fields.items[column];
    const int at = st_type_find_property(type, field->name);

    if (at < 0 || (field->options && field->options->empty_is_null))
        return false;
    return input->table->cells[column].kind == WK_CELL_ABSENT || !type->properties[at].nullable;
}

static sluice_status add_row_fields(bind_state *binder, const st_type_def *type, bind_row_hash *hash, sluice_error *err)
{
    const bind_input *input = binder->input;
    float room;

    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (bind_may_lack_cells(input) && input->table->cells[i].kind == WK_CELL_ABSENT)
            hash->flags |= bind_absent_flag(i);
        if (field->is_new && field->role == BIND_PROPERTY && field->value.present)
            hash->flags |= BIND_HAS_NEW_PROPERTY;
        if (!is_hashed(field))
            continue;
        const bool gets_default = !field->value.present && takes_default(input, i, type);
        const st_typed value = gets_default ? bind_find_default(type, field->name, &room)
                                            : (st_typed){field->value.type, field->value.datum};
        if (value.datum.bytes)
            PF_TRY(add_value(binder, field->name_hash, value, &hash->all, err));
    }
    return SLUICE_OK;
}

sluice_status bind_hash_row(bind_state *binder, const st_type_def *type, bind_row_hash *ret_hash, sluice_error *err)
{
    *ret_hash = (bind_row_hash){0};
    PF_TRY(add_row_fields(binder, type, ret_hash, err));
    PF_TRY(add_row_directories(binder, type, &ret_hash->indirect, err));
    if (binder->input->members.ends.count > 0) {
        st_extra members;
        PF_TRY(bind_parse_members(bind_cell(binder->input, BIND_EXTRA), &members, err));
        const sluice_status status = add_row_members(binder, members.first, ret_hash, err);
        st_tree_free(members.tree);
        PF_TRY(status);
    }
    ret_hash->all += ret_hash->indirect;
    return SLUICE_OK;
}

bool bind_has_name(const bind_input *input, const st_named *property)
{
    return bind_find_field(input, property->name) != IMP_NONE ||
           bind_texts_find(&input->members, (st_datum){property->name, property->length}) > 0;
}

bool bind_row_lacks(const bind_input *input, uint32_t flags, const st_named *property)
{
    const uint32_t column = bind_find_field(input, property->name);
    const uint32_t member = bind_texts_find(&input->members, (st_datum){property->name, property->length});

    if (member > 0 && member <= BIND_EXAMINED_MEMBERS && !(flags & absent_member_flag(input, member)))
        return false;
    if (column != IMP_NONE)
        return flags & bind_absent_flag(column);
    return property->column < 0 || !wk_partition_find(bind_directories_of(input), property->name);
}

/* ---- a stored relationship ---- */

static sluice_status add_stored_value(bind_state *binder, const st_properties *row, st_named property, uint64_t *sum,
                                      sluice_error *err)
{
    const uint64_t name = pf_xxh64_of(property.name, property.length);
    const st_node *member = st_named_member(&property);

    if (!st_named_in_column(row, &property))
        return member ? add_member(binder, name, member, sum, err) : SLUICE_OK;
    const st_column *values = &row->columns[property.column];
    return add_value(binder, name, (st_typed){values->type, st_column_datum(values, row->row)}, sum, err);
}

static sluice_status add_stored_values(bind_state *binder, const st_properties *row, bind_hashed which, uint64_t *sum,
                                       sluice_error *err)
{
    const bind_input *input = binder->input;

    if (which == BIND_HASH_EVERY_PROPERTY) {
        for (st_named property = {0}; st_properties_next(row, &property);)
            PF_TRY(add_stored_value(binder, row, property, sum, err));
        return SLUICE_OK;
    }
    for (uint32_t i = 0; which == BIND_HASH_GIVEN && i < input->fields.count; i++)
        if (is_hashed(&input->fields.items[i]))
            PF_TRY(add_stored_value(binder, row, st_properties_find(row, input->fields.items[i].name), sum, err));
    IMP_EACH (const wk_partition, partition, bind_directories_of(input))
        if (fills_property(input, row->type, partition))
            PF_TRY(add_stored_value(binder, row, st_properties_find(row, partition->name), sum, err));
    for (st_named property = {0}; input->members.ends.count > 0 && st_properties_next(row, &property);)
        if (bind_texts_find(&input->members, (st_datum){property.name, property.length}) &&
            bind_find_field(input, property.name) == IMP_NONE)
            PF_TRY(add_stored_value(binder, row, property, sum, err));
    return SLUICE_OK;
}

sluice_status bind_hash_stored(bind_state *binder, st_element element, bind_hashed which, uint64_t *ret_hash,
                               sluice_error *err)
{
    st_properties row = st_properties_of(element.reader->type);
    st_row_cursor cursor = {.reader = element.reader};
    sluice_status status;

    *ret_hash = 0;
    if (which == BIND_HASH_INDIRECT && !bind_directories_of(binder->input) && binder->input->members.ends.count == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_cursor_load(&cursor, element.place, err));
    PF_GOTO(status, done, st_properties_read(&row, cursor.columns, cursor.row, err));
    PF_GOTO(status, done, add_stored_values(binder, &row, which, ret_hash, err));
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}

sluice_status bind_count_given(bind_state *binder, st_element element, uint32_t *count, sluice_error *err)
{
    st_properties row = st_properties_of(element.reader->type);
    st_row_cursor cursor = {.reader = element.reader};
    sluice_status status;

    PF_GOTO(status, done, st_row_cursor_load(&cursor, element.place, err));
    PF_GOTO(status, done, st_properties_read(&row, cursor.columns, cursor.row, err));
    for (st_named property = {0}; st_properties_next(&row, &property);)
        *count += !bind_row_lacks(binder->input, 0, &property);
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}
