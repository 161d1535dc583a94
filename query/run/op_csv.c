/*
 * LOAD CSV. It holds one record at a time. The slots after its variable's are those of linenumber() and file().
 * The clause's arguments are the expressions that read a column by its name.
 */
#include "query/run/run.h"

#include "query/run/csv_reader.h"

typedef struct loading {
    const qy_csv_reader *reader;
    qy_csv *file;
    qy_value name;
    qy_value header; /* a map from each name to its position */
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

/* Otherwise another delimiter, a title row or a misspelled name would silently give nulls. */
static sluice_status warn_of_missing_column(qy_run *run, const qy_clause *clause, const loading *load)
{
    QY_EACH (read, clause->arguments) {
        const qy_name *name = &(*read)->name;
        if (run->warning || qy_map_find(load->header, qy_string(name->text, name->length)))
            continue;
        run->warning = pf_arena_format(&run->arena, "%.*s has no column `%s`; check its first row and FIELDTERMINATOR",
                                       (int)load->name.length, load->name.text, name->text);
        return run->warning ? SLUICE_OK : pf_fail_memory(run->cx.err);
    }
    return SLUICE_OK;
}

static sluice_status open_file(qy_run *run, qy_op *op, qy_state *s, bool *keep)
{
    loading *load = s->own;
    qy_value names;
    qy_entry *entries;
    close_file(load);
    *load = (loading){.reader = run->options.csv, .records = op->clause->has_header};
    PF_TRY(qy_eval(run, op->clause->items.items[0].expr, &load->name));
    if (load->name.kind != QY_STRING)
        return qy_fail_kind(run, "the name of a file", load->name);
    PF_TRY(load->reader->open(load->reader->context, load->name, op->clause->delimiter, op->clause->escape, &load->file,
                              run->cx.err));
    if (!op->clause->has_header)
        return SLUICE_OK;
    PF_TRY(load->reader->next(load->file, &run->cx, &names));
    *keep = names.kind != QY_NULL;
    PF_TRY(qy_copy(run->graph, &s->row, names, &names, run->cx.err));
    PF_TRY(PF_ARENA_NEW(&s->row, entries, names.length, run->cx.err));
    for (uint32_t i = 0; i < names.length; i++)
        entries[i] = (qy_entry){names.items[i].kind == QY_NULL ? qy_cstring("") : names.items[i], qy_integer(i)};
    PF_TRY(qy_map(&run->cx, entries, names.length, &load->header));
    return warn_of_missing_column(run, op->clause, load);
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
