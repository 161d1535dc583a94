/*
 * The plan in the summary of EXPLAIN and PROFILE (session.h).
 *
 * Drivers expect a tree of operators, and Sluice's plan is lines of text. So each line becomes a child of one root.
 * Under EXPLAIN the root's identifiers are the statement's columns.
 */
#include "host/bolt/session.h"
#include "platform/check.h"

#define ROOT_OPERATOR "ProduceResults"

/* Completes an operator that has its "operatorType". */
static void end_leaf(st_json *json)
{
    op_put_json(json, "args", "{}");
    op_put_json(json, "identifiers", "[]");
    op_put_json(json, "children", "[]");
    st_json_object_end(json);
}

static void put_profile(st_json *json, const st_node *lines, const st_node *memory)
{
    op_put_object(json, "profile");
    op_put_text(json, "operatorType", ROOT_OPERATOR);
    op_put_object(json, "args");
    if (memory) {
        op_put_number(json, "GlobalMemory", op_member_number(memory, "peak")); /* Neo4j's name */
        st_json_name(json, "memory");
        op_put_node(json, memory);
    }
    st_json_object_end(json);
    op_put_json(json, "identifiers", "[]");
    op_put_array(json, "children");
    for (const st_node *line = lines; line; line = line->next) {
        st_json_object(json);
        op_put_text(json, "operatorType", line->text);
        end_leaf(json);
    }
    st_json_array_end(json);
    st_json_object_end(json);
}

/* The client may have fetched or discarded the rows, so they are read again. */
static sluice_status put_explanation(st_json *json, bolt_cursor *cursor, sluice_error *err)
{
    const char *row = NULL;
    size_t length = 0;
    op_put_object(json, "plan");
    op_put_text(json, "operatorType", ROOT_OPERATOR);
    op_put_json(json, "args", "{}");
    st_json_name(json, "identifiers");
    st_json_raw(json, (const char *)cursor->explained.columns.data, cursor->explained.columns.length);
    op_put_array(json, "children");
    bolt_result_rewind(&cursor->result);
    PF_TRY(bolt_result_next(&cursor->result, &row, &length, err)); /* the column's name */
    while (bolt_result_has_line(&cursor->result)) {
        PF_TRY(bolt_result_next(&cursor->result, &row, &length, err));
        PF_ASSERT(length >= 4 && row[0] == '[' && row[1] == '"'); /* an array of one string */
        st_json_object(json);
        st_json_name(json, "operatorType");
        st_json_raw(json, row + 1, length - 2);
        end_leaf(json);
    }
    st_json_array_end(json);
    st_json_object_end(json);
    return SLUICE_OK;
}

sluice_status bolt_put_plan(bolt_session *session, bolt_cursor *cursor)
{
    const st_node *summary = st_tree_root(cursor->result.summary);
    if (cursor->explained.kind)
        return put_explanation(&session->reply, cursor, &session->error);
    if (op_member(summary, "profile"))
        put_profile(&session->reply, op_member_first(summary, "profile"), op_member(summary, "memory"));
    return SLUICE_OK;
}
