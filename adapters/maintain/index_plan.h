/*
 * The plan of a build of index files (index_files.h), and its tasks. They are the same wherever the tasks run.
 */
#ifndef ADAPTERS_MAINTAIN_INDEX_PLAN_H
#define ADAPTERS_MAINTAIN_INDEX_PLAN_H

#include "adapters/maintain/index_files.h"
#include "store/index/files.h"

typedef struct index_file { /* valid in any process that has the schema */
    uint64_t table;
    uint32_t definition; /* among the type's indexes */
    st_lender_file lender;
    st_fragment_info fragment;
} index_file;
typedef PF_ARRAY(index_file) index_files;

typedef struct index_plan {
    index_files missing;
    index_files existing; /* to be checked, and added to the missing ones if they are damaged */
} index_plan;

/* Fills a zeroed plan, and opens no index file. The caller frees the plan, also on failure. */
sluice_status index_plan_make(st_graph *graph, const st_view *view, const co_index_options *options, index_plan *plan,
                              sluice_error *err);
void index_plan_free(index_plan *plan);

sluice_status index_file_check(st_graph *graph, const st_schema *schema, const index_file *file, bool *ret_damaged,
                               sluice_error *err);
sluice_status index_file_build(st_graph *graph, const st_schema *schema, const index_file *file, sluice_error *err);

#endif
