/*
 * Marking what the earlier states of a backup need (coord/control/past.h).
 *
 * Periods are visited newest first. A log's generations from the lowest boundary so far are marked already, so each period
 * adds only those that expired when it ended, and the history is read once however many periods there are.
 */
#include "coord/control/past.h"
#include "coord/gc/gc_job.h"
#include "platform/array.h"
#include "platform/check.h"

typedef struct marked_log {
    uint64_t below; /* the generations from here on are marked */
    uint64_t kept;  /* the number of earlier ones that this boundary keeps */
} marked_log;

typedef struct marking {
    gc_job *gc;
    PF_ARRAY(marked_log) logs;
    pf_number_map positions; /* by incarnation */
} marking;

/* Marks what the boundary retains up to generation `last`. */
static sluice_status mark_until(gc_job *gc, st_graph *view, const st_boundary *boundary, uint64_t last, uint64_t end,
                                sluice_error *err)
{
    PF_ARRAY(st_range) ranges = {0};
    st_boundary part = *boundary;
    sluice_status status = SLUICE_OK;
    if (last < end) {
        PF_GOTO(status, done, PF_ARRAY_EXTEND(&ranges, boundary->kept, boundary->kept_count, err));
        PF_GOTO(status, done, PF_ARRAY_PUSH(&ranges, err, (st_range){boundary->below, last}));
        part = (st_boundary){boundary->incarnation, end, ranges.items, (uint32_t)ranges.count};
    }
    status = co_objects_mark_kept(view, &gc->objects, &gc->records, part.incarnation, &part, UINT64_MAX, &end, err);
done:
    PF_ARRAY_FREE(&ranges);
    return status;
}

static sluice_status mark_log(marking *all, st_graph *view, const st_log_cut *end, const st_boundary *boundary,
                              sluice_error *err)
{
    gc_job *gc = all->gc;
    PF_ALWAYS(end->incarnation != 0 && boundary->incarnation == end->incarnation);
    marked_log now = {.below = boundary->below};
    for (uint32_t i = 0; i < boundary->kept_count; i++)
        now.kept += boundary->kept[i].last - boundary->kept[i].first + 1;
    const size_t at = pf_number_map_find(&all->positions, end->incarnation);
    if (at >= all->logs.count) {
        PF_TRY(pf_number_map_add(&all->positions, end->incarnation, all->logs.count, err));
        PF_TRY(PF_ARRAY_PUSH(&all->logs, err, now));
        PF_TRY(mark_until(gc, view, boundary, end->number, end->number, err));
    } else if (now.below != all->logs.items[at].below || now.kept != all->logs.items[at].kept) {
        PF_TRY(mark_until(gc, view, boundary, all->logs.items[at].below, end->number, err));
        all->logs.items[at] = now;
    }
    /* The cut may end in a segment without a generation, which counts as that of the next one. */
    return co_records_add(&gc->records, end->incarnation, end->number + 1, err);
}

static sluice_status mark_period(void *context, const st_cut *cut, st_graph *view, sluice_error *err)
{
    st_control control = {0};
    sluice_status status = st_control_read(view, &control, err);
    for (uint32_t i = 0; i < cut->log_count && status == SLUICE_OK; i++) {
        const st_boundary none = {.incarnation = cut->logs[i].incarnation};
        const st_boundary *boundary = st_control_find_boundary(&control, none.incarnation);
        if (none.incarnation)
            status = mark_log(context, view, &cut->logs[i], boundary ? boundary : &none, err);
    }
    st_control_free(&control);
    return status;
}

sluice_status gc_mark_past(gc_job *gc, sluice_error *err)
{
    marking all = {.gc = gc};
    const sluice_status status = co_past_each(gc->volume, mark_period, &all, err);
    PF_ARRAY_FREE(&all.logs);
    pf_number_map_free(&all.positions);
    return status;
}

typedef struct branch_search {
    gc_job *gc;
    const co_roots *roots;
} branch_search;

static sluice_status note_branches(void *context, const st_cut *cut, st_graph *view, sluice_error *err)
{
    const branch_search *search = context;
    gc_job *gc = search->gc;
    (void)view;
    for (uint32_t i = 0; i < cut->log_count; i++) {
        const st_log_cut *end = &cut->logs[i];
        if (!end->incarnation || co_roots_have(search->roots, end->incarnation) || gc_is_past(gc, end->incarnation))
            continue;
        PF_TRY(pf_number_map_add(&gc->past_positions, end->incarnation, gc->past_logs.count, err));
        PF_TRY(PF_ARRAY_PUSH(&gc->past_logs, err, (gc_log){end->incarnation, end->number, end->number}));
    }
    return SLUICE_OK;
}

sluice_status gc_expire_past(gc_job *gc, const co_roots *roots, sluice_error *err)
{
    PF_ALWAYS(gc->claim); /* which excludes backups */
    gc->past_logs.count = 0;
    pf_number_map_clear(&gc->past_positions);
    co_removed_fn *removed = gc->options->files_only ? gc->options->each : NULL; /* the command lists no periods */
    if (!gc->options->dry_run)
        PF_TRY(co_past_expire(gc->volume, gc->options->keep_seconds, removed, gc->options->context,
                              &gc->report.next_expiry_us, err));
    return co_past_each(gc->volume, note_branches, &(branch_search){gc, roots}, err);
}

bool gc_is_past(const gc_job *gc, uint64_t incarnation)
{
    return pf_number_map_find(&gc->past_positions, incarnation) != PF_NO_POSITION;
}
