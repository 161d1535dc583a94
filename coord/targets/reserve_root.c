/*
 * Reservations on an object store (coord/stages/reserve.h): the metadata files locks/reserved-<incarnation>-<operation>.
 * Each has the time at which it was taken or renewed and its *term*, in microseconds, and then its scopes, as 64-bit numbers.
 *
 * A reservation for longer than one term is renewed as its owner works (store/bucket/heartbeat.h), so a dead owner costs
 * only a term. An owner whose heartbeats have had long gaps takes a longer term, or it could never finish.
 *
 * A commit tests them in its transaction, so on exactly the ROOT that it replaces, and removes its own and those that
 * have expired. Because of the name, a job's new leader or a retry takes over the reservation of a dead owner. Releases
 * that know no reservations ignore the files.
 */
#include "coord/targets/targets.h"
#include "platform/bytes.h"
#include "platform/test_switch.h"
#include "store/bucket/heartbeat.h"
#include "store/format/document.h"
#include "store/graph/transaction.h"
#include <inttypes.h>
#include <stdio.h>

#define FOLDER       "locks"
#define PREFIX       "reserved-"
#define NAME_BYTES   (sizeof PREFIX + 21 + PF_ID_TEXT)
#define HEADER       (2 * sizeof(uint64_t))
#define FILE_MAX     (16u << 20)
#define TERM_MS      15000
#define TERM_PERIODS 3 /* one renewal may fail, and the next be late */
#define PAUSE_MIN_MS 10
#define PAUSE_MAX_MS 250

typedef struct search {
    co_run *run;
    const co_scopes *scopes; /* NULL: any */
    bool removes;            /* the run's own, and those that have expired */
    bool found;
    pf_id holder; /* of one that was found */
    char own[NAME_BYTES];
    size_t branch_length; /* of the start of `own` that all reservations of its branch share */
} search;

/* Another machine's clock may be ahead, too. A damaged file counts as expired. */
static bool is_valid(const pf_buffer *bytes)
{
    if (bytes->length < HEADER || bytes->length % sizeof(uint64_t) != 0)
        return false;
    const uint64_t now = (uint64_t)pf_wall_us(), taken = pf_get_u64(bytes->data);
    return (now > taken ? now - taken : taken - now) < pf_get_u64(bytes->data + sizeof(uint64_t));
}

static bool has_any(const pf_buffer *bytes, const co_scopes *scopes)
{
    for (size_t at = HEADER; at < bytes->length; at += sizeof(uint64_t)) {
        const uint64_t scope = pf_get_u64(bytes->data + at);
        const size_t index = PF_ARRAY_LOWER_BOUND(scopes, &scope, pf_compare_u64);
        if (index < scopes->count && scopes->items[index] == scope)
            return true;
    }
    return false;
}

static sluice_status visit(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    search *state = context;
    char path[sizeof FOLDER + NAME_BYTES];
    pf_buffer bytes = {0};
    sluice_status status;
    if (kind != PF_KIND_FILE || strncmp(name, PREFIX, strlen(PREFIX)) != 0 || strlen(name) >= NAME_BYTES)
        return SLUICE_OK;
    (void)snprintf(path, sizeof path, FOLDER "/%s", name);
    PF_GOTO(status, done, st_document_read(state->run->volume, path, FILE_MAX, &bytes, err));
    if (!is_valid(&bytes) || strcmp(name, state->own) == 0) {
        status = state->removes ? pf_remove(state->run->volume, path, err) : SLUICE_OK;
    } else if (strncmp(name, state->own, state->branch_length) == 0 &&
               (!state->scopes || has_any(&bytes, state->scopes))) {
        state->found = true;
        if (!pf_id_parse(name + state->branch_length, &state->holder))
            state->holder = (pf_id){0};
    }
done:
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status run_search(search *state, sluice_error *err)
{
    state->found = false;
    state->branch_length = (size_t)snprintf(state->own, NAME_BYTES, PREFIX "%" PRIu64 "-", state->run->incarnation);
    pf_id_text(&state->run->request.operation, state->own + state->branch_length);
    return pf_list(state->run->volume, FOLDER, visit, state, err);
}

static sluice_status test(co_run *run, const co_scopes *scopes, bool *ret_reserved, sluice_error *err)
{
    search state = {.run = run, .scopes = scopes};
    PF_TRY(run_search(&state, err));
    *ret_reserved = state.found;
    return SLUICE_OK;
}

static pf_id holder(co_run *run, const co_scopes *scopes)
{
    search state = {.run = run, .scopes = scopes};
    return run_search(&state, NULL) == SLUICE_OK ? state.holder : (pf_id){0};
}

sluice_status co_reservations_sweep(void *run, sluice_error *err)
{
    return run_search(&(search){.run = run, .removes = true}, err);
}

static void release(co_run *run)
{
    st_bucket_keep_alive(run->volume, "", 0, 0);
    (void)st_graph_transact(run->write.graph, co_reservations_sweep, run, co_run_deadline(run),
                            NULL); /* or it expires */
}

typedef struct taking {
    search rivals;
    const co_scopes *held;
    int64_t term_ms;
} taking;

static sluice_status take_once(void *context, sluice_error *err)
{
    taking *state = context;
    uint8_t *bytes = NULL;
    const size_t length = HEADER + state->held->count * sizeof(uint64_t);
    PF_TRY(run_search(&state->rivals, err));
    if (state->rivals.found)
        return SLUICE_OK;
    PF_TRY(PF_NEW(bytes, length, err));
    pf_put_u64(bytes, (uint64_t)pf_wall_us());
    pf_put_u64(bytes + sizeof(uint64_t), (uint64_t)state->term_ms * 1000);
    for (size_t i = 0; i < state->held->count; i++)
        pf_put_u64(bytes + HEADER + i * sizeof(uint64_t), state->held->items[i]);
    sluice_status status = st_document_create(state->rivals.run->volume, FOLDER, state->rivals.own, bytes, length, err);
    free(bytes);
    return status;
}

static int64_t choose_term(co_run *run, int64_t duration_ms)
{
    const int64_t usual_ms = pf_test_switch("SLUICE_TEST_TERM", TERM_MS);
    const int64_t needed_ms = TERM_PERIODS * st_bucket_longest_gap_ms(run->volume);
    const int64_t term_ms = needed_ms > usual_ms ? needed_ms : usual_ms;
    return term_ms < duration_ms ? term_ms : duration_ms;
}

static sluice_status take(co_run *run, const co_scopes *held, const co_scopes *opposed, int64_t duration_ms,
                          bool *ret_taken, sluice_error *err)
{
    taking state = {.rivals = {.run = run, .scopes = opposed, .removes = true},
                    .held = held,
                    .term_ms = choose_term(run, duration_ms)};
    char path[sizeof FOLDER + NAME_BYTES];
    PF_TRY(st_graph_transact(run->write.graph, take_once, &state, co_run_deadline(run), err));
    *ret_taken = !state.rivals.found;
    (void)snprintf(path, sizeof path, FOLDER "/%s", state.rivals.own);
    const int64_t period_ms = state.term_ms / TERM_PERIODS;
    st_bucket_keep_alive(run->volume, path, period_ms, *ret_taken ? duration_ms - state.term_ms + period_ms : 0);
    return SLUICE_OK;
}

/* Each test costs a request, so the pauses grow. */
static sluice_status pause_and_refresh(co_run *run, unsigned attempt, pf_deadline deadline, sluice_error *err)
{
    const uint64_t most_ms = attempt < PAUSE_MAX_MS / PAUSE_MIN_MS ? (attempt + 1) * PAUSE_MIN_MS : PAUSE_MAX_MS;
    const pf_deadline until = pf_deadline_in_ms((int64_t)(most_ms - pf_random_u64() % (most_ms / 2)));
    pf_sleep_until(until.monotonic_ns < deadline.monotonic_ns ? until.monotonic_ns : deadline.monotonic_ns);
    return st_bucket_refresh(run->volume, err);
}

const co_reservations co_reservations_in_root = {
    .test = test, .take = take, .holder = holder, .release = release, .pause = pause_and_refresh};
