/*
 * Rows as nodes and relationships, for people: their labels, their endpoints, and a pattern that names them.
 *
 * Columns that were read from the row's own table stay valid, as st_table_reader_fragment describes.
 */
#ifndef STORE_LABELS_ELEMENT_TEXT_H
#define STORE_LABELS_ELEMENT_TEXT_H

#include "store/diff/diff.h"
#include "store/format/json.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"

/* The batch of a column, by its position in the layout, that holds the element. Only the element's own value may be read
 * (store/read/cell.h), unless `ret_row` is NULL. */
sluice_status st_element_column(st_element element, uint32_t column, st_column *ret_column, uint64_t *ret_row,
                                sluice_error *err);
/* Its value in a column that is no struct and never widens, such as a hidden one. Null if `column` is -1. */
sluice_status st_element_cell(st_element element, int column, st_datum *ret_cell, sluice_error *err);
/* Replace the content of `labels` by a row's labels or its relationship type, each with a zero byte. `cell` is of
 * st_label_column. */
sluice_status st_row_labels(const st_type_def *type, st_datum cell, pf_buffer *labels, sluice_error *err);
sluice_status st_element_labels(st_element element, pf_buffer *labels, sluice_error *err);
/* Adds the member `_labels` to the open object. They are sorted, because a load may store them in any order. */
sluice_status st_node_put_labels(st_element node, st_json *json, sluice_error *err);
/* Elements with the same hash have the same table and labels. */
sluice_status st_element_hash_labels(st_element element, uint64_t *ret_hash, sluice_error *err);
/* Appends a node's labels as a JSON array, or a relationship's type. `columns` are all of the type; NULL gives its own labels. */
sluice_status st_row_labels_text(const st_type_def *type, const st_column *columns, uint64_t row, pf_buffer *text,
                                 sluice_error *err);
#define ST_EACH_LABEL(label, labels)                                                                                   \
    for (const char *(label) = (const char *)(labels)->data;                                                           \
         (label) && (label) < (const char *)(labels)->data + (labels)->length; (label) += strlen(label) + 1)

/* Appends a property's value, as JSON or in its text form, if the row has it outside its columns. *ret_type is then the
 * value's type, and otherwise ST_KINDS. */
sluice_status st_element_spilled(st_element element, const char *name, bool json, pf_buffer *text, st_type *ret_type,
                                 sluice_error *err);
/* Calls `each` for all such properties of a row, with the text form in `text`. */
typedef sluice_status st_spilled_fn(void *context, const char *name, st_type type, sluice_error *err);
sluice_status st_row_each_spilled(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                  uint64_t row, pf_buffer *text, st_spilled_fn *each, void *context, sluice_error *err);
/* Adds the names of an update's changed properties to the open array, wherever their values are stored. */
sluice_status st_change_properties(st_snapshot *from, st_snapshot *to, const st_type_def *type,
                                   const st_row_change *change, st_json *json, sluice_error *err);
/* Appends a pattern such as (:Person {name: "Ada"}). */
sluice_status st_node_pattern(st_element node, pf_buffer *scratch, pf_buffer *text, sluice_error *err);
/* The same for a row of columns in the type's layout. */
sluice_status st_node_pattern_in(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                 uint64_t row, pf_buffer *scratch, pf_buffer *text, sluice_error *err);
/* Appends the patterns of both endpoints, with the relationship's type between them. */
sluice_status st_edge_pattern(st_snapshot *snapshot, st_element edge, pf_buffer *scratch, pf_buffer *text,
                              sluice_error *err);
/* Appends the `_id` of a node with a generated key. */
sluice_status st_node_id_text(st_element node, pf_buffer *text, sluice_error *err);

/* The node whose key is in an edge's column `from` (end 0) or `to`. It may release the columns of that node's table. */
sluice_status st_edge_node(st_snapshot *snapshot, const st_type_def *edge, uint32_t end, const st_column *keys,
                           uint64_t row, st_element *ret_node, sluice_error *err);

/* st_row_type_name of a changed row. `type` is as the newer snapshot has it, or else the older one. */
sluice_status st_change_type_name(st_snapshot *from, st_snapshot *to, const st_type_def *type,
                                  const st_row_change *change, char ret_name[ST_ALIAS_BYTES], sluice_error *err);
/* Appends a changed row's pattern if a generated key has a part in its name, and otherwise nothing. */
sluice_status st_change_pattern(st_snapshot *from, st_snapshot *to, uint64_t table, const st_row_change *change,
                                pf_buffer *text, sluice_error *err);
/* Writes nothing unless a generated key has a part in the row's name. Otherwise writes the members "caption", such as
 * (:Person {name: "Ada"})-[:KNOWS]->(:Person {name: "Bo"}), and, if its own key is generated, "id" as elementId() gives it. */
sluice_status st_change_caption(st_snapshot *from, st_snapshot *to, uint64_t table, const st_row_change *change,
                                st_json *json, sluice_error *err);

#endif
