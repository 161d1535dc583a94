/* See merge_tally.h. */
#include "adapters/merge/twins/merge_tally.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/twins/merge_sieve.h"

#define MEETING_BYTES (2 * sizeof(mrg_meeting) + 64) /* with its slot in the map, while both grow */
#define CHECK_EVERY   1024u                          /* claims, between two comparisons with the share of memory */

typedef enum phase {
    FILLING,   /* claims set bits */
    FILTERING, /* a row is kept if the other side has set the bits of one of its claims, which then sets its own */
    COUNTING   /* claims of the current part are counted in meetings */
} phase;

struct mrg_tally {
    mrg_twins *all;
    const mrg_tally_plan *plan;
    phase phase;
    st_row_set **kept; /* arranged like plan->rows, which it replaces once the rows are filtered; or NULL */
    st_row_set *keeping;
    mrg_filter filters[MRG_ANCESTORS];
    uint64_t claims; /* of the build side, in its last pass */
    uint64_t part, parts;
    bool may_overflow, overflowed; /* the meetings are then dropped, and claims are only counted */
    PF_ARRAY(mrg_meeting) meetings;
    pf_number_map positions; /* in those, by hash */
    mrg_ref row;             /* that is claiming */
    const mrg_identity *identity;
    bool keeps_row;
};

static sluice_status count_claim(mrg_tally *tally, uint64_t hash, sluice_error *err)
{
    const uint32_t side = tally->row.side;
    if (tally->overflowed || st_mix(hash) % tally->parts != tally->part)
        return SLUICE_OK;
    size_t at = pf_number_map_find(&tally->positions, hash);
    if (at == PF_NO_POSITION && side != tally->plan->build)
        return SLUICE_OK;
    if (at == PF_NO_POSITION) {
        at = tally->meetings.count;
        PF_TRY(PF_ARRAY_PUSH(&tally->meetings, err, (mrg_meeting){.hash = hash}));
        PF_TRY(pf_number_map_add(&tally->positions, hash, at, err));
        if (tally->may_overflow && (at + 1) % CHECK_EVERY == 0)
            tally->overflowed = mrg_count_passes(at * MEETING_BYTES) > 1;
    }
    mrg_meeting *meeting = &tally->meetings.items[at];
    if (meeting->counts[side] == 0 || meeting->paired[side]) {
        meeting->rows[side] = tally->row;
        meeting->paired[side] = mrg_is_paired(tally->all, side, tally->identity->name);
    }
    meeting->counts[side] += meeting->counts[side] < UINT32_MAX;
    return SLUICE_OK;
}

sluice_status mrg_claim(mrg_tally *tally, uint64_t hash, sluice_error *err)
{
    const uint32_t side = tally->row.side;
    if (tally->phase != COUNTING) {
        if (tally->phase == FILTERING && !mrg_filter_may_have(&tally->filters[mrg_other_side(side)], hash))
            return SLUICE_OK;
        mrg_filter_add(&tally->filters[side], hash);
        tally->keeps_row = tally->phase == FILTERING;
    }
    tally->claims += side == tally->plan->build;
    return tally->phase == COUNTING ? count_claim(tally, hash, err) : SLUICE_OK;
}

static sluice_status visit_row(void *context, mrg_ref row, const mrg_identity *identity, sluice_error *err)
{
    mrg_tally *tally = context;
    const st_row_set *skipped = tally->plan->skipped ? tally->plan->skipped[mrg_side_slot(row.side, row.type)] : NULL;
    if (skipped && st_row_set_contains(skipped, row.place))
        return SLUICE_OK;
    tally->row = row;
    tally->identity = identity;
    tally->keeps_row = false;
    PF_TRY(tally->plan->claim(tally, tally->plan->context, row, identity, err));
    return tally->keeps_row ? st_row_set_add(tally->keeping, row.place, err) : SLUICE_OK;
}

static sluice_status visit_side(mrg_tally *tally, uint32_t side, phase next, sluice_error *err)
{
    const mrg_tally_plan *plan = tally->plan;
    tally->phase = next;
    if (side == plan->build)
        tally->claims = 0;
    for (uint32_t i = 0; i < tally->all->schema->type_count; i++) {
        const size_t slot = mrg_side_slot(side, i);
        const st_row_set *rows = (tally->kept && next == COUNTING ? tally->kept : plan->rows[side])[slot];
        if (tally->all->schema->types[i].edge != plan->edges || st_row_set_count(rows) == 0 ||
            (plan->done && plan->done[i]))
            continue;
        if (next == FILTERING) {
            PF_ALWAYS(tally->kept != NULL);
            PF_TRY(st_row_set_new(&tally->kept[slot], err));
            tally->keeping = tally->kept[slot];
        }
        PF_TRY(mrg_visit(tally->all, side, i, rows, visit_row, tally, err));
    }
    return SLUICE_OK;
}

static void free_filters(mrg_tally *tally)
{
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++) {
        free(tally->filters[side].words);
        tally->filters[side].words = NULL;
    }
}

/* Sets tally->kept. */
static sluice_status filter_rows(mrg_tally *tally, uint64_t claims, sluice_error *err)
{
    const uint32_t build = tally->plan->build;
    PF_TRY(PF_NEW(tally->kept, mrg_side_slot(0, tally->all->schema->type_count), err));
    for (uint32_t side = 0; side < MRG_ANCESTORS; side++)
        PF_TRY(mrg_filter_begin(&tally->filters[side], claims, err));
    PF_TRY(visit_side(tally, build, FILLING, err));
    PF_TRY(visit_side(tally, mrg_other_side(build), FILTERING, err));
    PF_TRY(visit_side(tally, build, FILTERING, err));
    free_filters(tally);
    return SLUICE_OK;
}

static sluice_status join_part(mrg_tally *tally, sluice_error *err)
{
    const mrg_tally_plan *plan = tally->plan;
    tally->meetings.count = 0;
    pf_number_map_clear(&tally->positions);
    PF_TRY(visit_side(tally, plan->build, COUNTING, err));
    if (tally->overflowed || tally->meetings.count == 0)
        return SLUICE_OK;
    PF_TRY(visit_side(tally, mrg_other_side(plan->build), COUNTING, err));
    for (size_t i = 0; i < tally->meetings.count; i++) {
        if (tally->meetings.items[i].counts[mrg_other_side(plan->build)] > 0)
            PF_TRY(plan->judge(plan->context, &tally->meetings.items[i], err));
        PF_TRY(mrg_step(tally->all->job, tally->all->steps++, err));
    }
    return SLUICE_OK;
}

static sluice_status join(mrg_tally *tally, sluice_error *err)
{
    PF_TRY(join_part(tally, err));
    if (!tally->overflowed)
        return SLUICE_OK;
    tally->may_overflow = tally->overflowed = false;
    PF_ARRAY_FREE(&tally->meetings);
    pf_number_map_free(&tally->positions);
    PF_TRY(filter_rows(tally, tally->claims, err));
    tally->parts = tally->claims > 0 ? mrg_count_passes(tally->claims * MEETING_BYTES) : 0;
    for (; tally->part < tally->parts; tally->part++)
        PF_TRY(join_part(tally, err));
    return SLUICE_OK;
}

static void free_tally(mrg_tally *tally)
{
    mrg_free_side_sets(tally->all, tally->kept);
    free_filters(tally);
    PF_ARRAY_FREE(&tally->meetings);
    pf_number_map_free(&tally->positions);
}

sluice_status mrg_tally_run(mrg_twins *all, const mrg_tally_plan *plan, sluice_error *err)
{
    mrg_tally tally = {.all = all, .plan = plan, .parts = 1, .may_overflow = true};
    const sluice_status status = join(&tally, err);
    free_tally(&tally);
    return status;
}
