/*
 * Decides where the column names of each table are: in its first row, in another file, in an envelope, or nowhere.
 * A first row is taken for a header only on evidence; without evidence either way, import refuses the file.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/survey.h"
#include "platform/files/path.h"
#include "store/value/scalar.h"
#include "worker/ingest/tidy.h"

#define SAMPLE_ROWS  2000
#define COLUMNS_SEEN 64u /* of a table, for evidence */

#define TRIPLE_COLUMNS 4u /* at most, with a graph or a time */

#define HEADER_WORDS                                                                                                   \
    "id key name label type title from to src dst source target subject object head tail node1 node2 slug code "       \
    "weight value description category date url email _id _key _from _row_id ~id ~from"

typedef enum shape { SHAPE_TEXT, SHAPE_INTEGER, SHAPE_YEAR, SHAPE_TIME, SHAPE_OTHER, SHAPES } shape;

typedef struct evidence {
    imp_job *job;
    uint32_t set; /* of the values after the first row, in all tables; the next set: in several tables */
    struct {
        imp_values rest;
        uint64_t lower, foreign; /* later values: in lower case; that other tables have, too */
        uint64_t shapes[SHAPES];
    } columns[COLUMNS_SEEN];
    uint64_t numbered; /* later rows that start with their number, from 0 or 1 */
} evidence;

static bool is_lower_word(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if ((cell->text[i] < 'a' || cell->text[i] > 'z') && (i == 0 || !strchr("_12", cell->text[i])))
            return false;
    return cell->length > 0;
}

static shape shape_of(const imp_table *table, const wk_cell *cell, uint64_t *ret_integer)
{
    wk_nature nature = wk_nature_of(&table->dialect.spelling, cell);

    if (st_parse_u64(cell->text, cell->length, ret_integer) == ST_PARSE_OK)
        return *ret_integer >= 1800 && *ret_integer < 2200 ? SHAPE_YEAR : SHAPE_INTEGER;
    *ret_integer = UINT64_MAX;
    return !nature.typed                         ? SHAPE_TEXT
           : nature.natural & 1u << ST_INT64     ? SHAPE_INTEGER
           : nature.natural & 1u << ST_TIMESTAMP ? SHAPE_TIME
                                                 : SHAPE_OTHER;
}

static wk_cell first_cell(const imp_table *table, uint32_t column)
{
    const char *text = table->columns[column].heading;
    return (wk_cell){text[0] ? WK_CELL_BARE : WK_CELL_NULL, text, strlen(text)};
}

static bool is_header_word(const imp_job *job, const imp_table *table, uint32_t column)
{
    const st_type_def *known =
        job->base ? st_schema_find(job->base, table->given.type[0] ? table->given.type : table->stem) : NULL;
    const char *text = table->columns[column].heading;
    wk_heading heading = imp_heading_of(table, column);
    st_type type;

    return imp_is_one_of(text, strlen(text), HEADER_WORDS) || imp_has_word(&heading, "ID START_ID END_ID LABEL TYPE") ||
           wk_heading_type(&heading, &type) || (known && st_type_find_property(known, text) >= 0) ||
           imp_ends_in_id(text);
}

static bool names_endpoints(const imp_job *job, const imp_table *table)
{
    imp_column_pairs pairs;

    imp_find_pairs(job, table, &pairs);
    return pairs.count > 0;
}

static bool has_header_word(const imp_job *job, const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (is_header_word(job, table, i))
            return true;
    return names_endpoints(job, table);
}

bool imp_names_columns(const imp_job *job, const imp_table *table)
{
    uint32_t usual = 0;

    while (usual < table->count &&
           imp_is_one_of(table->columns[usual].heading, strlen(table->columns[usual].heading), HEADER_WORDS))
        usual++;
    return usual == table->count || names_endpoints(job, table);
}

static sluice_status collect_values(void *context, imp_table *table, sluice_error *err)
{
    evidence *e = context;
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN && !table->fault; i++) {
        imp_key *added;
        if (!imp_has_value(table, i))
            continue;
        PF_TRY(imp_key_set(e->job, &table->cells[i], ST_STRING, err));
        const imp_key *found = imp_key_find(e->job, e->set);
        PF_TRY(imp_key_add(e->job, e->set + (found && found->table != table->number), &added, err));
        if (added)
            added->table = table->number & 0xFFFFFF;
    }
    return SLUICE_OK;
}

/* A first row with a number in it is most likely data, too. */
static sluice_status collect_table(evidence *e, imp_table *table, sluice_error *err)
{
    imp_values first = {0};

    for (uint32_t i = 0; table->format == WK_FORMAT_CSV && i < table->count; i++) {
        table->cells[i] = first_cell(table, i);
        imp_values_add(e->job, &first, table, &table->cells[i]);
    }
    if (first.typed)
        PF_TRY(collect_values(e, table, err));
    return imp_scan_run(&(imp_scan){e->job, table, SAMPLE_ROWS, collect_values, e, .with_malformed = true}, err);
}

static sluice_status weigh_row(void *context, imp_table *table, sluice_error *err)
{
    evidence *e = context;
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN && !table->fault; i++) {
        imp_values_add(e->job, &e->columns[i].rest, table, &table->cells[i]);
        PF_TRY(imp_key_set(e->job, &table->cells[i], ST_STRING, err));
        uint64_t integer;
        e->columns[i].shapes[shape_of(table, &table->cells[i], &integer)]++;
        e->numbered += i == 0 && (integer == table->row || integer == table->row - 1);
        e->columns[i].lower += is_lower_word(&table->cells[i]);
        e->columns[i].foreign += imp_key_find(e->job, e->set + 1) != NULL;
    }
    return SLUICE_OK;
}

typedef enum verdict { IS_DATA, IS_DOUBTFUL, IS_HEADER } verdict;

/* Numbers and dates are names in wide tables: country,2019,2020. They are data if they resemble the values below. */
static verdict weigh_typed(const evidence *e, const imp_table *table)
{
    bool alike = false, labelled = false, period = false, series = false;
    uint64_t before = 0;

    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN; i++) {
        const uint64_t *below = e->columns[i].shapes, rows = e->columns[i].rest.count;
        wk_cell cell = first_cell(table, i);
        uint64_t integer, integers = below[SHAPE_INTEGER] + below[SHAPE_YEAR];
        shape own = shape_of(table, &cell, &integer);
        bool odd = labelled && (own == SHAPE_YEAR || own == SHAPE_TIME) && below[own] * 2 < rows;
        series |= odd && period && (own == SHAPE_TIME ? !below[own] : integer == before + 1 || integer + 1 == before);
        period |= odd;
        before = integer;
        labelled |= own == SHAPE_TEXT;
        alike |= own != SHAPE_TEXT && (rows < 2 || below[own] || (own != SHAPE_TIME && integers));
    }
    return series ? IS_HEADER : period || !alike ? IS_DOUBTFUL : IS_DATA;
}

/* ---- a first triple that looks like a header ---- */

typedef struct recurrence {         /* of the first row's cells, by column */
    uint64_t below[TRIPLE_COLUMNS]; /* in its own column */
    bool anywhere[TRIPLE_COLUMNS];
    uint64_t rows, prefixed[TRIPLE_COLUMNS]; /* later values with a colon, such as ex:knows */
    bool as_row;                             /* as where files were concatenated */
} recurrence;

static sluice_status find_recurrences(void *context, imp_table *table, sluice_error *err)
{
    recurrence *r = context;
    uint32_t same = 0;

    (void)err;
    r->rows += !table->fault;
    for (uint32_t i = 0; i < table->count && !table->fault; i++) {
        const wk_name value = {table->cells[i].text, table->cells[i].length};
        r->prefixed[i] += value.length > 0 && memchr(value.text, ':', value.length);
        for (uint32_t first = 0; first < table->count && value.length > 0; first++) {
            const bool equal = imp_equals(value, table->columns[first].heading);
            r->anywhere[first] |= equal;
            r->below[first] += equal && first == i;
            same += equal && first == i;
        }
    }
    r->as_row |= same == table->count;
    return SLUICE_OK;
}

/* Predicates such as rdf:type, rdfs:label and name are also usual names of columns. They are data if each such word
 * recurs below, or has a prefix like the values below while another cell of the row recurs. */
static sluice_status weigh_header_words(imp_job *job, imp_table *table, verdict *ret_verdict, sluice_error *err)
{
    recurrence r = {0};
    bool other_recurs = false, prefix_recurs = false, explained = true;

    *ret_verdict = IS_HEADER;
    if (job->schema_only || table->count < 3 || table->count > TRIPLE_COLUMNS || names_endpoints(job, table))
        return SLUICE_OK;
    PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, find_recurrences, &r, .with_malformed = true}, err));
    for (uint32_t i = 0; i < table->count; i++)
        other_recurs |= r.anywhere[i] && !is_header_word(job, table, i);
    for (uint32_t i = 0; i < table->count; i++) {
        const bool has_prefix = strchr(table->columns[i].heading, ':') && r.prefixed[i] * 2 > r.rows;
        prefix_recurs |= i == 1 && r.below[i] && strchr(table->columns[i].heading, ':');
        const bool recurs = r.below[i] > 0 && (r.below[i] * 20 >= r.rows || strchr(table->columns[i].heading, ':'));
        explained &= !is_header_word(job, table, i) || recurs || (has_prefix && (other_recurs || r.below[1]));
    }
    if (explained && !r.as_row)
        *ret_verdict = other_recurs || prefix_recurs ? IS_DATA : r.below[1] ? IS_DOUBTFUL : IS_HEADER;
    return SLUICE_OK;
}

/* ---- the decision ---- */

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
    else if (inner && !imp_states_delimiter(job, table))
        (void)imp_fail(
            table, 1, SLUICE_INPUT_SYNTAX,
            imp_format(job, "if that is several columns, add: --delimiter '%c'; if it is one: --delimiter ,", *inner),
            &question, "its only column is called \"%s\"", table->columns[0].heading);
    return question.code == SLUICE_OK ? SLUICE_OK : defer(job, table, "delimiter", &question, err);
}

/* The first row is a header if it has usual column names, text above numbers or dates, a series of years or dates
 * above other values, or an empty name above row numbers. It is data if its numbers resemble those below. A row of
 * text without a sign of a header is also data if even one of its cells recurs among the values of the inputs.
 * Failing that, such a row is a header if a column holds only values that several tables have, or if all its cells
 * are lowercase words while some column has no such word below. */
static sluice_status weigh_first_row(evidence *e, imp_table *table, verdict *ret_verdict, sluice_error *err)
{
    imp_job *job = e->job;
    bool named = has_header_word(job, table), above_typed = false, like_data = false, unlike_data = false,
         all_lower = true, other_case = false, typed = false;

    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN; i++) {
        wk_cell cell = first_cell(table, i);
        typed |= wk_nature_of(&table->dialect.spelling, &cell).typed;
    }
    *ret_verdict = IS_HEADER;
    if (imp_is_one_of(table->columns[0].heading, strlen(table->columns[0].heading), "id ~id :ID"))
        return SLUICE_OK;
    if (named)
        PF_TRY(weigh_header_words(job, table, ret_verdict, err));
    if (named && (!typed || *ret_verdict == IS_DATA))
        return SLUICE_OK;
    memset(e->columns, 0, sizeof e->columns);
    e->numbered = 0;
    PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, weigh_row, e, .with_malformed = true}, err));
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN; i++) {
        wk_cell cell = first_cell(table, i);
        const imp_values *rest = &e->columns[i].rest;
        if (cell.length == 0)
            continue;
        bool is_text = !wk_nature_of(&table->dialect.spelling, &cell).typed && !imp_is_null_word(&cell);
        PF_TRY(imp_key_set(job, &cell, ST_STRING, err));
        above_typed |= is_text && rest->typed > 0 && rest->typed * 10 >= (rest->count - rest->null_words) * 9;
        like_data |= !job->schema_only && imp_key_find(job, e->set);
        unlike_data |= rest->count > 1 && e->columns[i].foreign == rest->count;
        all_lower &= is_lower_word(&cell);
        other_case |= rest->count > 0 && e->columns[i].lower == 0;
    }
    verdict found = typed                                      ? weigh_typed(e, table)
                    : above_typed                              ? IS_HEADER
                    : like_data                                ? IS_DATA
                    : unlike_data || (all_lower && other_case) ? IS_HEADER
                                                               : IS_DOUBTFUL;
    if (found == IS_DATA && (named || above_typed))
        found = IS_DOUBTFUL;
    /* R and pandas leave the column of row numbers without a name. */
    if (!table->columns[0].heading[0] && e->numbered > 0 && e->numbered == e->columns[0].rest.count)
        found = IS_HEADER;
    *ret_verdict = found;
    return SLUICE_OK;
}

static bool is_all_text(const imp_table *table)
{
    for (uint32_t i = 0; i < table->count; i++) {
        const wk_cell cell = first_cell(table, i);
        if (wk_nature_of(&table->dialect.spelling, &cell).typed)
            return false;
    }
    return true;
}

/* `has_sibling`: another file of its type has a header row that would fit. */
static sluice_status decide_header(evidence *e, imp_table *table, bool has_sibling, bool *ret_header, sluice_error *err)
{
    imp_job *job = e->job;
    verdict found;

    PF_TRY(weigh_first_row(e, table, &found, err));
    *ret_header = found != IS_DATA;
    table->has_text_for_data = found == IS_DATA && is_all_text(table);
    if (found != IS_DOUBTFUL || job->schema_only || imp_remembers_header(job, table))
        return SLUICE_OK;
    sluice_error question = {0};
    (void)imp_fail(table, 1, SLUICE_INPUT_SYNTAX,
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
static sluice_status check_for_new_header(evidence *e, imp_table *table, sluice_error *err)
{
    verdict found;

    PF_TRY(weigh_first_row(e, table, &found, err));
    const bool is_doubtful = found != IS_DATA && is_all_text(table);
    const char mark = table->columns[0].heading[0];
    if (is_doubtful && (mark == '#' || mark == '%'))
        op_warn(e->job->call, OP_WARN_READING_DOUBTFUL,
                "warning: %s: the first row is read as data, as before, but it may be a comment; add --comment '%c' if "
                "it is one, and otherwise --no-header",
                table->given.path, mark);
    else if (is_doubtful)
        imp_warn_of_new_header(e->job, table->given.path);
    return set_header(e->job, table, false, err);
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
        if (table->cells[i].kind == WK_CELL_OBJECT && imp_is_one_of(name, strlen(name), IMP_ENVELOPES " start"))
            wrapped = !known || st_type_find_property(known, name) < 0;
        else if (imp_has_value(table, i) && !strchr("~@", name[0]))
            structural = imp_is_one_of(name, strcspn(name, "."),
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
        if (imp_shares_first_header(job, &job->tables[i]) ||
            (is_header_file(&job->tables[i]) && !job->schema_only && !imp_states_headers(job, &job->tables[i]))) {
            job->tables[i].next_owner = first;
            first = &job->tables[i];
        }
    return first;
}

/* The table whose header row names this one's columns. */
static const imp_table *header_owner(const imp_job *job, const imp_table *owners, const imp_table *table)
{
    for (const imp_table *other = owners; other; other = other->next_owner)
        if (are_parts(other, table) &&
            (imp_shares_first_header(job, table) || strcmp(other->columns[0].heading, table->columns[0].heading) != 0))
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
    evidence e = {.job = job, .set = job->sets + 1};
    imp_table *end = job->tables + job->table_count;
    const imp_table *owners = list_owners(job);
    bool doubt = false;

    job->sets += 2;
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->format == WK_FORMAT_CSV)
            PF_TRY(check_delimiter(job, table, !table->dialect.no_header && header_owner(job, owners, table) == table,
                                   err));
        if (table->format == WK_FORMAT_CSV && imp_had_no_header(job, table))
            PF_TRY(try_as_header(job, table, err));
        if (table->json) {
            PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, find_envelope, job, .with_malformed = true}, err));
            table->count = 0;
        }
        doubt |= table->format == WK_FORMAT_CSV && !imp_states_headers(job, table) && !table->dialect.no_header &&
                 !has_header_word(job, table);
    }
    for (imp_table *table = job->tables; doubt && table < end; table++)
        if (!table->doubt)
            PF_TRY(collect_table(&e, table, err));
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->format == WK_FORMAT_CSV && imp_had_no_header(job, table) && !table->dialect.no_header)
            PF_TRY(check_for_new_header(&e, table, err));
        if (table->format != WK_FORMAT_CSV || table->dialect.no_header || table->doubt)
            continue;
        const imp_table *owner = header_owner(job, owners, table);
        bool header = true;
        if (owner != table)
            PF_TRY(borrow_header(job, table, owner, err));
        else if (!imp_states_headers(job, table) && !imp_had_header(job, table))
            PF_TRY(decide_header(&e, table, find_sibling(job, table, table) != NULL, &header, err));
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
