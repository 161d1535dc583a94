/* See ops/input/import/signs.h. */
#include "ops/input/import/signs.h"
#include "ops/input/import/head.h"
#include "ops/input/import/recall.h"
#include "ops/table.h"
#include "store/value/scalar.h"
#include <inttypes.h>

#define EXAMINED_ROWS    64u
#define EXAMINED_COLUMNS 32u
#define BLANK_LINES_MAX  8u /* between a title and its table */
#define PATTERN_ROWS     2u /* values that must share a trait before its absence counts */
#define RECURRENCE_ROWS  4u /* likewise, for values that occur several times */
#define WORD_BYTES       32u

typedef struct imp_looks {
    uint32_t count;
    imp_signs *signs; /* by table */
} imp_looks;

static uint32_t count_own_columns(const imp_table *table)
{
    return table->count - table->partition_columns;
}

static sluice_status scan_rows(imp_job *job, imp_table *table, uint64_t limit,
                               sluice_status (*each)(void *context, imp_table *table, sluice_error *err), void *context,
                               sluice_error *err)
{
    sluice_error cause = {0};
    const imp_scan scan = {job, table, limit, each, context, .with_malformed = true};

    return imp_fail_unless_misfit(imp_scan_run(&scan, &cause), &cause, err);
}

/* ---- the shapes of values and rows ---- */

enum {
    IS_VALUE = 1, /* a cell without it has no trait */
    IS_TYPED = 2,
    HAS_DIGIT = 4,
    HAS_SYMBOL = 8, /* of an address or a path */
    HAS_SPACE = 16,
    STARTS_UPPER = 32,
    STARTS_LOWER = 64,
    HAS_LOWER = 128,
    LACKS_LOWER = 256,
    STRONG_TRAITS = IS_TYPED | HAS_DIGIT | HAS_SYMBOL /* names of columns hardly ever have them */
};

static bool is_between(char byte, char first, char last)
{
    return byte >= first && byte <= last;
}

static unsigned find_traits(const imp_table *table, const wk_cell *cell)
{
    if (cell->kind <= WK_CELL_NULL || imp_is_null_word(cell))
        return 0;
    unsigned traits = IS_VALUE;
    if (wk_nature_of(&table->dialect.spelling, cell).typed)
        traits |= IS_TYPED;
    if (cell->length > 0 && is_between(cell->text[0], 'A', 'Z'))
        traits |= STARTS_UPPER;
    if (cell->length > 0 && is_between(cell->text[0], 'a', 'z'))
        traits |= STARTS_LOWER;
    for (const char *at = cell->text; at < cell->text + cell->length; at++)
        if (is_between(*at, '0', '9'))
            traits |= HAS_DIGIT;
        else if (is_between(*at, 'a', 'z'))
            traits |= HAS_LOWER;
        else if (*at == '@' || *at == '/' || *at == ':')
            traits |= HAS_SYMBOL;
        else if (*at == ' ')
            traits |= HAS_SPACE;
    return traits & HAS_LOWER ? traits : traits | LACKS_LOWER;
}

static bool is_letter(char byte)
{
    return is_between(byte, 'a', 'z') || is_between(byte, 'A', 'Z') || (uint8_t)byte > 0x7F;
}

static uint32_t hash_word(const char *word, size_t length)
{
    return (uint32_t)pf_xxh64_of(word, length) | 1;
}

/* The first run of letters in the current row, in any case. A digit after it counts as 0, so that the key item7 differs from the
 * title "Item list". A row without letters has the empty word. */
static uint32_t hash_first_word(const imp_table *table)
{
    char word[WORD_BYTES + 1] = "";
    size_t length = 0;

    for (uint32_t i = 0; i < count_own_columns(table) && length == 0; i++) {
        const char *at = table->cells[i].text, *end = at + table->cells[i].length;
        while (at < end && !is_letter(*at))
            at++;
        for (; at < end && is_letter(*at) && length < WORD_BYTES; at++)
            word[length++] = (char)(is_between(*at, 'A', 'Z') ? *at - 'A' + 'a' : *at);
        if (at < end && is_between(*at, '0', '9'))
            word[length++] = '0';
    }
    return hash_word(word, length);
}

typedef struct row_shape {
    uint64_t line; /* 0: there is no such row */
    uint32_t fields, filled, word;
    unsigned traits[EXAMINED_COLUMNS];
    char shown[WK_SHOWN_ROOM];
} row_shape;

static void describe_row(imp_job *job, const imp_table *table, row_shape *ret_row)
{
    const char *text = "";

    *ret_row = (row_shape){table->line, count_own_columns(table), .word = hash_first_word(table)};
    for (uint32_t i = 0; i < ret_row->fields && i < EXAMINED_COLUMNS; i++) {
        const wk_cell *cell = &table->cells[i];
        ret_row->traits[i] = find_traits(table, cell);
        ret_row->filled += cell->length > 0;
        if (strlen(text) <= WK_SHOWN_MAX)
            text = imp_format(job, "%s%s%.*s", text, i ? (char[]){table->dialect.delimiter, '\0'} : "",
                              (int)(cell->length <= WK_SHOWN_MAX ? cell->length : WK_SHOWN_MAX + 1), cell->text);
    }
    (void)wk_shown(text, strlen(text), ret_row->shown);
}

typedef struct table_shape { /* of the first rows */
    imp_job *job;
    uint32_t rows, columns;
    row_shape first;
    struct {
        unsigned common; /* the traits of all values below the first row */
        uint32_t count;
    } below[EXAMINED_COLUMNS];
    uint64_t values[EXAMINED_ROWS][EXAMINED_COLUMNS]; /* their hashes; 0: null */
} table_shape;

static sluice_status add_row(void *context, imp_table *table, sluice_error *err)
{
    table_shape *shape = context;

    (void)err;
    if (table->fault)
        return SLUICE_OK;
    PF_ASSERT(shape->rows < EXAMINED_ROWS);
    if (shape->rows == 0)
        describe_row(shape->job, table, &shape->first);
    for (uint32_t i = 0; i < shape->columns; i++) {
        const wk_cell *cell = &table->cells[i];
        const unsigned traits = find_traits(table, cell);
        shape->values[shape->rows][i] = traits ? pf_xxh64_of(cell->text, cell->length) | 1 : 0;
        if (traits && shape->rows > 0)
            shape->below[i].common = shape->below[i].count++ ? shape->below[i].common & traits : traits;
    }
    shape->rows++;
    return SLUICE_OK;
}

/* ---- the lines that --skip-lines drops ---- */

static uint32_t count_lines_to_skip(const imp_job *job, const co_load_input *input)
{
    return input->format || input->source ? 0 : co_load_dialect(&job->options, input).skip_lines;
}

typedef struct line_reader {
    imp_job *job;
    row_shape *row;
} line_reader;

static sluice_status take_line(void *context, imp_table *table, sluice_error *err)
{
    const line_reader *reader = context;

    (void)err;
    reader->row->line = table->line;
    if (!table->fault)
        describe_row(reader->job, table, reader->row);
    table->stop = true;
    return SLUICE_OK;
}

/* Reads the last of them that is not blank as if it were the first row. Whichever lines of a title have gone, that one is then a row. */
static sluice_status read_skipped_line(imp_job *job, const imp_table *table, const load_input *file, row_shape *ret_row,
                                       sluice_error *err)
{
    const uint32_t skipped = table->dialect.skip_lines;
    wk_dialect dialect = table->dialect;

    dialect.columns = NULL;
    for (uint32_t back = 1; back <= skipped && back <= BLANK_LINES_MAX; back++) {
        sluice_error cause = {0};
        imp_head head;
        *ret_row = (row_shape){0};
        dialect.skip_lines = skipped - back;
        sluice_status status =
            imp_head_open_as(job, file, job->spec.inputs[table->number].packing, &dialect, &head, &cause);
        if (status == SLUICE_OK)
            status = scan_rows(job, &head.table, 1, take_line, &(line_reader){job, ret_row}, &cause);
        imp_head_close(&head);
        if (status != SLUICE_OK || (ret_row->line > 0 && ret_row->line <= skipped))
            return imp_fail_unless_misfit(status, &cause, err);
    }
    *ret_row = (row_shape){0};
    return SLUICE_OK;
}

/* It has the fields of a row. If it has text above typed values, it also has a typed value above others. */
static bool fits_table(const row_shape *row, const imp_table *table, const table_shape *shape)
{
    const uint32_t width = count_own_columns(table);
    bool agrees = false, contradicts = false;

    if (row->filled == 0 || row->fields > width || (row->fields < width && !table->dialect.short_rows))
        return false;
    for (uint32_t i = 0; i < shape->columns; i++) {
        const unsigned first = shape->first.traits[i], below = shape->below[i].common;
        const bool has_text = (first && !(first & IS_TYPED)) || (below && !(below & IS_TYPED));
        if (!row->traits[i] || has_text || !(first | below))
            continue;
        agrees |= (row->traits[i] & IS_TYPED) != 0;
        contradicts |= !(row->traits[i] & IS_TYPED);
    }
    return agrees || !contradicts;
}

/* Of a line that has the shape of a row. The title had that shape too, or it has only been padded with delimiters. */
static bool is_known_title(const row_shape *row, const imp_signs *known)
{
    const bool may_be_padded = row->filled == 1 && row->word != hash_word("", 0);
    return row->word == known->skipped_word && (known->is_row_skipped || may_be_padded);
}

static sluice_status check_skipped_line(imp_job *job, const imp_table *table, const table_shape *shape,
                                        imp_signs *signs, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    co_load_input *inputs = (void *)job->inputs.data;
    row_shape row = {0};
    load_input file;

    sluice_status status = imp_open_for_head(job, &inputs[table->number], &file, err);
    if (status == SLUICE_OK && file.file)
        status = read_skipped_line(job, table, &file, &row, err);
    pf_input_close(file.file);
    PF_TRY(status);
    signs->skipped_word = row.word;
    signs->is_row_skipped = fits_table(&row, table, shape);
    if (!reading || !signs->is_row_skipped || imp_option(job, "skip-lines")->given ||
        is_known_title(&row, &reading->signs))
        return SLUICE_OK;
    op_warn(job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s:%" PRIu64
            ": %s is skipped as a title, as before, but it looks like a row; add --skip-lines N with "
            "the number of lines above the table, which may be 0",
            table->given.path, row.line, row.shown);
    return SLUICE_OK;
}

/* ---- a first row that may be a header row ---- */

static bool recurs(const table_shape *shape, uint32_t row, uint32_t column)
{
    for (uint32_t other = 0; other < shape->rows; other++)
        for (uint32_t i = 0; other != row && i < shape->columns; i++)
            if (shape->values[other][i] == shape->values[row][column])
                return true;
    return false;
}

/* As endpoints and categories do. */
static bool do_all_below_recur(const table_shape *shape, uint32_t column)
{
    for (uint32_t row = 1; row < shape->rows; row++)
        if (shape->values[row][column] && !recurs(shape, row, column))
            return false;
    return shape->below[column].count >= RECURRENCE_ROWS;
}

/* Its values are text that no other row has. One cell lacks a strong trait of all the values below it, or two lack any trait.
 * A title that is padded with delimiters is odd too. */
static bool is_first_row_odd(const table_shape *shape)
{
    uint32_t weight = 0;

    for (uint32_t i = 0; i < shape->columns; i++) {
        const unsigned own = shape->first.traits[i], lacking = shape->below[i].common & ~own;
        if (own & IS_TYPED || (own && recurs(shape, 0, i)))
            return false;
        if (shape->below[i].count < PATTERN_ROWS)
            continue;
        if (!own)
            weight += shape->below[i].count == shape->rows - 1;
        else if (lacking & STRONG_TRAITS)
            weight += 2;
        else if (lacking || do_all_below_recur(shape, i))
            weight++;
    }
    return weight >= 2 && shape->first.filled > 0;
}

static void check_first_row(imp_job *job, const imp_table *table, const table_shape *shape, imp_signs *signs)
{
    const imp_reading *reading = imp_recalled_reading(job, table);

    if (!is_first_row_odd(shape))
        return;
    signs->odd_word = shape->first.word;
    if (!reading || job->options.dialect.no_header || reading->signs.odd_word == signs->odd_word)
        return;
    op_warn(job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s:%" PRIu64 ": %s is read as a row, as before, but it is unlike the others, so it may be a "
            "title or a header row; add --skip-lines %" PRIu64 " if it is one, and otherwise --no-header",
            table->given.path, shape->first.line, shape->first.shown, shape->first.line);
}

/* A header row would show that the lines above it are no rows, and that it is none itself. */
static sluice_status check_top(imp_job *job, imp_table *table, imp_signs *signs, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    const uint32_t skipped = count_lines_to_skip(job, &job->options.inputs[table->number]);
    const bool has_title = skipped > 0 && skipped == table->dialect.skip_lines && !table->dialect.matrix_size[0];
    const bool is_stated =
        reading ? reading->has_stated_no_header && reading->dialect.no_header : job->options.dialect.no_header;
    const uint32_t width = count_own_columns(table);

    if (!table->dialect.no_header || (!has_title && !is_stated))
        return SLUICE_OK;
    table_shape shape = {job, .columns = width < EXAMINED_COLUMNS ? width : EXAMINED_COLUMNS};
    PF_TRY(scan_rows(job, table, EXAMINED_ROWS, add_row, &shape, err));
    if (is_stated)
        check_first_row(job, table, &shape, signs);
    return has_title ? check_skipped_line(job, table, &shape, signs, err) : SLUICE_OK;
}

/* ---- names in a comment above the rows ---- */

/* Numbers are no names, since a title may have a date. */
static void hash_names(wk_name line, uint32_t width, imp_signs *signs)
{
    uint32_t count = 0, sum = 0;
    uint64_t order = 0;

    for (const char *at = line.text, *end = at + line.length; at < end;) {
        char word[WORD_BYTES];
        size_t length = 0;
        for (; at < end && (is_letter(*at) || is_between(*at, '0', '9') || *at == '_'); at++)
            if (length < WORD_BYTES && *at != '_')
                word[length++] = (char)(is_between(*at, 'A', 'Z') ? *at - 'A' + 'a' : *at);
        at += at < end;
        if (length == 0 || !is_letter(word[0]))
            continue;
        count++;
        sum += hash_word(word, length);
        order = st_mix(order + hash_word(word, length));
    }
    if (count < width)
        return;
    signs->names = sum | 1;
    signs->name_order = (uint32_t)order | 1;
}

/* The last line with any letter that is skipped above the first row. */
static wk_name find_line_of_names(const imp_head *head, const wk_dialect *dialect)
{
    wk_name line, found = {"", 0};
    size_t offset = 0;

    for (uint32_t number = 1; imp_head_next_line(head, &offset, &line); number++) {
        if (number > dialect->skip_lines && line.length > 0 && line.text[0] != dialect->comment)
            break;
        for (size_t i = 0; i < line.length; i++)
            if (is_letter(line.text[i]))
                found = line;
    }
    return found;
}

bool imp_have_names_moved(const imp_signs *a, const imp_signs *b)
{
    return a->names == b->names && a->name_order != b->name_order;
}

bool imp_states_order(imp_job *job, const imp_table *table, const char *name)
{
    return job->options.dialect.columns || imp_states_endpoint_columns(job, table->stem) ||
           (name && imp_states_endpoint_columns(job, name));
}

static const char *suggest_order(imp_job *job, const imp_table *table, const imp_reading *reading)
{
    char words[2][PF_WORD_BYTES];

    if (!reading->type || !reading->type->edge)
        return "name the columns in their present order with --no-header --columns NAMES";
    const char *name = imp_reading_name(reading);
    const imp_stored_endpoints *ends = imp_find_endpoint_columns(reading, name);
    const char *from = ends ? ends->columns[0] : table->columns[0].name;
    const char *to = ends ? ends->columns[1] : table->columns[1].name;
    return imp_format(job, "--endpoints %s keeps the direction of the edges, and --endpoints %s reverses it",
                      pf_word(words[0], imp_format(job, "%s=:%s,:%s", name, from, to)),
                      pf_word(words[1], imp_format(job, "%s=:%s,:%s", name, to, from)));
}

static void compare_names(imp_job *job, const imp_table *table, wk_name line, imp_signs *signs)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    char shown[WK_SHOWN_ROOM];

    hash_names(line, count_own_columns(table), signs);
    if (!reading || !imp_have_names_moved(&reading->signs, signs) || imp_states_order(job, table, reading->name))
        return;
    op_warn(job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s: the columns are read by position, as before, but they may have moved, since the names in %s "
            "have changed their order; %s",
            table->given.path, wk_shown(line.text, line.length, shown), suggest_order(job, table, reading));
}

/* A stream whose comments were only detected has no copy with them. */
static sluice_status check_names(imp_job *job, const imp_table *table, imp_signs *signs, sluice_error *err)
{
    const wk_dialect *dialect = &table->dialect;
    const load_input *opened = &job->spec.inputs[table->number];
    co_load_input *input = (co_load_input *)(void *)job->inputs.data + table->number;
    sluice_error cause = {0};
    imp_head head = {0};
    load_input file;

    if (!dialect->no_header || (!dialect->skip_lines && !dialect->comment) || count_own_columns(table) < 2)
        return SLUICE_OK;
    if (input->format || input->source || !opened->file || !pf_input_is_regular(opened->file))
        return SLUICE_OK;
    sluice_status status = imp_open_for_head(job, input, &file, &cause);
    if (status == SLUICE_OK && file.file)
        status = imp_head_open_lines(&file, opened->packing, dialect->encoding, &head, &cause);
    if (status == SLUICE_OK)
        compare_names(job, table, find_line_of_names(&head, dialect), signs);
    imp_head_close(&head);
    pf_input_close(file.file);
    return imp_fail_unless_misfit(status, &cause, err);
}

/* ---- quotes around nulls ---- */

/* Some programs quote every field, and others all but numbers. */
static sluice_status examine_quotes(void *context, imp_table *table, sluice_error *err)
{
    bool *is_quoted = context, has_quotes = false, has_bare_text = false;

    (void)err;
    if (table->fault)
        return SLUICE_OK;
    for (uint32_t i = 0; i < count_own_columns(table) && !has_bare_text; i++) {
        const wk_cell *cell = &table->cells[i];
        has_quotes |= cell->kind == WK_CELL_QUOTED;
        has_bare_text = cell->kind != WK_CELL_QUOTED && !(find_traits(table, cell) & IS_TYPED);
    }
    *is_quoted = has_quotes && !has_bare_text;
    table->stop = !*is_quoted;
    return SLUICE_OK;
}

typedef struct null_search {
    imp_job *job;
    bool *wanted;       /* by column */
    imp_example quoted; /* the first field that would be null without its quotes */
    uint32_t column;    /* of that field */
    bool has_bare_null; /* so the file tells null from text */
} null_search;

static sluice_status find_nulls(void *context, imp_table *table, sluice_error *err)
{
    null_search *search = context;

    (void)err;
    for (uint32_t i = 0; i < count_own_columns(table) && !table->fault; i++) {
        const wk_cell *cell = &table->cells[i];
        search->has_bare_null |= cell->kind == WK_CELL_NULL || (cell->kind == WK_CELL_BARE && imp_is_null_word(cell));
        if (cell->kind != WK_CELL_QUOTED || !search->wanted[i] || search->quoted.shown)
            continue;
        if (cell->length == 0 || wk_is_null_token(table->dialect.null_token, cell->text, cell->length)) {
            search->quoted = imp_example_of(search->job, table, cell);
            search->column = i;
        }
    }
    table->stop = search->has_bare_null;
    return SLUICE_OK;
}

/* Other types read "" as null. Release 0.5.0 did not record quotes, but its files had no nulls in a required property. */
static bool may_take_null_for_text(const imp_reading *reading, const imp_table *table, uint32_t column)
{
    const bool is_recorded = reading->padding != IMP_PADDING_UNKNOWN;

    for (uint32_t i = 0; reading->type && i < reading->type->property_count; i++) {
        const st_property *property = &reading->type->properties[i];
        if (imp_column_resembles(table, column, property->name))
            return property->type == ST_STRING && (is_recorded || property->nullable);
    }
    return is_recorded;
}

/* Nulls may be rare, so this reads all rows of a file that has gained its quotes. */
static sluice_status check_quotes(imp_job *job, imp_table *table, imp_signs *signs, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(job, table);
    null_search search = {.job = job};
    bool has_text = false;
    char word[PF_WORD_BYTES];

    PF_TRY(scan_rows(job, table, EXAMINED_ROWS, examine_quotes, &signs->is_quoted, err));
    if (!signs->is_quoted || !reading || reading->signs.is_quoted || job->options.dialect.quote)
        return SLUICE_OK;
    IMP_NEW(job, search.wanted, table->count);
    for (uint32_t i = 0; i < count_own_columns(table); i++) {
        search.wanted[i] = may_take_null_for_text(reading, table, i);
        has_text |= search.wanted[i];
    }
    if (has_text)
        PF_TRY(scan_rows(job, table, IMP_ALL_ROWS, find_nulls, &search, err));
    if (!search.quoted.shown || search.has_bare_null)
        return SLUICE_OK;
    signs->is_quoted = false; /* so that the record does not accept these quotes */
    op_warn(job->call, OP_WARN_READING_DOUBTFUL,
            "warning: %s:%" PRIu64 ": column %s: %s is read as text, but it may be null, since this file has quotes "
            "around all text, which earlier files %s; --quoted-nulls reads it as null, and --quote %s keeps the text "
            "without this warning",
            table->given.path, search.quoted.line, table->columns[search.column].name, search.quoted.shown,
            reading->padding == IMP_PADDING_UNKNOWN ? "may not have had" : "did not have",
            pf_word(word, (char[]){table->dialect.quote, '\0'}));
    return SLUICE_OK;
}

/* ---- the steps ---- */

static bool has_record_of_syntax(const imp_job *job)
{
    if (job->as_loaded)
        return imp_recalls_positions(job);
    return job->call->op == &op_import_def && !job->entries && !job->exported;
}

sluice_status imp_keep_skipped_lines(imp_job *job, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;

    for (uint32_t i = 0; has_record_of_syntax(job) && i < job->options.input_count; i++) {
        load_input file;
        if (count_lines_to_skip(job, &inputs[i]) == 0)
            continue;
        const sluice_status status = imp_open_for_head(job, &inputs[i], &file, err);
        pf_input_close(file.file);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

sluice_status imp_check_signs(imp_job *job, sluice_error *err)
{
    if (!has_record_of_syntax(job))
        return SLUICE_OK;
    IMP_NEW(job, job->looks, 1);
    IMP_NEW(job, job->looks->signs, job->table_count + 1);
    job->looks->count = job->table_count;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        imp_signs *signs = &job->looks->signs[table->number];
        if (table->format != WK_FORMAT_CSV || (job->as_loaded && !imp_recalled_reading(job, table)))
            continue;
        PF_TRY(check_top(job, table, signs, err));
        PF_TRY(check_names(job, table, signs, err));
        if (!table->dialect.quoted_nulls && !job->as_loaded)
            PF_TRY(check_quotes(job, table, signs, err));
    }
    return SLUICE_OK;
}

void imp_add_signs(const imp_job *job, const imp_table *table, imp_signs *signs)
{
    signs->is_quoted &= job->looks != NULL;
    if (!job->looks)
        return;
    PF_ASSERT(table->number < job->looks->count);
    const imp_signs *own = &job->looks->signs[table->number];
    if (!signs->skipped_word) {
        signs->skipped_word = own->skipped_word;
        signs->is_row_skipped = own->is_row_skipped;
    }
    if (!signs->odd_word)
        signs->odd_word = own->odd_word;
    if (!signs->names) {
        signs->names = own->names;
        signs->name_order = own->name_order;
    }
    signs->is_quoted &= own->is_quoted;
}
