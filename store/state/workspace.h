/*
 * The memory in which a handle builds its generations. It is made before the publish lock is taken and stays, so that
 * under the lock only that is allocated which outlives the commit: the next state, and the generation as it is kept.
 * Whoever uses a part leaves it empty.
 */
#ifndef STORE_STATE_WORKSPACE_H
#define STORE_STATE_WORKSPACE_H

#include "store/state/manifest.h"

#define ST_KEPT_ENCODERS 128u /* two for each table: without and with explicit ids */

typedef struct st_kept_encoder {
    uint64_t table;
    pf_sha256 schema;
    st_fragment_writer *writer; /* NULL: none */
} st_kept_encoder;

typedef struct st_workspace {
    pf_buffer manifest, attachments;            /* of the record */
    st_attachments listed;                      /* where these stand */
    pf_buffer changed;                          /* ids of the tables whose entry is another now */
    pf_buffer texts;                            /* an st_commit_text for each commit */
    pf_buffer scratch;                          /* a state page */
    struct ZSTD_CCtx_s *compressor;             /* of state pages */
    st_kept_encoder encoders[ST_KEPT_ENCODERS]; /* of attached fragments; kept between uses */
} st_workspace;

st_workspace *st_workspace_of(st_graph *graph); /* NULL without memory */
/* Makes room for a generation of this rendered delta, here and in the log. */
sluice_status st_workspace_prepare(st_graph *graph, st_log *log, const st_delta *delta, sluice_error *err);
/* Makes an attached fragment. `specs` must be the table's columns under `schema`, followed by _row_id and _commit if
 * ret_info->explicit_ids. The caller sets that and the name and row count in *ret_info, and owns the content. With `schema` NULL no encoder is kept. */
sluice_status st_workspace_encode(st_graph *graph, const pf_sha256 *schema, uint64_t table, const st_column_spec *specs,
                                  const st_column *columns, uint32_t count, st_fragment_info *ret_info,
                                  sluice_error *err);
void st_workspace_free(st_workspace *space); /* its insides */

#endif
