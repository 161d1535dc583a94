/*
 * Pattern queries: the interface of this layer. README.md describes its parts.
 *
 *     qy_prepare -> qy_start -> qy_next ... -> qy_finish -> qy_release
 *
 * A statement does not depend on a graph, a schema or the values of its parameters, so it can run many times and on
 * any graph. A cache, its statements and their runs are used by one thread at a time.
 *
 * A run writes only to the pending writes of its qy_graph. After an error the caller discards them.
 */
#ifndef QUERY_QUERY_H
#define QUERY_QUERY_H

#include "platform/buffer.h"
#include "query/graph/graph.h"
#include "query/value/value.h"

#define QY_MAX_TEXT_BYTES ((size_t)64 << 20)
#define QY_MAX_TOKENS     (1u << 22) /* of that text; they decide how much memory its compilation takes */
#define QY_MAX_NESTING    400        /* of expressions, subqueries and FOREACH */
#define QY_MAX_OPERATORS  4000       /* in a plan; also clauses in a statement */
#define QY_MAX_PATTERN    256        /* nodes, relationships and paths that one MATCH binds */
#define QY_MAX_NAMES      128        /* labels of a node pattern, or types of a relationship pattern */
#define QY_MAX_CONDITIONS 2000       /* of one MATCH */
#define QY_MAX_SUPPLIED   4          /* supplied statements within each other */

#define QY_LENGTH_HINT                                                                                                 \
    "pass the data as a parameter, and UNWIND it; export a dump of APOC with useOptimizations: {type: "                \
    "'UNWIND_BATCH', unwindBatchSize: 1}"

typedef struct qy_cache qy_cache;
typedef struct qy_statement qy_statement;
typedef struct qy_run qy_run;

/* The most that a statement can do, in rising order. EXPLAIN only reads. */
typedef enum qy_access { QY_READS, QY_DELETES, QY_WRITES, QY_DEFINES } qy_access;

/* A procedure for CALL. The built-in ones need no registration. */
typedef struct qy_procedure_field {
    const char *name;
    /* "INTEGER", "FLOAT", "NUMBER", "STRING", "BOOLEAN", "LIST", "MAP", "NODE", "RELATIONSHIP", "PATH" or "ANY";
     * null fits each. */
    const char *type;
} qy_procedure_field;
typedef struct qy_procedure {
    const char *name; /* "db.labels" */
    const qy_procedure_field *inputs, *outputs;
    size_t input_count, output_count;
    /* Sets `rows` to a list of lists, each with output_count values, allocated in `arena`. */
    sluice_status (*call)(const struct qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                          qy_value *rows, sluice_error *err);
    void *context;
    /* Of a built-in one, for dbms.procedures(): one sentence, and a statement that scripts/reference runs. */
    const char *description, *example;
    size_t optional_count; /* so many of the last inputs may be omitted, and are then null */
    qy_access access;
    const char *body; /* for qy_call_body */
} qy_procedure;

/* Keeps the most recently used statements, by text. `procedures` may be NULL; it must outlive the cache's statements. */
sluice_status qy_cache_create(const qy_procedure *procedures, size_t count, qy_cache **cache, sluice_error *err);
/* Lets `watch` interrupt qy_prepare, until it is replaced. */
void qy_cache_watch(qy_cache *cache, st_watch watch);
/* Statements that are still held stay valid. NULL is allowed. */
void qy_cache_free(qy_cache *cache);

/* Compiles one statement; a final semicolon is allowed. `cache` may be NULL. Each error from here is a compile-time
 * error, whose text shows the line and a caret. */
sluice_status qy_prepare(qy_cache *cache, const char *text, size_t length, qy_statement **statement, sluice_error *err);
/* After its runs are finished. NULL is allowed. */
void qy_release(qy_statement *statement);

/* Only parses the text, up to its first syntax error. False if memory ran out. */
bool qy_classify(const char *text, size_t length, qy_access *access);
/* These too only parse. The second replaces the keyword PROFILE by ANALYZE, which has the same length. */
bool qy_loads(const char *text); /* has it LOAD CSV? */
void qy_profile_to_analyze(char *text);
/* Copies the text as one line, without comments and with ? for each literal. `masked` needs length + 1 bytes. */
void qy_mask(const char *text, size_t length, char *masked);

typedef struct qy_description {
    const char *const *columns; /* none without RETURN; EXPLAIN and PROFILE have the one column "plan" */
    size_t column_count;
    const char *const *parameters; /* the names that the text uses */
    size_t parameter_count;
    bool writes; /* it has an updating clause or is a schema command, and is no EXPLAIN */
    bool sorts;  /* it has an ORDER BY, so the order of its rows is part of its result */
    qy_access access;
    bool is_plan; /* its rows may differ between runs on one snapshot */
    bool loads;   /* it has LOAD CSV */
} qy_description;
/* Lives as long as the statement. */
const qy_description *qy_describe(const qy_statement *statement);

/* Whether a run starts again with another plan (query/run/overrun.h). Only the first depends on more than the snapshot. */
typedef enum qy_replanning { QY_REPLAN_IF_SLOW, QY_REPLAN_NEVER, QY_REPLAN_AT_ONCE } qy_replanning;

typedef struct qy_options {
    qy_value parameters;   /* a map, or null; must outlive the run */
    uint64_t memory_bytes; /* RESOURCE_LIMIT beyond it; 0: no limit */
    uint64_t max_steps;    /* RESOURCE_LIMIT after so many rows were examined; 0: no limit */
    int64_t now_ns;        /* the statement's clock, since 1970 */
    uint64_t seed;         /* of rand() and randomUUID() */
    /* Not 0: only a plan from a run with the same number is reused. The order of rows follows the plan, so runs that
     * another process must repeat cannot use one from older statistics. */
    uint64_t plan_epoch;
    qy_replanning replanning; /* such a repetition also needs qy_replanning_of the first run */
    /* Called every few thousand steps. Its error (TIMEOUT, CANCELLED) ends the run. May be NULL. */
    sluice_status (*check)(void *context, sluice_error *err);
    void *context;
    const struct qy_csv_reader *csv; /* NULL: LOAD CSV is refused */
    /* The run only computes the rows of a committed statement again. So it is spared the checks that the release of that
     * commit may have lacked: for mistakes (query/plan/mismatches.h), and for declared types in an open graph. */
    bool repeats_commit;
} qy_options;

/* Plans the statement for the graph, or reuses its last plan. It may sample rows. `graph` must outlive the run, which
 * calls qy_graph_begin. The caller calls qy_graph_end. */
sluice_status qy_start(qy_statement *statement, qy_graph *graph, const qy_options *options, qy_run **run,
                       sluice_error *err);
/* Sets `row` to column_count values, valid until the next call, or to NULL at the end. Nodes and relationships in it are
 * references into the graph. A statement that writes has made all of its writes when the first call returns.
 * After an error only qy_finish may follow. Enter the graph's ledger (pf_ledger_enter) while pulling and encoding rows, so
 * that the store's caches follow the limit. */
sluice_status qy_next(qy_run *run, const qy_value **row, sluice_error *err);

typedef enum qy_warning_kind {
    QY_WARN_OTHER,
    QY_WARN_LABEL, /* this and the next three: the graph does not have such a name */
    QY_WARN_TYPE,
    QY_WARN_PROPERTY,
    QY_WARN_CONSTRAINT,
    QY_WARN_MISMATCH, /* the schema rules out a condition or a pattern */
    QY_WARNING_KINDS
} qy_warning_kind;
extern const char *const qy_warning_codes[QY_WARNING_KINDS]; /* as a summary shows them */

typedef struct qy_warning {
    qy_warning_kind kind;
    const char *text;
} qy_warning;

#define QY_MAX_WARNINGS 10

typedef struct qy_warning_list {
    qy_warning items[QY_MAX_WARNINGS]; /* with distinct texts */
    size_t count;
} qy_warning_list;

/* After the last row. The texts live as long as the run. */
void qy_warnings(qy_run *run, qy_warning_list *ret_list);
/* After the last row: the lines of the plan of ANALYZE, as a list that lives as long as the run; otherwise null. */
sluice_status qy_analysis(qy_run *run, qy_value *ret_lines);
/* After the last row: the option with which another run in a plan epoch gives the same order. */
qy_replanning qy_replanning_of(const qy_run *run);
/* At any time. NULL is allowed. */
void qy_finish(qy_run *run);

/* Runs a statement to its end inside the one that `cx` belongs to, with that one's graph, clock and limits, and sets `rows`
 * to a list of lists in cx->arena. Neither its access nor its nesting is checked, so the text must be our own. */
sluice_status qy_run_nested(qy_context *cx, qy_value text, qy_value parameters, qy_value *rows);

/* A statement with text that the user has supplied to the current procedure. Roles and routing go by the outer statement,
 * so it may do no more than that procedure declares. */
typedef struct qy_supplied {
    qy_value text;
    const char *runner; /* names the procedure or option in errors */
    qy_access allowed;
} qy_supplied;
/* Compiles it, and fails if it does more than is allowed. Sets *ret_warning to the first about an unknown name, in
 * cx->arena, or to NULL. */
sluice_status qy_check_supplied(qy_context *cx, qy_supplied supplied, const char **ret_warning);
/* Checks it likewise, and runs it like qy_run_nested. `columns` gets the list of their names. A warning of one of its
 * procedures becomes the current procedure's. To bound the stack, it fails beyond QY_MAX_SUPPLIED, or if it and the
 * statements around it together exceed QY_MAX_OPERATORS. */
sluice_status qy_run_supplied(qy_context *cx, qy_supplied supplied, qy_value parameters, qy_value *columns,
                              qy_value *rows);

/* For a shell or a script: the length of the first statement with its semicolon, or 0 if the text has no semicolon
 * outside of strings, quoted names and comments. */
size_t qy_statement_length(const char *text, size_t length);
/* The same for a text that grows by whole lines, in linear time. Start zeroed. True: the length is `at`. */
typedef struct qy_splitter {
    bool by_line; /* the end of a line outside brackets counts as a semicolon */
    size_t at;
    int inside; /* a quote, the second character of a comment, or 0 */
    int64_t depth;
} qy_splitter;
bool qy_split(qy_splitter *splitter, const char *text, size_t length);

#endif
