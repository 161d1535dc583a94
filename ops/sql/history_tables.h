/*
 * The table functions commits, diff and changes.
 */
#ifndef OPS_SQL_HISTORY_TABLES_H
#define OPS_SQL_HISTORY_TABLES_H

#include "ops/sql/session.h"

sluice_status sql_add_history(sql_session *session, sluice_error *err);
/* Closes what their scans read, under the session's lock. The session is stopped, so they read no more. */
void sql_detach_history(sql_session *session);

#endif
