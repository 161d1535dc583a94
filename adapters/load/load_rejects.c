/*
 * The rows that a skipping load leaves out, in words: chunk by chunk, each read once more. A row that is bad by itself
 * is judged again, which gives the same fault; what the later rules refuse stands in their lists.
 *
 * The commit of a load in parts has no records. It takes bad rows from the parts' results, and keys from the fragments.
 */
#include "adapters/load/load_carried.h"
#include "store/format/json.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include "worker/load/whole.h"

#define WINDOW ((uint64_t)1 << 15) /* rows whose refusals are in memory at once */
#define FLUSH  ((size_t)1 << 20)

/* ---- the rows of one item ---- */

typedef struct walk {
    load_job *job;
    uint32_t item;
    const wk_staged *staged;
    load_span span; /* of the input that is being read */
    wk_rows *rows;  /* to judge its bad rows again; made when the first is met */
    uint64_t bad_at;
    wk_event_array events; /* of the rows in [low, high), by position */
    uint64_t event_at, low, high;
    pf_buffer record;
    wk_side *side;        /* of a part's keys */
    const cJSON *carried; /* a part's bad row number carried_at */
    uint64_t carried_at;
} walk;

/* How many bad records precede this offset. */
static uint64_t bad_before(const wk_staged *staged, uint64_t offset)
{
    uint64_t low = 0, high = staged->bad_count;

    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        if (staged->bad[middle] < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_refused(const load_job *job, uint32_t item, uint64_t position)
{
    return load_row_sets_has(job->catalogue.dead, item, position) &&
           !load_row_sets_has(job->plan.superseded, item, position);
}

uint64_t load_left_out_in(const load_job *job, uint32_t item, const load_span *span)
{
    const wk_staged *staged = &job->catalogue.items[item];
    const uint64_t all = load_left_out(job, item);

    if (all == 0 || span->end - span->first == staged->records)
        return all;
    const uint64_t before = bad_before(staged, span->first), through = bad_before(staged, span->end);
    uint64_t count = through - before;
    for (uint64_t position = span->first - before; position < span->end - through; position++)
        count += is_refused(job, item, position);
    return count;
}

static int by_position(const void *a, const void *b)
{
    const wk_event *left = a, *right = b;
    if (left->position != right->position)
        return left->position < right->position ? -1 : 1;
    return (left->probe > right->probe) - (left->probe < right->probe);
}

static sluice_status read_window(walk *w, uint64_t position, sluice_error *err)
{
    load_job *job = w->job;

    w->low = position - position % WINDOW;
    w->high = w->low + WINDOW;
    w->events.count = 0;
    w->event_at = 0;
    for (wk_rule rule = WK_RULE_KEY; rule < job->plan.dead_below; rule++)
        for (uint32_t task = 0, tasks = load_probe_tasks(job, rule); task < tasks; task++)
            PF_TRY(load_list_find(job, &load_rule_phases[rule], task, w->item, w->low, w->high, &w->events, err));
    if (job->spec->mode->rules)
        PF_TRY(job->spec->mode->rules->find(job, w->item, w->low, w->high, &w->events, err));
    if (w->events.count > 0)
        qsort(w->events.items, w->events.count, sizeof *w->events.items, by_position);
    return SLUICE_OK;
}

static sluice_status fault_of(walk *w, const wk_event *event, wk_record *record, wk_fault *ret_fault, sluice_error *err)
{
    const bool of_part = load_commits_parts(w->job);

    if (event->probe < w->job->plan.probe_count)
        return of_part ? load_fault_of_part(w->job, event, &w->side, ret_fault, err)
                       : load_fault_of_record(w->job, event, w->span.input, record, ret_fault, err);
    *ret_fault = (wk_fault){
        .argument = of_part ? w->staged->argument : w->span.input, .record = record->number, .line = record->line};
    wk_weak_fault(w->job->files[w->span.input].columns.type, event, ret_fault);
    return of_part ? load_fault_locate(w->job, w->staged, ret_fault, err) : SLUICE_OK;
}

/* The fault of a row that one rule refused, by any of its probes: the least. */
static sluice_status judge_refused(walk *w, uint64_t position, wk_record *record, wk_fault *ret_fault,
                                   sluice_error *err)
{
    if (position >= w->high)
        PF_TRY(read_window(w, position, err));
    while (w->event_at < w->events.count && w->events.items[w->event_at].position < position)
        w->event_at++;
    for (; w->event_at < w->events.count && w->events.items[w->event_at].position == position; w->event_at++) {
        wk_fault fault;
        PF_TRY(fault_of(w, &w->events.items[w->event_at], record, &fault, err));
        wk_fault_least(ret_fault, &fault);
    }
    return ret_fault->present ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "a row was skipped without a reason");
}

static sluice_status judge_bad(walk *w, wk_record *record, wk_fault *ret_fault, sluice_error *err)
{
    const load_file *file = &w->job->files[w->span.input];

    if (w->rows == NULL)
        PF_TRY(wk_rows_make(&file->input, &file->columns, &w->rows, err));
    PF_TRY(wk_rows_add(w->rows, record, ret_fault, err));
    if (!ret_fault->present)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    ret_fault->argument = w->span.input;
    ret_fault->record = record->number;
    if (ret_fault->line == 0)
        ret_fault->line = record->line;
    return SLUICE_OK;
}

/* Before it is judged: resolving quotes moves bytes. */
static sluice_status keep_text(walk *w, wk_record *record, sluice_error *err)
{
    const wk_format_ops *format = w->job->files[w->span.input].input.format;
    size_t length = record->length;

    w->record.length = 0;
    if (format->show)
        return format->show(record, &w->record, err);
    if (length > 0 && record->text[length - 1] == '\n')
        length -= length > 1 && record->text[length - 2] == '\r' ? 2 : 1;
    return pf_buffer_append(&w->record, record->text, length, err);
}

static sluice_status take(walk *w, uint64_t offset, wk_record *record, wk_fault *ret_fault, sluice_error *err)
{
    const uint64_t position = offset - w->bad_at;

    *ret_fault = (wk_fault){0};
    if (w->bad_at < w->staged->bad_count && w->staged->bad[w->bad_at] == offset) {
        w->bad_at++;
        PF_TRY(keep_text(w, record, err));
        return judge_bad(w, record, ret_fault, err);
    }
    if (!is_refused(w->job, w->item, position))
        return SLUICE_OK;
    PF_TRY(keep_text(w, record, err));
    return judge_refused(w, position, record, ret_fault, err);
}

static sluice_status walk_records(walk *w, uint64_t left, load_reject_fn *each, void *context, bool *enough,
                                  sluice_error *err)
{
    const load_origin first = load_origin_of(w->job, w->staged, w->staged->first_record + w->span.first);
    wk_chunk_view view = load_chunk_view(w->job, first.input, first.chunk);
    const wk_format_ops *format = view.input->format;
    void *reader = NULL;
    sluice_status status;

    PF_TRY(format->open(&view, &reader, err));
    while (left > 0 && !*enough) {
        wk_record *record = NULL;
        wk_fault fault;
        PF_GOTO(status, done, format->next(reader, &record, err));
        if (record == NULL || record->number >= first.record + (w->span.end - w->span.first)) {
            status = pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
            goto done;
        }
        if (record->number < first.record) /* the header */
            continue;
        PF_GOTO(status, done, take(w, w->span.first + (record->number - first.record), record, &fault, err));
        if (!fault.present)
            continue;
        left--;
        PF_GOTO(status, done, each(context, &fault, &w->record, enough, err));
    }
    status = SLUICE_OK;
done:
    format->close(reader);
    return status;
}

static sluice_status walk_part(walk *w, load_reject_fn *each, void *context, bool *enough, sluice_error *err)
{
    for (uint64_t offset = w->span.first; offset < w->span.end && !*enough; offset++) {
        const uint64_t number = w->staged->first_record + offset, position = offset - w->bad_at;
        const bool is_bad = w->bad_at < w->staged->bad_count && w->staged->bad[w->bad_at] == offset;
        if (!is_bad && !is_refused(w->job, w->item, position))
            continue;
        const load_origin origin = load_origin_of(w->job, w->staged, number);
        wk_fault fault = {.argument = origin.input, .record = origin.record};
        for (; is_bad && w->carried_at < w->bad_at; w->carried_at++)
            w->carried = w->carried->next;
        PF_TRY(is_bad ? load_fault_of_carried(w->carried, &fault, err)
                      : judge_refused(w, position, &(wk_record){.number = number}, &fault, err));
        w->bad_at += is_bad;
        PF_TRY(each(context, &fault, &w->record, enough, err));
    }
    return SLUICE_OK;
}

static sluice_status walk_item(load_job *job, uint32_t item, bool by_input, load_reject_fn *each, void *context,
                               sluice_error *err)
{
    const bool of_part = load_commits_parts(job);
    walk w = {.job = job,
              .item = item,
              .staged = &job->catalogue.items[item],
              .carried = of_part ? job->spec->bad_rows[item] : NULL};
    sluice_status status = SLUICE_OK;
    bool enough = false;

    while (status == SLUICE_OK && (by_input || !enough) && load_span_next(job, w.staged, &w.span)) {
        const uint64_t left = load_left_out_in(job, item, &w.span);
        if (left == 0)
            continue;
        enough = false;
        w.bad_at = bad_before(w.staged, w.span.first);
        status =
            of_part ? walk_part(&w, each, context, &enough, err) : walk_records(&w, left, each, context, &enough, err);
        wk_rows_free(w.rows);
        w.rows = NULL;
    }
    wk_side_close(w.side);
    free(w.events.items);
    pf_buffer_free(&w.record);
    return status;
}

sluice_status load_rejects_each(load_job *job, uint32_t item, load_reject_fn *each, void *context, sluice_error *err)
{
    return walk_item(job, item, false, each, context, err);
}

sluice_status load_rejects_by_input(load_job *job, uint32_t item, load_reject_fn *each, void *context,
                                    sluice_error *err)
{
    return walk_item(job, item, true, each, context, err);
}

/* ---- as lines of JSON ---- */

typedef struct writing {
    const load_job *job;
    wk_spool_file file;
    pf_buffer lines;
} writing;

/* What is not UTF-8 stands as U+FFFD in "record", and byte for byte in "record_base64". */
static sluice_status put_record(st_json *json, const pf_buffer *record, sluice_error *err)
{
    st_json_name(json, "record");
    st_json_lossy_text(json, record->data, record->length);
    if (st_utf8_is_valid(record->data, record->length))
        return SLUICE_OK;
    size_t length = (record->length + 2) / 3 * 4;
    char *text = malloc(length + 1);
    if (text == NULL)
        return pf_fail_memory(err);
    (void)st_format_base64(record->data, record->length, text);
    st_json_name(json, "record_base64");
    st_json_bytes_text(json, text, length);
    free(text);
    return SLUICE_OK;
}

sluice_status load_reject_put(const load_spec *spec, const wk_fault *fault, const pf_buffer *record, pf_buffer *lines,
                              sluice_error *err)
{
    uint64_t line = fault->line;
    const char *path = load_locate(spec, fault->argument, &line);
    st_json json;

    st_json_begin(&json, lines);
    st_json_object(&json);
    st_json_name(&json, "file");
    st_json_lossy_text(&json, path, strlen(path));
    st_json_name(&json, "line");
    st_json_unsigned(&json, line);
    st_json_name(&json, "code");
    st_json_text(&json, sluice_status_name(fault->code));
    st_json_name(&json, "message");
    st_json_text(&json, fault->text);
    if (spec->options->rejects_path)
        PF_TRY(put_record(&json, record, err));
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

static sluice_status on_reject(void *context, const wk_fault *fault, const pf_buffer *record, bool *ret_enough,
                               sluice_error *err)
{
    writing *to = context;

    (void)ret_enough;
    PF_TRY(load_reject_put(to->job->spec, fault, record, &to->lines, err));
    if (to->lines.length < FLUSH)
        return SLUICE_OK;
    PF_TRY(wk_spool_append(&to->file, to->lines.data, to->lines.length, err));
    to->lines.length = 0;
    return SLUICE_OK;
}

static sluice_status write_rejects(load_job *job, uint32_t item, const char *name, sluice_error *err)
{
    writing to = {.job = job};
    sluice_status status;

    PF_TRY(wk_spool_begin(&job->runner.spool, name, &to.file, err));
    status = load_rejects_each(job, item, on_reject, &to, err);
    if (status == SLUICE_OK)
        status = wk_spool_append(&to.file, to.lines.data, to.lines.length, err);
    pf_buffer_free(&to.lines);
    if (status == SLUICE_OK)
        return wk_spool_end(&to.file, NULL, err);
    wk_spool_abandon(&to.file);
    return status;
}

static sluice_status list_rejects(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;

    PF_TRY(load_dead_get(job, WK_RULE_STRANDED, err));
    if (load_left_out(job, task->index) == 0)
        return SLUICE_OK;
    PF_TRY(write_rejects(job, task->index, task->name, err));
    return load_after_result(err);
}

const co_task_phase load_rejects_phase = {"rejects", list_rejects, .id = 80, .input = &load_plan_input,
                                          .streams = true};
