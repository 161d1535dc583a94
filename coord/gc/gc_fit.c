/* See coord/gc/gc_fit.h. */
#include "coord/gc/gc_fit.h"
#include "coord/control/retention.h"
#include "coord/gc/gc_charge.h"
#include "coord/gc/gc_shares.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/interruption.h"
#include "platform/volume/disk_usage.h"

#define FINEST_US      INT64_C(1000)
#define HELD_WAIT_MS   5000 /* for a round of a continuous copy to end, if a write needs the room */
#define TOLERANCE_PART 4u   /* of the allowed history, that may go needlessly to shorten the search */
#define HISTORY_QUOTAS 2u   /* that the history of all shares may fill */
#define GROWTH_PART    8u   /* of the quota, by which all shares together may grow beside foreign bytes */
#define GROWTH_LEAST   (UINT64_C(1) << 20) /* for each, so that a small write and its log segment stay below it */

typedef struct trial {
    int64_t age_us; /* at the start of the search; 0: no age limits what expires */
    uint64_t keep;  /* generations of each branch */
    co_gc_report report;
} trial;

typedef struct age_search {
    st_graph *graph;
    co_gc_options options;
    co_gc_fit *fit;
    co_gc_fitted *fitted;
    pf_number_map *listed; /* NULL, or where a dry run notes its files */
    pf_deadline held_until;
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
    options.skips_rewrites = false;
    options.age_given = tried->age_us > 0;
    options.age_us = options.age_given ? tried->age_us + (passed_us > 0 ? passed_us : 0) : 0;
    if (dry_run) {
        options.each = search->listed ? gc_note_path : NULL;
        options.context = search->listed;
    }
    PF_TRY(co_gc_with(search->graph, &options, &tried->report, err));
    if (tried->report.generations == 0)
        PF_TRY(co_retention_planning_floor(search->graph, ST_MAIN_INCARNATION, &floor, err));
    search->is_held = floor == 0;
    return SLUICE_OK;
}

static uint64_t subtract(uint64_t bytes, uint64_t part)
{
    return bytes > part ? bytes - part : 0;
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

/* Sets share->expirable, and runs the trial that expires all of the share's history. */
static sluice_status measure_history(age_search *search, gc_share *share, trial *ret_all, sluice_error *err)
{
    pf_number_map files = {0};
    uint64_t before = 0, after = 0;
    sluice_status status;

    *ret_all = (trial){.keep = 1};
    share->expirable = 0;
    search->listed = &files;
    PF_GOTO(status, done, run_trial(search, true, ret_all, err));
    if (search->is_held || files.count == 0)
        goto done;
    PF_GOTO(status, done, gc_charge(search->graph, search->fit, NULL, NULL, &before, err));
    PF_GOTO(status, done, gc_charge(search->graph, search->fit, NULL, &files, &after, err));
    share->expirable = subtract(before, after);
done:
    search->listed = NULL;
    pf_number_map_free(&files);
    return status;
}

void co_gc_report_add(co_gc_report *sum, const co_gc_report *more)
{
    sum->files += more->files;
    sum->bytes += more->bytes;
    sum->attempts += more->attempts;
    sum->generations += more->generations;
    sum->segments += more->segments;
}

static void add_expiry(co_gc_fitted *fitted, const trial *done)
{
    if (done->report.bytes > 0 && (fitted->report.bytes == 0 || done->age_us < fitted->age_us))
        fitted->age_us = done->age_us;
    co_gc_report_add(&fitted->report, &done->report);
}

/* `charged` is NULL, or the only logs whose bytes count. */
static sluice_status fit_once(age_search *search, gc_share *share, const pf_number_map *charged, sluice_error *err)
{
    const uint64_t quota = search->fit->quota;
    uint64_t used = 0;
    trial chosen;

    PF_TRY(measure_history(search, share, &chosen, err));
    if (share->expirable == 0)
        return SLUICE_OK;
    PF_TRY(gc_charge(search->graph, search->fit, charged, NULL, &used, err));
    const uint64_t allowed = subtract(quota, subtract(used, share->expirable)) / 2;
    /* A trial also frees duplicates and orphaned files. They are no reason to expire anything. */
    if (!co_is_near_quota(used, quota) || share->expirable <= allowed || chosen.report.bytes <= allowed)
        return SLUICE_OK;
    search->needed = chosen.report.bytes - allowed;
    search->tolerance = allowed / TOLERANCE_PART;
    PF_TRY(find_limits(search, &chosen, err));
    if (search->is_held)
        return SLUICE_OK;
    PF_TRY(run_trial(search, false, &chosen, err));
    add_expiry(search->fitted, &chosen);
    return measure_history(search, share, &chosen, err);
}

static sluice_status await_release(age_search *search, sluice_error *err)
{
    const pf_deadline deadline = search->held_until;
    for (unsigned attempt = 0; search->is_held && !pf_deadline_passed(deadline) && !pf_is_interrupted(); attempt++) {
        uint64_t floor = 0;
        pf_backoff(attempt, deadline);
        PF_TRY(co_retention_planning_floor(search->graph, ST_MAIN_INCARNATION, &floor, err));
        search->is_held = floor == 0;
    }
    return SLUICE_OK;
}

static sluice_status fit_share(age_search *search, gc_share *share, const pf_number_map *charged, sluice_error *err)
{
    search->options.expiring = share->is_whole ? NULL : &share->members;
    PF_TRY(fit_once(search, share, charged, err));
    while (search->is_held && search->fit->was_refused) {
        PF_TRY(await_release(search, err));
        if (search->is_held)
            break;
        PF_TRY(fit_once(search, share, charged, err));
    }
    return SLUICE_OK;
}

/* UINT64_MAX if the last gc has left none. */
static uint64_t find_baseline(const co_gc_fit *fit, const gc_share *share)
{
    for (uint32_t i = 0; i < fit->baseline_count; i++) {
        if (fit->baselines[i][0] == share->key)
            return fit->baselines[i][1];
    }
    return UINT64_MAX;
}

/* Cuts a share that has grown while the graph was near its quota, and sets its next baseline. */
static sluice_status fit_if_grown(age_search *search, gc_share *share, size_t share_count, sluice_error *err)
{
    const uint64_t part = search->fit->quota / GROWTH_PART / share_count;
    uint64_t charge = 0;

    PF_TRY(gc_charge(search->graph, search->fit, &share->charged, NULL, &charge, err));
    share->baseline = find_baseline(search->fit, share);
    const uint64_t growth = subtract(charge, share->baseline);
    if (growth >= part && growth >= GROWTH_LEAST) {
        PF_TRY(fit_share(search, share, NULL, err));
        if (!search->is_held)
            PF_TRY(gc_charge(search->graph, search->fit, &share->charged, NULL, &share->baseline, err));
    } else if (growth == 0) {
        share->baseline = charge;
    }
    return SLUICE_OK;
}

/* Main's share comes last, since it usually has the fewest writers. */
static sluice_status bound_history(age_search *search, gc_shares *shares, sluice_error *err)
{
    uint64_t history = 0;

    for (size_t i = 0; i < shares->count; i++)
        history += shares->items[i].expirable;
    for (size_t i = shares->count; i > 0 && history / HISTORY_QUOTAS > search->fit->quota; i--) {
        gc_share *share = &shares->items[i - 1];
        history -= share->expirable;
        PF_TRY(fit_share(search, share, NULL, err));
        history += share->expirable;
    }
    return SLUICE_OK;
}

static sluice_status fit_shares(age_search *search, gc_shares *shares, sluice_error *err)
{
    uint64_t committed = 0;

    for (gc_share *share = shares->items; share < shares->items + shares->count; share++)
        PF_TRY(fit_share(search, share, share->has_foreign ? &share->charged : NULL, err));
    if (shares->count > 1)
        PF_TRY(gc_charge(search->graph, search->fit, NULL, NULL, &committed, err));
    for (gc_share *share = shares->items; share < shares->items + shares->count; share++) {
        if (share->has_foreign && co_is_near_quota(committed, search->fit->quota))
            PF_TRY(fit_if_grown(search, share, shares->count, err));
    }
    return bound_history(search, shares, err);
}

/* Gives the caller the history that each writer could still give up, and the baselines for the next gc. */
static void report_shares(const gc_shares *shares, co_gc_fit *fit)
{
    uint32_t kept = 0;

    memset(fit->baselines, 0, fit->baseline_count * sizeof *fit->baselines);
    for (size_t at = 0; at < shares->count; at++) {
        const gc_share *share = &shares->items[at];
        fit->expirable += share->expirable;
        for (uint32_t i = 0; i < fit->writer_count; i++) {
            if (gc_share_has_writer(share, i))
                fit->writers[i].expirable += share->expirable;
        }
        if (share->baseline > 0 && kept < fit->baseline_count) {
            fit->baselines[kept][0] = share->key;
            fit->baselines[kept++][1] = share->baseline;
        }
    }
}

sluice_status co_gc_to_fit(st_graph *graph, const co_gc_options *options, co_gc_fit *fit, co_gc_fitted *ret_fitted,
                           sluice_error *err)
{
    age_search search = {.graph = graph,
                         .options = *options,
                         .fit = fit,
                         .fitted = ret_fitted,
                         .held_until = pf_deadline_in_ms(HELD_WAIT_MS),
                         .began_us = pf_wall_us()};
    gc_shares shares = {0};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(fit->quota > 0 && !options->dry_run && !options->keeps_merged);
    *ret_fitted = (co_gc_fitted){0};
    if (fit->was_refused || co_is_near_quota(pf_folder_charge(fit->folder, fit->quota, &(uint64_t){0}), fit->quota)) {
        PF_GOTO(status, done, gc_shares_find(graph, fit, &shares, err));
        PF_GOTO(status, done, fit_shares(&search, &shares, err));
    }
    report_shares(&shares, fit);
    fit->has_expired = ret_fitted->report.bytes > 0;
done:
    gc_shares_free(&shares);
    return status;
}
