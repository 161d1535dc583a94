/*
 * Hashes by which a row of an input is paired with one of several parallel relationships (pairs.c).
 *
 * Invariant: a row and a stored relationship have the same hash if their values are equal in each property that the input gives,
 * whether a value lies in a column or in `_extra`. A directory named COLUMN=VALUE also gives a property.
 */
#include "ops/bind/binder.h"
#include "store/format/mix.h"
#include "store/labels/element_text.h"
#include "store/schema/row_properties.h"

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
        PF_TRY(st_canonical_datum(value.type, datum, &binder->bytes, err));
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
        PF_TRY(st_member_value(&binder->scratch, member, &value, err));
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
    return field->role == BIND_PROPERTY && !field->is_new;
}

uint32_t bind_count_hashed(const bind_input *input)
{
    uint32_t count = 0;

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

/* The property of the type that the loader fills from this directory, or -1. */
static int find_filled(const bind_input *input, const st_type_def *type, const wk_partition *partition)
{
    if (wk_partition_find(partition->next, partition->name) || bind_find_field(input, partition->name) != IMP_NONE)
        return -1;
    return st_type_find_property(type, partition->name);
}

static sluice_status add_partition(bind_state *binder, const wk_partition *partition, st_typed value, uint64_t *sum,
                                   sluice_error *err)
{
    const uint64_t name = pf_xxh64_of(partition->name, strlen(partition->name));
    return value.datum.bytes ? add_value(binder, name, value, sum, err) : SLUICE_OK;
}

/* The loader reports a value that does not fit its column. */
sluice_status bind_add_row_directories(bind_state *binder, const st_type_def *type, uint64_t *hash, sluice_error *err)
{
    const bind_input *input = binder->input;
    float room;

    IMP_EACH (const wk_partition, partition, bind_directories_of(input)) {
        if (find_filled(input, type, partition) < 0)
            continue;
        st_typed value = bind_find_default(type, partition->name, &room);
        if (!partition->value || wk_parse_spelled(&input->table->dialect.spelling, true, value.type, (st_text_style){0},
                                                  (st_datum){partition->value, strlen(partition->value)},
                                                  &binder->job->datum, &value.datum, NULL) == SLUICE_OK)
            PF_TRY(add_partition(binder, partition, value, hash, err));
    }
    return SLUICE_OK;
}

sluice_status bind_add_stored_directories(bind_state *binder, st_element row, uint64_t *hash, sluice_error *err)
{
    const st_type_def *type = row.reader->type;

    PF_ASSERT(type->edge);
    IMP_EACH (const wk_partition, partition, bind_directories_of(binder->input)) {
        const int at = find_filled(binder->input, type, partition);
        if (at < 0)
            continue;
        st_typed value = {.type = type->properties[at].type};
        PF_TRY(st_element_cell(row, 2 + at, &value.datum, err));
        PF_TRY(add_partition(binder, partition, value, hash, err));
    }
    return SLUICE_OK;
}

sluice_status bind_hash_row(bind_state *binder, const st_type_def *type, uint64_t *ret_hash, sluice_error *err)
{
    const bind_input *input = binder->input;
    float room;

    *ret_hash = 0;
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const bind_field *field = &input->fields.items[i];
        if (!is_hashed(field))
            continue;
        const bool gets_default = !field->value.present && !(field->options && field->options->empty_is_null);
        const st_typed value = gets_default ? bind_find_default(type, field->name, &room)
                                            : (st_typed){field->value.type, field->value.datum};
        if (value.datum.bytes)
            PF_TRY(add_value(binder, field->name_hash, value, ret_hash, err));
    }
    return bind_add_row_directories(binder, type, ret_hash, err);
}

static sluice_status add_stored_value(bind_state *binder, const st_properties *row, uint32_t column, uint64_t *sum,
                                      sluice_error *err)
{
    const uint64_t name = binder->input->fields.items[column].name_hash;
    const st_named property = st_properties_find(row, binder->input->fields.items[column].name);
    const st_node *member = st_named_member(&property);

    if (!st_named_in_column(row, &property))
        return member ? add_member(binder, name, member, sum, err) : SLUICE_OK;
    const st_column *values = &row->columns[property.column];
    return add_value(binder, name, (st_typed){values->type, st_column_datum(values, row->row)}, sum, err);
}

sluice_status bind_hash_stored(bind_state *binder, st_element element, uint64_t *ret_hash, sluice_error *err)
{
    st_properties row = st_properties_of(element.reader->type);
    st_row_cursor cursor = {.reader = element.reader};
    sluice_status status;

    *ret_hash = 0;
    PF_GOTO(status, done, st_row_cursor_load(&cursor, element.place, err));
    PF_GOTO(status, done, st_properties_read(&row, cursor.columns, cursor.row, err));
    for (uint32_t i = 0; i < binder->input->fields.count; i++)
        if (is_hashed(&binder->input->fields.items[i]))
            PF_GOTO(status, done, add_stored_value(binder, &row, i, ret_hash, err));
    PF_GOTO(status, done, bind_add_stored_directories(binder, element, ret_hash, err));
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}
