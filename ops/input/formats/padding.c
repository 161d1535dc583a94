/*
 * Finds the columns of CSV whose names or values have spaces around them, as where a space follows each delimiter.
 */
#include "ops/input/formats/job.h"

#define EXAMINED_ROWS 32u

bool imp_is_padded(const char *text, size_t length)
{
    return length > 0 && (text[0] == ' ' || text[0] == '\t' || text[length - 1] == ' ' || text[length - 1] == '\t');
}

bool imp_has_padded_heading(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (imp_is_padded(table->columns[i].heading, strlen(table->columns[i].heading)))
            return true;
    return false;
}

typedef struct padding_tally {
    uint32_t padded, plain; /* the values, and the heading if it is padded */
    bool has_empty;
} padding_tally;

typedef struct padding_scan {
    imp_job *job;
    padding_tally *tallies; /* per column */
} padding_scan;

/* The spaces around a number or a date do not change it. */
static sluice_status count_padding(void *context, imp_table *table, sluice_error *err)
{
    const padding_scan *scan = context;
    char shown[WK_SHOWN_ROOM];

    (void)err;
    for (uint32_t i = 0; i < table->count && !table->fault; i++) {
        const wk_cell *cell = &table->cells[i];
        padding_tally *tally = &scan->tallies[i];
        if (cell->kind <= WK_CELL_NULL || cell->length == 0) {
            tally->has_empty = true;
            continue;
        }
        if (cell->kind != WK_CELL_BARE || !imp_is_padded(cell->text, cell->length) ||
            wk_nature_of(&table->dialect.spelling, cell).typed) {
            tally->plain++;
            continue;
        }
        tally->padded++;
        if (!table->columns[i].padded)
            table->columns[i].padded = imp_format(scan->job, "%s", wk_shown(cell->text, cell->length, shown));
    }
    return SLUICE_OK;
}

/* All empty cells together count as one plain value, so that a single space in a sparse column proves nothing. */
static bool is_mostly_padded(const padding_tally *tally)
{
    return tally->padded > tally->plain + tally->has_empty;
}

/* An error in these rows recurs when they are imported, in its proper order among the others. */
sluice_status imp_mark_padded_columns(imp_job *job, imp_table *table, sluice_error *err)
{
    padding_scan scan = {.job = job};

    IMP_NEW(job, scan.tallies, table->count + 1);
    for (uint32_t i = 0; i < table->count; i++)
        scan.tallies[i].padded = imp_is_padded(table->columns[i].heading, strlen(table->columns[i].heading));
    (void)imp_scan_run(&(imp_scan){job, table, EXAMINED_ROWS, count_padding, &scan, .with_malformed = true}, NULL);
    for (uint32_t i = 0; i < table->count; i++)
        if (!is_mostly_padded(&scan.tallies[i]))
            table->columns[i].padded = NULL;
    return SLUICE_OK;
}

uint32_t imp_find_padded_column(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (table->columns[i].padded)
            return i;
    return IMP_NONE;
}
