/*
 * Formats that are not tables: the graph files that import converts (ops/input/formats/readers.h), and those that are refused
 * by name, so that their lines never load as rows.
 */
#ifndef WORKER_INGEST_FOREIGN_H
#define WORKER_INGEST_FOREIGN_H

#include "worker/ingest/dialect.h"

/* `syntax` is rdflib's name for it, which the file's name may not tell. */
#define WK_HINT_RDF(syntax)                                                                                            \
    "convert it to N-Triples with rdflib, and import that: python3 -Wignore -m rdflib.tools.rdfpipe -i " syntax        \
    " -o nt FILE >graph.nt"
#define WK_HINT_UNPACK "unpack it if it is compressed, " /* precedes that where the compression is not known */

/* By a file's name and its zero-terminated first bytes, unless the user has named its format or delimiter: refuses it,
 * or sets dialect->format to that of a graph file, or does nothing. */
sluice_status wk_detect_foreign(const char *name, const char *head, wk_dialect *dialect, sluice_error *err);
bool wk_is_graph_format(const char *format);
bool wk_is_rdf_format(const char *format); /* a graph format that ops/input/rdf reads */
/* USAGE if the dialect is that of a graph file and no schema is being inferred. */
sluice_status wk_require_table(const char *name, const wk_dialect *dialect, sluice_error *err);

#endif
