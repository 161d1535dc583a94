/*
 * What the files of a pull share (receive.h).
 */
#ifndef ADAPTERS_RECEIVE_RECEIVE_JOB_H
#define ADAPTERS_RECEIVE_RECEIVE_JOB_H

#include "adapters/receive/receive.h"
#include "coord/write.h"
#include "platform/files/spill_buffer.h"

typedef struct receive_job {
    st_graph *graph; /* NULL until a clone has its first commit */
    const st_remote *remote;
    const co_origin *origin;
    co_pull_report *report;
    wk_executor executor;
    co_attempt downloads; /* its directory keeps files from gc until their commit is due; no lock: none was needed */
    pf_spill_buffer response;
    st_frames frames; /* what is left of the response */
} receive_job;

typedef struct received_commit {
    receive_job *job;
    st_sent_commit sent;
    st_frame schema, notes; /* without bytes: absent */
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

/* ---- tables.c ---- */

/* Adds an edit to the plan for each table in the commit's frames. */
sluice_status receive_plan_tables(const received_commit *commit, co_write *write, const st_schema *schema,
                                  sluice_error *err);

#endif
