#include "worker/load/stage.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/schema/rules.h"
#include "worker/ingest/chunk_decimals.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/text.h"
#include "worker/load/key_forms.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct staging {
    const wk_stage *stage;
    wk_staged *out;
    wk_rows *rows;
    const wk_stage_input *input; /* that is being read */
    uint64_t shift;              /* from the number of its record to the offset in the item, modulo 2^64 */
    bool gave_up;                /* on it */
    const wk_format_ops *format;
    void *reader;
    wk_sink *sink;
    wk_sink *names;          /* NULL: rows have none */
    wk_name_finder *ends[2]; /* NULL: none was needed */
    wk_spool_file absent;
    bool absent_open;
    uint32_t *lines; /* of each record, less the first one's; NULL while they follow from the numbers */
    uint64_t bad_room;
    uint64_t seen;    /* bytes of records since the last word of progress */
    uint64_t unknown; /* of the mapping whose unknown columns were noted last */
    wk_fault fault;   /* of the record at hand */
} staging;

/* ---- batches ---- */

/* Does the property of a node type belong to its key, or to a unique constraint? */
static bool identifies_nodes(const st_schema *schema, const st_type_def *type, uint32_t property)
{
    if (!st_has_generated_key(type))
        return st_type_key_has(type, property);
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++)
        for (uint32_t i = 0; st_rule_is_constraint(rule) && i < rule->count; i++)
            if (strcmp(rule->properties[i], type->properties[property].name) == 0)
                return true;
    return false;
}

static sluice_status find_odd_keys(staging *s, const st_column *columns, uint64_t rows, sluice_error *err)
{
    const wk_columns *of = s->stage->inputs->view.columns;

    for (uint32_t i = 0; !of->type->edge && i < of->type->property_count && !s->out->has_odd_keys; i++)
        if (columns[i].type == ST_STRING && identifies_nodes(of->schema, of->type, i))
            PF_TRY(wk_find_odd_key(&columns[i], rows, &s->out->has_odd_keys, err));
    return SLUICE_OK;
}

static sluice_status write_names(staging *s, uint64_t rows, sluice_error *err)
{
    st_column texts;

    if (s->names == NULL)
        return SLUICE_OK;
    wk_rows_names(s->rows, WK_NAMES_ROW, &texts);
    return wk_sink_write(s->names, &texts, rows, err);
}

static sluice_status resolve_ends(staging *s, uint64_t rows, sluice_error *err)
{
    static const wk_naming which[2] = {WK_NAMES_FROM, WK_NAMES_TO};

    for (unsigned end = 0; end < 2; end++) {
        st_column texts;
        if (s->stage->ends[end] == NULL)
            continue;
        if (s->ends[end] == NULL)
            PF_TRY(wk_names_open(s->stage->ends[end], &s->ends[end], err));
        uint64_t *ids = malloc(rows * sizeof *ids);
        if (ids == NULL)
            return pf_fail_memory(err);
        wk_rows_names(s->rows, which[end], &texts);
        sluice_status status = wk_names_find(s->ends[end], &texts, rows, ids, err);
        if (status == SLUICE_OK)
            status = wk_rows_resolve(s->rows, which[end], ids, err);
        free(ids);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status flush_batch(staging *s, sluice_error *err)
{
    uint64_t rows = wk_rows_length(s->rows);
    uint32_t count;

    if (rows == 0)
        return SLUICE_OK;
    PF_TRY(write_names(s, rows, err));
    PF_TRY(resolve_ends(s, rows, err));
    const st_column *columns = wk_rows_columns(s->rows, &count);
    PF_TRY(find_odd_keys(s, columns, rows, err));
    PF_TRY(wk_sink_write(s->sink, columns, rows, err));
    if (s->absent_open)
        PF_TRY(wk_spool_append(&s->absent, wk_rows_absent(s->rows), rows * wk_rows_absent_stride(count), err));
    wk_rows_reset(s->rows);
    if (s->stage->advance)
        s->stage->advance(s->stage->advance_context, rows, s->seen);
    s->seen = 0;
    return SLUICE_OK;
}

/* ---- records ---- */

static void note_fault(staging *s, wk_fault *fault, uint64_t record)
{
    fault->argument = s->stage->argument + (uint32_t)(s->input - s->stage->inputs);
    fault->record = record;
    fault->rule = 0;
    wk_fault_least(&s->out->least, fault);
}

static sluice_status leave_out(staging *s, uint64_t record, sluice_error *err)
{
    wk_staged *out = s->out;

    if (out->bad_count == s->bad_room) {
        uint64_t room = s->bad_room ? s->bad_room * 2 : 64;
        PF_TRY(PF_RESIZE(out->bad, room, err));
        s->bad_room = room;
    }
    out->bad[out->bad_count++] = (uint32_t)(record + s->shift);
    return SLUICE_OK;
}

/* A fault that ends the reading of the file; the rest of it cannot be told apart into records. */
static void give_up(staging *s, wk_fault *fault, uint64_t record, uint64_t line)
{
    fault->line = line;
    if (fault->hint[0] == '\0')
        wk_hint(fault, "repair or recreate the file: the rest of it cannot be read");
    note_fault(s, fault, record);
    wk_fault_least(&s->out->damage, fault);
    s->gave_up = s->out->damaged = true;
}

/* Keeps the line of a record once one does not begin where its number says. */
static sluice_status note_line(staging *s, const wk_record *record, sluice_error *err)
{
    wk_staged *out = s->out;
    uint64_t number = record->number + s->shift;

    if (number == 0 && s->stage->input_count == 1) /* else lines start again, so they are counted from 0 */
        out->first_line = record->line;
    if (s->lines == NULL) {
        if (record->line - out->first_line == number)
            return SLUICE_OK;
        PF_TRY(PF_NEW(s->lines, out->records, err));
        for (uint64_t i = 0; i < number; i++)
            s->lines[i] = (uint32_t)i;
        out->lines_listed = true;
    }
    s->lines[number] = (uint32_t)(record->line - out->first_line);
    return SLUICE_OK;
}

static void note_unknown(staging *s, const wk_mapping *mapping)
{
    char shown[WK_SHOWN_ROOM], line[WK_UNKNOWN_BYTES];

    s->unknown = mapping->unknown;
    for (const wk_target *target = mapping->targets; target < mapping->targets + mapping->field_count; target++)
        if (target->unknown &&
            snprintf(line, sizeof line, "%s of %s\n", wk_shown(target->name, strlen(target->name), shown),
                     s->input->view.columns->type->name) > 0)
            wk_unknown_add(s->out->unknown, line);
}

/* Of a record that has a mapping of its own. */
static void note_given(staging *s, const wk_mapping *mapping)
{
    const uint32_t endpoints = s->input->view.columns->type->edge ? 2 : 0;

    for (const wk_target *target = mapping->targets; target < mapping->targets + mapping->field_count; target++)
        if (target->kind == WK_TARGET_COLUMN && target->column >= endpoints)
            wk_staged_add_given(s->out, target->column - endpoints);
}

/* If it takes following records too, *alike becomes their number. */
static sluice_status take_record(staging *s, uint64_t number, uint64_t *alike, sluice_error *err)
{
    const wk_stage *stage = s->stage;
    wk_fault *fault = &s->fault;
    wk_record *record = NULL;
    sluice_error error;
    sluice_status status = s->format->next(s->reader, &record, &error);

    if (status == SLUICE_RESOURCE_LIMIT || status == SLUICE_INPUT_SYNTAX || status == SLUICE_UNSUPPORTED_FORMAT ||
        status == SLUICE_CONSTRAINT_TYPE) {
        uint64_t reached, line;
        s->format->place(s->reader, &reached, &line);
        wk_fault_from_error(fault, &error);
        give_up(s, fault, reached < number ? reached : number, line);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = error;
        return status;
    }
    /* The boundary pass saw a record here: it was another file then. */
    if (record == NULL || record->number != number || record->unclosed)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    const uint64_t input_bytes = record->length; /* adding may change it */
    s->seen += input_bytes;
    if (number == 0 && s->input->has_header)
        return SLUICE_OK;
    if (stage->lines)
        PF_TRY(note_line(s, record, err));
    if (fault->present)
        *fault = (wk_fault){0};
    PF_TRY(wk_rows_add(s->rows, record, fault, err));
    if (fault->present) {
        if (fault->line == 0)
            fault->line = record->line;
        note_fault(s, fault, number);
        return leave_out(s, number, err);
    }
    if (record->mapping->unknown != s->unknown)
        note_unknown(s, record->mapping);
    if (!s->input->view.columns->mapping.targets)
        note_given(s, record->mapping);
    if (s->format->add_alike && s->input->view.columns->partial && !s->lines) {
        PF_TRY(wk_rows_add_alike(s->rows, record, WK_BATCH_ROWS - wk_rows_length(s->rows), WK_BATCH_BYTES, alike, err));
        s->seen += *alike * input_bytes;
    }
    if (wk_rows_length(s->rows) >= WK_BATCH_ROWS || wk_rows_bytes(s->rows) >= WK_BATCH_BYTES)
        return flush_batch(s, err);
    return SLUICE_OK;
}

static bool starts_with_header(const wk_stage_input *input)
{
    return input->has_header && input->view.place->first_record == 0 && input->view.place->records > 0;
}

static sluice_status take_records(staging *s, sluice_error *err)
{
    const wk_stage_input *input = s->input;
    const wk_chunk *place = input->view.place;
    const bool is_last = input + 1 == s->stage->inputs + s->stage->input_count;

    for (uint64_t number = place->first_record; number < place->first_record + place->records; number++) {
        if (!s->gave_up && input->shape->unclosed && number + 1 == input->shape->records) {
            wk_fault fault = {0};
            uint64_t open_line = place->first_line;
            PF_TRY(wk_count_lines(&input->view.input->source, input->view.start, input->shape->open_quote, &open_line,
                                  err));
            wk_fault_set(&fault, SLUICE_INPUT_SYNTAX, "a quote opens here and is never closed");
            wk_hint(&fault, WK_HINT_UNCLOSED);
            give_up(s, &fault, number, open_line);
        }
        uint64_t alike = 0;
        if (!s->gave_up)
            PF_TRY(take_record(s, number, &alike, err));
        number += alike;
        if (s->gave_up && is_last)
            break;
        /* The load is lost, but the rows of the later inputs decide whether an earlier edge is the least fault. */
        if (s->gave_up && !(number == 0 && input->has_header))
            PF_TRY(leave_out(s, number, err));
    }
    return SLUICE_OK;
}

static sluice_status take_inputs(staging *s, sluice_error *err)
{
    uint64_t offset = 0;

    for (s->input = s->stage->inputs; s->input < s->stage->inputs + s->stage->input_count; s->input++) {
        const wk_chunk_view *view = &s->input->view;
        if (view->place->records == 0)
            continue;
        s->format = view->input->format;
        s->shift = offset - view->place->first_record - starts_with_header(s->input);
        s->gave_up = false;
        offset += view->place->records - starts_with_header(s->input);
        wk_rows_read(s->rows, view->input, view->columns);
        PF_TRY(s->format->open(view, &s->reader, err));
        sluice_status status = take_records(s, err);
        s->format->close(s->reader);
        PF_TRY(status);
        wk_report_decimals(s->rows, s->out);
    }
    return SLUICE_OK;
}

static sluice_status make_staging(staging *s, sluice_error *err)
{
    const wk_stage *stage = s->stage;
    const wk_chunk_view *first = &stage->inputs->view;
    char attempt[PF_ID_TEXT];
    wk_sink_setup setup = {.volume = stage->spool->volume,
                           .schema = first->columns->schema,
                           .type = first->columns->type,
                           .number = stage->number,
                           .compression = stage->compression,
                           .coders = {stage->coders[0], stage->coders[1]},
                           .no_ends = stage->no_ends,
                           .scratch = stage->scratch,
                           .spool = stage->spool,
                           .expected = s->out->records};

    PF_TRY(wk_rows_make(first->input, first->columns, &s->rows, err));
    for (uint32_t i = 1; i < stage->input_count; i++)
        PF_TRY(wk_rows_admit(s->rows, stage->inputs[i].view.columns, err));
    setup.specs = wk_rows_specs(s->rows, &setup.count);
    pf_id_text(&stage->spool->attempt, attempt);
    (void)snprintf(setup.prefix, sizeof setup.prefix, "%s-", attempt);
    if (stage->absent) {
        PF_TRY(wk_spool_begin(stage->spool, stage->absent, &s->absent, err));
        s->absent_open = true;
    }
    PF_TRY(wk_sink_open(&setup, &s->sink, err));
    if (stage->name_type == NULL)
        return SLUICE_OK;
    setup.type = &stage->name_type->type;
    setup.specs = &stage->name_type->spec;
    setup.count = 1;
    setup.scratch = false;
    setup.compression = ST_COMPRESSION_UNSET; /* they are read in no order, and not kept */
    (void)snprintf(setup.prefix, sizeof setup.prefix, "%s-n", attempt);
    return wk_sink_open(&setup, &s->names, err);
}

static void free_staging(staging *s)
{
    if (s->absent_open)
        wk_spool_abandon(&s->absent);
    wk_sink_close(s->sink);
    wk_sink_close(s->names);
    wk_names_close(s->ends[0]);
    wk_names_close(s->ends[1]);
    wk_rows_free(s->rows);
    free(s->lines);
}

sluice_status wk_stage_chunk(const wk_stage *stage, wk_staged *ret_staged, sluice_error *err)
{
    staging s = {.stage = stage, .out = ret_staged};
    bool any = false;
    sluice_status status = SLUICE_OK;

    memset(ret_staged, 0, sizeof *ret_staged);
    ret_staged->table = stage->inputs->view.columns->type->table;
    ret_staged->argument = stage->argument;
    ret_staged->chunk = stage->chunk;
    ret_staged->first_record = stage->inputs->view.place->first_record + starts_with_header(stage->inputs);
    for (const wk_stage_input *input = stage->inputs; input < stage->inputs + stage->input_count; input++) {
        ret_staged->records += input->view.place->records - starts_with_header(input);
        any |= input->view.place->records > 0;
    }
    if (!any)
        return SLUICE_OK;
    PF_GOTO(status, done, make_staging(&s, err));
    PF_GOTO(status, done, take_inputs(&s, err));
    PF_GOTO(status, done, flush_batch(&s, err));
    if (s.absent_open) {
        s.absent_open = false;
        PF_GOTO(status, done, wk_spool_end(&s.absent, NULL, err));
    }
    if (s.lines)
        PF_GOTO(status, done,
                wk_spool_put(stage->spool, stage->lines, s.lines, ret_staged->records * sizeof *s.lines, NULL, err));
    PF_GOTO(status, done, wk_sink_finish(s.sink, &ret_staged->add, err));
    ret_staged->tries = wk_sink_tries(s.sink);
    if (s.names)
        PF_GOTO(status, done, wk_sink_finish(s.names, &stage->ret_names->add, err));
done:
    free_staging(&s);
    if (status != SLUICE_OK)
        wk_staged_free(ret_staged);
    return status;
}
