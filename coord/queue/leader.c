/*
 * Stages B and G for the members of a commit queue, run by its leader (coord/queue/combine.h). A guest that meets
 * anything unusual is declined and its error dropped: its owner runs the write again and reports what it finds.
 */
#include "coord/base/epoch.h"
#include "coord/queue/combine.h"
#include "coord/recovery/recovery.h"
#include "coord/stages/encoded_plan.h"
#include "coord/stages/reserve.h"
#include "locks/held.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/tally.h"
#include "platform/sabotage.h"
#include "store/bucket/bucket.h"
#include <stdlib.h>
#include <string.h>

#define GROUP_TEXT_MAX      ((size_t)128 * 1024) /* bounds the record, and the delay of the leader's own write */
#define GATHER_NS           INT64_C(200000)      /* about one flush */
#define SWAP_GATHER_MAX_NS  INT64_C(100000000)
#define SWAP_GATHER_POLL_MS 1
#define SWAP_PLAN_MS        500
#define IMPATIENT_ROUNDS    8u
#define STREAM_GUESTS       3u  /* busy ones, so that a group remains while one does a chore */
#define CHORE_PATIENCE_MS   500 /* with a member that may have stopped writing */

static_assert(CO_QUEUE_SLOTS <= CO_GROUP_MAX, "a full queue fits one generation");

static co_guest *guest_at(const co_combiner *combiner, uint32_t index)
{
    return (co_guest *)combiner->group.guests[index];
}

static void decline(co_queue *queue, uint32_t slot, uint64_t token)
{
    co_queue_set_reply(queue, slot, (co_queue_reply){.token = token});
}

/* Only its arena is initialized. NULL without memory. */
static co_guest *take_spare(co_combiner *combiner)
{
    co_guest *guest = combiner->spares;
    if (!guest)
        return calloc(1, sizeof *guest);
    combiner->spares = guest->next_spare;
    return guest;
}

static void retire_guest(co_combiner *combiner, co_guest *guest)
{
    if (guest->companion && guest->companion->receipt.committed)
        pf_tally_add(PF_TALLY_COMMITS, 1);
    guest->run.write.base = NULL; /* the leader's */
    co_run_drop_plan(&guest->run);
    guest->next_spare = combiner->spares;
    combiner->spares = guest;
}

void co_guests_free_spares(co_combiner *combiner)
{
    for (co_guest *guest; (guest = combiner->spares) != NULL; free(guest)) {
        combiner->spares = guest->next_spare;
        pf_arena_free(&guest->run.write.arena);
    }
}

void co_guests_drop(co_combiner *combiner)
{
    lk_gates_release(combiner->gates);
    combiner->gates = NULL;
    combiner->retried = 0;
    while (combiner->group.guest_count > 0)
        retire_guest(combiner, guest_at(combiner, --combiner->group.guest_count));
}

static bool is_new_operation(const co_run *run, const co_request *request)
{
    st_receipt receipt;
    bool found = false;
    return !request->operation_given ||
           (st_receipt_find(run->write.graph, run->log, &request->operation, &found, &receipt, NULL) == SLUICE_OK &&
            !found && !receipt.expired);
}

/* Adds a guest, or returns NULL if the request is to be declined. *ret_outdated: only because of its rehearsal. */
static co_guest *plan_guest(const co_run *run, const co_request *request, const pf_id *epoch, uint64_t since,
                            co_offered_plan *offered, bool *ret_outdated)
{
    co_combiner *combiner = co_combiner_of(run);
    PF_ASSERT(combiner->group.guest_count < CO_QUEUE_SLOTS);
    PF_ASSERT(since <= st_snapshot_view(run->write.base)->generation); /* queue invariant 4 */
    co_guest *guest = is_new_operation(run, request) ? take_spare(combiner) : NULL;
    if (!guest)
        return NULL;
    const pf_arena arena = guest->run.write.arena;
    *guest = (co_guest){.run = {.write = {.graph = run->write.graph,
                                          .request = &guest->run.request,
                                          .executor = run->write.executor,
                                          .base = run->write.base,
                                          .arena = arena,
                                          .row_records = run->write.row_records},
                                .request = *request,
                                .adapter = run->adapter,
                                .incarnation = run->incarnation,
                                .log = run->log,
                                .claim.seen = PF_SABOTAGE(queue_repeat_ignored) ? UINT64_MAX : since,
                                .is_guest = true}};
    guest->run.request.branch = run->request.branch;
    sluice_status status = co_run_check_limits(&guest->run, NULL);
    if (status == SLUICE_OK)
        status = co_run_plan_guest(&guest->run, epoch, offered, NULL);
    *ret_outdated = status == SLUICE_READ_SET_CHANGED && st_is_bucket(run->volume);
    if (status != SLUICE_OK || guest->run.write.delta.edit_count == 0) {
        retire_guest(combiner, guest);
        return NULL;
    }
    combiner->group.guests[combiner->group.guest_count++] = &guest->run;
    return guest;
}

/* False if it is to be declined. The owner of an outdated one waits to lead, since alone it would compete for the swap. */
static bool plan_offer(co_run *run, uint32_t slot, const co_queue_offer *offer)
{
    const co_request request = {.operation = offer->operation,
                                .operation_given = offer->operation_given != 0,
                                .request = offer->request,
                                .actor = offer->actor,
                                .message = co_offer_message(offer),
                                .text = offer->text,
                                .text_length = offer->length};
    static const co_encoding_advice advice[] = {[CO_PLAN_ADOPTED] = CO_ENCODING_WANTED,
                                                [CO_PLAN_REFUTED] = CO_ENCODING_REFUTED,
                                                [CO_PLAN_OUTDATED] = CO_ENCODING_OUTDATED};
    co_offered_plan plan = {.bytes = co_offer_plan(offer), .length = offer->plan_size};
    const bool has_plan = plan.length > 0 && run->write.row_records;
    bool is_outdated = false;
    if (strcmp(offer->kind, run->adapter->kind) != 0)
        return false;
    co_guest *guest = plan_guest(run, &request, &offer->epoch, offer->since, has_plan ? &plan : NULL, &is_outdated);
    if (!guest)
        return is_outdated;
    guest->encoding = has_plan ? advice[plan.fate] : CO_ENCODING_WANTED;
    guest->slot = slot;
    guest->token = offer->token;
    guest->since = offer->since;
    guest->voidable = offer->voidable != 0;
    guest->shares_context = offer->context == co_combiner_of(run)->context;
    guest->is_busy = offer->is_delegated != 0;
    if (offer->chore_size > 0) {
        co_run_adopt_fold(run, &guest->run, co_offer_chore(offer), offer->chore_size);
        co_combiner_of(run)->awaits_chore_until = PF_AT_ONCE;
    }
    return true;
}

static void begin_round(const co_run *run)
{
    co_combiner *combiner = co_combiner_of(run);
    combiner->has_planned = true;
    combiner->fresh_offers = 0;
    if (st_is_bucket(run->volume))
        combiner->plan_until = pf_deadline_in_ms(SWAP_PLAN_MS);
}

static bool has_room(const co_combiner *combiner, size_t bytes)
{
    return bytes < GROUP_TEXT_MAX && combiner->group.guest_count + 1 < CO_QUEUE_SLOTS &&
           (combiner->plan_until.monotonic_ns == 0 || !pf_deadline_passed(combiner->plan_until));
}

/* They were in hand before the base was pinned, and share the run's epoch. Each is tried once. */
static void plan_companions(const co_run *run)
{
    co_combiner *combiner = co_combiner_of(run);
    uint64_t base = st_snapshot_view(run->write.base)->generation;
    for (uint32_t i = 0; i < combiner->companion_count && has_room(combiner, 0); i++) {
        co_companion *companion = &combiner->companions[i];
        const char *branch = companion->request.branch ? companion->request.branch : ST_MAIN_BRANCH;
        co_guest *guest =
            strcmp(branch, run->request.branch) == 0
                ? plan_guest(run, &companion->request, &run->write.executor->epoch, base, NULL, &(bool){false})
                : NULL;
        companion->declined = !guest;
        companion->was_planned = true;
        if (guest)
            guest->companion = companion;
    }
    combiner->companion_count = 0;
}

/* Has the base all that was acknowledged before the offer, which was just read (queue invariants 4 and 12)? */
static bool is_base_recent(const co_run *run, uint32_t slot, const co_queue_offer *offer)
{
    const uint64_t base = st_snapshot_view(run->write.base)->generation;
    uint64_t watermark = 0;
    if (offer->since > base)
        return false;
    if (!offer->is_delegated || run->speculative || offer->token == co_combiner_of(run)->early_tokens[slot])
        return true;
    return st_log_read_watermark(run->log, &watermark, NULL) == SLUICE_OK && watermark <= base;
}

/* Stage G could not search further back than its horizon, so such an offer would wait for ever. */
static bool accepts_delegation(const co_run *run, const co_queue_offer *offer)
{
    const uint64_t base = st_snapshot_view(run->write.base)->generation;
    const bool is_old = offer->since < base && base - offer->since > CO_HORIZON / 4;
    return offer->context == co_combiner_of(run)->context && !is_old;
}

static void plan_slot(co_run *run, uint32_t slot, size_t *bytes)
{
    co_queue *queue = &co_combiner_of(run)->queue;
    co_queue_offer *offer = &co_combiner_of(run)->offer;
    bool intact = co_queue_fetch(queue, slot, offer);
    const uint64_t base = st_snapshot_view(run->write.base)->generation;
    co_combiner_of(run)->fresh_offers += intact && offer->since >= base;
    if (intact && offer->is_delegated && !accepts_delegation(run, offer)) {
        decline(queue, slot, offer->token);
        return;
    }
    if (intact && !is_base_recent(run, slot, offer))
        return;
    if (intact && st_is_bucket(run->volume) && strcmp(offer->kind, run->adapter->kind) != 0)
        return; /* it waits for a leader of its kind, since alone it would compete for the swap */
    if (intact && plan_offer(run, slot, offer))
        *bytes += offer->length;
    else
        decline(queue, slot, queue->board.tokens[slot]);
}

/* Plans the oldest deferred offers, and marks all as visited. Returns their number. */
static uint32_t plan_deferred(co_run *run, bool visited[CO_QUEUE_SLOTS], size_t *bytes)
{
    co_combiner *combiner = co_combiner_of(run);
    uint32_t slots[CO_QUEUE_SLOTS], count = 0;
    for (uint32_t slot = 0; slot < CO_QUEUE_SLOTS; slot++) {
        const uint64_t since = co_queue_deferred_since(&combiner->queue, slot);
        if (since == 0)
            continue;
        uint32_t at = count++;
        for (; at > 0 && co_queue_deferred_since(&combiner->queue, slots[at - 1]) > since; at--)
            slots[at] = slots[at - 1];
        slots[at] = slot;
        visited[slot] = true;
    }
    for (uint32_t i = 0; i < count && i <= combiner->window && has_room(combiner, *bytes); i++)
        plan_slot(run, slots[i], bytes);
    combiner->retried = combiner->group.guest_count;
    return count;
}

/* Plans the offers that are waiting and not yet visited. Returns their number. */
static uint32_t plan_waiting(co_run *run, bool visited[CO_QUEUE_SLOTS], size_t *bytes)
{
    co_queue *queue = &co_combiner_of(run)->queue;
    uint32_t found = 0;
    if (co_queue_read_tokens(queue, NULL) != SLUICE_OK)
        return 0;
    for (uint32_t i = 0; i < CO_QUEUE_SLOTS && has_room(co_combiner_of(run), *bytes); i++) {
        uint32_t slot = (queue->board.round * 37 + i) % CO_QUEUE_SLOTS; /* so that a full group starves nobody */
        if (visited[slot] || !co_queue_is_waiting(queue, slot))
            continue;
        visited[slot] = true;
        found++;
        plan_slot(run, slot, bytes);
    }
    return found;
}

/* The members that the last round answered need a moment to post again. Without a short wait they miss this flush, and
 * every other flush serves the leader alone. */
static void gather_for_flush(co_run *run, bool contended, bool visited[CO_QUEUE_SLOTS], size_t *bytes)
{
    co_combiner *combiner = co_combiner_of(run);
    uint32_t offers = 0, found = 0, expected = combiner->impatient > 0 || contended ? 0 : combiner->expected;
    const pf_deadline until = {pf_monotonic_ns() + GATHER_NS};
    do {
        found = plan_waiting(run, visited, bytes);
        offers += found;
    } while (found > 0 ||
             (offers < expected && !pf_deadline_passed(until) && pf_file_memory_yield(&combiner->queue.memory)));
    combiner->impatient =
        expected > 0 && offers == 0 ? IMPATIENT_ROUNDS : combiner->impatient - (combiner->impatient > 0);
    combiner->expected = offers;
}

/* The writers of the base's generation read ROOT before they post again. Waiting for them costs at most one more request,
 * whereas a round of their own takes two. */
static void gather_for_swap(co_run *run, bool contended, bool visited[CO_QUEUE_SLOTS], size_t *bytes)
{
    co_combiner *combiner = co_combiner_of(run);
    const st_view *base = st_snapshot_view(run->write.base);
    const uint32_t others = base->index + (run->queued_since && run->queued_since < base->generation);
    const uint32_t expected = combiner->had_company && !contended ? others : 0;
    const int64_t latency_ns = st_bucket_latency_ns(run->volume);
    const pf_deadline until = {pf_monotonic_ns() + (latency_ns < SWAP_GATHER_MAX_NS ? latency_ns : SWAP_GATHER_MAX_NS)};
    for (;;) {
        if (plan_waiting(run, visited, bytes) > 0)
            continue;
        if (combiner->fresh_offers >= expected || !has_room(combiner, *bytes) || pf_deadline_passed(until))
            return;
        pf_sleep_until(pf_deadline_in_ms(SWAP_GATHER_POLL_MS).monotonic_ns);
    }
}

static void plan_guests(co_run *run)
{
    bool visited[CO_QUEUE_SLOTS] = {false};
    size_t bytes = 0;
    begin_round(run);
    const bool contended = plan_deferred(run, visited, &bytes) > 0;
    if (st_is_bucket(run->volume))
        gather_for_swap(run, contended, visited, &bytes);
    else
        gather_for_flush(run, contended, visited, &bytes);
    uint32_t busy = 0;
    for (uint32_t i = 0; i < run->group->guest_count; i++)
        busy += guest_at(co_combiner_of(run), i)->is_busy;
    run->group->is_stream = busy >= STREAM_GUESTS;
    plan_companions(run);
}

void co_guests_screen(co_run *run)
{
    bool visited[CO_QUEUE_SLOTS] = {false};
    size_t bytes = 0;
    const bool goes_on_alone = run->request.unqueued || run->write.arms || st_delta_changes_schema(&run->write.delta);
    if (co_combiner_of(run)->has_planned || !run->write.base || goes_on_alone || co_run_check(run, NULL) != SLUICE_OK)
        return;
    begin_round(run);
    (void)plan_waiting(run, visited, &bytes);
    plan_companions(run);
}

sluice_status co_combine_plan(co_run *run, sluice_error *err)
{
    (void)err;
    if (run->write.arms)
        co_run_resign(run);
    if (!run->group)
        return SLUICE_OK;
    plan_guests(run);
    const bool is_alone = st_is_bucket(run->volume) && run->group->guest_count == 0; /* every small write leads there */
    if (!run->queued_since && !is_alone)
        run->queued_since = st_snapshot_view(run->write.base)->generation;
    return SLUICE_OK;
}

/* The lowest slot is chosen, so that mostly one member follows the log. */
bool co_guests_assign(co_run *run, const co_chore *chore)
{
    const co_combiner *combiner = co_combiner_of(run);
    co_guest *chosen = NULL;
    if (!pf_deadline_passed(combiner->awaits_chore_until))
        return true;
    for (uint32_t i = 0; i < combiner->group.guest_count && combiner->group.is_stream; i++) {
        co_guest *guest = guest_at(combiner, i);
        if (guest->is_busy && (!chosen || guest->slot < chosen->slot))
            chosen = guest;
    }
    if (!chosen)
        return false;
    chosen->chore = *chore;
    return true;
}

typedef struct guest_needs {
    PF_ARRAY(lk_gate_key) gates;
    PF_ARRAY(uint64_t) tables;
} guest_needs;

static bool has_gate(const guest_needs *needs, const lk_gate_key *key)
{
    const lk_gate_key *keys = needs->gates.items;
    for (size_t i = 0; i < needs->gates.count; i++)
        if (keys[i].kind == key->kind && keys[i].table == key->table && keys[i].exclusive == key->exclusive)
            return true;
    return false;
}

static sluice_status take_gates(co_run *run, guest_needs *needs, bool *ret_due, sluice_error *err)
{
    co_combiner *combiner = co_combiner_of(run);
    bool orphaned = false, reserved = false;
    for (uint32_t i = 0; i < combiner->group.guest_count; i++) {
        const co_run *guest = &guest_at(combiner, i)->run;
        for (uint32_t k = 0; k < guest->write.gate_count; k++)
            if (!has_gate(needs, &guest->write.gates[k]))
                PF_TRY(PF_ARRAY_PUSH(&needs->gates, err, guest->write.gates[k]));
        PF_TRY(PF_ARRAY_EXTEND(&needs->tables, guest->tables, guest->table_count, err));
    }
    co_overlap overlap = {
        .incarnation = run->incarnation, .tables = needs->tables.items, .table_count = (uint32_t)needs->tables.count};
    PF_TRY(lk_gates_take(run->locks, NULL, needs->gates.items, (uint32_t)needs->gates.count, &run->request.operation,
                         PF_AT_ONCE, &combiner->gates, &orphaned, err));
    PF_TRY(co_reservation_may_block(run, &reserved, err));
    for (uint32_t i = 0; i < combiner->group.guest_count; i++) {
        co_guest *guest = guest_at(combiner, i);
        guest->blocked = false;
        if (reserved)
            PF_TRY(co_reservation_blocks(run, &guest->run.write, &guest->blocked, err));
    }
    return co_recovery_is_due(run->write.graph, &overlap, ret_due, err);
}

static void decline_all(co_combiner *combiner)
{
    for (uint32_t i = 0; i < combiner->group.guest_count; i++)
        if (!guest_at(combiner, i)->companion)
            decline(&combiner->queue, guest_at(combiner, i)->slot, guest_at(combiner, i)->token);
}

void co_guests_hold(co_run *run)
{
    guest_needs needs = {0};
    bool due = false;
    lk_gates_release(co_combiner_of(run)->gates); /* of a swap that was lost */
    co_combiner_of(run)->gates = NULL;
    if (run->group->guest_count > 0 && (take_gates(run, &needs, &due, NULL) != SLUICE_OK || due)) {
        decline_all(co_combiner_of(run));
        co_guests_drop(co_combiner_of(run));
    }
    free(needs.gates.items);
    free(needs.tables.items);
}

static bool asks_for_plans(co_combiner *combiner)
{
    return combiner->group.is_stream && co_encoding_pays(&combiner->encoder, combiner->group.guest_count);
}

static void acknowledge(co_combiner *combiner, const co_guest *guest, const co_answer *answer)
{
    co_queue *queue = &combiner->queue;
    const st_commit *commit = &guest->run.write.delta.commit;
    const co_note *note = &guest->run.write.note;
    const co_encoding_advice encoding = asks_for_plans(combiner) ? guest->encoding : CO_ENCODING_UNWANTED;
    PF_ASSERT(answer->outcome == ST_APPEND_ACKNOWLEDGED && answer->generation > 0); /* queue invariant 1 */
    if (note->length > 0 && co_queue_write_note(queue, guest->slot, guest->token, note, NULL) != SLUICE_OK)
        return; /* it stays declined, and finds its commit in the log */
    if (guest->chore.table)
        combiner->awaits_chore_until = pf_deadline_in_ms(CHORE_PATIENCE_MS);
    co_queue_set_reply(queue, guest->slot,
                       (co_queue_reply){.token = guest->token,
                                        .took_fold = guest->run.write.delta.folded > 0,
                                        .chore_table = guest->chore.table,
                                        .chore_merges = guest->chore.merges,
                                        .has_note = note->length > 0,
                                        .shares_context = guest->shares_context,
                                        .generation = answer->generation,
                                        .index = (uint16_t)answer->index,
                                        .encoding = (uint16_t)encoding,
                                        .commit = commit->id,
                                        .time_us = commit->time_us,
                                        .inserted = (uint32_t)commit->inserted,
                                        .updated = (uint32_t)commit->updated,
                                        .deleted = commit->deleted});
}

static bool has_stale_base(const co_answer *answer)
{
    return answer->finding == CO_FAR || answer->finding == CO_MOVED;
}

static void answer_companion(const co_guest *guest, const co_answer *answer)
{
    co_companion *companion = guest->companion;
    companion->declined = answer->status != SLUICE_OK;
    companion->was_planned = !has_stale_base(answer); /* queue invariant 7 */
    companion->in_doubt |= answer->tried && answer->outcome != ST_APPEND_ACKNOWLEDGED;
    if (!answer->tried || companion->in_doubt)
        return;
    companion->receipt = co_receipt_of(&guest->run, answer);
}

/* `checked`: the last epoch found valid under this hold of the publish lock. Guests mostly share one. */
static bool has_valid_epoch(const co_guest *guest, pf_id *checked)
{
    const pf_id *epoch = &guest->run.write.delta.commit.epoch;
    if (!guest->voidable || pf_id_equal(epoch, checked))
        return true;
    if (co_epoch_check(guest->run.write.graph, epoch, NULL) != SLUICE_OK)
        return false;
    *checked = *epoch;
    return true;
}

/* The number of guests that go before the leader's own write. One that carries a compaction goes first, or that is lost. */
static uint32_t count_elders(const co_run *run)
{
    const co_combiner *combiner = co_combiner_of(run);
    uint32_t count = 0;
    while (run->write.delta.fold_count == 0 && count < combiner->retried &&
           guest_at(combiner, count)->since < run->queued_since)
        count++;
    return count;
}

/* `retries`: a later round can succeed where this one had to ask again. */
static void answer_guests(co_combiner *combiner, const co_member *members, uint32_t elders, bool retries)
{
    uint32_t winners = 0;
    for (uint32_t i = 0; i < combiner->group.guest_count; i++) {
        const co_guest *guest = guest_at(combiner, i);
        const co_member *member = &members[i + (i >= elders)];
        const co_answer *answer = &member->answer;
        const bool is_sound = !answer->tried && answer->status == SLUICE_OK;
        winners += i < combiner->retried && answer->tried;
        if (guest->companion)
            answer_companion(guest, answer);
        else if (answer->tried && answer->outcome == ST_APPEND_ACKNOWLEDGED)
            acknowledge(combiner, guest, answer);
        else if (is_sound && answer->finding == CO_MET)
            co_queue_defer(&combiner->queue, guest->slot, guest->token, guest->since); /* queue invariant 6 */
        else if (is_sound && (has_stale_base(answer) || (member->again && retries)))
            co_queue_set_reply(&combiner->queue, guest->slot, (co_queue_reply){0}); /* queue invariant 7 */
    }
    combiner->window = winners == combiner->retried ? 2 * winners : winners - (winners > 0);
}

/* `members` has room for the guests and `own`. */
static sluice_status publish_offered(co_run *run, co_member *own, co_member *members, bool *ret_block,
                                     sluice_error *err)
{
    co_combiner *combiner = co_combiner_of(run);
    const uint32_t elders = count_elders(run);
    pf_id checked = {0};
    PF_ASSERT(lk_holds(run->locks, LK_BYTE_PUBLISH) && lk_holds(run->locks, LK_BYTE_GUESTS)); /* queue invariant 2 */
    members[elders] = *own;
    for (uint32_t i = 0; i < combiner->group.guest_count; i++) {
        co_guest *guest = guest_at(combiner, i);
        bool offered = !guest->blocked && (guest->companion || (co_queue_is_offered(&combiner->queue, guest->token) &&
                                                                has_valid_epoch(guest, &checked)));
        members[i + (i >= elders)] =
            (co_member){.run = &guest->run, .answer.status = offered ? SLUICE_OK : SLUICE_CANCELLED};
    }
    PF_TRY(PF_FAILPOINT(PUBLISH_AFTER_TAKE, err));
    PF_TRY(co_publish_members(run, members, combiner->group.guest_count + 1, ret_block, err));
    answer_guests(combiner, members, elders, *ret_block && members[elders].again);
    *own = members[elders];
    run->yields = elders > 0 && !own->answer.tried && own->answer.status == SLUICE_OK &&
                  own->answer.finding != CO_FAR && !(*ret_block && own->again);
    return SLUICE_OK;
}

sluice_status co_guests_publish(co_run *run, co_member *own, bool *ret_block, sluice_error *err)
{
    co_combiner *combiner = co_combiner_of(run);
    co_member *members =
        combiner->group.guest_count > 0 ? malloc((combiner->group.guest_count + 1) * sizeof *members) : NULL;
    sluice_status status;
    decline_all(combiner); /* unless acknowledged below */
    if (members && lk_take(run->locks, LK_BYTE_GUESTS, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) == SLUICE_OK) {
        status = publish_offered(run, own, members, ret_block, err);
        lk_release(run->locks, LK_BYTE_GUESTS);
    } else {
        status = co_publish_members(run, own, 1, ret_block, err);
    }
    free(members);
    /* A new block of row ids that only the guests needed is not the leader's concern. */
    *ret_block = *ret_block && own->again;
    return status;
}

static void retract_answer(co_queue *queue, const co_guest *guest, co_swap_outcome outcome)
{
    co_companion *companion = guest->companion;
    if (companion) {
        companion->in_doubt = outcome == CO_SWAP_UNKNOWN && companion->receipt.committed;
        companion->declined = outcome == CO_SWAP_FAILED;
        companion->receipt = (co_receipt){0};
    } else if (outcome == CO_SWAP_UNDONE) {
        co_queue_set_reply(queue, guest->slot, (co_queue_reply){0});
    } else if (outcome == CO_SWAP_UNKNOWN) {
        co_queue_set_reply(queue, guest->slot, (co_queue_reply){.token = guest->token, .index = CO_QUEUE_IN_FLIGHT});
    } else {
        decline(queue, guest->slot, guest->token);
    }
}

void co_guests_settle(co_run *run, co_swap_outcome outcome)
{
    co_combiner *combiner = co_combiner_of(run);
    combiner->group.is_provisional = false;
    if (outcome == CO_SWAP_WON || PF_SABOTAGE(swap_replies_kept))
        return;
    for (uint32_t i = 0; i < combiner->group.guest_count; i++)
        retract_answer(&combiner->queue, guest_at(combiner, i), outcome); /* queue invariant 8 */
}
