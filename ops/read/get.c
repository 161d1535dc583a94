/*
 * get: nodes by key or unique value, one document each.
 */
#include "ops/operation.h"
#include "ops/read/node.h"
#include "platform/reason.h"
#include "store/labels/bare_names.h"

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"keys", 0, OP_LIST, "KEY", "keys or unique values; the members of a composite key joined by commas",
     OP_OPERAND | OP_REQUIRED},
    OP_SNAPSHOT_FIELDS,
    {0},
};

static sluice_status find_key(st_snapshot *snapshot, const st_type_def *type, const st_key_values *key, bool *ret_found,
                              st_row_place *ret_place, sluice_error *err)
{
    st_table_reader *reader;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    return st_table_find_key(reader, key->columns, key->count, 0, ret_found, &ret_place->fragment, &ret_place->position,
                             err);
}

/* What is a valid declared key of the type is never taken for a unique value. */
static sluice_status find_node(st_source *source, const char *name, bool is_json, st_element *ret_node,
                               sluice_error *err)
{
    const st_type_def *type = source->type;
    st_key_values key = {0};
    st_row_place place = {0};
    bool found = false;
    sluice_status status = SLUICE_USAGE;
    if (type && (type->edge || !st_has_generated_key(type))) {
        sluice_error *own = type->edge ? err : NULL;
        status = is_json ? st_key_parse_json(type, name, strlen(name), &key, own) : st_key_parse(type, name, &key, own);
    }
    const bool is_key = status == SLUICE_OK;
    if (is_key)
        status = find_key(source->snapshot, type, &key, &found, &place, err);
    st_key_values_free(&key);
    if (!source->scope.edges && (!is_key || (status == SLUICE_OK && !found && name[0] == '{'))) {
        PF_TRY(st_node_find(&(st_naming){source->snapshot, &source->scope, .json = is_json}, name, strlen(name),
                            ret_node, err));
        if (ret_node->reader || !type || name[0] == '{' || st_snapshot_view(source->snapshot)->schema->open)
            return SLUICE_OK;
        key = (st_key_values){0}; /* in a closed schema, it is more likely a malformed key */
        status = is_json ? st_key_parse_json(type, name, strlen(name), &key, err) : st_key_parse(type, name, &key, err);
        st_key_values_free(&key);
        return status;
    }
    ret_node->place = ST_PLACE(place.fragment, place.position);
    return found ? st_table_reader_get(source->snapshot, type->table, &ret_node->reader, err) : status;
}

sluice_status op_find_node(st_source *source, const char *name, bool is_json, st_element *ret_node, sluice_error *err)
{
    bool belongs = false;
    *ret_node = (st_element){0};
    PF_TRY(st_source_hint_at_label(source, find_node(source, name, is_json, ret_node, err), err));
    if (ret_node->reader)
        PF_TRY(st_source_has_row(source, ret_node->reader->type, ret_node->place, &belongs, err));
    if (!belongs)
        ret_node->reader = NULL;
    return SLUICE_OK;
}

sluice_status op_get_node(st_source *source, const char *name, bool is_json, st_json *json, bool *ret_found,
                          sluice_error *err)
{
    st_element node;
    *ret_found = false;
    PF_TRY(op_find_node(source, name, is_json, &node, err));
    *ret_found = node.reader != NULL;
    return node.reader ? st_source_row_json(source, node.reader->type, node.place, json, err) : SLUICE_OK;
}

void op_hint_at_unique(const st_source *source, const char *name, sluice_error *err)
{
    const st_node text = {ST_NODE_STRING, .text = name, .length = strlen(name)};

    if (name[0] == '{')
        return;
    const char *displaced =
        st_bare_find_displaced(&(st_name){source->schema, &source->scope, &text, .form = ST_NAME_TEXT});
    if (displaced)
        pf_hint(err, "this value means the key; give any other unique value with its property, as in {\"%s\": ...}",
                displaced);
}

static sluice_status get_all(op_call *call, st_source *source, sluice_error *err)
{
    const op_value *keys = op_arg(call, "keys");
    char word[PF_WORD_BYTES];
    uint64_t missing = 0;
    for (uint64_t i = 0; i < keys->number; i++) {
        bool found = false;
        PF_TRY(op_get_node(source, keys->items[i], false, op_begin(call), &found, err));
        if (found)
            PF_TRY(op_end(call, err));
        else
            op_note(call, "%s %s: not found", op_text(call, "type"), keys->items[i]);
        missing += !found;
    }
    if (missing < keys->number)
        return SLUICE_OK;
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_KEYS, "none of the keys exists");
    pf_hint(err,
            "get looks up keys; `sluice scan GRAPH %s --limit 10` shows some rows, and --where filters by any column",
            pf_word(word, op_text(call, "type")));
    if (source->part_count == 1)
        st_key_hint(source->parts->type, err);
    if (keys->number > 0)
        op_hint_at_unique(source, keys->items[0], err);
    return st_source_hint_at_label(source, SLUICE_NOT_FOUND, err);
}

static sluice_status run_get(op_call *call, sluice_error *err)
{
    st_source *source = NULL;
    PF_TRY(op_pin(call, err));
    PF_TRY(st_source_open_given(call->snapshot, op_text(call, "type"), ST_WANT_NODES, &source, err));
    const sluice_status status = get_all(call, source, err);
    st_source_close(source);
    return status;
}

const op_def op_get_def = {.name = "get", .traits = OP_SHORT, .fields = fields, .run = run_get};
