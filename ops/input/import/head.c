/* See ops/input/import/head.h. */
#include "ops/input/import/head.h"
#include "worker/ingest/tidy.h"

#define HEAD_BYTES 65536u /* as many as detection sees */

static sluice_status take_bytes(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    imp_head *h = context;

    PF_TRY(h->file.read(h->file.context, h->taken, bytes, length < HEAD_BYTES ? length : HEAD_BYTES, ret_got, err));
    h->taken += *ret_got;
    return SLUICE_OK;
}

static sluice_status keep_bytes(void *context, const void *bytes, size_t length, sluice_error *err)
{
    imp_head *h = context;

    PF_TRY(pf_buffer_append(&h->text, bytes, length, err));
    return h->text.length >= HEAD_BYTES ? SLUICE_CANCELLED : SLUICE_OK;
}

static sluice_status read_text(wk_packing packing, imp_head *h, sluice_error *err)
{
    imp_table *table = &h->table;
    const wk_flow flow = {h, table->given.path, take_bytes, keep_bytes, .is_sample = true};

    h->packing = packing;
    const sluice_status status = wk_tidy(packing, table->format, &table->dialect, &flow, err);
    h->is_partial = status == SLUICE_CANCELLED;
    if (!h->is_partial)
        PF_TRY(status);
    while (h->is_partial && h->text.length > 0 && h->text.data[h->text.length - 1] != '\n')
        h->text.length--;
    return SLUICE_OK;
}

static sluice_status read_head(imp_job *job, wk_packing packing, imp_head *h, sluice_error *err)
{
    imp_table *table = &h->table;

    PF_TRY(read_text(packing, h, err));
    h->memory = (wk_memory_source){h->text.data, h->text.length};
    table->input =
        (wk_input){.dialect = &table->dialect, .state = &table->state, .source = wk_source_of_memory(&h->memory)};
    wk_input_prepare(&table->input, table->format);
    PF_TRY(wk_source_skip_mark(&table->input.source, &table->input.mark, err));
    return imp_table_describe(job, table, err);
}

sluice_status imp_head_open(imp_job *job, const load_input *file, const wk_dialect *dialect, imp_head *h,
                            sluice_error *err)
{
    imp_table *table = &h->table;
    wk_packing packing;

    *h = (imp_head){.table.given.path = file->path, .file = load_file_source(file)};
    PF_TRY(wk_dialect_resolve(dialect, file->path, &table->dialect, &table->format, &packing, err));
    PF_TRY(wk_detect(&h->file, file->path, false, &packing, &table->format, &table->dialect, err));
    if (table->format != WK_FORMAT_CSV || table->dialect.rival)
        return pf_fail(err, SLUICE_INPUT_SYNTAX, "the file has no certain delimiter");
    return read_head(job, packing, h, err);
}

sluice_status imp_head_open_as(imp_job *job, const load_input *file, wk_packing packing, const wk_dialect *dialect,
                               imp_head *h, sluice_error *err)
{
    *h = (imp_head){.table = {.given.path = file->path, .dialect = *dialect, .format = WK_FORMAT_CSV},
                    .file = load_file_source(file)};
    return read_head(job, packing, h, err);
}

sluice_status imp_head_open_lines(const load_input *file, wk_packing packing, const char *encoding, imp_head *h,
                                  sluice_error *err)
{
    *h = (imp_head){.table = {.given.path = file->path, .dialect.encoding = encoding, .format = WK_FORMAT_CSV},
                    .file = load_file_source(file)};
    return read_text(packing, h, err);
}

bool imp_head_next_line(const imp_head *h, size_t *offset, wk_name *ret_line)
{
    if (*offset >= h->text.length)
        return false;
    const char *start = (const char *)h->text.data + *offset, *end = memchr(start, '\n', h->text.length - *offset);
    size_t length = end ? (size_t)(end - start) : h->text.length - *offset;

    *offset += length + 1;
    while (length > 0 && start[length - 1] == '\r')
        length--;
    *ret_line = (wk_name){start, length};
    return true;
}

void imp_head_close(imp_head *h)
{
    imp_table_close(&h->table);
    pf_buffer_free(&h->text);
}

sluice_status imp_fail_unless_misfit(sluice_status status, const sluice_error *cause, sluice_error *err)
{
    if (status != SLUICE_CANCELLED && status != SLUICE_RESOURCE_LIMIT)
        return SLUICE_OK;
    if (err)
        *err = *cause;
    return status;
}

/* ---- the file ---- */

static sluice_status copy_stream(imp_job *job, co_load_input *input, pf_input **stream, sluice_error *err)
{
    pf_scratch **copy;
    char bytes[HEAD_BYTES];

    PF_TRY(PF_ARENA_RESERVE(&job->arena, &job->copies, 1, err));
    copy = &job->copies.items[job->copies.count];
    PF_TRY(pf_scratch_open(copy, err));
    job->copies.count++;
    for (size_t got = 1; got > 0;) {
        PF_TRY(imp_check_in(job, err));
        PF_TRY(pf_input_read(*stream, bytes, sizeof bytes, &got, err));
        PF_TRY(pf_scratch_append(*copy, bytes, got, err));
    }
    input->scratch = *copy;
    pf_input_close(*stream);
    *stream = NULL;
    return pf_scratch_input(*copy, input->path, stream, err);
}

static bool is_given_twice(const imp_job *job, const co_load_input *input)
{
    const co_load_input *inputs = (const void *)job->inputs.data;

    for (size_t i = 0; i < job->inputs.length / sizeof *inputs; i++)
        if (&inputs[i] != input && strcmp(inputs[i].path, input->path) == 0)
            return true;
    return false;
}

sluice_status imp_open_for_head(imp_job *job, co_load_input *input, load_input *ret_file, sluice_error *err)
{
    *ret_file = (load_input){.path = input->path, .is_copy = input->scratch != NULL};
    PF_TRY(input->scratch ? pf_scratch_input(input->scratch, input->path, &ret_file->file, err)
                          : pf_input_open(input->path, &ret_file->file, err));
    if (!pf_input_is_regular(ret_file->file)) {
        if (is_given_twice(job, input)) {
            pf_input_close(ret_file->file);
            ret_file->file = NULL;
            return SLUICE_OK;
        }
        PF_TRY(copy_stream(job, input, &ret_file->file, err));
        ret_file->is_copy = true;
    }
    return pf_input_identify(ret_file->file, &ret_file->identity, err);
}
