/* Odd rows deep in a large file: what a reader reads again for them, and that readers agree wherever they begin. */
#include "tests/support/test.h"
#include "worker/ingest/csv.h"
#include "worker/ingest/row_watch.h"
#include <stdlib.h>
#include <string.h>

#define MIB        (UINT64_C(1) << 20)
#define ROW_BYTES  128u
#define CLEAN_ROWS 65000u /* nearly 8 MiB, so that the late rows lie in two windows */
#define LATE_ROWS  1000u

typedef struct file {
    char text[(CLEAN_ROWS + LATE_ROWS) * ROW_BYTES];
    uint64_t bytes_read;
} file;

static sluice_status read_file(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                               sluice_error *err)
{
    file *f = context;

    (void)err;
    memcpy(bytes, f->text + offset, length);
    f->bytes_read += length;
    *ret_got = length;
    return SLUICE_OK;
}

/* The first cell is padded with its first letter. */
static void put_row(file *f, size_t number, const char *text)
{
    char *row = f->text + number * ROW_BYTES;
    const size_t length = strlen(text);

    memset(row, text[0], ROW_BYTES);
    memcpy(row + ROW_BYTES - 1 - length, text, length);
    row[ROW_BYTES - 1] = '\n';
}

static unsigned count_odd_rows(file *f, uint64_t first_row, uint64_t rows)
{
    const wk_dialect dialect = {.delimiter = ',', .quote = '"'};
    const wk_csv_start start = {.offset = first_row * ROW_BYTES, .line = 1, .piece = 4096, .fields = 3};
    wk_input input = {.dialect = &dialect, .source = {f, sizeof f->text, .read = read_file}};
    wk_row_watch watch;
    wk_csv *csv = NULL;
    unsigned count = 0;

    wk_lexer_make(&input.lexer, &dialect);
    wk_row_watch_begin(&watch, &input, WK_ODD_ANY);
    watch.end = start.offset;
    f->bytes_read = 0;
    assert_int_equal(wk_csv_open(&input.lexer, &input.source, &start, &csv, NULL), SLUICE_OK);
    for (uint64_t i = 0; i < rows; i++) {
        wk_record *record = NULL;
        unsigned flag;
        assert_int_equal(wk_csv_next(csv, &record, NULL), SLUICE_OK);
        assert_int_equal(wk_watch_row(&watch, record, &flag, NULL), SLUICE_OK);
        count += flag != 0;
    }
    wk_csv_close(csv);
    wk_row_watch_end(&watch);
    return count;
}

static void check_late_rows(const char *clean, const char *first, const char *others, unsigned odd_rows)
{
    file *f = malloc(sizeof *f);
    unsigned count = 0;

    assert_non_null(f);
    put_row(f, 0, "name,city,n");
    for (size_t i = 1; i < CLEAN_ROWS + LATE_ROWS; i++)
        put_row(f, i, i < CLEAN_ROWS ? clean : others);
    put_row(f, CLEAN_ROWS, first);
    assert_int_equal(count_odd_rows(f, 0, CLEAN_ROWS + LATE_ROWS), odd_rows);
    assert_in_range(f->bytes_read, sizeof f->text, sizeof f->text + 5 * MIB);
    for (uint64_t row = CLEAN_ROWS; row < CLEAN_ROWS + LATE_ROWS; row += LATE_ROWS / 4) {
        count += count_odd_rows(f, row, LATE_ROWS / 4);
        assert_in_range(f->bytes_read, 1, 4 * MIB);
    }
    assert_int_equal(count, odd_rows);
    free(f);
}

static void many_late_odd_rows_need_only_the_rows_near_them(void **state)
{
    (void)state;
    check_late_rows("k,Oslo,10", "k total,,5", "k total,,5", LATE_ROWS);
}

static void huge_values_that_are_named_like_totals_are_data(void **state)
{
    (void)state;
    check_late_rows("k,Oslo,10", "k total,Oslo,900000000000", "k total,Oslo,900000000000", 0);
}

static void a_total_of_more_rows_than_are_read_again_is_found(void **state)
{
    (void)state;
    check_late_rows("k,Oslo,10", "k total,Oslo,649990", "k,Oslo,10", 1);
    check_late_rows("k,Oslo,10", "k total,Oslo,400", "k,Oslo,10", 0);
}

/* Each row of the text ends a quoted value and begins the next, so every window begins inside one. */
static void a_window_may_begin_inside_quotes(void **state)
{
    file *f = malloc(sizeof *f);

    (void)state;
    assert_non_null(f);
    put_row(f, 0, "name,city,n\nk,\"a");
    for (size_t i = 1; i < CLEAN_ROWS + LATE_ROWS; i++)
        put_row(f, i, i < CLEAN_ROWS ? "b\n\",10\nk,\"a" : "k total,Oslo,900000000000");
    put_row(f, CLEAN_ROWS, "b\n\",10");
    put_row(f, CLEAN_ROWS + 1, "k total,Oslo,650000");
    assert_int_equal(count_odd_rows(f, CLEAN_ROWS + 1, LATE_ROWS - 1), 1);
    assert_in_range(f->bytes_read, 1, 5 * MIB);
    free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_late_odd_rows_need_only_the_rows_near_them),
        cmocka_unit_test(huge_values_that_are_named_like_totals_are_data),
        cmocka_unit_test(a_total_of_more_rows_than_are_read_again_is_found),
        cmocka_unit_test(a_window_may_begin_inside_quotes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
