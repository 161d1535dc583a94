/*
 * What index does to a table: lost runs are made again, and every fragment of an edge table that is a file gets
 * adjacency in both directions.
 *
 * One pair of files covers fragments of at most WK_COVER_EDGES edges together. A pair that covers half of that is kept
 * as it is while most of its edges are still listed; the fragments of smaller ones are covered anew together with those
 * that are not covered at all, by size class (maintain_outweighs). So an edge is indexed a logarithmic number of times,
 * and files stay few.
 *
 * In a table with many edges, adjacency replaces the endpoint runs. A pair then covers at most WK_COVER_FRAGMENTS, and is
 * also kept if it has that many. A pair counts as absent if it lacks far endpoints, or if many of its edges have runs too.
 */
#include "adapters/maintain/maintain_job.h"
#include "platform/check.h"
#include "store/fragment/adjacency.h"
#include "store/state/codec.h" /* st_add_copy */
#include "worker/maintain/lost_runs.h"
#include "worker/maintain/neighbourhood.h"
#include <stdlib.h>
#include <string.h>

#define NAMES 256u /* see maintain_names */

/* ---- the survey: its findings are a byte for each fragment ---- */

enum {
    LOST_RUNS = 1 << 0,
    LOST_ADJACENCY = 1 << 1 /* only set for the first of consecutive fragments that share the files */
};

/* Both files can be opened. */
static sluice_status is_readable(pf_volume *volume, uint64_t table, const st_index_ref *ref, bool *ret_readable,
                                 sluice_error *err)
{
    const st_run_info *files[] = {&ref->out, &ref->in};
    *ret_readable = true;
    for (int i = 0; i < 2 && *ret_readable; i++) {
        st_adjacency *adjacency = NULL;
        sluice_error error = {0};
        sluice_status status =
            st_adjacency_open(volume, table, files[i], i == 0 ? ST_ADJACENCY_OUT : ST_ADJACENCY_IN, &adjacency, &error);
        st_adjacency_close(adjacency);
        *ret_readable = status == SLUICE_OK;
        if (status != SLUICE_OK && status != SLUICE_CORRUPT) {
            if (err)
                *err = error;
            return status;
        }
    }
    return SLUICE_OK;
}

static bool begins_cover(const st_table_list *list, uint32_t i)
{
    const st_index_ref *own = &list->fragments[i].index, *before = i > 0 ? &list->fragments[i - 1].index : NULL;
    return own->present && (!before || !before->present || strcmp(before->out.name, own->out.name) != 0);
}

sluice_status index_inspect(const maintain_job *job, const maintain_slice *slice, pf_buffer *findings,
                            sluice_error *err)
{
    st_table_reader *reader = NULL;
    uint8_t *damage = NULL;
    sluice_status status;

    PF_TRY(st_table_reader_get(job->survey.base, slice->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    PF_ALWAYS(slice->count > 0 && slice->first + slice->count <= list->count);
    PF_TRY(PF_NEW(damage, slice->count, err));
    for (uint32_t i = slice->first; i < slice->first + slice->count; i++) {
        bool lost = false, readable = true;
        if (!list->fragments[i].fragment.attached) /* else it has no runs until a fold moves its rows */
            PF_GOTO(status, done, wk_runs_are_lost(reader, i, &lost, err));
        if (begins_cover(list, i))
            PF_GOTO(status, done,
                    is_readable(job->runner.spool.volume, slice->table, &list->fragments[i].index, &readable, err));
        damage[i - slice->first] = (uint8_t)((lost ? LOST_RUNS : 0) | (readable ? 0 : LOST_ADJACENCY));
    }
    status = co_put(findings, damage, slice->count, err);
done:
    free(damage);
    return status;
}

/* ---- choosing ---- */

typedef struct pair { /* an index that fragments of the list name */
    const st_index_ref *ref;
    uint64_t listed;    /* edges of fragments that it covers and that are listed */
    uint64_t with_runs; /* those of them that have endpoint runs of their own */
    uint32_t fragments; /* that are listed */
    bool kept, is_lost;
} pair;

typedef struct choosing {
    maintain_job *job;
    const st_type_def *type;
    const st_table_list *list;
    pair *pairs;
    uint32_t pair_count;
    uint32_t *group;
    uint32_t count;
    uint64_t edges;
    uint32_t groups;
    uint64_t most; /* edges of one file */
    bool replaces_runs;
    bool uncovered; /* a candidate that no readable index covers */
} choosing;

static pair *find_pair(choosing *c, const st_index_ref *ref)
{
    for (uint32_t i = 0; i < c->pair_count; i++)
        if (strcmp(c->pairs[i].ref->out.name, ref->out.name) == 0)
            return &c->pairs[i];
    return NULL;
}

static bool is_mostly_listed(const pair *files)
{
    return files->listed >= files->ref->out.entries / 2;
}

static sluice_status find_pairs(choosing *c, sluice_error *err)
{
    PF_ASSERT(c->pair_count == 0);
    c->pairs = calloc((size_t)c->list->count + 1, sizeof *c->pairs);
    if (!c->pairs)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < c->list->count; i++) {
        const st_index_ref *ref = &c->list->fragments[i].index;
        pair *found = ref->present ? find_pair(c, ref) : NULL;
        if (ref->present && !found) {
            found = &c->pairs[c->pair_count++];
            found->ref = ref;
            found->is_lost = c->job->survey.damage.data[i] & LOST_ADJACENCY;
        }
        if (!found)
            continue;
        found->fragments++;
        found->listed += c->list->fragments[i].fragment.rows;
        if (wk_has_own_end_runs(&c->list->fragments[i]))
            found->with_runs += c->list->fragments[i].fragment.rows;
    }
    for (pair *at = c->pairs; at < c->pairs + c->pair_count; at++) {
        if (at->is_lost || !st_adjacency_is_named_with_far(&at->ref->out) || wk_neighbourhood_is_runs(at->with_runs))
            at->listed = 0;
        const bool is_full = at->listed >= c->most / 2 || (c->replaces_runs && at->fragments >= WK_COVER_FRAGMENTS);
        at->kept = at->listed > 0 && is_full && is_mostly_listed(at);
    }
    return SLUICE_OK;
}

/* Keeps each pair that outweighs all smaller candidates together. Each round halves their edges. */
static void keep_by_size_class(choosing *c)
{
    uint64_t edges = 0, before;
    for (uint32_t i = 0; i < c->list->count; i++)
        edges += c->list->fragments[i].fragment.attached ? 0 : c->list->fragments[i].fragment.rows;
    for (uint32_t i = 0; i < c->pair_count; i++)
        edges -= c->pairs[i].kept ? c->pairs[i].listed : 0;
    do {
        before = edges;
        for (pair *at = c->pairs; at < c->pairs + c->pair_count; at++) {
            if (at->kept || !is_mostly_listed(at) ||
                !maintain_outweighs(at->listed, edges, at->ref->out.bytes + at->ref->in.bytes))
                continue;
            at->kept = true;
            edges -= at->listed;
        }
    } while (edges < before);
}

static sluice_status end_group(choosing *c, bool add, sluice_error *err)
{
    maintain_work *work = &c->job->work;
    if (c->count == 0)
        return SLUICE_OK;
    c->groups++;
    maintain_item item = {.table = c->type->table,
                          .task = MAINTAIN_COVER,
                          .count = c->count,
                          .covered = c->edges,
                          .no_ends = c->replaces_runs};
    for (uint32_t i = 0; i < c->count; i++)
        item.bytes += c->list->fragments[c->group[i]].fragment.bytes;
    if (add)
        PF_TRY(maintain_work_add(work, item, c->group, err));
    c->count = 0;
    c->edges = 0;
    return SLUICE_OK;
}

/* Goes through the candidates; `add`: puts their groups on the list. */
static sluice_status group_candidates(choosing *c, bool add, sluice_error *err)
{
    c->groups = 0;
    for (uint32_t i = 0; i < c->list->count; i++) {
        const st_edit_add *at = &c->list->fragments[i];
        pair *covered = at->index.present ? find_pair(c, &at->index) : NULL;
        if (at->fragment.attached || (covered && covered->kept))
            continue;
        c->uncovered |= !covered || covered->listed == 0;
        const bool is_full = c->replaces_runs && c->count == WK_COVER_FRAGMENTS;
        if (is_full || c->edges + at->fragment.rows > c->most)
            PF_TRY(end_group(c, add, err));
        c->group[c->count++] = i;
        c->edges += at->fragment.rows;
    }
    return end_group(c, add, err);
}

static sluice_status choose_adjacency(choosing *c, sluice_error *err)
{
    uint32_t smaller = 0;
    c->replaces_runs = wk_neighbourhood_is_runs_of(c->list);
    PF_TRY(find_pairs(c, err));
    keep_by_size_class(c);
    PF_TRY(group_candidates(c, false, err));
    for (uint32_t i = 0; i < c->pair_count; i++)
        smaller += !c->pairs[i].kept;
    if (!c->uncovered && smaller <= c->groups)
        return SLUICE_OK;
    return group_candidates(c, true, err);
}

/* Chooses for the entire table, once it has the findings of its last slice. */
sluice_status index_choose(maintain_job *job, st_snapshot *base, const maintain_slice *slice, co_result *findings,
                           sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(st_snapshot_view(base)->schema, slice->table);
    const co_result found = co_take(findings);
    pf_buffer *damage = &job->survey.damage;
    choosing c = {.job = job, .type = type, .most = wk_neighbourhood_edges(WK_COVER_EDGES)};
    st_table_reader *reader = NULL;
    sluice_status status;
    PF_TRY(st_table_reader_get(base, type->table, &reader, err));
    c.list = st_table_reader_list(reader);
    PF_ASSERT(damage->length == slice->first && found.length == slice->count);
    PF_TRY(pf_buffer_append(damage, found.data, found.length, err));
    if (damage->length < c.list->count)
        return SLUICE_OK;
    c.group = malloc(((size_t)c.list->count + 1) * sizeof *c.group);
    if (!c.group)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < c.list->count; i++) {
        const maintain_item item = {.table = type->table, .task = MAINTAIN_RUNS, .count = 1};
        if (damage->data[i] & LOST_RUNS)
            PF_GOTO(status, done, maintain_work_add(&job->work, item, &i, err));
    }
    status = type->edge ? choose_adjacency(&c, err) : SLUICE_OK;
done:
    damage->length = 0;
    free(c.pairs);
    free(c.group);
    return status;
}

/* ---- the tasks ---- */

sluice_status index_task(maintain_job *job, uint32_t number, pf_buffer *result, sluice_error *err)
{
    const maintain_item *item = &job->work.list.items[number];
    st_table_reader *reader = NULL;
    char prefix[48];
    uint64_t first = 0;
    st_edit_add made = {0};
    PF_TRY(maintain_item_reader(&job->work, item, &reader, err));
    maintain_names(job, number, prefix, &first);
    PF_TRY(wk_runs_rebuild(reader, job->work.fragments.items[item->first], prefix, first, NAMES, &made, err));
    made.dead = (st_dead_ref){0}; /* the list keeps its own */
    st_edit edit = {.table = item->table, .adds = &made, .add_count = 1};
    sluice_status status = st_edit_encode(&edit, result, err);
    st_add_free(&made);
    return status;
}

/* ---- the edit ---- */

typedef struct renewal { /* what a fragment of the base gets */
    bool present;
    const st_edit_add *runs; /* the fragment with its new runs; NULL: they stay */
    wk_cover cover;          /* without index.present: its adjacency stays */
} renewal;

/* Per fragment of the list's base: what the items [first, end) made for it. */
static void list_renewals(const maintain_work *work, uint32_t first, uint32_t end, renewal *renewals)
{
    for (uint32_t number = first; number < end; number++) {
        const maintain_item *item = &work->list.items[number];
        const maintain_result *result = &work->results[number];
        for (uint32_t i = 0; i < item->count; i++) {
            renewal *into = &renewals[work->fragments.items[item->first + i]];
            into->present = true;
            if (item->task == MAINTAIN_RUNS) {
                into->runs = result->edit.adds;
                continue;
            }
            into->cover = result->cover;
            into->cover.index.ordinal = i;
        }
    }
}

static sluice_status find_cover(pf_volume *volume, uint64_t table, const st_index_ref *index, wk_cover *ret_cover,
                                sluice_error *err)
{
    *ret_cover = (wk_cover){.index = *index, .serves_as_runs = true};
    for (st_adjacency_direction direction = ST_ADJACENCY_OUT; direction <= ST_ADJACENCY_IN; direction++) {
        const st_run_info *file = direction == ST_ADJACENCY_OUT ? &index->out : &index->in;
        st_adjacency *adjacency = NULL;
        st_run_info run;
        PF_TRY(st_adjacency_open(volume, table, file, direction, &adjacency, err));
        ret_cover->serves_as_runs &= st_adjacency_as_run(adjacency, file, index->ordinal, &run);
        st_adjacency_close(adjacency);
    }
    return SLUICE_OK;
}

/* The fragment by itself, with what is new. */
static sluice_status renew(pf_volume *volume, const st_edit_add *listed, const renewal *fresh, st_edit *edit,
                           sluice_error *err)
{
    st_edit_out *out = &edit->out[edit->out_count++];
    const st_edit_add *with_runs = fresh->runs ? fresh->runs : listed;
    memcpy(out->fragment, listed->fragment.name, sizeof out->fragment);
    out->bytes = listed->fragment.bytes;
    st_edit_add *add = &edit->adds[edit->add_count];
    PF_TRY(st_add_copy(listed, add, err));
    free(add->runs);
    add->runs = calloc((size_t)with_runs->run_count + 1, sizeof *add->runs);
    add->run_count = 0;
    edit->add_count++;
    if (!add->runs)
        return pf_fail_memory(err);
    if (with_runs->run_count > 0)
        memcpy(add->runs, with_runs->runs, with_runs->run_count * sizeof *add->runs);
    add->run_count = with_runs->run_count;
    add->dead = (st_dead_ref){0}; /* the list keeps its own, and the ids */
    wk_cover cover = fresh->cover;
    if (!cover.index.present && add->index.present)
        PF_TRY(find_cover(volume, edit->table, &add->index, &cover, err));
    cover.replaces_runs |= !wk_has_own_end_runs(listed);
    return cover.index.present ? wk_neighbourhood_attach(&cover, add, err) : SLUICE_OK;
}

/* Lists mostly keep their order: the search goes on behind the last one that was found. */
static const renewal *find_renewal(const st_table_list *base, const renewal *renewals, const char *fragment,
                                   uint32_t *next)
{
    for (uint32_t k = 0; k < base->count; k++) {
        uint32_t i = (*next + k) % base->count;
        if (strcmp(base->fragments[i].fragment.name, fragment) != 0)
            continue;
        *next = i + 1;
        return &renewals[i];
    }
    return NULL;
}

/* Of the fragments that stand in the list now. */
static sluice_status make_edit(pf_volume *volume, const st_table_list *base, const st_table_list *now, bool same,
                               const renewal *renewals, st_edit *edit, sluice_error *err)
{
    edit->adds = calloc((size_t)now->count + 1, sizeof *edit->adds);
    edit->out = calloc((size_t)now->count + 1, sizeof *edit->out);
    uint32_t next = 0;
    if (!edit->adds || !edit->out)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < now->count; i++) {
        const renewal *fresh =
            same ? &renewals[i] : find_renewal(base, renewals, now->fragments[i].fragment.name, &next);
        if (fresh && fresh->present)
            PF_TRY(renew(volume, &now->fragments[i], fresh, edit, err));
    }
    return SLUICE_OK;
}

sluice_status index_edit(maintain_job *job, co_write *write, uint32_t first, uint32_t end, st_edit *ret_edit,
                         sluice_error *err)
{
    st_edit edit = {.table = job->work.list.items[first].table};
    st_table_reader *base = NULL, *now = NULL;
    sluice_status status;
    PF_TRY(st_table_reader_get(job->work.base, edit.table, &base, err));
    PF_TRY(st_table_reader_get(write->base, edit.table, &now, err));
    uint32_t count = st_table_reader_fragments(base);
    renewal *renewals = calloc((size_t)count + 1, sizeof *renewals);
    if (!renewals)
        return pf_fail_memory(err);
    list_renewals(&job->work, first, end, renewals);
    bool same = st_snapshot_view(write->base)->generation == st_snapshot_view(job->work.base)->generation;
    PF_GOTO(status, done,
            make_edit(job->runner.spool.volume, st_table_reader_list(base), st_table_reader_list(now), same, renewals,
                      &edit, err));
    *ret_edit = edit;
    edit = (st_edit){0};
done:
    free(renewals);
    st_edit_free(&edit);
    return status;
}
