/*
 * What the files of an import's write share. import.c has the order of its steps.
 *
 *   import_new_graph.c  the load into a graph that does not exist yet
 *   import_existing.c   the checks and the load in one that does
 *   import_by_label.c   inputs whose names may be labels
 *   import_released.c   the special cases that stored receipts and the manual require
 */
#ifndef OPS_WRITE_IMPORT_STEPS_H
#define OPS_WRITE_IMPORT_STEPS_H

#include "ops/input/bind/bind.h"
#include "ops/input/import/import.h"

/* A way to load the job's inputs. */
typedef sluice_status imp_load_fn(imp_job *job, co_load_result *result, sluice_error *err);

/* ---- import.c ---- */

bool imp_blames_input(sluice_status status, const sluice_error *err); /* so another reading of it may succeed */
/* Does a load fail if its rows contradict the schema? With some options it would skip or round them. */
bool imp_detects_misfits(const imp_job *job);
/* In the single and queued modes a load that fails on a sample would lose its admission. */
bool imp_loads_once(const imp_job *job);
void imp_forget_failure(imp_job *job, co_load_result *result, sluice_error *err); /* before another load */
/* What the load's commit records of the import. A load with a plan is no import, and records nothing. */
void imp_choose_record(imp_job *job, co_load_annotate_fn *remember);

imp_load_fn op_load_linked; /* a load whose job->meets_links is set */

/* ---- import_new_graph.c ---- */

bool imp_can_draft(const char *path); /* can a new graph be built under another name, and renamed to it? */
imp_load_fn imp_load_new_graph;       /* ALREADY_EXISTS if another process has created it */

/* ---- import_existing.c ---- */

/* Opening a schema extends its constraints from types to labels, and a load does not check the stored rows for that. */
sluice_status imp_check_opening(const imp_job *job, sluice_error *err);
imp_load_fn imp_load_with_schema;    /* under job->schema, which may differ from the graph's */
imp_load_fn imp_load_existing_graph; /* the same, with warnings of the stored rows that it spares or may repeat */

/* ---- import_by_label.c ---- */

bool imp_names_label(const imp_job *job);
sluice_status imp_open_for_loader(imp_job *job, sluice_error *err); /* opens the tables, unless they are open */
/* A stream has been read, and a compressed file unpacked: the loader gets those copies. */
void imp_use_copies(imp_job *job);
/* Binds the inputs if their names or columns need that, and otherwise calls `by_type`. */
sluice_status imp_load_by_name(imp_job *job, imp_load_fn *by_type, co_load_result *result, sluice_error *err);

/* ---- import_released.c ---- */

/* Looks up the operation id, and sets job->options.request. Call it after each imp_read_base. */
sluice_status imp_identify(imp_job *job, sluice_error *err);
/* A retry of a load that may have been bound. `first` is the digest in its receipt. */
sluice_status imp_repeat_by_name(imp_job *job, const pf_sha256 *first, imp_load_fn *by_type, co_load_result *result,
                                 sluice_error *err);
/* The decision of `load --evolve` without a plan. *ret_is_done: it has loaded the inputs as they are. */
sluice_status imp_decide_growth(imp_job *job, bool samples, co_load_result *result, bool *ret_is_done,
                                sluice_error *err);

#endif
