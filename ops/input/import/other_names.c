/* See ops/input/import/other_names.h. */
#include "ops/input/import/other_names.h"
#include "ops/input/import/first_row.h"
#include "ops/input/import/head.h"
#include "ops/input/import/recall.h"
#include "store/format/utf8.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/tidy.h"
#include <stdlib.h>

#define SAMPLE_ROWS 200u

typedef struct format_evidence {
    wk_name item;         /* of the record, which gives the format; empty for a flag */
    bool is_supported;    /* a value fits it, and lacks the standard form */
    bool is_contradicted; /* a value has only the standard form */
    bool has_rival;       /* another file of the type had another format */
} format_evidence;

typedef struct column_formats {
    const char *name;
    bool is_text;
    wk_spelling spelling;
    size_t of_dates, of_numbers; /* its evidence, among fitting.formats */
} column_formats;

enum { DATE_FLAG, DECIMAL_FLAG, FLAGS }; /* the first of fitting.formats */

typedef struct fitting {
    imp_job *job;
    const char *type;
    const imp_reading *reading;
    const load_input *file;
    wk_dialect stated; /* by the request */
    wk_dialect kept;   /* the remembered flags that hold so far */
    bool has_semicolons;
    PF_ARRAY(format_evidence) formats;
    PF_ARRAY(column_formats) columns;
} fitting;

/* ---- the formats of dates and numbers ---- */

/* That of the column's item, or else of the flags. */
static wk_spelling find_spelling(const fitting *f, const wk_dialect *dialect, const char *column, wk_name *ret_item)
{
    const wk_column_type given = wk_find_column_type(dialect, f->type, column);
    const bool is_for_times = strstr(given.heading, "{format:") || strstr(given.heading, "{epoch:");
    wk_target target = {0};

    *ret_item = given.item;
    if (!given.item.text)
        return dialect->spelling;
    const wk_heading kind = wk_heading_split(given.heading, strlen(given.heading));
    if (wk_heading_style(kind, is_for_times ? ST_TIMESTAMP : ST_FLOAT64, &target))
        target.spelling = (wk_spelling){0};
    if (target.spelling.date_format)
        target.spelling.date_format = imp_format(f->job, "%s", target.format);
    free(target.format);
    return target.spelling;
}

static void note_rivals(fitting *f, const column_formats *column)
{
    const imp_record *record = imp_recalled_record(f->job);
    const wk_spelling *own = &column->spelling;
    wk_name item;

    for (size_t i = 0; i < record->readings.count; i++) {
        if (!imp_have_same_target(&record->readings.items[i], f->reading))
            continue;
        const wk_spelling other = find_spelling(f, &record->readings.items[i].dialect, column->name, &item);
        if (own->date_format && other.date_format && strcmp(own->date_format, other.date_format) != 0)
            f->formats.items[column->of_dates].has_rival = true;
        if ((own->decimal_comma && other.thousands) || (own->thousands && other.decimal_comma))
            f->formats.items[column->of_numbers].has_rival = true;
    }
}

static bool is_stored_as_text(const fitting *f, const char *column)
{
    const st_schema *schema = imp_recalled_record(f->job)->schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (uint32_t i = 0; imp_has_filled(f->reading, type) && i < type->property_count; i++)
            if (wk_is_loosely(&(wk_name){column, strlen(column)}, type->properties[i].name))
                return type->properties[i].type == ST_STRING;
    return false;
}

static sluice_status add_column(fitting *f, wk_name name, sluice_error *err)
{
    column_formats column = {imp_format(f->job, "%.*s", (int)name.length, name.text), .of_dates = DATE_FLAG,
                             .of_numbers = DECIMAL_FLAG};
    wk_name item;

    column.is_text = is_stored_as_text(f, column.name);
    column.spelling = find_spelling(f, &f->kept, column.name, &item);
    if (item.text) {
        column.of_dates = column.of_numbers = f->formats.count;
        PF_TRY(PF_ARRAY_PUSH(&f->formats, err, (format_evidence){.item = item}));
    }
    note_rivals(f, &column);
    return PF_ARRAY_PUSH(&f->columns, err, column);
}

static bool fits(const fitting *f, const wk_spelling *spelling, st_type type, wk_name value)
{
    st_datum parsed;

    return wk_parse_spelled(spelling, true, type, (st_text_style){0}, (st_datum){value.text, value.length},
                            &f->job->datum, &parsed, NULL) == SLUICE_OK;
}

static bool fits_kind(const fitting *f, const wk_spelling *spelling, bool is_time, wk_name value)
{
    if (is_time)
        return fits(f, spelling, ST_DATE, value) || fits(f, spelling, ST_TIMESTAMP, value);
    return fits(f, spelling, ST_FLOAT64, value);
}

static void note_value(fitting *f, const column_formats *column, wk_name value)
{
    for (int is_time = 0; is_time < 2 && !column->is_text; is_time++) {
        if (!wk_spelling_applies(&column->spelling, is_time ? ST_DATE : ST_FLOAT64))
            continue;
        format_evidence *evidence = &f->formats.items[is_time ? column->of_dates : column->of_numbers];
        const bool has_format = fits_kind(f, &column->spelling, is_time, value);
        const bool is_standard = fits_kind(f, &(wk_spelling){0}, is_time, value);
        evidence->is_supported |= has_format && !is_standard;
        evidence->is_contradicted |= is_standard && !has_format;
    }
}

static bool holds(const format_evidence *evidence)
{
    return !evidence->has_rival && (evidence->is_supported || !evidence->is_contradicted);
}

static bool contains(wk_name item, const char *text)
{
    return memmem(item.text, item.length, text, strlen(text)) != NULL;
}

static bool item_holds(const fitting *f, wk_name item)
{
    const wk_spelling *flags = &f->reading->dialect.spelling;
    const bool has_found_marks = contains(item, "={") && !contains(item, "={format:") && !contains(item, "={null:");
    /* There the loader asks about a point that may separate thousands, as an import does in a file of another name. */
    const bool needs_support = has_found_marks && f->has_semicolons;

    if ((has_found_marks && flags->decimal_comma) || (contains(item, "={format:") && flags->date_format))
        return false; /* the flag has replaced it */
    for (size_t i = FLAGS; i < f->formats.count; i++) {
        const format_evidence *evidence = &f->formats.items[i];
        if (evidence->item.text == item.text && (!holds(evidence) || (needs_support && !evidence->is_supported)))
            return false;
    }
    return true;
}

static void drop_unfit_formats(fitting *f)
{
    const char *items = NULL;

    if (!holds(&f->formats.items[DATE_FLAG]))
        f->kept.spelling.date_format = NULL;
    if (!holds(&f->formats.items[DECIMAL_FLAG]))
        f->kept.spelling.decimal_comma = false;
    for (const char *at = f->kept.column_types; at; at = at[0] ? at + 1 : NULL) {
        const wk_name item = {at, strcspn(at, "\n")};
        if (item_holds(f, item))
            items = imp_format(f->job, "%s%s%.*s", items ? items : "", items ? "\n" : "", (int)item.length, item.text);
        at += item.length;
    }
    f->kept.column_types = items;
}

/* ---- JSON ---- */

static sluice_status note_members(fitting *f, const st_node *record, sluice_error *err)
{
    IMP_EACH (const st_node, member, record->first) {
        if (member->kind != ST_NODE_STRING || !member->name)
            continue;
        size_t at = 0;
        while (at < f->columns.count && strcmp(f->columns.items[at].name, member->name) != 0)
            at++;
        if (at == f->columns.count)
            PF_TRY(add_column(f, (wk_name){member->name, member->name_length}, err));
        note_value(f, &f->columns.items[at], (wk_name){member->text, member->length});
    }
    return SLUICE_OK;
}

static sluice_status note_lines(fitting *f, const imp_head *h, sluice_error *err)
{
    size_t offset = 0;
    wk_name line;

    for (uint32_t row = 0; row < SAMPLE_ROWS && imp_head_next_line(h, &offset, &line); row++) {
        st_tree *tree = NULL;
        const char *problem;
        uint64_t place;
        if (st_tree_parse(line.text, line.length, UINT32_MAX, &tree, &problem, &place, NULL) != SLUICE_OK)
            continue; /* the load reports it */
        const sluice_status status = note_members(f, st_tree_root(tree), err);
        st_tree_free(tree);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static bool is_utf8(const imp_head *h)
{
    return st_utf8_is_valid((const char *)h->text.data, h->text.length);
}

static sluice_status fit_json(fitting *f, wk_packing packing, sluice_error *err)
{
    imp_head h;

    sluice_status status = imp_head_open_lines(f->file, packing, f->stated.encoding, &h, err);
    if (status == SLUICE_OK && !is_utf8(&h))
        f->kept.encoding = f->reading->dialect.encoding;
    if (status == SLUICE_OK)
        status = note_lines(f, &h, err);
    imp_head_close(&h);
    drop_unfit_formats(f);
    return status;
}

/* ---- CSV ---- */

typedef struct head_look { /* under one dialect */
    bool is_readable, is_utf8, has_usual_name, has_quotes;
    char delimiter;
    uint32_t known; /* columns with a remembered name */
    uint64_t malformed;
} head_look;

static sluice_status note_form(void *context, imp_table *table, sluice_error *err)
{
    head_look *look = context;

    (void)err;
    look->malformed += table->fault != NULL;
    for (uint32_t i = 0; i < table->count && !table->fault; i++)
        look->has_quotes |= table->cells[i].kind == WK_CELL_QUOTED;
    return SLUICE_OK;
}

static wk_dialect with_request(const fitting *f, const wk_dialect *remembered)
{
    wk_dialect dialect = f->stated;

    imp_dialect_overlay(&dialect, remembered);
    imp_dialect_overlay(&dialect, &f->stated);
    return dialect;
}

static sluice_status examine_head(const fitting *f, const wk_dialect *remembered, head_look *ret_look,
                                  sluice_error *err)
{
    const wk_dialect dialect = with_request(f, remembered);
    sluice_error cause = {0};
    imp_head h;

    *ret_look = (head_look){0};
    sluice_status status = imp_head_open(f->job, f->file, &dialect, &h, &cause);
    if (status == SLUICE_OK)
        status = imp_scan_run(&(imp_scan){f->job, &h.table, SAMPLE_ROWS, note_form, ret_look, .with_malformed = true},
                              &cause);
    if (status == SLUICE_OK) {
        ret_look->is_readable = true;
        ret_look->is_utf8 = is_utf8(&h);
        ret_look->has_usual_name = imp_has_usual_name(f->job, &h.table);
        ret_look->delimiter = h.table.dialect.delimiter;
        for (uint32_t i = 0; i < h.table.count; i++)
            ret_look->known += imp_is_remembered_column(f->job, f->reading, &h.table, i);
    }
    imp_head_close(&h);
    return imp_fail_unless_misfit(status, &cause, err);
}

static bool has_layout(const imp_reading *reading)
{
    const wk_dialect *dialect = &reading->dialect;

    return dialect->no_header || dialect->skip_lines > 0 || dialect->encoding || dialect->comment ||
           reading->has_stated_delimiter || reading->has_stated_quote;
}

static sluice_status needs_layout(const fitting *f, const head_look *plain, bool *ret_needs, sluice_error *err)
{
    const bool states_layout =
        f->stated.no_header || imp_option(f->job, "header")->given || imp_option(f->job, "skip-lines")->given;
    head_look remembered;

    if (plain->known > 0 || states_layout || !has_layout(f->reading))
        return SLUICE_OK;
    PF_TRY(examine_head(f, &f->reading->dialect, &remembered, err));
    if (f->reading->dialect.no_header)
        *ret_needs = remembered.is_readable && remembered.malformed == 0 && !plain->has_usual_name;
    else
        *ret_needs = remembered.known > 0;
    return SLUICE_OK;
}

/* The quote, the escape and the comment. */
static sluice_status fit_marks(fitting *f, const head_look *plain, sluice_error *err)
{
    const wk_dialect *old = &f->reading->dialect;
    wk_dialect marked = f->kept;
    head_look look;

    marked.escape = old->escape;
    marked.comment = old->comment;
    if (!f->stated.quote && !f->stated.no_quote) {
        marked.no_quote = old->no_quote;
        if (f->reading->has_stated_quote)
            marked.quote = old->quote;
    }
    if (imp_dialects_are_equal(&marked, &f->kept))
        return SLUICE_OK;
    PF_TRY(examine_head(f, &marked, &look, err));
    const bool has_other_delimiter = old->delimiter && old->delimiter != look.delimiter;
    const bool has_other_quotes = marked.quote && plain->has_quotes && !look.has_quotes;
    const bool is_worse = look.known < plain->known || (plain->is_readable && look.malformed > plain->malformed);
    if (look.is_readable && !has_other_delimiter && !has_other_quotes && !is_worse)
        f->kept = marked;
    return SLUICE_OK;
}

static sluice_status note_cells(void *context, imp_table *table, sluice_error *err)
{
    fitting *f = context;

    (void)err;
    for (uint32_t i = 0; i < table->count && !table->fault; i++)
        if (imp_has_value(table, i))
            note_value(f, &f->columns.items[i], (wk_name){table->cells[i].text, table->cells[i].length});
    return SLUICE_OK;
}

static sluice_status fit_formats(fitting *f, sluice_error *err)
{
    const wk_dialect dialect = with_request(f, &f->kept);
    imp_head h;

    sluice_status status = imp_head_open(f->job, f->file, &dialect, &h, err);
    f->has_semicolons = h.table.dialect.delimiter == ';';
    if (h.table.dialect.delimiter == ',' && f->reading->dialect.delimiter != ',')
        f->kept.spelling.decimal_comma = false; /* between commas, a point is decimal */
    for (uint32_t i = 0; status == SLUICE_OK && i < h.table.count; i++)
        status = add_column(f, imp_heading_of(&h.table, i).name, err);
    if (status == SLUICE_OK)
        status = imp_scan_run(&(imp_scan){f->job, &h.table, SAMPLE_ROWS, note_cells, f, .with_malformed = true}, err);
    imp_head_close(&h);
    drop_unfit_formats(f);
    return status;
}

static sluice_status fit_csv(fitting *f, bool *ret_is_version, sluice_error *err)
{
    head_look plain;

    PF_TRY(examine_head(f, &f->kept, &plain, err));
    PF_TRY(needs_layout(f, &plain, ret_is_version, err));
    if (*ret_is_version)
        return SLUICE_OK;
    if (!plain.is_utf8)
        f->kept.encoding = f->reading->dialect.encoding;
    PF_TRY(fit_marks(f, &plain, err));
    return fit_formats(f, err);
}

/* ---- the file ---- */

static bool was_read_as(const imp_reading *reading, const char *formats)
{
    const char *format = reading->dialect.format ? reading->dialect.format : reading->format;

    return wk_is_one_of(format, strlen(format), formats);
}

static sluice_status fit_file(fitting *f, bool *ret_is_version, sluice_error *err)
{
    const wk_source source = load_file_source(f->file);
    wk_dialect resolved;
    wk_format format;
    wk_packing packing;

    for (int i = 0; i < FLAGS; i++)
        PF_TRY(PF_ARRAY_PUSH(&f->formats, err, (format_evidence){0}));
    PF_TRY(wk_dialect_resolve(&f->stated, f->file->path, &resolved, &format, &packing, err));
    /* Text that is unreadable without the remembered flags stays CSV. */
    const sluice_status detected = wk_detect(&source, f->file->path, false, &packing, &format, &resolved, NULL);
    if (format == WK_FORMAT_CSV && was_read_as(f->reading, "csv tsv"))
        return fit_csv(f, ret_is_version, err);
    if (format == WK_FORMAT_JSONL && detected == SLUICE_OK && was_read_as(f->reading, "json jsonl ndjson"))
        return fit_json(f, packing, err);
    f->kept = (wk_dialect){0};
    return SLUICE_OK;
}

/* The loader leaves the words for null to a remembered dialect, but they belong to the properties, and hold for every file. */
static void keep_null_words(fitting *f)
{
    const imp_record *record = imp_recalled_record(f->job);
    const st_type_def *type = st_schema_find(record->schema, f->type + (f->type[0] == ':'));
    wk_dialect *kept = &f->kept;

    for (size_t i = 0; type && i < record->readings.count; i++)
        if (record->readings.items[i].dialect.null_words && imp_has_filled(&record->readings.items[i], type))
            kept->null_words = true;
    for (uint32_t i = 0; type && !kept->null_words && i < type->property_count; i++) {
        const st_property *property = &type->properties[i];
        if (property->type != ST_STRING || !property->guess ||
            wk_find_type_item(kept->column_types, f->type, property->name).item.text)
            continue;
        kept->column_types = imp_format(f->job, ".%s={null:words}%s%s", property->name, kept->column_types ? "\n" : "",
                                        kept->column_types ? kept->column_types : "");
    }
}

static bool is_plain(const wk_dialect *dialect)
{
    return imp_dialects_are_equal(dialect, &(wk_dialect){0});
}

sluice_status imp_fit_reading(imp_job *job, co_load_input *input, const imp_reading *latest, bool *ret_is_version,
                              sluice_error *err)
{
    const wk_dialect *old = &latest->dialect;
    load_input file;
    fitting f = {job, imp_without_type_prefix(input->type), latest, &file, .stated = imp_stated_dialect(job, input)};
    sluice_error cause = {0};
    wk_dialect *defaults;

    f.kept = (wk_dialect){.null_token = old->null_token,
                          .spelling = old->spelling,
                          .quoted_nulls = old->quoted_nulls && !latest->has_guessed_quotes,
                          .column_types = old->column_types,
                          .short_rows = old->short_rows,
                          .trim = old->trim};
    *ret_is_version = false;
    if (is_plain(&f.kept) && !has_layout(latest) && !old->escape && !old->no_quote)
        return SLUICE_OK;
    sluice_status status = imp_open_for_head(job, input, &file, &cause);
    if (status == SLUICE_OK && file.file)
        status = fit_file(&f, ret_is_version, &cause);
    pf_input_close(file.file);
    PF_ARRAY_FREE(&f.formats);
    PF_ARRAY_FREE(&f.columns);
    if (status != SLUICE_OK || *ret_is_version || is_plain(&f.kept))
        return imp_fail_unless_misfit(status, &cause, err);
    keep_null_words(&f);
    IMP_NEW(job, defaults, 1);
    *defaults = with_request(&f, &f.kept);
    input->defaults = defaults;
    return SLUICE_OK;
}
