/*
 * What only the leader of a load does with a binding (bind.h).
 */
#ifndef OPS_INPUT_BIND_LEADER_H
#define OPS_INPUT_BIND_LEADER_H

#include "adapters/load/sync/load_sync.h"
#include "ops/input/bind/bound_rows.h"

typedef struct bind_base { /* the bytes of a binding */
    pf_id head;
    uint64_t generation;
} bind_base;

typedef struct bind_log { /* of a task's sought values */
    const co_task_phase *phase;
    uint32_t task;
    bool must_exist; /* otherwise only another run of the task may have written one */
} bind_log;

/* A table with an input's relationship type, but between other kinds of nodes than the rows of that type in the load. */
typedef struct bind_unfilled {
    uint32_t input;
    uint64_t table;
    uint64_t filled; /* a table that gets such rows */
} bind_unfilled;

typedef struct bind_leader {
    bind_summary total;
    int64_t *remaining; /* per input */
    pf_buffer notes;
    pf_number_map subjects;     /* of the notes */
    load_emptied_lines emptied; /* of the phase `pair` */
    PF_ARRAY(bind_log) logs;
    st_schema *schema;          /* private, and growing */
    PF_ARRAY(uint64_t) retyped; /* tables whose column was found empty */
    PF_ARRAY(bind_unfilled) unfilled;
    bind_texts connections; /* of all tasks (end_labels.c) */
    bool is_complete;       /* every row was bound */
} bind_leader;

/* A layout (adapters/load/load_bound.h) is a sequence of these items: a bind_layout_head, the grown schema, the routes, their chunks,
 * their extents, the name of each input, the notes, and the emptied properties. */
typedef struct bind_layout_head {
    pf_sha256 base_schema;
    uint32_t binding, input_count;
    bool overwrites, limits_shares;
} bind_layout_head;

typedef struct bind_layout_route {
    uint32_t input, file;
    uint64_t table;
    uint64_t rows, records, bytes;
    uint32_t first_chunk, chunk_count;
    bool has_stored_rows;
    bool borrowed; /* it has only rejects, and its type is not one of the input's */
} bind_layout_route;

/* leader.c */
sluice_status bind_lead(load_job *job, const st_snapshot *base, pf_buffer *layout, sluice_error *err);
void bind_leader_free(bind_leader *leader); /* NULL allowed */

/* column_formats.c: hands the formats of dates that were found to the record of an import. */
void bind_remember_formats(const bind_state *binder);

/* end_labels.c */
sluice_status bind_take_connections(bind_leader *leader, co_result *result, sluice_error *err); /* of a task of edges */
/* USAGE if the input's name has a stored relationship at a shared node type, between labels that no row of the load connects. */
sluice_status bind_check_connections(const bind_state *binder, const bind_input *input, st_snapshot *base,
                                     sluice_error *err);

/* growth.c: grows leader->schema for the offers of a segment, whose table is known. */
sluice_status bind_grow_columns(bind_state *binder, const bind_segment *segment, co_result wishes,
                                pf_number_map *settled, sluice_error *err);

/* names.c: USAGE if that table has rows of its label. */
sluice_status bind_check_unfilled(const bind_state *binder, const bind_unfilled *unfilled, st_snapshot *base,
                                  sluice_error *err);

/* new_names.c: raises the doubts about an input whose name the base lacks. Its fields need not be open. */
sluice_status bind_check_new_name(bind_state *binder, const bind_input *input, sluice_error *err);

/* routes.c: after all phases. */
sluice_status bind_write_layout(bind_state *binder, pf_buffer *layout, sluice_error *err);

/* layout.c */
sluice_status bind_list_scopes(const bind_state *binder, pf_arena *arena, co_load_options *options, sluice_error *err);
sluice_status bind_layout_open(const load_binder *binder, load_job *job, st_graph *graph, co_result bytes,
                               load_layout *layout, sluice_error *err);
void bind_layout_close(load_layout *layout);
sluice_status bind_report(const load_binder *binder, const load_layout *layout, co_load_result *result,
                          sluice_error *err);

/* headings.c: what the loader calls the fields of a route. */
sluice_status bind_list_headings(const bind_state *binder, const bind_layout_route *route, const st_schema *schema,
                                 const st_type_def *type, pf_arena *arena, wk_remap *ret_remap, sluice_error *err);

/* changes.c */
sluice_status bind_holds(load_job *job, st_snapshot *base, bool *ret_holds, sluice_error *err);
sluice_status bind_add_reads(load_job *job, co_read_set *reads, sluice_error *err);

/* shares.c */
bool bind_limits_shares(const bind_state *binder);
sluice_status bind_check_shares(load_job *job, st_snapshot *base, sluice_error *err);

#endif
