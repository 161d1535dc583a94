#include "ops/sql/vectors.h"
#include "store/arrow/list.h"
#include "store/value/scalar.h"
#include "store/value/value.h"

#define INLINE_BYTES 12u
#define FIRST_DAY    (-719528) /* 0000-01-01 */
#define END_DAY      2932897   /* 10000-01-01 */
#define DAY_US       INT64_C(86400000000)

typedef struct duck_string { /* a longer one has its first 4 bytes here, then a pointer */
    uint32_t length;
    char bytes[INLINE_BYTES];
} duck_string;

typedef struct duck_list {
    uint64_t first, count;
} duck_list;

static uint8_t width_in_vector(st_type type)
{
    unsigned digits = st_decimal_precision(type);
    if (st_type_kind(type) == ST_DECIMAL)
        return digits <= 4 ? 2 : digits <= 9 ? 4 : digits <= 18 ? 8 : 16;
    return type == ST_BOOL ? 1 : (uint8_t)st_type_width(type);
}

/* ---- to DuckDB ---- */

void *sql_logical_type(const st_column_spec *spec)
{
    static const int ids[ST_KINDS] = {
        [ST_BOOL] = DUCK_BOOLEAN,           [ST_INT32] = DUCK_INTEGER,  [ST_INT64] = DUCK_BIGINT,
        [ST_UINT64] = DUCK_UBIGINT,         [ST_FLOAT32] = DUCK_FLOAT,  [ST_FLOAT64] = DUCK_DOUBLE,
        [ST_STRING] = DUCK_VARCHAR,         [ST_BYTES] = DUCK_BLOB,     [ST_DATE] = DUCK_DATE,
        [ST_TIMESTAMP] = DUCK_TIMESTAMP_TZ, [ST_ROW_ID] = DUCK_UBIGINT, [ST_JSON] = DUCK_VARCHAR};
    void *members[ST_KEY_MEMBERS_MAX] = {0}, *made;
    const char *names[ST_KEY_MEMBERS_MAX] = {0};
    st_type type = spec->type;
    if (type == ST_STRUCT) {
        for (uint32_t i = 0; i < spec->child_count; i++) {
            members[i] = sql_logical_type(&spec->children[i]);
            names[i] = spec->children[i].name;
        }
        made = duck.create_struct_type(members, names, spec->child_count);
    } else if (st_type_has_items(type)) {
        members[0] = sql_logical_type(&(st_column_spec){.type = st_type_item(type)});
        made = st_vector_length(type) ? duck.create_array_type(members[0], st_vector_length(type))
                                      : duck.create_list_type(members[0]);
    } else if (st_type_kind(type) == ST_DECIMAL) {
        made = duck.create_decimal_type((uint8_t)st_decimal_precision(type), (uint8_t)st_decimal_scale(type));
    } else {
        made = duck.create_logical_type(ids[type]);
    }
    if (type == ST_JSON)
        duck.logical_type_set_alias(made, "JSON");
    for (uint32_t i = 0; i < ST_KEY_MEMBERS_MAX; i++)
        duck.destroy_logical_type(&members[i]);
    return made;
}

void sql_add_column(void *bind, const char *name, const st_column_spec *spec)
{
    void *type = sql_logical_type(spec);
    duck.bind_add_result_column(bind, name, type);
    duck.destroy_logical_type(&type);
}

static void write_strings(void *vector, const st_column *column)
{
    duck_string *to = duck.vector_get_data(vector);
    for (uint64_t row = 0; row < column->length; row++) {
        uint32_t length = (uint32_t)(column->offsets[row + 1] - column->offsets[row]);
        const char *text = length ? (const char *)column->data + column->offsets[row] : "";
        to[row] = (duck_string){.length = length};
        if (length <= INLINE_BYTES)
            memcpy(to[row].bytes, text, length);
        else /* "unsafe" skips the check of UTF-8, which every write has made */
            duck.unsafe_vector_assign_string_element_len(vector, row, text, length);
    }
}

static sluice_status write_items(void *vector, const st_column *column, sluice_error *err)
{
    st_column_builder *offsets = NULL, *items = NULL;
    st_column starts, all;
    sluice_status status;
    PF_GOTO(status, done, st_items_unpack(column, &offsets, &items, err));
    st_builder_view(items, &all);
    st_builder_view(offsets, &starts);
    if (st_vector_length(column->type)) {
        status = sql_write(duck.array_vector_get_child(vector), &all, 0, all.length, err);
    } else if (duck.list_vector_reserve(vector, all.length) || duck.list_vector_set_size(vector, all.length)) {
        status = pf_fail_memory(err);
    } else {
        duck_list *lists = duck.vector_get_data(vector);
        const int32_t *start = starts.values;
        for (uint64_t row = 0; row < column->length; row++)
            lists[row] = (duck_list){start[row], start[row + 1] - start[row]};
        status = sql_write(duck.list_vector_get_child(vector), &all, 0, all.length, err);
    }
done:
    st_column_builder_free(offsets);
    st_column_builder_free(items);
    return status;
}

sluice_status sql_write(void *vector, const st_column *column, uint64_t first, uint64_t count, sluice_error *err)
{
    for (uint32_t i = 0; i < column->child_count; i++)
        PF_TRY(sql_write(duck.struct_vector_get_child(vector, i), &column->children[i], first, count, err));
    if (column->type == ST_STRUCT || count == 0)
        return SLUICE_OK;
    st_column part = st_column_slice(column, first, count);
    size_t width = width_in_vector(part.type);
    if (part.validity) {
        duck.vector_ensure_validity_writable(vector);
        memcpy(duck.vector_get_validity(vector), part.validity, (count + 7) / 8);
    }
    if (st_type_has_items(part.type))
        return write_items(vector, &part, err);
    uint8_t *to = duck.vector_get_data(vector);
    if (width == 0)
        write_strings(vector, &part);
    else if (width == st_type_width(part.type))
        memcpy(to, part.values, count * width);
    else /* a bool, or the low bytes of a decimal */
        for (uint64_t row = 0; row < count; row++)
            memcpy(to + row * width, st_column_datum(&part, row).bytes, width);
    return SLUICE_OK;
}

/* ---- from DuckDB ---- */

static sql_layout scalar_layout(int id)
{
    static const struct {
        int id;
        st_type type;
        uint8_t width;
        bool is_signed;
    } scalars[] = {{DUCK_BOOLEAN, ST_BOOL, 1, false},
                   {DUCK_TINYINT, ST_INT32, 1, true},
                   {DUCK_SMALLINT, ST_INT32, 2, true},
                   {DUCK_INTEGER, ST_INT32, 4, true},
                   {DUCK_BIGINT, ST_INT64, 8, true},
                   {DUCK_HUGEINT, ST_INT64, 16, true},
                   {DUCK_UTINYINT, ST_INT32, 1, false},
                   {DUCK_USMALLINT, ST_INT32, 2, false},
                   {DUCK_UINTEGER, ST_INT64, 4, false},
                   {DUCK_UBIGINT, ST_UINT64, 8, false},
                   {DUCK_FLOAT, ST_FLOAT32, 4, false},
                   {DUCK_DOUBLE, ST_FLOAT64, 8, false},
                   {DUCK_DATE, ST_DATE, 4, true},
                   {DUCK_TIMESTAMP, ST_TIMESTAMP, 8, true},
                   {DUCK_TIMESTAMP_TZ, ST_TIMESTAMP, 8, true},
                   {DUCK_VARCHAR, ST_STRING, 0, false},
                   {DUCK_BLOB, ST_BYTES, 0, false}};
    for (size_t i = 0; i < sizeof scalars / sizeof *scalars; i++)
        if (scalars[i].id == id)
            return (sql_layout){.type = scalars[i].type,
                                .width = scalars[i].width,
                                .is_signed = scalars[i].is_signed,
                                .is_local = id == DUCK_TIMESTAMP};
    return (sql_layout){.cast = id == DUCK_STRUCT || id == DUCK_MAP ? "JSON" : "VARCHAR"};
}

sql_layout sql_layout_of(void *logical)
{
    int id = duck.get_type_id(logical);
    char *alias = duck.logical_type_get_alias(logical);
    sql_layout layout = scalar_layout(id);
    if (id == DUCK_DECIMAL) {
        st_type type = ST_DECIMAL_OF(duck.decimal_width(logical), duck.decimal_scale(logical));
        layout = (sql_layout){.type = type, .width = width_in_vector(type), .is_signed = true};
    } else if (id == DUCK_LIST || id == DUCK_ARRAY) {
        layout =
            sql_layout_of(id == DUCK_LIST ? duck.list_type_child_type(logical) : duck.array_type_child_type(logical));
        layout.cast = layout.cast || st_type_is_nested(layout.type) ? "JSON" : NULL;
        layout.array_length = id == DUCK_ARRAY ? duck.array_type_array_size(logical) : 0;
        bool vector = id == DUCK_ARRAY && layout.type == ST_FLOAT32 && layout.array_length <= ST_VECTOR_LENGTH_MAX;
        layout.type = vector ? ST_VECTOR_OF(layout.array_length) : ST_LIST_OF(layout.type);
    } else if (id == DUCK_VARCHAR && alias && strcmp(alias, "JSON") == 0) {
        layout.type = ST_JSON;
    }
    duck.free(alias);
    duck.destroy_logical_type(&logical);
    return layout;
}

void sql_local_as_text(sql_layout *layout)
{
    if (layout->is_local)
        layout->type = st_type_has_items(layout->type) ? ST_LIST_OF(ST_STRING) : ST_STRING;
}

static bool is_null(const uint64_t *validity, uint64_t row)
{
    return validity && !(validity[row / 64] >> row % 64 & 1);
}

static bool in_range(st_type type, __int128 number)
{
    int64_t day = type == ST_DATE ? 1 : DAY_US;
    if (type == ST_DATE || type == ST_TIMESTAMP)
        return number >= FIRST_DAY * day && number < END_DAY * day;
    return type != ST_INT64 || number == (int64_t)number;
}

typedef struct scalar_reader {
    const sql_layout *layout;
    st_type type;
    const uint8_t *data;
    const uint64_t *validity;
    __int128 number;
    char text[ST_SCALAR_TEXT_MAX];
    st_datum_room room;
} scalar_reader;

/* *ret_value is valid until the next call. */
static sluice_status read_scalar(scalar_reader *from, uint64_t row, st_datum *ret_value, sluice_error *err)
{
    size_t width = from->layout->width;
    *ret_value = (st_datum){0};
    if (is_null(from->validity, row))
        return SLUICE_OK;
    if (width == 0) {
        const duck_string *string = (const duck_string *)from->data + row;
        const char *text = string->bytes;
        if (string->length > INLINE_BYTES)
            memcpy(&text, string->bytes + 4, sizeof text);
        *ret_value = (st_datum){text, string->length};
        return from->type == ST_JSON /* DuckDB's may span lines, or hold NaN */
                   ? st_datum_parse(ST_JSON, (st_text_style){0}, text, string->length, &from->room, ret_value, err)
                   : SLUICE_OK;
    }
    const uint8_t *bytes = from->data + row * width;
    from->number = from->layout->is_signed && bytes[width - 1] & 0x80 ? -1 : 0;
    memcpy(&from->number, bytes, width);
    st_type type = from->layout->is_local ? ST_TIMESTAMP : from->type;
    if (!in_range(type, from->number))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a value is outside the range of %s", st_type_name(type));
    if (from->type == ST_STRING) /* a local timestamp, without the final Z */
        *ret_value = (st_datum){from->text, st_format_timestamp((int64_t)from->number, from->text) - 1};
    else
        *ret_value = (st_datum){&from->number, type == ST_BOOL ? 1 : st_type_width(type)};
    return SLUICE_OK;
}

static sluice_status read_items(scalar_reader *from, duck_list list, st_datum *ret_value, sluice_error *err)
{
    pf_buffer *packed = &from->room.buffer;
    packed->length = 0;
    PF_TRY(st_items_check_count(from->layout->type, list.count, err));
    for (uint64_t i = 0; i < list.count; i++) {
        PF_TRY(read_scalar(from, list.first + i, ret_value, err));
        PF_TRY(st_items_put(from->layout->type, *ret_value, packed, err));
    }
    *ret_value = (st_datum){packed->length ? (const char *)packed->data : "", packed->length};
    return SLUICE_OK;
}

sluice_status sql_read(void *vector, const sql_layout *layout, uint64_t count, st_column_builder *to, sluice_error *err)
{
    bool nested = st_type_has_items(layout->type);
    uint64_t length = layout->array_length;
    void *scalars = !nested  ? vector
                    : length ? duck.array_vector_get_child(vector)
                             : duck.list_vector_get_child(vector);
    const duck_list *lists = nested && !length ? duck.vector_get_data(vector) : NULL;
    const uint64_t *validity = duck.vector_get_validity(vector);
    scalar_reader from = {.layout = layout,
                          .type = nested ? st_type_item(layout->type) : layout->type,
                          .data = duck.vector_get_data(scalars),
                          .validity = duck.vector_get_validity(scalars)};
    sluice_status status = SLUICE_OK;
    for (uint64_t row = 0; row < count && status == SLUICE_OK; row++) {
        st_datum value = {0};
        if (!nested)
            status = read_scalar(&from, row, &value, err);
        else if (!is_null(validity, row))
            status = read_items(&from, lists ? lists[row] : (duck_list){row * length, length}, &value, err);
        if (status == SLUICE_OK)
            status = st_append_datum(to, value, err);
    }
    pf_buffer_free(&from.room.buffer);
    return status;
}
