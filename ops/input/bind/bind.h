/*
 * Binding: the part of a load that turns elements into rows. The loader knows types, keys and columns. An input may instead name
 * labels, identify its elements by unique values, or have values that fit no column. The binder then decides, by the rules of
 * store/element, which table, which stored row and which column each of them belongs to.
 *
 * It runs inside the load's job (adapters/load/load_bound.h), on one base. The phases run on all workers:
 *
 *   | step     | runs in    | result                                                                       | file             |
 *   | survey   | each chunk | its columns, and the kinds of their values                                   | survey.c         |
 *   | list     | the tables | indexes of the stored unique values and relationships                        | stored_index.c   |
 *   | identify | each chunk | the stored node that each row names                                          | node_claims.c    |
 *   | resolve  | the leader | the node and the table of each row, also if an earlier row names that node   | node_verdicts.c  |
 *   | nodes    | each chunk | bound rows, and an index of their unique values                              | nodes.c          |
 *   | seek     | each chunk | for few rows, instead of `list`: the relationships between their endpoints   | seek.c           |
 *   | edges    | each chunk | bound rows                                                                   | edges.c          |
 *   | pair     | hash range | corrections for rows that compete for one relationship or unique value       | pairs.c          |
 *   | grow     | the leader | the schema that takes all bound rows, and their routes                       | growth.c         |
 *
 * *Bound rows* have typed values (bound_rows.h). Staging puts each value into its column, or else into `_extra`.
 *
 * A *claim* says that a row wants some element or unique value. Rows of different chunks can only be compared by their claims.
 *
 * chosen_edges.c turns an import's --link and --endpoints into inputs of such a load.
 *
 * Invariants:
 *   1. The result depends on the inputs and the base, and neither on the chunks nor on the number of workers. Only new ids differ.
 *   2. The hash of every value that was sought in the base is logged. A later commit voids the binding only if it changes which
 *      element has such a value, or if it changes the schema (changes.c).
 */
#ifndef OPS_INPUT_BIND_BIND_H
#define OPS_INPUT_BIND_BIND_H

#include "ops/input/formats/job.h"

typedef enum bind_need {
    BIND_NEVER, /* the loader, or an import's own steps, take the inputs as rows of tables */
    BIND_IF_NEEDED, /* each name covers one table. The inputs are bound unless the survey shows that it takes them as they are */
    BIND_ALWAYS
} bind_need;

bool imp_may_bind_edges(const imp_job *job); /* it reads no input */
/* Sets job->binds_edges if the open tables have links or endpoints at nodes with generated keys. */
sluice_status imp_find_generated_ends(imp_job *job, sluice_error *err);
sluice_status imp_bind_edges(imp_job *job, sluice_error *err); /* prepares those tables for the binder */

/* From the names of the inputs and job->base. It reads no input. A label that has a declared table gets the name of that table
 * in job->options.inputs and job->tables, and keeps its own as `given_name`. */
sluice_status bind_find_need(imp_job *job, bind_need *ret_need, sluice_error *err);
const char *bind_name_of(const imp_job *job, uint32_t input); /* as it was given */
bool bind_states_table(const imp_job *job, const char *name); /* although the name may be a label too */
/* USAGE if a name could mean less than the load would cover, or covers more than it can reach (names.c). */
sluice_status bind_check_names(imp_job *job, bind_need need, sluice_error *err);
/* For a load without a binder: has each of its plans make that check, since another writer may add or remove labels meanwhile. */
sluice_status bind_guard_names(imp_job *job, sluice_error *err);
/* Loads job->tables, which are open. If no input needs the binder, a plain `load` stages them as they are. An import, or a load
 * with --evolve, then loads nothing and sets result->declined. */
sluice_status bind_load(imp_job *job, bind_need need, co_load_result *result, sluice_error *err);

#endif
