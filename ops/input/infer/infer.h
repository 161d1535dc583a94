/*
 * Inference: from tables to a plan. The rules are listed in docs/reference/import-rules.md and table-shapes.md.
 *
 *   import/choices.c  what is stated or remembered, and so not guessed
 *   import/names.c    conventions: what the names of files and columns mean
 *   import/headers.c  which files have a header row or an envelope
 *   import/groups.c   rows -> groups
 *   import/survey.c   groups -> types with properties (values.c)
 *   nodes.c           keys (node_keys.c); tables that turn out to be edges
 *   import/labels.c   the labels of node types and of their rows
 *   endpoints.c       the node types that edges join
 *   link_search.h     edges that properties imply
 *   import/sharing.c  shared types, for too many labels
 *   edge_keys.c       the keys of edges
 *   import/evolve.c   what the types of the graph must allow
 *   checks.c          signs that the result is not what the user meant
 *   infer.c           the plan's text, and the report
 */
#ifndef OPS_INPUT_INFER_INFER_H
#define OPS_INPUT_INFER_INFER_H

#include "ops/input/import/survey.h"

/* Writes job->plan. With `sample`, it may read only the first rows and set job->sampled;
 * any failure from then on, of the load too, calls for another attempt without `sample`. */
sluice_status imp_infer(imp_job *job, bool sample, sluice_error *err);
/* imp_infer, which also chooses keys by what the edges use, and fails with all its questions at once. */
sluice_status imp_decide(imp_job *job, bool sample, sluice_error *err);
void imp_report(imp_job *job); /* the decisions of imp_infer, as events */
/* The part of that report which also concerns existing types. */
void imp_report_point_maps(imp_job *job);
/* All steps of --infer; the result is job->schema. */
sluice_status imp_infer_schema(imp_job *job, sluice_error *err);

/* nodes.c */
sluice_status imp_find_nodes(imp_inference *in, sluice_error *err);
sluice_status imp_take_next_key(imp_inference *in, imp_type *type, sluice_error *err); /* that is named like one */
typedef struct imp_repeats {    /* of a type's keys; each example is a message */
    imp_example any, other_row; /* the first ones; the latter has other values than the key's first row */
    uint64_t conflicts;         /* rows that repeat a key of their own file, with other values */
} imp_repeats;
sluice_status imp_ask_about_repeats(imp_job *job, const imp_type *type, const imp_repeats *repeats, sluice_error *err);
/* The flags that make edges of a type's triples, quoted for a shell. */
const char *imp_triple_flags(imp_inference *in, const imp_type *type);
bool imp_names_type(const imp_property *property, const imp_type *node);

/* node_keys.c */
sluice_status imp_read_keys(imp_inference *in, sluice_error *err); /* of every node type that has no set yet */
/* Includes the stored ones in its set (imp_key_seek). */
sluice_status imp_read_graph_keys(imp_inference *in, imp_type *type, imp_reliance reliance, sluice_error *err);
/* Counts, for each of these columns, the rows of the group in which it holds the key of some node. */
sluice_status imp_count_keys(imp_inference *in, const imp_group *group, const uint32_t *columns, uint32_t count,
                             uint64_t *ret_keys, sluice_error *err);

/* checks.c */
sluice_status imp_check_decisions(imp_inference *in, sluice_error *err); /* calls imp_add_finding */

/* false_edges.c */
sluice_status imp_find_false_edges(imp_inference *in, sluice_error *err); /* may set in->again */

/* links.c */
sluice_status imp_find_links(imp_inference *in, sluice_error *err); /* sets imp_property.suggested */
void imp_suggest_link(imp_job *job, const imp_link *link);
void imp_suggest_edges(imp_inference *in, const imp_type *type); /* if these nodes may be edges */

/* link_options.c */
sluice_status imp_list_links(imp_inference *in, sluice_error *err);   /* sets in->links, without their targets */
sluice_status imp_settle_links(imp_inference *in, sluice_error *err); /* once the node types are final */
sluice_status imp_name_links(imp_inference *in, sluice_error *err);
void imp_report_link(imp_job *job, const imp_link *link);

/* questions.c */
void imp_report_decisions(imp_job *job);

/* edge_keys.c */
bool imp_mode_needs_key(const imp_job *job);
sluice_status imp_find_edge_keys(imp_inference *in, sluice_error *err);
void imp_report_edge_keys(imp_inference *in);

/* endpoint_columns.c, endpoints.c */
sluice_status imp_choose_endpoint_columns(imp_inference *in, sluice_error *err); /* may set in->again */
sluice_status imp_find_endpoints(imp_inference *in, sluice_error *err);

#endif
