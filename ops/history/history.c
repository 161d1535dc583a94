/*
 * history: the changes of one node, or of the edges between two, newest first. With --blame, the commit that last set each
 * of their properties.
 *
 * Blame starts with the present values, and gives each to the first event of the trail (trail.h) in which it differs. A value
 * that is left when retained history ends gets no commit.
 */
#include "ops/history/diff.h"
#include "ops/history/trail.h"
#include "platform/reason.h"
#include "store/read/place.h"

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"key", 0, OP_TEXT, "KEY", "the key or unique value of a node; for edges, that of the node they lead from",
     OP_OPERAND | OP_REQUIRED},
    {"to-key", 0, OP_TEXT, "TO-KEY", "for edges, the key or unique value of the node they lead to", OP_OPERAND},
    {"blame", 0, OP_FLAG, NULL, "list each property with the commit that last set it", 0},
    OP_SNAPSHOT_FIELDS,
    {0},
};

typedef struct blamed_value {
    size_t row_number;
    const char *members; /* of its document, without those of the commit */
    const char *name;    /* in the state that the trail has reached */
    const op_trail_commit *commit;
} blamed_value;

typedef struct listing {
    op_call *call;
    op_trail *trail;
    pf_buffer text, members;
    pf_arena arena;
    PF_ARRAY(blamed_value) values;
    size_t unblamed;
    pf_id expired; /* the newest commit whose changes are unknown; nil: there is none */
} listing;

static sluice_status put_row_name(listing *list, const op_delta *row, st_json *json, sluice_error *err)
{
    op_put_text(json, "type", row->type_name);
    PF_TRY(st_row_change_name(row->type, &row->change, json, err));
    if (list->call->detail) {
        list->text.length = 0;
        PF_TRY(op_diff_append_name(row->type, &row->change, &list->text, err));
        op_put_buffer(json, "row", &list->text);
    }
    return SLUICE_OK;
}

static void put_commit(op_call *call, const op_trail_commit *commit)
{
    op_put_id(&call->json, "commit", &commit->id);
    op_put_number(&call->json, "generation", commit->generation);
    op_put_number(&call->json, "index", commit->index);
    op_put_time(call, commit->time_us);
    op_put_text(&call->json, "kind", commit->kind);
    op_put_text(&call->json, "actor", commit->actor);
    op_put_text(&call->json, "message", commit->message[0] ? commit->message : NULL);
}

static sluice_status fail_absent(const listing *list, const char *message, sluice_error *err)
{
    char id[PF_ID_TEXT];
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_KEYS, "%s", message);
    pf_id_text(&list->expired, id);
    if (op_given(list->call, "blame"))
        pf_hint(err, "without --blame, the history of a deleted row is listed too");
    else if (!pf_id_is_nil(&list->expired))
        pf_hint(err, "the changes up to commit %s have expired", id);
    return SLUICE_NOT_FOUND;
}

/* ---- changes ---- */

static sluice_status put_side(listing *list, const op_delta *row, unsigned side, sluice_error *err)
{
    list->text.length = 0;
    PF_TRY(op_delta_append_side(row, side, &list->text, err));
    PF_TRY(pf_buffer_append(&list->text, "", 1, err));
    op_put_json(&list->call->json, side == OP_BEFORE ? "before" : "after",
                list->text.length > 1 ? (const char *)list->text.data : NULL);
    return SLUICE_OK;
}

static void put_renames(st_json *json, const op_delta *row)
{
    op_put_object(json, "renamed_from");
    for (const op_delta_value *value = row->values.items; value < row->values.items + row->values.count; value++)
        if (strcmp(value->name, value->former_name) != 0)
            op_put_text(json, value->name, value->former_name);
    st_json_object_end(json);
}

/* Adds one side of a value as JSON text, which is empty if there is no value. */
static sluice_status put_value_text(listing *list, const op_delta_value *value, unsigned side, sluice_error *err)
{
    list->text.length = 0;
    if (value->sides[side])
        PF_TRY(st_node_write(value->sides[side], ST_JSON_DEPTH, &list->text, err));
    PF_TRY(pf_buffer_append(&list->text, "", 1, err));
    op_put_text(&list->call->json, side == OP_BEFORE ? "before" : "after", (const char *)list->text.data);
    return SLUICE_OK;
}

/* For the command, which prints a line for each changed or renamed property. */
static sluice_status put_values(listing *list, const op_delta *row, sluice_error *err)
{
    st_json *json = &list->call->json;
    op_put_array(json, "values");
    for (size_t i = 0; i < row->values.count; i++) {
        const op_delta_value *value = &row->values.items[i];
        const bool is_renamed = strcmp(value->name, value->former_name) != 0;
        if (!value->differs && !is_renamed)
            continue;
        st_json_object(json);
        op_put_text(json, "property", value->name);
        op_put_text(json, "renamed_from", is_renamed ? value->former_name : NULL);
        PF_TRY(put_value_text(list, value, OP_BEFORE, err));
        PF_TRY(put_value_text(list, value, OP_AFTER, err));
        st_json_object_end(json);
    }
    st_json_array_end(json);
    return SLUICE_OK;
}

static sluice_status report_event(listing *list, const op_trail_event *event, sluice_error *err)
{
    st_json *json = op_begin(list->call);
    op_put_text(json, "change", op_trail_kind_name(event->kind));
    if (event->kind != OP_TRAIL_EXPIRED) {
        PF_TRY(put_row_name(list, &event->row, json, err));
        PF_TRY(put_side(list, &event->row, OP_BEFORE, err));
        PF_TRY(put_side(list, &event->row, OP_AFTER, err));
        if (event->row.renames)
            put_renames(json, &event->row);
        if (list->call->detail)
            PF_TRY(put_values(list, &event->row, err));
    }
    put_commit(list->call, &event->commit);
    return op_end(list->call, err);
}

static sluice_status list_changes(listing *list, sluice_error *err)
{
    for (bool has_row = false;;) {
        const op_trail_event *event = NULL;
        PF_TRY(op_trail_next(list->trail, &event, err));
        if (event && event->kind == OP_TRAIL_EXPIRED)
            list->expired = event->commit.id;
        else
            has_row |= event != NULL;
        if (!has_row)
            return fail_absent(list, "no such row exists, or has existed in the retained history", err);
        if (!event)
            return SLUICE_OK;
        if (event->kind != OP_TRAIL_PRESENT)
            PF_TRY(report_event(list, event, err));
    }
}

/* ---- blame ---- */

static sluice_status add_present_values(listing *list, const op_trail_event *event, sluice_error *err)
{
    for (size_t i = 0; i < event->row.values.count; i++) {
        const op_delta_value *value = &event->row.values.items[i];
        st_json json;
        list->members.length = 0;
        st_json_begin(&json, &list->members);
        PF_TRY(put_row_name(list, &event->row, &json, err));
        op_put_text(&json, "property", value->name);
        st_json_name(&json, "value");
        op_put_node(&json, value->sides[OP_BEFORE]);
        PF_TRY(st_json_end(&json, false, err));
        const blamed_value blamed = {event->row_number,
                                     pf_arena_copy(&list->arena, list->members.data, list->members.length),
                                     .name = pf_arena_copy(&list->arena, value->name, strlen(value->name))};
        PF_TRY(PF_ARRAY_PUSH(&list->values, err, blamed));
        list->unblamed++;
    }
    return list->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status blame_event(listing *list, const op_trail_event *event, sluice_error *err)
{
    const op_delta_value *first = event->row.values.items, *end = first + event->row.values.count;
    op_trail_commit *commit = NULL;
    for (blamed_value *blamed = list->values.items; blamed < list->values.items + list->values.count; blamed++) {
        const op_delta_value *value = first;
        if (blamed->commit || blamed->row_number != event->row_number)
            continue;
        while (value < end && strcmp(value->name, blamed->name) != 0)
            value++;
        if (value == end) /* a row is unchanged between steps */
            return pf_fail(err, SLUICE_INTERNAL, "a property was lost while its history was followed");
        if (!value->differs) {
            if (strcmp(value->former_name, blamed->name) != 0)
                blamed->name = pf_arena_copy(&list->arena, value->former_name, strlen(value->former_name));
            continue;
        }
        if (!commit)
            PF_TRY(PF_ARENA_NEW(&list->arena, commit, 1, err));
        *commit = event->commit;
        blamed->commit = commit;
        list->unblamed--;
    }
    return list->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status find_blame(listing *list, sluice_error *err)
{
    const op_trail_event *event = NULL;
    PF_TRY(op_trail_next(list->trail, &event, err));
    while (event && event->kind == OP_TRAIL_PRESENT) {
        PF_TRY(add_present_values(list, event, err));
        PF_TRY(op_trail_next(list->trail, &event, err));
    }
    if (list->values.count == 0)
        return fail_absent(list, "no such row exists", err);
    while (event && event->kind != OP_TRAIL_EXPIRED) {
        PF_TRY(blame_event(list, event, err));
        if (list->unblamed == 0)
            return SLUICE_OK;
        PF_TRY(op_trail_next(list->trail, &event, err));
    }
    if (event)
        list->expired = event->commit.id;
    return SLUICE_OK;
}

static sluice_status list_blame(listing *list, sluice_error *err)
{
    PF_TRY(find_blame(list, err));
    for (const blamed_value *value = list->values.items; value < list->values.items + list->values.count; value++) {
        st_json *json = op_begin(list->call);
        st_json_raw(json, value->members, strlen(value->members));
        if (value->commit) {
            put_commit(list->call, value->commit);
        } else {
            op_put_text(json, "commit", NULL);
            op_put_id(json, "unchanged_since", &list->expired);
        }
        PF_TRY(op_end(list->call, err));
    }
    return SLUICE_OK;
}

static sluice_status run_history(op_call *call, sluice_error *err)
{
    listing list = {.call = call};
    PF_TRY(op_pin(call, err));
    PF_TRY(st_place_check_history(call->graph, op_text(call, "at"), err));
    const op_trail_request request = {.graph = call->graph,
                                      .anchor = call->snapshot,
                                      .name = op_text(call, "type"),
                                      .keys = {op_text(call, "key"), op_text(call, "to-key")},
                                      .lists_present = true,
                                      .watch = op_watch_rows(call)};
    sluice_status status = op_trail_open(&request, &list.trail, err);
    if (status == SLUICE_OK)
        status = op_given(call, "blame") ? list_blame(&list, err) : list_changes(&list, err);
    op_trail_close(list.trail);
    pf_buffer_free(&list.text);
    pf_buffer_free(&list.members);
    pf_arena_free(&list.arena);
    PF_ARRAY_FREE(&list.values);
    return status;
}

const op_def op_history_def = {.name = "history", .fields = fields, .run = run_history};
