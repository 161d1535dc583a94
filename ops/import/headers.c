/*
 * Decides where the column names of each table are: in its first row, in another file, in an envelope, or nowhere.
 * A first row is taken for a header only on evidence; without evidence either way, import refuses the file.
 */
#include "ops/import/infer.h"

#define SAMPLE_ROWS  2000
#define COLUMNS_SEEN 64u /* of a table, for evidence */

#define HEADER_WORDS                                                                                                   \
    "id key name label type title from to src dst source target subject object head tail node1 node2 slug code "       \
    "weight value description category date url email _id _key _from _row_id ~id ~from"

typedef struct evidence {
    imp_job *job;
    uint32_t set; /* of the values after the first row, in all tables; the next set: in several tables */
    struct {
        imp_values rest;
        uint64_t lower, foreign; /* later values: in lower case; that other tables have, too */
    } columns[COLUMNS_SEEN];
} evidence;

static bool is_lower_word(const wk_cell *cell)
{
    for (size_t i = 0; i < cell->length; i++)
        if ((cell->text[i] < 'a' || cell->text[i] > 'z') && (i == 0 || !strchr("_12", cell->text[i])))
            return false;
    return cell->length > 0;
}

static bool has_header_word(const imp_job *job, const imp_table *table)
{
    const st_type_def *known =
        job->base ? st_schema_find(job->base, table->given.type[0] ? table->given.type : table->stem) : NULL;
    imp_layout layout = {0};
    st_type type;

    for (uint32_t i = 0; i < table->count; i++) {
        const char *text = table->columns[i].heading;
        wk_heading heading = imp_heading_of(table, i);
        size_t length = strlen(text);
        if (imp_is_one_of(text, length, HEADER_WORDS) || imp_has_word(&heading, "ID START_ID END_ID LABEL TYPE") ||
            wk_heading_type(&heading, &type) || (known && st_type_find_property(known, text) >= 0) ||
            imp_ends_in_id(text))
            return true;
    }
    imp_find_layout(job, table, &layout);
    return layout.ends[0] != IMP_NONE;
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
        table->cells[i] = (wk_cell){WK_CELL_BARE, table->columns[i].heading, strlen(table->columns[i].heading)};
        imp_values_add(e->job, &first, table, &table->cells[i]);
    }
    if (first.typed)
        PF_TRY(collect_values(e, table, err));
    return imp_scan_run(&(imp_scan){e->job, table, SAMPLE_ROWS, collect_values, e, true}, err);
}

static sluice_status weigh_row(void *context, imp_table *table, sluice_error *err)
{
    evidence *e = context;
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN && !table->fault; i++) {
        imp_values_add(e->job, &e->columns[i].rest, table, &table->cells[i]);
        PF_TRY(imp_key_set(e->job, &table->cells[i], ST_STRING, err));
        e->columns[i].lower += is_lower_word(&table->cells[i]);
        e->columns[i].foreign += imp_key_find(e->job, e->set + 1) != NULL;
    }
    return SLUICE_OK;
}

static sluice_status decide_header(evidence *e, imp_table *table, bool *ret_header, sluice_error *err)
{
    imp_job *job = e->job;
    bool named = has_header_word(job, table), above_typed = false, like_data = false, unlike_data = false,
         all_lower = true, other_case = false;
    uint32_t typed = 0;

    memset(e->columns, 0, sizeof e->columns);
    if (!named)
        PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, weigh_row, e, true}, err));
    for (uint32_t i = 0; i < table->count && i < COLUMNS_SEEN; i++) {
        const char *text = table->columns[i].heading;
        wk_cell cell = {text[0] ? WK_CELL_BARE : WK_CELL_NULL, text, strlen(text)};
        const imp_values *rest = &e->columns[i].rest;
        imp_values first = {0};
        imp_values_add(job, &first, table, &cell);
        bool is_text = first.impossible == ~(1u << ST_STRING);
        PF_TRY(imp_key_set(job, &cell, ST_STRING, err));
        typed += first.impossible && !is_text;
        above_typed |= is_text && rest->typed > 0 && rest->typed * 10 >= (rest->count - rest->null_words) * 9;
        like_data |= !job->schema_only && imp_key_find(job, e->set);
        unlike_data |= rest->count > 1 && e->columns[i].foreign == rest->count;
        all_lower &= is_lower_word(&cell);
        other_case |= rest->count > 0 && e->columns[i].lower == 0;
    }
    *ret_header = named || above_typed || (!typed && !like_data);
    if (job->schema_only || !*ret_header ||
        (!typed && (named || above_typed || unlike_data || (all_lower && other_case))) ||
        imp_is_one_of(table->columns[0].heading, strlen(table->columns[0].heading), "id ~id :ID"))
        return SLUICE_OK;
    return imp_fail(table, 1, SLUICE_INPUT_SYNTAX,
                    "if it names the columns, add --header each; if it is data, add --no-header", err,
                    "cannot tell whether the first row is a header");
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
    table->stop = wrapped || (!structural && !table->fault);
    return SLUICE_OK;
}

/* The table whose header row also names this one's columns: by --header first, or neo4j-admin's NAME_header.csv. */
static const imp_table *header_owner(const imp_job *job, const imp_table *table)
{
    for (const imp_table *other = job->tables; other < job->tables + job->table_count; other++)
        if (other->format == WK_FORMAT_CSV && strcmp(other->given.type, table->given.type) == 0 &&
            (table->given.type[0] || strcmp(other->stem, table->stem) == 0) &&
            (job->options.dialect.header_first_only ||
             (strcasestr(imp_base_name(other->given.path), "header.") && !job->schema_only &&
              !imp_option(job, "header")->given && strcmp(other->columns[0].heading, table->columns[0].heading) != 0)))
            return other;
    return table;
}

static sluice_status borrow_header(imp_job *job, imp_table *table, const imp_table *owner, sluice_error *err)
{
    job->key.length = 0;
    for (uint32_t i = 0; i < owner->count; i++)
        PF_TRY(imp_put_field(&job->key, owner->columns[i].heading, strlen(owner->columns[i].heading), false, err));
    table->dialect.columns = imp_format(job, "%.*s", (int)job->key.length - 1, (const char *)job->key.data);
    return SLUICE_OK;
}

sluice_status imp_find_headers(imp_job *job, sluice_error *err)
{
    evidence e = {.job = job, .set = job->sets + 1};
    imp_table *end = job->tables + job->table_count;
    bool doubt = false, stated = imp_option(job, "header")->given;

    job->sets += 2;
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->json) {
            PF_TRY(imp_scan_run(&(imp_scan){job, table, SAMPLE_ROWS, find_envelope, job, true}, err));
            table->count = 0;
        }
        doubt |= table->format == WK_FORMAT_CSV && !stated && !table->dialect.no_header && !has_header_word(job, table);
    }
    for (imp_table *table = job->tables; doubt && table < end; table++)
        PF_TRY(collect_table(&e, table, err));
    for (imp_table *table = job->tables; table < end; table++) {
        if (table->format != WK_FORMAT_CSV || table->dialect.no_header)
            continue;
        if (table->count == 1 && strpbrk(table->columns[0].heading, ";|\t") && !job->options.dialect.delimiter)
            return imp_fail(table, 1, SLUICE_INPUT_SYNTAX,
                            imp_format(job,
                                       "if that is several columns, add: --delimiter '%c'; if it is one: --delimiter ,",
                                       *strpbrk(table->columns[0].heading, ";|\t")),
                            err, "its only column is called \"%s\"", table->columns[0].heading);
        const imp_table *owner = header_owner(job, table);
        bool header = owner == table;
        if (!header)
            PF_TRY(borrow_header(job, table, owner, err));
        else if (!stated)
            PF_TRY(decide_header(&e, table, &header, err));
        table->dialect.no_header = !header;
        PF_TRY(imp_table_describe(job, table, err));
    }
    return SLUICE_OK;
}
