/*
 * One statement that commits by itself, and its way through the commit queue (coord/queue/combine.h).
 *
 * The request's text is the statement's clock, followed by its text and parameters. A leader that runs it sends back a
 * note with the counts. An owner that needs more, or whose leader died after the commit, runs the statement on the state
 * before that commit: nothing that it read had changed by then, so the outcome is the one that was committed.
 */
#include "adapters/query/statement.h"
#include "platform/bytes.h"

#define CLOCK_BYTES  8u
#define GUEST_STEPS  4096u /* bounds of a statement that a leader runs for a member */
#define GUEST_MS     20
#define GUEST_MEMORY (UINT64_C(16) << 20)

typedef struct note {
    uint64_t base;     /* the generation that the statement ran on */
    uint64_t complete; /* it has no rows and no warnings */
    qy_changes changes;
} note;
_Static_assert(sizeof(note) <= CO_NOTE_MAX, "a note crosses the queue");

static sluice_status run_statement(void *context, qy_graph *graph, sluice_error *err)
{
    co_query_result *result = context;
    return ad_execute(&result->statement, graph, &result->limits, &result->outcome, err);
}

static bool scans(const qy_effect *effect)
{
    for (size_t i = 0; i < effect->probes.count; i++)
        if (effect->probes.items[i].kind == QY_PROBE_TABLE)
            return true;
    return false;
}

/* Rows without ORDER BY follow the plan, and a cached plan follows old statistics. So the leader and the owner of a
 * statement that returns rows both plan it afresh. */
static sluice_status forget_plan(ad_statement *statement, st_datum text, sluice_error *err)
{
    qy_statement *fresh = NULL;
    if (qy_describe(statement->compiled)->column_count == 0)
        return SLUICE_OK;
    PF_TRY(qy_prepare(NULL, text.bytes, text.length, &fresh, err));
    qy_release(statement->compiled);
    statement->compiled = fresh;
    return SLUICE_OK;
}

/* ---- the leader ---- */

static bool take_part(st_datum *rest, st_datum *ret_part)
{
    const uint8_t *bytes = rest->bytes;
    if (rest->length < 8 || pf_get_u64(bytes) > rest->length - 8)
        return false;
    *ret_part = (st_datum){bytes + 8, (size_t)pf_get_u64(bytes)};
    *rest = (st_datum){bytes + 8 + ret_part->length, rest->length - 8 - ret_part->length};
    return true;
}

static sluice_status read_offer(const co_write *write, ad_statement *ret_statement, sluice_error *err)
{
    const co_request *request = write->request;
    st_datum rest = {request->text + CLOCK_BYTES, request->text_length - CLOCK_BYTES}, text, parameters;
    if (request->text_length < CLOCK_BYTES || !take_part(&rest, &text) || !take_part(&rest, &parameters))
        return pf_fail(err, SLUICE_CORRUPT, "an offered statement is truncated");
    const co_query_options options = {.parameters = parameters.length > 0 ? parameters.bytes : NULL,
                                      .parameters_length = parameters.length,
                                      .memory = GUEST_MEMORY};
    PF_TRY(ad_statement_make(write->graph, text.bytes, text.length, &options, ret_statement, err));
    ret_statement->options.now_ns = (int64_t)pf_get_u64((const uint8_t *)request->text);
    ret_statement->options.seed = ad_seed_of(&request->operation, 0);
    ret_statement->options.max_steps = GUEST_STEPS;
    return forget_plan(ret_statement, text, err);
}

static sluice_status plan_offer(co_write *write, co_query_result *guest, ad_writer *writer, sluice_error *err)
{
    const co_query_summary *summary = &guest->outcome.summary;
    PF_TRY(read_offer(write, &guest->statement, err));
    PF_TRY(ad_make_effect(writer, write, err));
    if (writer->effect.schema || scans(&writer->effect))
        return pf_fail(err, SLUICE_USAGE, "a queued statement may neither scan nor grow the schema");
    const note reply = {st_snapshot_view(write->base)->generation,
                        summary->column_count == 0 && summary->warning_count == 0, summary->changes};
    write->note.length = sizeof reply;
    memcpy(write->note.bytes, &reply, sizeof reply);
    return ad_plan_effect(write, &writer->effect, &(co_caller){0}, (st_watch){0}, err);
}

sluice_status ad_query_plan_text(co_write *write, sluice_error *err)
{
    PF_ERROR(unreported); /* the interpreter needs an error to fill */
    co_query_result guest = {.limits.deadline = pf_deadline_in_ms(GUEST_MS)};
    ad_writer writer = {.run = run_statement, .context = &guest, .limits = &guest.limits};
    sluice_status status = plan_offer(write, &guest, &writer, err ? err : &unreported);
    qy_effect_free(&writer.effect);
    ad_outcome_free(&guest.outcome);
    ad_statement_free(&guest.statement);
    return status;
}

/* ---- the owner ---- */

static sluice_status replay(co_query_result *result, st_datum text, const co_receipt *receipt, const st_reach *place,
                            sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    qy_graph *graph = NULL;
    sluice_status status;
    result->limits = (ad_limits){.deadline = PF_FOREVER}; /* it is short, and too late to cancel */
    result->statement.options.memory_bytes = 0;
    PF_GOTO(status, done, forget_plan(&result->statement, text, err));
    PF_GOTO(status, done, st_snapshot_open_commit(result->handle, place, &snapshot, err));
    PF_GOTO(status, done, qy_graph_open(snapshot, &receipt->operation, &graph, err));
    status = run_statement(result, graph, err);
done:
    qy_graph_close(graph);
    st_snapshot_close(snapshot);
    if (status != SLUICE_OK)
        co_write_stands(receipt, err);
    return status;
}

/* For a commit that is not this process's last plan. */
static sluice_status recover_outcome(co_query_result *result, st_datum text, const co_receipt *receipt,
                                     sluice_error *err)
{
    static const char *const no_rows[] = {
        "the operation was committed earlier, and the rows that it returned are not kept"};
    const qy_description *description = qy_describe(result->statement.compiled);
    note reply = {.complete = receipt->repeated}; /* of an earlier call, whose clock is unknown */
    st_reach before = {receipt->incarnation, receipt->generation - (receipt->index == 0),
                       receipt->index > 0 ? receipt->index - 1 : ST_INDEX_LAST};
    if (receipt->note.length == sizeof reply) {
        memcpy(&reply, receipt->note.bytes, sizeof reply);
        before = (st_reach){receipt->incarnation, reply.base, ST_INDEX_LAST};
    }
    if (!reply.complete)
        return replay(result, text, receipt, &before, err);
    ad_outcome_free(&result->outcome);
    result->outcome.summary = (co_query_summary){.columns = description->columns,
                                                 .column_count = description->column_count,
                                                 .warnings = no_rows,
                                                 .warning_count = description->column_count > 0,
                                                 .writes = true,
                                                 .changes = reply.changes};
    return SLUICE_OK;
}

static sluice_status commit_text(co_query_result *result, ad_writer *writer, co_request *request, st_datum text,
                                 sluice_error *err)
{
    const uint64_t text_hash = pf_xxh64_of(text.bytes, text.length);
    ad_session *session = NULL;
    co_receipt receipt = {0};
    PF_TRY(ad_session_of(result->handle, &session, err));
    uint64_t *slow = &session->slow[text_hash % (sizeof session->slow / sizeof *session->slow)];
    request->unqueued = *slow == text_hash;
    PF_TRY(ad_commit(result->handle, writer, request,
                     (st_datum){request->text + CLOCK_BYTES, request->text_length - CLOCK_BYTES}, &receipt, err));
    if (scans(&writer->effect))
        *slow = text_hash;
    else if (*slow == text_hash)
        *slow = 0;
    if (receipt.committed && !pf_id_equal(&receipt.commit, &writer->planned))
        PF_TRY(recover_outcome(result, text, &receipt, err));
    result->outcome.summary.receipt = receipt;
    return SLUICE_OK;
}

sluice_status ad_commit_statement(co_query_result *result, const char *text, size_t length,
                                  const co_query_options *options, sluice_error *err)
{
    ad_writer writer = {
        .run = run_statement, .context = result, .limits = &result->limits, .options = &options->commit};
    const bool given = !pf_id_is_nil(&options->commit.operation);
    co_request request = {.branch = options->commit.branch,
                          .operation = given ? options->commit.operation : st_graph_new_id(result->handle),
                          .operation_given = given,
                          .wait_ms = options->timeout_ms < CO_WAIT_MS ? options->timeout_ms : 0};
    uint8_t clock[CLOCK_BYTES];
    pf_buffer offer = {0};
    sluice_status status;
    result->statement.options.seed = ad_seed_of(&request.operation, 0);
    pf_put_u64(clock, (uint64_t)result->statement.options.now_ns);
    PF_GOTO(status, done, pf_buffer_append(&offer, clock, sizeof clock, err));
    PF_GOTO(status, done, ad_request_add(&offer, text, length, options, err));
    request.text = (const char *)offer.data;
    request.text_length = offer.length;
    status = commit_text(result, &writer, &request, (st_datum){text, length}, err);
done:
    qy_effect_free(&writer.effect);
    pf_buffer_free(&offer);
    return status;
}
