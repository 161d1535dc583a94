/*
 * See touched.h. The generations in between are not pinned, so gc may remove them at any moment. Every failure
 * therefore means "unknown", and the caller compares the rows themselves.
 */
#include "store/diff/touched.h"
#include "platform/check.h"
#include "store/read/reader.h"
#include "store/state/lineage.h"
#include "store/state/list.h"

typedef struct path { /* at a generation of a lineage, up to commit `last` */
    st_log *log;
    uint64_t number;
    uint32_t last;
} path;

typedef struct search {
    st_graph *graph;
    uint64_t table;
    const st_view *views[2];
    st_row_set *ids, *deleted; /* of the rows that are written, and of those deleted or updated; may be one set */
} search;

static sluice_status add_stored_ids(const search *s, const st_edit_add *add)
{
    st_row_set *positions = NULL;
    PF_TRY(st_row_set_new(&positions, NULL));
    sluice_status status = st_row_set_add_range(positions, 0, add->fragment.rows, NULL);
    if (status == SLUICE_OK)
        status = st_row_ids_of(st_graph_volume(s->graph), s->table, &(st_item){.add = *add}, positions, s->ids, NULL);
    st_row_set_free(positions);
    return status;
}

sluice_status st_deleted_rows(st_graph *graph, const st_edit *edit, st_row_set *ids, sluice_error *err)
{
    st_row_set *deleted = NULL;
    if (!edit->deletes.present)
        return st_row_set_add_many(ids, edit->delete_rows, edit->delete_count, err);
    PF_TRY(st_deletion_read(st_graph_volume(graph), edit->table, &edit->deletes, &deleted, err));
    sluice_status status = st_row_set_add_set(ids, deleted, err);
    st_row_set_free(deleted);
    return status;
}

static sluice_status add_edit(const search *s, const st_edit *edit, uint64_t next_id)
{
    if (edit->replace)
        return SLUICE_NOT_FOUND;
    for (const st_edit_add *add = edit->adds; edit->out_count == 0 && add < edit->adds + edit->add_count; add++) {
        bool bound = !add->fragment.explicit_ids && !add->first_row_given;
        if (add->fragment.attached && add->fragment.explicit_ids && !add->fragment.content)
            return SLUICE_NOT_FOUND;
        PF_TRY(add->fragment.explicit_ids
                   ? add_stored_ids(s, add)
                   : st_row_set_add_range(s->ids, bound ? next_id : add->first_row, add->fragment.rows, NULL));
        next_id += bound ? add->fragment.rows : 0;
    }
    return st_deleted_rows(s->graph, edit, s->deleted, NULL);
}

static sluice_status add_commit(const search *s, const st_record *record, const st_commit *commit)
{
    for (const st_commit_edit *named = commit->edits; named < commit->edits + commit->edit_count; named++) {
        st_edit edit = {0};
        if (named->table != s->table)
            continue;
        PF_TRY(st_commit_edit_read(s->graph, record, named, &edit, NULL));
        sluice_status status = add_edit(s, &edit, named->first_row);
        st_edit_free(&edit);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

bool st_commit_touched_rows(st_graph *graph, const st_record *record, const st_commit *commit, uint64_t table,
                            st_row_set *written, st_row_set *deleted)
{
    const search s = {.graph = graph, .table = table, .ids = written, .deleted = deleted};
    return !record->collected && add_commit(&s, record, commit) == SLUICE_OK;
}

/* The commits of a generation from `first` to the path's last one. */
static sluice_status add_generation(const search *s, const path *at, uint32_t first)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;
    PF_GOTO(status, done, st_log_read(at->log, at->number, &record, NULL));
    PF_GOTO(status, done, st_generation_decode(&record, &generation, NULL));
    if (!pf_sha256_equal(&generation.schema_identity, &s->views[0]->schema_identity) &&
        !pf_sha256_equal(&generation.schema_identity, &s->views[1]->schema_identity))
        status = SLUICE_NOT_FOUND; /* it may lack the table: dropping one takes no edit */
    for (uint32_t i = first; status == SLUICE_OK && i < generation.commit_count && i <= at->last; i++)
        status = add_commit(s, &record, &generation.commits[i]);
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

static sluice_status move_to(const search *s, path *at, uint64_t number, uint32_t last)
{
    PF_TRY(st_lineage_log(s->graph, at->log, number, &at->log, &at->last, NULL));
    at->number = number;
    at->last = last < at->last ? last : at->last;
    return SLUICE_OK;
}

static sluice_status walk_back(const search *s, uint64_t steps)
{
    path paths[2];
    for (unsigned i = 0; i < 2; i++) {
        PF_TRY(st_graph_log(s->graph, s->views[i]->incarnation, &paths[i].log, NULL));
        PF_TRY(move_to(s, &paths[i], s->views[i]->generation, s->views[i]->index));
    }
    while (paths[0].number != paths[1].number || st_log_incarnation(paths[0].log) != st_log_incarnation(paths[1].log)) {
        path *newer = &paths[paths[1].number > paths[0].number];
        uint64_t distance = newer->number - paths[newer == paths].number;
        if (distance >= steps--)
            return SLUICE_NOT_FOUND;
        PF_TRY(add_generation(s, newer, 0));
        PF_TRY(move_to(s, newer, newer->number - 1, ST_INDEX_LAST));
    }
    if (paths[0].last == paths[1].last)
        return SLUICE_OK;
    unsigned later = paths[1].last > paths[0].last;
    return add_generation(s, &paths[later], paths[!later].last + 1);
}

bool st_table_is_untouched(const st_snapshot *one, const st_snapshot *two, uint64_t table)
{
    const st_table_entry *a = st_view_table(one->view, table), *b = st_view_table(two->view, table);
    if (!a || !b)
        return a == b;
    bool same = a->rows == b->rows && a->page_count == b->page_count && a->edit_count == b->edit_count;
    for (uint32_t i = 0; same && i < a->page_count; i++)
        same = pf_sha256_equal(&a->pages[i].digest, &b->pages[i].digest);
    if (!same || a->edit_count == 0)
        return same;
    const st_edit_place *x = &a->edits[a->edit_count - 1], *y = &b->edits[b->edit_count - 1];
    return x->incarnation == y->incarnation && x->generation == y->generation && x->index == y->index &&
           x->at == y->at && x->generations == y->generations && x->edits == y->edits;
}

st_row_set *st_touched_rows(st_snapshot *one, st_snapshot *two, uint64_t table, uint64_t generations_max)
{
    search s = {.graph = one->graph, .table = table, .views = {one->view, two->view}};
    if (one->rewritten || two->rewritten || st_row_set_new(&s.ids, NULL) != SLUICE_OK)
        return NULL;
    s.deleted = s.ids;
    if (walk_back(&s, generations_max) == SLUICE_OK)
        return s.ids;
    st_row_set_free(s.ids);
    return NULL;
}
