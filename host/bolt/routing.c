/*
 * The routing table (session.h), by which a driver with a neo4j:// address finds the primary.
 *
 * A driver keeps the first table that it gets, even one without a writer. It drops a writer that is unreachable or
 * answers NotALeader, and asks again when none is left. So a host that is not the primary must name other hosts:
 *
 *   role      ROUTE             READ     WRITE
 *   primary   itself, "peers"   itself   itself
 *   standby   itself, "peers"   itself   "peers"
 *   fenced    itself, "peers"   "peers"  "peers"
 *
 * A standby that is not following adds "peers" to READ. While the primary answers it (host/copier/inquiry.h), it also
 * omits itself there, and refuses the readers that still have an older table.
 *
 * Without "peers", the only way to another host is the address that the client used, so that takes their place.
 * Drivers send even reads to a writer unless told otherwise, and a table without one would make those fail at a standby.
 */
#include "host/bolt/session.h"

#define ROUTE_SECONDS 300u

static void put_servers(bolt_session *session, const char *role, bool has_self, bool has_peers)
{
    const host_api_config *config = session->config;
    const qy_value used = bolt_member(session->fields[0], "address", QY_STRING);
    const qy_value self = config->advertise[0] ? qy_cstring(config->advertise)
                          : used.length > 0    ? used
                                               : qy_cstring(config->listen);
    st_json *json = &session->reply;
    st_json_object(json);
    op_put_text(json, "role", role);
    op_put_array(json, "addresses");
    if (has_self || !config->peers[0])
        st_json_bytes_text(json, self.text, self.length);
    for (const char *peer = config->peers; has_peers && *peer; peer += strcspn(peer, "\n") + 1)
        st_json_bytes_text(json, peer, strcspn(peer, "\n"));
    st_json_array_end(json);
    st_json_object_end(json);
}

sluice_status bolt_check_reader(bolt_session *session)
{
    if (!session->routes || session->readers != HOST_READERS_LEAVE)
        return SLUICE_OK;
    pf_fail(&session->error, SLUICE_WRITER_BUSY, "this host is a standby that is not following its primary");
    pf_hint(&session->error, "try again, which makes the driver choose another host");
    return SLUICE_WRITER_BUSY;
}

sluice_status bolt_route(bolt_session *session)
{
    qy_value extra = session->fields[2];
    qy_entry only_name = {qy_cstring("db"), extra};
    if (extra.kind == QY_STRING) /* Bolt 4.3 */
        PF_TRY(qy_map(&session->cx, &only_name, 1, &extra));
    const qy_value name = bolt_member(extra, "db", QY_STRING);
    st_json *json = &session->reply;
    bolt_database database;
    PF_TRY(bolt_choose_database(session, extra, &database));
    op_put_object(json, "rt");
    op_put_number(json, "ttl", ROUTE_SECONDS);
    if (name.length > 0) { /* a driver looks the table up by the name that it gave */
        st_json_name(json, "db");
        st_json_bytes_text(json, name.text, name.length);
    } else {
        bolt_put_database(session, &database);
    }
    op_put_array(json, "servers");
    put_servers(session, "ROUTE", true, true);
    const host_readers readers = session->role == HOST_FENCED ? HOST_READERS_LEAVE : session->readers;
    put_servers(session, "READ", readers != HOST_READERS_LEAVE, readers != HOST_READERS_STAY);
    put_servers(session, "WRITE", session->role == HOST_PRIMARY, session->role != HOST_PRIMARY);
    st_json_array_end(json);
    st_json_object_end(json);
    return SLUICE_OK;
}
