/*
 * get: nodes by key, one document each.
 */
#include "ops/operation.h"
#include "ops/read/extra_warning.h"
#include "ops/read/node.h"
#include "platform/reason.h"

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"keys", 0, OP_LIST, "KEY", "the keys; the members of a composite key joined by commas", OP_OPERAND | OP_REQUIRED},
    OP_SNAPSHOT_FIELDS,
    {0},
};

sluice_status op_find_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, bool *ret_found,
                           st_row_place *ret_place, sluice_error *err)
{
    st_table_reader *reader;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    return st_table_find_key(reader, key->columns, key->count, 0, ret_found, &ret_place->fragment, &ret_place->position,
                             err);
}

sluice_status op_get_node(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, st_json *json,
                          bool *ret_found, const char **ret_in_extra, sluice_error *err)
{
    const int extras = st_hidden_column(type, ST_PROPERTY_EXTRA);
    st_row_place place = {0};
    st_row_json row = {0};
    sluice_status status;
    PF_TRY(op_find_node(snapshot, type, key, ret_found, &place, err));
    if (!*ret_found)
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_json_begin(st_snapshot_view(snapshot)->schema, type, &row, err));
    PF_GOTO(status, done, st_row_json_read(&row, snapshot, &place, err));
    if (type->key_count == 0)
        op_put_number(json, "_row_id", row.row_id);
    for (uint32_t i = 0; i < row.count; i++)
        PF_GOTO(status, done, st_row_json_value(&row, i, row.specs[i].name, json, err));
    if (ret_in_extra && extras >= 0) {
        st_column column;
        st_builder_view(row.builders[extras], &column);
        status = st_extra_search_row(type, &column, 0, NULL, ret_in_extra, err);
    }
done:
    st_row_json_free(&row);
    return status;
}

static sluice_status run_get(op_call *call, sluice_error *err)
{
    const op_value *keys = op_arg(call, "keys");
    const st_type_def *type;
    char word[PF_WORD_BYTES];
    bool any = false;
    PF_TRY(op_pin_type(call, &type, err));
    for (uint64_t i = 0; i < keys->number; i++) {
        st_key_values key;
        bool found = false;
        const char *in_extra = NULL;
        sluice_status status = st_key_parse(type, keys->items[i], &key, err);
        if (status == SLUICE_OK)
            status = op_get_node(call->snapshot, type, &key, op_begin(call), &found, &in_extra, err);
        st_key_values_free(&key);
        PF_TRY(status);
        if (found)
            PF_TRY(op_end(call, err));
        else
            op_note(call, "%s %s: not found", type->name, keys->items[i]);
        op_note_extra(call, type, in_extra);
        any |= found;
    }
    if (any)
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_KEYS, "none of the keys exists");
    pf_hint(err,
            "get looks up keys; `sluice scan GRAPH %s --limit 10` shows some rows, and --where filters by any column",
            pf_word(word, type->name));
    st_key_hint(type, err);
    return SLUICE_NOT_FOUND;
}

const op_def op_get_def = {.name = "get", .traits = OP_SHORT, .fields = fields, .run = run_get};
