/* See schema_convert.h. */
#include "adapters/schema/schema_convert.h"
#include "adapters/common/schema_check.h"
#include "platform/array.h"
#include "store/labels/spilled_vectors.h"
#include "store/read/row_cursor.h"
#include "store/schema/extra.h"

typedef struct span { /* the rows at hand */
    schema_conversion *conversion;
    const st_batch *batch;
    uint64_t first, rows;
} span;

static uint32_t ends_of(const st_type_def *type)
{
    return type->edge ? 2 : 0;
}

static sluice_status refuse(const span *at, uint64_t row, sluice_status code, const char *text, sluice_error *err)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    const st_column *key[ST_RUN_COLUMNS_MAX];
    co_schema_breach breach = {.type = at->conversion->before,
                               .code = code,
                               .columns = key,
                               .column_count = co_schema_name_columns(at->conversion->before, columns),
                               .row = row,
                               .row_id = at->batch->row_ids[row],
                               .text = text};
    for (uint32_t i = 0; i < breach.column_count; i++)
        key[i] = &at->batch->columns[columns[i]];
    return co_schema_refuse(&breach, "a row does not fit the new schema", err);
}

/* ---- values ---- */

/* Appends a value that belongs to row `owner` of the batch. */
static sluice_status append_value(const span *at, uint64_t owner, const char *name, const st_column *column,
                                  uint64_t row, st_column_builder *builder, sluice_error *err)
{
    schema_conversion *conversion = at->conversion;
    char text[512], shown[WK_SHOWN_ROOM];
    st_datum value;

    if (st_column_is_null(column, row))
        return st_append_null(builder, err);
    if (st_type_keeps_values(column->type, builder->type))
        return st_append_from(builder, column, row, err);
    PF_TRY(
        st_datum_convert(&conversion->values, column->type, st_column_datum(column, row), builder->type, &value, err));
    if (value.bytes)
        return st_append_datum(builder, value, err);
    conversion->key.length = 0;
    PF_TRY(st_value_text(column, row, &conversion->key, err));
    (void)snprintf(
        text, sizeof text, "its %s, %s, does not convert exactly to %s", name,
        wk_shown(conversion->key.length ? (const char *)conversion->key.data : "", conversion->key.length, shown),
        st_type_name(builder->type));
    return refuse(at, owner, SLUICE_CONSTRAINT_TYPE, text, err);
}

/* Do spilled vectors move into this property of the newer type? It may be -1. */
static bool takes_vectors(const schema_conversion *conversion, int property)
{
    const st_type_def *after = conversion->after;
    for (uint32_t i = 0; conversion->moves_vectors && property >= 0 && i < after->index_count; i++)
        if (after->indexes[i].kind == ST_INDEX_VECTOR && after->indexes[i].properties[0] == (uint32_t)property)
            return st_column_for_vectors(conversion->newer, after, after->properties[property].name, 0) != ST_KINDS;
    return false;
}

/* Does this member of the current row move into its column? One that is renamed or dropped does not. */
static bool is_moved(const schema_conversion *conversion, const st_named *property)
{
    if (!conversion->moves_vectors || !st_named_member(property) || strlen(property->name) != property->length ||
        st_following_name(&conversion->members, property) != property->name)
        return false;
    const int column = st_visible_property(conversion->after, property->name);
    return takes_vectors(conversion, column) &&
           st_vector_fits_exactly(property->member, conversion->after->properties[column].type);
}

static const char *name_member(const void *context, const st_named *property)
{
    const schema_conversion *conversion = context;
    return is_moved(conversion, property) ? NULL : st_following_name(&conversion->members, property);
}

/* `column` is NULL if the property is new. */
static sluice_status append_vectors(const span *at, uint32_t property, const st_column *column,
                                    st_column_builder *builder, sluice_error *err)
{
    schema_conversion *conversion = at->conversion;
    const st_type_def *after = conversion->after;
    const char *name = after->properties[property].name;

    for (uint64_t row = at->first; row < at->first + at->rows; row++) {
        st_datum vector;
        PF_TRY(st_following_read(&conversion->members, at->batch->columns, row, err));
        const st_named spilled = st_properties_find(&conversion->members.row, name);
        if (is_moved(conversion, &spilled)) {
            PF_TRY(st_datum_from_node(builder->type, spilled.member, &conversion->vector, &vector, err));
            PF_TRY(st_append_datum(builder, vector, err));
        } else if (column) {
            PF_TRY(append_value(at, row, name, column, row, builder, err));
        } else {
            PF_TRY(st_layout_append_absent(after, ends_of(after) + property, 1, builder, err));
        }
    }
    return SLUICE_OK;
}

static sluice_status append_members(const span *at, st_column_builder *builder, sluice_error *err)
{
    st_following *members = &at->conversion->members;

    for (uint64_t row = at->first; row < at->first + at->rows; row++) {
        PF_TRY(st_following_read(members, at->batch->columns, row, err));
        PF_TRY(st_properties_append_renamed(&members->row, name_member, at->conversion, builder, err));
    }
    return SLUICE_OK;
}

static sluice_status append_column(const span *at, const char *name, const st_column *column,
                                   st_column_builder *builder, sluice_error *err)
{
    if (strcmp(name, ST_PROPERTY_EXTRA) == 0)
        return append_members(at, builder, err);
    if (st_type_keeps_values(column->type, builder->type))
        return st_append_slice(builder, column, at->first, at->rows, err);
    for (uint64_t row = at->first; row < at->first + at->rows; row++)
        PF_TRY(append_value(at, row, name, column, row, builder, err));
    return SLUICE_OK;
}

/* ---- endpoints ---- */

bool schema_needs_nodes(const st_schema *older, const st_schema *newer, const st_type_def *node)
{
    const st_type_def *old = st_schema_find_table(older, node->table);
    return !st_type_same_key(older, old, newer, node) &&
           (old->key_count != 1 || node->key_count != 1 ||
            old->properties[old->key[0]].id != node->properties[node->key[0]].id);
}

/* Appends the new key of the node at a place of its old table. */
static sluice_status append_node_key(const span *at, uint64_t owner, st_table_reader *nodes, const st_type_def *node,
                                     uint64_t place, st_column_builder *builder, sluice_error *err)
{
    uint64_t id = 0;
    if (node->key_count == 0) {
        PF_TRY(st_place_row_id(nodes, place, &id, err));
        return st_append_u64(builder, id, err);
    }
    for (uint32_t i = 0; i < node->key_count; i++) {
        const st_property *member = &node->properties[node->key[i]];
        const int old = st_type_find_property_id(nodes->type, member->id);
        st_column_builder *into = node->key_count > 1 ? st_builder_child(builder, i) : builder;
        st_row_key value;
        if (old < 0) {
            PF_TRY(st_layout_append_absent(node, node->key[i], 1, into, err));
            continue;
        }
        PF_TRY(st_row_key_read(nodes, &(uint32_t){(uint32_t)old}, 1, (uint32_t)(place >> 32), (uint32_t)place, &value,
                               err));
        if (st_column_is_null(value.columns[0], value.row))
            return refuse(at, owner, SLUICE_CONSTRAINT_NULL, "one of its nodes has no value for the new key", err);
        PF_TRY(append_value(at, owner, "node's key", value.columns[0], value.row, into, err));
    }
    return node->key_count > 1 ? st_append_struct(builder, err) : SLUICE_OK;
}

static sluice_status append_endpoints(const span *at, unsigned end, st_column_builder *builder, sluice_error *err)
{
    schema_conversion *conversion = at->conversion;
    const st_schema *older = st_snapshot_view(conversion->base)->schema;
    const st_type_def *old = &older->types[end ? conversion->before->to : conversion->before->from];
    const st_type_def *node = &conversion->newer->types[end ? conversion->after->to : conversion->after->from];
    const st_column *column = &at->batch->columns[end], *key[ST_KEY_MEMBERS_MAX] = {column};
    st_table_reader *nodes = NULL;

    if (!schema_needs_nodes(older, conversion->newer, node))
        return append_column(at, end ? "to" : "from", column, builder, err);
    for (uint32_t i = 0; i < column->child_count; i++)
        key[i] = &column->children[i];
    PF_TRY(st_table_reader_get(conversion->base, old->table, &nodes, err));
    for (uint64_t row = at->first; row < at->first + at->rows; row++) {
        uint32_t fragment = 0;
        uint64_t position = 0;
        bool found = false;
        PF_TRY(st_table_find_key(nodes, key, column->child_count ? column->child_count : 1, row, &found, &fragment,
                                 &position, err));
        if (!found)
            return pf_fail(err, SLUICE_CORRUPT, "an edge of table %llu has no node",
                           (unsigned long long)conversion->before->table);
        PF_TRY(append_node_key(at, row, nodes, node, ST_PLACE(fragment, position), builder, err));
        st_reader_limit_unpacked(nodes, fragment, &conversion->row_bytes[end]);
    }
    return SLUICE_OK;
}

/* ---- what the rows must satisfy before they are stored ---- */

static sluice_status check_property(const span *at, uint32_t index, const st_column_builder *builder, sluice_error *err)
{
    const st_property *property = &at->conversion->after->properties[index];
    const wk_check *check = &at->conversion->checks[index];
    char text[320];
    st_column column;

    st_builder_view(builder, &column);
    if (!check->any && (property->nullable || column.nulls == 0))
        return SLUICE_OK;
    (void)snprintf(text, sizeof text, "its %s is null", property->name);
    for (uint64_t i = 0, row = column.length - at->rows; i < at->rows; i++, row++) {
        const bool is_null = st_column_is_null(&column, row);
        wk_fault fault;
        fault.present = false;
        if (is_null && !property->nullable)
            return refuse(at, at->first + i, SLUICE_CONSTRAINT_NULL, text, err);
        if (!is_null && check->any && !wk_check_value(check, property->name, &column, row, &fault))
            return refuse(at, at->first + i, fault.code, fault.text, err);
    }
    return SLUICE_OK;
}

/* Of a key. `builders` are those of the properties. */
static sluice_status check_length(const span *at, const uint32_t *members, uint32_t count,
                                  st_column_builder *const *builders, sluice_error *err)
{
    st_column views[ST_KEY_MEMBERS_MAX];
    const st_column *key[ST_KEY_MEMBERS_MAX];
    bool may_be_long = false;

    for (uint32_t i = 0; i < count; i++) {
        st_builder_view(builders[members[i]], &views[i]);
        key[i] = &views[i];
        may_be_long |= st_type_has_offsets(views[i].type);
    }
    for (uint64_t i = 0; may_be_long && i < at->rows; i++) {
        size_t bytes = 0;
        const uint64_t row = views[0].length - at->rows + i;
        for (uint32_t k = 0; k < count && !st_key_has_null(key, count, row); k++)
            bytes += 4 + (st_type_has_offsets(views[k].type) ? st_column_datum(&views[k], row).length : 8);
        if (bytes > ST_KEY_BYTES_MAX)
            return refuse(at, at->first + i, SLUICE_CONSTRAINT_CHECK, "its key would be longer than 1024 bytes", err);
    }
    return SLUICE_OK;
}

sluice_status schema_convert_rows(void *context, const st_batch *batch, uint64_t first, uint64_t rows,
                                  st_column_builder *const *builders, sluice_error *err)
{
    schema_conversion *conversion = context;
    const st_type_def *after = conversion->after;
    const uint32_t ends = ends_of(after);
    const span at = {conversion, batch, first, rows};

    for (uint32_t end = 0; end < ends; end++)
        PF_TRY(append_endpoints(&at, end, builders[end], err));
    for (uint32_t i = 0; i < after->property_count; i++) {
        const st_property *property = &after->properties[i];
        const int old = property->id ? st_type_find_property_id(conversion->before, property->id) : -1;
        const st_column *column = old < 0 ? NULL : &batch->columns[ends + (uint32_t)old];
        if (takes_vectors(conversion, (int)i))
            PF_TRY(append_vectors(&at, i, column, builders[ends + i], err));
        else if (column)
            PF_TRY(append_column(&at, property->name, column, builders[ends + i], err));
        else
            PF_TRY(st_layout_append_absent(after, ends + i, rows, builders[ends + i], err));
        PF_TRY(check_property(&at, i, builders[ends + i], err));
    }
    PF_TRY(check_length(&at, after->key, after->key_count, builders + ends, err));
    return st_watch_step(conversion->watch, rows, err);
}

/* ---- a conversion ---- */

sluice_status schema_conversion_open(schema_conversion *conversion, sluice_error *err)
{
    const st_type_def *after = conversion->after;

    conversion->before = st_schema_find_table(st_snapshot_view(conversion->base)->schema, after->table);
    conversion->members = (st_following){conversion->label_changes, after, .row = st_properties_of(conversion->before)};
    PF_TRY(PF_NEW(conversion->checks, (size_t)after->property_count + 1, err));
    for (uint32_t i = 0; i < after->property_count; i++)
        PF_TRY(wk_check_make(&after->properties[i], after->properties[i].type, st_type_key_has(after, i),
                             &conversion->checks[i], err));
    return SLUICE_OK;
}

void schema_conversion_close(schema_conversion *conversion)
{
    for (uint32_t i = 0; conversion->checks && i < conversion->after->property_count; i++)
        wk_check_free(&conversion->checks[i]);
    free(conversion->checks);
    st_properties_free(&conversion->members.row);
    st_converter_free(&conversion->values);
    pf_buffer_free(&conversion->key);
    pf_buffer_free(&conversion->vector.buffer);
}

sluice_status schema_convert_dry(schema_conversion *conversion, sluice_error *err)
{
    st_column_spec *specs = NULL;
    st_column_builder **builders = NULL;
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    uint32_t count = 0;
    sluice_status status;

    PF_TRY(st_type_columns(conversion->newer, conversion->after, &specs, &count, err));
    PF_GOTO(status, done, PF_NEW(builders, (size_t)count + 1, err));
    for (uint32_t i = 0; i < count; i++)
        PF_GOTO(status, done, st_column_builder_new(&specs[i], &builders[i], err));
    PF_GOTO(status, done, st_scan_open(conversion->base, conversion->before, NULL, 0, &scan, err));
    while ((status = st_scan_next(scan, &batch, err)) == SLUICE_OK && batch) {
        PF_GOTO(status, done, schema_convert_rows(conversion, batch, 0, batch->rows, builders, err));
        for (uint32_t i = 0; i < count; i++)
            st_builder_truncate(builders[i], 0);
    }
done:
    st_scan_close(scan);
    for (uint32_t i = 0; builders && i < count; i++)
        st_column_builder_free(builders[i]);
    free(builders);
    st_type_columns_free(specs, count);
    return status;
}
