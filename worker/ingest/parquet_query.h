/*
 * The inside of a Parquet input (parquet.h), and DuckDB's queries of such files.
 */
#ifndef WORKER_INGEST_PARQUET_QUERY_H
#define WORKER_INGEST_PARQUET_QUERY_H

#include "platform/array.h"
#include "platform/digest.h"
#include "platform/files/user_file.h"
#include "store/arrow/c_stream.h"
#include "worker/ingest/parquet.h"
#include "worker/ingest/parquet_footer.h"
#include "worker/ingest/parquet_schema.h"

#define WK_PARQUET_SMALL (UINT64_C(1) << 20) /* bytes of a file */

typedef struct wk_parquet_query {
    wk_parquet *const *files; /* borrowed; they share one layout */
    uint32_t file_count;
    pf_input *opened[WK_PARQUET_FILES];
    pf_scratch *copies[WK_PARQUET_FILES]; /* of small files, which keep none: there may be more than descriptors */
    st_c_input *batches;
} wk_parquet_query;

typedef struct wk_parquet_layout { /* shared by a thread's files that have the same columns and names of partitions */
    struct wk_parquet_layout *next;
    unsigned users;
    pf_xxh128 key;
    wk_parquet_schema own;
    bool described;     /* `own` is complete */
    st_c_input *fields; /* owns the leaves' names and fields */
    st_arrow_leaf *leaves;
    uint32_t leaf_count;
    bool hides_row_number, hides_file_index; /* it has a column called like DuckDB's virtual one */
    bool has_lists;
} wk_parquet_layout;

typedef struct wk_parquet_directory { /* COLUMN=VALUE in a file's path */
    const char *name, *equals, *end;
} wk_parquet_directory;

struct wk_parquet {
    st_arrow_input input;
    wk_parquet_layout *layout;
    const wk_source *source;
    pf_scratch *copy; /* of a large source that DuckDB cannot open: a pipe, a compressed file, another user's file */
    PF_ARRAY(wk_parquet_directory) partition; /* outermost first */
    PF_ARRAY(st_arrow_batch_place) batches;
    PF_ARRAY(uint64_t) group_ends; /* in rows */
    PF_ARRAY(wk_parquet_group) groups;
    PF_ARRAY(wk_parquet_chunk) chunks;
};

/* The thread's database is open while it has users. A failure counts as a use, too. */
sluice_status wk_parquet_database_use(sluice_error *err);
void wk_parquet_database_release(void);

/* Starts a query of all columns, with corrected fields. `range` is SQL that follows its FROM clause. Close it also on failure. */
sluice_status wk_parquet_select_rows(wk_parquet_query *query, const char *range, sluice_error *err);
sluice_status wk_parquet_next_batch(wk_parquet_query *query, const st_arrow_array **ret_arrays, uint64_t *ret_count,
                                    sluice_error *err);
void wk_parquet_query_close(wk_parquet_query *query);

/* Runs `head`(FILES`tail`, which has at most three columns, for the files of `of`. */
typedef sluice_status wk_parquet_row_fn(void *context, const st_arrow_value *values, sluice_error *err);
sluice_status wk_parquet_each_row(const wk_parquet_query *of, const char *head, const char *tail,
                                  wk_parquet_row_fn *each, void *context, sluice_error *err);

static inline unsigned wk_parquet_traits(const wk_parquet_layout *layout) /* of all columns */
{
    return ((const wk_parquet_node *)(void *)layout->own.nodes.data)->all_traits;
}

#endif
