/*
 * The warnings of a statement as notifications (session.h).
 *
 * Programs select notifications by code, and mute them by severity and category. So a warning that Neo4j also gives has
 * Neo4j's form, and only the description is Sluice's. Any other has the code OWN_CODE, and its text as its title.
 */
#include "host/bolt/session.h"

#define STATEMENT "Neo.ClientNotification.Statement."
#define OWN_CODE  STATEMENT "Warning"

enum { MISSING_PARAMETER = QY_WARNING_KINDS, FORMS };

static const struct {
    const char *code, *severity, *category, *title;
} forms[FORMS] = {
    [QY_WARN_OTHER] = {OWN_CODE, "WARNING", "GENERIC", NULL},
    [QY_WARN_LABEL] = {STATEMENT "UnknownLabelWarning", "WARNING", "UNRECOGNIZED",
                       "The provided label is not in the database."},
    [QY_WARN_TYPE] = {STATEMENT "UnknownRelationshipTypeWarning", "WARNING", "UNRECOGNIZED",
                      "The provided relationship type is not in the database."},
    [QY_WARN_PROPERTY] = {STATEMENT "UnknownPropertyKeyWarning", "WARNING", "UNRECOGNIZED",
                          "The provided property key is not in the database"},
    [QY_WARN_CONSTRAINT] = {"Neo.ClientNotification.Schema.IndexOrConstraintDoesNotExist", "INFORMATION", "SCHEMA",
                            NULL},
    [QY_WARN_MISMATCH] = {OWN_CODE, "WARNING", "UNRECOGNIZED", NULL},
    [MISSING_PARAMETER] = {STATEMENT "ParameterNotProvided", "WARNING", "GENERIC",
                           "The statement refers to a parameter that was not provided in the request."},
};

static bool is_below(const char *severity, qy_value least)
{
    if (qy_compare_text(least, qy_cstring("WARNING")) == 0)
        return strcmp(severity, "WARNING") != 0;
    return qy_compare_text(least, qy_cstring("OFF")) == 0;
}

bolt_mute bolt_read_mute(qy_value extra, bolt_mute defaults)
{
    const qy_value least = bolt_member(extra, "notifications_minimum_severity", QY_STRING);
    const qy_value categories = bolt_member(extra, "notifications_disabled_categories", QY_LIST);
    bolt_mute mute = defaults;
    if (least.kind == QY_STRING)
        mute.severity = 0;
    if (categories.kind == QY_LIST)
        mute.category = 0;
    for (unsigned form = 0; form < FORMS; form++) {
        if (least.kind == QY_STRING && is_below(forms[form].severity, least))
            mute.severity |= (uint16_t)(1u << form);
        if (bolt_list_has(categories, forms[form].category))
            mute.category |= (uint16_t)(1u << form);
    }
    return mute;
}

/* The first one that is not muted opens the array. */
static void put_notification(bolt_session *session, unsigned form, const char *text, bool *is_open)
{
    const bolt_mute mute = session->transaction.mute;
    st_json *json = &session->reply;
    if ((mute.severity | mute.category) & (1u << form))
        return;
    if (!*is_open)
        op_put_array(json, "notifications");
    *is_open = true;
    st_json_object(json);
    op_put_text(json, "code", forms[form].code);
    op_put_text(json, "severity", forms[form].severity);
    op_put_text(json, "category", forms[form].category);
    op_put_text(json, "title", forms[form].title ? forms[form].title : text);
    op_put_text(json, "description", text);
    st_json_object_end(json);
}

static qy_warning_kind find_kind(const st_node *code)
{
    for (unsigned kind = 0; code && code->kind == ST_NODE_STRING && kind < QY_WARNING_KINDS; kind++)
        if (strcmp(code->text, qy_warning_codes[kind]) == 0)
            return (qy_warning_kind)kind;
    return QY_WARN_OTHER;
}

sluice_status bolt_put_notifications(bolt_session *session, const bolt_cursor *cursor)
{
    const st_node *summary = st_tree_root(cursor->result.summary);
    const st_node *code = op_member_first(summary, "warning_codes");
    const pf_buffer *missing = &cursor->explained.missing;
    bool is_open = false;
    if (missing->length > 0) {
        const char *text =
            pf_arena_format(&session->arena, "the statement cannot run without EXPLAIN (Missing parameters: %.*s)",
                            (int)missing->length, (const char *)missing->data);
        if (!text)
            return pf_fail_memory(&session->error);
        put_notification(session, MISSING_PARAMETER, text, &is_open);
    }
    for (const st_node *warning = op_member_first(summary, "warnings"); warning; warning = warning->next) {
        put_notification(session, find_kind(code), warning->text, &is_open);
        if (code)
            code = code->next;
    }
    if (is_open)
        st_json_array_end(&session->reply);
    return SLUICE_OK;
}
