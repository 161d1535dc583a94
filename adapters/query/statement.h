/*
 * The inside of adapters/query.
 *
 *   statement.c    compiling a statement and running it on a qy_graph
 *   query.c        results; reads, and what a handle keeps for them
 *   commit.c       writes: the plan, and the write that runs it
 *   offer.c        one statement that commits by itself; statements and transactions in the commit queue
 *   spool.c        taking an effect from a graph: into memory, or into a spool
 *   effect.c       an effect as a mutation, a new schema and a read set
 *   redo*.c        after a conflict, a plan that repeats only the changed rows
 *   repeat.c       the outcome of statements that are already committed
 *   replay.c       what a commit keeps for that
 *   csv.c          the files of LOAD CSV
 *   transaction.c  several statements in one commit
 */
#ifndef ADAPTERS_QUERY_STATEMENT_H
#define ADAPTERS_QUERY_STATEMENT_H

#include "adapters/mutate/mutate_spool.h"
#include "adapters/query/query.h"
#include "platform/clock.h"
#include "query/graph/catalog.h"
#include "query/graph/effect.h"
#include "query/run/csv_reader.h"
#include "query/run/ties.h"
#include "query/value/parameters.h"

typedef struct ad_limits {
    pf_deadline deadline;
    st_watch watch;
    const wk_executor *executor; /* NULL: none */
    pf_volume *volume;           /* of a write, whose reservation each step keeps alive; or NULL */
    co_write *write;             /* while its own statements run; else NULL */
    uint64_t checks;             /* of the running one */
} ad_limits;

typedef struct ad_outcome { /* of one run of a statement; zeroed at first */
    co_query_summary summary;
    pf_buffer rows;
    uint64_t digest;          /* of held rows and the counts, in any format; of the rows' order only with ORDER BY */
    uint64_t grouped;         /* with ties: the same, but without the order within a group (qy_ties_next_group) */
    pf_arena arena;           /* warnings */
    bool is_row_local;        /* query/run/row_local.h */
    uint64_t matches;         /* of such a statement, if it returns their number */
    qy_replanning replanning; /* that repeats the run */
} ad_outcome;

typedef struct ad_statement { /* all that decides an outcome, beside the graph */
    qy_statement *compiled;
    qy_options options; /* without the parameters */
    qy_parameters parameters;
    co_row_fn *encode;
    qy_ties *ties;                /* owned; NULL unless it sorts in a transaction */
    qy_catalog *catalog;          /* the session's */
    const char *import_directory; /* NULL unless it has LOAD CSV and may read files */
    bool no_constraints;
    bool defers_unique; /* only the commit reports its duplicates */
    pf_arena arena;     /* parameters */
} ad_statement;

typedef struct ad_run { /* a statement that is running */
    const ad_statement *statement;
    ad_outcome *outcome;
    qy_graph *graph;
    bool is_recast;            /* its snapshot */
    const char *point_warning; /* in the outcome's arena; NULL unless the tag of a point is a map in its parameters */
    qy_run *run;
    pf_arena arena; /* of one row */
    pf_buffer json; /* that row for the digest, if the statement has another format */
    qy_csv_reader csv;
    uint64_t records; /* a digest of those that it has read */
} ad_run;

struct co_query_result {
    st_graph *handle;
    ad_statement statement;
    ad_limits limits;
    ad_outcome outcome;
    ad_run run;            /* of a read that streams; it owns its graph */
    st_snapshot *snapshot; /* under that graph; NULL if it is the caller's */
    bool at_head, unstreamed;
    bool fetched;    /* the client may have its rows */
    bool rows_lost;  /* it repeats the commit in its summary, whose rows cannot be reproduced; a fetch fails */
    unsigned shares; /* owners beyond the first: a transaction */
};

/* ---- statement.c; `limits` must outlive the run ---- */

/* Uses the handle's cache. The caller frees the statement, also after a failure. */
sluice_status ad_statement_make(st_graph *handle, const char *text, size_t length, const co_query_options *options,
                                ad_statement *ret_statement, sluice_error *err);
void ad_statement_free(ad_statement *statement);
void ad_outcome_free(ad_outcome *outcome); /* leaves it zeroed */
/* Steps of a st_watch over ad_limits. The first checks only the deadline, so a forked worker may call it. */
sluice_status ad_deadline_step(void *limits, uint64_t rows, sluice_error *err);
sluice_status ad_limits_step(void *limits, uint64_t rows, sluice_error *err);
/* Needs `statement`, `outcome` and `graph` of the run. Call ad_run_end also after a failure. */
sluice_status ad_run_begin(ad_run *run, ad_limits *limits, sluice_error *err);
/* As co_query_fetch. */
sluice_status ad_run_fetch(ad_run *run, size_t bytes, pf_buffer *buffer, bool *ret_done, sluice_error *err);
void ad_run_end(ad_run *run);
/* All three, with the rows in the outcome, which is replaced. */
sluice_status ad_execute(const ad_statement *statement, qy_graph *graph, ad_limits *limits, ad_outcome *outcome,
                         sluice_error *err);

/* In place of ad_run_fetch, after qy_row_local_apply: the first sets the summary, and the second the rows and the digest
 * from the outcome's counts and `matches`. */
sluice_status ad_run_summarize(ad_run *run, sluice_error *err);
sluice_status ad_run_return_matches(ad_run *run, sluice_error *err);

/* ---- csv.c ---- */

qy_csv_reader ad_csv_reader(ad_run *run);

/* ---- query.c ---- */

typedef struct ad_session { /* kept with a handle */
    qy_cache *statements;
    qy_catalog catalog;
    pf_arena procedures;
    uint64_t seed;
    uint64_t slow[16]; /* hashes of texts that a leader of the commit queue would decline */
    /* Of the last read at a head; suspended. NULL: none. */
    st_snapshot *snapshot;
    qy_graph *graph;
    struct ad_base *base; /* of the newest transaction, while one reads it; else NULL */
} ad_session;
sluice_status ad_session_of(st_graph *handle, ad_session **ret_session, sluice_error *err);
/* Gives the table readers of the last read back to the handle, for another snapshot. */
void ad_session_release(st_graph *handle);

/* ---- replay.c ---- */

typedef struct ad_replay { /* zero where the commit has kept nothing */
    uint64_t first;        /* ad_hash_first */
    pf_id base;            /* the commit that the statements have read, if the order of their rows depends on that */
    int64_t *clocks_ns;    /* of a transaction's statements; owned */
    uint32_t clock_count;
    bool of_other_kind; /* the commit was not made by statements */
} ad_replay;
uint64_t ad_hash_first(st_datum statements); /* of the first one in a valid request of ad_request_add; never 0 */
sluice_status ad_replay_add_clock(ad_replay *replay, int64_t clock_ns, sluice_error *err);
void ad_replay_free(ad_replay *replay); /* leaves it zeroed */
sluice_status ad_replay_attach(const ad_replay *replay, co_write *write, sluice_error *err);
/* Replaces `replay` by that of the commit. */
sluice_status ad_replay_read(st_graph *handle, const co_receipt *receipt, ad_replay *replay, sluice_error *err);
/* Is it certain that statements with this first one did not make the commit? */
bool ad_replay_is_of_another(const ad_replay *replay, uint64_t first);

/* ---- commit.c ---- */

typedef struct ad_writer {
    /* Runs the statements on a writable graph over a base, and sets `digest`. */
    sluice_status (*run)(struct ad_writer *writer, qy_graph *graph, const pf_id *seed, sluice_error *err);
    void *context;
    /* Of a lone statement; 0 for a transaction: its clock, and a hash of its text and parameters. */
    int64_t clock_us;
    uint64_t content;
    uint64_t digest;  /* of the outcomes */
    ad_replay replay; /* the caller frees it */
    ad_limits *limits;
    const co_commit_options *options;
    qy_effect effect;            /* the caller frees it */
    pf_id planned;               /* the commit of the last plan */
    pf_sha256 effect_base;       /* the digest of a view on which `effect` was already made; zero: none */
    uint64_t effect_incarnation; /* of that view: a branch that is created again can have the same digest */
    co_query_result *lone;       /* the statement, if it commits by itself */
    struct ad_lost *lost;        /* its last plan, if a redo can use it */
    bool repeats_algorithm;      /* because others have changed what the statements used */
    mut_spool *spool;            /* the writes of a large `effect`, until they are planned */
    /* A transaction's graph on `effect_base`, if its effect is large, since a spool needs the write's attempt, or if an
     * algorithm had the option `snapshot`. */
    qy_graph *pending;
    void (*close_pending)(struct ad_writer *writer);
} ad_writer;
/* Appends the text and the parameters of a statement, each after its length. */
sluice_status ad_request_add(pf_buffer *request, const char *text, size_t length, const co_query_options *options,
                             sluice_error *err);
/* Fills the rest of the request from the writer's options. `statements`: by ad_request_add. */
sluice_status ad_commit(st_graph *handle, ad_writer *writer, co_request *request, st_datum statements,
                        co_receipt *ret_receipt, sluice_error *err);
/* Replaces the writer's effect with that of a run on the base. */
sluice_status ad_make_effect(ad_writer *writer, co_write *write, sluice_error *err);
/* Gives the commit what repeat.c needs. It changes the commit's id, so it comes before anything is staged. */
sluice_status ad_stamp_commit(ad_writer *writer, co_write *write, sluice_error *err);
co_step_fn ad_query_plan; /* its context is an ad_writer */

/* ---- redo.c ---- */

sluice_status ad_redo_note(ad_writer *writer, co_write *write, sluice_error *err); /* after a full pass */
/* Needs writer->lost. *ret_done false: it has forgotten that, and the plan needs a full pass. */
sluice_status ad_redo_plan(ad_writer *writer, co_write *write, bool *ret_done, sluice_error *err);
void ad_redo_forget(ad_writer *writer);

/* ---- repeat.c ---- */

/* The origin of a write's hidden keys and random numbers. `content`: as in ad_writer. */
pf_id ad_seed_of(st_graph *handle, uint64_t incarnation, const pf_id *operation, uint64_t content);
uint64_t ad_chain(uint64_t digest, uint64_t next);         /* a digest that depends on the order of its parts */
uint64_t ad_digest_add(uint64_t digest, uint64_t outcome); /* of a transaction, from 0 */
void ad_checksum_put(pf_id *commit, uint64_t digest);
bool ad_checksum_matches(const pf_id *commit, uint64_t digest);
st_reach ad_place_before(const co_receipt *receipt);
/* The clock of the lone statement that made this commit. NOT_FOUND if gc has removed its record. */
sluice_status ad_clock_of(st_graph *handle, const co_receipt *receipt, int64_t *ret_clock_us, sluice_error *err);
/* The place of the operation's commit, if it has one, whatever its request was. The handle may be read-only. */
sluice_status ad_find_commit(st_graph *handle, uint64_t incarnation, const pf_id *operation, co_receipt *ret_receipt,
                             sluice_error *err);
/* Replaces the error by ALREADY_EXISTS, with `committed` true. */
sluice_status ad_fail_rows_lost(const co_receipt *receipt, sluice_error *err);
/* The same for a retry that lacks nothing but its rows. Its details have the receipt, for a client that needs no rows. */
sluice_status ad_fail_only_rows_lost(const co_receipt *receipt, sluice_error *err);
/* Discards the rows of a retry, so that fetching them fails in that way. */
void ad_withhold_rows(co_query_result *result, const co_receipt *receipt);

/* ---- offer.c ---- */

sluice_status ad_commit_statement(co_query_result *result, const char *text, size_t length,
                                  const co_query_options *options, sluice_error *err);
/* The text by which a leader can commit a transaction. `statements`: by ad_request_add. */
sluice_status ad_offer_transaction(uint64_t incarnation, co_query_result *const *results, size_t count,
                                   st_datum statements, pf_buffer *offer, sluice_error *err);
bool ad_effect_scans(const qy_effect *effect); /* a leader declines such a write */
sluice_status ad_query_rehearse(void *context, const co_write *write, const char **text, size_t *length,
                                sluice_error *err);
sluice_status ad_query_plan_text(co_write *write, sluice_error *err);

/* ---- spool.c ---- */

sluice_status ad_effect_is_large(st_snapshot *base, qy_graph *graph, bool *ret_large, sluice_error *err);
/* qy_graph_effect for a graph on the write's base. If the effect is large, its writes are in *ret_spool instead, which is
 * otherwise NULL. The caller frees both, also after a failure. */
sluice_status ad_take_effect(co_write *write, qy_graph *graph, qy_effect *ret_effect, mut_spool **ret_spool,
                             sluice_error *err);

/* ---- effect.c ---- */

mut_typed ad_record_of(const qy_write *write, mut_cell *cells); /* `cells` is room for its fields */
/* `spool`: from ad_take_effect. */
sluice_status ad_plan_effect(const ad_writer *writer, co_write *write, const qy_effect *effect, mut_spool *spool,
                             sluice_error *err);

/* ---- transaction.c ---- */

/* Ends the transaction after any failure of a statement, and completes the error. */
sluice_status ad_transaction_fail(co_transaction *transaction, sluice_status status, sluice_error *err);
sluice_status ad_transaction_run(co_transaction *transaction, co_query_result *result, const char *text, size_t length,
                                 const co_query_options *options, sluice_error *err);

#endif
