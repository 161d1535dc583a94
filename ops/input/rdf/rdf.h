/*
 * Imports of N-Triples and N-Quads (docs/reference/file-formats.md). A resource becomes a node, a literal a property, rdf:type a label,
 * and any other triple an edge.
 *
 * The triples of a subject may lie anywhere in the inputs, and the schema depends on all of them. So they are grouped before the
 * load begins, by workers that need no graph:
 *
 *   | step  | runs in        | result                                                                  | file     |
 *   | parse | each range     | a run: its triples, partitioned by the hash of the subject; its terms   | parse.c  |
 *   | name  | the caller     | a name for each term, and a type for each kind of edge                  | names.c  |
 *   | group | each partition | blocks of nodes and of edges without duplicates; the shapes of values   | group.c  |
 *   | unite | the caller     | for an upsert, rows that also have the stored labels and values         | stored_facts.c |
 *   | plan  | the caller     | the schema, and an input of the loader for each type                    | plan.c   |
 *
 * The loader reads the blocks as a format (rows.c), so modes, checks and rejects are those of any load.
 *
 * Invariants:
 *   1. Nodes, edges and names depend only on the sets of triples and on the graph, and the keys of blank nodes also on the names
 *      of the files (scopes.c). The order of the rows depends on the bytes of the inputs, but not on the number of workers.
 *   2. A term keeps the name that an earlier import has given it in this graph (record.c).
 *   3. A process holds one range or one partition. A partition that is too large for the heap lies in a mapped file.
 *
 * Crash rule: runs and blocks are in unnamed temporary files. A task that runs again writes to new space there.
 */
#ifndef OPS_INPUT_RDF_RDF_H
#define OPS_INPUT_RDF_RDF_H

#include "ops/input/formats/job.h"

/* USAGE for options and inputs that do not go with RDF. rdf_plan checks that too. */
sluice_status rdf_check_request(const imp_job *job, sluice_error *err);
/* For a job with `has_triples`, whose tables are open: reads them, and sets job->schema and job->options.inputs. It may be called
 * again, after the graph has changed. */
sluice_status rdf_plan(imp_job *job, sluice_error *err);
void rdf_report(imp_job *job);                                 /* what it has decided, as notes */
void rdf_hint_at_blank_nodes(imp_job *job, sluice_error *err); /* after --max-deleted has refused the load */
void rdf_free(imp_job *job);                                   /* after the load, and before imp_close */

#endif
