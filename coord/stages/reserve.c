/* Reservations: their scopes, when a write takes one, and waiting for them (coord/stages/reserve.h). */
#include "coord/stages/reserve.h"
#include "coord/read_set/rule_reads.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/reason.h"
#include "platform/test_switch.h"
#include "store/format/mix.h"

#define NS_PER_MS      INT64_C(1000000)
#define LONG_PASS_MS   50 /* for a shorter one, the turn may stop the entire branch */
#define SHORT_LOSSES   3u /* after which a write with short passes reserves */
#define SMALL_FRACTION 16 /* of the time so far: a pass that others can be asked to wait for */
#define BRANCH_LOSSES  2u /* reserved passes that are lost before the entire branch is reserved */
#define EXPIRY_PASSES  3
#define EXPIRY_MS      2000 /* in addition */

/* ---- scopes: the table, the kind of change, and a bit for a change that the holder itself will make ---- */

/* After the conflict spaces. Other releases use these numbers too, so new ones come last. */
enum { KIND_EDIT = ST_SPACE_COUNT, KIND_SCHEMA, KIND_COMMIT, KIND_NEW_ROWS, KIND_PROPERTY, KIND_COUNT };
#define ANY_TABLE   0u
#define INTENDED    1u
#define TABLE_SHIFT 5
static_assert(KIND_COUNT << 1 <= 1 << TABLE_SHIFT, "a kind fits below the table");

static uint64_t scope_of(uint64_t table, unsigned kind)
{
    return table << TABLE_SHIFT | kind << 1;
}

/* For all commits of one kind, whose hash takes the place of the table. */
static uint64_t scope_of_commits(const char *kind)
{
    return scope_of((uint32_t)pf_xxh64_of(kind, strlen(kind)), KIND_COMMIT);
}

/* Likewise for the updates of one property. Those that do not name theirs have 0. */
static uint64_t scope_of_property(uint64_t table, uint64_t property)
{
    return scope_of((uint32_t)st_mix(st_mix(table) + property), KIND_PROPERTY);
}

uint64_t co_scope_table(uint64_t scope)
{
    const uint64_t kind = (scope % (1u << TABLE_SHIFT)) >> 1;
    return kind == KIND_COMMIT || kind == KIND_PROPERTY ? ANY_TABLE : scope >> TABLE_SHIFT;
}

bool co_scope_is_branch(uint64_t scope)
{
    return scope == scope_of(ANY_TABLE, KIND_EDIT);
}

static sluice_status add(co_scopes *scopes, uint64_t scope, sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(scopes, &scope, pf_compare_u64);
    if (at < scopes->count && scopes->items[at] == scope)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(scopes, 1, err));
    memmove(scopes->items + at + 1, scopes->items + at, (scopes->count++ - at) * sizeof scope);
    scopes->items[at] = scope;
    return SLUICE_OK;
}

/* The scopes, besides the schema, in which another commit can make this plan lose. */
static sluice_status add_reads(co_scopes *scopes, const co_read_set *set, sluice_error *err)
{
    if (set->reads_head)
        PF_TRY(add(scopes, set->moved_by ? scope_of_commits(set->moved_by) : scope_of(ANY_TABLE, KIND_EDIT), err));
    for (const co_read *read = set->reads; read < set->reads + set->count; read++) {
        const unsigned spaces = co_read_kind_spaces(read->kind) | 1u << ST_SPACE_WHOLE_TABLE;
        for (unsigned space = 0; space < ST_SPACE_COUNT; space++)
            if (spaces >> space & 1)
                PF_TRY(add(scopes, scope_of(read->set.table, space), err));
        /* A count is met in the table of the nodes, but only by an edit of its own table. */
        if (read->kind == CO_READ_WHOLE_TABLE || read->kind == CO_READ_COUNT)
            PF_TRY(add(scopes, scope_of(read->set.table, KIND_EDIT), err));
        if (read->kind == CO_READ_EDGES_EMPTY || read->set.table >= CO_RULE_TABLE_FIRST)
            PF_TRY(add(scopes, scope_of(ANY_TABLE, ST_SPACE_WHOLE_TABLE), err));
    }
    return SLUICE_OK;
}

/* No change set names new rows without a key. Updated rows bring their ids. */
static bool adds_new_rows(const st_edit *edit)
{
    for (uint32_t i = 0; i < edit->add_count; i++)
        if (!edit->adds[i].fragment.explicit_ids && !edit->adds[i].first_row_given)
            return true;
    return false;
}

static sluice_status add_changes(co_scopes *scopes, const st_delta *delta, sluice_error *err)
{
    PF_TRY(add(scopes, scope_of(ANY_TABLE, KIND_EDIT), err));
    if (st_delta_changes_schema(delta))
        PF_TRY(add(scopes, scope_of(ANY_TABLE, KIND_SCHEMA), err));
    PF_TRY(add(scopes, scope_of_commits(delta->commit.kind), err));
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        PF_TRY(add(scopes, scope_of(delta->edits[i].edit.table, KIND_EDIT), err));
        if (adds_new_rows(&delta->edits[i].edit))
            PF_TRY(add(scopes, scope_of(delta->edits[i].edit.table, KIND_NEW_ROWS), err));
    }
    for (uint32_t i = 0; i < delta->changes.count; i++) {
        const st_change *change = &delta->changes.items[i];
        PF_TRY(add(scopes, scope_of(change->table, change->space), err));
        if (change->space == ST_SPACE_ROW_UPDATED)
            PF_TRY(add(scopes, scope_of_property(change->table, change->property), err));
        if (change->space == ST_SPACE_WHOLE_TABLE)
            PF_TRY(add(scopes, scope_of(ANY_TABLE, ST_SPACE_WHOLE_TABLE), err));
    }
    return SLUICE_OK;
}

static sluice_status add_dependency(co_scopes *scopes, co_dependency on, sluice_error *err)
{
    PF_TRY(
        add(scopes, scope_of(on.table, on.property == 0 ? (unsigned)KIND_EDIT : (unsigned)ST_SPACE_WHOLE_TABLE), err));
    if (on.property != CO_WHICH_ROWS) {
        PF_TRY(add(scopes, scope_of_property(on.table, 0), err));
        return add(scopes, scope_of_property(on.table, on.property), err);
    }
    PF_TRY(add(scopes, scope_of(on.table, KIND_NEW_ROWS), err));
    PF_TRY(add(scopes, scope_of(on.table, ST_SPACE_KEY_INSERTED), err));
    return add(scopes, scope_of(on.table, ST_SPACE_KEY_DELETED), err);
}

/* ---- the policy ---- */

/* An incremental write catches up while others go on, as long as that at least halves what they would wait for. It still
 * reserves for each commit that it tries, or a writer of its rows could lose to it without having been deferred. */
static co_reserve_at choose_stage(const co_run *run, int64_t now_ns, int64_t pass_ns)
{
    const co_reservation *own = &run->reservation;
    if (!own->is_long)
        return run->restarts + 1 >= SHORT_LOSSES ? CO_RESERVE_AT_BARRIER : CO_RESERVE_NEVER;
    const bool converges =
        own->at == CO_RESERVE_NEVER || (own->at == CO_RESERVE_AT_GATES && pass_ns < own->lost_ns / 2 &&
                                        pass_ns > (now_ns - own->began_ns) / SMALL_FRACTION);
    return run->request.incremental && converges ? CO_RESERVE_AT_GATES : CO_RESERVE_AT_BARRIER;
}

sluice_status co_reservation_plan(co_run *run, sluice_error *err)
{
    co_reservation *own = &run->reservation;
    /* A new schema makes it parse its input again. Only the next schema change need wait for that. */
    const bool is_new_schema = run->finding == CO_MOVED && run->adapter->payload &&
                               (!run->write.reads.reads_head || run->write.reads.moved_by);
    const int64_t now_ns = pf_monotonic_ns(),
                  pass_ns = now_ns - own->plan_began_ns + (is_new_schema ? own->payload_ns : 0);
    own->losses += own->at == CO_RESERVE_AT_BARRIER && !own->is_narrow;
    own->is_long |= pass_ns / NS_PER_MS >= pf_test_switch("SLUICE_TEST_LONG_PASS", LONG_PASS_MS);
    own->at = is_new_schema && own->is_long ? CO_RESERVE_AT_BARRIER : choose_stage(run, now_ns, pass_ns);
    own->lost_ns = pass_ns;
    if (own->at == CO_RESERVE_NEVER)
        return SLUICE_OK;
    if (own->losses >= BRANCH_LOSSES) /* each plan reads other tables, or the rules are finer than the scopes */
        PF_TRY(add(&own->reads, scope_of(ANY_TABLE, KIND_EDIT), err));
    PF_TRY(add(&own->reads, scope_of(ANY_TABLE, KIND_SCHEMA), err));
    if (!is_new_schema)
        PF_TRY(add_reads(&own->reads, &run->write.reads, err));
    return add_changes(&own->changes, &run->write.delta, err);
}

bool co_reservation_is_exhausted(const co_run *run)
{
    const co_reservation *own = &run->reservation;
    return own->losses > BRANCH_LOSSES && (own->is_long || run->restarts >= run->adapter->retry_budget);
}

/* ---- waiting ---- */

static sluice_status fail_reserved(pf_id holder, sluice_error *err)
{
    char operation[PF_ID_TEXT] = "";
    if (!pf_id_is_nil(&holder))
        pf_id_text(&holder, operation);
    pf_fail_for(err, SLUICE_LIVE_WRITER_CONTENTION, PF_REASON_RESERVED,
                "timed out waiting for a large write that has reserved the same types%s%s",
                operation[0] ? ": operation " : "", operation);
    if (operation[0])
        pf_details(err, "{\"holder_operation\":\"%s\"}", operation);
    pf_hint(err, "try again when it has finished, or with a longer timeout or none");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

static sluice_status pause_once(co_run *run, const co_scopes *scopes, unsigned attempt, pf_deadline deadline,
                                sluice_error *err)
{
    PF_ASSERT(!run->reservation.held); /* invariant 2 */
    co_run_resign(run);
    co_run_leave_turn(run);
    co_run_drop_folds(run);
    run->reservation.deferred = true;
    PF_TRY(co_run_check(run, err));
    if (run->write.executor->impatient) /* no user sees this error */
        return fail_reserved((pf_id){0}, err);
    if (pf_deadline_passed(deadline))
        return fail_reserved(run->target.reservations->holder(run, scopes), err);
    const int64_t began_ns = pf_monotonic_ns();
    PF_TRY(run->target.reservations->pause(run, attempt, deadline, err));
    run->reservation.plan_began_ns += pf_monotonic_ns() - began_ns; /* no part of the pass's cost */
    return SLUICE_OK;
}

/* Frees the scopes. `status` is that of making them. */
static sluice_status await_scopes(co_run *run, co_scopes *scopes, sluice_status status, sluice_error *err)
{
    const pf_deadline deadline = co_run_callers_deadline(run);
    bool reserved = true;
    for (unsigned attempt = 0; status == SLUICE_OK && reserved; attempt++) {
        status = run->target.reservations->test(run, scopes, &reserved, err);
        if (status == SLUICE_OK && reserved)
            status = pause_once(run, scopes, attempt, deadline, err);
    }
    PF_ARRAY_FREE(scopes);
    return status;
}

sluice_status co_reservation_await(co_run *run, sluice_error *err)
{
    co_scopes changes = {0};
    run->reservation.deferred = true;
    return await_scopes(run, &changes, add_changes(&changes, &run->write.delta, err), err);
}

sluice_status co_reservation_may_block(co_run *run, bool *ret_may, sluice_error *err)
{
    const co_reservations *store = run->target.reservations;
    *ret_may = false;
    if (!store || run->reservation.held || pf_test_switch("SLUICE_NO_RESERVATIONS", 0))
        return SLUICE_OK;
    return store->test(run, NULL, ret_may, err);
}

sluice_status co_reservation_blocks(co_run *run, const co_write *write, bool *ret_blocks, sluice_error *err)
{
    co_scopes changes = {0};
    *ret_blocks = false;
    if (!write->request->once)
        PF_TRY(co_reservation_may_block(run, ret_blocks, err));
    if (!*ret_blocks)
        return SLUICE_OK;
    sluice_status status = add_changes(&changes, &write->delta, err);
    if (status == SLUICE_OK)
        status = run->target.reservations->test(run, &changes, ret_blocks, err);
    PF_ARRAY_FREE(&changes);
    return status;
}

/* Any conflict ends an overwrite, so a wait after its pin would decide its outcome. It waits before, and never later. */
static sluice_status await_tables(co_run *run, sluice_error *err)
{
    co_scopes tables = {0};
    sluice_status status = add(&tables, scope_of(ANY_TABLE, KIND_EDIT), err);
    if (status == SLUICE_OK)
        status = add(&tables, scope_of(ANY_TABLE, ST_SPACE_WHOLE_TABLE), err);
    for (uint32_t i = 0; i < run->request.table_count && status == SLUICE_OK; i++)
        status = add(&tables, scope_of(run->request.tables[i], ST_SPACE_WHOLE_TABLE), err);
    return await_scopes(run, &tables, status, err);
}

/* ---- taking ---- */

static sluice_status unite(const co_scopes *plain, const co_scopes *intended, co_scopes *all, sluice_error *err)
{
    PF_TRY(PF_ARRAY_EXTEND(all, plain->items, plain->count, err));
    for (size_t i = 0; i < intended->count; i++)
        PF_TRY(add(all, intended->items[i] | INTENDED, err));
    return SLUICE_OK;
}

static int64_t choose_duration(const co_reservation *own)
{
    return EXPIRY_PASSES * own->lost_ns / NS_PER_MS + pf_test_switch("SLUICE_TEST_EXPIRY", EXPIRY_MS);
}

static sluice_status replace_scopes(co_run *run, const co_scopes *reads, sluice_error *err)
{
    co_reservation *own = &run->reservation;
    co_scopes held = {0};
    PF_ASSERT(own->held && !run->gates);
    sluice_status status = unite(reads, &own->changes, &held, err);
    if (status == SLUICE_OK)
        status = run->target.reservations->take(run, &held, &(co_scopes){0}, choose_duration(own), &own->held, err);
    PF_ARRAY_FREE(&held);
    return status;
}

sluice_status co_write_narrow_reservation(co_write *write, const co_dependency *dependencies, size_t count,
                                          sluice_error *err)
{
    co_run *run = (co_run *)write;
    co_reservation *own = &run->reservation;
    co_scopes reads = {0};
    if (!own->held || !own->is_long || own->was_narrowed || own->losses >= BRANCH_LOSSES)
        return SLUICE_OK;
    own->is_narrow = own->was_narrowed = true;
    sluice_status status = add(&reads, scope_of(ANY_TABLE, KIND_SCHEMA), err);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = add_dependency(&reads, dependencies[i], err);
    if (status == SLUICE_OK)
        status = replace_scopes(run, &reads, err);
    PF_ARRAY_FREE(&reads);
    return status;
}

static sluice_status take(co_run *run, sluice_error *err)
{
    co_reservation *own = &run->reservation;
    const pf_deadline deadline = co_run_callers_deadline(run);
    const int64_t duration_ms = choose_duration(own);
    co_scopes held = {0}, opposed = {0};
    sluice_status status;
    if (!run->target.reservations || pf_test_switch("SLUICE_NO_RESERVATIONS", 0))
        return SLUICE_OK;
    PF_GOTO(status, done, unite(&own->reads, &own->changes, &held, err));
    PF_GOTO(status, done, unite(&own->changes, &own->reads, &opposed, err));
    for (unsigned attempt = 0;; attempt++) {
        PF_GOTO(status, done, run->target.reservations->take(run, &held, &opposed, duration_ms, &own->held, err));
        if (own->held)
            break;
        PF_GOTO(status, done, pause_once(run, &opposed, attempt, deadline, err));
    }
    status = PF_FAILPOINT(RESERVATION_AFTER_TAKE, err);
done:
    PF_ARRAY_FREE(&held);
    PF_ARRAY_FREE(&opposed);
    return status;
}

static void release(co_run *run)
{
    if (run->reservation.held)
        run->target.reservations->release(run);
    run->reservation.held = false;
}

sluice_status co_reservation_at_barrier(co_run *run, sluice_error *err)
{
    const co_reservations *store = run->target.reservations;
    co_reservation *own = &run->reservation;
    own->deferred = own->is_narrow = false;
    if (own->held && own->was_narrowed && own->losses < BRANCH_LOSSES)
        return replace_scopes(run, &own->reads, err);
    if (own->at == CO_RESERVE_AT_BARRIER)
        return take(run, err);
    release(run);
    if (!store || (store->were_absent && store->were_absent(run)))
        return SLUICE_OK;
    if (run->request.once)
        return await_tables(run, err);
    /* The holder may commit and leave between this run's pin and its gates. */
    return store->test(run, NULL, &own->deferred, err);
}

sluice_status co_reservation_at_gates(co_run *run, sluice_error *err)
{
    return run->reservation.at == CO_RESERVE_AT_GATES ? take(run, err) : SLUICE_OK;
}

void co_reservation_end(co_run *run)
{
    release(run);
    PF_ARRAY_FREE(&run->reservation.reads);
    PF_ARRAY_FREE(&run->reservation.changes);
}
