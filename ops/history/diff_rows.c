/*
 * Lists the changed rows of a diff (diff.h), one at a time, for the operations diff and snapshot_diff.
 *
 * Both give the same "before" and "after". They differ in how they name the two states, and in the words of "change".
 */
#include "ops/history/diff.h"
#include "store/labels/element_text.h"
#include "store/read/key_text.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

sluice_status op_diff_rows(const op_diff *diff, st_change_text *text, st_row_change_fn *each, void *context,
                           sluice_error *err)
{
    st_diff_pairs twins = {0};
    const st_type_def *type;
    sluice_status status;
    PF_GOTO(status, done, op_diff_pair_twins(diff, &twins, err));
    for (uint32_t at = 0; (type = st_diff_next_type(diff->from, diff->to, &at));) {
        PF_GOTO(status, done, st_change_text_begin(text, diff->from, diff->to, type->table, err));
        PF_GOTO(status, done, op_diff_table(diff, type->table, twins, each, context, err));
    }
done:
    free(twins.items);
    return status;
}

typedef struct listing {
    op_call *call;
    const op_diff *diff;
    st_change_text text;
    pf_buffer key;
} listing;

static sluice_status list_rows(op_call *call, const op_diff *diff, st_row_change_fn *put, sluice_error *err)
{
    listing list = {.call = call, .diff = diff};
    const sluice_status status = op_diff_rows(diff, &list.text, put, &list, err);
    st_change_text_free(&list.text);
    pf_buffer_free(&list.key);
    return status;
}

static void put_rows(st_json *json, const st_change_text *text)
{
    op_put_json(json, "before", text->before.length > 0 ? (const char *)text->before.data : NULL);
    op_put_json(json, "after", text->after.length > 0 ? (const char *)text->after.data : NULL);
}

/* ---- diff ---- */

sluice_status op_diff_append_name(const st_type_def *type, const st_row_change *change, pf_buffer *text,
                                  sluice_error *err)
{
    char digits[32];
    uint32_t at = 0;
    if (type->edge) {
        PF_TRY(st_value_text(change->key[0], change->key_row, text, err));
        PF_TRY(pf_buffer_append_text(text, " -> ", err));
        PF_TRY(st_value_text(change->key[1], change->key_row, text, err));
        at = 2;
    }
    if (change->key_count > at) {
        if (at > 0)
            PF_TRY(pf_buffer_append_text(text, ", ", err));
        PF_TRY(st_key_to_text(change->key + at, change->key_count - at, change->key_row, text, err));
    }
    if (change->row_id == 0)
        return SLUICE_OK;
    (void)snprintf(digits, sizeof digits, "%s%llu", text->length > 0 ? ", row " : "",
                   (unsigned long long)change->row_id);
    return pf_buffer_append_text(text, digits, err);
}

static sluice_status put_name(listing *list, const st_row_change *change, st_json *json, sluice_error *err)
{
    const op_diff *diff = list->diff;
    const st_type_def *type = list->text.type;
    char alias[ST_ALIAS_BYTES];
    PF_TRY(st_change_type_name(diff->from, diff->to, type, change, alias, err));
    op_put_text(json, "type", alias);
    op_put_text(json, "change", op_difference_name(change->kind));
    if (list->call->detail) {
        list->key.length = 0;
        PF_TRY(op_diff_append_name(type, change, &list->key, err));
        op_put_buffer(json, "key", &list->key);
    } else {
        PF_TRY(st_row_change_name(type, change, json, err));
    }
    return st_change_caption(diff->from, diff->to, type->table, change, json, err);
}

static sluice_status put_properties(const listing *list, const st_row_change *change, st_json *json, sluice_error *err)
{
    op_put_array(json, "properties");
    if (list->call->detail)
        PF_TRY(st_change_properties(list->diff->from, list->diff->to, list->text.type, change, json, err));
    else
        for (uint32_t i = 0; i < change->property_count; i++)
            st_json_text(json, st_changed_property(change, i)->name);
    st_json_array_end(json);
    return SLUICE_OK;
}

static sluice_status put_value(void *json, const char *property, const char *before, const char *after,
                               sluice_error *err)
{
    (void)err;
    st_json_object(json);
    op_put_text(json, "property", property);
    op_put_text(json, "before", before);
    op_put_text(json, "after", after);
    st_json_object_end(json);
    return SLUICE_OK;
}

static sluice_status put_values(listing *list, const st_row_change *change, st_json *json, sluice_error *err)
{
    PF_TRY(st_change_text_put(&list->text, list->diff->from, list->diff->to, change, err));
    if (!list->call->detail) {
        put_rows(json, &list->text);
        return SLUICE_OK;
    }
    op_put_array(json, "values");
    PF_TRY(op_diff_values(list->diff, &list->text, change, put_value, json, err));
    st_json_array_end(json);
    return SLUICE_OK;
}

static sluice_status put_listed(void *context, const st_row_change *change, sluice_error *err)
{
    listing *list = context;
    st_json *json = op_begin(list->call);
    PF_TRY(put_name(list, change, json, err));
    if (change->kind == ST_UPDATED)
        PF_TRY(put_properties(list, change, json, err));
    if (op_given(list->call, "values"))
        PF_TRY(put_values(list, change, json, err));
    return op_end(list->call, err);
}

sluice_status op_diff_list(op_call *call, const op_diff *diff, sluice_error *err)
{
    return list_rows(call, diff, put_listed, err);
}

/* ---- snapshot_diff: what two snapshot handles offer, for a client that cannot hold them ---- */

static const op_field fields[] = {
    OP_SNAPSHOT_FIELDS,
    {"to-branch", 0, OP_TEXT, "B", "the branch to compare with (default: main)", OP_BRANCH},
    {"to", 0, OP_TEXT, "PLACE", "a commit of that branch (default: its head)", 0},
    {"since-fork", 0, OP_FLAG, NULL, "start at the last commit that the two sides share", 0},
    {"captions", 0, OP_FLAG, NULL, "add \"caption\" and \"id\" to rows with generated keys", 0},
    OP_DIFF_TYPE_FIELD,
    OP_OPTIONAL_MEMORY_FIELD,
    {0},
};

static sluice_status put_change(void *context, const st_row_change *change, sluice_error *err)
{
    static const char *const words[] = {[ST_INSERTED] = "insert", [ST_UPDATED] = "update", [ST_DELETED] = "delete"};
    listing *list = context;
    const st_change_text *text = &list->text;
    PF_TRY(st_change_text_put(&list->text, list->diff->from, list->diff->to, change, err));
    st_json *json = op_begin(list->call);
    op_put_text(json, "change", words[change->kind]);
    op_put_text(json, "type", text->type_name);
    st_json_raw(json, (const char *)text->name.data, strlen((const char *)text->name.data));
    if (op_given(list->call, "captions"))
        PF_TRY(st_change_caption(list->diff->from, list->diff->to, text->type->table, change, json, err));
    put_rows(json, text);
    return op_end(list->call, err);
}

static sluice_status run_snapshot_diff(op_call *call, sluice_error *err)
{
    const char *branches[] = {op_text(call, "branch"), op_text(call, "to-branch")};
    op_diff diff = {.watch = op_watch_rows(call)};
    st_snapshot *fork = NULL;
    sluice_status status;
    PF_TRY(op_limit_memory_if_given(call, err));
    PF_TRY(op_pin(call, err));
    PF_TRY(st_snapshot_open(call->graph, branches[1], op_text(call, "to"), &diff.to, err));
    if (op_given(call, "since-fork"))
        PF_GOTO(status, done, op_open_fork(call, branches, call->snapshot, diff.to, &fork, err));
    diff.from = fork ? fork : call->snapshot;
    PF_GOTO(status, done, op_diff_choose(&diff, op_arg(call, "type"), err));
    status = list_rows(call, &diff, put_change, err);
done:
    op_diff_free(&diff);
    st_snapshot_close(fork);
    st_snapshot_close(diff.to);
    return status;
}

const op_def op_snapshot_diff_def = {.name = "snapshot_diff", .fields = fields, .run = run_snapshot_diff};
