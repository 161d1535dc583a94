/*
 * The life of a session's database. Starting one takes tens of milliseconds, so a graph handle keeps it between calls.
 *
 * Invariants of a kept database:
 *   1. It has no thread, so its process may fork.
 *   2. It refers to no call or snapshot, and holds only the table functions.
 *   3. No query has changed it. Each call has a connection of its own, and a database is closed after a statement that
 *      failed, took long, or might have changed what connections share.
 */
#ifndef OPS_SQL_DATABASE_H
#define OPS_SQL_DATABASE_H

#include "ops/sql/session.h"

/* A session for the call's snapshot: with the handle's database if `shared` and that suits, or else without one.
 * `memory` 0: the default. End *ret_session also on failure. */
sluice_status sql_session_begin(op_call *call, uint64_t memory, bool shared, sql_session **ret_session,
                                sluice_error *err);
/* Gives it a database that can reach no file but `allowed_path`, an SQL literal or "", and cannot change its settings. */
sluice_status sql_session_open(sql_session *session, const char *allowed_path, sluice_error *err);
/* `text`: of the SELECT that has succeeded, or NULL. The session may be NULL. */
void sql_session_end(sql_session *session, const char *text);

#endif
