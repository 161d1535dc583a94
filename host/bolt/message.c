/*
 * What the handlers of messages share (session.h): sending, refusing, and the names of databases.
 */
#include "host/bolt/session.h"
#include "platform/join.h"
#include <stdio.h>

#define CHUNK_MAX   UINT16_MAX
#define FLUSH_BYTES ((size_t)64 << 10)

sluice_status bolt_send(bolt_session *session, uint8_t tag, const char *json, size_t length)
{
    pf_buffer *packed = &session->packed, *out = &session->out;
    packed->length = 0;
    PF_TRY(pf_buffer_append(packed, (const uint8_t[]){json ? BOLT_STRUCTURE + 1 : BOLT_STRUCTURE, tag}, 2,
                            &session->error));
    PF_TRY(json ? bolt_pack(&session->cx, session->dialect, json, length, packed) : SLUICE_OK);
    PF_TRY(pf_buffer_reserve(out, packed->length + 2 * (packed->length / CHUNK_MAX + 2), &session->error));
    for (size_t at = 0, size = 1; size > 0; at += size) { /* an empty chunk ends it */
        size = packed->length - at < CHUNK_MAX ? packed->length - at : CHUNK_MAX;
        out->data[out->length++] = (uint8_t)(size >> 8);
        out->data[out->length++] = (uint8_t)size;
        memcpy(out->data + out->length, packed->data + at, size);
        out->length += size;
    }
    if (out->length < FLUSH_BYTES || session->port->flush(session) == SLUICE_OK)
        return SLUICE_OK;
    session->state = BOLT_CLOSED;
    return session->error.code;
}

sluice_status bolt_refuse(bolt_session *session, sluice_status status, const char *code, const char *message)
{
    session->code = code;
    return pf_fail(&session->error, status, "%s", message);
}

sluice_status bolt_refuse_write(bolt_session *session)
{
    return bolt_refuse(session, SLUICE_PERMISSION, "Neo.ClientError.Statement.AccessMode",
                       "the statement writes, but the access mode is READ");
}

qy_value bolt_member(qy_value map, const char *name, qy_kind kind)
{
    const qy_value *found = map.kind == QY_MAP ? qy_map_find(map, qy_cstring(name)) : NULL;
    return found && found->kind == kind ? *found : qy_null();
}

bool bolt_list_has(qy_value list, const char *text)
{
    for (uint32_t i = 0; i < list.length; i++)
        if (list.items[i].kind == QY_STRING && qy_compare_text(list.items[i], qy_cstring(text)) == 0)
            return true;
    return false;
}

bool bolt_parse_database(qy_value name, bolt_database *database)
{
    if (name.length == 0)
        return true;
    const char *slash = memchr(name.text, '/', name.length);
    const size_t graph = slash ? (size_t)(slash - name.text) : name.length, branch = name.length - graph - !!slash;
    if (graph == 0 || graph >= API_NAME_BYTES || (slash && branch == 0) || branch >= API_NAME_BYTES ||
        memchr(name.text, 0, name.length))
        return false;
    if (qy_compare_text(qy_string(name.text, graph), qy_cstring(BOLT_ANY_GRAPH)) != 0) {
        *database = (bolt_database){0};
        memcpy(database->graph, name.text, graph);
    }
    if (slash)
        (void)snprintf(database->branch, sizeof database->branch, "%.*s", (int)branch, slash + 1);
    return true;
}

sluice_status bolt_choose_database(bolt_session *session, qy_value extra, bolt_database *ret_database)
{
    *ret_database = session->home;
    if (bolt_member(extra, "imp_user", QY_STRING).length > 0)
        return bolt_refuse(session, SLUICE_PERMISSION, NULL, "a token cannot impersonate a user");
    if (bolt_parse_database(bolt_member(extra, "db", QY_STRING), ret_database))
        return SLUICE_OK;
    return bolt_refuse(session, SLUICE_INVALID_NAME, "Neo.ClientError.Database.DatabaseNotFound",
                       "the name of a database is GRAPH or GRAPH/BRANCH");
}

void bolt_format_database(const bolt_database *database, char ret_name[sizeof *database])
{
    (void)PF_JOIN(ret_name, sizeof *database, database->graph, database->branch[0] ? "/" : "", database->branch);
}

void bolt_put_database(bolt_session *session, const bolt_database *database)
{
    char name[sizeof *database];
    bolt_format_database(database, name);
    op_put_text(&session->reply, "db", name);
}

void bolt_release_message(bolt_session *session)
{
    qy_context_free(&session->cx);
    session->cx = (qy_context){.arena = &session->arena, .err = &session->error};
    session->fields = NULL;
    session->received = 0;
    pf_arena_reset(&session->arena);
    host_spool_clear(&session->message);
    session->port->set_converting(session, false);
}
