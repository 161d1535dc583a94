/*
 * Inside of verify: what verify.c (refs, logs, records, pages), verify_objects.c (files below tables/) and
 * verify_rows.c (keys, unique tuples, ends) share.
 */
#ifndef STORE_VERIFY_VERIFY_H
#define STORE_VERIFY_VERIFY_H

#include "store/fragment/key_set.h"
#include "store/read/reader.h"
#include "store/state/gone.h"
#include "store/state/seen.h"

/* The object of a problem that is a violated rule of a label, which releases up to 0.3.0 allowed. */
#define ST_VERIFY_RULES "rules"

typedef struct st_path_set {
    char **paths;
    uint64_t room, count;
} st_path_set;

typedef struct st_index_sums { /* of the adjacency file that was looked at last, see verify_index.c */
    char file[72];
    uint64_t *sums;
} st_index_sums;

/* A failure, such as CANCELLED, ends the check. */
typedef sluice_status st_verify_watch_fn(void *context, uint64_t objects, sluice_error *err);

/* One of several processes' shares of st_verify_rows: a part of the key hashes. Equal keys fall into the same one. */
typedef struct st_verify_share {
    uint32_t index, count;
} st_verify_share;

typedef struct st_verify {
    st_graph *graph;
    bool quick;
    bool fails_on_io; /* instead of reporting a problem */
    st_problem_fn *each;
    st_problem_fn *each_mismatch; /* takes its place for st_verify_report_run, unless NULL */
    void *context;
    uint64_t checked;
    st_verify_watch_fn *watch;                      /* objects below tables/ so far; NULL: nobody looks on */
    bool (*known)(void *context, const char *path); /* what need not be looked at again; NULL: nothing */
    st_path_set seen;                               /* objects that were checked already */
    st_path_set reported;                           /* files below tables/ that were named as damaged */
    st_seen_entries rows_seen;                      /* tables whose rows were checked, on any branch */
    const st_seen_entries *nodes_seen;              /* by st_verify_shared_nodes; may be NULL */
    st_schema *schema;                              /* of the record at hand */
    pf_sha256 schema_identity;
    st_index_sums index_sums[2]; /* by direction */
    st_verify_share share;       /* zeroed: all rows */
} st_verify;

/* st_graph_verify_new for a caller that discards what is damaged. An I/O error proves no damage, so it ends the check. */
sluice_status st_graph_find_damage(st_graph *graph, bool (*known)(void *context, const char *path), st_problem_fn *each,
                                   void *context, sluice_error *err);

/* Reports a problem of an object. */
sluice_status st_verify_report(st_verify *verify, const char *object, sluice_error *err, const char *fmt, ...)
    PF_PRINTF(4, 5);
/* What a check of `object` gave: damage is reported and then no failure of verify itself. */
sluice_status st_verify_judge(st_verify *verify, const char *object, sluice_status status, const sluice_error *found,
                              sluice_error *err);
/* Takes a path in; *ret_new says whether it was not there. */
sluice_status st_path_set_add(st_path_set *set, const char *path, bool *ret_new, sluice_error *err);
bool st_path_set_has(const st_path_set *set, const char *path);
/* One retained generation of a log, with the objects that it names. */
sluice_status st_verify_record(st_verify *verify, st_log *log, const st_record *record, sluice_error *err);
void st_verify_free(st_verify *verify);
/* Is this path new? It is then noted, and counted as checked. */
sluice_status st_verify_first(st_verify *verify, const char *path, bool *ret_first, sluice_error *err);

/* `bound`: the rows of the run's fragment, or the last generation of its ledger. */
sluice_status st_verify_run(st_verify *verify, uint64_t table, const st_run_info *info, uint64_t bound,
                            sluice_error *err);
/* Fragments, runs and deletion sets that an add names. */
sluice_status st_verify_add(st_verify *verify, uint64_t table, const st_edit_add *add, sluice_error *err);
/* The adjacency that covers it (verify_index.c). */
sluice_status st_verify_index(st_verify *verify, uint64_t table, const st_edit_add *add, sluice_error *err);
/* `gone`: what the state at hand can do without, since collection may have taken it; NULL: nothing. `step`: the edit's
 * among those of the state (gone.h). */
sluice_status st_verify_edit(st_verify *verify, const st_edit *edit, const st_gone *gone, uint64_t step,
                             sluice_error *err);
/* A page of a folded list, with everything below. */
sluice_status st_verify_list(st_verify *verify, uint64_t table, const st_list_ref *ref, const st_gone *gone,
                             sluice_error *err);
void st_path_set_free(st_path_set *set);

/* Reports an intact run that does not match its fragment. `index` replaces such a run by itself. */
sluice_status st_verify_report_run(st_verify *verify, uint64_t table, const char *name, sluice_error *err);

/* Has the name stopped referring to this incarnation since the refs were listed? */
bool st_verify_is_deleted(const st_verify *verify, const char *branch, uint64_t incarnation);
/* The rows of a branch's head: totals; in full mode keys, unique tuples and ends too. */
sluice_status st_verify_rows(st_verify *verify, const char *branch, uint64_t incarnation, sluice_error *err);

/*
 * A share of the hashes must still read every key, which is costly for texts. So for a node type with many edges, one
 * process builds the set of its keys, and `check_ends` has others call st_verify_endpoints with it, each for its own rows.
 * Types whose keys and endpoints were checked so are added to `seen`. It skips those with fewer than `least` endpoints.
 */
typedef sluice_status st_check_ends_fn(void *context, const st_type_def *node, st_key_set *keys, sluice_error *err);
sluice_status st_verify_shared_nodes(st_verify *verify, st_snapshot *snapshot, uint64_t least, st_seen_entries *seen,
                                     st_check_ends_fn *check_ends, sluice_error *err);
sluice_status st_verify_endpoints(st_verify *verify, st_snapshot *snapshot, uint64_t node_table, st_key_set *keys,
                                  sluice_error *err);

/* st_graph_verify while somebody looks on; all functions get `context`. */
sluice_status st_graph_verify_watched(st_graph *graph, bool quick, st_problem_fn *each, st_problem_fn *each_mismatch,
                                      st_verify_watch_fn *watch, void *context, uint64_t *ret_checked,
                                      sluice_error *err);

#endif
