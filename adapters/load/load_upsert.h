/*
 * What a sync and the two modes of an upsert share: completing the staged rows from the base. The state of each begins with a
 * load_upsert_state. So does that of a delete, which completes no rows but is redone like them (load_redo.h).
 */
#ifndef ADAPTERS_LOAD_LOAD_UPSERT_H
#define ADAPTERS_LOAD_LOAD_UPSERT_H

#include "adapters/load/load_borrow.h"
#include "adapters/load/load_mode.h"
#include "worker/load/complete.h"
#include "worker/load/staged_rows.h"

typedef struct load_upsert_state {
    wk_catalogue rows; /* per slice of a chunk: the added rows, then the updated ones. Then thin fragments */
    wk_gone *gone;     /* per type of the schema; see load_gone_get */
    wk_probe *keys;    /* strict: of all staged rows, whatever the base has */
    uint32_t key_count, key_tasks;
    struct load_borrowing *borrowing;
    st_row_set **moved;     /* per type of the schema; see load_moved_get */
    struct load_last_pass { /* the leader's */
        bool declared, reusable;
        st_reach base;
        pf_buffer files; /* that only its delta names: a path on each line */
    } last;
} load_upsert_state;

/* ---- load_fold.c ---- */

extern const co_task_phase load_fold_phase;
sluice_status load_fold_run(load_job *job, sluice_error *err); /* the leader of an upsert, before all else */
/* Any process, after that and before it reads the staged rows. */
sluice_status load_folded_get(load_job *job, sluice_error *err);

/* ---- load_slices.c ---- */

extern const co_task_phase load_last_phase;
uint32_t load_scope_of_payload(const void *job); /* for a phase whose results all plans share */
/* The leader of an upsert: finds the rows that a later one with their key supersedes. */
sluice_status load_superseded_run(load_job *job, sluice_error *err);
sluice_status load_superseded_get(load_job *job, sluice_error *err); /* makes them dead, in any process */

#define LOAD_NAMES_PER_TASK (UINT64_C(1) << 20) /* of fragments: more slices than a chunk has rows for */
#define LOAD_STEM_ROOM      40u
uint64_t load_slice_rows(void); /* that are completed at a time */
uint32_t load_slice_count(const wk_staged *staged);
void load_slice_stem(const load_job *job, uint32_t item, uint32_t slice, char ret_stem[LOAD_STEM_ROOM]);
typedef struct load_chunk_names {
    char stem[LOAD_STEM_ROOM], prefix[48], absent[WK_SPOOL_NAME];
} load_chunk_names;
/* Has the load at most WK_PLAIN_FEW_ROWS rows of the type? */
bool load_has_few_rows(const load_job *job, const st_type_def *type);
/* The request for the first slice of the chunk with this number, but for its rows. It refers to `names`. */
wk_complete load_complete_request(const load_job *job, const st_type_def *type, const wk_staged *chunk, uint32_t number,
                                  load_chunk_names *names);
/* The name of a staged item's file of absent values; NULL if its records are complete. */
const char *load_absent_file(const load_job *job, uint32_t item, char name[WK_SPOOL_NAME]);
/* Adds all staged items to `rows`, so that their numbers are those of the catalogue. */
sluice_status load_list_staged(const load_job *job, wk_staged_rows *rows, sluice_error *err);

/* ---- load_passed.c ---- */

/* In an upsert, the staged rows that are not completed become dead. */
sluice_status load_passed_get(load_job *job, sluice_error *err);
sluice_status load_count_superseded(load_job *job, sluice_error *err); /* the leader, after the checks */
/* The request for all rows of a staged item. */
sluice_status load_chunk_request(load_job *job, uint32_t item, load_chunk_names *names, wk_complete *ret_request,
                                 sluice_error *err);
/* Sets the places of a slice of that item. */
sluice_status load_slice_match(load_job *job, uint32_t item, wk_complete *slice, sluice_error *err);

/* ---- load_moved.c ---- */

bool load_moves(const co_load_options *options, const st_type_def *type);
/* The places in the base of the edges that the load deletes; NULL if it moves none of this type. They belong to the plan. */
sluice_status load_moved_get(load_job *job, const st_type_def *type, const st_row_set **ret_places, sluice_error *err);
sluice_status load_moved_hide(load_job *job, sluice_error *err); /* from the probes that count edges */
/* The leader, before any task: fails if the edges are no longer those that the caller has seen. */
sluice_status load_moved_check(load_job *job, sluice_error *err);
/* The `after` of an upsert: counts the edges, and reads their tables. */
sluice_status load_moved_declare(load_job *job, co_write *write, sluice_error *err);

/* ---- load_upsert.c ---- */

extern const co_task_phase load_directory_phase, load_complete_phase;
#define LOAD_COMPLETE_PHASES &load_match_phase, &load_borrow_phase, &load_complete_phase /* of load_complete_run */
/* The leader, before any task matches rows with the base. */
sluice_status load_complete_prepare(load_job *job, sluice_error *err);
/* The leader: completes the rows that are not dead. */
sluice_status load_complete_run(load_job *job, sluice_error *err);

/* What the updated rows of a type take out of the base. It belongs to the plan. */
sluice_status load_gone_get(load_job *job, const st_type_def *type, wk_gone **ret_gone, sluice_error *err);

/* Members of load_mode: */
sluice_status load_upsert_refuse_keyless(const st_type_def *type, sluice_error *err);
sluice_status load_upsert_added(load_job *job, sluice_error *err);
sluice_status load_upsert_declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err);
void load_upsert_drop(load_job *job);

static inline bool load_is_key_probe(const wk_probe *probe)
{
    return probe->rule == WK_RULE_KEY || probe->rule == WK_RULE_IDENTITY;
}

#endif
