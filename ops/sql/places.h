/*
 * The other commits that a query reads. Each is pinned once, when DuckDB binds its first use, and stays until the query ends.
 *
 * `head` is the commit of the query's own tables, or the head of the branch that is given with it. The head of each branch is
 * read once, so all places that count back from it agree, whatever is committed meanwhile.
 *
 * A host cannot see the places in a query's text, so a token's limit is checked here, for every name (store/read/place.h).
 * Ids, generations and times are looked up only in the history of a branch that has passed that check.
 */
#ifndef OPS_SQL_PLACES_H
#define OPS_SQL_PLACES_H

#include "ops/sql/session.h"

typedef struct sql_place {
    const char *branch, *at; /* NULL: the query's branch, and `head`. `at` may also be a branch's name */
    bool with_history;       /* the commits before it will be read too */
} sql_place;

/* Call it within the session, under its lock or while no statement runs. The session owns the snapshot. It fails as `--at`
 * does, and with PERMISSION beyond a token's limit. */
sluice_status sql_open_place(sql_session *session, sql_place place, st_snapshot **ret_snapshot, sluice_error *err);
/* USAGE, for a parameter that is NULL. Its default would turn a failed lookup of a place into a read of the head. */
sluice_status sql_refuse_null(const char *function, const char *parameter, sluice_error *err);
/* Before the call ends, and after all that reads them is closed. It may be repeated. */
void sql_close_places(sql_session *session);

#endif
