/*
 * Decides where the column names of each table are: in its first row, in another file, in an envelope, or nowhere.
 * A first row is taken for a header only on evidence (first_row.h); without evidence either way, import refuses the file.
 */
#include "ops/input/import/first_row.h"
#include "ops/input/import/recall.h"
#include "platform/files/path.h"
#include "worker/ingest/tidy.h"

#define SAMPLE_ROWS 2000

/* Keeps a question that `field` answers, for imp_decide to ask together with all others. */
static sluice_status defer(imp_job *job, imp_table *table, const char *field, const sluice_error *question,
                           sluice_error *err)
{
    if (job->schema_only) {
        if (err)
            *err = *question;
        return question->code;
    }
    IMP_NEW(job, table->doubt, 1);
    *table->doubt = *question;
    table->doubted = field;
    return SLUICE_OK;
}

static sluice_status check_delimiter(imp_job *job, imp_table *table, bool has_own_header, sluice_error *err)
{
    const char *inner = has_own_header && table->count == 1 ? strpbrk(table->columns[0].heading, ";|\t") : NULL;
    sluice_error question = {0};

    if (table->dialect.rival)
        (void)imp_fail(table, 1, SLUICE_INPUT_SYNTAX,
                       imp_format(job, "choose one, for example: --delimiter '%c'", table->dialect.rival), &question,
                       "the delimiter may be '%c' or '%c'", table->dialect.delimiter, table->dialect.rival);
    else if (inner && !table->choices.has_delimiter)
        (void)imp_fail(
            table, 1, SLUICE_INPUT_SYNTAX,
            imp_format(job, "if that is several columns, add: --delimiter '%c'; if it is one: --delimiter ,", *inner),
            &question, "its only column is called \"%s\"", table->columns[0].heading);
    return question.code == SLUICE_OK ? SLUICE_OK : defer(job, table, "delimiter", &question, err);
}

/* `has_sibling`: another file of its type has a header row that would fit. `values`: see imp_collect_first_rows. */
static sluice_status decide_header(imp_job *job, imp_table *table, uint32_t values, bool has_sibling, bool *ret_header,
                                   sluice_error *err)
{
    const uint32_t line = table->dialect.skip_lines + 1;
    sluice_error question = {0};
    imp_first_row found;

    *ret_header = true;
    if (job->schema_only && imp_is_first_row_text(table)) /* a load takes it for the header, or refuses it (open.c) */
        return SLUICE_OK;
    PF_TRY(imp_judge_first_row(job, table, values, &found, err));
    *ret_header = found != IMP_ROW_DATA;
    if (found == IMP_ROW_DATA || found == IMP_ROW_HEADER || job->schema_only || imp_remembers_header(job, table))
        return SLUICE_OK;
    if (found == IMP_ROW_MAY_BE_TITLE) {
        (void)imp_fail(table, line, SLUICE_INPUT_SYNTAX,
                       imp_format(job,
                                  "if it is a title, add --skip-lines %u; if it names the columns, add --header each; "
                                  "if it is data, add --no-header",
                                  line),
                       &question, "this row may be a title, since the next looks like a header row");
        return defer(job, table, "skip-lines", &question, err);
    }
    (void)imp_fail(table, line, SLUICE_INPUT_SYNTAX,
                   has_sibling
                       ? "if it names the columns, add --header each; if only the first file of each type has a "
                         "header row, add --header first"
                       : "if it names the columns, add --header each; if it is data, add --no-header",
                   &question, "cannot tell whether the first row is a header");
    return defer(job, table, "header", &question, err);
}

static sluice_status set_header(imp_job *job, imp_table *table, bool has_header, sluice_error *err)
{
    table->dialect.no_header = !has_header;
    return imp_table_describe(job, table, err);
}

/* Until check_for_new_header. A row that is no valid header row is data, and may be skipped as a bad row. */
static sluice_status try_as_header(imp_job *job, imp_table *table, sluice_error *err)
{
    return set_header(job, table, true, NULL) == SLUICE_OK ? SLUICE_OK : set_header(job, table, false, err);
}

/* Earlier files had no header row, so this first row stays data. */
static sluice_status check_for_new_header(imp_job *job, imp_table *table, uint32_t values, sluice_error *err)
{
    imp_first_row found;

    PF_TRY(imp_judge_first_row(job, table, values, &found, err));
    const bool is_doubtful = found != IMP_ROW_DATA && imp_is_first_row_text(table);
    const char mark = table->columns[0].heading[0];
    if (is_doubtful && (mark == '#' || mark == '%'))
        op_warn(job->call, OP_WARN_READING_DOUBTFUL,
                "warning: %s: the first row is read as data, as before, but it may be a comment; add --comment '%c' if "
                "it is one, and otherwise --no-header",
                table->given.path, mark);
    else if (is_doubtful)
        imp_warn_of_new_header(job, table->given.path);
    return set_header(job, table, false, err);
}

void imp_warn_of_new_header(imp_job *job, const char *path)
{
    op_warn(
        job->call, OP_WARN_READING_DOUBTFUL,
        "warning: %s: the first row is read as data, as before, but it may be a header row; add --header each if it is "
        "one, and otherwise --no-header",
        path);
}

static sluice_status find_envelope(void *context, imp_table *table, sluice_error *err)
{
    const imp_job *job = context;
    const st_type_def *known = job->base ? st_schema_find(job->base, table->given.type) : NULL;
    bool wrapped = false, structural = !table->fault;

    (void)err;
    for (uint32_t i = 0; i < table->count && structural; i++) {
        const char *name = table->columns[i].name;
        if (table->cells[i].kind == WK_CELL_OBJECT && wk_is_one_of(name, strlen(name), IMP_ENVELOPES " start"))
            wrapped = !known || st_type_find_property(known, name) < 0;
        else if (imp_has_value(table, i) && !strchr("~@", name[0]))
            structural = wk_is_one_of(name, strcspn(name, "."),
                                      "id key type label labels edge from to start end source target group position "
                                      "selected classes undirected "
                                      "src dst start_id end_id startId endId startNode endNode");
    }
    table->envelope = wrapped && structural && !(job->schema_only && job->options.ignore_unknown);
    imp_follow_envelope(context, table);
    table->stop = wrapped || (!structural && !table->fault);
    return SLUICE_OK;
}

static bool are_parts(const imp_table *a, const imp_table *b)
{
    return a->format == WK_FORMAT_CSV && strcmp(a->given.type, b->given.type) == 0 &&
           (a->given.type[0] || strcmp(a->stem, b->stem) == 0);
}

static bool is_header_file(const imp_table *table)
{
    return strcasestr(pf_path_name(table->given.path), "header.") != NULL;
}

/* Links the tables whose header row may name the columns of others: all with --header first, or neo4j-admin's NAME_header.csv. */
static const imp_table *list_owners(imp_job *job)
{
    const imp_table *first = NULL;

    for (uint32_t i = job->table_count; i-- > 0;)
        if (job->tables[i].choices.shares_first_header ||
            (is_header_file(&job->tables[i]) && !job->schema_only && !job->tables[i].choices.has_header_rows)) {
            job->tables[i].next_owner = first;
            first = &job->tables[i];
        }
    return first;
}

/* The table whose header row names this one's columns. */
static const imp_table *header_owner(const imp_table *owners, const imp_table *table)
{
    for (const imp_table *other = owners; other; other = other->next_owner)
        if (are_parts(other, table) &&
            (table->choices.shares_first_header || strcmp(other->columns[0].heading, table->columns[0].heading) != 0))
            return other;
    return table;
}

static bool is_sibling(const imp_table *other, const imp_table *table)
{
    return are_parts(other, table) && !other->dialect.no_header && other->count == table->count;
}

/* The nearest part of the same width that has a header row, looking back first; NULL. Tables from `end` on are left out. */
static const imp_table *find_sibling(const imp_job *job, const imp_table *table, const imp_table *end)
{
    for (const imp_table *other = table; other > job->tables; other--)
        if (is_sibling(other - 1, table))
            return other - 1;
    for (const imp_table *other = table + 1; other < end; other++)
        if (is_sibling(other, table))
            return other;
    return NULL;
}

typedef struct quoting {
    bool found, contradicted;
} quoting;

static sluice_status find_quotes(void *context, imp_table *table, sluice_error *err)
{
    quoting *q = context;

    (void)err;
    q->contradicted |= table->fault != NULL;
    for (uint32_t i = 0; i < table->count && !table->fault; i++) {
        q->found |= table->cells[i].kind == WK_CELL_QUOTED;
        q->contradicted |= table->cells[i].kind == WK_CELL_BARE && table->cells[i].text[0] == '"';
    }
    return SLUICE_OK;
}

/* BioCypher writes the files of neo4j-admin with ; between fields, ' around text and | between the items of a list. */
static bool is_biocypher(const imp_table *table)
{
    return table->dialect.delimiter == ';' && table->dialect.quote == '\'';
}

/* Keeps single quotes if the rows have them and are well formed with them. Any other error recurs in the survey. */
static void try_single_quotes(imp_job *job, imp_table *table)
{
    quoting q = {0};
    char before = table->dialect.quote;

    table->dialect.quote = '\'';
    wk_input_prepare(&table->input, table->format);
    if (imp_table_describe(job, table, NULL) != SLUICE_OK ||
        imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, find_quotes, &q, .with_malformed = true}, NULL) !=
            SLUICE_OK ||
        !q.found || q.contradicted)
        table->dialect.quote = before;
}

static sluice_status borrow_header(imp_job *job, imp_table *table, const imp_table *owner, sluice_error *err)
{
    table->dialect.no_header = true;
    if (is_header_file(owner) && owner->dialect.delimiter == ';' && !wk_needs_tidying(table->format, &table->dialect)) {
        table->dialect.delimiter = ';'; /* quoted text may have hidden it from detection */
        if (!table->dialect.quote_given && !table->dialect.no_quote)
            try_single_quotes(job, table);
        wk_input_prepare(&table->input, table->format);
    }
    job->key.length = 0;
    for (uint32_t i = 0; i < owner->count; i++) {
        const char *text = owner->columns[i].heading;
        wk_heading heading = imp_heading_of(owner, i);
        if (is_biocypher(table) && heading.array && !heading.options.text)
            text = imp_format(job, "%s{separator:|}", text);
        PF_TRY(imp_put_field(&job->key, text, strlen(text), !text[0], err));
    }
    table->dialect.columns = imp_format(job, "%.*s", (int)job->key.length - 1, (const char *)job->key.data);
    return imp_table_describe(job, table, err);
}

sluice_status imp_find_headers(imp_job *job, sluice_error *err)
{
    const uint32_t values = job->sets + 1;
    imp_table *end = job->tables + job->table_count;
    const imp_table *owners = list_owners(job);
    bool doubt = false;

    job->sets += 2;
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->format == WK_FORMAT_CSV)
            PF_TRY(check_delimiter(job, table, !table->dialect.no_header && header_owner(owners, table) == table, err));
        if (table->format == WK_FORMAT_CSV && imp_had_no_header(table))
            PF_TRY(try_as_header(job, table, err));
        if (table->json) {
            PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, find_envelope, job, .with_malformed = true}, err));
            table->count = 0;
        }
        doubt |= table->format == WK_FORMAT_CSV && !table->choices.has_header_rows && !table->dialect.no_header &&
                 !imp_has_usual_name(job, table);
    }
    for (imp_table *table = job->tables; doubt && job->table_count > 1 && table < end; table++)
        if (!table->doubt)
            PF_TRY(imp_collect_first_rows(job, table, values, err));
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->format == WK_FORMAT_CSV && imp_had_no_header(table) && !table->dialect.no_header)
            PF_TRY(check_for_new_header(job, table, values, err));
        if (table->format != WK_FORMAT_CSV || table->dialect.no_header || table->doubt)
            continue;
        const imp_table *owner = header_owner(owners, table);
        bool header = true;
        if (owner != table)
            PF_TRY(borrow_header(job, table, owner, err));
        else if (!table->choices.has_header_rows && !imp_had_header(job, table))
            PF_TRY(decide_header(job, table, values, find_sibling(job, table, table) != NULL, &header, err));
        if (!header)
            PF_TRY(set_header(job, table, false, err));
    }
    for (imp_table *table = job->tables; table < end; table++) {
        bool nameless = table->format == WK_FORMAT_CSV && table->dialect.no_header && !table->dialect.columns;
        const imp_table *sibling = nameless ? find_sibling(job, table, end) : NULL;
        if (!sibling)
            continue;
        op_warn(job->call, OP_WARN_HEADER_BORROWED, "%s has no header row, so it takes that of %s%s", table->given.path,
                sibling->given.path, job->schema_only ? "; load it with --header first" : "");
        PF_TRY(borrow_header(job, table, sibling, err));
    }
    return SLUICE_OK;
}
