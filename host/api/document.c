/*
 * A list as one JSON document, made from the job's JSON Lines as they pass:
 *
 *   {"rows":[LINE, ...], MEMBERS, "warnings":[...]}                           MEMBERS: ops/summary.h
 *   {"columns":FIRST, "rows":[LINE, ...], "summary":LAST, "warnings":[...]}   the format "typed" of a statement
 *
 * The closing brace is written only after the job has succeeded, so a truncated list never parses.
 */
#include "host/api/api.h"
#include "ops/table.h"
#include <string.h>

#define REJECTS_MAX 1000u

/* In the format "typed" only the summary is an object. It is the only line of COMMIT. */
static const char *before_line(const api_document *document, char first)
{
    static const char *const rows[] = {"{\"rows\":[", ",", ","};
    static const char *const arrays[] = {"{\"columns\":", ",\"rows\":[", ","};
    static const char *const summary[] = {
        "{\"columns\":[],\"rows\":[],\"summary\":", ",\"rows\":[],\"summary\":", "],\"summary\":"};
    return (!document->typed ? rows : first == '{' ? summary : arrays)[document->lines < 2 ? document->lines : 2];
}

sluice_status api_document_add(api_request *request, const char *bytes, size_t length, sluice_error *err)
{
    api_document *document = &request->document;
    for (size_t at = 0; at < length && !document->has_no_rows;) {
        const char *newline = memchr(bytes + at, '\n', length - at);
        size_t piece = newline ? (size_t)(newline - bytes) - at : length - at;
        if (!document->in_line) {
            PF_TRY(pf_buffer_append_text(&request->pending, before_line(document, bytes[at]), err));
            document->lines++;
        }
        PF_TRY(pf_buffer_append(&request->pending, bytes + at, piece, err));
        document->in_line = !newline;
        at += piece + 1;
    }
    return SLUICE_OK;
}

sluice_status api_document_end(api_request *request, sluice_error *err)
{
    const api_document *document = &request->document;
    pf_buffer *out = &request->pending;
    if (!document->typed)
        PF_TRY(pf_buffer_append_text(out, document->lines > 0 ? "]" : "{\"rows\":[]", err));
    PF_TRY(pf_buffer_append(out, document->members.data, document->members.length, err));
    PF_TRY(pf_buffer_append_text(out, ",\"warnings\":[", err));
    PF_TRY(pf_buffer_append(out, document->warnings.data, document->warnings.length, err));
    return pf_buffer_append_text(out, "]}\n", err);
}

sluice_status api_document_reject(void *request, const st_node *event, sluice_error *err)
{
    api_document *document = &((api_request *)request)->document;
    st_json json;
    if (document->lines++ >= REJECTS_MAX)
        return SLUICE_OK;
    st_json_begin(&json, &document->members);
    json.comma = document->members.length > 0;
    st_json_object(&json);
    op_put_text(&json, "input", op_member_text(event, "input"));
    op_put_number(&json, "line", op_member_number(event, "line"));
    op_put_text(&json, "code", op_member_text(event, "code"));
    op_put_text(&json, "text", op_member_text(event, "text"));
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

sluice_status api_document_report(api_request *request, sluice_error *err)
{
    const api_document *document = &request->document;
    pf_buffer *out = &request->held;
    if (out->length < 2 || memcmp(out->data + out->length - 2, "}\n", 2) != 0) /* a load that failed has no result */
        return SLUICE_OK;
    out->length -= 2;
    PF_TRY(pf_buffer_append_text(out, ",\"rejects\":[", err));
    PF_TRY(pf_buffer_append(out, document->members.data, document->members.length, err));
    PF_TRY(pf_buffer_append_text(out, "],\"warnings\":[", err));
    PF_TRY(pf_buffer_append(out, document->warnings.data, document->warnings.length, err));
    return pf_buffer_append_text(out, "]}\n", err);
}

static const char *without_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

sluice_status api_document_event(void *request, const st_node *event, sluice_error *err)
{
    api_document *document = &((api_request *)request)->document;
    const bool is_feed = ((api_request *)request)->call.op == &op_changes_def;
    const char *note = strcmp(op_member_text(event, "event"), "note") == 0 ? op_member_text(event, "text") : NULL;
    const char *cursor = note && is_feed ? without_prefix(note, "cursor ") : note;
    st_json json;
    if (note && cursor == note) {
        st_json_begin(&json, &document->warnings);
        json.comma = document->warnings.length > 0;
        st_json_text(&json, without_prefix(note, "warning: "));
        return st_json_end(&json, false, err);
    }
    st_json_begin(&json, &document->members);
    json.comma = true;
    if (cursor)
        op_put_text(&json, "cursor", cursor);
    for (const st_node *member = op_member_first(event, "members"); member; member = member->next) {
        st_json_name(&json, member->name);
        op_put_node(&json, member);
    }
    document->has_no_rows |= op_member_bool(event, "printed");
    return st_json_end(&json, false, err);
}
