/*
 * The inputs of load, import, infer and init, and the fields that say how to read them.
 */
#ifndef OPS_WRITE_INPUTS_H
#define OPS_WRITE_INPUTS_H

#include "adapters/load/load.h"
#include "ops/compression.h"
#include "ops/indexes.h"
#include "ops/warning.h"

/* clang-format off */
#define OP_INPUT_FIELDS \
    {"inputs", 0, OP_LIST, "TYPE=FILE", "the files or s3:// addresses, each as TYPE=FILE", OP_OPERAND | OP_INPUT}, \
    {"ignore-unknown", 0, OP_FLAG, NULL, "skip columns that are not in the schema", 0}, \
    {"format", 0, OP_TEXT, "F", \
     "csv, tsv, jsonl, arrow, arrows or parquet, with .gz or .zst if compressed (default: by name; csv for -)", 0}, \
    {"delimiter", 0, OP_BYTE, "C", "field separator (default: detected)", 0}, \
    {"quote", 0, OP_BYTE, "C", "quote character; empty for none (default: \")", 0}, \
    {"escape", 0, OP_BYTE, "C", "escape character for quotes inside quotes (default: none, a quote is doubled)", 0}, \
    {"type", 0, OP_LIST, "TYPE.COLUMN=KIND", \
     "the type of a column, such as Person.zip=string or Sale.day='date{format:%d/%m/%Y}' (repeatable)", OP_ONE_OR_MORE}, \
    {"null", 0, OP_LIST, "TOKEN", "also treat an unquoted field with this text as null (repeatable)", OP_ONE_OR_MORE}, \
    {"quoted-nulls", 0, OP_FLAG, NULL, "in CSV, \"\" and a quoted --null token are null too", 0}, \
    {"encoding", 0, OP_LIST, "[INPUT=]NAME", \
     "the encoding of all text files, or of one type or file, such as windows-1252 (repeatable; default: UTF-8)", \
     OP_ONE_OR_MORE}, \
    {"skip-lines", 0, OP_NUMBER, "N", "lines above the table (default: detected)", 0}, \
    {"comment", 0, OP_BYTE, "C", "skip lines that start with this character", 0}, \
    {"short-rows", 0, OP_FLAG, NULL, "missing fields at the end of a row are empty", 0}, \
    {"trim", 0, OP_FLAG, NULL, "remove the spaces around the fields of CSV", 0}, \
    {"date-format", 0, OP_TEXT, "F", "the format of dates and timestamps in CSV and JSON, such as %d/%m/%Y", 0}, \
    {"decimal-comma", 0, OP_FLAG, NULL, "numbers in CSV are written as 1,5", 0}, \
    {"no-header", 0, OP_FLAG, NULL, "files have no header row: the names come from --columns", 0}, \
    {"columns", 0, OP_TEXT, "A,B", "names of the columns for --no-header", 0}, \
    {"header", 0, OP_CHOICE, "each|first", \
     "every file has a header row, or only a type's first file (default: each for load; import and init detect it)", 0}
#define OP_POINTS_FIELD \
    {"points", 0, OP_FLAG, NULL, "read $point in a scan or an export as a point, even if the open graph has no points yet", 0}
#define OP_NAMING_FIELDS \
    {"identify-by", 0, OP_LIST, "PROPERTY", \
     "in a load by label: only these unique properties identify a row's element (repeatable)", OP_ONE_OR_MORE}, \
    {"tables", 0, OP_FLAG, NULL, "in an open graph: names mean tables, not labels, as those of an export's files do", 0}
#define OP_LOAD_FIELDS OP_LOAD_FIELDS_WITH("insert|upsert|overwrite|sync", \
    "insert (default) fails on existing keys, upsert updates them, overwrite replaces all rows, sync writes the differences")
#define OP_SYNC_FIELDS \
    {"where", 0, OP_TEXT, "EXPR", "with --mode sync: cover only the rows that match, such as day = 2026-03-01", 0}, \
    {"max-deleted", 0, OP_TEXT, "N", \
     "fail if a sync or overwrite would delete over N rows, or N% of a type (default for a sync: half)", 0}, \
    {"keep", 0, OP_LIST, "PROPERTY", \
     "with --mode sync: keep its values also if the input has lost it, or is JSON (repeatable)", \
     OP_ONE_OR_MORE}
#define OP_LOAD_FIELDS_WITH(modes, modes_help) \
    {"plan", 0, OP_TEXT, "FILE", "read the inputs as this plan says (see import --plan-out)", OP_INPUT}, \
    {"mode", 0, OP_CHOICE, modes, modes_help, 0}, \
    OP_SYNC_FIELDS, \
    OP_NAMING_FIELDS, \
    {"detach", 0, OP_FLAG, NULL, "also delete the edges of deleted nodes", 0}, \
    {"evolve", 0, OP_FLAG, NULL, "add types and columns, allow nulls and widen types as the inputs need", 0}, \
    OP_WRITE_BRANCH_FIELD, \
    OP_WORKERS_FIELD, \
    OP_MEMORY_FIELD, \
    {"on-error", 0, OP_CHOICE, "fail|skip", "a bad row fails the load (default), or is skipped and reported", 0}, \
    {"max-errors", 0, OP_NUMBER, "N", "fail the load if more than N rows are skipped", 0}, \
    {"rejects", 0, OP_TEXT, "FILE", "write skipped rows as JSON Lines (default: report each on standard error)", \
     OP_OUTPUT}, \
    OP_DRY_RUN_FIELD, \
    OP_STRICT_FIELDS, \
    {"as-before", 0, OP_FLAG, NULL, "read each file as the graph's earlier imports of its name did (the default)", 0}, \
    {"no-as-before", 0, OP_FLAG, NULL, "ignore how earlier imports read these files; links still apply", 0}, \
    {"compress", 0, OP_FLAG, NULL, "pack all fragments, and use zstd where that is smaller", 0}, \
    OP_NO_COMPRESS_FIELD, \
    {"index", 0, OP_FLAG, NULL, "build the adjacency of the edges in the same commit, for fast traversals", 0}, \
    OP_NO_INDEX_FIELD, \
    OP_POINTS_FIELD, \
    OP_INPUT_FIELDS, \
    OP_COMMIT_FIELDS, \
    {"create-branch", 0, OP_FLAG, NULL, "create the branch of --branch, with this load in it", 0}, \
    {"from", 0, OP_TEXT, "B", \
     "with --create-branch: the branch, or the commit of any branch, to start at (default: main)", OP_BRANCH}
#define OP_INFER_FIELDS \
    {"key", 0, OP_LIST, "TYPE=COLUMN", "the key of an inferred node type; TYPE= for none (repeatable)", 0}, \
    {"endpoints", 0, OP_LIST, "TYPE=FROM,TO", "the node types that an inferred edge type joins (repeatable)", 0}
/* clang-format on */

/* Sets the inputs, the dialect and the callbacks of `options`. They point into `storage`, an empty buffer that the
 * caller frees, also on failure. With `untyped`, an input may be a path alone, whose type is "". */
sluice_status op_read_inputs(op_call *call, bool untyped, co_load_options *options, pf_buffer *storage,
                             sluice_error *err);

co_load_mode op_load_mode(const op_call *call); /* of an operation with the field "mode" */
/* Reads OP_SYNC_FIELDS into options that have their mode. */
sluice_status op_load_sync_options(const op_call *call, co_load_options *options, sluice_error *err);

/* The parts of load and init that import shares. */
sluice_status op_load_options(op_call *call, co_load_options *ret_options, sluice_error *err); /* without inputs */
sluice_status op_load_run(op_call *call, const co_load_options *options, co_load_result *ret_result, sluice_error *err);
st_json *op_load_begin_report(op_call *call, const co_load_result *result); /* op_end follows */
struct imp_job;
/* Runs a load without a plan, whose inputs may name labels. */
sluice_status op_load_listed(struct imp_job *job, co_load_result *result, sluice_error *err);
sluice_status op_load_planned(struct imp_job *job, co_load_result *result, sluice_error *err); /* after imp_open */
sluice_status op_load_report(op_call *call, const co_load_result *result, sluice_error *err);
sluice_status op_load_evolving(op_call *call, const co_load_options *options, sluice_error *err); /* with its report */
sluice_status op_note_filesystem(op_call *call, sluice_error *err); /* opens a new graph, and warns of its risks */

#endif
