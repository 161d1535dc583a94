/*
 * A DuckDB database and the query that uses it, whose tables read pinned snapshots.
 *
 *   sql.c        the operation: cancelling, results
 *   database.c   confinement, and keeping the database between calls
 *   pushdown.c   conditions that become lookups
 *   mixed.c      uses of properties with values of several kinds
 *   sql_text.c   statements and conditions in the text
 *   parameters.c bound values
 *   names.c      types and labels as tables
 *   tables.c     reading them
 *   traversal.c  neighbors and path as table functions
 *   places.c     other commits than the query's own; history_tables.c lists and compares them
 *
 * Table functions run on DuckDB's threads. The snapshot is single-threaded, so they hold `lock` whenever they use it.
 * Those threads may outlive the call (sql.c), so they use `call`, its snapshot and its schema only between sql_enter and
 * sql_leave. What DuckDB destroys later borrows nothing from them, except the scans and the pins, which sql_detach closes.
 */
#ifndef OPS_SQL_SESSION_H
#define OPS_SQL_SESSION_H

#include "ops/operation.h"
#include "ops/sql/vectors.h"
#include "store/labels/source.h"
#include <pthread.h>
#include <stdatomic.h>

typedef struct sql_table { /* of the current query */
    const char *name;      /* as the query has it; the source's differs if it means a label */
    st_source *source;
    struct sql_table *next;
    uint32_t width; /* SQL sees this many of its columns */
    bool scanned;
    bool counted;      /* only the number of its rows matters */
    st_filter *filter; /* while pushdown.c builds `where` from `condition` */
    struct filter_node *condition;
    st_where *where;     /* for all its scans, unless `references` is 0 */
    uint32_t references; /* in the query's text, for which the filter holds */
    uint32_t binds;      /* since DuckDB began to bind the query */
} sql_table;

typedef struct sql_session {
    op_call *call; /* NULL once it is detached */
    pf_duck db;
    struct pf_draft *spill; /* the database's temporary directory, or NULL */
    pthread_mutex_t lock;
    sluice_error failure;               /* the first of a table function; DuckDB would keep only its text */
    sql_table *tables;                  /* a list */
    const char *text;                   /* of the current query; it lives as long as the call */
    bool exports;                       /* its names are those of types */
    struct thread_scan *scans;          /* a list, under `lock` */
    struct history_scan *history_scans; /* likewise */
    struct sql_pin *pins;               /* a list: the snapshots of places.h */
    atomic_uint entered;                /* threads */
    atomic_bool stopped;                /* cancelled or timed out */
    uint64_t memory;                    /* the database's limit */
    bool shared;                        /* it may be kept */
    int64_t ready_ns;                   /* when the query could begin: a slow start is a reason to keep the database */
} sql_session;

/* CANCELLED once the session is stopped. Call sql_leave also then. */
sluice_status sql_enter(sql_session *session, sluice_error *err);
sluice_status sql_leave(sql_session *session, sluice_status status); /* returns `status` */
/* The status of `work`, an expression that uses the call; it is not evaluated once the session is stopped. */
#define SQL_WITH_CALL(session, work, err)                                                                              \
    sql_leave(session, sql_enter(session, err) == SLUICE_OK ? (work) : SLUICE_CANCELLED)
/* Makes a stopped session independent of its call. False: a thread still uses the call. */
bool sql_detach(sql_session *session);
st_watch sql_watch(sql_session *session); /* ends a pass once the session is stopped */

void sql_lock(sql_session *session);
void sql_unlock(sql_session *session);
/* Records a table function's failure, without `lock` held. Returns the text for DuckDB. */
const char *sql_note_failure(sql_session *session, const sluice_error *error);
/* Destroys a table function's argument and returns its text, for duck.free; NULL if it is absent or NULL. */
char *sql_take_text(void *value);
/* The same into `text`, with a zero byte after each item if it `has_items`. Otherwise a list is a composite key, and becomes
 * JSON, which DuckDB's own text for it is not. */
sluice_status sql_take_argument(void *value, bool has_items, pf_buffer *text, sluice_error *err);
/* The query's parameters that a filter mentions, as a JSON object in `storage`, which stays empty if there are none. */
sluice_status sql_filter_parameters(const sql_session *session, const char *where, pf_buffer *storage,
                                    sluice_error *err);
/* Gives a table function of an operation those as its `params`, if it has a filter and no `params`. `arguments`: by field,
 * zero-terminated, and empty if absent. */
sluice_status sql_default_parameters(const sql_session *session, const op_def *op, pf_buffer *arguments,
                                     sluice_error *err);
/* Adds a parameter of any type; `name` NULL: a positional one. */
void sql_add_parameter(void *function, const char *name);
sluice_status sql_register(sql_session *session, const char *name, void *function, sluice_error *err); /* destroys it */

sluice_status sql_add_tables(sql_session *session, sluice_error *err);
/* Call it before DuckDB binds the query, also again. `push_down` false: its scans no longer use their filters. */
void sql_begin_binding(sql_session *session, bool push_down);
sluice_status sql_add_traversals(sql_session *session, sluice_error *err);

#endif
