/*
 * An input as rows of named cells. CSV and typed formats go through the loader's own readers; JSON through json.c.
 */
#include "adapters/load/load_checks.h"
#include "ops/input/formats/job.h"
#include "platform/files/user_tree.h"
#include "platform/reason.h"
#include "store/labels/source.h"
#include "store/schema/extra.h"
#include "worker/ingest/arrow_floats.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/echo.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/odd_rows.h"
#include "worker/ingest/text.h"
#include "worker/ingest/tidy.h"
#include <stdlib.h>

#define PROGRESS_ROWS 4096u
#define FEW_ROWS      64u
#define SMALL_PIECE   4096u /* bytes per read, for so few */

/* ---- columns ---- */

uint32_t imp_column_find(const imp_table *table, const char *name, uint32_t start)
{
    for (uint32_t i = start; i < start + table->count; i++) {
        uint32_t at = i < table->count ? i : i - table->count;
        if (strcmp(table->columns[at].name, name) == 0)
            return at;
    }
    return IMP_NONE;
}

sluice_status imp_column_add(imp_job *job, imp_table *table, wk_name heading, st_type stored, sluice_error *err)
{
    uint32_t count = table->count;

    if (count == IMP_COLUMNS_MAX)
        return imp_fail(table, 0, SLUICE_RESOURCE_LIMIT, NULL, err, "a type has more than %u columns", IMP_COLUMNS_MAX);
    if (count == table->room) {
        const imp_column *columns = table->columns;
        const wk_cell *cells = table->cells;
        table->room = count ? count * 2 : 8;
        IMP_NEW(job, table->columns, table->room);
        IMP_NEW(job, table->cells, table->room);
        for (uint32_t i = 0; i < count; i++) {
            table->columns[i] = columns[i];
            table->cells[i] = cells[i];
        }
    }
    bool unnamed = table->format == WK_FORMAT_CSV && table->dialect.no_header && !table->dialect.columns;
    const char *text =
        unnamed ? imp_format(job, "column%u", count + 1) : imp_format(job, "%.*s", (int)heading.length, heading.text);
    const char *name = text;
    if (!st_utf8_is_valid(text, strlen(text)))
        return imp_fail(table, 1, SLUICE_INPUT_SYNTAX, st_type_hint(ST_STRING), err, "column %u is not valid UTF-8",
                        count + 1);
    while (!table->json && !job->arena.failed && (!name[0] || imp_column_find(table, name, 0) != IMP_NONE))
        name = imp_format(job, "%s#%u", name, count + 1);
    table->columns[count] = (imp_column){.heading = text, .name = name, .stored = stored};
    table->cells[table->count++] = (wk_cell){WK_CELL_ABSENT, "", 0};
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static sluice_status add_column(void *context, wk_name name, st_type type, sluice_error *err)
{
    const imp_scan *scan = context;
    return imp_column_add(scan->job, scan->table, name, type, err);
}

static sluice_status report_fault(const imp_table *table, uint64_t line, const wk_fault *fault, sluice_error *err)
{
    if (!fault->present)
        return SLUICE_OK;
    return pf_with_reason(imp_fail(table, line, fault->code, fault->hint, err, "%s", fault->text),
                          (pf_reason)fault->reason, err);
}

sluice_status imp_fail_row(const imp_table *table, sluice_error *err)
{
    return report_fault(table, table->line, table->fault, err);
}

sluice_status imp_table_describe(imp_job *job, imp_table *table, sluice_error *err)
{
    wk_fault fault = {.line = 1};
    table->count = 0;
    PF_TRY(
        table->input.format->columns(&table->input, add_column, &(imp_scan){.job = job, .table = table}, &fault, err));
    return report_fault(table, fault.line, &fault, err);
}

/* ---- opening ---- */

typedef struct unpacking {
    pf_input *from;
    wk_source source; /* of a file, or of the copy of a stream */
    imp_stream *to;
    uint64_t taken;
} unpacking;

static sluice_status take(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    unpacking *u = context;
    PF_TRY(u->source.size || pf_input_is_regular(u->from)
               ? u->source.read(u->source.context, u->taken, bytes, length, ret_got, err)
               : pf_input_read(u->from, bytes, length, ret_got, err));
    u->taken += *ret_got;
    return SLUICE_OK;
}

static sluice_status give(void *context, const void *bytes, size_t length, sluice_error *err)
{
    return imp_stream_put(((unpacking *)context)->to, bytes, length, err);
}

sluice_status imp_table_begin(imp_job *job, imp_table *table, const load_input *file, sluice_error *err)
{
    table->stem = imp_file_stem(job, file->path);
    table->is_one_of_several = job->options.input_count > 1;
    table->format = file->format;
    table->dialect = file->dialect;
    table->dialect.header_first_only = false; /* headers.c gives later files their columns */
    table->input = (wk_input){.dialect = &table->dialect, .state = &table->state, .source = load_file_source(file)};
    return file->spooled ? imp_stream_new(job, &table->unpacked, err) : SLUICE_OK;
}

/* A compressed file or a stream is read once; the loader gets the same copy. */
sluice_status imp_table_unpack(imp_job *job, imp_table *table, const load_input *file, sluice_error *err)
{
    unpacking u = {.from = file->file, .source = table->input.source};
    wk_packing packing = file->packing;
    wk_flow flow = {.context = &u, .name = pf_input_name(file->file), .take = take, .give = give, .path = file->path};

    if (!pf_input_is_regular(file->file) && table->format != WK_FORMAT_ARROW) { /* detection needs a copy */
        PF_TRY(imp_stream_new(job, &u.to, err));
        PF_TRY(wk_unpack(packing, &flow, err));
        PF_TRY(imp_streams_flush(job, err));
        u = (unpacking){.from = file->file, .source = u.to->source};
        packing = WK_PACKING_NONE;
        PF_TRY(wk_detect(&u.source, flow.name, job->entries, &packing, &table->format, &table->dialect, err));
    }
    u.to = table->unpacked;
    return wk_tidy(packing, table->format, &table->dialect, &flow, err);
}

/* An XML file may declare an encoding that its reader lacks. */
static sluice_status convert(imp_job *job, imp_table *table, const load_input *file, sluice_error *err)
{
    const bool decoded = table->dialect.encoding != NULL;
    unpacking u = {.from = file->file, .source = table->input.source};
    wk_flow flow = {.context = &u, .name = table->given.path, .take = take, .give = give};
    sluice_status status = imp_convert(job, table, err);

    if (decoded || !table->dialect.encoding)
        return status;
    PF_TRY(imp_stream_new(job, &u.to, err));
    const wk_dialect declared = {.encoding = table->dialect.encoding, .is_retry = table->dialect.is_retry};
    status = wk_tidy(WK_PACKING_NONE, WK_FORMAT_JSONL, &declared, &flow, err);
    if (status == SLUICE_USAGE)
        return imp_fail(table, 1, SLUICE_INPUT_SYNTAX, "name the file's encoding: --encoding NAME", err,
                        "unknown encoding \"%s\"", table->dialect.encoding);
    PF_TRY(status);
    PF_TRY(imp_streams_flush(job, err));
    table->input.source = u.to->source;
    status = imp_convert(job, table, err);
    table->dialect.encoding = NULL; /* a plan must not override the declaration of a later file */
    return status;
}

sluice_status imp_table_open(imp_job *job, imp_table *table, const load_input *file, sluice_error *err)
{
    if (table->unpacked) {
        PF_TRY(imp_scratch_open(job, err));
        PF_TRY(imp_streams_flush(job, err));
        table->input.source = table->unpacked->source;
        table->given.source = &table->unpacked->source;
        table->given.scratch = job->scratch;
    }
    table->json = table->format == WK_FORMAT_JSONL;
    PF_TRY(convert(job, table, file, err));
    wk_input_prepare(&table->input, table->format);
    PF_TRY(wk_source_skip_mark(&table->input.source, &table->input.mark, err));
    return table->json ? SLUICE_OK : imp_table_describe(job, table, err);
}

void imp_table_close(imp_table *table)
{
    if (table->input.format && table->input.format->release)
        table->input.format->release(&table->input);
    st_schema_free(table->schema);
    pf_spill_unmap(table->document, table->input.source.size);
    pf_buffer_free(&table->text);
    pf_buffer_free(&table->shown);
}

wk_dialect imp_extracted_dialect(const imp_table *table)
{
    return (wk_dialect){.delimiter = ',',
                        .quote = '"',
                        .no_header = true,
                        .format = "csv",
                        .accepted_oddities = WK_ODD_ANY,
                        .spelling = table->dialect.spelling,
                        .null_words = table->dialect.null_words && table->format == WK_FORMAT_CSV};
}

/* ---- rows ---- */

static sluice_status read_records(imp_job *job, imp_table *table, const wk_input *input, void *reader, uint64_t count,
                                  wk_record_fn *each, void *context, sluice_error *err)
{
    for (table->stop = false; !table->stop && count > 0; count--) {
        wk_record *record = NULL;
        sluice_error error;
        uint64_t number, line;
        if (input->format->next(reader, &record, &error) != SLUICE_OK) {
            input->format->place(reader, &number, &line);
            return pf_with_reason(imp_fail(table, line, error.code, error.hint, err, "%s", error.text),
                                  pf_reason_of(&error), err);
        }
        if (!record)
            break;
        if (record->unclosed)
            return imp_fail(table, record->open_line, SLUICE_INPUT_SYNTAX, WK_HINT_UNCLOSED, err,
                            "a quote opens here and is never closed");
        if (record->number % 4096 == 0)
            PF_TRY(imp_check_in(job, err));
        if (record->number > 0 || !input->format->has_header || input->dialect->no_header)
            PF_TRY(each(context, record, err));
    }
    return SLUICE_OK;
}

static sluice_status read_view(imp_job *job, imp_table *table, const wk_chunk_view *view, uint64_t count,
                               wk_record_fn *each, void *context, sluice_error *err)
{
    const wk_input *input = view->input;
    void *reader = NULL;

    if (view->place->first == WK_NOWHERE || count == 0)
        return SLUICE_OK;
    PF_TRY(input->format->open(view, &reader, err));
    const sluice_status status = read_records(job, table, input, reader, count, each, context, err);
    input->format->close(reader);
    return status;
}

sluice_status imp_each_record(const imp_scan *scan, const wk_columns *columns, wk_record_fn *each, void *context,
                              sluice_error *err)
{
    imp_job *job = scan->job;
    imp_table *table = scan->table;
    const wk_input *input = &table->input;
    wk_boundaries whole = {.bytes = input->source.size}; /* the input as one chunk */
    wk_chunk place;
    wk_shape shape;
    wk_chunk_view view = {input, columns, input->mark, &place, .piece = load_local_piece(&job->spec)};

    if (view.piece == 0 /* the inputs are not open yet */ || (scan->limit <= FEW_ROWS && view.piece > SMALL_PIECE))
        view.piece = SMALL_PIECE;

    if (scan->chunk) {
        view = *scan->chunk;
        view.input = input;
        view.columns = columns;
        return read_view(job, table, &view, view.place->records, each, context, err);
    }
    whole.lanes[WK_LEX_RECORD_START].first = input->mark;
    PF_TRY(input->format->join(input, &whole, 1, &place, &shape, err));
    return read_view(job, table, &view, IMP_ALL_ROWS, each, context, err);
}

/* The column of the member's property, or IMP_NONE. Echoes and marks are described in worker/ingest/echo.h. */
static uint32_t find_shown(const imp_table *table, const st_node *member)
{
    for (uint32_t i = 0; i < table->count; i++)
        if (strlen(table->columns[i].name) == member->name_length && strcmp(table->columns[i].name, member->name) == 0)
            return i;
    return IMP_NONE;
}

/* Is the cell from a typed column, or what a string or a number of such a column becomes in JSON? */
static bool may_be_typed(const wk_cell *cell)
{
    return cell->kind == WK_CELL_STORED || cell->kind == WK_CELL_STRING || cell->kind == WK_CELL_NUMBER;
}

/* Makes a cell of a typed column text again, if the mark gives it another type. */
static void restore_types(imp_table *table, const st_node *mark)
{
    IMP_EACH (const st_node, entry, mark->first) {
        const uint32_t i = find_shown(table, entry);
        if (i == IMP_NONE || !may_be_typed(&table->cells[i]) ||
            !st_type_parse(entry->text, &table->columns[i].marked_type))
            continue;
        table->columns[i].is_marked = true;
        table->cells[i].kind = WK_CELL_QUOTED;
    }
}

/* Makes the row's echoes null. If it has a mark, `kept` becomes its `_extra`. */
static sluice_status sift_members(const imp_scan *scan, const st_extra *extra, wk_cell *members, pf_buffer *kept,
                                  sluice_error *err)
{
    const wk_cell null = {WK_CELL_NULL, "", 0}, absent = {WK_CELL_ABSENT, "", 0};
    const bool is_upsert = scan->job->options.mode == CO_LOAD_UPSERT;
    const st_node *mark = wk_find_mark(extra);
    imp_table *table = scan->table;

    IMP_EACH (const st_node, member, extra->first) {
        const uint32_t i = find_shown(table, member);
        bool is_echo = false;
        PF_TRY(wk_sift_member(&table->dialect.spelling, member, mark, i == IMP_NONE ? absent : table->cells[i],
                              is_upsert, kept, &is_echo, err));
        const bool may_be_endpoint =
            wk_is_one_of(member->name, member->name_length, "from to") && !(mark && st_node_member(mark, member->name));
        if (is_echo && !may_be_endpoint && &table->cells[i] != members)
            table->cells[i] = null;
    }
    if (!mark)
        return SLUICE_OK;
    restore_types(table, mark);
    *members = kept->length > 0 ? (wk_cell){members->kind, (const char *)kept->data, kept->length} : null;
    return SLUICE_OK;
}

/* Delivers a row that has `_extra`. If that is malformed, it is reported where it is loaded. */
static sluice_status deliver_without_echoes(const imp_scan *scan, wk_cell *members, sluice_error *err)
{
    st_extra extra = {0};
    pf_buffer kept = {0};

    if (st_extra_parse((st_datum){members->text, members->length}, &extra, NULL) == SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    sluice_status status = sift_members(scan, &extra, members, &kept, err);
    if (status == SLUICE_OK)
        status = scan->each(scan->context, scan->table, err);
    st_tree_free(extra.tree);
    pf_buffer_free(&kept);
    return status;
}

/* An import that infers a new type takes `_extra` for an ordinary column, and gives it another name. */
static bool loads_extra(const imp_job *job, const imp_table *table)
{
    const char *name = table->given.type[0] ? table->given.type : table->stem;
    char label[ST_LABEL_NAME_BYTES];

    if (job->as_loaded || job->exported || job->entries || table->schema || strchr(name, ':'))
        return true;
    return job->base && (st_schema_find(job->base, name) || st_spell_label(job->base, name, ST_WANT_ANY, label));
}

sluice_status imp_scan_deliver(const imp_scan *scan, const wk_fault *fault, sluice_error *err)
{
    imp_table *table = scan->table;

    table->stop = table->truncated = table->row++ == scan->limit;
    table->fault = fault->present ? fault : NULL;
    if (table->stop)
        return SLUICE_OK;
    if (table->json && table->row % 4096 == 1)
        PF_TRY(imp_check_in(scan->job, err));
    if (scan->reports_progress && table->row % PROGRESS_ROWS == 0)
        PF_TRY(imp_advance(scan->job, PROGRESS_ROWS, err));
    if (table->partitions)
        PF_TRY(imp_fill_partitions(scan->job, table, err));
    for (uint32_t i = 0; i < table->count && !fault->present; i++) {
        const imp_column *column = &table->columns[i];
        if (column->name[0] == '_' && imp_has_value(table, i) && !column->ignored &&
            strcmp(column->name, ST_PROPERTY_EXTRA) == 0 && loads_extra(scan->job, table))
            return deliver_without_echoes(scan, &table->cells[i], err);
    }
    if (!fault->present || scan->with_malformed)
        return scan->each(scan->context, table, err);
    return scan->job->options.skip_bad_rows ? SLUICE_OK : report_fault(table, table->line, fault, err);
}

typedef struct cell_reader {
    const imp_scan *scan;
    wk_fault fault;
} cell_reader;

/* Before its cells are read: resolving quotes moves bytes. */
static sluice_status show_record(imp_table *table, wk_record *record, sluice_error *err)
{
    const wk_format_ops *format = table->input.format;

    table->shown.length = 0;
    PF_TRY(format->show ? format->show(record, &table->shown, err)
                        : pf_buffer_append(&table->shown, record->text, record->length, err));
    table->record = (wk_name){(const char *)table->shown.data, table->shown.length};
    return SLUICE_OK;
}

static sluice_status read_cells(void *context, wk_record *record, sluice_error *err)
{
    cell_reader *r = context;
    imp_table *table = r->scan->table;

    r->fault.present = false;
    table->line = record->line;
    table->record = (wk_name){(const char *)record->text, record->text ? record->length : 0};
    if (r->scan->shows_records)
        PF_TRY(show_record(table, record, err));
    table->text.length = 0;
    for (uint32_t i = 0; i < table->count - table->partition_columns && !r->fault.present; i++) {
        wk_floats *floats = table->columns[i].floats;
        if (floats)
            wk_arrow_read_floats(record, i, floats);
        if (floats && floats->value.bytes) {
            table->cells[i] = (wk_cell){WK_CELL_STORED, "", 0};
            continue;
        }
        PF_TRY(table->input.format->cell(&table->input, record, i, &table->cells[i], &r->fault, err));
        if (!r->fault.present && table->cells[i].kind == WK_CELL_STORED)
            PF_TRY(pf_buffer_append(&table->text, table->cells[i].text, table->cells[i].length, err));
    }
    if (r->fault.present && table->count == 2 && record->count == 3 && table->dialect.no_header &&
        !table->dialect.columns)
        wk_hint(&r->fault, "if only some edges have a weight, add: --no-header --short-rows --columns from,to,weight; "
                           "a value that contains the delimiter needs quotes");
    for (size_t i = 0, at = 0; at < table->text.length; at += table->cells[i++].length)
        table->cells[i].text = (const char *)table->text.data + at;
    while (r->fault.present && table->record.length && strchr("\r\n", table->record.text[table->record.length - 1]))
        table->record.length--;
    return imp_scan_deliver(r->scan, &r->fault, err);
}

static bool is_stated_text(const imp_table *table, uint32_t column)
{
    const char *type = table->given.type && table->given.type[0] ? table->given.type : table->stem;

    if (!table->dialect.quoted_nulls || !type) /* a table that only tries a syntax has no name */
        return false;
    const wk_column_type given = wk_find_column_type(&table->dialect, type, table->columns[column].name);
    return wk_states_text(&given);
}

sluice_status imp_scan_run(const imp_scan *scan, sluice_error *err)
{
    imp_table *table = scan->table;
    sluice_status status;

    table->row = scan->first_row;
    table->stop = table->truncated = false;
    if (table->json) {
        status = imp_json_scan(scan, err);
    } else {
        wk_columns columns = {.mapping = {calloc(table->count + 1, sizeof(wk_target)),
                                          .field_count = table->count - table->partition_columns}};
        if (!columns.mapping.targets)
            return pf_fail_memory(err);
        for (uint32_t i = 0; i < table->count; i++)
            columns.mapping.targets[i] =
                (wk_target){table->columns[i].stored == WK_UNREADABLE ? WK_TARGET_IGNORE : WK_TARGET_COLUMN,
                            .keeps_quotes = is_stated_text(table, i),
                            .name = (char *)(uintptr_t)table->columns[i].name}; /* borrowed */
        status = imp_each_record(scan, &columns, read_cells, &(cell_reader){.scan = scan}, err);
        free(columns.mapping.targets);
    }
    for (uint32_t i = 0; i < table->count; i++)
        table->cells[i] = (wk_cell){WK_CELL_ABSENT, "", 0};
    if (status != SLUICE_OK && scan->job->options.mode == CO_LOAD_SYNC && pf_error_is(err, PF_REASON_BAD_ROW))
        pf_hint(err, LOAD_STRICT_HINT);
    return status;
}
