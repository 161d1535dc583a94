/*
 * Detects that a CSV file has begun to write a word such as \N for null. A text column stores that word, so its nulls would be
 * overwritten. With --as-before, an import warns of a word if all of these hold:
 *
 *   - the column fills a text property that allows nulls;
 *   - it has the word without quotes, and no null;
 *   - the graph does not have the word in that property, as it would have the country NA;
 *   - the property has nulls that the word may replace, or the file has no null in any column.
 *
 * A program writes all nulls in one way. So unless the first rows raise a doubt, the search ends at the file's first null, and most
 * files are read no further. The invariants of signs.h hold.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/signs.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"
#include <inttypes.h>

#define FIRST_ROWS      1024u
#define CANONICAL_BYTES 32u /* a stored value that is longer is none of the words */

static const struct {
    const char *text, *json;
} words[] = {{"\\N", "\"\\\\N\""}, {"NULL", "\"NULL\""}, {"NA", "\"NA\""}}; /* those of wk_is_null_word */

#define WORDS (sizeof words / sizeof *words)

typedef struct searched_column {
    const char *property; /* NULL: the column is not searched */
    bool has_typed;       /* among the first rows */
    bool has_null;
    imp_example found[WORDS];
} searched_column;

typedef struct word_search { /* in one table */
    imp_job *job;
    imp_stored_types types;   /* that its rows fill */
    searched_column *columns; /* NULL: the table is not searched */
    uint32_t count;
    bool has_null; /* in any column */
    bool goes_on;  /* after the first rows */
    bool ends_at_null;
} word_search;

/* ---- which columns ---- */

static sluice_status list_types(const imp_reading *reading, word_search *search, sluice_error *err)
{
    const char *name = imp_reading_name(reading);
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    if (!name) {
        search->types = reading->filled;
        return SLUICE_OK;
    }
    PF_TRY(st_source_find(imp_recalled_record(search->job)->schema, name, ST_WANT_ANY, &source, err));
    for (uint32_t i = 0; source && i < source->part_count && status == SLUICE_OK; i++)
        status =
            imp_stored_types_add(&search->job->arena, &search->types, (imp_stored_type){source->parts[i].type, 0}, err);
    st_source_close(source);
    return status;
}

static const char *find_nullable_text(const word_search *search, const imp_table *table, uint32_t column)
{
    for (size_t i = 0; i < search->types.count; i++) {
        const st_type_def *type = search->types.items[i].type;
        for (const st_property *each = type->properties; each < type->properties + type->property_count; each++) {
            const bool is_filled = imp_column_resembles(table, column, each->name);
            if (is_filled && each->type == ST_STRING && each->nullable && !st_property_is_hidden(each))
                return each->name;
        }
    }
    return NULL;
}

static sluice_status choose_columns(const imp_table *table, word_search *search, sluice_error *err)
{
    const imp_reading *reading = imp_recalled_reading(search->job, table);

    if (!reading || table->format != WK_FORMAT_CSV)
        return SLUICE_OK;
    PF_TRY(list_types(reading, search, err));
    search->count = table->count - table->partition_columns;
    for (uint32_t i = 0; i < search->count; i++) {
        const char *property = find_nullable_text(search, table, i);
        if (!property)
            continue;
        if (!search->columns)
            IMP_NEW(search->job, search->columns, search->count);
        search->columns[i].property = property;
    }
    return SLUICE_OK;
}

/* ---- the file ---- */

static sluice_status examine_row(void *context, imp_table *table, sluice_error *err)
{
    word_search *search = context;

    (void)err;
    for (uint32_t i = 0; i < search->count && !table->fault; i++) {
        const wk_cell *cell = &table->cells[i];
        searched_column *column = &search->columns[i];
        if (cell->kind == WK_CELL_NULL)
            search->has_null = column->has_null = true;
        if (!column->property || cell->kind != WK_CELL_BARE)
            continue;
        if (!search->goes_on && !column->has_typed)
            column->has_typed = wk_nature_of(&table->dialect.spelling, cell).typed;
        for (size_t w = 0; w < WORDS && imp_is_null_word(cell); w++)
            if (!column->found[w].shown && imp_equals((wk_name){cell->text, cell->length}, words[w].text))
                column->found[w] = imp_example_of(search->job, table, cell);
    }
    table->stop = search->ends_at_null && search->has_null;
    return SLUICE_OK;
}

static bool has_word_without_null(const word_search *search)
{
    for (uint32_t i = 0; i < search->count; i++)
        for (size_t w = 0; w < WORDS; w++)
            if (search->columns[i].found[w].shown && !search->columns[i].has_null)
                return true;
    return false;
}

static sluice_status examine_first_rows(imp_table *table, word_search *search, sluice_error *err)
{
    const imp_scan scan = {search->job, table, FIRST_ROWS, examine_row, search, .with_malformed = true};

    PF_TRY(imp_scan_run(&scan, err));
    const bool is_doubtful = has_word_without_null(search);
    search->goes_on = table->truncated && (is_doubtful || !search->has_null);
    search->ends_at_null = !is_doubtful;
    return SLUICE_OK;
}

static uint64_t count_searched_rows(void *context, const imp_table *table)
{
    const word_search *searches = context;
    return searches[table->number].goes_on ? IMP_ALL_ROWS : 0;
}

static sluice_status search_piece(void *context, imp_piece *piece, sluice_error *err)
{
    word_search *search = (word_search *)context + piece->scan.table->number;

    PF_TRY(imp_tally(search->job, &search->has_null, sizeof search->has_null, imp_merge_flags, err));
    for (searched_column *column = search->columns; column < search->columns + search->count; column++) {
        PF_TRY(imp_tally(search->job, &column->has_null, sizeof column->has_null, imp_merge_flags, err));
        for (size_t w = 0; w < WORDS && column->property; w++)
            PF_TRY(imp_tally(search->job, &column->found[w], sizeof *column->found, imp_merge_example, err));
    }
    piece->scan.each = examine_row;
    piece->scan.context = search;
    piece->scan.with_malformed = true;
    return imp_scan_run(&piece->scan, err);
}

static sluice_status search_files(imp_job *job, word_search *searches, sluice_error *err)
{
    bool goes_on = false;

    for (uint32_t i = 0; i < job->table_count; i++) {
        searches[i].job = job;
        PF_TRY(choose_columns(&job->tables[i], &searches[i], err));
        if (searches[i].columns)
            PF_TRY(examine_first_rows(&job->tables[i], &searches[i], err));
        goes_on |= searches[i].goes_on;
    }
    const imp_pass pass = {searches, count_searched_rows, .read = search_piece};
    return goes_on ? imp_pass_run(job, &pass, err) : SLUICE_OK;
}

/* ---- the graph ---- */

typedef struct stored_search {
    const char *json; /* of the word */
    pf_buffer value;
    uint64_t values; /* that were compared */
    bool is_found;
} stored_search;

static sluice_status compare_stored(void *context, st_element row, st_datum value, sluice_error *err)
{
    stored_search *search = context;

    (void)row;
    search->values++;
    if (value.length > CANONICAL_BYTES)
        return SLUICE_OK;
    search->value.length = 0;
    PF_TRY(st_canonical_to_json(value, true, &search->value, err));
    search->is_found = imp_equals((wk_name){(const char *)search->value.data, search->value.length}, search->json);
    return search->is_found ? SLUICE_CANCELLED : SLUICE_OK; /* that ends the scan */
}

typedef struct stored_facts { /* of a property */
    bool has_word;
    bool has_null; /* known only without the word */
} stored_facts;

static sluice_status find_stored_word(imp_job *job, const st_type_def *remembered, const char *property, size_t word,
                                      stored_facts *facts, sluice_error *err)
{
    stored_search search = {.json = words[word].json};
    st_table_reader *reader = NULL;
    st_snapshot *seen;
    uint64_t rows = 0;

    PF_TRY(imp_see(job, &seen, err));
    const st_type_def *type = st_schema_find_table(st_snapshot_view(seen)->schema, remembered->table);
    if (!type || st_type_find_property(type, property) < 0)
        return SLUICE_OK;
    const st_rule rule = {
        .kind = ST_RULE_UNIQUE, .scope = {type->edge, .type = type->name}, .properties = &property, .count = 1};
    PF_TRY(imp_record_read_of(job, type->name, property, IMP_FOR_ADVICE, &(uint32_t){0}, err));
    PF_TRY(st_snapshot_count(seen, type, &rows, err));
    PF_TRY(st_table_reader_get(seen, type->table, &reader, err));
    const sluice_status status = st_rule_scan(&rule, reader, NULL, (st_watch){0}, compare_stored, &search, err);
    pf_buffer_free(&search.value);
    facts->has_word |= search.is_found;
    facts->has_null |= search.values < rows;
    return search.is_found ? SLUICE_OK : status;
}

/* The word is a known value; or it is read as null since the property is about to get another type than text; or it replaces no
 * null, in a file that writes its nulls otherwise. */
static sluice_status explain_word(const word_search *search, const searched_column *column, size_t word,
                                  bool *ret_is_explained, sluice_error *err)
{
    stored_facts facts = {0};

    *ret_is_explained = false;
    for (size_t i = 0; i < search->types.count && !*ret_is_explained; i++) {
        const st_type_def *type = search->types.items[i].type;
        if (column->has_typed)
            PF_TRY(imp_may_retype(search->job, type, column->property, ret_is_explained, err));
        if (!*ret_is_explained)
            PF_TRY(find_stored_word(search->job, type, column->property, word, &facts, err));
        *ret_is_explained |= facts.has_word;
    }
    *ret_is_explained |= search->has_null && !facts.has_null;
    return SLUICE_OK;
}

/* One warning covers the table, since one flag does. */
static sluice_status warn_of_new_word(const imp_table *table, const word_search *search, sluice_error *err)
{
    char quoted[PF_WORD_BYTES];

    if (!search->columns || (search->ends_at_null && search->has_null))
        return SLUICE_OK;
    for (uint32_t i = 0; i < search->count; i++)
        for (size_t w = 0; w < WORDS; w++) {
            const searched_column *column = &search->columns[i];
            bool is_explained = true;
            if (column->found[w].shown && !column->has_null)
                PF_TRY(explain_word(search, column, w, &is_explained, err));
            if (is_explained)
                continue;
            op_warn(search->job->call, OP_WARN_READING_DOUBTFUL,
                    "warning: %s:%" PRIu64 ": column %s: %s is read as text, but it may be null, since the column "
                    "has no other null, and no stored row has that text; --null %s reads it as null",
                    table->given.path, column->found[w].line, table->columns[i].name, words[w].text,
                    pf_word(quoted, words[w].text));
            return SLUICE_OK;
        }
    return SLUICE_OK;
}

sluice_status imp_check_null_words(imp_job *job, sluice_error *err)
{
    sluice_error cause = {0};
    word_search *searches;

    if (!job->recall || job->options.dialect.null_token)
        return SLUICE_OK;
    IMP_NEW(job, searches, job->table_count + 1);
    sluice_status status = search_files(job, searches, &cause);
    if (status == SLUICE_INPUT_SYNTAX) /* the import reports that in its proper order */
        return SLUICE_OK;
    if (status != SLUICE_OK && err)
        *err = cause;
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
        status = warn_of_new_word(&job->tables[i], &searches[i], err);
    imp_forget_reads(job);
    return status;
}
