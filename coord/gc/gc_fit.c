/* See coord/gc/gc_fit.h. */
#include "coord/gc/gc_fit.h"
#include "coord/control/retention.h"
#include "coord/gc/gc_charge.h"
#include "coord/gc/gc_writers.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/process/interruption.h"
#include "platform/volume/disk_usage.h"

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
    co_gc_fit *fit;
    co_gc_fitted *fitted;
    gc_heads heads;
    pf_number_map selected; /* the incarnations for options.expiring */
    pf_number_map *listed;  /* NULL, or where a dry run notes its files */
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

/* Measures the history of the selected branches, by the trial that expires all of it. */
static sluice_status measure_history(age_search *search, trial *ret_all, uint64_t *ret_bytes, sluice_error *err)
{
    pf_number_map files = {0};
    uint64_t before = 0, after = 0;
    sluice_status status;

    *ret_all = (trial){.keep = 1};
    *ret_bytes = 0;
    search->listed = &files;
    PF_GOTO(status, done, run_trial(search, true, ret_all, err));
    if (search->is_held || files.count == 0)
        goto done;
    PF_GOTO(status, done, gc_charge(search->graph, search->fit, NULL, &before, err));
    PF_GOTO(status, done, gc_charge(search->graph, search->fit, &files, &after, err));
    *ret_bytes = subtract(before, after);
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

static sluice_status cut_history(age_search *search, const co_fit_writer *writer, sluice_error *err)
{
    const uint64_t quota = search->fit->quota;
    uint64_t used = 0, history = 0;
    trial chosen;

    PF_TRY(measure_history(search, &chosen, &history, err));
    if (history == 0)
        return SLUICE_OK;
    PF_TRY(gc_charge(search->graph, search->fit, NULL, &used, err));
    const uint64_t later = subtract(*search->fit->written, writer->written);
    const uint64_t allowed = subtract(quota, subtract(used, history)) / 2 + later;
    /* A trial also frees duplicates and orphaned files. They are no reason to expire anything. */
    if (!co_is_near_quota(subtract(used, later), quota) || history <= allowed || chosen.report.bytes <= allowed)
        return SLUICE_OK;
    search->needed = chosen.report.bytes - allowed;
    search->tolerance = allowed / TOLERANCE_PART;
    PF_TRY(find_limits(search, &chosen, err));
    if (search->is_held)
        return SLUICE_OK;
    PF_TRY(run_trial(search, false, &chosen, err));
    if (search->fitted->report.bytes == 0 || chosen.age_us < search->fitted->age_us)
        search->fitted->age_us = chosen.age_us;
    co_gc_report_add(&search->fitted->report, &chosen.report);
    return SLUICE_OK;
}

/* If the last trial has met a backup and a write needs the room, waits for that backup to end. */
static sluice_status await_release(age_search *search, bool *ret_is_released, sluice_error *err)
{
    const pf_deadline deadline = search->held_until;

    *ret_is_released = false;
    if (!search->is_held || !search->fit->was_refused)
        return SLUICE_OK;
    for (unsigned attempt = 0; !*ret_is_released && !pf_deadline_passed(deadline) && !pf_is_interrupted(); attempt++) {
        uint64_t floor = 0;
        pf_backoff(attempt, deadline);
        PF_TRY(co_retention_planning_floor(search->graph, ST_MAIN_INCARNATION, &floor, err));
        *ret_is_released = floor != 0;
    }
    return SLUICE_OK;
}

static void select_nothing(age_search *search)
{
    pf_number_map_clear(&search->selected);
    search->options.expiring = &search->selected;
}

static bool has_selection(const age_search *search)
{
    return !search->options.expiring || search->selected.count > 0;
}

/* Adds the writer's branches to those whose history the trials expire. */
static sluice_status select_branches(age_search *search, const co_fit_writer *writer, sluice_error *err)
{
    if (!writer->limits)
        search->options.expiring = NULL;
    for (size_t i = 0; i < search->heads.count; i++) {
        const gc_head *head = &search->heads.items[i];
        if (gc_writer_has_branch(search->fit, writer, head))
            PF_TRY(pf_number_map_add(&search->selected, head->incarnation, 0, err));
    }
    return SLUICE_OK;
}

static sluice_status expire_for_commits(age_search *search, sluice_error *err)
{
    co_gc_fit *fit = search->fit;

    for (uint32_t i = fit->writer_count; i > 0 && !fit->is_postponed; i--) {
        const co_fit_writer *writer = &fit->writers[i - 1];
        if (!writer->has_committed)
            continue;
        select_nothing(search);
        PF_TRY(select_branches(search, writer, err));
        for (bool is_due = has_selection(search); is_due;) {
            PF_TRY(cut_history(search, writer, err));
            PF_TRY(await_release(search, &is_due, err));
        }
        fit->is_postponed = search->is_held;
    }
    return SLUICE_OK;
}

static bool have_same_branches(const age_search *search, const co_fit_writer *one, const co_fit_writer *other)
{
    for (size_t i = 0; i < search->heads.count; i++) {
        const gc_head *head = &search->heads.items[i];
        if (gc_writer_has_branch(search->fit, one, head) != gc_writer_has_branch(search->fit, other, head))
            return false;
    }
    return true;
}

/* Sets writer->expirable. Call it in the order of the list, since writers with the same branches share one measurement. */
static sluice_status measure_writer(age_search *search, co_fit_writer *writer, sluice_error *err)
{
    for (const co_fit_writer *earlier = search->fit->writers; earlier < writer; earlier++) {
        if (!earlier->limits == !writer->limits && have_same_branches(search, earlier, writer)) {
            writer->expirable = earlier->expirable;
            return SLUICE_OK;
        }
    }
    select_nothing(search);
    PF_TRY(select_branches(search, writer, err));
    for (bool is_due = has_selection(search); is_due;) {
        PF_TRY(measure_history(search, &(trial){0}, &writer->expirable, err));
        PF_TRY(await_release(search, &is_due, err));
    }
    return SLUICE_OK;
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
    sluice_status status = SLUICE_OK;

    PF_ASSERT(fit->quota > 0 && !options->dry_run && !options->keeps_merged);
    *ret_fitted = (co_gc_fitted){0};
    if (fit->was_refused || co_is_near_quota(pf_folder_charge(fit->folder, fit->quota, &(uint64_t){0}), fit->quota)) {
        PF_GOTO(status, done, gc_heads_list(graph, &search.heads, err));
        PF_GOTO(status, done, expire_for_commits(&search, err));
        for (uint32_t i = 0; i < fit->writer_count; i++)
            PF_GOTO(status, done, measure_writer(&search, &fit->writers[i], err));
    }
    fit->has_expired = ret_fitted->report.bytes > 0;
done:
    gc_heads_free(&search.heads);
    pf_number_map_free(&search.selected);
    return status;
}
