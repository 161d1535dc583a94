/*
 * One statement that commits by itself, and its way through the commit queue (coord/queue/combine.h).
 *
 * The request's text is the statement's clock, followed by its text and parameters. A leader that runs it sends back a
 * note with the counts. An owner that needs more, or whose leader died after the commit, reproduces the outcome as a retry
 * does (repeat.c). It pins the history for that before it posts its offer.
 *
 * On an object store, gc may expire that history at any time. So the owner *rehearses*: it runs the statement before it posts,
 * and keeps the outcome. Its offer begins with that outcome's digest and REHEARSED, and the leader commits no other outcome.
 *
 * A small transaction is offered as its branch's incarnation, TRANSACTION, a part with the clock and digest of each statement,
 * and their texts and parameters. The leader declines it unless each has that digest again. Its owner needs no note.
 * The leader defers no unique check, so it declines a transaction that needs that, and the owner commits it.
 */
#include "adapters/query/statement.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/test_clock.h"
#include "store/graph/transaction.h"

#define CLOCK_BYTES    8u
#define TRANSACTION    UINT64_MAX /* in place of the length of a text, which is never that long */
#define REHEARSED      (UINT64_MAX - 1)
#define PAIR_BYTES     16u
#define GUEST_STEPS    4096u /* bounds of a statement that a leader runs for a member */
#define GUEST_MS       20
#define GUEST_FETCH_MS 500 /* more on an object store, for downloads */
#define GUEST_MEMORY   (UINT64_C(16) << 20)

typedef struct note {
    uint64_t base;     /* the generation that the statement ran on */
    uint64_t complete; /* it has no rows and no warnings */
    qy_changes changes;
} note;
static_assert(sizeof(note) <= CO_NOTE_MAX, "a note crosses the queue");

static sluice_status run_statement(ad_writer *writer, qy_graph *graph, const pf_id *seed, sluice_error *err)
{
    co_query_result *result = writer->context;
    result->statement.options.now_ns = (int64_t)((uint64_t)writer->clock_us * 1000); /* a stored one may be anything */
    result->statement.defers_unique = true;                                          /* the commit follows at once */
    result->statement.options.seed = pf_get_u64(seed->bytes);
    PF_TRY(ad_execute(&result->statement, graph, &result->limits, &result->outcome, err));
    writer->digest = result->outcome.digest;
    return SLUICE_OK;
}

static void take_request(ad_writer *writer, const uint8_t *text, size_t length)
{
    writer->clock_us = (int64_t)pf_get_u64(text);
    writer->content = pf_xxh64_of(text + CLOCK_BYTES, length - CLOCK_BYTES);
}

static pf_deadline guest_deadline(st_graph *handle)
{
    const int64_t limit_ms = GUEST_MS + (st_graph_in_bucket(handle) ? GUEST_FETCH_MS : 0);
    return (pf_deadline){pf_schedule_to_monotonic(pf_schedule_ns() + limit_ms * 1000000)};
}

bool ad_effect_scans(const qy_effect *effect)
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

typedef struct offered {
    co_query_result guest; /* first, for run_statement */
    st_datum rest;
    uint64_t first;                 /* ad_hash_first */
    PF_ARRAY(ad_statement) earlier; /* pending writes may borrow their values */
    const uint8_t *rehearsed;       /* the digest that its owner expects, or NULL */
} offered;

static bool take_part(st_datum *rest, st_datum *ret_part)
{
    const uint8_t *bytes = rest->bytes;
    if (rest->length < 8 || pf_get_u64(bytes) > rest->length - 8)
        return false;
    *ret_part = (st_datum){bytes + 8, (size_t)pf_get_u64(bytes)};
    *rest = (st_datum){bytes + 8 + ret_part->length, rest->length - 8 - ret_part->length};
    return true;
}

static sluice_status fail_truncated(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "an offered statement is truncated");
}

/* Replaces the guest's statement by the next one. */
static sluice_status take_statement(offered *offer, st_datum *ret_text, sluice_error *err)
{
    ad_statement *statement = &offer->guest.statement;
    const st_datum statements = offer->rest;
    st_datum parameters;
    if (!take_part(&offer->rest, ret_text) || !take_part(&offer->rest, &parameters))
        return fail_truncated(err);
    const co_query_options options = {.parameters = parameters.length > 0 ? parameters.bytes : NULL,
                                      .parameters_length = parameters.length,
                                      .memory = GUEST_MEMORY};
    if (statement->compiled)
        PF_TRY(PF_ARRAY_PUSH(&offer->earlier, err, *statement));
    else
        offer->first = ad_hash_first(statements);
    PF_TRY(ad_statement_make(offer->guest.handle, ret_text->bytes, ret_text->length, &options, statement, err));
    statement->options.max_steps = GUEST_STEPS;
    return SLUICE_OK;
}

static sluice_status run_transaction(ad_writer *writer, qy_graph *graph, const pf_id *seed, sluice_error *err)
{
    offered *offer = writer->context;
    co_query_result *guest = &offer->guest;
    st_datum marks, text;
    if (!take_part(&offer->rest, &marks))
        return fail_truncated(err);
    for (size_t i = 0; i < marks.length / PAIR_BYTES; i++) {
        const uint8_t *mark = (const uint8_t *)marks.bytes + i * PAIR_BYTES;
        PF_TRY(ad_limits_step(&guest->limits, 0, err));
        PF_TRY(take_statement(offer, &text, err));
        guest->statement.options.now_ns = (int64_t)pf_get_u64(mark);
        PF_TRY(ad_replay_add_clock(&writer->replay, guest->statement.options.now_ns, err));
        guest->statement.options.seed = ad_chain(pf_get_u64(seed->bytes), i);
        PF_TRY(ad_execute(&guest->statement, graph, &guest->limits, &guest->outcome, err));
        if (guest->outcome.digest != pf_get_u64(mark + 8))
            return pf_fail(err, SLUICE_WRITE_CONFLICT, "an offered transaction has another result");
        writer->digest = ad_digest_add(writer->digest, guest->outcome.digest);
    }
    return SLUICE_OK;
}

static sluice_status read_offer(const co_write *write, offered *offer, ad_writer *writer, sluice_error *err)
{
    const uint8_t *bytes = (const uint8_t *)write->request->text;
    size_t length = write->request->text_length;
    st_datum text = {0};
    if (length < PAIR_BYTES)
        return fail_truncated(err);
    if (pf_get_u64(bytes + 8) == TRANSACTION) {
        offer->rest = (st_datum){bytes + PAIR_BYTES, length - PAIR_BYTES};
        writer->run = run_transaction;
        return pf_get_u64(bytes) == write->reads.incarnation
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_WRITE_CONFLICT, "an offered transaction has lost its branch");
    }
    if (pf_get_u64(bytes + 8) == REHEARSED && length >= PAIR_BYTES + CLOCK_BYTES) {
        offer->rehearsed = bytes;
        bytes += PAIR_BYTES;
        length -= PAIR_BYTES;
    }
    offer->rest = (st_datum){bytes + CLOCK_BYTES, length - CLOCK_BYTES};
    writer->run = run_statement;
    take_request(writer, bytes, length);
    PF_TRY(take_statement(offer, &text, err));
    return forget_plan(&offer->guest.statement, text, err);
}

static sluice_status plan_offer(co_write *write, offered *offer, ad_writer *writer, sluice_error *err)
{
    const co_query_summary *summary = &offer->guest.outcome.summary;
    PF_TRY(read_offer(write, offer, writer, err));
    PF_TRY(ad_make_effect(writer, write, err));
    PF_ALWAYS(!writer->spool); /* a queued write gets no attempt */
    writer->replay.first = offer->first;
    PF_TRY(ad_stamp_commit(writer, write, err));
    if (writer->effect.schema || ad_effect_scans(&writer->effect))
        return pf_fail(err, SLUICE_USAGE, "a queued statement may neither scan nor grow the schema");
    if (offer->rehearsed && pf_get_u64(offer->rehearsed) != writer->digest)
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "an offered statement has another result than its owner's");
    const note reply = {st_snapshot_view(write->base)->generation,
                        summary->column_count == 0 && summary->warning_count == 0 && !summary->analysis.length,
                        summary->changes};
    write->note.length = sizeof reply;
    memcpy(write->note.bytes, &reply, sizeof reply);
    return ad_plan_effect(writer, write, &writer->effect, NULL, err);
}

sluice_status ad_query_plan_text(co_write *write, sluice_error *err)
{
    PF_ERROR(unreported); /* the interpreter needs an error to fill */
    offered offer = {.guest = {.handle = write->graph, .limits.deadline = guest_deadline(write->graph)}};
    ad_writer writer = {.context = &offer, .limits = &offer.guest.limits};
    sluice_status status = plan_offer(write, &offer, &writer, err ? err : &unreported);
    ad_replay_free(&writer.replay);
    qy_effect_free(&writer.effect);
    ad_outcome_free(&offer.guest.outcome);
    ad_statement_free(&offer.guest.statement);
    for (size_t i = 0; i < offer.earlier.count; i++)
        ad_statement_free(&offer.earlier.items[i]);
    PF_ARRAY_FREE(&offer.earlier);
    return status;
}

/* ---- the owner ---- */

typedef struct owner { /* of a lone statement */
    ad_writer writer;  /* first */
    st_datum text;
    ad_outcome rehearsed;
    pf_buffer rehearsed_offer; /* empty: there was no rehearsal */
} owner;

static sluice_status put_word(pf_buffer *offer, uint64_t word, sluice_error *err)
{
    uint8_t bytes[8];
    pf_put_u64(bytes, word);
    return pf_buffer_append(offer, bytes, sizeof bytes, err);
}

sluice_status ad_offer_transaction(uint64_t incarnation, co_query_result *const *results, size_t count,
                                   st_datum statements, pf_buffer *offer, sluice_error *err)
{
    PF_TRY(put_word(offer, incarnation, err));
    PF_TRY(put_word(offer, TRANSACTION, err));
    PF_TRY(put_word(offer, count * PAIR_BYTES, err));
    for (size_t i = 0; i < count; i++) {
        PF_TRY(put_word(offer, (uint64_t)results[i]->statement.options.now_ns, err));
        PF_TRY(put_word(offer, results[i]->outcome.digest, err));
    }
    return pf_buffer_append(offer, statements.bytes, statements.length, err);
}

/* Runs the statement on the head that the handle knows, within a leader's bounds. */
static sluice_status rehearse(owner *own, const co_request *request, sluice_error *err)
{
    co_query_result *result = own->writer.lone;
    st_snapshot *head = NULL;
    qy_graph *graph = NULL;
    PF_TRY(forget_plan(&result->statement, own->text, err));
    PF_TRY(st_snapshot_open_base(result->handle, request->branch, &head, err));
    co_query_result trial = {.statement = result->statement, .limits.deadline = guest_deadline(result->handle)};
    ad_writer writer = {.context = &trial, .clock_us = own->writer.clock_us};
    const pf_id seed =
        ad_seed_of(result->handle, st_snapshot_view(head)->incarnation, &request->operation, own->writer.content);
    trial.statement.options.max_steps = GUEST_STEPS;
    sluice_status status = qy_graph_open(head, &seed, &graph, err);
    if (status == SLUICE_OK)
        status = run_statement(&writer, graph, &seed, err);
    ad_outcome_free(&own->rehearsed);
    own->rehearsed = trial.outcome;
    qy_graph_close(graph);
    st_snapshot_close(head);
    return status;
}

/* A transaction has its outcomes already. A statement keeps its first, since an earlier offer may still be committed. */
sluice_status ad_query_rehearse(void *context, const co_write *write, const char **text, size_t *length,
                                sluice_error *err)
{
    PF_ERROR(unreported); /* the interpreter needs an error to fill */
    if (!((const ad_writer *)context)->lone)
        return SLUICE_OK;
    owner *own = context;
    pf_buffer *offer = &own->rehearsed_offer;
    if (offer->length == 0) {
        PF_TRY(rehearse(own, write->request, err ? err : &unreported));
        PF_TRY(pf_buffer_reserve(offer, PAIR_BYTES + *length, err)); /* so that it is complete or empty */
        PF_TRY(put_word(offer, own->rehearsed.digest, err));
        PF_TRY(put_word(offer, REHEARSED, err));
        PF_TRY(pf_buffer_append(offer, *text, *length, err));
    }
    *text = (const char *)offer->data;
    *length = offer->length;
    return SLUICE_OK;
}

/* False unless a leader has committed the rehearsed outcome. */
static bool adopt_rehearsal(owner *own, const co_receipt *receipt)
{
    if (own->rehearsed_offer.length == 0 || receipt->repeated ||
        !ad_checksum_matches(&receipt->commit, own->rehearsed.digest))
        return false;
    ad_outcome_free(&own->writer.lone->outcome);
    own->writer.lone->outcome = own->rehearsed;
    own->rehearsed = (ad_outcome){0};
    return true;
}

/* The state that the commit names as read, unless gc has expired it; otherwise the one at `place`. */
static sluice_status open_read_state(ad_writer *writer, const co_receipt *receipt, const st_reach *place,
                                     st_snapshot **ret_snapshot, sluice_error *err)
{
    st_graph *handle = writer->lone->handle;
    char base[PF_ID_TEXT];
    if (receipt->repeated)
        PF_TRY(ad_replay_read(handle, receipt, &writer->replay, err));
    if (receipt->repeated && !pf_id_is_nil(&writer->replay.base)) {
        pf_id_text(&writer->replay.base, base);
        const sluice_status status = st_snapshot_open(handle, writer->options->branch, base, ret_snapshot, err);
        if (status != SLUICE_NOT_FOUND)
            return status;
        pf_error_clear(err);
    }
    return st_snapshot_open_commit(handle, place, ret_snapshot, err);
}

static sluice_status replay(ad_writer *writer, st_datum text, const co_receipt *receipt, const st_reach *place,
                            sluice_error *err)
{
    co_query_result *result = writer->context;
    st_snapshot *snapshot = NULL;
    qy_graph *graph = NULL;
    sluice_status status;
    result->statement.options.repeats_commit = true;
    if (receipt->repeated) {
        PF_TRY(ad_clock_of(result->handle, receipt, &writer->clock_us, err));
    } else {
        result->limits = (ad_limits){.deadline = PF_FOREVER}; /* it is short, and too late to cancel */
        result->statement.options.memory_bytes = 0;
    }
    const pf_id seed = ad_seed_of(result->handle, receipt->incarnation, &receipt->operation, writer->content);
    PF_GOTO(status, done, forget_plan(&result->statement, text, err));
    PF_GOTO(status, done, open_read_state(writer, receipt, place, &snapshot, err));
    PF_GOTO(status, done, qy_graph_open(snapshot, &seed, &graph, err));
    status = run_statement(writer, graph, &seed, err);
done:
    qy_graph_close(graph);
    st_snapshot_close(snapshot);
    return status;
}

/* For a commit that is not this process's last plan. */
static sluice_status recover_outcome(ad_writer *writer, st_datum text, const co_receipt *receipt, sluice_error *err)
{
    co_query_result *result = writer->context;
    co_query_summary *summary = &result->outcome.summary;
    const qy_description *description = qy_describe(result->statement.compiled);
    const bool is_retry = receipt->repeated && !writer->options->rerun; /* which itself has changed nothing */
    note reply = {.complete = is_retry && description->column_count == 0 && !description->loads};
    st_reach before = ad_place_before(receipt);
    if (receipt->note.length == sizeof reply) {
        memcpy(&reply, receipt->note.bytes, sizeof reply);
        before = (st_reach){receipt->incarnation, reply.base, ST_INDEX_LAST};
    }
    if (reply.complete) {
        ad_outcome_free(&result->outcome);
        *summary = (co_query_summary){.columns = description->columns, .writes = true, .changes = reply.changes};
        return SLUICE_OK;
    }
    const sluice_status status = replay(writer, text, receipt, &before, err);
    const bool expired = status == SLUICE_NOT_FOUND || status == SLUICE_READ_SET_CHANGED; /* by gc */
    if (expired || (status == SLUICE_OK && !ad_checksum_matches(&receipt->commit, writer->digest))) {
        if (!is_retry || description->loads) /* the counts are wanted too, or the file may be another */
            return ad_fail_rows_lost(receipt, err);
        pf_error_clear(err);
        ad_outcome_free(&result->outcome);
        *summary = (co_query_summary){
            .columns = description->columns, .column_count = description->column_count, .writes = true};
        ad_withhold_rows(result, receipt);
        return SLUICE_OK;
    }
    if (status != SLUICE_OK)
        co_write_stands(receipt, err);
    if (is_retry)
        summary->changes = (qy_changes){0};
    return status;
}

static sluice_status commit_text(co_query_result *result, owner *own, co_request *request, sluice_error *err)
{
    ad_writer *writer = &own->writer;
    const st_datum text = own->text;
    const uint64_t text_hash = pf_xxh64_of(text.bytes, text.length);
    ad_session *session = NULL;
    co_receipt receipt = {0};
    PF_TRY(ad_session_of(result->handle, &session, err));
    uint64_t *slow = &session->slow[text_hash % (sizeof session->slow / sizeof *session->slow)];
    request->unqueued = *slow == text_hash || qy_describe(result->statement.compiled)->loads;
    PF_TRY(ad_commit(result->handle, writer, request,
                     (st_datum){request->text + CLOCK_BYTES, request->text_length - CLOCK_BYTES}, &receipt, err));
    if (ad_effect_scans(&writer->effect))
        *slow = text_hash;
    else if (*slow == text_hash)
        *slow = 0;
    if (receipt.committed && !pf_id_equal(&receipt.commit, &writer->planned) && !adopt_rehearsal(own, &receipt))
        PF_TRY(recover_outcome(writer, text, &receipt, err));
    result->outcome.summary.receipt = receipt;
    return SLUICE_OK;
}

sluice_status ad_commit_statement(co_query_result *result, const char *text, size_t length,
                                  const co_query_options *options, sluice_error *err)
{
    owner own = {.writer = {.run = run_statement,
                            .context = result,
                            .lone = result,
                            .limits = &result->limits,
                            .options = &options->commit},
                 .text = {text, length}};
    const bool given = !pf_id_is_nil(&options->commit.operation);
    st_snapshot *history = NULL;
    co_request request = {.branch = options->commit.branch,
                          .history = &history,
                          .operation = given ? options->commit.operation : st_graph_new_operation(result->handle),
                          .operation_given = given,
                          .wait_ms = options->timeout_ms < CO_WAIT_MS ? options->timeout_ms : 0};
    pf_buffer offer = {0};
    sluice_status status;
    /* The commit's time, which must not precede that of its operation id. */
    PF_GOTO(status, done, put_word(&offer, (uint64_t)pf_wall_us(), err));
    PF_GOTO(status, done, ad_request_add(&offer, text, length, options, err));
    request.text = (const char *)offer.data;
    request.text_length = offer.length;
    take_request(&own.writer, offer.data, offer.length);
    if (options->commit.carrier)
        PF_GOTO(status, done, st_snapshot_open(result->handle, request.branch, NULL, &history, err));
    status = commit_text(result, &own, &request, err);
done:
    qy_effect_free(&own.writer.effect);
    ad_replay_free(&own.writer.replay);
    ad_outcome_free(&own.rehearsed);
    pf_buffer_free(&own.rehearsed_offer);
    pf_buffer_free(&offer);
    st_snapshot_close(history);
    return status;
}
