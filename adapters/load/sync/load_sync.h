/*
 * The state of a sync under one plan: load_sync.c finds the differences, and load_sync_commit.c guards and declares them.
 */
#ifndef ADAPTERS_LOAD_SYNC_LOAD_SYNC_H
#define ADAPTERS_LOAD_SYNC_LOAD_SYNC_H

#include "adapters/load/load_upsert.h"
#include "store/state/notes.h"
#include "worker/load/absent.h"
#include "worker/load/diff.h"
#include <stdio.h>

typedef struct load_sync_type {
    wk_diff diff; /* zeroed if no input names the type */
    st_filter *filter;
    pf_buffer premises;      /* of the filter: the `_id` of each endpoint that it names, and the kinds of properties */
    wk_member_tally members; /* of its records; empty unless it has stored rows */
    uint32_t first_slice, first_join; /* the numbers of its first tasks */
    wk_keep keep;
    uint64_t paired;  /* vanished edges that rows update instead (load_sync_keyless.c) */
    uint64_t covered; /* stored rows that meet the filter */
    /* Places in the base: */
    st_row_set *nothing;  /* diff.covered, if the input only adds rows */
    st_row_set *linked;   /* the covered edges of a link, or the replaced nodes (load_sync_links.c); NULL */
    st_row_set *vanished; /* of the rows that the input lacks */
    st_row_set *removed;  /* of those, and of the edges of vanished nodes */
} load_sync_type;

typedef struct load_sync_state {
    load_upsert_state upsert;
    load_sync_type *types; /* per type of the schema */
    wk_keep_list listed;
    st_notes notes;             /* of the base */
    PF_ARRAY(uint32_t) tallied; /* per task of the phase `members`: its staged item */
    unsigned known;             /* how many of the steps in load_sync.c this process has taken */
    uint32_t slices, joins;
    struct load_orphan {         /* an edge that would lose an endpoint, and that the request does not delete */
        const st_type_def *type; /* NULL: there is none */
        st_run_use use;
        uint64_t place;
        bool in_input;
    } orphan;
} load_sync_state;

static inline load_sync_type *load_sync_of(const load_job *job, const st_type_def *type)
{
    return &((load_sync_state *)job->plan.state)->types[type - job->payload.schema->types];
}

/* A remaining edge that the sync covers is a row of the input. The first of them, or WK_DIFF_NO_ROW. */
sluice_status load_sync_find_in_input(const load_sync_type *sync, const st_row_set *edges, uint64_t *ret_place,
                                      sluice_error *err);

/* The list of the staged rows that one join of the comparison has found to be added or updated. */
static inline void load_sync_changes_name(const load_job *job, uint32_t join, char ret_name[WK_SPOOL_NAME])
{
    (void)snprintf(ret_name, WK_SPOOL_NAME, "changes-%u-%u", job->plan.number, join);
}

static inline sluice_status load_sync_fail_without_list(const char *name, sluice_error *err)
{
    return pf_fail(err, SLUICE_INTERNAL, "the list %s of the load is missing", name);
}

/* ---- load_sync_keyless.c ---- */

/* The list of a type's pairs, as events like those of the comparison. It is missing if there are none. */
void load_sync_pairs_name(const load_job *job, const st_type_def *type, char ret_name[WK_SPOOL_NAME]);
sluice_status load_sync_pair_edges(load_job *job, const load_sync_type *sync, sluice_error *err); /* writes it */
/* Notes the properties that vanish with replaced rows, once the added ones are complete. `nulled` gets those that are lost
 * only if the file or the part of the replacing row lacks them entirely. */
sluice_status load_sync_note_replaced(load_job *job, const load_sync_type *sync, wk_emptied *emptied,
                                      wk_emptied *nulled, sluice_error *err);

/* ---- load_sync_links.c ---- */

bool load_sync_has_only_links(const load_job *job, const st_type_def *type); /* as its inputs */
/* Once all types are open: sets `linked` and diff.covered. Replaced nodes count as vanished. */
sluice_status load_sync_cover_links(const load_job *job, sluice_error *err);
/* USAGE if edges use temporary names of nodes that the sync cannot replace. */
sluice_status load_sync_check_names(const load_job *job, sluice_error *err);
sluice_status load_sync_check_ids(const load_job *job,
                                  sluice_error *err); /* or whose completed rows have lost their ids */

/* ---- load_sync_filter.c ---- */

typedef struct load_filter_scope { /* the facts that decide the meaning of the filter */
    const load_job *job;
    st_snapshot *base;
    const st_schema *schema;
    bool (*is_synced)(const load_job *job, const st_type_def *type);
    st_snapshot *stored;            /* `base` before the load changed its schema */
    const co_load_options *options; /* with the scopes */
} load_filter_scope;

/* Parses the filter for one type, also before the job has a plan. It appends to `premises`, as in load_sync_type. */
sluice_status load_sync_parse_filter(load_filter_scope scope, const st_type_def *type, pf_buffer *premises,
                                     st_filter **ret_filter, sluice_error *err);
/* Sets `filter` and `premises`. */
sluice_status load_sync_open_filter(const load_job *job, const st_type_def *type, load_sync_type *sync,
                                    sluice_error *err);
/* After the plan has moved to a later base: does the filter still have the same premises? */
sluice_status load_sync_premises_hold(const load_job *job, const load_sync_type *sync, bool *ret_same,
                                      sluice_error *err);
/* Adds the nodes that it names, and the unique values that were sought, to the read set. */
sluice_status load_sync_read_named(const load_job *job, const load_sync_type *sync, co_write *write, sluice_error *err);
/* USAGE if --where names a property that no synced type has. `members` must be complete. */
sluice_status load_sync_check_filter(load_job *job, sluice_error *err);

/* ---- load_sync_keep.c ---- */

/* The rule for a type, but for its member `any`. The arena gets its names. */
sluice_status load_sync_open_keep(const load_job *job, const wk_keep_list *listed, const st_notes *notes,
                                  const st_type_def *type, pf_arena *arena, wk_keep *ret_keep, sluice_error *err);
/* Sets diff.given and diff.kept, once `members` is complete. */
sluice_status load_sync_open_kept(load_job *job, load_sync_type *sync, sluice_error *err);
typedef enum load_lacking { LOAD_ALL_RECORDS, LOAD_SOME_RECORD } load_lacking;
/* A bit for each column that so many records of the type lack. The plan owns them. */
sluice_status load_sync_find_lacking(load_job *job, const st_type_def *type, load_lacking among,
                                     const uint8_t **ret_bits, sluice_error *err);
typedef struct load_given_columns { /* of a type, for each input of the load; the plan owns them */
    uint64_t *rows;
    uint8_t *bits; /* of the columns that any of those rows gives */
    size_t stride;
} load_given_columns;
sluice_status load_sync_find_given(load_job *job, const st_type_def *type, load_given_columns *ret_given,
                                   sluice_error *err);
static inline uint8_t *load_columns_of_input(const load_given_columns *given, uint32_t input)
{
    return given->bits + input * given->stride;
}
typedef struct load_synced {
    const st_type_def *type;
    const wk_member_tally *members; /* of its records; may be NULL */
} load_synced;
/* The first argument of --keep that means no column, stored member or given member of these types; or NULL. */
sluice_status load_sync_find_unknown(const wk_keep_list *listed, const co_load_options *options, st_snapshot *base,
                                     const load_synced *types, size_t count, const char **ret_argument,
                                     sluice_error *err);
sluice_status load_sync_check_keep(load_job *job, sluice_error *err);

/* ---- load_sync_lacked.c ---- */

/* Adds those of the `cleared` values whose absence does not mean null. `is_replaced`: they are of rows without a key. */
sluice_status load_sync_add_lacked(load_job *job, const st_type_def *type, const wk_emptied *cleared, bool is_replaced,
                                   wk_emptied *lacked, sluice_error *err);

/* ---- load_sync_emptied.c ---- */

typedef struct load_emptied_lines { /* zeroed, except for the first two members */
    const co_load_options *options;
    const st_schema *schema;
    pf_buffer text; /* see co_load_result */
    pf_number_map hashes;
    PF_ARRAY(st_source *) sources; /* of the names that the inputs were given */
} load_emptied_lines;
sluice_status load_emptied_add(load_emptied_lines *lines, const st_type_def *type, const wk_emptied *emptied,
                               sluice_error *err);
/* Adds a line for a property of the rows that an input names. */
sluice_status load_emptied_add_named(load_emptied_lines *lines, const st_source *rows, st_datum property,
                                     sluice_error *err);
/* Adds the lines of another such text. */
sluice_status load_emptied_add_text(load_emptied_lines *lines, st_datum text, sluice_error *err);
void load_emptied_free(load_emptied_lines *lines);
sluice_status load_sync_put_emptied(load_job *job, const pf_buffer *lines, sluice_error *err); /* under job->outcome */
sluice_status load_sync_note_emptied(load_job *job, sluice_error *err); /* the leader, once the rows are complete */
/* The owner: sets co_load_result.emptied, if the plan of this commit has noted any. */
sluice_status load_sync_read_emptied(const wk_spool *spool, const pf_id *commit, char **ret_lines, sluice_error *err);

/* Members of load_mode: */
sluice_status load_sync_guard(load_job *job, co_write *write, sluice_error *err);
sluice_status load_sync_declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err);

#endif
