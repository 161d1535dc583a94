/*
 * See ops/input/import/first_row.h. The verdict follows from three kinds of signs:
 *
 *   | a cell is unlike its column | a cell is like data | a cell is a usual name | verdict                                 |
 *   |-----------------------------|---------------------|------------------------|-----------------------------------------|
 *   | yes                         | no                  | either                 | header                                  |
 *   | yes                         | yes                 | yes / no               | header / doubtful                       |
 *   | no                          | yes                 | yes / no               | doubtful / data                         |
 *   | no                          | no                  | yes / no               | header, unless two are equal / doubtful |
 */
#include "ops/input/import/first_row.h"
#include "store/value/scalar.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/usual_names.h"
#include <ctype.h>

#define SAMPLE_ROWS    2000u
#define FEW_ROWS       64u /* suffice for a wide table with usual names, which is no list of edges or triples */
#define COLUMNS_SEEN   64u
#define TRIPLE_COLUMNS 4u /* at most, with a graph or a time */
#define FRACTIONS_MIN  10u
#define SERIES_MIN     3u /* consecutive integers that may be names */

/* ---- cells ---- */

static wk_cell first_cell(const imp_table *table, uint32_t column)
{
    const char *text = table->columns[column].heading;
    return (wk_cell){text[0] ? WK_CELL_BARE : WK_CELL_NULL, text, strlen(text)};
}

static wk_form first_form(const imp_table *table, uint32_t column)
{
    const wk_cell cell = first_cell(table, column);
    return wk_form_of(&table->dialect.spelling, &cell);
}

/* UINT64_MAX if the cell is none. */
static uint64_t read_integer(const wk_cell *cell)
{
    uint64_t integer;
    return st_parse_u64(cell->text, cell->length, &integer) == ST_PARSE_OK ? integer : UINT64_MAX;
}

static bool is_year(uint64_t integer)
{
    return integer >= 1800 && integer < 2200;
}

/* A URL or a mail address. */
static bool is_address(const char *text)
{
    const char *at = strchr(text, '@');
    return !strchr(text, ' ') && (strstr(text, "://") || (at && at > text && strchr(at, '.')));
}

static bool is_question(const wk_cell *cell)
{
    return cell->length > 1 && cell->text[cell->length - 1] == '?';
}

/* ---- names ---- */

/* The head of a file (head.h) has no type. */
static bool is_stored_name(const imp_job *job, const imp_table *table, const char *text)
{
    if (!job->base || !table->stem)
        return false;
    const st_type_def *known = st_schema_find(job->base, table->given.type[0] ? table->given.type : table->stem);
    return known && st_type_find_property(known, text) >= 0;
}

static bool is_usual_name(const imp_job *job, const imp_table *table, uint32_t column)
{
    const char *text = table->columns[column].heading;
    const wk_heading heading = imp_heading_of(table, column);
    const bool has_role = imp_has_word(&heading, "ID START_ID END_ID LABEL TYPE") &&
                          (heading.name.length == 0 || heading.word.text[0] <= 'Z'); /* unlike rdf:type */
    st_type declared;

    return wk_is_usual_name(text, strlen(text)) || has_role || wk_heading_type(&heading, &declared) ||
           is_stored_name(job, table, text);
}

static bool names_endpoints(const imp_job *job, const imp_table *table)
{
    imp_column_pairs pairs;

    imp_find_pairs(job, table, &pairs);
    return pairs.count > 0;
}

bool imp_has_usual_name(const imp_job *job, const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (is_usual_name(job, table, i))
            return true;
    return names_endpoints(job, table);
}

bool imp_names_columns(const imp_job *job, const imp_table *table)
{
    uint32_t usual = 0;

    while (usual < table->count && is_usual_name(job, table, usual))
        usual++;
    return usual == table->count || names_endpoints(job, table);
}

bool imp_is_first_row_text(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (first_form(table, i) > WK_FORM_TEXT)
            return false;
    return true;
}

/* ---- the values of all tables ---- */

typedef struct collection {
    imp_job *job;
    uint32_t set;
} collection;

static sluice_status collect_row(void *context, imp_table *table, sluice_error *err)
{
    const collection *c = context;

    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN && !table->fault; i++) {
        imp_key *added;
        if (!imp_has_value(table, i))
            continue;
        PF_TRY(imp_key_set(c->job, &table->cells[i], ST_STRING, err));
        const imp_key *found = imp_key_find(c->job, c->set);
        PF_TRY(imp_key_add(c->job, c->set + (found && found->table != table->number), &added, err));
        if (added)
            added->table = table->number & 0xFFFFFF;
    }
    return SLUICE_OK;
}

/* A first row with a number in it is most likely data, too. */
sluice_status imp_collect_first_rows(imp_job *job, imp_table *table, uint32_t set, sluice_error *err)
{
    collection c = {job, set};

    if (table->format == WK_FORMAT_CSV && !imp_is_first_row_text(table)) {
        table->fault = NULL;
        for (uint32_t i = 0; i < table->count; i++)
            table->cells[i] = first_cell(table, i);
        PF_TRY(collect_row(&c, table, err));
    }
    return imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, collect_row, &c, .with_malformed = true}, err);
}

/* ---- the rows below the first ---- */

typedef struct column_evidence {
    uint64_t values, forms[WK_FORMS], integers, years, questions;
    uint64_t foreign;             /* values that another table has too; only in the columns of endpoints */
    bool recurs, recurs_opposite; /* its first cell occurs below it; as the other endpoint */
} column_evidence;

typedef struct evidence {
    imp_job *job;
    uint32_t set, count; /* of the columns that are seen */
    column_evidence columns[COLUMNS_SEEN];
    uint64_t rows, malformed;
    uint64_t numbered;     /* rows that start with their number, from 0 or 1 */
    uint32_t second_names; /* the values of the second row, if all are text */
    uint32_t usual_second; /* those that are usual names */
} evidence;

/* The first column holds the sources of edges. Their targets are in the second, or in the third of a triple. */
static bool may_be_target(const imp_table *table, uint32_t column)
{
    return column == 1 || (column == 2 && table->count <= TRIPLE_COLUMNS);
}

static sluice_status is_foreign(const evidence *e, const imp_table *table, const wk_cell *cell, bool *ret_is,
                                sluice_error *err)
{
    PF_TRY(imp_key_set(e->job, cell, ST_STRING, err));
    const imp_key *found = imp_key_find(e->job, e->set);
    *ret_is = found && (found->table != table->number || imp_key_find(e->job, e->set + 1));
    return SLUICE_OK;
}

static void note_second_row(evidence *e, const imp_table *table)
{
    for (uint32_t i = 0; i < e->count; i++) {
        const wk_cell *cell = &table->cells[i];
        if (wk_form_of(&table->dialect.spelling, cell) > WK_FORM_TEXT) {
            e->second_names = e->usual_second = 0;
            return;
        }
        e->second_names += cell->length > 0;
        e->usual_second += wk_is_usual_name(cell->text, cell->length);
    }
}

static sluice_status note_cell(evidence *e, const imp_table *table, uint32_t i, sluice_error *err)
{
    column_evidence *column = &e->columns[i];
    const wk_cell *cell = &table->cells[i];
    const wk_name value = {cell->text, cell->length};
    const wk_form form = wk_form_of(&table->dialect.spelling, cell);
    bool foreign = false;

    if (form == WK_NO_VALUE)
        return SLUICE_OK;
    column->values++;
    column->forms[form]++;
    const uint64_t integer = read_integer(cell);
    column->integers += integer != UINT64_MAX;
    column->years += is_year(integer);
    column->questions += is_question(cell);
    column->recurs |= imp_equals(value, table->columns[i].heading);
    if (may_be_target(table, i))
        e->columns[0].recurs_opposite |= imp_equals(value, table->columns[0].heading);
    for (uint32_t target = 1; i == 0 && target < e->count && may_be_target(table, target); target++)
        e->columns[target].recurs_opposite |= imp_equals(value, table->columns[target].heading);
    if (e->job->table_count > 1 && (i == 0 || may_be_target(table, i)))
        PF_TRY(is_foreign(e, table, cell, &foreign, err));
    column->foreign += foreign;
    return SLUICE_OK;
}

static bool repeats_first_row(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count - table->partition_columns; i++)
        if (!imp_equals((wk_name){table->cells[i].text, table->cells[i].length}, table->columns[i].heading))
            return false;
    return table->count > 1 && table->cells[0].length > 1 && imp_is_first_row_text(table);
}

/* A row that repeats a first row of words may be another header row, so it proves nothing. */
static sluice_status note_row(void *context, imp_table *table, sluice_error *err)
{
    evidence *e = context;

    if (table->fault || repeats_first_row(table)) {
        e->malformed++;
        return SLUICE_OK;
    }
    if (e->rows++ == 0)
        note_second_row(e, table);
    const uint64_t number = read_integer(&table->cells[0]);
    e->numbered += number == table->row || number == table->row - 1;
    for (uint32_t i = 0; i < e->count; i++)
        PF_TRY(note_cell(e, table, i, err));
    return SLUICE_OK;
}

/* ---- the verdict ---- */

typedef struct row_signs {
    bool is_unlike_columns, is_like_data, has_usual_name;
    bool has_lone_year; /* above other numbers, which leaves even a usual name in doubt */
} row_signs;

/* That of nine in ten of its values, or else text. */
static wk_form column_form(const column_evidence *column)
{
    if (column->values == 0)
        return WK_NO_VALUE;
    for (wk_form form = WK_FORM_NUMBER; form < WK_FORMS; form++)
        if (column->forms[form] * 10 >= column->values * 9)
            return form;
    return WK_FORM_TEXT;
}

/* Is a number or a date of the first row like the values below it? Wide tables have years or a series of integers for names, as in
 * country,2019,2020, so those are no sign of data. Nor is an integer above many fractions. */
static void weigh_typed(const evidence *e, const imp_table *table, row_signs *signs)
{
    uint32_t alike = 0, odd_years = 0, successors = 0;
    uint64_t before = UINT64_MAX;

    for (uint32_t i = 0; i < e->count; i++) {
        const column_evidence *column = &e->columns[i];
        const wk_form own = first_form(table, i), below = column_form(column);
        if (own <= WK_FORM_TEXT || (below != own && below != WK_NO_VALUE))
            continue;
        const wk_cell cell = first_cell(table, i);
        const uint64_t integer = read_integer(&cell);
        if (integer != UINT64_MAX && column->integers == 0 && column->values >= FRACTIONS_MIN)
            continue;
        alike++;
        odd_years += is_year(integer) && column->years * 2 < column->values;
        successors += before != UINT64_MAX && integer == before + 1;
        before = integer;
    }
    const bool is_series = alike >= SERIES_MIN && successors == alike - 1;
    signs->is_like_data = alike > odd_years && !is_series;
    signs->has_lone_year = odd_years == 1;
}

/* Of a cell that is not a number or a date above others. */
static sluice_status weigh_text(const evidence *e, const imp_table *table, uint32_t i, row_signs *signs,
                                sluice_error *err)
{
    const column_evidence *column = &e->columns[i];
    const wk_cell cell = first_cell(table, i);
    const bool is_typed = column_form(column) > WK_FORM_TEXT;
    const bool recurs = column->recurs || (column->recurs_opposite && !is_typed);
    bool is_key = false;

    if (column->foreign * 2 > column->values)
        PF_TRY(is_foreign(e, table, &cell, &is_key, err));
    if (recurs || is_key || is_address(cell.text)) {
        signs->is_like_data = true;
        signs->is_unlike_columns |= is_typed && imp_is_first_row_text(table); /* a second header row may repeat it */
        return SLUICE_OK;
    }
    const bool holds_keys = column->values > 1 && column->foreign == column->values;
    signs->is_unlike_columns |= is_typed || holds_keys;
    signs->has_usual_name |= is_usual_name(e->job, table, i);
    return SLUICE_OK;
}

static bool has_equal_cells(const evidence *e, const imp_table *table)
{
    for (uint32_t i = 1; i < e->count; i++)
        for (uint32_t other = 0; other < i && first_form(table, i) != WK_NO_VALUE; other++)
            if (strcmp(table->columns[i].heading, table->columns[other].heading) == 0)
                return true;
    return false;
}

/* The header row of a survey has several questions above their answers. One with gaps is rather the first of two header rows. */
static bool heads_answers(const evidence *e, const imp_table *table)
{
    uint32_t questions = 0;

    for (uint32_t i = 0; i < e->count; i++) {
        const wk_cell cell = first_cell(table, i);
        if (cell.length == 0)
            return false;
        questions += is_question(&cell) && e->columns[i].values > 1 && e->columns[i].questions == 0;
    }
    return questions > 1;
}

/* It is above a row of only usual names, or has gaps above any names, or begins with a label such as "Report:".
 * R and pandas leave only the first name of a header row empty. */
static bool may_be_title(const evidence *e, const imp_table *table)
{
    uint32_t filled = 0;

    for (uint32_t i = 0; i < e->count; i++)
        filled += table->columns[i].heading[0] != '\0';
    const bool lacks_first_name = !table->columns[0].heading[0] && filled + 1 == e->count;
    if (e->count > 1 && e->usual_second == e->count && e->rows > 1 && !e->columns[0].recurs)
        return true;
    const char *colon = strchr(table->columns[0].heading, ':');
    if (colon && !colon[1] && filled < e->count)
        return true;
    return filled < e->second_names && !lacks_first_name && (filled == 1 || e->usual_second > 0);
}

static imp_first_row weigh_signs(const evidence *e, const imp_table *table, row_signs signs)
{
    if (signs.is_unlike_columns && (!signs.is_like_data || signs.has_usual_name))
        return IMP_ROW_HEADER;
    if (signs.is_like_data && !signs.is_unlike_columns && !signs.has_usual_name)
        return IMP_ROW_DATA;
    if (!signs.is_like_data && signs.has_usual_name && !signs.has_lone_year && !has_equal_cells(e, table))
        return IMP_ROW_HEADER;
    return e->usual_second > 0 ? IMP_ROW_MAY_BE_TITLE : IMP_ROW_DOUBTFUL;
}

/* *ret_lacks_signs: the verdict is a doubt only because nothing speaks for a header or against it. */
static sluice_status judge_row(imp_job *job, imp_table *table, uint32_t set, imp_first_row *ret_verdict,
                               bool *ret_lacks_signs, sluice_error *err)
{
    evidence e = {job, set, .count = table->count < COLUMNS_SEEN ? table->count : COLUMNS_SEEN};
    const char *first = table->columns[0].heading;

    *ret_verdict = IMP_ROW_HEADER;
    *ret_lacks_signs = false;
    if (wk_is_one_of(first, strlen(first), "id ~id :ID") || imp_names_columns(job, table))
        return SLUICE_OK;
    const uint64_t limit = table->count > TRIPLE_COLUMNS && imp_has_usual_name(job, table) ? FEW_ROWS : SAMPLE_ROWS;
    const bool may_repeat = table->dialect.may_repeat_header;
    table->dialect.may_repeat_header |= !imp_has_usual_name(job, table); /* Ada,Bo and Bo,Ada are two edges */
    const sluice_status status =
        imp_scan_run(&(imp_scan){job, table, limit, note_row, &e, .with_malformed = true}, err);
    table->dialect.may_repeat_header = may_repeat;
    PF_TRY(status);
    const bool has_row_numbers = !first[0] && e.numbered > 0 && e.numbered == e.rows;        /* of R and pandas */
    const bool fits_no_row = e.rows == 0 && e.malformed > 0 && imp_is_first_row_text(table); /* that is reported */
    if (has_row_numbers || fits_no_row)
        return SLUICE_OK;
    if (may_be_title(&e, table)) {
        *ret_verdict = IMP_ROW_MAY_BE_TITLE;
        return SLUICE_OK;
    }
    row_signs signs = {.is_unlike_columns = heads_answers(&e, table)};
    weigh_typed(&e, table, &signs);
    for (uint32_t i = 0; i < e.count; i++) {
        const wk_form own = first_form(table, i);
        if (own == WK_FORM_TEXT || (own != WK_NO_VALUE && column_form(&e.columns[i]) == WK_FORM_TEXT))
            PF_TRY(weigh_text(&e, table, i, &signs, err));
    }
    *ret_verdict = weigh_signs(&e, table, signs);
    *ret_lacks_signs = *ret_verdict != IMP_ROW_HEADER && !signs.is_like_data && !has_equal_cells(&e, table);
    return SLUICE_OK;
}

sluice_status imp_judge_first_row(imp_job *job, imp_table *table, uint32_t set, imp_first_row *ret_verdict,
                                  sluice_error *err)
{
    bool lacks_signs;

    return judge_row(job, table, set, ret_verdict, &lacks_signs, err);
}

/* ---- the first row of a load ---- */

static bool is_known_name(imp_job *job, const imp_table *table, uint32_t column, bool in_any_type)
{
    const st_schema *schema = job->base;
    const char *type = imp_without_type_prefix(table->given.type);

    if (wk_find_column_type(&table->dialect, type, table->columns[column].name).item.text)
        return true;
    for (uint32_t t = 0; schema && t < schema->type_count; t++)
        for (uint32_t i = 0; i < schema->types[t].property_count; i++) {
            const char *name = schema->types[t].properties[i].name;
            if (imp_column_resembles(table, column, name) &&
                (in_any_type || imp_may_fill(job, schema, table->given.type, name)))
                return true;
        }
    return false;
}

/* One name of its own type or label suffices. Those of other types count only together. */
static bool has_known_names(imp_job *job, const imp_table *table)
{
    bool are_all_known = true;

    for (uint32_t i = 0; i < table->count; i++) {
        if (is_known_name(job, table, i, false))
            return true;
        are_all_known = are_all_known && is_known_name(job, table, i, true);
    }
    return are_all_known;
}

static bool have_same_first_row(const imp_table *a, const imp_table *b)
{
    bool are_same = a->format == b->format && a->count == b->count && strcmp(a->given.path, b->given.path) != 0;

    for (uint32_t i = 0; are_same && i < a->count; i++)
        are_same = strcmp(a->columns[i].heading, b->columns[i].heading) == 0;
    return are_same;
}

static bool shares_first_row(const imp_job *job, const imp_table *table)
{
    return (table->number > 0 && have_same_first_row(table - 1, table)) ||
           (table->number + 1 < job->table_count && have_same_first_row(table + 1, table));
}

/* As programmers write names: first_seen or firstSeen. */
static bool is_identifier(wk_name text)
{
    bool fits = text.length > 0 && (text.text[0] == '_' || (text.text[0] >= 'a' && text.text[0] <= 'z'));

    for (size_t i = 1; fits && i < text.length; i++)
        fits = text.text[i] == '_' || isalnum((unsigned char)text.text[i]);
    return fits;
}

typedef struct spellings {
    uint64_t with_identifier, with_other; /* columns, as bits */
} spellings;

static sluice_status note_spellings(void *context, imp_table *table, sluice_error *err)
{
    spellings *s = context;

    (void)err;
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN && !table->fault; i++) {
        if (!imp_has_value(table, i))
            continue;
        if (is_identifier((wk_name){table->cells[i].text, table->cells[i].length}))
            s->with_identifier |= UINT64_C(1) << i;
        else
            s->with_other |= UINT64_C(1) << i;
    }
    return SLUICE_OK;
}

static bool has_only_identifiers(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (!is_identifier(imp_heading_of(table, i).name))
            return false;
    return true;
}

static sluice_status has_column_without_identifiers(imp_job *job, imp_table *table, bool *ret_has, sluice_error *err)
{
    spellings s = {0};

    PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, note_spellings, &s, .with_malformed = true}, err));
    *ret_has = (s.with_other & ~s.with_identifier) != 0;
    return SLUICE_OK;
}

sluice_status imp_judge_loaded_row(imp_job *job, imp_table *table, imp_first_row *ret_verdict, sluice_error *err)
{
    bool is_header = false, lacks_signs;

    *ret_verdict = IMP_ROW_HEADER;
    if (table->count == 0 || has_known_names(job, table) ||
        (imp_is_first_row_text(table) && shares_first_row(job, table)))
        return SLUICE_OK;
    const uint32_t unused = job->sets + 1;
    job->sets += 2;
    PF_TRY(judge_row(job, table, unused, ret_verdict, &lacks_signs, err));
    if (*ret_verdict == IMP_ROW_MAY_BE_TITLE && imp_has_usual_name(job, table)) {
        is_header = true;
    } else if (*ret_verdict != IMP_ROW_HEADER && has_only_identifiers(table)) {
        is_header = lacks_signs;
        if (!is_header) /* such a column outweighs a sign of data */
            PF_TRY(has_column_without_identifiers(job, table, &is_header, err));
    }
    if (is_header)
        *ret_verdict = IMP_ROW_HEADER;
    return SLUICE_OK;
}
