/*
 * What the files of a pull share (receive.h).
 */
#ifndef ADAPTERS_RECEIVE_RECEIVE_JOB_H
#define ADAPTERS_RECEIVE_RECEIVE_JOB_H

#include "adapters/receive/receive.h"
#include "coord/write.h"
#include "platform/files/spill_buffer.h"
#include "store/state/ancestry.h"

typedef struct receive_job {
    st_graph *graph; /* NULL until a clone has its first commit */
    const st_remote *remote;
    const co_origin *origin;
    const char *branch; /* that receives */
    st_history pushed;  /* of the pending push */
    bool has_own_root;  /* the clone began with an empty commit that the origin does not have */
    co_pull_report *report;
    wk_executor executor;
    co_attempt downloads; /* its directory keeps files from gc until their commit is due; no lock: none was needed */
    pf_spill_buffer response;
    st_frames frames; /* what is left of the response */
} receive_job;

/* Sees the tables of a sender that is not trusted, before anything is staged. */
typedef struct receive_inspector {
    void *context;
    sluice_status (*table)(void *context, const st_sent_table *table, const st_row_set *deleted, sluice_error *err);
    /* For each fragment of the last table. It must make it a valid block, or fail. */
    sluice_status (*fragment)(void *context, st_edit_add *add, const st_row_set *dead, sluice_error *err);
} receive_inspector;

typedef struct received_commit {
    receive_job *job;                   /* NULL for a push */
    const receive_inspector *inspector; /* only for a push */
    st_sent_commit sent;
    st_frame schema, notes, mark, replaced, changes; /* without bytes: absent */
    st_frames tables;
    uint64_t merged_incarnation;
} received_commit;

/* ---- response.c ---- */

/* Asks for commits, and reads the response's head into the report. */
sluice_status receive_request(receive_job *job, st_send_request request, sluice_error *err);
/* Takes the first frame if it has this name. Otherwise ret_frame->bytes is NULL. */
sluice_status receive_take(st_frames *frames, const char *name, st_frame *ret_frame, sluice_error *err);
/* The same for a document, which the caller frees by st_fields_free. `value` is zeroed. */
sluice_status receive_take_document(st_frames *frames, const char *name, const st_field *fields, void *value,
                                    bool *ret_found, sluice_error *err);
/* Takes all frames of the next commit. The caller frees its message, also on failure. */
sluice_status receive_take_commit(receive_job *job, st_frames *frames, received_commit *ret_commit, sluice_error *err);
sluice_status receive_fail_order(sluice_error *err);
sluice_status receive_show_progress(const receive_job *job, sluice_error *err);

/* ---- files.c ---- */

/* Downloads the files that the rest of the response names, unless the replica has them. */
sluice_status receive_download(receive_job *job, sluice_error *err);
/* Gives the files of these fragments their names, durably, and verifies those that the base does not list. READ_SET_CHANGED if
 * gc has removed one since receive_download found it. */
sluice_status receive_place_files(receive_job *job, co_write *write, uint64_t table, const st_table_list *list,
                                  sluice_error *err);

/* ---- adapter.c ---- */

sluice_status receive_publish(received_commit *commit, sluice_error *err);
/* Takes an incarnation that never gets a directory. */
sluice_status receive_take_incarnation(st_graph *graph, received_commit *commit, sluice_error *err);
/* Names that incarnation in the plan's ancestry, for commits that this graph never sees. */
sluice_status receive_plan_unseen(const received_commit *commit, co_write *write, sluice_error *err);
/* Plans the commit's schema, notes, mark and tables. `schema` is the commit's, or else the base's. */
sluice_status receive_plan_state(const received_commit *commit, co_write *write, const st_schema *schema,
                                 sluice_error *err);

/* ---- tables.c ---- */

/* Adds an edit to the plan for each table in the commit's frames. */
sluice_status receive_plan_tables(const received_commit *commit, co_write *write, const st_schema *schema,
                                  sluice_error *err);

#endif
