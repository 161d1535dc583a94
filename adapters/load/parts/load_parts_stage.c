/*
 * One part of a load, up to its result (load_parts.h). Both kinds of part run as a job that is no write.
 */
#include "adapters/load/load_review.h"
#include "adapters/load/parts/load_parts_impl.h"
#include "coord/files/objects.h"
#include "store/bucket/bucket.h"
#include <inttypes.h>

#define NUMBER_BITS  59        /* of a try's first file number: 18 digits fit in a file's name */
#define NUMBERS_NOTE "numbers" /* the first that a try may use, and the one after its last */

static void begin_result(const load_parts *parts, const char *format, st_json *json)
{
    st_json_begin(json, parts->result);
    st_json_object(json);
    st_json_named_text(json, "format", format);
    load_put_id(json, "attempt", &parts->attempt);
    load_put_u64(json, "part", parts->part);
}

/* ---- a staged part ---- */

static sluice_status put_chunks(const load_job *job, st_json *json, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = SLUICE_OK;

    st_json_name(json, "chunks");
    st_json_array(json);
    for (uint32_t i = 0; i < job->catalogue.count && status == SLUICE_OK; i++) {
        wk_staged chunk = job->catalogue.items[i];
        chunk.bad_count = 0; /* which would be binary */
        chunk.least.present = false;
        text.length = 0;
        status = wk_staged_encode(&chunk, &text, err);
        st_json_bytes_text(json, text.data, text.length);
    }
    st_json_array_end(json);
    pf_buffer_free(&text);
    return status;
}

static sluice_status put_carried(load_job *job, st_json *json, sluice_error *err)
{
    uint64_t skipped = 0;

    st_json_named_text(json, "mode", load_parts_staged_for(job->spec));
    st_json_name(json, "carried");
    st_json_array(json);
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        PF_TRY(load_carried_put(job, i, &skipped, json, err));
    st_json_array_end(json);
    return SLUICE_OK;
}

static sluice_status encode_result(load_job *job, sluice_error *err)
{
    const bool carries = load_parts_must_carry(job->spec) || job->spec->options->skip_bad_rows;
    const load_parts *parts = job->spec->parts;
    st_json json;

    begin_result(parts, carries ? LOAD_CARRY_FORMAT : LOAD_STAGED_FORMAT, &json);
    PF_TRY(load_digests_put(job, parts->operation_given, &json, err));
    st_json_name(&json, "inputs");
    st_json_array(&json);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        st_json_object(&json);
        st_json_named_text(&json, "type", job->spec->inputs[i].type);
        st_json_named_text(&json, "name", job->spec->inputs[i].path);
        load_share_put(&job->files[i].share, &json);
        if (load_parts_must_carry(job->spec) && load_is_sparse(job, i)) {
            st_json_name(&json, "sparse");
            st_json_bool(&json, true);
        }
        if (job->files[i].columns.type == &job->files[i].id_type) {
            st_json_name(&json, "row_ids");
            st_json_bool(&json, true);
        }
        st_json_object_end(&json);
    }
    st_json_array_end(&json);
    PF_TRY(put_chunks(job, &json, err));
    if (carries)
        PF_TRY(put_carried(job, &json, err));
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

static sluice_status begin_payload(load_job *job, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->parts->branch, NULL, &snapshot, err));
    sluice_status status = load_ticket_check_base(job->spec->parts, st_snapshot_view(snapshot), err);
    if (status == SLUICE_OK)
        status = load_payload_begin(job, snapshot, err);
    st_snapshot_close(snapshot);
    if (status != SLUICE_OK || job->names.set_count == 0)
        return status;
    /* An edge of another part would take such a name for the row id of an existing node. */
    pf_fail_private(err, SLUICE_USAGE, "a load in parts cannot name nodes that have no key",
                    "type %s has no key, and a load in parts cannot name its rows by _row_id or :ID",
                    job->names.sets[0].node->name);
    pf_hint(err, "give the type a key, or load it with its edges in an ordinary load");
    return SLUICE_USAGE;
}

static sluice_status note_numbers(const load_job *job, sluice_error *err)
{
    const uint64_t range[] = {load_file_number(job, 0), load_file_number(job, job->chunk_count)};

    return co_note_put(&job->runner.spool, NUMBERS_NOTE, 0, range, sizeof range, NULL, err);
}

/* Removes the files of a try that has failed, so that the next has their room. No result names them. */
static sluice_status discard_try(st_graph *graph, const load_spec *spec, sluice_error *err)
{
    co_objects objects = {0};
    uint64_t range[2] = {0};
    bool has_begun = false;

    PF_TRY(co_note_get(&spec->job.spool, NUMBERS_NOTE, 0, range, sizeof range, &has_begun, err));
    if (!has_begun)
        return SLUICE_OK;
    sluice_status status = co_objects_list(graph, &spec->parts->attempt, &objects, err);
    for (size_t i = 0; i < objects.count && status == SLUICE_OK; i++) {
        const char *name = strrchr(objects.items[i].path, '/') + 1; /* <attempt>-<number>... */
        const uint64_t number = strtoull(name + PF_ID_TEXT, NULL, 10);
        if (number >= range[0] && number < range[1])
            status = pf_remove_if_there(st_graph_volume(graph), objects.items[i].path, err);
    }
    co_objects_free(&objects);
    return status;
}

/* The job's own attempt only holds its task results; the files for the graph are named after the ticket's. */
static sluice_status lead_stage(void *context, void *answer, sluice_error *err)
{
    load_job *job = context;
    wk_fault fault = {0};

    (void)answer;
    job->runner.spool.attempt = job->spec->parts->attempt;
    PF_TRY(load_boundaries_run(job, err));
    PF_TRY(begin_payload(job, err));
    load_parts_list_absent(job);
    PF_TRY(note_numbers(job, err));
    PF_TRY(load_rows_run(job, err));
    for (const wk_staged *item = job->catalogue.items; item < job->catalogue.items + job->catalogue.count; item++)
        if (item->damaged || !job->spec->options->skip_bad_rows)
            wk_fault_least(&fault, job->spec->options->skip_bad_rows ? &item->damage : &item->least);
    if (fault.present)
        return load_fail(job, &fault, err);
    PF_TRY(load_refuse_odd_rows(job, err));
    return encode_result(job, err);
}

static sluice_status prepare_staging(st_graph *graph, load_spec *spec, sluice_error *err)
{
    PF_TRY(load_find_types(graph, spec, err));
    for (uint32_t i = 0; i < spec->input_count; i++)
        spec->inputs[i].scratch = false; /* other machines read the rows */
    spec->first_number = pf_random_u64() >> (64 - NUMBER_BITS);
    return SLUICE_OK;
}

/* ---- an unbound part ---- */

/* In place of load_stored_put. */
static sluice_status put_input_names(load_job *job, st_json *json, sluice_error *err)
{
    (void)err;
    load_put_u64(json, "stored", 0);
    st_json_name(json, "inputs");
    st_json_array(json);
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        st_json_object(json);
        st_json_named_text(json, "type", job->spec->inputs[i].type);
        st_json_named_text(json, "name", job->spec->inputs[i].path);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    return SLUICE_OK;
}

static sluice_status encode_unbound(load_job *job, sluice_status (*put_inputs)(load_job *, st_json *, sluice_error *),
                                    sluice_error *err)
{
    st_json json;

    PF_TRY(load_boundaries_run(job, err));
    begin_result(job->spec->parts, LOAD_UNBOUND_FORMAT, &json);
    PF_TRY(load_digests_put(job, true, &json, err));
    st_json_named_text(&json, "mode", load_parts_staged_for(job->spec));
    st_json_name(&json, "ignore_unknown");
    st_json_bool(&json, job->spec->options->ignore_unknown);
    if (job->spec->options->points)
        st_json_named_truth(&json, "points", SLUICE_TRUE);
    PF_TRY(put_inputs(job, &json, err));
    PF_TRY(load_inputs_check(job, err));
    st_json_name(&json, "chunks");
    st_json_array(&json);
    st_json_array_end(&json);
    st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

static sluice_status lead_store(void *context, void *answer, sluice_error *err)
{
    (void)answer;
    return encode_unbound(context, load_stored_put, err);
}

static sluice_status lead_repeat(void *context, void *answer, sluice_error *err)
{
    (void)answer;
    return encode_unbound(context, put_input_names, err);
}

/* ---- either ---- */

static sluice_status stage_part(st_graph *graph, const load_parts *parts, co_part_kind kind, co_load_options options,
                                load_spec *spec, sluice_error *err)
{
    load_answer answer = {0};
    co_job_type type = load_job_type;

    if (parts->part >= parts->count)
        return pf_fail(err, SLUICE_USAGE, "the load's parts are numbered from 0 to %" PRIu64, parts->count - 1);
    options.branch = parts->branch;
    PF_TRY(load_spec_open(&options, spec, err));
    spec->parts = parts;
    PF_TRY(kind == CO_PART_STAGED ? prepare_staging(graph, spec, err) : load_ticket_check_branch(graph, parts, err));
    spec->job.graph = graph;
    type.lead = kind == CO_PART_STAGED ? lead_stage : kind == CO_PART_UNBOUND ? lead_store : lead_repeat;
    spec->job.type = &type;
    sluice_status status = co_job_run(&spec->job, &answer.job, err);
    if (status != SLUICE_OK && spec->job.attempt.lock && !st_is_bucket(st_graph_volume(graph)))
        (void)discard_try(graph, spec, NULL);                 /* what stays goes with the load */
    (void)co_attempt_finish(graph, &spec->job.attempt, NULL); /* gc removes what this leaves */
    return status;
}

sluice_status co_parts_stage(st_graph *graph, const char *ticket, uint64_t part, co_part_kind kind,
                             const co_load_options *options, pf_buffer *result, sluice_error *err)
{
    load_parts parts = {.part = part, .result = result};
    load_spec spec = {0};
    co_attempt attempt = {0};
    sluice_status status;

    PF_GOTO(status, done, load_ticket_read(graph, ticket, &parts, err));
    PF_GOTO(status, done, co_cluster_join(graph, &parts.attempt, &attempt, err));
    PF_GOTO(status, done, stage_part(graph, &parts, kind, *options, &spec, err));
    status = PF_FAILPOINT(PARTS_AFTER_STAGE, err);
done:
    load_parts_report_outcome(graph, &parts, status, err);
    co_attempt_leave(&attempt);
    load_spec_close(&spec);
    st_json_free(parts.document);
    return status;
}

void co_parts_not_staged(st_graph *graph, const char *ticket, sluice_status status, sluice_error *err)
{
    load_parts parts = {0};

    if (load_ticket_read(graph, ticket, &parts, NULL) == SLUICE_OK)
        load_parts_report_outcome(graph, &parts, status, err);
    st_json_free(parts.document);
}
