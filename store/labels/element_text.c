/* See element_text.h. */
#include "store/labels/element_text.h"
#include "platform/digest.h"
#include "store/arrow/list.h"
#include "store/format/mix.h"
#include "store/fragment/key.h"
#include "store/fragment/unpacked.h"
#include "store/labels/source_impl.h"
#include "store/read/cell.h"
#include "store/read/key_text.h"
#include "store/read/reader.h"
#include "store/value/value.h"

#define UNPACKED_LEAST (UINT64_C(64) << 20)

static sluice_status add_label(pf_buffer *labels, st_datum label, sluice_error *err)
{
    return label.bytes ? pf_buffer_append_format(labels, err, "%.*s%c", (int)label.length, (const char *)label.bytes, 0)
                       : SLUICE_OK;
}

sluice_status st_row_labels(const st_type_def *type, st_datum cell, pf_buffer *labels, sluice_error *err)
{
    labels->length = 0;
    if (!cell.bytes) {
        for (uint32_t i = 0; i < st_type_label_count(type); i++)
            PF_TRY(pf_buffer_append(labels, st_type_label(type, i), strlen(st_type_label(type, i)) + 1, err));
        return SLUICE_OK;
    }
    if (type->edge)
        return add_label(labels, cell, err);
    for (st_datum item; st_items_next(ST_LIST_OF(ST_STRING), &cell, &item);)
        PF_TRY(add_label(labels, item, err));
    return st_items_end(cell, err);
}

sluice_status st_row_labels_text(const st_type_def *type, const st_column *columns, uint64_t row, pf_buffer *text,
                                 sluice_error *err)
{
    const int at = columns ? st_label_column(type) : -1;
    if (at >= 0 && !st_column_is_null(&columns[at], row))
        return st_value_text(&columns[at], row, text, err);
    if (type->edge)
        return pf_buffer_append_text(text, st_type_label(type, 0), err);
    PF_TRY(pf_buffer_append_text(text, "[", err));
    for (uint32_t i = 0; i < st_type_label_count(type); i++) {
        const char *label = st_type_label(type, i);
        PF_TRY(pf_buffer_append(text, ",", i > 0, err));
        PF_TRY(st_datum_json(ST_STRING, (st_datum){label, strlen(label)}, text, err));
    }
    return pf_buffer_append_text(text, "]", err);
}

sluice_status st_element_column(st_element element, uint32_t column, st_column *ret_column, uint64_t *ret_row,
                                sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint32_t batch = 0;
    PF_TRY(st_table_reader_fragment(element.reader, (uint32_t)(element.place >> 32), &fragment, err));
    st_fragment_locate(fragment, (uint32_t)element.place, &batch, ret_row ? ret_row : &(uint64_t){0});
    return st_reader_cell(element.reader, (st_row_at){fragment, batch, .row = ret_row ? *ret_row : ST_EVERY_ROW},
                          column, ret_column, NULL, err);
}

sluice_status st_element_cell(st_element element, int column, st_datum *ret_cell, sluice_error *err)
{
    st_column cells;
    uint64_t row = 0;
    if (column >= 0)
        PF_TRY(st_element_column(element, (uint32_t)column, &cells, &row, err));
    *ret_cell = st_cell(column >= 0 ? &cells : NULL, row);
    return SLUICE_OK;
}

sluice_status st_node_id_text(st_element node, pf_buffer *text, sluice_error *err)
{
    st_column keys;
    uint64_t row = 0;
    PF_ASSERT(st_has_generated_key(node.reader->type));
    PF_TRY(st_element_column(node, node.reader->type->key[0], &keys, &row, err));
    return st_value_text(&keys, row, text, err);
}

sluice_status st_element_labels(st_element element, pf_buffer *labels, sluice_error *err)
{
    st_datum cell;
    PF_TRY(st_element_cell(element, st_label_column(element.reader->type), &cell, err));
    return st_row_labels(element.reader->type, cell, labels, err);
}

sluice_status st_element_hash_labels(st_element element, uint64_t *ret_hash, sluice_error *err)
{
    const st_type_def *type = element.reader->type;
    st_datum cell = {0};

    if (st_type_stores_labels(type))
        PF_TRY(st_element_cell(element, st_label_column(type), &cell, err));
    *ret_hash = st_mix(type->table);
    if (cell.bytes)
        *ret_hash += pf_xxh64_of(cell.bytes, cell.length);
    return SLUICE_OK;
}

static uint32_t find_leaves(const st_column *const *key, uint32_t count, const st_column **ret_leaves)
{
    uint32_t leaves = 0;
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < (key[i]->type == ST_STRUCT ? key[i]->child_count : 1); k++)
            ret_leaves[leaves++] = key[i]->type == ST_STRUCT ? &key[i]->children[k] : key[i];
    return leaves;
}

sluice_status st_edge_node(st_snapshot *snapshot, const st_type_def *edge, uint32_t end, const st_column *keys,
                           uint64_t row, st_element *ret_node, sluice_error *err)
{
    const st_type_def *type = &st_snapshot_view(snapshot)->schema->types[end ? edge->to : edge->from];
    const st_column *leaves[ST_KEY_LEAVES_MAX];
    uint64_t position = 0;
    uint32_t fragment = 0;
    bool found = false;
    PF_TRY(st_table_reader_get(snapshot, type->table, &ret_node->reader, err));
    PF_TRY(st_table_find_key(ret_node->reader, leaves, find_leaves(&keys, 1, leaves), row, &found, &fragment, &position,
                             err));
    if (!found)
        return pf_fail(err, SLUICE_CORRUPT, "an edge of table %llu lacks an endpoint", (unsigned long long)edge->table);
    if (ret_node->reader->unpacked > UNPACKED_LEAST && ret_node->reader->unpacked > st_unpacked_reader_limit())
        st_reader_drop_unpacked(ret_node->reader);
    ret_node->place = ST_PLACE(fragment, position);
    return SLUICE_OK;
}

/* The snapshot is the newer one, unless the row was deleted. */
static sluice_status changed_row(st_snapshot *snapshot, uint64_t table, const st_row_change *change,
                                 st_element *ret_row, sluice_error *err)
{
    const st_row_place *place = change->kind == ST_DELETED ? &change->from : &change->to;
    ret_row->place = ST_PLACE(place->fragment, place->position);
    return st_table_reader_get(snapshot, table, &ret_row->reader, err);
}

sluice_status st_change_type_name(st_snapshot *from, st_snapshot *to, const st_type_def *type,
                                  const st_row_change *change, char ret_name[ST_ALIAS_BYTES], sluice_error *err)
{
    st_snapshot *snapshot = change->kind == ST_DELETED ? from : to;
    st_element row;
    if (!type->shared) {
        memcpy(ret_name, type->name, strlen(type->name) + 1);
        return SLUICE_OK;
    }
    PF_TRY(changed_row(snapshot, type->table, change, &row, err));
    return st_row_type_name(snapshot, row.reader->type, row.place, ret_name, err);
}

/* ---- patterns ---- */

static sluice_status put_labels(const pf_buffer *labels, pf_buffer *text, sluice_error *err)
{
    ST_EACH_LABEL(label, labels)
    {
        PF_TRY(pf_buffer_append_format(text, err, ":%s", label));
    }
    return SLUICE_OK;
}

static sluice_status put_members(const st_node *first, pf_buffer *text, sluice_error *err)
{
    for (const st_node *member = first; member; member = member->next) {
        PF_TRY(pf_buffer_append_format(text, err, "%s%s: ",
                                       member != first                       ? ", "
                                       : text->data[text->length - 1] == '(' ? "{"
                                                                             : " {",
                                       member->name));
        PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, text, err));
    }
    return pf_buffer_append_text(text, first ? "})" : ")", err);
}

sluice_status st_node_pattern_in(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                 uint64_t row, pf_buffer *scratch, pf_buffer *text, sluice_error *err)
{
    const int labels = st_label_column(type);
    st_tree *tree = NULL;
    PF_TRY(pf_buffer_append_text(text, "(", err));
    PF_TRY(st_row_labels(type, st_cell(labels >= 0 ? &columns[labels] : NULL, row), scratch, err));
    PF_TRY(put_labels(scratch, text, err));
    scratch->length = 0;
    PF_TRY(st_row_caption_in(schema, type, columns, row, scratch, NULL, err));
    PF_TRY(st_tree_parse((const char *)scratch->data, scratch->length, UINT32_MAX, &tree, &(const char *){0},
                         &(uint64_t){0}, err));
    const sluice_status status = put_members(st_tree_root(tree)->first, text, err);
    st_tree_free(tree);
    return status;
}

sluice_status st_node_pattern(st_element node, pf_buffer *scratch, pf_buffer *text, sluice_error *err)
{
    st_row_cursor cursor = {.reader = node.reader};
    sluice_status status = st_row_cursor_load(&cursor, node.place, err);
    if (status == SLUICE_OK)
        status =
            st_node_pattern_in(node.reader->schema, node.reader->type, cursor.columns, cursor.row, scratch, text, err);
    free(cursor.columns); /* closing it would evict the caller's columns */
    return status;
}

sluice_status st_edge_pattern(st_snapshot *snapshot, st_element edge, pf_buffer *scratch, pf_buffer *text,
                              sluice_error *err)
{
    for (uint32_t end = 0; end < 2; end++) {
        st_element node;
        st_column keys;
        uint64_t row = 0;
        if (end == 1) {
            PF_TRY(pf_buffer_append_text(text, "-[", err));
            PF_TRY(st_element_labels(edge, scratch, err));
            PF_TRY(put_labels(scratch, text, err));
            PF_TRY(pf_buffer_append_text(text, "]->", err));
        }
        PF_TRY(st_element_column(edge, end, &keys, &row, err));
        PF_TRY(st_edge_node(snapshot, edge.reader->type, end, &keys, row, &node, err));
        PF_TRY(st_node_pattern(node, scratch, text, err));
    }
    return SLUICE_OK;
}

sluice_status st_change_pattern(st_snapshot *from, st_snapshot *to, uint64_t table, const st_row_change *change,
                                pf_buffer *text, sluice_error *err)
{
    st_snapshot *snapshot = change->kind == ST_DELETED ? from : to;
    st_element row;
    pf_buffer scratch = {0};
    PF_TRY(changed_row(snapshot, table, change, &row, err));
    const st_type_def *type = row.reader->type, *types = row.reader->schema->types;
    if (!st_has_generated_key(type) &&
        !(type->edge && (st_has_generated_key(&types[type->from]) || st_has_generated_key(&types[type->to]))))
        return SLUICE_OK;
    const sluice_status status =
        type->edge ? st_edge_pattern(snapshot, row, &scratch, text, err) : st_node_pattern(row, &scratch, text, err);
    pf_buffer_free(&scratch);
    return status;
}

sluice_status st_change_caption(st_snapshot *from, st_snapshot *to, uint64_t table, const st_row_change *change,
                                st_json *json, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(change->kind == ST_DELETED ? from : to)->schema;
    const st_type_def *type = st_schema_find_table(schema, table);
    const st_column *leaves[ST_KEY_LEAVES_MAX];
    pf_buffer text = {0};
    sluice_status status;
    if (st_has_generated_key(type) && change->row_id == 0) {
        PF_GOTO(status, done, pf_buffer_append_format(&text, err, "%s:", type->name));
        PF_GOTO(
            status, done,
            st_key_to_json(leaves, find_leaves(change->key, change->key_count, leaves), change->key_row, &text, err));
        st_json_name(json, "id");
        st_json_lossy_text(json, text.data, text.length);
        text.length = 0;
    }
    PF_GOTO(status, done, st_change_pattern(from, to, table, change, &text, err));
    if (text.length > 0) {
        st_json_name(json, "caption");
        st_json_lossy_text(json, text.data, text.length);
    }
done:
    pf_buffer_free(&text);
    return status;
}
