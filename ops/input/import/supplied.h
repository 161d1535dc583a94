/*
 * What the earlier versions of a file gave to the graph. A sync may remove only that. Whatever else its input lacks was written by
 * others, and stays (worker/load/keep.h).
 *
 * The record (record.h) has the labels and the types. The properties are noted only by the loader, which every write of a file
 * passes (adapters/load/load_supplied.h).
 */
#ifndef OPS_INPUT_IMPORT_SUPPLIED_H
#define OPS_INPUT_IMPORT_SUPPLIED_H

#include "ops/input/import/record.h"

/* ---- for remember.c. `earlier` may be NULL. ---- */

/* Begins the members `supplied`, `kept`, `filled`, `shared` and `has_guessed_key` of the reading of a first part. */
sluice_status imp_inherit_supplied(imp_job *job, const imp_table *first, const imp_reading *earlier,
                                   imp_reading *reading, sluice_error *err);
sluice_status imp_observe_supplied(imp_job *job, const imp_table *part, bool is_mapped, imp_reading *reading,
                                   sluice_error *err);

/* ---- for the load ---- */

/* Gives an input what its reading knows, and a sync the remembered arguments of --keep. */
sluice_status imp_recall_supplied(imp_job *job, const imp_reading *reading, co_load_input *input, sluice_error *err);
/* Refuses a column that would become a second property beside the one that it filled before a rename. */
sluice_status imp_check_former_names(imp_job *job, const imp_table *table, const char *name, sluice_error *err);
/* The edges of a link must go or stay with its column. So the inputs of a sync also get what the loader has noted of linked types. */
sluice_status imp_recall_noted(imp_job *job, co_load_input *inputs, uint32_t count, sluice_error *err);
/* The reading of the labelled file whose later version a sync has in this table; or NULL. */
const imp_reading *imp_find_synced_version(imp_job *job, const imp_table *table);
/* Has an import chosen the key of these edges itself, now or earlier? */
bool imp_has_guessed_key(imp_job *job, const st_type_def *edges);
/* Does this import create the node type, and choose its key without a flag or a header that states one? */
bool imp_guesses_node_key(imp_job *job, const st_type_def *nodes);
bool imp_remembers_guessed_key(const imp_record *record, const char *edges);

#endif
