#include "ops/sql/database.h"
#include "ops/sql/history_tables.h"
#include "ops/sql/names.h"
#include "ops/sql/search_function.h"
#include "ops/sql/sql_text.h"
#include "platform/array.h"
#include "platform/files/temporary.h"
#include "platform/process/memory.h"
#include "platform/process/process.h"
#include <stdio.h>
#include <strings.h>

#define THREAD_BYTES (UINT64_C(64) << 20)
#define LONG_CALL_NS INT64_C(1000000000) /* closing returns the memory of such a query, and a new start adds little */

static void close_session(void *data)
{
    sql_session *session = data;
    if (!session)
        return;
    pf_duck_close(&session->db);
    pf_draft_close(session->spill);
    free(session);
}

sluice_status sql_session_begin(op_call *call, uint64_t memory, bool shared, sql_session **ret_session,
                                sluice_error *err)
{
    st_kept *kept = st_graph_kept(call->graph, ST_KEPT_SQL);
    sql_session *session = shared ? kept->data : NULL;
    if (session)
        *kept = (st_kept){0}; /* a callback of this call may run SQL too */
    if (session && session->memory != memory) {
        close_session(session);
        session = NULL;
    }
    if (!session)
        PF_TRY(PF_NEW(session, 1, err));
    *ret_session = session;
    const pf_duck db = session->db;
    pf_draft *spill = session->spill;
    *session = (sql_session){.call = call,
                             .db = db,
                             .spill = spill,
                             .lock = PTHREAD_MUTEX_INITIALIZER,
                             .memory = memory,
                             .shared = shared,
                             .ready_ns = pf_monotonic_ns()};
    return db.database ? pf_duck_connect(&session->db, err) : SLUICE_OK;
}

sluice_status sql_session_open(sql_session *session, const char *allowed_path, sluice_error *err)
{
    const char *spill = ""; /* without a directory, a query fails only if it has to spill */
    char settings[2 * PF_SPILL_PATH + 256];
    uint64_t memory = session->memory ? session->memory : pf_memory_available() / 2;
    memory = pf_memory_part(2, 0, memory - memory / 4); /* DuckDB's limit covers only its large buffers */
    unsigned threads = memory / THREAD_BYTES < pf_processors() ? (unsigned)(memory / THREAD_BYTES) : pf_processors();
    if (!session->call->hosted && pf_draft_open_temporary(&session->spill, NULL) == SLUICE_OK)
        spill = pf_draft_path(session->spill);
    PF_TRY(pf_duck_open(threads ? threads : 1, memory, spill, &session->db, err));
    PF_TRY(sql_add_tables(session, err));
    sql_add_names(session);
    PF_TRY(sql_add_traversals(session, err));
    PF_TRY(sql_add_search(session, err));
    PF_TRY(sql_add_history(session, err));
    (void)snprintf(settings, sizeof settings,
                   "SET GLOBAL TimeZone = 'UTC'; SET allowed_paths = [%s]; SET enable_external_access = false; SET "
                   "lock_configuration = true",
                   allowed_path);
    PF_TRY(pf_duck_execute(session->db.connection, settings, err));
    session->ready_ns = pf_monotonic_ns();
    return SLUICE_OK;
}

/* Some of DuckDB's functions switch logging or profiling, register resources, or run SQL that they are given as a value.
 * A name in quotes or outside ASCII might be one of them. */
static bool may_change_database(sql_token function)
{
    static const char *const parts[] = {"enable_", "disable_", "_log", "_resource", "query", "_serialized_"};
    for (size_t at = 0; at < function.length; at++) {
        if (function.text[at] & 0x80 || function.text[at] == '"' || function.text[at] == '\'')
            return true;
        for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
            if (strncasecmp(function.text + at, parts[i], strlen(parts[i])) == 0)
                return true;
    }
    return false;
}

/* PRAGMA and CALL also count as SELECT, and EXPLAIN ANALYZE runs any statement. */
static bool only_reads(const char *text)
{
    sql_token token = sql_first_token(text);
    if (!sql_token_in(token, "SELECT FROM WITH VALUES ( DESCRIBE SUMMARIZE SHOW"))
        return false;
    for (sql_token next; token.length > 0; token = next) {
        next = sql_next_token(token);
        if (*next.text == '(' && may_change_database(token))
            return false;
    }
    return true;
}

void sql_session_end(sql_session *session, const char *text)
{
    if (!session)
        return;
    st_kept *kept = text ? st_graph_kept(session->call->graph, ST_KEPT_SQL) : NULL;
    pf_duck_disconnect(&session->db);
    sql_close_tables(session);
    sql_close_places(session);
    session->call = NULL;
    if (session->shared && kept && !kept->data && only_reads(text) &&
        pf_monotonic_ns() - session->ready_ns < LONG_CALL_NS)
        *kept = (st_kept){session, close_session};
    else
        close_session(session);
}
