/* See coord/gc/gc_fit.h. */
#include "coord/gc/gc_fit.h"
#include "coord/control/retention.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/interruption.h"

#define FINEST_US      INT64_C(1000)
#define HELD_WAIT_MS   5000 /* for a round of a continuous copy to end, if a write needs the room */
#define TOLERANCE_PART 4u   /* of the allowed history, that may go needlessly to shorten the search */

typedef struct trial {
    int64_t age_us; /* at the start of the search; 0: no age limits what expires */
    uint64_t keep;  /* generations of each branch */
    co_gc_report report;
} trial;

typedef struct age_search {
    st_graph *graph;
    co_gc_options options;
    int64_t began_us;
    uint64_t needed, tolerance; /* the bytes to free, and how many more may go */
    bool is_held;               /* a trial has met a backup, so its result says nothing about its age */
} age_search;

static sluice_status run_trial(age_search *search, bool dry_run, trial *tried, sluice_error *err)
{
    co_gc_options options = search->options;
    const int64_t passed_us = pf_wall_us() - search->began_us;
    uint64_t floor = UINT64_MAX;

    options.dry_run = dry_run;
    options.keep = tried->keep;
    options.age_given = tried->age_us > 0;
    options.age_us = options.age_given ? tried->age_us + (passed_us > 0 ? passed_us : 0) : 0;
    if (dry_run)
        options.each = NULL;
    PF_TRY(co_gc_with(search->graph, &options, &tried->report, err));
    if (tried->report.generations == 0)
        PF_TRY(co_retention_planning_floor(search->graph, ST_MAIN_INCARNATION, &floor, err));
    search->is_held = floor == 0;
    return SLUICE_OK;
}

static uint64_t choose_allowed_bytes(const co_gc_fit *fit, uint64_t history)
{
    const uint64_t freed = history > fit->exempt ? history - fit->exempt : 0;
    const uint64_t pinned = fit->used > freed ? fit->used - freed : 0;
    return fit->quota > pinned ? (fit->quota - pinned) / 2 : 0;
}

/* Ages range from milliseconds to years, so the search first finds the order of magnitude. */
static int64_t choose_age_between(int64_t young_us, int64_t old_us)
{
    int64_t low_us = young_us > FINEST_US ? young_us : FINEST_US, high_us = old_us;
    if (high_us / 4 < low_us)
        return young_us + (old_us - young_us) / 2;
    for (; high_us / 4 >= low_us; high_us /= 2)
        low_us *= 2;
    return low_us;
}

/* Replaces *enough or *too_little by `next`, according to what that frees. */
static sluice_status narrow(age_search *search, trial next, trial *enough, trial *too_little, sluice_error *err)
{
    PF_TRY(run_trial(search, true, &next, err));
    /* Each round of a continuous copy pins all history for a moment. Believing such a trial would expire too much. */
    if (next.report.generations == 0 && !search->is_held)
        PF_TRY(run_trial(search, true, &next, err));
    *(next.report.bytes >= search->needed ? enough : too_little) = next;
    return SLUICE_OK;
}

static bool is_settled(const age_search *search, const trial *enough, const trial *too_little)
{
    PF_ASSERT(enough->report.bytes >= search->needed);
    const bool keeps_history = enough->age_us > 0 || enough->keep > 1;
    return search->is_held || enough->report.generations <= too_little->report.generations + 1 ||
           (keeps_history && enough->report.bytes - search->needed <= search->tolerance);
}

/* *enough frees the needed bytes, before and after. It receives the widest such limits that are found. */
static sluice_status find_limits(age_search *search, trial *enough, sluice_error *err)
{
    const uint64_t most_kept = enough->report.generations + 1;
    trial too_little = {.age_us = search->began_us};

    while (!is_settled(search, enough, &too_little) && too_little.age_us - enough->age_us > FINEST_US) {
        const trial next = {.age_us = choose_age_between(enough->age_us, too_little.age_us), .keep = 1};
        PF_TRY(narrow(search, next, enough, &too_little, err));
    }
    too_little.keep = most_kept;
    while (!is_settled(search, enough, &too_little) && too_little.keep - enough->keep > 1) {
        const trial next = {.age_us = enough->age_us, .keep = enough->keep + (too_little.keep - enough->keep) / 2};
        PF_TRY(narrow(search, next, enough, &too_little, err));
    }
    return SLUICE_OK;
}

static sluice_status fit_once(age_search *search, const co_gc_fit *fit, co_gc_fitted *fitted, sluice_error *err)
{
    trial chosen = {.keep = 1};

    PF_TRY(run_trial(search, true, &chosen, err));
    const uint64_t history = chosen.report.bytes, allowed = choose_allowed_bytes(fit, history);
    if (search->is_held)
        return SLUICE_OK;
    if (history <= allowed) {
        fitted->left_bytes = history;
        return SLUICE_OK;
    }
    search->needed = history - allowed;
    search->tolerance = allowed / TOLERANCE_PART;
    PF_TRY(find_limits(search, &chosen, err));
    if (search->is_held)
        return SLUICE_OK;
    PF_TRY(run_trial(search, false, &chosen, err));
    *fitted = (co_gc_fitted){.report = chosen.report, .age_us = chosen.age_us};
    if (!search->is_held && history > chosen.report.bytes)
        fitted->left_bytes = history - chosen.report.bytes;
    return SLUICE_OK;
}

static sluice_status await_release(age_search *search, pf_deadline deadline, sluice_error *err)
{
    for (unsigned attempt = 0; search->is_held && !pf_deadline_passed(deadline) && !pf_is_interrupted(); attempt++) {
        uint64_t floor = 0;
        pf_backoff(attempt, deadline);
        PF_TRY(co_retention_planning_floor(search->graph, ST_MAIN_INCARNATION, &floor, err));
        search->is_held = floor == 0;
    }
    return SLUICE_OK;
}

sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, const co_gc_fit *fit,
                           co_gc_fitted *ret_fitted, sluice_error *err)
{
    age_search search = {.graph = graph, .options = *options, .began_us = pf_wall_us()};

    PF_ASSERT(fit->quota > 0 && !options->dry_run && !options->keeps_merged);
    *ret_fitted = (co_gc_fitted){0};
    if (!fit->was_refused && !co_is_near_quota(fit->used, fit->quota))
        return SLUICE_OK;
    PF_TRY(fit_once(&search, fit, ret_fitted, err));
    const pf_deadline deadline = pf_deadline_in_ms(HELD_WAIT_MS);
    while (search.is_held && fit->was_refused) {
        PF_TRY(await_release(&search, deadline, err));
        if (search.is_held)
            break;
        PF_TRY(fit_once(&search, fit, ret_fitted, err));
    }
    return SLUICE_OK;
}
