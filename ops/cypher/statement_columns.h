/*
 * Rows of a statement as an Arrow stream of one batch, from which each value can be restored (sluice/query.h).
 * Lists of floats become Arrow lists if `float_lists`, and otherwise tagged JSON.
 */
#ifndef OPS_CYPHER_STATEMENT_COLUMNS_H
#define OPS_CYPHER_STATEMENT_COLUMNS_H

#include "ops/cypher/statement.h"
#include "store/arrow/c_data.h"

/* The next rows; none at the end. Calls may alternate with op_statement_read, which returns the summary. */
sluice_status op_statement_read_columns(op_statement *statement, bool float_lists, struct ArrowArrayStream *ret_stream,
                                        sluice_error *err);
/* Of complete lines in the format "typed", each with `count` values. */
sluice_status op_lines_to_columns(const char *lines, size_t length, uint32_t count, bool float_lists,
                                  struct ArrowArrayStream *ret_stream, sluice_error *err);

#endif
