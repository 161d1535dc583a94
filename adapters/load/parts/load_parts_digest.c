/*
 * What identifies a load in parts under its operation id. A scheduler such as Spark promises no order of rows and no division
 * into parts, so a repeated load must be recognized by its rows alone. A receipt has 32 bytes for that:
 *
 *   | bytes    | are those of the digest of                                                                    |
 *   | 0 to 15  | the commit's options, the set of names, and the sum over all rows (worker/ingest/row_digest.h) |
 *   | 16 to 31 | the commit's options, and the options and bytes of each part in order                          |
 *
 * Two requests are the same if either half is equal. Releases up to 0.4.0 stored all 32 bytes of the second digest. So does a
 * load of which some part has no sum: hashing rows takes a pass, which a staged part makes only if the caller chose the id.
 *
 * The order of rows can decide an outcome, as among the duplicates of an upsert. A repetition in another order is still the
 * same request, and the first commit stands.
 */
#include "adapters/load/parts/load_parts_impl.h"
#include "worker/ingest/row_digest.h"
#include <inttypes.h>

#define HALF (sizeof(pf_sha256) / 2)

/* ---- a part ---- */

static sluice_status put_heading(void *context, wk_name name, st_type type, sluice_error *err)
{
    pf_buffer *text = context;

    (void)type;
    PF_TRY(pf_buffer_append_text(text, text->length > 0 ? ",\"" : "\"", err));
    for (size_t i = 0; i < name.length; i++)
        PF_TRY(name.text[i] == '"' ? pf_buffer_append_text(text, "\"\"", err)
                                   : pf_buffer_append(text, &name.text[i], 1, err));
    return pf_buffer_append_text(text, "\"", err);
}

sluice_status load_list_headings(const load_job *job, uint32_t input, pf_buffer *text, sluice_error *err)
{
    const wk_input *owner = &job->files[job->spec->inputs[input].header_of].input;

    PF_ASSERT(text->length == 0);
    if (!owner->format->columns || (owner->dialect->no_header && !owner->dialect->columns))
        return SLUICE_OK;
    return owner->format->columns(owner, put_heading, text, &(wk_fault){0}, err); /* the load reports a faulty header */
}

static sluice_status put_text(pf_buffer *bytes, const char *text, sluice_error *err)
{
    return text ? pf_buffer_append_format(bytes, err, "\n%zu %s", strlen(text), text)
                : pf_buffer_append_text(bytes, "\n-", err);
}

/* All that gives the records of an input their meaning. */
static sluice_status describe_input(const load_job *job, uint32_t number, pf_buffer *bytes, sluice_error *err)
{
    const load_input *input = &job->spec->inputs[number];
    const wk_dialect *dialect = &input->dialect;

    PF_TRY(load_list_headings(job, number, bytes, err));
    PF_TRY(pf_buffer_append_format(bytes, err, "\n%d %d %d %d %d %d %d", (int)input->format, dialect->delimiter,
                                   dialect->quote, dialect->escape, dialect->no_quote, dialect->spelling.decimal_comma,
                                   job->spec->options->ignore_unknown));
    PF_TRY(put_text(bytes, input->type, err));
    PF_TRY(put_text(bytes, dialect->null_token, err));
    PF_TRY(put_text(bytes, dialect->spelling.date_format, err));
    if (dialect->stated_types)
        PF_TRY(put_text(bytes, dialect->stated_types, err));
    for (const wk_partition *each = job->files[number].input.remap.partitions; each; each = each->next) {
        PF_TRY(put_text(bytes, each->name, err));
        PF_TRY(put_text(bytes, each->value, err));
    }
    return SLUICE_OK;
}

static sluice_status add_input(const load_job *job, uint32_t input, wk_row_digest *digest, sluice_error *err)
{
    const wk_executor *executor = job->runner.executor;
    pf_buffer description = {0};
    sluice_error cause = {0};
    sluice_status status = describe_input(job, input, &description, err);

    digest->context = pf_xxh128_of(description.data, description.length);
    digest->has_header = job->spec->inputs[input].has_header;
    pf_buffer_free(&description);
    PF_TRY(status);
    for (uint32_t chunk = 0; chunk < job->files[input].chunks; chunk++) {
        const wk_chunk_view view = load_chunk_view(job, input, chunk);
        if (executor->cancelled && executor->cancelled(executor->context))
            return pf_fail(err, SLUICE_CANCELLED, "cancelled before the write's intent was written");
        if (wk_row_digest_add_chunk(digest, &view, &cause) == SLUICE_OK)
            continue;
        wk_fault fault = {0};
        wk_fault_from_error(&fault, &cause);
        fault.line = digest->line;
        return wk_fault_fail(&fault, job->spec->inputs[input].path, err);
    }
    return SLUICE_OK;
}

sluice_status load_digests_put(load_job *job, bool of_rows, st_json *json, sluice_error *err)
{
    wk_row_digest rows = {0};
    char text[PF_XXH128_TEXT];
    pf_sha256 ordered;
    sluice_status status = SLUICE_OK;

    PF_TRY(load_request_digest(job, &ordered, err));
    st_json_name(json, "digest");
    st_json_sha256(json, &ordered);
    if (!of_rows)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->spec->input_count && status == SLUICE_OK; i++)
        status = add_input(job, i, &rows, err);
    wk_read_ahead_drop();
    PF_TRY(status);
    pf_xxh128_text(rows.sum, text);
    st_json_named_text(json, "rows", text);
    return load_inputs_check(job, err);
}

/* ---- the commit ---- */

/* Those that decide the outcome. */
static sluice_status put_options(const co_load_options *options, pf_buffer *bytes, sluice_error *err)
{
    PF_TRY(pf_buffer_append_format(bytes, err, LOAD_STAGED_FORMAT " %d\n", (int)options->mode));
    if (options->skip_bad_rows || options->detach)
        PF_TRY(pf_buffer_append_format(bytes, err, "%d %d %" PRIu64 "\n", options->detach, options->skip_bad_rows,
                                       options->max_errors));
    if (options->mode == CO_LOAD_SYNC)
        PF_TRY(load_parts_put_sync_options(options, bytes, err));
    return pf_buffer_append(bytes, &options->if_head, sizeof options->if_head, err);
}

static sluice_status put_parts(const load_parts *parts, pf_buffer *bytes, sluice_error *err)
{
    for (uint64_t part = 0; part < parts->count; part++) {
        pf_sha256 digest;
        PF_TRY(st_json_get_sha256(parts->results[part], "digest", &digest, err));
        PF_TRY(pf_buffer_append(bytes, &digest, sizeof digest, err));
    }
    return SLUICE_OK;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* A name counts even without rows, since a sync or an overwrite then empties it. */
static sluice_status put_names(const load_spec *spec, pf_buffer *bytes, sluice_error *err)
{
    const char **names = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(names, spec->input_count, err));
    for (uint32_t i = 0; i < spec->input_count; i++)
        names[i] = spec->inputs[i].type;
    pf_items_sort(names, spec->input_count, sizeof *names, by_text);
    for (uint32_t i = 0; i < spec->input_count && status == SLUICE_OK; i++)
        if (i == 0 || strcmp(names[i], names[i - 1]) != 0)
            status = put_text(bytes, names[i], err);
    free(names);
    return status;
}

static bool has_all_sums(const load_parts *parts)
{
    for (uint64_t part = 0; part < parts->count; part++)
        if (!st_json_field(parts->results[part], "rows"))
            return false;
    return true;
}

static sluice_status put_rows(const load_parts *parts, pf_buffer *bytes, sluice_error *err)
{
    char text[PF_XXH128_TEXT];
    pf_xxh128 sum = {0};

    for (uint64_t part = 0; part < parts->count; part++) {
        const char *given = NULL;
        pf_xxh128 own;
        PF_TRY(st_json_get_text(parts->results[part], "rows", &given, err));
        if (!pf_xxh128_parse(given, &own))
            return SLUICE_CORRUPT;
        wk_row_digest_add(&sum, own);
    }
    pf_xxh128_text(sum, text);
    return put_text(bytes, text, err);
}

sluice_status load_request_make(const load_spec *spec, load_request *ret_request, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status;

    PF_GOTO(status, done, put_options(spec->options, &bytes, err));
    const size_t of_options = bytes.length;
    PF_GOTO(status, done, put_parts(spec->parts, &bytes, err));
    *ret_request = (load_request){pf_sha256_of(bytes.data, bytes.length), has_all_sums(spec->parts)};
    if (!ret_request->ignores_order)
        goto done;
    bytes.length = of_options;
    PF_GOTO(status, done, put_names(spec, &bytes, err));
    PF_GOTO(status, done, put_rows(spec->parts, &bytes, err));
    const pf_sha256 of_rows = pf_sha256_of(bytes.data, bytes.length);
    memcpy(ret_request->digest.bytes, of_rows.bytes, HALF);
done:
    pf_buffer_free(&bytes);
    return status;
}

bool load_request_adopt(load_request *request, const pf_sha256 *of_receipt)
{
    const bool has_same_rows = request->ignores_order && memcmp(request->digest.bytes, of_receipt->bytes, HALF) == 0;
    const bool has_same_parts = memcmp(request->digest.bytes + HALF, of_receipt->bytes + HALF, HALF) == 0;

    if (has_same_rows || has_same_parts)
        request->digest = *of_receipt;
    return has_same_rows || has_same_parts;
}
