/*
 * Writes what one commit does to the tables (transfer.h). A table is sent in the first way that applies:
 *
 * | the commit                                           | with files       | without files                    |
 * |------------------------------------------------------|------------------|----------------------------------|
 * | is whole, or changes how the table's files are read  | the entire list  | all live rows                    |
 * | has no edit of the table                             | nothing          | nothing                          |
 * | adds and deletes rows in a row record                | its edit         | its edit, which has only these   |
 * | adds and deletes rows                                | its edit         | the rows that differ             |
 * | substitutes fragments                                | the entire list  | nothing                          |
 * | replaces the list, or has several edits              | the entire list  | the rows that differ             |
 *
 * A push has no edits, so it sends the rows whose values differ, or in the first case all.
 *
 * A substitution cannot be repeated, since the receiver's compaction may have merged the outgoing fragments.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/arrow/column.h"
#include "store/diff/diff.h"
#include "store/diff/touched.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/row_block.h"
#include "store/read/key_pass.h"
#include "store/schema/constant.h"
#include "store/schema/convert.h"
#include "store/state/layout.h"
#include "store/state/row_record.h"
#include "store/transfer/sender.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_ROWS  8192u
#define BLOCK_BYTES (UINT64_C(4) << 20) /* of text, roughly */

static sluice_status put_table(st_sender *sender, st_sent_table table, sluice_error *err)
{
    return st_sender_put_document(sender, "table", st_sent_table_fields, &table, err);
}

/* Writes no frame for an empty set. */
static sluice_status put_set(st_sender *sender, const char *name, uint64_t table, const st_row_set *set,
                             sluice_error *err)
{
    if (st_row_set_count(set) == 0)
        return SLUICE_OK;
    sender->scratch.length = 0;
    PF_TRY(st_deletion_encode(table, set, &sender->scratch, err));
    return st_frame_put(sender->out, name, sender->scratch.data, sender->scratch.length, err);
}

static sluice_status put_add(st_sender *sender, uint64_t table, st_edit_add add, const st_row_set *dead,
                             sluice_error *err)
{
    PF_ALWAYS(sender->sends_files || (add.fragment.attached && st_row_set_count(dead) == 0)); /* invariant 2 */
    if (st_row_set_count(dead) == add.fragment.rows)
        return SLUICE_OK;
    if (add.fragment.explicit_ids)
        add.first_row = 0;
    PF_TRY(st_sender_put_document(sender, "add", st_sent_add_fields, &add, err));
    if (add.fragment.attached) {
        PF_ALWAYS(add.fragment.content);
        PF_TRY(st_frame_put(sender->out, "rows", add.fragment.content, (size_t)add.fragment.bytes, err));
    }
    return put_set(sender, "dead", table, dead, err);
}

/* ---- as it is stored ---- */

static sluice_status put_edit(st_sender *sender, const st_edit *edit, uint64_t next_row, sluice_error *err)
{
    st_row_set *rows = NULL;
    sluice_status status;
    PF_TRY(put_table(sender, (st_sent_table){edit->table, .carried = edit->carried}, err));
    PF_TRY(st_row_set_new(&rows, err));
    PF_GOTO(status, done, st_deleted_rows(sender->graph, edit, rows, err));
    PF_GOTO(status, done, put_set(sender, "delete", edit->table, rows, err));
    for (uint32_t i = 0; i < edit->add_count; i++) {
        st_edit_add add = edit->adds[i];
        st_row_set_free(rows);
        rows = NULL;
        if (!add.fragment.explicit_ids && !add.first_row_given) {
            add.first_row = next_row;
            next_row += add.fragment.rows;
        }
        if (add.dead.present)
            PF_GOTO(status, done, st_deletion_read(st_graph_volume(sender->graph), edit->table, &add.dead, &rows, err));
        PF_GOTO(status, done, put_add(sender, edit->table, add, rows, err));
    }
done:
    st_row_set_free(rows);
    return status;
}

/* ---- encoded again ---- */

typedef struct block { /* the live rows of one fragment, so their ids ascend */
    st_sender *sender;
    uint64_t table;
    st_column_spec *specs; /* shallow copies of the layout, then _row_id and _commit */
    st_column_builder **builders;
    st_column *views;
    uint32_t count;
    uint64_t rows, number;
} block;

static sluice_status open_block(block *out, const st_column_spec *layout, uint32_t count, sluice_error *err)
{
    static char id_name[] = ST_FRAGMENT_ROW_ID, commit_name[] = ST_FRAGMENT_COMMIT;
    PF_TRY(PF_NEW(out->specs, (size_t)count + 2, err));
    PF_TRY(PF_NEW(out->builders, (size_t)count + 2, err));
    PF_TRY(PF_NEW(out->views, (size_t)count + 2, err));
    out->count = count + 2;
    for (uint32_t i = 0; i < count; i++)
        out->specs[i] = layout[i];
    out->specs[count] = (st_column_spec){.name = id_name, .type = ST_ROW_ID};
    out->specs[count + 1] = (st_column_spec){.name = commit_name, .type = ST_COMMIT_ID};
    for (uint32_t i = 0; i < out->count; i++)
        PF_TRY(st_column_builder_new(&out->specs[i], &out->builders[i], err));
    return SLUICE_OK;
}

static void close_block(block *out)
{
    for (uint32_t i = 0; i < out->count; i++)
        st_column_builder_free(out->builders[i]);
    free(out->builders);
    free(out->views);
    free(out->specs);
}

static sluice_status flush_block(block *out, sluice_error *err)
{
    st_edit_add add = {.fragment = {.rows = out->rows, .explicit_ids = true}};
    char commit[PF_ID_TEXT];
    if (out->rows == 0)
        return SLUICE_OK;
    pf_id_text(&out->sender->commit->id, commit); /* fragments of one name are taken for equal */
    (void)snprintf(add.fragment.name, sizeof add.fragment.name, "%s-s%llx.arrow", commit,
                   (unsigned long long)out->number++);
    for (uint32_t i = 0; i < out->count; i++)
        st_builder_view(out->builders[i], &out->views[i]);
    PF_TRY(st_row_block_encode(out->specs, out->views, out->count, &add.fragment, err));
    const sluice_status status = put_add(out->sender, out->table, add, NULL, err);
    st_fragment_drop_content(&add.fragment);
    for (uint32_t i = 0; i < out->count; i++)
        st_builder_truncate(out->builders[i], 0);
    out->rows = 0;
    return status;
}

static sluice_status append_rows(block *out, const st_batch *batch, uint64_t first, uint64_t rows, sluice_error *err)
{
    uint64_t text_bytes = 0;
    PF_ASSERT(batch->column_count + 2 == out->count);
    for (uint32_t i = 0; i < batch->column_count; i++) {
        PF_TRY(st_append_slice(out->builders[i], &batch->columns[i], first, rows, err));
        text_bytes += out->builders[i]->data_length;
    }
    PF_TRY(st_append_values(out->builders[out->count - 2], batch->row_ids + first, rows, err));
    PF_TRY(st_append_values(out->builders[out->count - 1], batch->commits + first, rows, err));
    out->rows += rows;
    return out->rows >= BLOCK_ROWS || text_bytes >= BLOCK_BYTES ? flush_block(out, err) : SLUICE_OK;
}

/* Appends the rows whose ids are in `only`, or all if that is NULL. */
static sluice_status append_scanned(block *out, st_scan *scan, const st_row_set *only, sluice_error *err)
{
    for (const st_batch *batch = NULL;;) {
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return flush_block(out, err);
        for (uint64_t first = 0, end; first < batch->rows; first = end + (end == first)) {
            end = first;
            while (end < batch->rows && end - first < ST_ROW_WINDOW &&
                   (!only || st_row_set_contains(only, batch->row_ids[end])))
                end++;
            if (end > first)
                PF_TRY(append_rows(out, batch, first, end - first, err));
        }
    }
}

/* Sends the rows at these places, whose ids are `ids`. If both are NULL, it sends all live rows. */
static sluice_status put_rows(st_sender *sender, const st_type_def *type, const st_row_set *places,
                              const st_row_set *ids, sluice_error *err)
{
    block out = {.sender = sender, .table = type->table};
    st_table_reader *reader = NULL;
    st_column_spec *layout = NULL;
    uint32_t count = 0;
    PF_TRY(st_table_reader_get(sender->to, type->table, &reader, err));
    PF_TRY(st_type_columns(st_snapshot_view(sender->to)->schema, type, &layout, &count, err));
    sluice_status status = open_block(&out, layout, count, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < st_table_reader_fragments(reader); i++) {
        st_scan *scan = NULL;
        if (places && st_row_set_count_range(places, ST_PLACE(i, 0), ST_PLACE(1, 0)) == 0)
            continue;
        status = st_scan_open_fragment(sender->to, type, NULL, 0, i, &scan, err);
        if (status == SLUICE_OK)
            status = append_scanned(&out, scan, ids, err);
        st_scan_close(scan);
    }
    close_block(&out);
    st_type_columns_free(layout, count);
    return status;
}

/* The caller frees *ret_ids, also on failure. */
static sluice_status find_ids(st_snapshot *snapshot, uint64_t table, const st_row_set *places, st_row_set **ret_ids,
                              sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint64_t window[ST_ROW_WINDOW];
    PF_TRY(st_row_set_new(ret_ids, err));
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    for (uint64_t next = 0, count; (count = st_row_set_read(places, next, window, ST_ROW_WINDOW)) > 0;) {
        next = window[count - 1] + 1;
        for (uint64_t i = 0; i < count; i++)
            PF_TRY(st_reader_row_id(reader, (uint32_t)(window[i] >> 32), (uint32_t)window[i], &window[i], err));
        PF_TRY(st_row_set_add_many(*ret_ids, window, count, err));
    }
    return SLUICE_OK;
}

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    const st_diff_rows *changed = context;
    if (change->kind != ST_INSERTED)
        PF_TRY(st_row_set_add(changed->from, ST_PLACE(change->from.fragment, change->from.position), err));
    if (change->kind != ST_DELETED)
        PF_TRY(st_row_set_add(changed->to, ST_PLACE(change->to.fragment, change->to.position), err));
    return SLUICE_OK;
}

/* Removes the rows that are equal on both sides. A clone keeps the rows of its earlier pushes in other files than its origin. */
static sluice_status drop_equal_rows(st_sender *sender, uint64_t table, st_diff_rows *places, sluice_error *err)
{
    const st_diff_options options = {
        .from_rows = places->from, .to_rows = places->to, .by_id = true, .without_keys = true};
    st_diff_rows changed = {0};
    sluice_status status;
    if (st_row_set_count(places->from) == 0 || st_row_set_count(places->to) == 0)
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_set_new(&changed.from, err));
    PF_GOTO(status, done, st_row_set_new(&changed.to, err));
    status = st_diff_table_with(sender->from, sender->to, table, &options, note_change, &changed, err);
done:
    st_diff_rows_free(places);
    *places = changed;
    return status;
}

static sluice_status put_difference(st_sender *sender, const st_type_def *type, sluice_error *err)
{
    st_diff_rows places = {0}, ids = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(sender->from, sender->to, type->table, &places, err));
    if (!sender->record)
        PF_GOTO(status, done, drop_equal_rows(sender, type->table, &places, err));
    if (st_row_set_count(places.from) + st_row_set_count(places.to) == 0)
        goto done;
    PF_GOTO(status, done, find_ids(sender->from, type->table, places.from, &ids.from, err));
    PF_GOTO(status, done, find_ids(sender->to, type->table, places.to, &ids.to, err));
    PF_GOTO(status, done, put_table(sender, (st_sent_table){.table = type->table}, err));
    PF_GOTO(status, done, put_set(sender, "delete", type->table, ids.from, err));
    if (st_row_set_count(places.to) > 0)
        status = put_rows(sender, type, places.to, ids.to, err);
done:
    st_diff_rows_free(&places);
    st_diff_rows_free(&ids);
    return status;
}

static sluice_status put_list(st_sender *sender, const st_type_def *type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(put_table(sender, (st_sent_table){type->table, .replace = true}, err));
    if (!sender->sends_files)
        return put_rows(sender, type, NULL, NULL, err);
    PF_TRY(st_table_reader_get(sender->to, type->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++)
        PF_TRY(put_add(sender, type->table, list->fragments[i], list->dead[i], err));
    return SLUICE_OK;
}

/* ---- the choice ---- */

static bool has_same_initial(const st_property *older, const st_property *newer)
{
    if (st_initial_is_null(older) || st_initial_is_null(newer))
        return st_initial_is_null(older) == st_initial_is_null(newer);
    return st_constant_compare(&older->initial, &newer->initial) == 0;
}

static bool has_same_uniques(const st_type_def *older, const st_type_def *newer)
{
    bool same = older->unique_count == newer->unique_count;
    for (uint32_t i = 0; same && i < newer->unique_count; i++) {
        const st_unique *before = &older->uniques[i], *after = &newer->uniques[i];
        same = before->id == after->id && before->count == after->count;
        for (uint32_t k = 0; same && k < after->count; k++)
            same = older->properties[before->properties[k]].id == newer->properties[after->properties[k]].id;
    }
    return same;
}

static bool has_same_endpoints(const st_schema *before, const st_type_def *older, const st_schema *after,
                               const st_type_def *newer)
{
    if (!older->edge || !newer->edge)
        return older->edge == newer->edge;
    return older->identity == newer->identity && before->types[older->from].table == after->types[newer->from].table &&
           before->types[older->to].table == after->types[newer->to].table;
}

bool st_transfer_keeps_files(const st_schema *before, const st_schema *after, const st_type_def *newer)
{
    const st_type_def *older = st_schema_find_table(before, newer->table);
    bool keeps = older && has_same_endpoints(before, older, after, newer) &&
                 st_type_same_key(before, older, after, newer) && has_same_uniques(older, newer);
    for (uint32_t i = 0; keeps && i < newer->property_count; i++) {
        const st_property *property = &newer->properties[i];
        const int at = st_type_find_property_id(older, property->id);
        if (at >= 0)
            keeps = older->properties[at].type == property->type && has_same_initial(&older->properties[at], property);
    }
    return keeps;
}

/* Does any set of files with the parent's rows stay right under the commit's schema? The values of a property that comes back
 * depend on which files still have its column. */
static bool keeps_files_valid(const st_sender *sender, const st_type_def *newer)
{
    const st_schema *before = st_snapshot_view(sender->from)->schema, *after = st_snapshot_view(sender->to)->schema;
    const st_type_def *older = st_schema_find_table(before, newer->table);
    bool keeps = st_transfer_keeps_files(before, after, newer);
    for (uint32_t i = 0; keeps && sender->may_restore && i < newer->property_count; i++)
        keeps = st_type_find_property_id(older, newer->properties[i].id) >= 0;
    return keeps;
}

static sluice_status put_edited(st_sender *sender, const st_type_def *type, sluice_error *err)
{
    const st_commit_edit *named = NULL;
    uint32_t count = 0;
    st_edit edit = {0};
    if (!sender->record)
        return put_difference(sender, type, err);
    for (uint32_t i = 0; i < sender->commit->edit_count; i++)
        if (sender->commit->edits[i].table == type->table && count++ == 0)
            named = &sender->commit->edits[i];
    if (!named)
        return SLUICE_OK;
    PF_TRY(st_commit_edit_read(sender->graph, sender->record, named, &edit, err));
    const bool is_plain = count == 1 && !edit.replace && edit.out_count == 0;
    const bool only_moves = count == 1 && edit.out_count > 0 && edit.delete_count == 0 && !edit.deletes.present;
    sluice_status status = SLUICE_OK;
    if (is_plain && (sender->sends_files || st_is_row_record(sender->record)))
        status = put_edit(sender, &edit, named->first_row, err);
    else if (sender->sends_files)
        status = put_list(sender, type, err);
    else if (!only_moves)
        status = put_difference(sender, type, err);
    st_edit_free(&edit);
    return status;
}

sluice_status st_sender_put_tables(st_sender *sender, sluice_error *err)
{
    const st_view *to = st_snapshot_view(sender->to), *from = sender->from ? st_snapshot_view(sender->from) : NULL;
    const bool keeps_schema = from && pf_sha256_equal(&from->schema_identity, &to->schema_identity);
    for (const st_type_def *type = to->schema->types; type < to->schema->types + to->schema->type_count; type++) {
        const st_table_entry *entry = st_view_table(to, type->table);
        const bool may_have_rows = from && st_view_table(from, type->table); /* at the receiver */
        if (keeps_schema || (from && keeps_files_valid(sender, type)))
            PF_TRY(put_edited(sender, type, err));
        else if (may_have_rows || (entry && entry->rows > 0))
            PF_TRY(put_list(sender, type, err));
    }
    return SLUICE_OK;
}
