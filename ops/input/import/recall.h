/*
 * The record of earlier imports (record.h) supplies what the request leaves open.
 *
 * Each input gets at most one reading. Its name and syntax become the input's defaults before the file is opened. Links,
 * keys, endpoints and positions are appended to the request's own choices. The other decisions apply to single files, so inference
 * asks for them through the functions below.
 */
#ifndef OPS_INPUT_IMPORT_RECALL_H
#define OPS_INPUT_IMPORT_RECALL_H

#include "ops/input/import/survey.h"

struct imp_reading;
struct imp_record;

/* ---- steps of imp_open, which do nothing without a graph ---- */

sluice_status imp_recall_inputs(imp_job *job, sluice_error *err);  /* changes job->inputs, and sets job->recall */
sluice_status imp_recall_choices(imp_job *job, sluice_error *err); /* once the tables have their columns */

/* ---- the request, or else the record ---- */

const char *imp_recalled_stem(const imp_job *job, const imp_table *table); /* of a table that was just opened */
const char *imp_label_column(const imp_job *job, const imp_table *table);  /* NULL */
bool imp_omits_dangling(const imp_job *job, const imp_table *table);
bool imp_drops_duplicates(const imp_job *job, const imp_table *table);
/* Do the table's edges create missing nodes of this type? NULL: of any. */
bool imp_creates_nodes(const imp_job *job, const imp_table *table, const imp_type *node);
bool imp_states_delimiter(const imp_job *job, const imp_table *table); /* even if that leaves one column */
bool imp_states_headers(const imp_job *job, const imp_table *table);   /* as --header does */
bool imp_shares_first_header(const imp_job *job, const imp_table *table);
bool imp_remembers_header(const imp_job *job, const imp_table *table); /* an earlier import found one in such a file */
bool imp_had_header(const imp_job *job, const imp_table *table);       /* and this first row has some of its names */
bool imp_was_padded(const struct imp_reading *reading, const imp_table *table, uint32_t column);
bool imp_is_remembered_column(const imp_job *job, const struct imp_reading *reading, const imp_table *table,
                              uint32_t column);
bool imp_had_no_header(const imp_job *job, const imp_table *table); /* as an earlier import has detected */
bool imp_has_stated_endpoints(const imp_job *job, const imp_table *table,
                              const char *label);                       /* their columns, earlier */
bool imp_is_detected_again(const imp_job *job, const imp_table *table); /* the remembered syntax does not fit it */

/* ---- what the record has added ---- */

const struct imp_record *imp_recalled_record(const imp_job *job); /* NULL without a graph */
/* The reading that applies to the table, with what the request overrides; NULL. */
const struct imp_reading *imp_recalled_reading(const imp_job *job, const imp_table *table);
/* An item of a list such as --link. Unlike the request's own, it need not fit any input. */
bool imp_is_recalled(const imp_job *job, const char *field, const char *item);
uint32_t imp_count_recalled_links(const imp_job *job, const char *edges); /* that fill this type */
bool imp_is_requested(imp_job *job, const char *field, const char *name); /* the request itself has --FIELD NAME=... */
bool imp_requests_endpoint_columns(imp_job *job, const char *name);       /* and that is --endpoints with columns */
/* For the hint of a refused value: the flags for numbers and dates that only the record gives; NULL. */
const char *imp_describe_remembered_spelling(imp_job *job);
/* Is the table a new file with rows for the stored type that has all nodes of this id space? */
bool imp_updates_id_space(const imp_job *job, const imp_table *table, const char *space);
bool imp_recalls_inference(const imp_job *job); /* a choice that only inference can follow */
const char *imp_requested_type(const imp_job *job, const imp_table *table); /* of TYPE=FILE; else "" */
bool imp_was_recalled(const imp_job *job, const imp_table *table, const struct imp_reading *reading); /* of any state */
/* The present name of a linked property that has been renamed, if the table has its column under the old one; NULL. */
const char *imp_renamed_link(const imp_job *job, const imp_table *table, const st_type_def *type, const char *heading);

#endif
