/*
 * Values that a load by label leaves as they are stored (by_label.h).
 *
 * A label's scan has one type per column and no tags, so it writes 10 as 10.0, a duration as a string and a datetime in UTC.
 * A cell that equals what a scan writes for the stored value is therefore replaced by that value.
 */
#include "ops/import/by_label.h"
#include "store/read/source_impl.h"

sluice_status lab_find_scanned(const lab_input *input, lab_field *field, const char *name, sluice_error *err)
{
    st_source *source = input->source;

    if (field->scanned || source->type)
        return SLUICE_OK;
    PF_TRY(st_source_describe(source, err));
    for (uint32_t i = 0; i < source->count && !field->scanned; i++)
        if (strcmp(source->specs[i].name, name) == 0) {
            field->scanned = &source->specs[i];
            field->member = st_source_member(source, i);
        }
    return SLUICE_OK;
}

/* As in JSON Lines, and in any format's column of several kinds. `member` is NULL for a column's value. */
static sluice_status equals_json(lab_pass *pass, uint32_t column, st_typed stored, const st_node *member,
                                 bool *ret_equal, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *cell = &input->table->cells[column];
    const st_datum text = {cell->text, cell->length};

    if (cell->kind <= WK_CELL_STORED && input->fields.items[column].scanned->type != ST_JSON &&
        !(cell->kind == WK_CELL_STORED ? input->table->columns[column].stored == ST_JSON : input->from_scan))
        return SLUICE_OK;
    pass->text.length = pass->row.length = 0;
    PF_TRY(member ? st_member_json(member, &pass->text, err)
                  : st_datum_json(stored.type, stored.datum, &pass->text, err));
    if (cell->kind == WK_CELL_STRING)
        PF_TRY(st_datum_json(ST_STRING, text, &pass->row, err));
    *ret_equal = st_canonical_equal(st_bytes_of(&pass->text), pass->row.length ? st_bytes_of(&pass->row) : text);
    return SLUICE_OK;
}

/* As in a column of one kind. The property may have gained other kinds since the scan. */
static sluice_status equals_typed(lab_pass *pass, uint32_t column, st_typed stored, bool *ret_equal, sluice_error *err)
{
    const lab_input *input = pass->input;
    const wk_cell *cell = &input->table->cells[column];
    const bool mixed = input->fields.items[column].scanned->type == ST_JSON;
    const st_type type = mixed ? stored.type : input->fields.items[column].scanned->type;
    st_datum given = {cell->text, cell->length};

    if (type == ST_ANY_LIST || (cell->kind == WK_CELL_STORED && input->table->columns[column].stored != type) ||
        (mixed && input->from_scan && type == ST_STRING && input->fields.items[column].value.type != ST_STRING))
        return SLUICE_OK;
    PF_TRY(st_family_cast(&pass->scratch, stored, type, &stored.datum, err));
    if (!stored.datum.bytes)
        return SLUICE_OK;
    if (cell->kind > WK_CELL_STORED)
        return equals_json(pass, column, (st_typed){type, stored.datum}, NULL, ret_equal, err);
    if (cell->kind == WK_CELL_STORED) {
        *ret_equal = st_datum_parse(type, (st_text_style){0}, cell->text, cell->length, &pass->job->datum, &given,
                                    NULL) == SLUICE_OK &&
                     st_canonical_equal(stored.datum, given);
        return SLUICE_OK;
    }
    pass->text.length = 0;
    PF_TRY(st_datum_text(type, stored.datum, &pass->text, err));
    *ret_equal = st_canonical_equal(st_bytes_of(&pass->text), given);
    return SLUICE_OK;
}

static sluice_status keep_value(lab_pass *pass, uint32_t column, const st_row_cursor *row, const st_extra *extra,
                                sluice_error *err)
{
    lab_field *field = &pass->input->fields.items[column];
    const int at = st_hidden_column(row->reader->type, field->name);
    const st_node *member = NULL;
    pf_buffer *copy = &field->room.buffer;
    st_typed stored = {0};
    bool equal = false;

    if (at >= 0 && !st_column_is_null(&row->columns[at], row->row))
        stored = (st_typed){row->columns[at].type, st_column_datum(&row->columns[at], row->row)};
    else if (field->member && (member = st_extra_find(extra, field->member, strlen(field->member))))
        PF_TRY(st_member_value(&pass->scratch, member, &stored, err));
    if (!stored.datum.bytes)
        return SLUICE_OK;
    if (!member && field->value.datum.bytes && field->value.type == stored.type &&
        st_canonical_equal(field->value.datum, stored.datum)) {
        field->value.kept = true;
        return SLUICE_OK;
    }
    PF_TRY(equals_json(pass, column, stored, member, &equal, err));
    if (!equal)
        PF_TRY(equals_typed(pass, column, stored, &equal, err));
    if (!equal && member && member->kind == ST_NODE_OBJECT && field->value.type == ST_STRING &&
        pass->input->from_scan && !field->warned) {
        op_note(pass->job->call,
                "warning: %s: an edited value of %s.%s becomes a string; to keep its type, tag it in JSON Lines, as in "
                "{\"$duration\": \"P1D\"}",
                pass->input->table->given.path, pass->input->name, field->name);
        field->warned = true;
    }
    if (!equal)
        return SLUICE_OK;
    copy->length = 0;
    PF_TRY(pf_buffer_reserve(copy, 1, err)); /* an empty string is not null */
    PF_TRY(member ? st_node_write(member, ST_JSON_VALUE_DEPTH, copy, err)
                  : pf_buffer_append(copy, stored.datum.bytes, stored.datum.length, err));
    field->value = (lab_value){member ? ST_JSON : stored.type, st_bytes_of(copy), .present = true,
                               .tagged = member != NULL,       .decoded = true,   .kept = true};
    return SLUICE_OK;
}

sluice_status lab_keep_stored(lab_pass *pass, st_element element, bool *ret_all, sluice_error *err)
{
    const lab_input *input = pass->input;
    st_row_cursor row = {.reader = element.reader};
    st_extra extra = {0};
    sluice_status status;

    *ret_all = true;
    if (!element.reader || !lab_keeps_stored(pass))
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_cursor_load(&row, element.place, err));
    PF_GOTO(status, done, st_row_extra(element.reader->type, row.columns, row.row, &extra, err));
    for (uint32_t i = 0; i < input->fields.count; i++) {
        const lab_field *field = &input->fields.items[i];
        if (field->role != LAB_PROPERTY || !field->scanned || field->parts.typed || field->value.kept ||
            !imp_has_value(input->table, i))
            continue;
        PF_GOTO(status, done, keep_value(pass, i, &row, &extra, err));
        *ret_all &= field->value.kept;
    }
    st_reader_limit_unpacked(element.reader, (uint32_t)(element.place >> 32), &pass->row_bytes);
done:
    if (pass->stored.tree)
        st_tree_free(extra.tree);
    else
        pass->stored = extra;
    free(row.columns);
    return status;
}
