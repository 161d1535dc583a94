/*
 * What a declared table tells a writer that names its label.
 *
 * In an open graph, a name means a label (st_resolve_name), whose elements may lie in any number of tables. A *declared* table is
 * one that a schema file or an import has made, and so has no generated key. These functions read only the schema.
 */
#ifndef STORE_LABELS_DECLARED_H
#define STORE_LABELS_DECLARED_H

#include "store/labels/source.h"

bool st_type_is_declared(const st_type_def *type);

/* st_resolve_name for a writer. A declared type with several labels keeps its name, even if that is one of them, since the label
 * alone would create nodes that lack the others. */
const char *st_resolve_written_name(const st_schema *schema, const char *name, st_wanted wanted,
                                    char label[ST_LABEL_NAME_BYTES]);

/* The declared table that has the source's only label, as its name and as its own only label. NULL if there is none, or if the
 * schema is closed. */
const st_type_def *st_declared_table(const st_source *label);

/* The node type that all tables of a source have at one end, or NULL. */
const st_type_def *st_common_end(const st_source *edges, bool is_target);
/* The same, but only if that type and one of those tables are declared.
 * An endpoint that states no label is a node of that type, or of its label if that has other tables too. Keys are unique only within a label, so a search of all nodes
 * would be ambiguous, and would connect a node of another label where the intended one is missing. */
const st_type_def *st_declared_end(const st_source *label, bool is_target);

/* Is this a declared node type with one label, which no other table can have? */
bool st_type_holds_label(const st_schema *schema, const st_type_def *node);

/* The declared table, if the label and those of its endpoints have no others. Otherwise NULL, and always with
 * SLUICE_TEST_BY_LABEL=1. While all its rows have the label, a writer may take the faster route by type, which gives the same rows. */
const st_type_def *st_sole_table(const st_source *label);

#endif
