/*
 * The ticket of a load in parts, the results of its parts, and the workers of its commit (load_parts.h).
 */
#include "adapters/load/parts/load_parts_impl.h"
#include "coord/files/lease.h"
#include "platform/check.h"
#include "platform/reason.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TICKET_FORMAT   "sluice-load-ticket/2"
#define TICKET_FORMAT_1 "sluice-load-ticket/1"

/* Inserts and overwrites stage the same rows. */
const char *load_parts_staged_for(const load_spec *spec)
{
    return spec->options->mode == CO_LOAD_UPSERT   ? "upsert"
           : spec->options->mode == CO_LOAD_SYNC   ? "sync"
           : spec->options->mode == CO_LOAD_DELETE ? "delete"
                                                   : "insert";
}

bool load_parts_must_carry(const load_spec *spec)
{
    return spec->mode->partial || spec->mode->lists_absent;
}

/* The commit does not know the columns of the inputs, so each of them has such a list. */
void load_parts_list_absent(load_job *job)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        job->files[i].columns.lists_absent = job->spec->mode->lists_absent;
}

/* ---- tickets ---- */

/* The lease also keeps the history from the pins taken after `since` on, and with it the base of a slow commit. */
static sluice_status make_attempt(st_graph *graph, uint64_t since, co_attempt *ret_attempt, sluice_error *err)
{
    PF_TRY(co_attempt_make(graph, ret_attempt, err));
    if (!st_graph_in_bucket(graph))
        return SLUICE_OK;
    sluice_status status = co_lease_take(graph, &ret_attempt->id, since, false, err);
    if (status == SLUICE_OK)
        status = co_attempt_note_lease(graph, ret_attempt, err);
    if (status != SLUICE_OK)
        co_parts_end(graph, ret_attempt, false);
    return status;
}

static sluice_status check_count(uint64_t count, sluice_error *err)
{
    return count >= 1 && count <= CO_PARTS_MAX
               ? SLUICE_OK
               : pf_fail(err, SLUICE_USAGE, "a load has from 1 to %u parts", CO_PARTS_MAX);
}

sluice_status co_parts_begin(st_graph *graph, const char *branch, const pf_id *operation, uint64_t part_count,
                             co_attempt *ret_attempt, pf_buffer *ticket, sluice_error *err)
{
    const co_request request = co_job_request(branch, operation);
    st_snapshot *snapshot = NULL;
    st_json json;

    if (part_count != CO_PARTS_UNKNOWN)
        PF_TRY(check_count(part_count, err));
    uint64_t since = st_graph_in_bucket(graph) ? st_bucket_lock_count(st_graph_volume(graph)) : 0;
    PF_TRY(st_snapshot_open(graph, request.branch, NULL, &snapshot, err));
    sluice_status status = make_attempt(graph, since, ret_attempt, err);
    if (status == SLUICE_OK) {
        st_json_begin(&json, ticket);
        st_json_object(&json);
        st_json_named_text(&json, "format", TICKET_FORMAT);
        load_put_id(&json, "graph", st_graph_id(graph));
        st_json_named_text(&json, "branch", request.branch);
        load_put_u64(&json, "incarnation", st_snapshot_view(snapshot)->incarnation);
        load_put_id(&json, "attempt", &ret_attempt->id);
        load_put_id(&json, "operation", &request.operation);
        load_put_u64(&json, "parts", part_count);
        st_json_name(&json, "schema");
        st_json_sha256(&json, &st_snapshot_view(snapshot)->schema_identity);
        st_json_name(&json, "operation_given");
        st_json_bool(&json, !pf_id_is_nil(operation));
        st_json_object_end(&json);
        status = st_json_end(&json, false, err);
        if (status == SLUICE_OK)
            status = PF_FAILPOINT(PARTS_AFTER_BEGIN, err);
        if (status != SLUICE_OK)
            co_parts_end(graph, ret_attempt, false);
    }
    st_snapshot_close(snapshot);
    return status;
}

void co_parts_end(st_graph *graph, co_attempt *attempt, bool maybe_committed)
{
    attempt->litter = !maybe_committed;
    (void)co_attempt_finish(graph, attempt, NULL);
}

static sluice_status decode_ticket(const char *text, load_parts *parts, pf_id *ret_graph, sluice_error *err)
{
    PF_TRY(st_json_parse(text, strlen(text), &parts->document, err));
    PF_TRY(st_json_check_format(parts->document, TICKET_FORMAT, err));
    PF_TRY(st_json_get_id(parts->document, "graph", ret_graph, err));
    PF_TRY(st_json_get_text(parts->document, "branch", &parts->branch, err));
    PF_TRY(st_json_get_u64(parts->document, "incarnation", &parts->incarnation, err));
    PF_TRY(st_json_get_id(parts->document, "attempt", &parts->attempt, err));
    PF_TRY(st_json_get_id(parts->document, "operation", &parts->operation, err));
    PF_TRY(st_json_get_u64(parts->document, "parts", &parts->count, err));
    if (parts->count == CO_PARTS_UNKNOWN) {
        parts->count = CO_PARTS_MAX;
        parts->is_open = true;
    }
    parts->operation_given = cJSON_IsTrue(st_json_field(parts->document, "operation_given"));
    return st_json_get_sha256(parts->document, "schema", &parts->schema, err);
}

/* Text that the caller passed is wrong input, not damage to the graph. */
static sluice_status blame_caller(sluice_status status, const char *what, sluice_error *err)
{
    return status == SLUICE_CORRUPT ? pf_fail(err, SLUICE_USAGE, "%s", what) : status;
}

sluice_status load_parts_blame_result(sluice_status status, sluice_error *err)
{
    return blame_caller(status, LOAD_INVALID_RESULT, err);
}

sluice_status load_ticket_read(st_graph *graph, const char *text, load_parts *parts, sluice_error *err)
{
    pf_id id;
    const sluice_status status = decode_ticket(text, parts, &id, err);

    if (status == SLUICE_UNSUPPORTED_FORMAT) {
        pf_fail(err, status, "the driver and a worker are of different releases");
        pf_hint(err, "install the same release on all machines");
    }
    PF_TRY(blame_caller(status, "this is not the ticket of a load", err));
    return pf_id_equal(&id, st_graph_id(graph)) ? SLUICE_OK
                                                : pf_fail(err, SLUICE_USAGE, "the ticket is for another graph");
}

void load_ticket_upgrade(char *text)
{
    static const char stored[] = "{\"format\":\"" TICKET_FORMAT_1 "\"";
    static const char current[] = "{\"format\":\"" TICKET_FORMAT "\"";

    static_assert(sizeof stored == sizeof current, "the tag is replaced in place");
    if (strncmp(text, stored, sizeof stored - 1) == 0)
        memcpy(text, current, sizeof current - 1);
}

sluice_status co_parts_read_ticket(st_graph *graph, const char *ticket, pf_buffer *branch, sluice_error *err)
{
    load_parts parts = {0};
    sluice_status status = load_ticket_read(graph, ticket, &parts, err);

    if (status == SLUICE_OK)
        status = pf_buffer_append(branch, parts.branch, strlen(parts.branch) + 1, err);
    st_json_free(parts.document);
    return status;
}

static sluice_status fail_changed(bool is_same_branch, sluice_error *err)
{
    pf_fail(err, SLUICE_READ_SET_CHANGED, "the %s since the load began",
            is_same_branch ? "schema changed" : "branch was deleted and created again");
    pf_hint(err, "begin the load again, and stage all of its parts");
    return SLUICE_READ_SET_CHANGED;
}

sluice_status load_ticket_check_branch(st_graph *graph, const load_parts *parts, sluice_error *err)
{
    uint64_t incarnation = 0;

    PF_TRY(st_ref_read(graph, parts->branch, &incarnation, err));
    return incarnation == parts->incarnation ? SLUICE_OK : fail_changed(false, err);
}

sluice_status load_ticket_check_base(const load_parts *parts, const st_view *base, sluice_error *err)
{
    if (base->incarnation == parts->incarnation && pf_sha256_equal(&base->schema_identity, &parts->schema))
        return SLUICE_OK;
    return fail_changed(base->incarnation == parts->incarnation, err);
}

void load_parts_report_outcome(st_graph *graph, const load_parts *parts, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK || !err || pf_id_is_nil(&parts->operation))
        return;
    const co_request request = co_job_request(parts->branch, &parts->operation);
    co_write_not_begun(graph, &request, err);
}

/* ---- committing ---- */

static const char *format_of(const cJSON *result)
{
    return load_part_is_unbound(result)       ? LOAD_UNBOUND_FORMAT
           : st_json_field(result, "carried") ? LOAD_CARRY_FORMAT
                                              : LOAD_STAGED_FORMAT;
}

static sluice_status take_result(load_parts *parts, cJSON **result, sluice_error *err)
{
    const cJSON *list = NULL;
    uint64_t part = 0;
    pf_id attempt;

    PF_TRY(st_json_check_format(*result, format_of(*result), err));
    PF_TRY(st_json_get_id(*result, "attempt", &attempt, err));
    PF_TRY(st_json_get_u64(*result, "part", &part, err));
    PF_TRY(st_json_get_array(*result, "inputs", &list, err));
    if (!list->child)
        return SLUICE_CORRUPT;
    PF_TRY(st_json_get_array(*result, "chunks", &list, err));
    if (list->child && load_part_is_unbound(*result))
        return SLUICE_CORRUPT;
    if (!pf_id_equal(&attempt, &parts->attempt))
        return pf_fail(err, SLUICE_USAGE, "a result is from another load");
    if (part >= parts->count)
        return pf_fail(err, SLUICE_USAGE, "a result is for part %" PRIu64 ", but the last part is %" PRIu64, part,
                       parts->count - 1);
    if (parts->results[part])
        return pf_fail(err, SLUICE_USAGE, "part %" PRIu64 " has two results; give exactly one", part);
    parts->results[part] = *result;
    *result = NULL;
    return SLUICE_OK;
}

/* The results cannot show how many there should be, and a sync or an overwrite would delete the rows of a missing one. */
static sluice_status settle_count(load_parts *parts, uint64_t stated, sluice_error *err)
{
    if (!parts->is_open)
        return stated == CO_PARTS_UNKNOWN || stated == parts->count
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_USAGE, "the load began with %" PRIu64 " parts, not %" PRIu64, parts->count,
                             stated);
    if (stated == CO_PARTS_UNKNOWN) {
        pf_fail(err, SLUICE_USAGE, "the load began without a number of parts, so its commit needs one");
        pf_hint(err, "pass `parts`: count the parts that were sent to workers, not the results that came back");
        return SLUICE_USAGE;
    }
    PF_TRY(check_count(stated, err));
    parts->count = stated;
    return SLUICE_OK;
}

static sluice_status read_results(load_parts *parts, const char *const *texts, uint64_t count, sluice_error *err)
{
    parts->results = calloc(parts->count, sizeof(void *));
    if (!parts->results)
        return pf_fail_memory(err);
    for (uint64_t i = 0; i < count; i++) {
        cJSON *result = NULL;
        sluice_status status = st_json_parse(texts[i], strlen(texts[i]), &result, err);
        if (status == SLUICE_OK)
            status = take_result(parts, &result, err);
        st_json_free(result);
        PF_TRY(status);
    }
    for (uint64_t part = 0; part < parts->count; part++) {
        if (!parts->results[part])
            return pf_fail(err, SLUICE_USAGE, "part %" PRIu64 " of %" PRIu64 " has no result", part, parts->count);
        parts->chunk_count += (uint32_t)cJSON_GetArraySize(st_json_field(parts->results[part], "chunks"));
    }
    parts->bad_rows = calloc((size_t)parts->chunk_count + 1, sizeof(void *));
    return parts->bad_rows ? SLUICE_OK : pf_fail_memory(err);
}

/* The reader of Parquet takes columns from such a directory, whose name must not gain the number of the part. */
static bool begins_with_partition(const char *path)
{
    return strchr(path, '/') && strcspn(path, "=") < strcspn(path, "/");
}

/* Stands in for load_spec_open: the inputs of all parts, known only by type and name. */
static sluice_status list_inputs(const load_parts *parts, pf_buffer *names, co_load_input **ret_given, load_spec *spec,
                                 sluice_error *err)
{
    uint32_t count = 0;

    for (uint64_t part = 0; part < parts->count; part++)
        for (const cJSON *input = st_json_field(parts->results[part], "inputs")->child; input; input = input->next) {
            const char *type = NULL, *name = NULL;
            PF_TRY(st_json_get_text(input, "type", &type, err));
            PF_TRY(st_json_get_text(input, "name", &name, err));
            PF_TRY(pf_buffer_append_format(names, err, "%s%cpart %" PRIu64 ": %s%s%c", type, 0, part,
                                           begins_with_partition(name) ? "./" : "", name, 0));
            count++;
        }
    spec->inputs = calloc((size_t)count + 1, sizeof *spec->inputs);
    *ret_given = calloc((size_t)count + 1, sizeof **ret_given);
    if (!spec->inputs || !*ret_given)
        return pf_fail_memory(err);
    const char *type = (const char *)names->data;
    for (uint64_t part = 0; part < parts->count; part++)
        for (const cJSON *input = st_json_field(parts->results[part], "inputs")->child; input; input = input->next) {
            const char *path = type + strlen(type) + 1;
            const bool was_sparse = cJSON_IsTrue(st_json_field(input, "sparse"));
            PF_ASSERT(spec->input_count < count);
            spec->inputs[spec->input_count++] = (load_input){.type = type, .path = path, .was_sparse = was_sparse};
            type = path + strlen(path) + 1;
        }
    return SLUICE_OK;
}

sluice_status load_parts_put_sync_options(const co_load_options *options, pf_buffer *bytes, sluice_error *err)
{
    for (uint32_t i = 0; i < 2 + options->keep_count; i++) {
        const char *text = i == 0 ? options->where : i == 1 ? options->max_deleted.text : options->keep[i - 2];
        PF_TRY(co_put(bytes, text, text ? strlen(text) + 1 : 0, err));
    }
    return SLUICE_OK;
}

/* A part may have been staged in another copy of the graph, which has the same id. The probes notice that for all
 * fragments with runs, and without fetching the fragments from an object store. */
static sluice_status check_fragment(const load_job *job, const wk_staged *staged, sluice_error *err)
{
    pf_volume *volume = job->runner.spool.volume;
    char path[128];
    pf_object_request head = {.verb = PF_OBJECT_HEAD, .key = path}; /* pf_is_there would download it */
    bool there = false;

    (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/fragments/%s", staged->table, staged->add.fragment.name);
    PF_TRY(st_is_bucket(volume) ? pf_objects_run(st_bucket_objects(volume), &head, 1, err)
                                : pf_is_there(volume, path, &there, err));
    if (there || head.outcome == PF_OBJECT_DONE)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_NOT_FOUND, "a staged file is not in the graph", "%s: its file %s is not in the graph",
                    job->spec->inputs[staged->argument].path, path);
    pf_hint(err, "stage every part in the graph that the load began in");
    return SLUICE_NOT_FOUND;
}

sluice_status load_parts_check_mode(const load_spec *spec, uint64_t part, sluice_error *err)
{
    const cJSON *result = spec->parts->results[part], *given = st_json_field(result, "mode");
    const char *mode = cJSON_IsString(given) ? given->valuestring : "insert";

    if (strcmp(mode, load_parts_staged_for(spec)) == 0 &&
        (load_part_is_unbound(result) || st_json_field(result, "carried") || !load_parts_must_carry(spec)))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "part %" PRIu64 " was staged for another mode than the commit's", part);
    pf_hint(err, "give the same mode to each stage and to the commit");
    return SLUICE_USAGE;
}

static sluice_status take_carried(load_job *job, const cJSON *carried, sluice_error *err)
{
    const uint32_t item = job->catalogue.count - 1;

    PF_TRY(load_parts_blame_result(load_carried_take(job, item, carried, err), err));
    job->spec->bad_rows[item] = st_json_field(carried, "bad")->child;
    if (job->catalogue.items[item].bad_count == 0 || job->spec->options->skip_bad_rows)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "a part skipped bad rows, and the commit skips none");
    pf_hint(err, "commit with --on-error skip, too");
    return SLUICE_USAGE;
}

static sluice_status add_chunks(load_job *job, const cJSON *result, uint32_t first_input, sluice_error *err)
{
    const cJSON *all_carried = st_json_field(result, "carried"), *carried = all_carried ? all_carried->child : NULL;
    uint32_t inputs = (uint32_t)cJSON_GetArraySize(st_json_field(result, "inputs"));

    for (const cJSON *chunk = st_json_field(result, "chunks")->child; chunk; chunk = chunk->next) {
        const char *text = cJSON_IsString(chunk) ? chunk->valuestring : "";
        wk_staged *staged = &job->catalogue.items[job->catalogue.count];
        PF_TRY(wk_staged_decode(text, strlen(text), staged, err));
        job->catalogue.count++;
        if (staged->argument >= inputs || staged->order[0] ||
            staged->table != job->spec->inputs[first_input + staged->argument].table)
            return pf_fail(err, SLUICE_USAGE, "a part's result does not match its inputs");
        staged->argument += first_input;
        if (all_carried && !carried)
            return pf_fail(err, SLUICE_USAGE, LOAD_INVALID_RESULT);
        if (carried) {
            PF_TRY(take_carried(job, carried, err));
            carried = carried->next;
        }
        if (staged->add.fragment.rows > 0 && staged->add.run_count == 0 && !job->spec->parts->is_worker)
            PF_TRY(check_fragment(job, staged, err));
    }
    return SLUICE_OK;
}

/* The fragments of a table share one layout. Empty inputs, which have no columns, staged none. */
static sluice_status check_layouts(const load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        unsigned layouts = 0;
        for (const wk_staged *item = job->catalogue.items; item < job->catalogue.items + job->catalogue.count; item++)
            if (item->table == type->table && item->add.fragment.rows > 0)
                layouts |= job->files[item->argument].columns.type == type ? 1u : 2u;
        if (layouts == 3)
            return pf_fail_private(
                err, SLUICE_USAGE, "some parts delete by row id, and others by endpoints",
                "some parts delete edges of type %s by _row_id, and others by endpoints; use one way", type->name);
    }
    return SLUICE_OK;
}

/* The inputs of an unbound part have none. */
static sluice_status find_part_types(load_job *job, const cJSON *result, uint32_t first_input, sluice_error *err)
{
    const uint32_t end = first_input + (uint32_t)cJSON_GetArraySize(st_json_field(result, "inputs"));

    for (uint32_t i = first_input; i < end && !load_part_is_unbound(result); i++) {
        job->files[i].columns.type = st_schema_find(job->payload.schema, job->spec->inputs[i].type);
        if (!job->files[i].columns.type)
            return pf_fail(err, SLUICE_USAGE, "a part's result names an unknown type");
    }
    return SLUICE_OK;
}

static sluice_status make_catalogue(load_job *job, sluice_error *err)
{
    const load_parts *parts = job->spec->parts;

    job->chunk_count = parts->chunk_count;
    PF_TRY(PF_NEW(job->catalogue.items, job->chunk_count, err));
    for (uint32_t part = 0, first_input = 0; part < parts->count; part++) {
        PF_TRY(load_parts_check_mode(job->spec, part, err));
        PF_TRY(find_part_types(job, parts->results[part], first_input, err));
        PF_TRY(add_chunks(job, parts->results[part], first_input, err));
        for (const cJSON *input = st_json_field(parts->results[part], "inputs")->child; input; input = input->next) {
            load_file *file = &job->files[first_input++];
            PF_TRY(load_parts_blame_result(load_share_take(input, &file->share, err), err));
            if (job->spec->mode->takes_row_ids && file->columns.type && cJSON_IsTrue(st_json_field(input, "row_ids")))
                load_row_ids_use(file, file->columns.type);
        }
    }
    return job->spec->mode->takes_row_ids ? check_layouts(job, err) : SLUICE_OK;
}

/* No task staged these rows, so each process takes its payload and catalogue from the parts' results. */
static sluice_status adopt_results(load_job *job, sluice_error *err)
{
    load_parts_list_absent(job);
    return make_catalogue(job, err);
}

static sluice_status adopt_parts(void *context, co_write *write, sluice_error *err)
{
    load_job *job = context;
    const load_parts *parts = job->spec->parts;
    bool done = false;

    job->request = parts->request.digest;
    PF_TRY(co_write_set_request(write, &job->request, &done, err));
    if (done)
        return SLUICE_OK;
    PF_TRY(load_ticket_check_base(parts, st_snapshot_view(write->base), err));
    load_payload_drop(job);
    /* A commit that is tried again may have other results, so it shares no side files with the tries before. */
    PF_TRY(co_input_add(&job->runner, &co_description_input, parts->description.data, parts->description.length,
                        &job->payload.number, err));
    job->payload.schema = st_schema_share(st_snapshot_view(write->base)->schema);
    return adopt_results(job, err);
}

sluice_status load_commit_open(st_graph *graph, const char *ticket, uint64_t part_count, const char *const *results,
                               uint64_t count, pf_buffer *names, load_commit *commit, sluice_error *err)
{
    load_parts *parts = &commit->parts;
    load_spec *spec = &commit->spec;

    PF_TRY(load_ticket_read(graph, ticket, parts, err));
    commit->options.operation = parts->operation;
    load_spec_init(&commit->options, spec);
    spec->parts = parts;
    spec->payload = adopt_parts;
    spec->job.borrowed = &parts->attempt;
    PF_TRY(settle_count(parts, part_count, err));
    PF_TRY(load_parts_blame_result(read_results(parts, results, count, err), err));
    PF_TRY(load_parts_blame_result(list_inputs(parts, names, &commit->given, spec, err), err));
    commit->options.inputs = commit->given;
    spec->bad_rows = parts->bad_rows;
    return SLUICE_OK;
}

void load_commit_close(load_commit *commit)
{
    load_parts *parts = &commit->parts;

    load_spec_close(&commit->spec);
    for (uint64_t part = 0; parts->results && part < parts->count; part++)
        st_json_free(parts->results[part]);
    free(parts->results);
    free(parts->bad_rows);
    free(commit->given);
    st_json_free(parts->document);
}

/* ---- the workers of a commit ---- */

/* The first item of the job's description. The options of a sync, the ticket and the results follow. */
typedef struct described_options {
    uint64_t max_errors;
    co_load_mode mode;
    uint32_t keep_count;
    bool detach;
    uint8_t compression;
    bool index, skip_bad_rows;
} described_options;

sluice_status load_commit_describe(const co_load_options *options, const char *ticket, const char *const *results,
                                   uint64_t count, pf_buffer *description, sluice_error *err)
{
    const described_options described = {
        options->max_errors,           options->mode,  options->keep_count,   options->detach,
        (uint8_t)options->compression, options->index, options->skip_bad_rows};

    PF_TRY(co_put(description, &described, sizeof described, err));
    PF_TRY(load_parts_put_sync_options(options, description, err));
    PF_TRY(co_put(description, ticket, strlen(ticket) + 1, err));
    for (uint64_t i = 0; i < count; i++)
        PF_TRY(co_put(description, results[i], strlen(results[i]) + 1, err));
    return SLUICE_OK;
}

co_plan_name load_commit_name_plan(const void *context)
{
    const load_job *job = context;
    return (co_plan_name){job->payload.number, job->plan.commit, st_snapshot_view(job->plan.stored)->head};
}

sluice_status load_parts_adopt(void *context, uint32_t number, sluice_error *err)
{
    load_job *job = context;

    job->payload.number = number;
    PF_TRY(st_schema_fetch(job->runner.spool.volume, &job->spec->parts->schema, &job->payload.schema, err));
    return adopt_results(job, err);
}

/* Not load_find_types: the head may have another schema by now, which is for the driver to find. */
sluice_status load_parts_find_types(st_graph *graph, load_commit *commit, sluice_error *err)
{
    load_spec *spec = &commit->spec;
    st_schema *schema = NULL;

    if (!(spec->source.name = strdup(commit->parts.branch)))
        return pf_fail_memory(err);
    PF_TRY(st_schema_fetch(st_graph_volume(graph), &commit->parts.schema, &schema, err));
    for (uint32_t i = 0; i < spec->input_count; i++) {
        const st_type_def *type = st_schema_find(schema, spec->inputs[i].type);
        spec->inputs[i].table = type ? type->table : 0;
    }
    st_schema_free(schema);
    return SLUICE_OK;
}

sluice_status co_parts_serve(st_graph *graph, co_batch *batch, co_result description, sluice_error *err)
{
    load_commit commit = {.parts.is_worker = true};
    PF_ARRAY(const char *) texts = {0};
    described_options described;
    pf_buffer names = {0};
    sluice_status status;

    co_take_copy(&description, &described, sizeof described);
    commit.options.max_errors = described.max_errors;
    commit.options.mode = described.mode;
    commit.options.detach = described.detach;
    commit.options.compression = (st_compression)described.compression;
    commit.options.index = described.index;
    commit.options.skip_bad_rows = described.skip_bad_rows;
    while (description.length > 0) {
        const co_result text = co_take(&description);
        PF_GOTO(status, done, PF_ARRAY_PUSH(&texts, err, text.length ? (const char *)text.data : NULL));
    }
    const size_t ticket = 2 + (size_t)described.keep_count;
    PF_ALWAYS(ticket < texts.count);
    const size_t count = texts.count - ticket - 1; /* the driver has checked it */
    commit.options.where = texts.items[0];         /* only the driver checks max_deleted */
    commit.options.keep = texts.items + 2;
    commit.options.keep_count = described.keep_count;
    PF_GOTO(status, done,
            load_commit_open(graph, texts.items[ticket], count, texts.items + ticket + 1, count, &names, &commit, err));
    PF_GOTO(status, done, load_parts_find_types(graph, &commit, err));
    status = co_batch_run(batch, &commit.spec.job, load_parts_adopt, load_commit_name_plan, err);
done:
    load_commit_close(&commit);
    pf_buffer_free(&names);
    free(texts.items);
    return status;
}
