/*
 * Every warning of an import, a load, a merge, an undo or a change of schema (docs/reference/warnings.md).
 *
 * A code is stable: programs pass it to --allow, and find it in results. So it is never renamed, only retired. Its risk says
 * what may have happened to the data, and every risk but OP_ADVICE refuses the write. A meaning has no quotes or backslashes, since
 * it is also sent as JSON in place of a text.
 */
#ifndef OPS_WARNING_CODES_H
#define OPS_WARNING_CODES_H

typedef enum op_risk { OP_ADVICE, OP_MISREAD, OP_UNITED, OP_DROPPED } op_risk;

/* X(identifier, code, risk, meaning) */
/* clang-format off */
#define OP_WARNINGS(X) \
    /* Files */ \
    X(FILE_SKIPPED, "file-skipped", ADVICE, "A file was found but not read, since it is a copy, a backup or no data.") \
    X(FILES_OVERLAP, "files-overlap", MISREAD, "Two files that may hold the same rows were both read.") \
    X(FILE_EMPTY, "file-empty", DROPPED, "No row of a file was loaded.") \
    X(PART_SKIPPED, "part-skipped", DROPPED, "A part of a file that may hold data was not read.") \
    X(METADATA_SKIPPED, "metadata-skipped", ADVICE, "A part of a file that holds no nodes or edges was not read.") \
    X(COLUMN_IGNORED, "column-ignored", ADVICE, "--ignore-unknown has skipped a column.") \
    X(FILE_CONVERTED, "file-converted", ADVICE, "A feature of a graph file is stored in another form.") \
    X(EXPORT_MISMATCH, "export-mismatch", MISREAD, "The files of an export do not fit its schema, so types were inferred.") \
    /* The decisions of an import */ \
    X(HEADER_DOUBTFUL, "header-doubtful", MISREAD, "A row that may be a header row was taken for data.") \
    X(HEADER_BORROWED, "header-borrowed", ADVICE, "A file without a header row takes that of another.") \
    X(KIND_DOUBTFUL, "kind-doubtful", MISREAD, "A table became nodes or edges against contrary signs.") \
    X(ENDPOINTS_DOUBTFUL, "endpoints-doubtful", MISREAD, "Other columns or types may be the endpoints of some edges.") \
    X(LINK_DOUBTFUL, "link-doubtful", MISREAD, "The values of a link fit another column or type better.") \
    X(EDGES_SUGGESTED, "edges-suggested", ADVICE, "A column or a table of nodes could become edges.") \
    X(KEYS_PADDED, "keys-padded", MISREAD, "A new key differs from another only in the spaces around it.") \
    X(ONLY_LOOPS, "only-loops", MISREAD, "Every edge of a file leads from a node to itself.") \
    X(UNCOUNTED, "uncounted", ADVICE, "A count of the result is missing.") \
    /* The record of earlier imports */ \
    X(READING_CHANGED, "reading-changed", MISREAD, "A file is read otherwise than by an earlier import.") \
    X(READING_DOUBTFUL, "reading-doubtful", MISREAD, "A file has a total or a note, or no longer fits its record.") \
    X(FILE_UNKNOWN, "file-unknown", MISREAD, "A file has a new name, while a remembered type has no input.") \
    X(FILE_MISSING, "file-missing", ADVICE, "A directory lacks a file that an earlier import has read, so its rows stay.") \
    X(ENDPOINTS_UNRECORDED, "endpoints-unrecorded", MISREAD, "The graph does not record which member of JSON is which endpoint.") \
    X(LINK_UNRECORDED, "link-unrecorded", ADVICE, "Edges look like those of a link, but the graph remembers none.") \
    /* Values */ \
    X(KEPT_AS_TEXT, "kept-as-text", ADVICE, "Values that could have another type are stored as text.") \
    X(NUMBERS_AS_TEXT, "numbers-as-text", ADVICE, "A placeholder word makes text of numbers or times.") \
    X(SPELLING_LOST, "spelling-lost", UNITED, "Different texts, such as 1.1 and 1.10, may become one number.") \
    X(VALUE_CONVERTED, "value-converted", ADVICE, "A value is stored exactly, but not in the spelling of its file.") \
    X(VALUE_ROUNDED, "value-rounded", MISREAD, "A value is rounded, or looks as if another program has rounded it.") \
    X(WORD_AS_NULL, "word-as-null", MISREAD, "A word such as NA or unknown would be stored as text, but may mean null.") \
    X(POINT_AS_MAP, "point-as-map", MISREAD, "A point is stored as a map.") \
    X(VALUE_UNFIT, "value-unfit", MISREAD, "A value does not fit its declared type.") \
    /* Names and identities */ \
    X(NAME_SIMILAR, "name-similar", MISREAD, "A new name differs from one that the graph has only in its case, punctuation or number.") \
    X(NAME_NEW, "name-new", ADVICE, "A new label is a few letters away from one that the graph has.") \
    X(PROPERTY_NEW, "property-new", ADVICE, "A column becomes a new property.") \
    X(KEYS_RESPELLED, "keys-respelled", MISREAD, "Most new keys are stored keys in another spelling, or two keys differ only in their Unicode normalization.") \
    X(ROWS_MAY_REPEAT, "rows-may-repeat", MISREAD, "An import without --mode adds rows without a key, of which most are stored already.") \
    X(BLANK_NODES_SPLIT, "blank-nodes-split", MISREAD, "The triples of one blank node seem to lie in several numbered files.") \
    X(NODES_UNITED, "nodes-united", UNITED, "An upsert makes one node of different rows, by a key that this import has chosen.") \
    X(EDGES_UNITED, "edges-united", UNITED, "An upsert makes one edge of different rows, because only their endpoints identify them.") \
    /* Stored rows */ \
    X(VALUES_REMOVED, "values-removed", DROPPED, "Stored values or labels are removed because the input lacks them.") \
    /* Merges, undos, reverts and changes of schema */ \
    X(ROWS_SIMILAR, "rows-similar", MISREAD, "Both sides added equal rows, or rows that could not be searched for twins.") \
    X(LINK_MIXED, "link-mixed", MISREAD, "Merged rows have references that neither side had, so their edges may be wrong.") \
    X(SUM_DOUBTFUL, "sum-doubtful", MISREAD, "The rule sum would add changes that may not be increments. That is a conflict unless this code is allowed.") \
    X(REPLACEMENT_DOUBTFUL, "replacement-doubtful", MISREAD, "New rows may be versions of rows that the other side has changed. That is a conflict unless this code is allowed.") \
    X(TERMS_UNITED, "terms-united", UNITED, "Different terms of RDF are merged under one name.") \
    X(MAP_AS_POINT, "map-as-point", MISREAD, "Restored maps become points.") \
    X(RULES_CHANGED, "rules-changed", ADVICE, "A merge changes the merge rules of its target.") \
    X(RULE_DROPPED, "rule-dropped", DROPPED, "A schema file drops a key, a unique constraint or a merge rule, or drops or loosens a check or a cardinality.") \
    X(RULE_UNUSED, "rule-unused", ADVICE, "A merge rule names a property that the schema does not list.") \
    X(ALREADY_UNDONE, "already-undone", ADVICE, "The commit was undone before, so nothing changes.") \
    X(NOTHING_UNDONE, "nothing-undone", ADVICE, "The commit changed no rows, so nothing changes.") \
    X(ROWS_KEPT, "rows-kept", ADVICE, "An undo keeps rows that a later commit also brought.") \
    X(SCHEMA_KEPT, "schema-kept", ADVICE, "An undo keeps a change of the schema.") \
    /* The graph */ \
    X(STORAGE_DOUBTFUL, "storage-doubtful", ADVICE, "The directory of a new graph may not last as long as you expect.") \
    X(TYPES_MULTIPLY, "types-multiply", ADVICE, "Sets of labels have made many types.") \
    X(INDEX_MISSING, "index-missing", ADVICE, "Index files were not built, so reads are slower.") \
    X(VECTORS_UNINDEXED, "vectors-unindexed", ADVICE, "Some vectors lie outside the column of their index.") \
    X(REPEATED, "repeated", ADVICE, "The write was committed before, and its warnings are not repeated.")

/* No write raises these any more, but programs still pass them to --allow. */
#define OP_RETIRED_WARNINGS \
    "filter-mixed", "identity-doubtful", "link-stale", "name-ambiguous", "name-resolved", "patterns-united", \
    "rows-spared", "values-follow", "values-remain"
/* clang-format on */

#define OP_WARNING_ENUM(identifier, ...) OP_WARN_##identifier,
typedef enum op_warning { OP_WARNINGS(OP_WARNING_ENUM) OP_WARNING_COUNT } op_warning;

#endif
