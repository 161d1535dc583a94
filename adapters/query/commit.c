/*
 * Committing statements (adapters/query/statement.h). Every plan runs them again on its own base, with the same clock,
 * random numbers and hidden keys, so what the caller gets is the outcome of the plan that was committed.
 */
#include "adapters/query/statement.h"
#include "adapters/registry.h"
#include "platform/bytes.h"
#include "query/graph/usage.h"

#define REQUEST_FORMAT "sluice-query-request/1"

/* ---- requests: the text and the parameters of each statement, each after its length ---- */

static sluice_status put_part(pf_buffer *request, const char *bytes, size_t length, sluice_error *err)
{
    uint8_t head[8];
    pf_put_u64(head, length);
    PF_TRY(pf_buffer_append(request, head, sizeof head, err));
    return length > 0 ? pf_buffer_append(request, bytes, length, err) : SLUICE_OK;
}

sluice_status ad_request_add(pf_buffer *request, const char *text, size_t length, const co_query_options *options,
                             sluice_error *err)
{
    PF_TRY(put_part(request, text, length, err));
    return put_part(request, options->parameters, options->parameters ? options->parameters_length : 0, err);
}

static sluice_status digest_request(st_datum statements, co_request *request, sluice_error *err)
{
    pf_sha256_stream *stream = NULL;
    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, REQUEST_FORMAT, sizeof REQUEST_FORMAT);
    pf_sha256_add(stream, request->if_head.bytes, sizeof request->if_head.bytes);
    pf_sha256_add(stream, statements.bytes, statements.length);
    request->request = pf_sha256_end(stream);
    return SLUICE_OK;
}

/* ---- the write ---- */

static sluice_status take_effect(ad_writer *writer, co_write *write, qy_graph *graph, sluice_error *err)
{
    qy_graph_begin(graph, (st_watch){ad_limits_step, writer->limits});
    return ad_take_effect(write, graph, &writer->effect, &writer->spool, err);
}

sluice_status ad_make_effect(ad_writer *writer, co_write *write, sluice_error *err)
{
    const pf_id seed = ad_seed_of(write->graph, write->reads.incarnation, &write->request->operation, writer->content);
    qy_graph *graph = NULL;
    qy_effect_free(&writer->effect);
    PF_TRY(qy_graph_open(write->base, &seed, &graph, err));
    sluice_status status = qy_usage_begin(graph, err);
    if (status == SLUICE_OK)
        status = writer->run(writer, graph, &seed, err);
    if (status == SLUICE_OK)
        status = take_effect(writer, write, graph, err);
    qy_graph_close(graph);
    return status;
}

sluice_status ad_stamp_commit(ad_writer *writer, co_write *write, sluice_error *err)
{
    st_commit *commit = &write->delta.commit;
    if (writer->clock_us)
        commit->minted_us = writer->clock_us;
    ad_checksum_put(&commit->id, writer->digest);
    writer->planned = commit->id;
    return write->request->operation_given ? ad_replay_attach(&writer->replay, write, err) : SLUICE_OK;
}

/* The statements run again unless they have already run on this base. */
static sluice_status prepare_effect(ad_writer *writer, co_write *write, sluice_error *err)
{
    const bool has_run = pf_sha256_equal(&writer->effect_base, &st_snapshot_view(write->base)->digest) &&
                         writer->effect_incarnation == write->reads.incarnation;
    sluice_status status = SLUICE_OK;
    if (has_run && writer->pending)
        PF_TRY(co_write_need_attempt(write, err)); /* a speculative write starts over here, and keeps the graph */
    writer->effect_base = (pf_sha256){0};
    if (writer->pending) {
        status = has_run ? take_effect(writer, write, writer->pending, err) : SLUICE_OK;
        writer->close_pending(writer);
        writer->pending = NULL;
    }
    if (has_run)
        return status;
    writer->limits->write = write;
    status = ad_make_effect(writer, write, err);
    writer->limits->write = NULL;
    return status;
}

static sluice_status warn_of_second_run(ad_outcome *outcome, sluice_error *err)
{
    co_query_summary *summary = &outcome->summary;
    qy_warning *warnings;
    PF_TRY(PF_ARENA_NEW(&outcome->arena, warnings, summary->warning_count + 1, err));
    for (size_t i = 0; i < summary->warning_count; i++)
        warnings[i] = summary->warnings[i];
    warnings[summary->warning_count++] = (qy_warning){
        QY_WARN_OTHER,
        "the statement ran again because other writers changed what it had read, and they may have waited for it; "
        "add `snapshot: true` to the algorithm's options to keep its results for the graph as it was at the start"};
    summary->warnings = warnings;
    return SLUICE_OK;
}

static sluice_status plan_statements(ad_writer *writer, co_write *write, sluice_error *err)
{
    PF_TRY(prepare_effect(writer, write, err));
    if (writer->lone && writer->repeats_algorithm)
        PF_TRY(warn_of_second_run(&writer->lone->outcome, err));
    if (writer->spool)
        co_write_leave_queue(write);
    PF_TRY(ad_stamp_commit(writer, write, err));
    PF_TRY(ad_plan_effect(writer, write, &writer->effect, writer->spool, err));
    return ad_redo_note(writer, write, err);
}

static sluice_status plan_full_pass(ad_writer *writer, co_write *write, sluice_error *err)
{
    const sluice_status status = plan_statements(writer, write, err);
    mut_spool_close(writer->spool);
    writer->spool = NULL;
    return status;
}

static sluice_status begin_plan_on(co_write *write, st_snapshot *base, sluice_error *err)
{
    write->base = base;
    return co_write_begin_plan_again(write, err);
}

/* If the head has moved, plans a transaction on the state that it has read, as if that plan had then lost a conflict. */
static sluice_status plan_on_snapshot(ad_writer *writer, co_write *write, sluice_error *err)
{
    const st_view *seen = qy_graph_view(writer->pending);
    const st_reach place = {seen->incarnation, seen->generation, seen->index};
    const bool row_records = write->row_records;
    st_snapshot *head = write->base, *old = NULL;
    if (seen->incarnation != write->reads.incarnation || seen->generation >= st_snapshot_view(head)->generation)
        return SLUICE_OK;
    sluice_status status = st_snapshot_open_commit(write->graph, &place, &old, err);
    if (status == SLUICE_NOT_FOUND) { /* gc has expired it, so the statements run again */
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_GOTO(status, done, co_write_need_attempt(write, err));
    write->attempt->litter = true;
    PF_GOTO(status, done, begin_plan_on(write, old, err));
    PF_GOTO(status, done, plan_full_pass(writer, write, err));
    status = begin_plan_on(write, head, err);
done:
    write->base = head;
    write->row_records = row_records;
    st_snapshot_close(old);
    return status;
}

sluice_status ad_query_plan(void *context, co_write *write, sluice_error *err)
{
    ad_writer *writer = context;
    bool redone = false;
    PF_TRY(ad_limits_step(writer->limits, 0, err));
    if (writer->pending && qy_usage_has_snapshot(writer->pending))
        PF_TRY(plan_on_snapshot(writer, write, err));
    if (writer->lost)
        PF_TRY(ad_redo_plan(writer, write, &redone, err));
    if (redone)
        return SLUICE_OK;
    if (writer->clock_us && pf_id_is_nil(&writer->planned) && st_graph_mode(write->graph) == ST_MODE_QUEUED)
        writer->clock_us = write->delta.commit.minted_us; /* or its commit would be dated before a long wait */
    return plan_full_pass(writer, write, err);
}

sluice_status ad_commit(st_graph *handle, ad_writer *writer, co_request *request, st_datum statements,
                        co_receipt *ret_receipt, sluice_error *err)
{
    const co_commit_options *options = writer->options;
    wk_executor own = {.workers = 1, .own_epoch = true}, *executor = options->executor ? options->executor : &own;
    if (!options->executor)
        own.epoch = st_graph_new_id(handle);
    request->actor = options->actor;
    request->message = options->message;
    request->if_head = options->if_head;
    request->dry_run = options->dry_run;
    request->admit_by = writer->limits->deadline;
    request->unqueued |= options->unqueued;
    writer->replay.first = request->operation_given ? ad_hash_first(statements) : 0;
    ad_session_release(handle);
    writer->limits->executor = executor;
    writer->limits->volume = st_graph_volume(handle);
    sluice_status status = digest_request(statements, request, err);
    if (status == SLUICE_OK)
        status = options->carrier ? options->carrier->carry(options->carrier, request, ret_receipt, err)
                                  : co_write_run(handle, request, NULL, executor, &ad_query, writer, ret_receipt, err);
    ad_redo_forget(writer);
    writer->limits->executor = NULL;
    writer->limits->volume = NULL;
    return status;
}
