/*
 * Inputs as chunks: how many there are, where the records in them begin, and the digest of the request.
 */
#include "adapters/load/load_job.h"
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "store/format/json.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHUNKS_MAX (UINT64_C(1) << 24) /* of all inputs: 256 TiB */

static sluice_status read_input(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                sluice_error *err)
{
    return pf_input_read_at(context, offset, bytes, length, ret_got, err);
}

wk_source load_file_source(const load_input *input)
{
    const bool has_own_file = input->is_copy && !pf_input_is_range(input->file);

    return (wk_source){.context = input->file,
                       .size = input->identity.size,
                       .read = read_input,
                       .path = input->path,
                       .descriptor = has_own_file ? pf_input_descriptor(input->file) : 0};
}

sluice_status load_files_open(load_job *job, sluice_error *err)
{
    const load_spec *spec = job->spec;

    PF_TRY(PF_NEW(job->files, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++) {
        wk_input *input = &job->files[i].input;
        input->remap = spec->options->inputs[i].remap;
        input->dialect = &spec->inputs[i].dialect;
        input->state = &job->files[i].state;
        wk_input_prepare(input, spec->inputs[i].format);
        const load_route *route = spec->options->inputs[i].route;
        if (route) { /* without a binder, it has a source, and a format that finds the chunks in it */
            input->format = route->format;
            job->files[i].state = route->state;
        }
    }
    return SLUICE_OK;
}

sluice_status load_routes_open(load_job *job, sluice_error *err)
{
    const load_spec *spec = job->spec;

    PF_TRY(load_places_get(job->given, err));
    PF_TRY(PF_NEW(job->files, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const load_route *route = spec->options->inputs[i].route;
        load_file *file = &job->files[i];
        PF_ASSERT(route->chunk_count > 0);
        file->input.format = route->format;
        file->input.dialect = &spec->inputs[i].dialect;
        file->input.source.size = route->bytes;
        file->input.state = &file->state;
        file->input.remap = spec->options->inputs[i].remap;
        file->state = route->state;
        file->shape.records = route->records;
        file->chunks = route->chunk_count;
        PF_TRY(PF_NEW(file->places, file->chunks, err));
        memcpy(file->places, route->chunks, file->chunks * sizeof *file->places);
    }
    job->chunk = job->given->chunk;
    job->has_places = true;
    return SLUICE_OK;
}

static void open_source(load_job *job, uint32_t input)
{
    const load_input *from = &job->spec->inputs[input];
    load_file *file = &job->files[input];

    if (!from->file)
        file->input.source = *job->spec->options->inputs[input].source;
    else if (!from->spooled)
        file->input.source = load_file_source(from);
    /* The boundary pass reads the same bytes, and reports a failure. */
    if (wk_source_skip_mark(&file->input.source, &file->input.mark, NULL) != SLUICE_OK)
        file->input.mark = 0;
}

/* Once all inputs are spooled. */
static sluice_status chunks_get(load_job *job, sluice_error *err)
{
    uint64_t chunks = 0, total = 0;

    if (job->scan_count > 0)
        return SLUICE_OK;
    PF_TRY(load_spools_open(job, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        open_source(job, i);
        uint64_t size = job->files[i].input.source.size;
        total = size < UINT64_MAX - total ? total + size : UINT64_MAX;
    }
    job->chunk = wk_chunk_size(total);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        load_file *file = &job->files[i];
        uint64_t count = (file->input.source.size + job->chunk - 1) / job->chunk;
        file->chunks =
            count ? (uint32_t)count : 1; /* an empty file has a chunk, too: somebody must say that it is empty */
        chunks += file->chunks;
        if (count > CHUNKS_MAX || chunks > CHUNKS_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the inputs have more than %llu bytes",
                           (unsigned long long)(CHUNKS_MAX * job->chunk));
    }
    return load_scans_divide(job, err);
}

void load_files_close(load_job *job)
{
    for (uint32_t i = 0; job->files && i < job->spec->input_count; i++) {
        wk_input *input = &job->files[i].input;
        if (input->format && input->format->release)
            input->format->release(input);
        free(job->files[i].boundaries);
        free(job->files[i].places);
    }
    free(job->scans);
    job->scans = NULL;
    job->scan_count = 0;
    job->has_places = false;
    free(job->files);
    job->files = NULL;
}

wk_chunk_view load_chunk_view(const load_job *job, uint32_t input, uint32_t chunk)
{
    const load_file *file = &job->files[input];
    const bool is_spooled = job->spec->inputs[input].spooled; /* so it may be in an object store */

    return (wk_chunk_view){.input = &file->input,
                           .columns = &file->columns,
                           .start = (uint64_t)chunk * job->chunk,
                           .place = &file->places[chunk],
                           .piece = is_spooled ? job->spec->piece : load_local_piece(job->spec)};
}

sluice_status load_first_record(load_job *job, uint32_t input, wk_record_fn *each, void *context, sluice_error *err)
{
    load_file *file = &job->files[input];
    void *reader = NULL;
    wk_record *record = NULL;
    uint32_t chunk = 0;
    sluice_status status;

    while (chunk < file->chunks && file->places[chunk].records == 0)
        chunk++;
    if (chunk == file->chunks)
        return SLUICE_OK;
    wk_chunk_view view = load_chunk_view(job, input, chunk);
    PF_TRY(file->input.format->open(&view, &reader, err));
    status = file->input.format->next(reader, &record, err);
    if (status == SLUICE_OK && record)
        status = each(context, record, err);
    file->input.format->close(reader);
    return status == SLUICE_RESOURCE_LIMIT ? SLUICE_OK : status; /* the row tasks tell */
}

/* ---- boundaries ---- */

static sluice_status scan_chunk(load_job *job, const load_file *file, uint32_t chunk, wk_boundaries *ret_boundaries,
                                sluice_error *err)
{
    uint64_t start = (uint64_t)chunk * job->chunk, left = file->input.source.size - start;
    size_t length = (size_t)(left < job->chunk ? left : job->chunk);
    size_t wanted = length + (left > length); /* and the byte behind, which may decide about the last one */
    uint8_t *bytes = malloc(wanted + WK_LEX_SLACK);
    sluice_status status;

    if (bytes == NULL)
        return pf_fail_memory(err);
    pf_memory_to_fill(bytes, wanted);
    memset(bytes + wanted, 0, WK_LEX_SLACK);
    status = wk_source_read(&file->input.source, start, bytes, wanted, err);
    if (status == SLUICE_OK) {
        size_t mark = chunk == 0 ? (size_t)file->input.mark : 0;
        file->input.format->scan(&file->input, bytes, length, mark, job->spec->piece,
                                 wanted > length ? bytes[length] : WK_AT_END, ret_boundaries);
    }
    free(bytes);
    return status;
}

static sluice_status find_boundaries(void *context, co_task *task, sluice_error *err)
{
    load_job *job = load_given(context);

    PF_TRY(chunks_get(job, err));
    const load_task *scan = &job->scans[task->index];
    for (uint32_t i = 0; i < scan->inputs; i++) {
        wk_boundaries boundaries = {0};
        PF_TRY(scan_chunk(job, &job->files[scan->input + i], scan->chunk, &boundaries, err));
        PF_TRY(co_put(&task->result, &boundaries, sizeof boundaries, err));
    }
    return SLUICE_OK;
}

static sluice_status collect_boundaries(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    load_job *job = context;
    const load_task *scan = &job->scans[task];

    for (load_file *file = &job->files[scan->input]; file < &job->files[scan->input + scan->inputs]; file++) {
        if (!file->boundaries)
            PF_TRY(PF_NEW(file->boundaries, file->chunks, err));
        co_take_copy(result, &file->boundaries[scan->chunk], sizeof *file->boundaries);
    }
    return SLUICE_OK;
}

const co_task_phase load_boundaries_phase = {"boundaries", find_boundaries, collect_boundaries, .id = 1,
                                             .lasting = true};

sluice_status load_places_get(load_job *job, sluice_error *err)
{
    if (job->has_places)
        return SLUICE_OK;
    PF_TRY(chunks_get(job, err));
    PF_TRY(co_phase_collect(&job->runner, &load_boundaries_phase, job->scan_count, err));
    for (load_file *file = job->files; file < job->files + job->spec->input_count; file++) {
        if (!file->places)
            PF_TRY(PF_NEW(file->places, file->chunks, err));
        PF_TRY(file->input.format->join(&file->input, file->boundaries, file->chunks, file->places, &file->shape, err));
    }
    job->has_places = true;
    return SLUICE_OK;
}

static sluice_status check_inputs(load_job *job, bool also_held, sluice_error *err)
{
    for (const load_input *input = job->spec->inputs; input < job->spec->inputs + job->spec->input_count; input++)
        if (input->file && (also_held || !input->held))
            PF_TRY(pf_input_check(input->file, &input->identity, err));
    return SLUICE_OK;
}

sluice_status load_boundaries_run(load_job *job, sluice_error *err)
{
    PF_TRY(co_phase_run(&job->runner, &load_spool_phase, job->spec->spool_tasks, err));
    if (job->spec->spool_tasks > 0) /* the copies must not take the room of the rows */
        pf_allowance_correct();
    PF_TRY(chunks_get(job, err));
    PF_TRY(co_phase_run(&job->runner, &load_boundaries_phase, job->scan_count, err));
    PF_TRY(PF_FAILPOINT(LOAD_AFTER_BOUNDARIES, err));
    PF_TRY(check_inputs(job, false, err));
    return load_places_get(job, err);
}

sluice_status load_inputs_check(load_job *job, sluice_error *err)
{
    return check_inputs(load_given(job), true, err);
}

/* ---- the request's digest ---- */

/* What decides the outcome beside the bytes. Not the number of workers, not where files lie, not how rejects are shown.
 */
static sluice_status describe_options(const load_job *job, pf_buffer *buffer, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    st_json json;

    st_json_begin(&json, buffer);
    st_json_object(&json);
    st_json_name(&json, "format");
    st_json_text(&json, "sluice-load-request/1");
    st_json_name(&json, "mode");
    st_json_text(&json, job->spec->mode_name);
    st_json_name(&json, "skip");
    st_json_bool(&json, options->skip_bad_rows);
    st_json_name(&json, "max_errors");
    st_json_u64(&json, options->skip_bad_rows ? options->max_errors : 0);
    st_json_name(&json, "ignore_unknown");
    st_json_bool(&json, options->ignore_unknown);
    st_json_name(&json, "if_head");
    st_json_id(&json, &options->if_head);
    st_json_name(&json, "create_from");
    if (options->create_branch)
        st_json_text(&json, options->from ? options->from : ST_MAIN_BRANCH);
    else
        st_json_null(&json);
    if (options->mode == CO_LOAD_SYNC) {
        st_json_named_truth(&json, "detach", options->detach ? SLUICE_TRUE : SLUICE_FALSE);
        st_json_named_text(&json, "where", options->where);
        st_json_named_text(&json, "max_deleted", options->max_deleted.text);
    }
    if (options->points)
        st_json_named_truth(&json, "points", SLUICE_TRUE);
    if (options->keep_count > 0) {
        st_json_name(&json, "keep");
        st_json_array(&json);
        for (uint32_t i = 0; i < options->keep_count; i++)
            st_json_text(&json, options->keep[i]);
        st_json_array_end(&json);
    }
    if (options->if_same_count > 0) {
        st_json_name(&json, "if_same");
        st_json_array(&json);
        for (uint32_t i = 0; i < options->if_same_count; i++)
            st_json_text(&json, options->if_same[i]);
        st_json_array_end(&json);
    }
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

static sluice_status describe_input(const load_input *input, pf_buffer *buffer, sluice_error *err)
{
    const wk_dialect *dialect = &input->dialect;
    st_json json;

    st_json_begin(&json, buffer);
    st_json_object(&json);
    st_json_name(&json, "type");
    st_json_text(&json, input->type);
    st_json_name(&json, "format");
    st_json_text(&json, dialect->format);
    st_json_name(&json, "delimiter");
    st_json_number(&json, dialect->delimiter);
    st_json_name(&json, "quote");
    st_json_number(&json, dialect->quote);
    st_json_name(&json, "escape");
    st_json_number(&json, dialect->escape);
    st_json_name(&json, "null");
    if (dialect->null_token)
        st_json_text(&json, dialect->null_token);
    else
        st_json_null(&json);
    /* The digests in stored receipts lack these three members unless one of them is set. */
    if (dialect->no_quote || dialect->spelling.decimal_comma || dialect->spelling.date_format) {
        st_json_named_truth(&json, "no_quote", dialect->no_quote ? SLUICE_TRUE : SLUICE_FALSE);
        st_json_named_truth(&json, "decimal_comma", dialect->spelling.decimal_comma ? SLUICE_TRUE : SLUICE_FALSE);
        st_json_named_text(&json, "date_format", dialect->spelling.date_format);
    }
    if (dialect->stated_types)
        st_json_named_text(&json, "types", dialect->stated_types);
    st_json_name(&json, "header");
    st_json_bool(&json, input->has_header);
    st_json_name(&json, "columns");
    if (dialect->columns)
        st_json_text(&json, dialect->columns);
    else
        st_json_null(&json);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

/* SHA-256 over the options, then per input its description and the XXH3-128 of each WK_DIGESTED of its bytes. */
sluice_status load_request_digest(load_job *job, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_sha256_stream *stream = NULL;
    pf_buffer text = {0};
    sluice_status status;

    PF_TRY(pf_sha256_begin(&stream, err));
    PF_GOTO(status, done, describe_options(job, &text, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const load_file *file = &job->files[i];
        PF_GOTO(status, done, describe_input(&job->spec->inputs[i], &text, err));
        for (uint32_t h = 0; h < file->input.remap.count; h++) {
            const wk_name *name = &file->input.remap.headings[h];
            PF_GOTO(status, done, pf_buffer_append_format(&text, err, "%.*s\n", (int)name->length, name->text));
        }
        for (const wk_partition *each = file->input.remap.partitions; each; each = each->next)
            PF_GOTO(status, done,
                    pf_buffer_append_format(&text, err, "%s=%s/\n", each->name, each->value ? each->value : ""));
        for (uint32_t c = 0; c < file->chunks; c++) {
            const wk_boundaries *boundaries = &file->boundaries[c];
            for (unsigned d = 0; d < boundaries->digest_count; d++) {
                uint64_t left = boundaries->bytes - d * WK_DIGESTED;
                char digest[PF_XXH128_TEXT + 24];
                pf_xxh128_text(boundaries->digests[d], digest);
                (void)snprintf(digest + PF_XXH128_TEXT - 1, 24, " %" PRIu64 "\n",
                               left < WK_DIGESTED ? left : WK_DIGESTED);
                PF_GOTO(status, done, pf_buffer_append_text(&text, digest, err));
            }
        }
        pf_sha256_add(stream, text.data, text.length);
        text.length = 0;
    }
done:
    *ret_digest = pf_sha256_end(stream);
    pf_buffer_free(&text);
    return status;
}
