/* See coord/gc/gc_fit.h. */
#include "coord/gc/gc_fit.h"
#include "coord/control/retention.h"
#include "platform/check.h"
#include "platform/clock.h"

#define TRIALS_MAX     32u
#define FINEST_US      INT64_C(1000)
#define LEAST_PART     8u /* of the room, that history keeps after any number of refusals */
#define TOLERANCE_PART 4u /* of the allowed history, that may go needlessly to shorten the search */

typedef struct trial {
    int64_t age_us; /* at the start of the search; 0: only the heads stay */
    co_gc_report report;
} trial;

typedef struct age_search {
    st_graph *graph;
    co_gc_options options;
    int64_t began_us;
    bool is_held; /* a trial has met a backup, so its result says nothing about its age */
} age_search;

static sluice_status run_trial(age_search *search, bool dry_run, trial *tried, sluice_error *err)
{
    co_gc_options options = search->options;
    const int64_t passed_us = pf_wall_us() - search->began_us;
    uint64_t floor = UINT64_MAX;

    options.dry_run = dry_run;
    options.keep = 1;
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
    const uint64_t pinned = fit->used > history ? fit->used - history : 0;
    const uint64_t room = fit->quota > pinned ? fit->quota - pinned : 0;
    if (!fit->was_refused || history >= room)
        return room / 2;
    return history / 2 > room / LEAST_PART ? history / 2 : room / LEAST_PART;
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

/* *enough frees at least `needed` bytes, before and after. It receives the greatest such age that is found. */
static sluice_status find_age(age_search *search, uint64_t needed, uint64_t tolerance, trial *enough, sluice_error *err)
{
    trial too_old = {.age_us = search->began_us};

    for (unsigned i = 0; i < TRIALS_MAX && !search->is_held; i++) {
        PF_ASSERT(enough->report.bytes >= needed);
        const bool are_adjacent = enough->report.generations <= too_old.report.generations + 1 ||
                                  too_old.age_us - enough->age_us <= FINEST_US;
        const bool is_close = enough->age_us > 0 && enough->report.bytes - needed <= tolerance;
        if (are_adjacent || is_close)
            break;
        trial next = {.age_us = choose_age_between(enough->age_us, too_old.age_us)};
        PF_TRY(run_trial(search, true, &next, err));
        /* Each round of a continuous copy pins all history for a moment. Believing such a trial would expire too much. */
        if (next.report.bytes < needed && !search->is_held)
            PF_TRY(run_trial(search, true, &next, err));
        *(next.report.bytes >= needed ? enough : &too_old) = next;
    }
    return SLUICE_OK;
}

sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, const co_gc_fit *fit,
                           co_gc_report *ret_report, int64_t *ret_age_us, sluice_error *err)
{
    age_search search = {.graph = graph, .options = *options, .began_us = pf_wall_us()};
    trial chosen = {0};

    PF_ASSERT(fit->quota > 0 && !options->dry_run && !options->keeps_merged);
    *ret_report = (co_gc_report){0};
    *ret_age_us = 0;
    if (!fit->was_refused && !co_is_near_quota(fit->used, fit->quota))
        return SLUICE_OK;
    PF_TRY(run_trial(&search, true, &chosen, err));
    const uint64_t history = chosen.report.bytes, allowed = choose_allowed_bytes(fit, history);
    if (history <= allowed)
        return SLUICE_OK;
    PF_TRY(find_age(&search, history - allowed, allowed / TOLERANCE_PART, &chosen, err));
    if (search.is_held)
        return SLUICE_OK;
    PF_TRY(run_trial(&search, false, &chosen, err));
    *ret_report = chosen.report;
    *ret_age_us = chosen.age_us;
    return SLUICE_OK;
}
