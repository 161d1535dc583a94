/*
 * The *usage* of statements: which rows and properties have decided their outcome, so that a conflict need not repeat them.
 *
 * Probes (effect.h) are compared with the change sets of other commits. They name entire rows or tables, so they report
 * conflicts that are none. The usage is then compared with the rows that those commits have touched, before and after.
 * It needs no change set, so it holds against every writer, and it is never stored.
 *
 * | a row was                                        | the outcome depends on                                      |
 * |--------------------------------------------------|-------------------------------------------------------------|
 * | *listed*, by a scan, expansion or algorithm      | which rows its table has, and the used values of them all   |
 * | *reached*, as an endpoint                        | the used values of all rows of its table                    |
 * | *yielded*, by an algorithm with `snapshot`       | the same, but a plan of only updates skips a deleted row    |
 * | *sought*, by values or between two bound nodes   | the rows that had or now have those, and their used values  |
 *
 * The used values are a row's key, its labels, and the properties that were read in any row of its table. A property is
 * known by its name, whether a column or `_extra` holds it.
 *
 * The usage also knows which statement first read a property, because a later one may get that value as a parameter
 * (query/graph/increments.h).
 *
 * Invariant: code that finds stored rows or reads their properties calls one of the qy_use functions.
 */
#ifndef QUERY_GRAPH_USAGE_H
#define QUERY_GRAPH_USAGE_H

#include "platform/ledger.h"
#include "query/graph/graph.h"

struct qy_table;

#define QY_FEW_ROWS 1024u /* statements that examine and write no more simply run again */

enum { QY_USE_READ = 1, QY_USE_WRITTEN = 2 }; /* of a property, in stored rows */

typedef struct qy_used_property {
    qy_name name; /* ends with a zero byte */
    unsigned uses;
    uint64_t first_reader; /* a qy_usage.statement, or 0 */
} qy_used_property;

typedef struct qy_table_usage {
    uint64_t table;
    bool is_listed, is_reached, is_yielded, is_sought_by_endpoints;
    bool reads_all;               /* properties */
    uint64_t first_reader_of_all; /* a qy_usage.statement, or 0 */
    bool creates, deletes, writes_extra;
    PF_ARRAY(qy_used_property) properties;
    PF_ARRAY(qy_names) searches; /* the properties by which rows were sought */
    bool knows_written;
    PF_ARRAY(uint64_t) written; /* then the sorted ids of all stored rows that were written, also to no effect */
    size_t last_property_;
} qy_table_usage;

typedef struct qy_usage {
    PF_ARRAY(qy_table_usage *) tables; /* of the snapshot; by the index of a reference while it is recorded */
    PF_ARRAY(uint64_t) sought;         /* hashes, in a temporary file if they are many */
    uint64_t examined;                 /* rows */
    uint64_t memory_limit;             /* of the last statement */
    uint64_t statement;                /* rises when a statement begins, and when a nested one ends */
    bool reads_schema;
    bool has_algorithm; /* one that could have had the option `snapshot` */
    bool has_snapshot;  /* one that had it */
    bool is_suspended;  /* while one with that option reads its input */
    bool is_tentative;  /* no statement that writes has begun, so it is kept small */
    bool is_incomplete; /* it proves nothing */
    bool is_searching;  /* so a scan only finds candidates */
    pf_arena arena, spill;
    pf_ledger ledger; /* of `spill`, which outlives the graph */
} qy_usage;

/* ---- usage.c: recording ---- */

/* Before the first statement of a writable graph. */
sluice_status qy_usage_begin(qy_graph *graph, sluice_error *err);
void qy_usage_set_tentative(qy_graph *graph, bool is_tentative);
void qy_usage_next_statement(qy_graph *graph);
/* May an earlier or enclosing statement, or a nested one that has ended, have read the property in a stored row? */
bool qy_was_read_earlier(const qy_graph *graph, const struct qy_table *table, const qy_name *name);
bool qy_usage_has_snapshot(const qy_graph *graph);
size_t qy_usage_footprint(const qy_graph *graph); /* bytes, also those in temporary files */
/* Both after the last one. The caller frees the result, which is NULL if the usage is incomplete. */
sluice_status qy_use_written_rows(qy_graph *graph, sluice_error *err);
qy_usage *qy_usage_end(qy_graph *graph);
void qy_usage_free(qy_usage *usage); /* NULL allowed */

/* These do nothing without qy_usage_begin. If they lack memory, the usage is incomplete. */
typedef enum qy_table_use {
    QY_LISTS,
    QY_YIELDS,
    QY_READS_ALL,
    QY_CREATES_ROWS,
    QY_DELETES_ROWS,
    QY_WRITES_EXTRA
} qy_table_use;
void qy_use_table(qy_graph *graph, const struct qy_table *table, qy_table_use use);
void qy_use_property(qy_graph *graph, const struct qy_table *table, const qy_name *name, unsigned uses);
/* False if a search of the table would add nothing. */
bool qy_usage_wants_searches(qy_graph *graph, const struct qy_table *table);
/* `hash`: by qy_hash_all of the values. */
void qy_use_search(qy_graph *graph, const struct qy_table *table, const qy_names *properties, uint64_t hash);
/* By qy_graph_identity of two stored nodes. */
void qy_use_endpoints(qy_graph *graph, const struct qy_table *edges, uint64_t from, uint64_t to);
/* Around an algorithm. With `is_snapshot`, nothing in between is recorded, even if a filter calls another algorithm. The
 * first returns whether recording was suspended already, which the second needs. */
bool qy_usage_begin_algorithm(qy_graph *graph, bool is_snapshot);
void qy_usage_end_algorithm(qy_graph *graph, bool was_suspended);
void qy_use_schema(qy_graph *graph);
void qy_use_everything(qy_graph *graph);
/* An item of qy_usage.sought. `first` is the number of a search, or the identity of an edge's first endpoint. */
uint64_t qy_hash_sought(const qy_table_usage *use, uint64_t first, uint64_t second);

/* ---- usage_compare.c ---- */

typedef enum qy_version {
    QY_BEFORE,  /* the snapshot that the statements ran on */
    QY_PLANNED, /* the rows that their plan adds to it */
    QY_NOW,
    QY_VERSIONS
} qy_version;

typedef struct qy_touched_row {
    uint64_t id;
    uint64_t places[QY_VERSIONS]; /* UINT64_MAX where it is absent */
    bool is_edited;               /* the plan deletes or replaces it; false without QY_PLANNED */
} qy_touched_row;

typedef struct qy_usage_check { /* zero at first */
    qy_usage *usage;
    qy_graph
        *graphs[QY_VERSIONS]; /* read-only, of one schema. QY_PLANNED is NULL if the effect will be planned again */
    qy_graph *completed;      /* with QY_PLANNED: writable, on the snapshot of QY_NOW */
    bool differs;             /* the statements may have another outcome now */
    bool only_updates;        /* the plan inserts and deletes nothing */
    PF_ARRAY(uint64_t) suspects_;
    pf_arena values_;
    pf_buffer texts_[2];
} qy_usage_check;

/* For each row that other commits have touched; `type` is the index of its type. If the plan edits the row, this makes the
 * same changes to its present version, in `completed`. */
sluice_status qy_compare_row(qy_usage_check *all, qy_table_usage *use, uint32_t type, const qy_touched_row *row,
                             sluice_error *err);
/* After the last row; only then is `differs` final. */
void qy_compare_sought(qy_usage_check *all);
void qy_usage_check_free(qy_usage_check *all); /* not its graphs */

#endif
