/*
 * Admission in the single and queued modes, where a branch has one writer at a time.
 *
 * A transaction keeps admission between calls, and then also locks a byte that stands for its thread. That thread cannot end
 * the transaction while it waits for it, so its other writes go on without admission. Arbitration then decides both commits,
 * as in the optimistic mode.
 *
 * Other writers report the transaction that holds them up. It *marks* its process id and its start in the lock file: each
 * is the offset of the one byte that it locks in a range. The marks thus end with the transaction or its process, and nothing
 * is written. They are only tried, and they affect messages only.
 */
#include "coord/base/waits.h"
#include "coord/targets/targets.h"
#include "locks/held.h"
#include "locks/line.h"
#include "platform/check.h"
#include "platform/event.h"
#include "platform/process/process.h"
#include "platform/test_switch.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <stdio.h>

#define MARK_BYTES    (UINT64_C(1) << 44) /* of a range; as milliseconds since 1970, over 500 years */
#define PID_MARKS     (LK_THREADS - MARK_BYTES)
#define START_MARKS   (PID_MARKS - MARK_BYTES)
#define CHECK_MS      1000 /* between two checks of who holds admission */
#define REPEAT_CHECKS 30u  /* between two reports of one transaction */
#define TEXT_BYTES    768u

/* ---- the holder ---- */

/* Random, because process ids repeat among containers. 0: this thread has never kept admission. */
static thread_local uint64_t thread_token;

static uint64_t thread_byte(void)
{
    return LK_THREADS + (thread_token + (uint64_t)pf_pid()) % LK_THREAD_BYTES; /* a fork inherits the token */
}

/* Shared, so that the marks of a dead holder, which Windows may release late, refuse nobody. */
static sluice_status set_mark(lk_lockfile *locks, uint64_t range, uint64_t value, sluice_error *err)
{
    return lk_take(locks, range + value % MARK_BYTES, PF_LOCK_SHARED, PF_AT_ONCE, err);
}

sluice_status co_admission_detach(co_run *run, lk_lockfile **ret_admission, sluice_error *err)
{
    PF_ASSERT(run->admitted);
    if (!thread_token)
        thread_token = pf_random_u64() | 1;
    PF_TRY(lk_take(run->locks, thread_byte(), PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    PF_TRY(set_mark(run->locks, PID_MARKS, (uint64_t)pf_pid(), err));
    PF_TRY(set_mark(run->locks, START_MARKS, (uint64_t)(pf_wall_us() / 1000), err));
    lk_set_aside(run->locks);
    *ret_admission = run->locks;
    run->locks = NULL;
    return SLUICE_OK;
}

/* ---- naming the holder ---- */

typedef struct holder {
    uint64_t pid, start_ms;
} holder;

/* A test that fails only leaves the holder unnamed. The next lock on the file reports the fault. */
static bool is_marked(lk_lockfile *locks, uint64_t first, uint64_t count)
{
    bool vacant = true;
    return lk_is_free(locks, first, count, &vacant, NULL) == SLUICE_OK && !vacant;
}

/* By bisection. False if the range has no mark, or lost it meanwhile. */
static bool read_mark(lk_lockfile *locks, uint64_t range, uint64_t *ret_value)
{
    *ret_value = 0;
    if (!is_marked(locks, range, MARK_BYTES))
        return false;
    for (uint64_t half = MARK_BYTES / 2; half > 0; half /= 2)
        if (!is_marked(locks, range + *ret_value, half))
            *ret_value += half;
    return is_marked(locks, range + *ret_value, 1);
}

/* False unless a transaction holds admission. The last test shows that both marks are of one transaction. */
static bool find_holder(const co_run *run, holder *ret_holder)
{
    return read_mark(run->locks, START_MARKS, &ret_holder->start_ms) &&
           read_mark(run->locks, PID_MARKS, &ret_holder->pid) &&
           is_marked(run->locks, START_MARKS + ret_holder->start_ms, 1);
}

typedef struct description {
    char since[ST_SCALAR_TEXT_MAX + 1];
    char text[TEXT_BYTES];
} description;

static description describe_holder(const co_run *run, const holder *found)
{
    description made;
    made.since[st_format_timestamp((int64_t)(found->start_ms / 1000 * 1000000), made.since)] = '\0';
    (void)snprintf(made.text, sizeof made.text,
                   "an open transaction of process %" PRIu64 "%s, which has held the branch \"%s\" since %s",
                   found->pid, found->pid == (uint64_t)pf_pid() ? " (another thread of this process)" : "",
                   run->request.branch, made.since);
    return made;
}

/* Fails with `status`, in words that continue `lead`. */
static sluice_status fail_behind(const co_run *run, const holder *found, sluice_status status, const char *lead,
                                 sluice_error *err)
{
    const description described = describe_holder(run, found);
    char message[sizeof err->message];
    (void)snprintf(message, sizeof message, "%s an open transaction", lead);
    pf_fail_private(err, status, message, "%s %s", lead, described.text);
    pf_details(err, "{\"holder_pid\":%" PRIu64 ",\"holder_since\":\"%s\"}", found->pid, described.since);
    pf_hint(err, CO_WAIT_REMEDY "; then try again");
    return status;
}

static void report_wait(const co_run *run, const holder *found)
{
    const description described = describe_holder(run, found);
    char text[sizeof described.text + sizeof CO_WAIT_REMEDY + 32];
    pf_note event;
    (void)snprintf(text, sizeof text, "waiting for %s; " CO_WAIT_REMEDY, described.text);
    co_wait_report(&(co_wait){.pid = found->pid, .since = described.since, .text = text});
    if (!pf_note_wanted(SLUICE_LEVEL_WARN))
        return;
    pf_note_begin(&event, SLUICE_LEVEL_WARN, "waiting", "a write waits for an open transaction; " CO_WAIT_REMEDY);
    pf_note_id(&event, "graph", st_graph_id(run->write.graph));
    pf_note_number(&event, "incarnation", run->incarnation);
    pf_note_id(&event, "operation", &run->request.operation);
    pf_note_number(&event, "holder_pid", found->pid);
    pf_note_word(&event, "holder_since", described.since);
    pf_note_send(&event);
}

/* ---- the other writers ---- */

typedef struct waiter {
    const co_run *run;
    pf_deadline next_check;
    holder last;     /* zero: the last check found no transaction */
    unsigned checks; /* that have found it again */
} waiter;

static pf_deadline schedule_check(void)
{
    return pf_deadline_in_ms(pf_test_switch("SLUICE_TEST_HOLDER_CHECK", CHECK_MS));
}

/* A transaction is reported once two checks in a row have found it, so a queue that moves stays quiet. */
static sluice_status check_wait(void *context, sluice_error *err)
{
    waiter *self = context;
    holder found;
    PF_TRY(co_run_check(self->run, err));
    if (!pf_deadline_passed(self->next_check))
        return SLUICE_OK;
    self->next_check = schedule_check();
    const bool is_held = find_holder(self->run, &found);
    if (!is_held || found.pid != self->last.pid || found.start_ms != self->last.start_ms) {
        self->last = is_held ? found : (holder){0};
        self->checks = 0;
    } else if (self->checks++ % REPEAT_CHECKS == 0) {
        report_wait(self->run, &found);
    }
    return SLUICE_OK;
}

static sluice_status fail_busy(const co_run *run, sluice_error *err)
{
    holder found;
    return find_holder(run, &found)
               ? fail_behind(run, &found, SLUICE_WRITER_BUSY, "another writer is active on this branch:", err)
               : pf_fail(err, SLUICE_WRITER_BUSY, "another writer is active on this branch");
}

static sluice_status fail_timed_out(const co_run *run, sluice_error *err)
{
    holder found;
    if (find_holder(run, &found))
        return fail_behind(run, &found, SLUICE_LIVE_WRITER_CONTENTION, "timed out in the branch's queue, behind", err);
    pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION,
            "timed out in the branch's queue, behind another write or an open transaction");
    pf_hint(err, "end any open transaction on this branch, or try again with a longer timeout or none");
    return SLUICE_LIVE_WRITER_CONTENTION;
}

sluice_status co_admit_alone(co_run *run, sluice_error *err)
{
    const bool is_queued = st_graph_mode(run->write.graph) == ST_MODE_QUEUED;
    bool needs_admission = true;
    PF_ASSERT(!run->admitted && st_graph_mode(run->write.graph) != ST_MODE_OPTIMISTIC);
    if (thread_token)
        PF_TRY(lk_is_free(run->locks, thread_byte(), 1, &needs_admission, err));
    if (!needs_admission)
        return SLUICE_OK;
    PF_ERROR(busy); /* each slice of a wait fills it */
    waiter self = {.run = run, .next_check = schedule_check()};
    const sluice_status status =
        is_queued ? lk_line_take(run->locks, LK_BYTE_ADMISSION, co_run_callers_deadline(run), check_wait, &self, &busy)
                  : lk_take(run->locks, LK_BYTE_ADMISSION, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &busy);
    run->admitted = status == SLUICE_OK;
    if (status == SLUICE_LIVE_WRITER_CONTENTION)
        return is_queued ? fail_timed_out(run, err) : fail_busy(run, err);
    if (status != SLUICE_OK && err)
        *err = busy;
    return status;
}
