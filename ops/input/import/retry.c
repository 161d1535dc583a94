/*
 * What identifies an import under its operation id.
 *
 * A load is identified by the bytes that it parses. Those of an import depend on its plan, and so on the graph, which the first
 * attempt changes. So an import has a digest of its own, of its options and its files as they were given. Some receipts have the
 * load's digest instead (ops/write/import_released.c).
 */
#include "ops/input/import/recall.h"
#include "ops/write/inputs.h"
#include "platform/files/path.h"
#include <stdlib.h>

#define DIGEST_STEP ((size_t)256 << 10)

static sluice_status digest_source(pf_sha256_stream *stream, const wk_source *source, sluice_error *err)
{
    char *block = malloc(DIGEST_STEP);
    sluice_status status = block ? SLUICE_OK : pf_fail_memory(err);

    pf_sha256_add(stream, &source->size, sizeof source->size);
    for (uint64_t at = 0; at < source->size && status == SLUICE_OK; at += DIGEST_STEP) {
        size_t length = source->size - at < DIGEST_STEP ? (size_t)(source->size - at) : DIGEST_STEP;
        status = wk_source_read(source, at, block, length, err);
        pf_xxh128 digest = pf_xxh128_of(block, status == SLUICE_OK ? length : 0);
        pf_sha256_add(stream, &digest, sizeof digest);
    }
    free(block);
    return status;
}

/* The parts of a path that can affect the rows: the type's name, and directories COLUMN=VALUE. */
static void digest_name(imp_job *job, pf_sha256_stream *stream, const imp_table *table)
{
    const char *type = imp_requested_type(job, table), *path = table->given.path;

    if (!type[0])
        type = imp_file_stem(job, path);
    pf_sha256_add(stream, type, strlen(type) + 1);
    for (const char *end = pf_path_name(path), *name; end > path; end = name) {
        name = pf_path_name_before(path, end - 1);
        if (memchr(name, '=', (size_t)(end - name)))
            pf_sha256_add(stream, name, (size_t)(end - name));
    }
}

static bool is_ignored(const op_field *field, const op_value *value)
{
    const size_t length = strlen(field->name);

    if (wk_is_one_of(field->name, length, "op-id workers memory message rejects strict no-strict allow no-as-before"))
        return true;
    if (field->kind == OP_CHOICE && value->number == 0)
        return true;
    if (strcmp(field->name, "tables") == 0) /* a file beside the inputs may set it, and stored receipts lack it */
        return true;
    return wk_is_one_of(field->name, length, "inputs plan branch evolve compress no-compress index no-index dry-run");
}

sluice_status imp_digest_request(imp_job *job, sluice_error *err)
{
    op_call request = {.op = job->call->op};
    pf_sha256_stream *stream = NULL;
    pf_buffer text = {0};
    st_json json;

    for (size_t i = 0; request.op->fields[i].name; i++)
        if (!is_ignored(&request.op->fields[i], &job->call->values[i]))
            request.values[i] = job->call->values[i];
    PF_TRY(pf_sha256_begin(&stream, err));
    st_json_begin(&json, &text);
    op_request_encode(&request, &json);
    sluice_status status = st_json_end(&json, true, err);
    if (status == SLUICE_INTERNAL)
        status = pf_fail(err, SLUICE_USAGE, "the value of an option is not valid UTF-8");
    pf_sha256_add(stream, text.data, text.length);
    pf_buffer_free(&text);
    if (job->entries)
        pf_sha256_add(stream, job->plan.data, job->plan.length);
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++) {
        digest_name(job, stream, &job->tables[i]);
        status = digest_source(stream, &job->tables[i].input.source, err);
    }
    job->digest = pf_sha256_end(stream);
    job->options.request = &job->digest;
    return status;
}

sluice_status imp_digest_inputs(imp_job *job, sluice_error *err)
{
    if (!job->options.request || job->options.request == &job->digest)
        return imp_digest_request(job, err);
    job->digest = *job->options.request; /* the caller's, as that of a load in parts */
    return SLUICE_OK;
}

sluice_status imp_repeat(imp_job *job, co_load_result *result, sluice_error *err)
{
    PF_ASSERT(job->repeats && job->options.request);
    job->unconnected = UINT64_MAX;
    PF_TRY(op_open(job->call, PF_WRITE, err));
    return load_repeat(job->call->graph, &job->options, result, err);
}
