/* See coord/stages/clearance.h. The times and counts here affect only speed, apart from the expiry. */
#include "coord/stages/clearance.h"
#include "coord/base/kept_files.h"
#include "coord/intent/board.h"
#include "coord/stages/speculate.h"
#include "locks/held.h"
#include "locks/region.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/test_switch.h"
#include "platform/volume/region.h"
#include "store/graph/term.h"
#include "store/state/commit_edit.h"
#include <stdlib.h>

#define EXPIRY_MS     100
#define RETRY_MS      10 /* after a clearance was refused or lost */
#define REGION_STREAK 16 /* commits in a row that are worth the region's block of disk */

typedef struct clearance { /* kept with the graph handle */
    uint64_t incarnation;  /* 0: it has none */
    lk_region seen;
    pf_deadline expiry;
    pf_deadline next_attempt;
    pf_deadline busy_until; /* a next commit before then shows that a clearance would be used */
    bool misses_region;
} clearance;

static clearance *find_clearance(const co_run *run)
{
    return st_graph_kept(run->write.graph, ST_KEPT_CLEARANCE)->data;
}

static bool is_eligible(const co_run *run)
{
    return co_run_is_small(run) && pf_volume_has_regions(run->volume) && !run->write.attempt && !run->request.creates &&
           st_graph_mode(run->write.graph) == ST_MODE_OPTIMISTIC;
}

bool co_clearance_may_apply(const co_run *run)
{
    const clearance *held = find_clearance(run);
    return held && held->incarnation != 0 && is_eligible(run) && !co_run_has_first_steps(run) &&
           !pf_deadline_passed(held->expiry);
}

bool co_clearance_covers(const co_run *run)
{
    return find_clearance(run)->incarnation == run->incarnation;
}

/* Releases that announce nothing cannot write a log of this format. Exclusive admission shows that none is in mid-write. */
void co_clearance_prepare(co_run *run)
{
    clearance *held = find_clearance(run);
    if (!held || !held->misses_region)
        return;
    held->misses_region = false;
    if (is_eligible(run) && !run->admitted && st_log_version(run->log) == ST_FORMAT)
        (void)lk_region_create(run->locks, NULL); /* without it, writes make the complete checks */
}

void co_clearance_confirm(co_run *run)
{
    clearance *held = find_clearance(run);
    PF_ASSERT(run->is_cleared && run->speculative && held->incarnation == run->incarnation);
    run->is_confirmed = lk_take_publish_if_unchanged(run->locks, &held->seen);
    if (run->is_confirmed && !st_log_resume(run->log)) {
        lk_release(run->locks, LK_BYTE_PUBLISH);
        run->is_confirmed = false;
    }
    if (run->is_confirmed)
        return;
    held->incarnation = 0;
    held->next_attempt = pf_deadline_in_ms(RETRY_MS); /* the cause may last, and each attempt wastes a plan */
}

/* The slots are tested first: an owner that dies after that test has either written its frame, or never will. */
static bool has_no_intents(st_graph *graph)
{
    pf_file *intents = NULL;
    bool is_unlocked = false, is_quiet = false;
    if (co_intents_open(graph, &intents, NULL) != SLUICE_OK)
        return false;
    const bool has_none = pf_lock_is_free(intents, 0, INT64_MAX, &is_unlocked, NULL) == SLUICE_OK && is_unlocked &&
                          co_board_is_quiet(graph, intents, &is_quiet, NULL) == SLUICE_OK && is_quiet;
    co_intents_close(graph, intents);
    return has_none || PF_SABOTAGE(cleared_beside_intent);
}

/* A check that fails counts as a finding. The next write repeats it, and reports the error. */
static bool passes_checks(co_run *run)
{
    return lk_is_unattended(run->locks) && has_no_intents(run->write.graph) &&
           st_fence_check(run->volume, NULL) == SLUICE_OK;
}

void co_clearance_renew(co_run *run)
{
    PF_ASSERT(lk_holds(run->locks, LK_BYTE_PUBLISH));
    if (!is_eligible(run))
        return;
    const uint64_t streak = st_records_streak(run->write.graph, run->log);
    const bool is_worthwhile = (int64_t)streak >= pf_test_switch("SLUICE_TEST_REGION_STREAK", REGION_STREAK);
    if (!is_worthwhile && !find_clearance(run))
        return;
    clearance *held = st_graph_keep(run->write.graph, ST_KEPT_CLEARANCE, sizeof *held, free);
    if (!held)
        return;
    const bool is_busy = !pf_deadline_passed(held->busy_until);
    held->busy_until = pf_deadline_in_ms(pf_test_switch("SLUICE_TEST_CLEARANCE_MS", EXPIRY_MS));
    if (run->is_cleared || !is_busy || streak < CO_SPECULATION_STREAK || !pf_deadline_passed(held->next_attempt))
        return;
    PF_ASSERT(st_log_version(run->log) == ST_FORMAT); /* the append has upgraded it */
    const sluice_status observed = lk_region_observe(run->locks, &held->seen, NULL);
    held->misses_region = observed == SLUICE_NOT_FOUND && is_worthwhile;
    held->expiry = held->busy_until;
    held->incarnation = observed == SLUICE_OK && passes_checks(run) ? run->incarnation : 0;
    if (held->incarnation == 0 && !held->misses_region)
        held->next_attempt = pf_deadline_in_ms(RETRY_MS);
}
