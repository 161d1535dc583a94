/*
 * The inputs of an unbound part, from the worker that has them to the driver (load_parts.h). Their bytes are joined in one file,
 * whose number is random, so no two tries share a name:
 *
 *   | in a directory     | attempts/<attempt>/<number>.input          | removed with the attempt at the latest |
 *   | on an object store | tables/0/lists/<attempt>-<number>.input    | likewise, by gc (coord/pool/exchange.h) |
 *
 * The result says how to read each input, so the driver detects nothing again. Results come from the caller, and are checked:
 *
 *   "stored":"<number>","inputs":[{"type":NAME,"name":PATH,"bytes":"12","checksum":"34","records":"2","dialect":{...},
 *                                 "partitions":[{"name":COLUMN,"value":TEXT}...]}...]
 */
#include "adapters/load/parts/load_parts_impl.h"
#include "platform/bytes.h"
#include "platform/volume/disk_usage.h"
#include "store/bucket/bucket.h"
#include <inttypes.h>
#include <stdio.h>

#define BLOCK      ((size_t)1 << 20) /* checksums depend on it */
#define PATH_BYTES 96u
#define REMOVALS   64u /* requests at once */

typedef struct stored_file {
    pf_volume *volume;
    char folder[64], path[PATH_BYTES];
    pf_file *file;
    uint64_t offset; /* of the next input */
    uint8_t *block;
} stored_file;

static stored_file locate_file(st_graph *graph, const pf_id *attempt, uint64_t number)
{
    stored_file stored = {.volume = st_graph_volume(graph)};
    char id[PF_ID_TEXT];

    pf_id_text(attempt, id);
    (void)snprintf(stored.folder, sizeof stored.folder, "attempts/%s", id);
    if (st_is_bucket(stored.volume))
        (void)snprintf(stored.path, sizeof stored.path, "tables/0/lists/%s-%016" PRIx64 ".input", id, number);
    else
        (void)snprintf(stored.path, sizeof stored.path, "%s/%016" PRIx64 PF_INPUT_STORED, stored.folder, number);
    return stored;
}

/* Each machine reads or writes the file once, so its cache need not keep it. */
static void close_file(stored_file *stored)
{
    (void)pf_close(stored->file, NULL); /* it was synced, or only read */
    if (st_is_bucket(stored->volume))
        (void)st_bucket_evict(stored->volume, stored->path);
    free(stored->block);
}

static size_t block_length(uint64_t size, uint64_t at)
{
    return size - at < BLOCK ? (size_t)(size - at) : BLOCK;
}

static uint64_t extend_checksum(uint64_t checksum, const uint8_t *block, size_t length)
{
    uint8_t both[2 * sizeof checksum];

    pf_put_u64(both, checksum);
    pf_put_u64(both + sizeof checksum, pf_xxh64_of(block, length));
    return pf_xxh64_of(both, sizeof both);
}

/* ---- dialects ---- */

static const struct dialect_member {
    const char *name;
    enum { MEMBER_TEXT, MEMBER_BYTE, MEMBER_FLAG, MEMBER_U32, MEMBER_U64 } kind;
    size_t offset;
} dialect_members[] = {
    {"format", MEMBER_TEXT, offsetof(wk_dialect, format)},
    {"null", MEMBER_TEXT, offsetof(wk_dialect, null_token)},
    {"columns", MEMBER_TEXT, offsetof(wk_dialect, columns)},
    {"encoding", MEMBER_TEXT, offsetof(wk_dialect, encoding)},
    {"date_format", MEMBER_TEXT, offsetof(wk_dialect, spelling.date_format)},
    {"delimiter", MEMBER_BYTE, offsetof(wk_dialect, delimiter)},
    {"quote", MEMBER_BYTE, offsetof(wk_dialect, quote)},
    {"escape", MEMBER_BYTE, offsetof(wk_dialect, escape)},
    {"comment", MEMBER_BYTE, offsetof(wk_dialect, comment)},
    {"no_header", MEMBER_FLAG, offsetof(wk_dialect, no_header)},
    {"no_quote", MEMBER_FLAG, offsetof(wk_dialect, no_quote)},
    {"allow_nul", MEMBER_FLAG, offsetof(wk_dialect, allow_nul)},
    {"text_marks", MEMBER_FLAG, offsetof(wk_dialect, has_text_marks)},
    {"decimal_comma", MEMBER_FLAG, offsetof(wk_dialect, spelling.decimal_comma)},
    {"cr_lines", MEMBER_FLAG, offsetof(wk_dialect, cr_lines)},
    {"whitespace", MEMBER_FLAG, offsetof(wk_dialect, whitespace)},
    {"skip_blank_rows", MEMBER_FLAG, offsetof(wk_dialect, skip_blank_rows)},
    {"short_rows", MEMBER_FLAG, offsetof(wk_dialect, short_rows)},
    {"skip_initial_space", MEMBER_FLAG, offsetof(wk_dialect, skip_initial_space)},
    {"may_repeat_header", MEMBER_FLAG, offsetof(wk_dialect, may_repeat_header)},
    {"spare_delimiters", MEMBER_FLAG, offsetof(wk_dialect, spare_delimiters)},
    {"trim", MEMBER_FLAG, offsetof(wk_dialect, trim)},
    {"quoted_nulls", MEMBER_FLAG, offsetof(wk_dialect, quoted_nulls)},
    {"null_words", MEMBER_FLAG, offsetof(wk_dialect, null_words)},
    {"stated_types", MEMBER_TEXT, offsetof(wk_dialect, stated_types)},
    {"column_types", MEMBER_TEXT, offsetof(wk_dialect, column_types)},
    {"skip_lines", MEMBER_U32, offsetof(wk_dialect, skip_lines)},
    {"stated_rows", MEMBER_U64, offsetof(wk_dialect, stated_rows)},
    {0},
};

static void put_dialect(const wk_dialect *dialect, st_json *json)
{
    st_json_name(json, "dialect");
    st_json_object(json);
    for (const struct dialect_member *member = dialect_members; member->name; member++) {
        const void *value = (const char *)dialect + member->offset;
        const char *text = member->kind == MEMBER_TEXT ? *(const char *const *)value : NULL;
        const uint64_t number = member->kind == MEMBER_BYTE   ? *(const uint8_t *)value
                                : member->kind == MEMBER_FLAG ? *(const bool *)value
                                : member->kind == MEMBER_U32  ? *(const uint32_t *)value
                                : member->kind == MEMBER_U64  ? *(const uint64_t *)value
                                                              : 0;
        if (text) {
            st_json_name(json, member->name);
            st_json_lossy_text(json, text, strlen(text));
        } else if (number > 0) {
            load_put_u64(json, member->name, number);
        }
    }
    st_json_object_end(json);
}

/* Its texts point into the object. The loader checks the values, as it checks flags. */
static sluice_status take_dialect(const cJSON *object, wk_dialect *dialect, sluice_error *err)
{
    for (const struct dialect_member *member = dialect_members; member->name; member++) {
        void *value = (char *)dialect + member->offset;
        uint64_t number = 0;
        if (!st_json_field(object, member->name))
            continue;
        PF_TRY(member->kind == MEMBER_TEXT ? st_json_get_text(object, member->name, value, err)
                                           : st_json_get_u64(object, member->name, &number, err));
        if (member->kind == MEMBER_BYTE)
            *(uint8_t *)value = (uint8_t)number;
        else if (member->kind == MEMBER_FLAG)
            *(bool *)value = number > 0;
        else if (member->kind == MEMBER_U32)
            *(uint32_t *)value = (uint32_t)number;
        else if (member->kind == MEMBER_U64)
            *(uint64_t *)value = number;
    }
    return SLUICE_OK;
}

/* ---- storing ---- */

/* Under --header first, a later file gets the names of its own part's header row, since other parts may have others. */
static sluice_status describe_reading(const load_job *job, uint32_t number, st_json *json, sluice_error *err)
{
    wk_dialect dialect = job->spec->inputs[number].dialect;
    pf_buffer headings = {0};
    sluice_status status = SLUICE_OK;

    if (job->spec->inputs[number].header_of != number) {
        PF_GOTO(status, done, load_list_headings(job, number, &headings, err));
        PF_GOTO(status, done, pf_buffer_append(&headings, "", 1, err));
        dialect.no_header = true;
        dialect.columns = (const char *)headings.data;
    }
    put_dialect(&dialect, json);
    st_json_name(json, "partitions");
    st_json_array(json);
    for (const wk_partition *each = job->files[number].input.remap.partitions; each; each = each->next) {
        st_json_object(json);
        st_json_named_text(json, "name", each->name);
        st_json_named_text(json, "value", each->value);
        st_json_object_end(json);
    }
    st_json_array_end(json);
done:
    pf_buffer_free(&headings);
    return status;
}

static sluice_status store_input(const load_job *job, uint32_t number, stored_file *stored, st_json *json,
                                 sluice_error *err)
{
    const load_input *input = &job->spec->inputs[number];
    const wk_source source = load_file_source(input);
    uint64_t checksum = 0;

    PF_ASSERT(pf_input_is_regular(input->file));
    for (uint64_t at = 0; at < source.size; at += BLOCK) {
        const size_t length = block_length(source.size, at);
        PF_TRY(wk_source_read(&source, at, stored->block, length, err));
        PF_TRY(pf_write(stored->file, stored->offset + at, stored->block, length, err));
        checksum = extend_checksum(checksum, stored->block, length);
    }
    stored->offset += source.size;
    st_json_object(json);
    st_json_named_text(json, "type", input->type);
    st_json_named_text(json, "name", input->path);
    load_put_u64(json, "bytes", source.size);
    load_put_u64(json, "checksum", checksum);
    load_put_u64(json, "records", load_input_records(job, number));
    PF_TRY(describe_reading(job, number, json, err));
    st_json_object_end(json);
    return SLUICE_OK;
}

static sluice_status store_inputs(const load_job *job, stored_file *stored, st_json *json, sluice_error *err)
{
    PF_TRY(PF_NEW(stored->block, BLOCK, err));
    PF_TRY(pf_create(stored->volume, stored->path, &stored->file, err));
    st_json_name(json, "inputs");
    st_json_array(json);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        PF_TRY(store_input(job, i, stored, json, err));
        PF_TRY(PF_FAILPOINT(PARTS_WHILE_STORING, err));
    }
    st_json_array_end(json);
    PF_TRY(pf_sync(stored->file, err));
    return st_is_bucket(stored->volume) ? SLUICE_OK : pf_sync_dir(stored->volume, stored->folder, err);
}

sluice_status load_stored_put(load_job *job, st_json *json, sluice_error *err)
{
    const uint64_t number = pf_random_u64();
    stored_file stored = locate_file(job->runner.graph, &job->spec->parts->attempt, number);

    load_put_u64(json, "stored", number);
    const sluice_status status = store_inputs(job, &stored, json, err);
    const bool is_useless = status != SLUICE_OK && stored.file && !st_is_bucket(stored.volume);
    close_file(&stored);
    if (is_useless) /* the next try needs its room; otherwise it goes with the load */
        (void)pf_remove(stored.volume, stored.path, NULL);
    return status;
}

/* ---- gathering ---- */

static sluice_status take_partitions(const cJSON *input, pf_arena *arena, const wk_partition **last, sluice_error *err)
{
    const cJSON *list = NULL;

    PF_TRY(st_json_get_array(input, "partitions", &list, err));
    for (const cJSON *each = list->child; each; each = each->next) {
        wk_partition *partition;
        PF_TRY(PF_ARENA_NEW(arena, partition, 1, err));
        PF_TRY(st_json_get_text(each, "name", &partition->name, err));
        partition->value = cJSON_GetStringValue(st_json_field(each, "value"));
        *last = partition;
        last = &partition->next;
    }
    return SLUICE_OK;
}

static sluice_status take_description(const cJSON *input, pf_arena *arena, struct load_gathered_input *own,
                                      uint64_t *ret_checksum, sluice_error *err)
{
    const cJSON *object = NULL;
    wk_dialect *dialect;

    PF_TRY(st_json_get_u64(input, "bytes", &own->size, err));
    PF_TRY(st_json_get_u64(input, "checksum", ret_checksum, err));
    PF_TRY(st_json_get_u64(input, "records", &own->records, err));
    PF_TRY(st_json_get_object(input, "dialect", &object, err));
    PF_TRY(PF_ARENA_NEW(arena, dialect, 1, err));
    PF_TRY(take_dialect(object, dialect, err));
    own->given.dialect = dialect;
    return take_partitions(input, arena, &own->given.remap.partitions, err);
}

static sluice_status fail_unusable(sluice_status code, const char *input, const char *cause, sluice_error *err)
{
    pf_fail_private(err, code, "the stored input of a part is missing or damaged", "%s: its stored copy is %s", input,
                    cause);
    pf_hint(err, "stage that part again, in the graph that the load began in");
    return code;
}

static sluice_status gather_input(const co_load_options *options, const cJSON *input, stored_file *stored,
                                  load_gathered *gathered, struct load_gathered_input *own, sluice_error *err)
{
    uint64_t expected = 0, checksum = 0;

    PF_TRY(load_parts_blame_result(take_description(input, &gathered->arena, own, &expected, err), err));
    own->offset = pf_scratch_bytes(gathered->bytes);
    for (uint64_t at = 0; at < own->size; at += BLOCK) {
        const size_t length = block_length(own->size, at);
        size_t got = 0;
        if (options->cancelled && options->cancelled(options->progress_context))
            return pf_fail(err, SLUICE_CANCELLED, "cancelled before the write's intent was written");
        PF_TRY(pf_read(stored->file, stored->offset + at, stored->block, length, &got, err));
        if (got < length)
            return fail_unusable(SLUICE_CORRUPT, own->given.path, "truncated", err);
        PF_TRY(pf_scratch_append(gathered->bytes, stored->block, length, err));
        checksum = extend_checksum(checksum, stored->block, length);
    }
    stored->offset += own->size;
    return checksum == expected ? SLUICE_OK : fail_unusable(SLUICE_CORRUPT, own->given.path, "damaged", err);
}

sluice_status load_stored_gather(st_graph *graph, const load_commit *commit, uint64_t part, uint32_t first,
                                 load_gathered *gathered, sluice_error *err)
{
    const cJSON *result = commit->parts.results[part];
    struct load_gathered_input *own = &gathered->inputs[first];
    uint64_t number = 0;
    sluice_status status;

    PF_TRY(load_parts_blame_result(st_json_get_u64(result, "stored", &number, err), err));
    stored_file stored = locate_file(graph, &commit->parts.attempt, number);
    PF_GOTO(status, done, PF_NEW(stored.block, BLOCK, err));
    status = pf_open(stored.volume, stored.path, PF_READ, &stored.file, err);
    if (status == SLUICE_NOT_FOUND)
        status = fail_unusable(status, own->given.path, "not in the graph", err);
    for (const cJSON *input = st_json_field(result, "inputs")->child; input && status == SLUICE_OK; input = input->next)
        status = gather_input(&commit->options, input, &stored, gathered, own++, err);
done:
    close_file(&stored);
    return status;
}

/* ---- removing ---- */

static void remove_files(pf_volume *volume, const stored_file *files, size_t count)
{
    pf_object_request requests[REMOVALS];

    for (size_t i = 0; i < count; i++) {
        requests[i] = (pf_object_request){.verb = PF_OBJECT_DELETE, .key = files[i].path};
        if (!st_is_bucket(volume))
            (void)pf_remove(volume, files[i].path, NULL);
    }
    if (st_is_bucket(volume) && count > 0)
        (void)pf_objects_run(st_bucket_objects(volume), requests, count, NULL);
}

void load_stored_remove(st_graph *graph, const load_parts *parts)
{
    stored_file files[REMOVALS];
    size_t count = 0;

    for (uint64_t part = 0; part < parts->count; part++) {
        uint64_t number = 0;
        if (st_json_get_u64(parts->results[part], "stored", &number, NULL) == SLUICE_OK)
            files[count++] = locate_file(graph, &parts->attempt, number);
        if (count == REMOVALS || part + 1 == parts->count) {
            remove_files(st_graph_volume(graph), files, count);
            count = 0;
        }
    }
}
