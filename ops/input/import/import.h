/*
 * From users' files to the inputs of a load (docs/guides/importing.md).
 *
 *   ops/input/formats any input as rows of named cells
 *   ops/input/infer   tables -> a plan, as JSON text
 *   plan.c            that text, inferred or given -> a schema and mappings
 *   split.c           mappings -> inputs of the loader
 *
 * Inference reaches the loader only through the plan's text, so a saved plan repeats it exactly. Workers run
 * the passes over the rows (ops/input/passes), and what grows with the number of rows is kept in temporary files.
 */
#ifndef OPS_INPUT_IMPORT_IMPORT_H
#define OPS_INPUT_IMPORT_IMPORT_H

#include "ops/input/formats/job.h"

/* ---- open.c, inputs.c ---- */

/* Opens the inputs of job->call, or of its plan. imp_close follows, also on failure. */
sluice_status imp_open(imp_job *job, bool expand, sluice_error *err);
/* Its last step, for inputs that are listed. job->spec may be open. */
sluice_status imp_open_tables(imp_job *job, sluice_error *err);
/* Only sets job->options.inputs. `expand`: directories and globs; `untyped`: as for op_read_inputs. */
sluice_status imp_list_inputs(imp_job *job, bool expand, bool untyped, sluice_error *err);
/* Gives the listed inputs the encodings that are stated for them by name. With `has_all_inputs`, a name that fits none is
 * USAGE; one part of a load has only some of them. */
sluice_status imp_assign_encodings(imp_job *job, bool has_all_inputs, sluice_error *err);
void imp_note_retry(imp_job *job); /* sets wk_dialect.is_retry, once the graph is open */
wk_dialect imp_stated_dialect(const imp_job *job, const co_load_input *input); /* the request's flags for this input */
const char *imp_without_type_prefix(const char *name); /* NAME of type:NAME; any other name itself */
bool imp_is_label_name(const char *name);              /* :A or [:R], which no type can be called */

/* ---- directories.c ---- */

/* May rows with this name go to a type with a column for the property? If so, the binder warns of those that do not. */
bool imp_may_fill(const imp_job *job, const st_schema *schema, const char *name, const char *property);
/* Settles the directories that imp_check_partitions has left to a load by label. With `is_bound`, the tables are open. */
sluice_status imp_adopt_partitions(imp_job *job, bool is_bound, sluice_error *err);
/* Leaves job->inputs with the directories that their rows take, and warns of those that are skipped. */
sluice_status imp_check_partitions(imp_job *job, sluice_error *err);
void imp_judge_partitions(imp_job *job); /* those that it has left until the tables are open */

/* ---- neo4j.c ---- */

void imp_warn_of_script(imp_job *job);                                  /* before the tables are opened */
sluice_status imp_warn_of_apoc_export(imp_job *job, sluice_error *err); /* after it */

/* ---- exported.c ---- */

/* Adds the schema file of an export to job->inputs, which holds the files of `given`, the request's first input. */
sluice_status imp_list_export(imp_job *job, const co_load_input *given, sluice_error *err);
bool imp_has_inference_flag(const imp_job *job);
/* Sets --tables in the call, and so also for a host, if each input is a file of an export under its own type's name. */
sluice_status imp_detect_exported_tables(imp_job *job, sluice_error *err);
/* Takes that file out again. If the other inputs are the export's, gives them their types and sets job->exported. */
sluice_status imp_open_export(imp_job *job, sluice_error *err);
/* Sets `exported` of an export's CSV and JSON Lines files. For CSV it also sets is_exported, and has_text_marks if the export declares
 * marks. Its schema file lies beside them, or has reached a host as one more input with a type, which this takes out again. */
sluice_status imp_find_text_marks(imp_job *job, sluice_error *err);
st_type imp_find_exported_type(const imp_table *table, uint32_t column);  /* WK_UNTYPED if no export declares one */
sluice_status imp_add_mark_declarations(imp_job *job, sluice_error *err); /* those inputs, for a host */
sluice_status imp_export_plan(imp_job *job, bool *ret_planned, sluice_error *err); /* job->plan, if it is an export */

/* ---- evolve.c ---- */

bool imp_evolves(const imp_job *job);   /* --evolve is given, and the graph exists */
bool imp_may_round(const imp_job *job); /* and a load could succeed although a type is too narrow */
/* Sets job->retypes. */
sluice_status imp_find_provisional(imp_job *job, sluice_error *err);
sluice_status imp_take_growth(imp_job *job, const st_node *planned, sluice_error *err); /* sets job->grown */
/* Has the loader refuse values that the types of `schema` were not chosen for. It follows imp_split. */
sluice_status imp_guard_values(imp_job *job, const st_schema *schema, sluice_error *err);
/* Makes the steps from job->base to job->schema part of the load that job->options describe. */
sluice_status imp_find_steps(imp_job *job, sluice_error *err);

/* ---- retry.c ---- */

sluice_status imp_digest_request(imp_job *job, sluice_error *err); /* sets job->options.request */
/* The same, unless the caller has set it. A generated operation id can be retried too. */
sluice_status imp_digest_inputs(imp_job *job, sluice_error *err);
/* The first receipt of an import that has no plan. */
sluice_status imp_repeat(imp_job *job, co_load_result *result, sluice_error *err);

/* ---- the steps ---- */

/* Sets job->summary from a finished load. With the `path` of its graph, also counts unconnected nodes. */
void imp_summarize(imp_job *job, const char *path, const char *branch, const co_load_result *result);
void imp_put_summary(const imp_job *job, st_json *json);        /* its counts, as members */
sluice_status imp_plan_inputs(imp_job *job, sluice_error *err); /* of --plan: sets job->inputs and entries */
void imp_plan_begin(imp_job *job, st_json *json);               /* starts job->plan, up to its open list of inputs */
/* Among the properties of a type in a plan's schema, these declare the column for a row's own labels, or for its spilled
 * values. They return its name. */
const char *imp_plan_allow_labels(st_json *json);
const char *imp_plan_allow_spill(st_json *json);
void imp_plan_put_options(st_json *json, const imp_table *table);
/* The "options" of a plan's input, which the record of an import also has. Reading copies texts into the arena. */
void imp_dialect_put(st_json *json, const wk_dialect *dialect);
sluice_status imp_dialect_read(const st_node *object, pf_arena *arena, wk_dialect *dialect, sluice_error *err);
bool imp_dialects_are_equal(const wk_dialect *a, const wk_dialect *b); /* one is a copy of the other, perhaps changed */
void imp_dialect_overlay(wk_dialect *dialect, const wk_dialect *stated); /* copies those that are set */
sluice_status imp_plan_bind(imp_job *job, sluice_error *err);
sluice_status imp_plan_indent(const imp_job *job, pf_buffer *text, sluice_error *err);
sluice_status imp_split(imp_job *job, sluice_error *err);
bool imp_selects(const imp_job *job, const imp_table *table, const imp_mapping *mapping); /* the current row */
/* Loads its result. A sync or overwrite spares the other labels of shared types. */
sluice_status imp_load_split(imp_job *job, co_load_result *result, sluice_error *err);
/* Appends a CSV field and a comma. */
sluice_status imp_put_field(pf_buffer *out, const char *text, size_t length, bool quoted, sluice_error *err);
/* Runs the loader's row checks over the result of imp_split, without a graph. */
sluice_status imp_check_rows(imp_job *job, sluice_error *err);

#endif
