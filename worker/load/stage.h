/*
 * Stages a chunk. The records that begin in it are parsed, checked one by one, encoded, and written as one fragment
 * with its runs. The process that writes the files also syncs them. Their bytes depend only on the input and the
 * schema, not on the sizes of reads or on other workers.
 *
 * Several small inputs of one type can be staged as one chunk. They share batches, and their data records are numbered
 * consecutively from those of the first. A fault still has the number of its own input and record.
 */
#ifndef WORKER_LOAD_STAGE_H
#define WORKER_LOAD_STAGE_H

#include "worker/ingest/locate.h"
#include "worker/ingest/rows.h"
#include "worker/ingest/staged.h"
#include "worker/load/names.h"
#include "worker/sink/sink.h"
#include "worker/sink/spool.h"

#define WK_BATCH_ROWS  WK_SINK_ROWS
#define WK_BATCH_BYTES (UINT64_C(6) << 20) /* as wk_rows_bytes counts */

typedef struct wk_stage_input {
    wk_chunk_view view;
    const wk_shape *shape; /* of the whole file */
    bool has_header;       /* record 0 is no data */
} wk_stage_input;

typedef struct wk_stage {
    const wk_spool *spool; /* volume and attempt */
    uint64_t number;       /* of the names of its files: the first of WK_SINK_NAMES that are this task's alone */
    const wk_stage_input *inputs;
    uint32_t input_count;
    uint32_t argument, chunk; /* of the first input */
    st_compression compression;
    bool no_ends, scratch;         /* as in wk_sink_setup */
    const st_key_coder *coders[2]; /* likewise */
    const char *lines;  /* the file of the attempt that gets the records' lines, if they are listed; NULL: none */
    const char *absent; /* of partial columns: the file of the attempt that gets what wk_rows_absent says; NULL: none */
    /* Load-local names: where those of its rows go (NULL: they have none), and what those of its ends mean. */
    const wk_name_type *name_type;
    wk_staged *ret_names;                                          /* the table and the names as `add` */
    const wk_names *ends[2];                                       /* NULL: the end is a key */
    void (*advance)(void *context, uint64_t rows, uint64_t bytes); /* progress; NULL allowed */
    void *advance_context;
} wk_stage;

sluice_status wk_stage_chunk(const wk_stage *stage, wk_staged *ret_staged, sluice_error *err);

#endif
