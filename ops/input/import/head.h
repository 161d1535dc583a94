/*
 * The first 64 KiB of a CSV file as a table in memory, so that an import can try other dialects than the one that it loads with.
 */
#ifndef OPS_INPUT_IMPORT_HEAD_H
#define OPS_INPUT_IMPORT_HEAD_H

#include "ops/input/import/import.h"

typedef struct imp_head { /* It must not be moved */
    imp_table table;
    wk_source file;
    uint64_t taken;
    pf_buffer text;
    wk_memory_source memory;
    wk_packing packing; /* of the file */
    bool is_partial;    /* the file goes on */
} imp_head;

/* Opens one of job->inputs. A stream is copied first, and `input` then refers to the copy. ret_file->file is NULL for a stream
 * that is given twice, which the loader refuses. The caller closes it, also on failure. */
sluice_status imp_open_for_head(imp_job *job, co_load_input *input, load_input *ret_file, sluice_error *err);

/* The first completes the dialect by detection, and the second takes a complete one. imp_head_close follows, also on failure. */
sluice_status imp_head_open(imp_job *job, const load_input *file, const wk_dialect *dialect, imp_head *h,
                            sluice_error *err);
sluice_status imp_head_open_as(imp_job *job, const load_input *file, wk_packing packing, const wk_dialect *dialect,
                               imp_head *h, sluice_error *err);
/* Only sets h->text, to the decoded lines as they are in the file. imp_head_close follows here too. */
sluice_status imp_head_open_lines(const load_input *file, wk_packing packing, const char *encoding, imp_head *h,
                                  sluice_error *err);
/* The line at *offset of that text, without its end. It advances *offset, and returns false if there is no line. */
bool imp_head_next_line(const imp_head *h, size_t *offset, wk_name *ret_line);
void imp_head_close(imp_head *h);

/* Passes on only a cancellation or a lack of resources. A fault of the file recurs when it is imported, in its proper order. */
sluice_status imp_fail_unless_misfit(sluice_status status, const sluice_error *cause, sluice_error *err);

#endif
