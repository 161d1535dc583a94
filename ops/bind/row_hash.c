/*
 * Hashes by which a row of an input is paired with one of several parallel relationships (pairs.c).
 *
 * Invariant: a row and a stored relationship have the same hash if their values are equal in each property that the input gives,
 * whether a value lies in a column or in `_extra`.
 */
#include "ops/bind/binder.h"
#include "store/format/mix.h"
#include "store/schema/row_properties.h"

/* Equal numbers get the same hash, whatever their types. */
static sluice_status add_typed(bind_state *binder, uint32_t column, st_typed value, uint64_t *sum, sluice_error *err)
{
    const uint64_t name = binder->input->fields.items[column].name_hash;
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
        if (value.type == ST_FLOAT64 && real > -0x1p63 && real < 0x1p63 && real == (double)(int64_t)real)
            integer = (int64_t)real;
    } else {
        binder->bytes.length = 0;
        PF_TRY(st_canonical_datum(value.type, datum, &binder->bytes, err));
        integer = (int64_t)st_canonical_hash(st_bytes_of(&binder->bytes));
    }
    *sum += st_mix(st_mix((uint64_t)integer) + name);
    return SLUICE_OK;
}

static sluice_status add_member(bind_state *binder, uint32_t column, const st_node *member, uint64_t *sum,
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
    return value.datum.bytes ? add_typed(binder, column, value, sum, err) : SLUICE_OK;
}

static sluice_status add_value(bind_state *binder, uint32_t column, st_typed value, uint64_t *sum, sluice_error *err)
{
    st_tree *tree = NULL;

    if (value.type != ST_JSON)
        return add_typed(binder, column, value, sum, err);
    PF_TRY(st_tree_parse(value.datum.bytes, value.datum.length, ST_JSON_VALUE_NODES, &tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const sluice_status status = add_member(binder, column, st_tree_root(tree), sum, err);
    st_tree_free(tree);
    return status;
}

/* Only the loader can read a column with options. A new property would make every row differ from every stored relationship. */
static bool is_hashed(const bind_field *field)
{
    return field->role == BIND_PROPERTY && !field->is_new &&
           (field->parts.options.length == 0 || imp_has_word(&field->parts, "ID"));
}

st_typed bind_find_default(const st_type_def *type, const char *name, float *room)
{
    const int at = st_type_find_property(type, name);

    if (at < 0)
        return (st_typed){0};
    return (st_typed){type->properties[at].type, st_value_datum(&type->properties[at].default_value, room)};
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
        const st_typed value = field->value.present ? (st_typed){field->value.type, field->value.datum}
                                                    : bind_find_default(type, field->name, &room);
        if (value.datum.bytes)
            PF_TRY(add_value(binder, i, value, ret_hash, err));
    }
    return SLUICE_OK;
}

static sluice_status add_stored_value(bind_state *binder, const st_properties *row, uint32_t column, uint64_t *sum,
                                      sluice_error *err)
{
    const st_named property = st_properties_find(row, binder->input->fields.items[column].name);
    const st_node *member = st_named_member(&property);

    if (!st_named_in_column(row, &property))
        return member ? add_member(binder, column, member, sum, err) : SLUICE_OK;
    const st_column *values = &row->columns[property.column];
    return add_value(binder, column, (st_typed){values->type, st_column_datum(values, row->row)}, sum, err);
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
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}
