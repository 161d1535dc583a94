#include "ops/output/table.h"
#include "ops/output/text.h"
#include "platform/check.h"
#include "platform/files/terminal_text.h"
#include "platform/process/terminal.h"
#include "store/format/utf8.h"
#include "store/index/unicode.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPACES_BETWEEN 2u
#define CUT_LEAST      12u    /* characters that a narrow terminal leaves of a column */
#define FIRST_MARK     0x300u /* earlier code points take one column */
#define ELLIPSIS       "\xE2\x80\xA6"
#define BOLD           "\x1b[1m"
#define PLAIN          "\x1b[0m"

typedef struct table_cell {
    size_t start, length;
    uint32_t width; /* terminal columns */
} table_cell;

sluice_status op_table_begin(pf_output *out, uint32_t columns, op_table *ret_table, sluice_error *err)
{
    PF_ASSERT(columns > 0);
    *ret_table = (op_table){.out = out, .columns = columns};
    ret_table->widths = calloc(columns, sizeof *ret_table->widths);
    ret_table->right = calloc(columns, sizeof *ret_table->right);
    ret_table->cut = calloc(columns, sizeof *ret_table->cut);
    ret_table->turns = calloc(columns, sizeof *ret_table->turns);
    int fd = pf_output_descriptor(out);
    ret_table->room = pf_is_terminal(fd) ? pf_terminal_columns(fd) : 0;
    ret_table->bold = pf_terminal_has_colours(fd);
    return ret_table->widths && ret_table->right && ret_table->cut && ret_table->turns ? SLUICE_OK
                                                                                       : pf_fail_memory(err);
}

void op_table_right(op_table *table, uint32_t column)
{
    table->right[column] = true;
}

void op_table_may_cut(op_table *table, uint32_t column)
{
    table->cut[column] = true;
}

void op_table_may_drop(op_table *table, uint32_t column, uint8_t turn)
{
    table->turns[column] = turn;
}

static bool is_dropped(const op_table *table, uint32_t column)
{
    return table->turns[column] > 0 && table->turns[column] <= table->turn;
}

/* Of a line, if what may be cut is cut to `most`. */
static uint64_t line_width(const op_table *table, uint32_t most)
{
    uint64_t total = 0;
    for (uint32_t i = 0; i < table->columns; i++)
        if (!is_dropped(table, i))
            total += SPACES_BETWEEN + (table->cut[i] && table->widths[i] > most ? most : table->widths[i]);
    return total - SPACES_BETWEEN;
}

/* Takes from the widest columns that may be cut what a line of the terminal has no room for. */
static void fit(op_table *table)
{
    while (table->room > 0 && table->turn < UINT8_MAX && line_width(table, CUT_LEAST) > table->room)
        table->turn++;
    uint64_t total = line_width(table, UINT32_MAX);
    while (table->room > 0 && total > table->room) {
        uint32_t widest = table->columns, next = CUT_LEAST;
        for (uint32_t i = 0; i < table->columns; i++) {
            if (!table->cut[i] || is_dropped(table, i) || table->widths[i] <= CUT_LEAST)
                continue;
            if (widest == table->columns || table->widths[i] > table->widths[widest]) {
                next = widest == table->columns ? next : table->widths[widest];
                widest = i;
            } else if (table->widths[i] > next) {
                next = table->widths[i];
            }
        }
        if (widest == table->columns)
            return;
        uint64_t over = total - table->room, most = table->widths[widest] - next;
        uint32_t less = (uint32_t)(over < most ? over : most);
        less = less > 0 ? less : 1; /* several are as wide */
        table->widths[widest] -= less;
        total -= less;
    }
}

static uint32_t width_of(uint32_t point)
{
    return point < FIRST_MARK ? 1u : utf8proc_get_property((int32_t)point)->charwidth;
}

/* The longest beginning of a cell that is at most `room` wide. */
static table_cell measure(const op_table *table, table_cell cell, uint32_t room)
{
    table_cell part = {.start = cell.start};
    while (part.length < cell.length) {
        const uint8_t *at = table->text.data + cell.start + part.length;
        uint32_t point = *at;
        const size_t bytes = point < 0x80 ? 1 : st_utf8_get(at, cell.length - part.length, &point);
        const uint32_t width = width_of(point);
        if (width > room - part.width)
            break;
        part.length += bytes;
        part.width += width;
    }
    return part;
}

static sluice_status print_padding(op_table *table, uint32_t count, sluice_error *err)
{
    static const char spaces[] = "                                                                ";
    while (count > 0) {
        uint32_t step = count < sizeof spaces - 1 ? count : (uint32_t)sizeof spaces - 1;
        PF_TRY(pf_output_write(table->out, spaces, step, err));
        count -= step;
    }
    return SLUICE_OK;
}

static sluice_status print_kept(op_table *table, sluice_error *err)
{
    const table_cell *cells = (const table_cell *)(const void *)table->cells.data;
    if (!table->fitted)
        fit(table);
    table->fitted = true;
    uint32_t end = table->columns;
    while (is_dropped(table, end - 1))
        end--;
    for (size_t i = 0; i < (size_t)table->rows * table->columns; i++) {
        uint32_t column = (uint32_t)(i % table->columns);
        uint32_t width = table->widths[column];
        const bool cut = table->room > 0 && table->cut[column] && cells[i].width > width;
        const table_cell shown = cut ? measure(table, cells[i], width - 1) : cells[i];
        uint32_t padding = width > shown.width + cut ? width - shown.width - cut : 0;
        bool last = column + 1 == end;
        if (is_dropped(table, column))
            continue;
        if (column == 0 && table->bold)
            PF_TRY(pf_output_control(table->out, BOLD, err));
        if (table->right[column])
            PF_TRY(print_padding(table, padding, err));
        PF_TRY(pf_output_write(table->out, (const char *)table->text.data + shown.start, shown.length, err));
        if (cut)
            PF_TRY(pf_output_write(table->out, ELLIPSIS, strlen(ELLIPSIS), err));
        if (last && table->bold) {
            PF_TRY(pf_output_control(table->out, PLAIN, err));
            table->bold = false;
        }
        if (!last)
            PF_TRY(print_padding(table, (table->right[column] ? 0 : padding) + SPACES_BETWEEN, err));
        else
            PF_TRY(pf_output_write(table->out, "\n", 1, err));
    }
    table->rows = 0;
    table->text.length = 0;
    table->cells.length = 0;
    return SLUICE_OK;
}

sluice_status op_table_cell(op_table *table, const void *text, size_t length, sluice_error *err)
{
    table_cell cell = {.start = table->text.length};
    PF_TRY(op_append_visible(&table->text, text, length, err));
    cell.length = table->text.length - cell.start;
    cell.width = measure(table, cell, UINT32_MAX).width;
    PF_TRY(pf_buffer_append(&table->cells, &cell, sizeof cell, err));
    if (!table->settled && cell.width > table->widths[table->column])
        table->widths[table->column] = cell.width;
    if (++table->column < table->columns)
        return SLUICE_OK;
    table->column = 0;
    table->rows++;
    if (!table->settled && table->rows < OP_TABLE_WINDOW)
        return SLUICE_OK;
    table->settled = true;
    return print_kept(table, err);
}

sluice_status op_table_text(op_table *table, const char *text, sluice_error *err)
{
    return op_table_cell(table, text, strlen(text), err);
}

sluice_status op_table_number(op_table *table, uint64_t number, sluice_error *err)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    return op_table_text(table, text, err);
}

sluice_status op_table_end(op_table *table, sluice_error *err)
{
    PF_ASSERT(table->column == 0);
    return print_kept(table, err);
}

void op_table_free(op_table *table)
{
    pf_buffer_free(&table->text);
    pf_buffer_free(&table->cells);
    free(table->widths);
    free(table->right);
    free(table->cut);
    free(table->turns);
    *table = (op_table){0};
}
