/*
 * Aligned text tables: the row format "table", and the lists that the command prints.
 */
#ifndef OPS_OUTPUT_TABLE_H
#define OPS_OUTPUT_TABLE_H

#include "platform/files/user_file.h"

/*
 * A table for people. Cells are added left to right, row by row; the first row is the heading. Widths come from the
 * first OP_TABLE_WINDOW rows, which are kept until then; later rows are printed as they come.
 *
 * On a terminal the heading is bold, and columns that may be cut (texts; no numbers and ids) are narrowed until a row
 * fits a line; where that is not enough, those that may be dropped are left out. Nothing is cut anywhere else.
 */
#define OP_TABLE_WINDOW 256u
typedef struct op_table {
    pf_output *out;
    uint32_t columns;
    uint32_t column; /* of the next cell */
    uint32_t rows;   /* kept */
    bool settled;    /* widths are fixed */
    bool fitted;     /* and narrowed to the terminal */
    pf_buffer text;  /* of the kept cells */
    pf_buffer cells; /* table_cell, see table.c */
    uint32_t *widths;
    bool *right;    /* columns that stand at the right: numbers */
    bool *cut;      /* columns that a narrow terminal may cut */
    uint8_t *turns; /* in which a column is dropped; 0: never */
    uint8_t turn;   /* the last one that was needed */
    uint32_t room;  /* columns of the terminal; 0: no bound */
    bool bold;      /* the next row is the heading, on a terminal with styles */
} op_table;
sluice_status op_table_begin(pf_output *out, uint32_t columns, op_table *ret_table, sluice_error *err);
void op_table_right(op_table *table, uint32_t column);
void op_table_may_cut(op_table *table, uint32_t column);
/* Columns of turn 1 go first, all together. Not the first column. */
void op_table_may_drop(op_table *table, uint32_t column, uint8_t turn);
sluice_status op_table_cell(op_table *table, const void *text, size_t length, sluice_error *err);
sluice_status op_table_text(op_table *table, const char *text, sluice_error *err);
sluice_status op_table_number(op_table *table, uint64_t number, sluice_error *err);
sluice_status op_table_end(op_table *table, sluice_error *err); /* prints the rest; does not free */
void op_table_free(op_table *table);                            /* safe on a zeroed one */

#endif
