/*
 * The record of earlier imports (record.h) supplies what the request leaves open.
 *
 * Each input gets at most one reading. Its name and syntax become the input's defaults before the file is opened. Its other
 * decisions, and the links, become choices (choices.h).
 */
#ifndef OPS_INPUT_IMPORT_RECALL_H
#define OPS_INPUT_IMPORT_RECALL_H

#include "ops/input/import/survey.h"

struct imp_reading;
struct imp_record;

/* ---- steps of imp_open, which do nothing without a graph ---- */

sluice_status imp_recall_inputs(imp_job *job, sluice_error *err);  /* changes job->inputs, and sets job->recall */
sluice_status imp_recall_choices(imp_job *job, sluice_error *err); /* once the tables have their columns */

/* ---- what the record says of a file ---- */

const char *imp_recalled_stem(const imp_job *job, const imp_table *table); /* of a table that was just opened */
bool imp_remembers_header(const imp_job *job, const imp_table *table); /* an earlier import found one in such a file */
bool imp_had_header(const imp_job *job, const imp_table *table);       /* and this first row has some of its names */
bool imp_was_padded(const struct imp_reading *reading, const imp_table *table, uint32_t column);
bool imp_is_remembered_column(const imp_job *job, const struct imp_reading *reading, const imp_table *table,
                              uint32_t column);
bool imp_had_no_header(const imp_table *table);                         /* as an earlier import has detected */
bool imp_is_detected_again(const imp_job *job, const imp_table *table); /* the remembered syntax does not fit it */

/* ---- what the record has added ---- */

const struct imp_record *imp_recalled_record(const imp_job *job); /* NULL without a graph */
/* For one of its readings: does an input have a reading for the same type or label? */
bool imp_is_reading_in_use(const imp_job *job, const struct imp_reading *reading);
/* The reading that applies to the table, with what the request overrides; NULL. */
const struct imp_reading *imp_recalled_reading(const imp_job *job, const imp_table *table);
uint32_t imp_count_recalled_links(const imp_job *job, const char *edges); /* that fill this type */
/* For the hint of a refused value: the flags for numbers and dates that only the record gives; NULL. */
const char *imp_describe_remembered_spelling(imp_job *job);
/* Is the table a new file with rows for the stored type that has all nodes of this id space? */
bool imp_updates_id_space(const imp_job *job, const imp_table *table, const char *space);
bool imp_recalls_positions(const imp_job *job); /* some input is read without a header row, as before */
bool imp_recalls_inference(const imp_job *job); /* a choice that only inference can follow */
const char *imp_requested_type(const imp_job *job, const imp_table *table); /* of TYPE=FILE; else "" */
bool imp_was_recalled(const imp_job *job, const imp_table *table, const struct imp_reading *reading); /* of any state */
/* The present name of a linked property that has been renamed, if the table has its column under the old one; NULL. */
const char *imp_renamed_link(const imp_job *job, const imp_table *table, const st_type_def *type, const char *heading);

/* ---- compare.c ---- */

/* Calls imp_add_finding where the decisions of inference differ from the record. */
sluice_status imp_compare_with_record(imp_inference *in, sluice_error *err);

#endif
