/*
 * The inputs of load, infer and init, and the fields that say how to read them.
 */
#ifndef OPS_WRITE_INPUTS_H
#define OPS_WRITE_INPUTS_H

#include "adapters/load/load.h"
#include "ops/operation.h"

/* clang-format off */
#define OP_INPUT_FIELDS \
    {"inputs", 0, OP_LIST, "TYPE=FILE", "the files, each as TYPE=FILE", OP_OPERAND | OP_INPUT}, \
    {"ignore-unknown", 0, OP_FLAG, NULL, "skip columns that are not in the schema", 0}, \
    {"format", 0, OP_TEXT, "F", \
     "csv, tsv, jsonl, arrow or arrows, with .gz or .zst if compressed (default: by name; csv for -)", 0}, \
    {"delimiter", 0, OP_BYTE, "C", "field separator (default: comma; tab for .tsv)", 0}, \
    {"quote", 0, OP_BYTE, "C", "quote character (default: \")", 0}, \
    {"escape", 0, OP_BYTE, "C", "escape character for quotes inside quotes (default: none, a quote is doubled)", 0}, \
    {"null", 0, OP_TEXT, "TOKEN", "also treat an unquoted field with this text as null", 0}, \
    {"no-header", 0, OP_FLAG, NULL, "files have no header row: the names come from --columns", 0}, \
    {"columns", 0, OP_TEXT, "A,B", "names of the columns for --no-header", 0}, \
    {"header", 0, OP_CHOICE, "each|first", "every file has a header row (default), or only a type's first file", 0}
/* clang-format on */

/* Sets the inputs, the dialect and the callbacks of `options`. They point into `storage`, an empty buffer that the
 * caller frees, also on failure. */
sluice_status op_read_inputs(op_call *call, co_load_options *options, pf_buffer *storage, sluice_error *err);

#endif
