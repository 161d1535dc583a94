/*
 * Between the two halves of imp_split: split.c lists the loader's inputs, and extract.c fills those that are streams.
 */
#ifndef OPS_INPUT_IMPORT_EXTRACT_H
#define OPS_INPUT_IMPORT_EXTRACT_H

#include "ops/input/import/links.h"
#include "ops/input/import/survey.h"

typedef struct imp_numbered_rows { /* of a node type whose positions some edges give, or that has links but no key */
    bool wanted;
    bool has_positions; /* some edges give them; otherwise only the current row is needed (imp_mapping.from_row) */
    bool is_dropped;    /* the current row repeats an earlier one */
    uint64_t count;
    pf_buffer keys, ends; /* the texts of their keys, and where each ends (size_t); without a key, the positions */
} imp_numbered_rows;

typedef struct imp_extraction { /* the arrays are per type of the schema */
    imp_job *job;
    imp_numbered_rows *numbered;
    uint32_t *key_sets; /* of the listed and stored nodes; 0: nobody looks its keys up */
    imp_reliance *reliances;
    uint64_t rows; /* a number that grows with each row, for imp_column.used_at */
} imp_extraction;

static inline uint32_t imp_type_number(const imp_job *job, const st_type_def *type)
{
    return (uint32_t)(type - job->schema->types);
}

void imp_mark_used(imp_table *table, const imp_mapping *mapping, uint64_t row);
/* Fails at a column that no mapping has marked in the current row. */
sluice_status imp_check_used(const imp_extraction *extraction, const imp_table *table, bool values_only,
                             sluice_error *err);
/* Also sets job->missing_nodes and job->dangling. */
sluice_status imp_extract(imp_extraction *extraction, sluice_error *err);
/* Has the loader reject the current record, so that it counts and is reported like any other bad row. It changes job->key. */
sluice_status imp_put_rejected(imp_job *job, const imp_table *table, const imp_mapping *mapping, const wk_fault *fault,
                               sluice_status code, sluice_error *err);

#endif
