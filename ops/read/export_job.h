/*
 * Internal to export: the state of one export, and the steps that write the file of a type.
 */
#ifndef OPS_READ_EXPORT_JOB_H
#define OPS_READ_EXPORT_JOB_H

#include "ops/operation.h"
#include "ops/output/rows.h"
#include "platform/s3/s3_files.h"
#include "store/read/scan_slice.h"

#define OP_EXPORT_WORKER_BYTES (UINT64_C(16) << 20) /* stored bytes that are worth a worker, and the most of a slice */

typedef struct exported {
    uint64_t rows, bytes;
    bool has_mark;
    bool is_shared; /* among the workers */
} exported;

typedef struct export_job {
    op_call *call;
    pf_output_mode mode;
    st_watch watch; /* of a task */
    op_work count;  /* rows of all types, and bytes of the files that are whole */
    op_csv csv;
    bool to_s3;
    pf_s3_files s3;
    const exported *files; /* of each type */
} export_job;

/* ---- export.c ---- */

/* The caller passes the output to op_export_finish, or discards it. */
sluice_status op_export_open(export_job *job, const st_type_def *type, pf_output **ret_out, sluice_error *err);
/* `slice` NULL: all rows. Only the first slice has the header. */
sluice_status op_export_rows(export_job *job, const st_type_def *type, const st_slice *slice, pf_output *out,
                             uint64_t *ret_rows, sluice_error *err);
/* Counts a file whose rows are written, and closes it. If `status` is an error, it discards the file and returns that. */
sluice_status op_export_finish(export_job *job, pf_output *out, exported *file, sluice_status status,
                               sluice_error *err);

/* ---- export_shared.c ---- */

/* Writes each type that has well more than one worker's part of the bytes, and sets its `is_shared` in `files`. The
 * format must be lines of text, and the directory local. */
sluice_status op_export_shared_types(export_job *job, exported *files, sluice_error *err);

#endif
