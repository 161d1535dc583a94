/*
 * Joining the commit queue, waiting in it, and becoming its leader (coord/queue/combine.h). The times and counts here
 * affect only speed.
 */
#include "coord/base/events.h"
#include "coord/queue/combine.h"
#include "coord/stages/commit_outcome.h"
#include "coord/stages/outcome.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "platform/process/tally.h"
#include "platform/test_switch.h"
#include "platform/volume/region.h"
#include "store/bucket/bucket.h"
#include "store/graph/guard.h"
#include "store/state/commit_edit.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LEASE_NS         INT64_C(4000000) /* outlasts the leader's preemption by the members that it wakes */
#define LEASE_MEMBER_NS  INT64_C(400000)  /* more for each of them beyond a few */
#define LEASE_MAX_NS     (LEASE_NS + CO_QUEUE_SLOTS * LEASE_MEMBER_NS)
#define STAGGER_NS       INT64_C(250000) /* per slot, so that few members wake to check on the leader */
#define QUICK_RETURN_NS  INT64_C(500000)
#define LEASE_MISSES_MAX 4u   /* doubts, or rounds without a member, after which a leader takes no lease */
#define CROWD            2u   /* members in a round that make a lease worthwhile for a host's runner */
#define LONE_ROUNDS_MAX  64u  /* then a handle leaves the queue */
#define POLL_MS          10   /* a leader that dies wakes nobody */
#define SLOT_POLL_MS     500  /* nor does a member that dies in its slot */
#define PATIENCE_MS      2000 /* with a stopped leader; long, since members that leave slow a live one further */
#define SWAP_PATIENCE_MS 5000 /* on an object store, where a round may compact, or wait for another writer's turn */
#define SWAP_SLEEP_MS    100  /* at most, between two checks for cancellation */
#define DELEGATION_MS    100  /* after which a member makes its own checks again */

static void release_combiner(void *data)
{
    co_combiner *combiner = data;
    co_queue_close(&combiner->queue);
    co_guests_free_spares(combiner);
    co_encoder_free(&combiner->encoder);
    free(combiner);
}

static void detach(co_combiner *combiner)
{
    co_queue_close(&combiner->queue);
    co_guests_free_spares(combiner);
    co_encoder_free(&combiner->encoder);
    combiner->incarnation = 0;
    combiner->lone_rounds = 0;
    combiner->doubts = LEASE_MISSES_MAX; /* a command that writes once must not leave a lease behind */
    combiner->stalled = false;
    combiner->delegates_until = combiner->awaits_chore_until = PF_AT_ONCE;
    combiner->chore = (co_chore){0};
}

/* The queue takes requests of up to CO_QUEUE_TEXT_MAX bytes without if_head, and only in the optimistic mode. */
static bool is_eligible(const co_run *run)
{
    return co_run_is_small(run) && st_graph_access(run->write.graph) == PF_WRITE && !run->request.unqueued &&
           pf_id_is_nil(&run->request.if_head) && st_graph_mode(run->write.graph) == ST_MODE_OPTIMISTIC &&
           co_run_check_limits(run, NULL) == SLUICE_OK;
}

/* On an object store, the call has read ROOT already, and a pin would not hold off gc. An earlier offer of the run may still
 * be committed there, so the next one keeps its `since`. */
static sluice_status find_since(co_run *run, uint64_t *ret_since, sluice_error *err)
{
    const co_request *request = &run->request;
    if (st_is_bucket(run->volume)) {
        PF_TRY(st_log_refresh(run->log, err));
        *ret_since = run->offered_since ? run->offered_since : st_log_end(run->log).number;
        return SLUICE_OK;
    }
    PF_TRY(st_log_read_watermark(run->log, ret_since, err));
    return request->history && !*request->history
               ? st_snapshot_pin(run->write.graph, run->incarnation, *ret_since, request->history, err)
               : SLUICE_OK;
}

/* Copies an optional part of the offer, if it fits after the bytes that are used. Returns the size that it takes. */
static uint32_t add_part(co_queue_offer *offer, size_t used, const pf_buffer *part)
{
    if (part->length == 0 || part->length > sizeof offer->text - used)
        return 0;
    memcpy(offer->text + used, part->data, part->length);
    return (uint32_t)part->length;
}

static void fill_text(co_combiner *combiner, const char *text, size_t length, const char *message)
{
    co_queue_offer *offer = &combiner->offer;
    offer->length = (uint32_t)length;
    memcpy(offer->text, text, length);
    if (message) {
        offer->message_size = (uint16_t)(strlen(message) + 1);
        memcpy(offer->text + length, message, offer->message_size);
    }
    const size_t used = length + offer->message_size;
    offer->chore_size = add_part(offer, used, &combiner->chore_result);
    offer->plan_size = add_part(offer, used + offer->chore_size, &combiner->encoder.plan);
}

static sluice_status post(co_run *run, co_combiner *combiner, sluice_error *err)
{
    const co_request *request = &run->request;
    co_queue_offer *offer = &combiner->offer;
    const char *text = request->text;
    size_t length = request->text_length;
    if (st_is_bucket(run->volume) && run->adapter->rehearse)
        PF_TRY(run->adapter->rehearse(run->context, &run->write, &text, &length, err));
    if (length > CO_QUEUE_TEXT_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the request does not fit the commit queue");
    memset(offer, 0, offsetof(co_queue_offer, text));
    offer->context = combiner->context;
    offer->is_delegated = run->is_delegated;
    offer->since = combiner->last_generation;
    if (!run->is_delegated)
        PF_TRY(pf_volume_check_identity(run->volume, err));
    if (!run->is_delegated || combiner->chore_result.length > 0) /* the last commit is old after a chore */
        PF_TRY(find_since(run, &offer->since, err));
    offer->operation = request->operation;
    offer->operation_given = request->operation_given;
    offer->epoch = run->write.executor->epoch;
    offer->voidable = !run->write.executor->own_epoch;
    offer->request = request->request;
    (void)PF_JOIN(offer->kind, sizeof offer->kind, run->adapter->kind);
    (void)PF_JOIN(offer->actor, sizeof offer->actor, request->actor ? request->actor : "cli");
    co_encoder_encode(&combiner->encoder, run);
    fill_text(combiner, text, length, request->message);
    PF_TRY(co_queue_post(&combiner->queue, offer, err));
    return combiner->queue.token ? PF_FAILPOINT(PUBLISH_AFTER_LINE, err) : SLUICE_OK;
}

/* A lease too far ahead is damage, or from another boot or time namespace. */
static bool is_leased(const co_queue *queue)
{
    int64_t now = pf_monotonic_ns();
    return queue->board.lease_holder != queue->id && queue->board.lease_ns > now &&
           queue->board.lease_ns <= now + LEASE_MAX_NS;
}

static sluice_status try_lead(co_queue *queue, bool *ret_leads, sluice_error *err)
{
    if (is_leased(queue) || co_queue_own_reply(queue))
        return SLUICE_OK;
    PF_TRY(co_queue_try_lead(queue, ret_leads, err));
    if (!*ret_leads || !(is_leased(queue) || co_queue_own_reply(queue)))
        return SLUICE_OK;
    *ret_leads = false; /* the last leader resigned between the read and the try */
    return co_queue_unlead(queue, err);
}

/* Sleeps for longer the longer it has waited, or on a busy machine the members' checks would starve their leader. */
static void await_reply(co_queue *queue, int64_t waited_ns)
{
    pf_deadline until = {queue->board.lease_ns};
    if (!is_leased(queue))
        until = pf_deadline_in_ms(POLL_MS);
    until.monotonic_ns += queue->slot * STAGGER_NS + waited_ns / 2;
    co_queue_await_round(queue, until);
}

/* Leaders on an object store take no lease, and wake all members when they resign. Their rounds can be long, so a member
 * attends to its caller meanwhile. */
static sluice_status await_swap(const co_run *run, co_queue *queue, pf_deadline limit, sluice_error *err)
{
    const pf_deadline until = pf_deadline_in_ms(SWAP_SLEEP_MS);
    co_queue_await_round(queue, until);
    if (pf_deadline_passed(limit))
        return pf_fail(err, SLUICE_TIMEOUT, "the commit queue did not serve the write in time");
    return pf_deadline_passed(until) ? co_run_check(run, err) : SLUICE_OK;
}

/* Returns when the handle leads, has a reply, or has waited long enough. */
static sluice_status wait_in_queue(co_run *run, co_combiner *combiner, bool *ret_leads, sluice_error *err)
{
    co_queue *queue = &combiner->queue;
    const pf_deadline limit = co_run_deadline(run);
    pf_deadline patience = limit; /* for a slot; then for each further round */
    const int64_t patience_ms = st_is_bucket(run->volume) ? SWAP_PATIENCE_MS : PATIENCE_MS;
    int64_t posted_ns = 0;
    if (!queue->file)
        PF_TRY(co_queue_open(run->volume, run->incarnation, queue, err));
    for (;;) {
        PF_TRY(co_queue_read(queue, err));
        PF_TRY(try_lead(queue, ret_leads, err));
        if (*ret_leads || co_queue_own_reply(queue) || run->is_cleared) /* clearance invariant 4 */
            return SLUICE_OK;
        if (queue->token && combiner->stalled_round != queue->board.round && !pf_deadline_passed(limit))
            patience = pf_deadline_in_ms(patience_ms); /* the leader is alive, and serves older offers */
        combiner->stalled =
            pf_deadline_passed(patience) || (combiner->stalled && combiner->stalled_round == queue->board.round);
        combiner->stalled_round = queue->board.round;
        if (combiner->stalled)
            return SLUICE_OK;
        if (!queue->token) {
            PF_TRY(post(run, combiner, err));
            posted_ns = pf_monotonic_ns();
            patience = queue->token ? pf_deadline_in_ms(patience_ms) : patience;
        }
        if (st_is_bucket(run->volume))
            PF_TRY(await_swap(run, queue, limit, err));
        else if (queue->token)
            await_reply(queue, pf_monotonic_ns() - posted_ns);
        else
            co_queue_await_slot(queue, pf_deadline_in_ms(SLOT_POLL_MS));
    }
}

static void accept_reply(co_run *run, co_queue *queue, const co_queue_reply *reply)
{
    run->receipt = (co_receipt){.committed = true,
                                .acknowledged = true,
                                .commit = reply->commit,
                                .operation = run->request.operation,
                                .incarnation = run->incarnation,
                                .generation = reply->generation,
                                .index = reply->index,
                                .time_us = reply->time_us,
                                .inserted = reply->inserted,
                                .updated = reply->updated,
                                .deleted = reply->deleted,
                                .note = co_queue_own_note(queue)};
    if (reply->took_fold)
        run->compaction.attempt.litter = false;
    pf_tally_add(PF_TALLY_COMMITS, 1);
    run->done = run->was_served = true;
}

/* The period begins with an offer that the member has checked itself. */
static void note_service(const co_run *run, co_combiner *combiner, const co_queue_reply *reply)
{
    combiner->last_generation = reply->generation;
    co_encoder_advise(&combiner->encoder, reply->encoding);
    combiner->chore = (co_chore){reply->chore_table, reply->chore_merges != 0};
    if (reply->chore_table)
        combiner->chore_until = pf_deadline_in_ms(DELEGATION_MS);
    if (!reply->shares_context)
        combiner->delegates_until = PF_AT_ONCE;
    else if (!run->is_delegated)
        combiner->delegates_until = pf_deadline_in_ms(pf_test_switch("SLUICE_TEST_CLEARANCE_MS", DELEGATION_MS));
}

/* A chore that fails is only logged. The leader compacts the table once that is overdue, and reports a lasting fault. */
static void do_chore(co_run *run, co_combiner *combiner)
{
    const co_chore chore = combiner->chore;
    combiner->chore = (co_chore){0};
    if (!chore.table || pf_deadline_passed(combiner->chore_until))
        return;
    const sluice_status status = co_run_do_chore(run, &chore, combiner->last_generation, &combiner->chore_result, NULL);
    if (status == SLUICE_OK)
        return;
    pf_buffer_free(&combiner->chore_result);
    co_event_compaction_skipped(run->write.graph, &run->request, status);
}

uint64_t co_combine_context(pf_volume *volume)
{
    return st_guard_hash_actor() ^ pf_volume_hash_path(volume);
}

static bool is_attached(const co_run *run)
{
    const co_combiner *combiner = st_graph_kept(run->write.graph, ST_KEPT_QUEUE)->data;
    return combiner && combiner->incarnation == run->incarnation;
}

static bool attach(const co_run *run)
{
    co_combiner *combiner = st_graph_keep(run->write.graph, ST_KEPT_QUEUE, sizeof *combiner, release_combiner);
    if (!combiner)
        return false;
    detach(combiner);
    combiner->incarnation = run->incarnation;
    if (pf_volume_has_regions(run->volume))
        combiner->context = co_combine_context(run->volume);
    return true;
}

/* With a shared epoch, a commit in the log could not be told from an earlier attempt. A pin needs a generation that gc has kept. */
bool co_combine_may_delegate(const co_run *run)
{
    const co_combiner *combiner = st_graph_kept(run->write.graph, ST_KEPT_QUEUE)->data;
    return combiner && !pf_deadline_passed(combiner->delegates_until) && pf_volume_has_regions(run->volume) &&
           run->write.executor->own_epoch && !run->request.history && !co_run_has_first_steps(run) && is_eligible(run);
}

/* Before its first commit a handle tests for other writers. Later, being overtaken shows them at no cost. */
static bool starts_among_writers(co_run *run)
{
    bool alone = true;
    return st_records_published(run->write.graph) == 0 &&
           ((lk_is_free(run->locks, LK_BYTE_ADMISSION, 1, &alone, NULL) == SLUICE_OK && !alone) ||
            co_queue_is_occupied(run->volume, run->incarnation));
}

/* Will the handle write again soon? A program that has just returned quickly probably will. A runner's next job comes
 * through its supervisor, never quickly, but soon while the branch is crowded. */
static void note_prospect(co_combiner *combiner, bool soon)
{
    combiner->doubts = soon ? 0 : combiner->doubts + (combiner->doubts < LEASE_MISSES_MAX);
}

void co_combine_bring(st_graph *graph, co_companion *companions, uint32_t count)
{
    co_combiner *combiner = count > 0 ? st_graph_keep(graph, ST_KEPT_QUEUE, sizeof *combiner, release_combiner)
                                      : st_graph_kept(graph, ST_KEPT_QUEUE)->data;
    if (!combiner)
        return;
    combiner->companions = companions;
    combiner->companion_count = count;
}

static bool has_companions(const co_run *run)
{
    const co_combiner *combiner = st_graph_kept(run->write.graph, ST_KEPT_QUEUE)->data;
    return combiner && combiner->companion_count > 0;
}

/* co_group.resign: sends the replies and ends the leadership. */
static void resign(co_run *run)
{
    co_combiner *combiner = co_combiner_of(run);
    PF_ASSERT(!combiner->queue.token); /* a leader has no offer of its own */
    run->group = NULL;
    /* A chore can keep other members from their processor for several rounds. */
    const bool has_members = combiner->queue.reply_count > 0 || !pf_deadline_passed(combiner->awaits_chore_until);
    combiner->lone_rounds = has_members ? 0 : combiner->lone_rounds + 1;
    if (run->write.executor->gates)
        note_prospect(combiner, combiner->group.guest_count >= CROWD);
    const uint32_t woken = combiner->group.guest_count;
    const int64_t lease_ns = LEASE_NS + (woken > 4 ? woken - 4 : 0) * LEASE_MEMBER_NS;
    bool returns = run->yields || (combiner->lone_rounds < LEASE_MISSES_MAX && combiner->doubts < LEASE_MISSES_MAX);
    const sluice_status status = co_queue_resign(&combiner->queue, returns ? pf_monotonic_ns() + lease_ns : 0, NULL);
    co_guests_drop(combiner);
    if (status != SLUICE_OK || combiner->lone_rounds > LONE_ROUNDS_MAX)
        detach(combiner);
}

/* co_group.resign on an object store. A leader needs a request before it can lead again, so it takes no lease. */
static void resign_after_swap(co_run *run)
{
    co_combiner *combiner = co_combiner_of(run);
    PF_ALWAYS(!combiner->group.is_provisional); /* queue invariant 8 */
    co_guests_screen(run);
    run->group = NULL;
    combiner->had_company = combiner->queue.reply_count > 0;
    const sluice_status status = co_queue_resign(&combiner->queue, 0, NULL);
    co_guests_drop(combiner);
    if (status != SLUICE_OK)
        detach(combiner);
}

static void lead(co_run *run, co_combiner *combiner)
{
    PF_ASSERT(combiner->group.guest_count == 0);
    combiner->group.assign = co_guests_assign;
    combiner->group.hold = co_guests_hold;
    combiner->group.publish = co_guests_publish;
    combiner->group.settle = co_guests_settle;
    combiner->group.resign = st_is_bucket(run->volume) ? resign_after_swap : resign;
    combiner->has_planned = false;
    memcpy(combiner->early_tokens, combiner->queue.board.tokens, sizeof combiner->early_tokens);
    run->group = &combiner->group;
}

/* On an object store, the queue costs nothing compared with a request. */
static bool should_attach(co_run *run)
{
    return st_is_bucket(run->volume) || has_companions(run) || starts_among_writers(run);
}

sluice_status co_combine_enter(co_run *run, sluice_error *err)
{
    PF_ASSERT(!run->group);
    if (run->is_delegated && !is_attached(run)) /* its last commit was on another branch */
        return SLUICE_OK;
    if (run->was_declined) {
        run->was_declined = false;
        return SLUICE_OK;
    }
    if (run->pinned || run->has_turn || !is_eligible(run) || !(is_attached(run) || (should_attach(run) && attach(run))))
        return SLUICE_OK;
    co_combiner *combiner = st_graph_kept(run->write.graph, ST_KEPT_QUEUE)->data;
    bool leads = false;
    PF_TRY(co_run_check(run, err));
    if (!run->write.executor->gates && !run->queued_since)
        note_prospect(combiner, pf_monotonic_ns() - combiner->returned_ns <= QUICK_RETURN_NS);
    co_run_leave_admission(run); /* of an earlier pass */
    do_chore(run, combiner);
    const sluice_status waited = wait_in_queue(run, combiner, &leads, NULL);
    pf_buffer_free(&combiner->chore_result);
    bool posted = combiner->queue.token != 0;
    const co_queue_reply *reply = co_queue_own_reply(&combiner->queue);
    if (reply && reply->generation) {
        accept_reply(run, &combiner->queue, reply);
        note_service(run, combiner, reply);
    }
    const bool in_flight = reply ? reply->index == CO_QUEUE_IN_FLIGHT : !leads;
    const bool fences = in_flight && waited != SLUICE_CANCELLED; /* a cancelled write fences as it fails */
    combiner->had_company |= posted;
    run->was_declined = run->is_delegated && posted && !leads && !run->done;
    if (posted)
        combiner->lone_rounds = 0;
    if (posted && !run->queued_since)
        run->queued_since = combiner->offer.since;
    if (run->was_served && combiner->doubts == 0)
        co_queue_keep_slot(&combiner->queue);
    else
        co_queue_withdraw(&combiner->queue);
    if (waited != SLUICE_OK || !combiner->queue.file)
        detach(combiner);
    else if (leads)
        lead(run, combiner);
    else if (run->is_cleared)
        run->restart = CO_RESTART_FREE;
    PF_ASSERT(!combiner->queue.token); /* queue invariant 2: the log is searched only after the withdrawal */
    if (posted && !run->done)
        PF_TRY(co_outcome_of_offer(run, combiner->offer.since, fences, err));
    if (waited == SLUICE_CANCELLED && !run->done)
        return pf_fail(err, SLUICE_CANCELLED, "cancelled in the commit queue; nothing has changed");
    if (!posted && run->group &&
        st_is_bucket(run->volume)) /* it may have read ROOT just before the last leader's swap */
        return co_reach_generation(run->write.graph, run->incarnation, co_queue_newest_generation(&combiner->queue),
                                   err);
    return SLUICE_OK;
}

void co_combine_leave(co_run *run)
{
    co_run_resign(run);
    bool overtaken = run->pinned && run->receipt.generation > run->first_base + 1;
    if (overtaken && !is_attached(run) && is_eligible(run))
        (void)attach(run);
    co_combiner *combiner = st_graph_kept(run->write.graph, ST_KEPT_QUEUE)->data;
    if (combiner)
        combiner->returned_ns = pf_monotonic_ns();
    if (combiner && !run->was_served)
        combiner->delegates_until = PF_AT_ONCE;
    if (combiner && st_is_bucket(run->volume))
        detach(combiner); /* so that an idle process keeps no request in its cache directory */
}
