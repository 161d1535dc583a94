/*
 * LOAD CSV. It holds one record at a time. The slots after its variable's are those of linenumber() and file().
 * The clause's arguments name the columns that the statement reads. A header that would make them null by accident is refused,
 * and so is a row that would lose values. No row is skipped, so one that is no data, such as a total, is refused if it would be written.
 */
#include "query/run/run.h"

#include "query/run/csv_reader.h"
#include <utf8proc.h>

#define HEADER_HINT "give the file's delimiter, as in FIELDTERMINATOR ';', and remove any lines above its header"

typedef struct loading {
    const qy_csv_reader *reader;
    qy_csv *file;
    qy_value name;
    qy_value header; /* a map from each name to its position */
    uint32_t width;  /* of the header, up to its last name */
    int64_t records;
    pf_arena record;
} loading;

static void close_file(void *own)
{
    loading *load = own;
    if (load->reader)
        load->reader->close(load->file);
    pf_arena_free(&load->record);
}

/* Fails for the current record. `safe` has none of the user's words. */
static sluice_status refuse(qy_run *run, const loading *load, const char *safe, const char *text, const char *hint)
{
    if (!text)
        return pf_fail_memory(run->cx.err);
    (void)pf_fail_private(run->cx.err, SLUICE_INPUT_SYNTAX, safe, "%.*s:%llu: %s", (int)load->name.length,
                          load->name.text, (unsigned long long)load->reader->line(load->file), text);
    pf_hint(run->cx.err, "%s", hint);
    return SLUICE_INPUT_SYNTAX;
}

/* ---- the header ---- */

static bool is_same_name(qy_value a, qy_value b)
{
    return a.length == b.length && memcmp(a.text, b.text, a.length) == 0;
}

static bool is_read(const qy_clause *clause, qy_value name)
{
    QY_EACH (read, clause->arguments)
        if (is_same_name(qy_csv_column(*read), name))
            return true;
    return false;
}

/* A name without its case, Unicode form, spaces, separators and quotes. The caller frees it. NULL: no memory. */
static char *simplify(qy_value name)
{
    utf8proc_uint8_t *folded = NULL;
    size_t kept = 0;
    const utf8proc_ssize_t length =
        utf8proc_map((const utf8proc_uint8_t *)name.text, (utf8proc_ssize_t)name.length, &folded,
                     UTF8PROC_COMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD | UTF8PROC_IGNORE);

    if (length < 0)
        return NULL;
    for (utf8proc_ssize_t i = 0; i < length; i++)
        if (folded[i] > ' ' && !strchr("_-.'\"", folded[i]))
            folded[kept++] = folded[i];
    folded[kept] = '\0';
    return (char *)folded;
}

/* For a column that the header lacks: fails if the header has it in a spelling that the statement never reads. */
static sluice_status check_spelling(qy_run *run, const qy_clause *clause, loading *load, qy_value wanted)
{
    char *simple = simplify(wanted);
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < load->header.length && status == SLUICE_OK; i++) {
        const qy_value name = load->header.entries[i].key;
        char *other = simplify(name);
        if (!simple || !other)
            status = pf_fail_memory(run->cx.err);
        else if (strcmp(simple, other) == 0 && !is_read(clause, name))
            status = refuse(run, load, "the header spells a column differently from the statement",
                            pf_arena_format(&load->record,
                                            "the statement reads the column `%.*s`, but the header has `%.*s`",
                                            (int)wanted.length, wanted.text, (int)name.length, name.text),
                            "use the header's spelling, in backticks; or correct the header");
        else
            status = qy_tick(run, name.length);
        free(other);
    }
    free(simple);
    return status;
}

/* A statement may rely on null for an optional column, so one that is simply absent gets only a warning here (csv_absent.c). */
static sluice_status check_columns(qy_run *run, const qy_clause *clause, loading *load)
{
    qy_value absent = qy_null();
    bool has_one = false;

    QY_EACH (read, clause->arguments) {
        if (qy_map_find(load->header, qy_csv_column(*read))) {
            has_one = true;
            continue;
        }
        PF_TRY(check_spelling(run, clause, load, qy_csv_column(*read)));
        PF_TRY(qy_note_absent_column(run, *read));
        if (absent.kind == QY_NULL)
            absent = qy_csv_column(*read);
    }
    if (absent.kind == QY_NULL)
        return SLUICE_OK;
    if (!has_one)
        return refuse(run, load, "the header has none of the columns that the statement reads",
                      pf_arena_format(&load->record,
                                      "the header has none of the columns that the statement reads, such as `%.*s`",
                                      (int)absent.length, absent.text),
                      HEADER_HINT);
    if (!run->warning)
        run->warning = pf_arena_format(&run->arena, "%.*s has no column `%.*s`, so it is null", (int)load->name.length,
                                       load->name.text, (int)absent.length, absent.text);
    return run->warning ? SLUICE_OK : pf_fail_memory(run->cx.err);
}

/* A map holds one value for a name. A statement that names no column takes the whole row. */
static sluice_status check_repeats(qy_run *run, const qy_clause *clause, loading *load, qy_value names)
{
    for (uint32_t i = 0; i < load->width && load->header.length < load->width; i++) {
        const qy_value name = names.items[i];
        if (name.kind == QY_NULL || qy_map_find(load->header, name)->integer == i)
            continue;
        if (clause->arguments.count == 0 || is_read(clause, name))
            return refuse(
                run, load, "the header repeats the name of a column",
                pf_arena_format(&load->record, "the header has the column `%.*s` twice", (int)name.length, name.text),
                "rename one of them, or read the fields by position, without WITH HEADERS");
    }
    return SLUICE_OK;
}

/* For a statement that names no column, and so would not notice another delimiter. */
static sluice_status check_delimiter(qy_run *run, loading *load, qy_value names)
{
    static const char text[] = "the header is one column that contains another delimiter";

    for (const char *other = ",;\t|"; load->width == 1 && *other; other++)
        if (memchr(names.items[0].text, *other, names.items[0].length))
            return refuse(run, load, text, text, HEADER_HINT);
    return SLUICE_OK;
}

/* The number of fields up to the last that is not empty. A delimiter at the end of a line adds no value. */
static uint32_t count_values(qy_value fields)
{
    uint32_t count = fields.length;
    while (count > 0 && (fields.items[count - 1].kind == QY_NULL || fields.items[count - 1].length == 0))
        count--;
    return count;
}

static sluice_status read_header(qy_run *run, const qy_clause *clause, qy_state *s, bool *keep)
{
    loading *load = s->own;
    qy_value names;
    qy_entry *entries;
    PF_TRY(load->reader->next(load->file, &run->cx, &names));
    *keep = names.kind != QY_NULL;
    if (!*keep)
        return SLUICE_OK;
    PF_TRY(qy_copy(run->graph, &s->row, names, &names, run->cx.err));
    load->width = count_values(names);
    PF_TRY(PF_ARENA_NEW(&s->row, entries, load->width, run->cx.err));
    for (uint32_t i = 0; i < load->width; i++)
        entries[i] = (qy_entry){names.items[i].kind == QY_NULL ? qy_cstring("") : names.items[i], qy_integer(i)};
    PF_TRY(qy_map(&run->cx, entries, load->width, &load->header));
    PF_TRY(check_repeats(run, clause, load, names));
    if (clause->arguments.count == 0)
        return check_delimiter(run, load, names);
    return check_columns(run, clause, load);
}

/* ---- rows that are no data ---- */

typedef enum row_use { BEFORE_LOAD, PASSED_ON, FILTERED, WRITTEN } row_use;

/* What the clauses after `load` first do with its rows. A MATCH drops those that find nothing. */
static row_use follow_rows(const qy_query *query, const qy_clause *load, row_use use)
{
    QY_EACH (branch, query->branches)
        QY_EACH (each, branch->clauses) {
            const qy_clause *clause = *each;
            if (use > PASSED_ON)
                return use;
            if (clause == load)
                use = PASSED_ON;
            else if (clause->query)
                use = follow_rows(clause->query, load, use);
            else if (use == BEFORE_LOAD || clause->optional)
                continue;
            else if (clause->writes)
                use = WRITTEN;
            else if (clause->kind == QY_C_MATCH || clause->where || clause->skip)
                use = FILTERED;
        }
    return use;
}

static sluice_status check_odd_row(qy_run *run, const qy_clause *clause, const loading *load)
{
    const char *cause = NULL;

    PF_TRY(load->reader->find_odd_row(load->file, &cause, run->cx.err));
    if (!cause)
        return SLUICE_OK;
    const row_use use = follow_rows(run->ast->query, clause, BEFORE_LOAD);
    if (use == WRITTEN) {
        (void)pf_fail_private(run->cx.err, SLUICE_INPUT_SYNTAX, "a row of the file seems to be no data", "%.*s:%s",
                              (int)load->name.length, load->name.text, cause);
        pf_hint(run->cx.err, "or choose the rows before the first write, as in WITH row WHERE row.id IS NOT NULL; "
                             "WITH row WHERE true takes all");
        return SLUICE_INPUT_SYNTAX;
    }
    if (use == FILTERED || run->warning)
        return SLUICE_OK;
    run->warning = pf_arena_format(&run->arena, "%.*s:%s", (int)load->name.length, load->name.text, cause);
    return run->warning ? SLUICE_OK : pf_fail_memory(run->cx.err);
}

/* ---- the operator ---- */

static sluice_status open_file(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    loading *load = s->own;
    close_file(load);
    *load = (loading){.reader = run->options.csv, .records = op->clause->has_header};
    PF_TRY(qy_eval(run, op->clause->items.items[0].expr, &load->name));
    if (load->name.kind != QY_STRING)
        return qy_fail_kind(run, "the name of a file", load->name);
    PF_TRY(load->reader->open(load->reader->context, load->name, op->clause->delimiter, op->clause->escape, &load->file,
                              run->cx.err));
    if (!op->clause->has_header)
        return SLUICE_OK;
    PF_TRY(read_header(run, op->clause, s, keep));
    return *keep ? check_odd_row(run, op->clause, load) : SLUICE_OK;
}

static sluice_status next_record(qy_run *run, qy_op *op, qy_state *s, bool *found)
{
    loading *load = s->own;
    qy_value *row = &run->frame[op->clause->items.items[0].slot];
    qy_entry *entries;
    pf_arena_reset(&load->record);
    run->cx.arena = &load->record;
    PF_TRY(load->reader->next(load->file, &run->cx, row));
    *found = row->kind != QY_NULL;
    row[1] = qy_integer(++load->records);
    row[2] = load->name;
    if (!*found || !op->clause->has_header)
        return SLUICE_OK;
    if (count_values(*row) > load->width)
        return refuse(run, load, "a row has more values than the header",
                      pf_arena_format(&load->record, "the row has %u values, but the header has %u", count_values(*row),
                                      load->width),
                      "put quotes around a value that contains the delimiter; or " HEADER_HINT);
    PF_TRY(check_odd_row(run, op->clause, load));
    PF_TRY(PF_ARENA_NEW(&load->record, entries, load->header.length, run->cx.err));
    for (uint32_t i = 0; i < load->header.length; i++) {
        const qy_entry column = load->header.entries[i];
        entries[i] =
            (qy_entry){column.key, column.value.integer < row->length ? row->items[column.value.integer] : qy_null()};
    }
    PF_TRY(qy_tick(run, load->header.length / 4));
    return qy_map(&run->cx, entries, load->header.length, row);
}

const qy_op_type qy_op_load_csv = {"LoadCsv", .row = open_file, .step = next_record, .own_size = sizeof(loading),
                                   .own_free = close_file};
