/*
 * How optimize keeps a table small: which rewrites are given up.
 *
 * Rows of several commits, or with gaps between them, need their ids stored. Even compressed, those take about a byte for
 * each row, so a rewrite can grow a table. An estimate before the tasks skips groups that are certain to grow.
 * After the tasks the files are measured, and if the table would still grow, the groups that grew are dropped.
 * Their files are orphans, like those of a task that was tried twice.
 *
 * Sizes include runs and adjacency, and the lenders of thin fragments (store/state/footprint.h). Key directories count for the table,
 * and not for a group.
 */
#include "adapters/maintain/maintain_job.h"
#include "store/fragment/adjacency.h"
#include "store/read/table_compression.h"

#define ID_BYTES    1.25 /* of a row's compressed id and commit */
#define FILE_BYTES  1024 /* of a fragment without rows, at least */
#define SLACK_BYTES 4096 /* one disk block: the names of two more columns must not stop a tiny table */

bool optimize_are_of_one_load(const st_edit_add *one, const st_edit_add *two)
{
    return !one->fragment.explicit_ids && !two->fragment.explicit_ids && pf_id_equal(&one->commit, &two->commit);
}

/* Of runs and adjacency. Adjacency that covers several fragments is divided by their rows. */
static double count_derived_bytes(const st_edit_add *add)
{
    const st_index_ref *index = &add->index;
    double bytes = 0;

    for (uint32_t i = 0; i < add->run_count; i++)
        bytes += st_run_is_adjacency(&add->runs[i].info, NULL) ? 0 : (double)add->runs[i].info.bytes;
    if (index->present && index->out.entries > 0)
        bytes += (double)(index->out.bytes + index->in.bytes) * (double)add->fragment.rows / (double)index->out.entries;
    return bytes;
}

/* ---- before the tasks ---- */

/* Of the fragments alone, if their values stay as compressed as they are. */
static double estimate_growth(const st_table_list *list, const st_footprint *sizes, const uint32_t *group,
                              uint32_t count)
{
    double growth = FILE_BYTES, ids = 0;
    bool stores_ids = false;

    for (uint32_t i = 0; i < count; i++) {
        const st_edit_add *add = &list->fragments[group[i]];
        const uint64_t dead = list->dead_count[group[i]];
        stores_ids |= dead > 0 || !optimize_are_of_one_load(&list->fragments[group[0]], add);
        ids += add->fragment.explicit_ids ? 0 : ID_BYTES * (double)(add->fragment.rows - dead);
        growth -= FILE_BYTES + (double)sizes[group[i]].dead;
    }
    return stores_ids ? growth + ids : growth;
}

/* The bytes of the key directories that a group would no longer need, since one serves each endpoint. It is an upper bound. */
static double count_spare_directory_bytes(const st_table_list *list, const uint32_t *group, uint32_t count)
{
    double bytes = 0;

    for (uint32_t end = 0; end < 2; end++) {
        for (uint32_t i = 1; i < count; i++) {
            const st_directory_ref *earlier = &list->fragments[group[i - 1]].codings.ends[end].directory;
            if (!st_directory_refs_equal(earlier, &list->fragments[group[i]].codings.ends[end].directory))
                bytes += (double)earlier->bytes;
        }
    }
    return bytes;
}

bool optimize_will_grow(const st_table_list *list, const st_footprint *sizes, const uint32_t *group, uint32_t count)
{
    double growth = estimate_growth(list, sizes, group, count) - count_spare_directory_bytes(list, group, count);

    for (uint32_t i = 0; i < count; i++) {
        const st_edit_add *add = &list->fragments[group[i]];
        const double derived = count_derived_bytes(add);
        growth -= SLACK_BYTES + derived * (double)list->dead_count[group[i]] / (double)add->fragment.rows;
        /* Each adjacency file lists its nodes, so combining them may save a part of it. */
        growth -= add->index.present && count > 1 ? derived : 0;
    }
    return growth > 0;
}

sluice_status optimize_limit_output(maintain_work *work, st_snapshot *base, uint64_t room, sluice_error *err)
{
    size_t kept = 0;
    double left = (double)room;

    for (size_t i = 0; i < work->list.count; i++) {
        const maintain_item item = work->list.items[i];
        st_table_reader *reader = NULL;
        double bytes = 0;
        PF_TRY(st_table_reader_get(base, item.table, &reader, err));
        const st_table_list *list = st_table_reader_list(reader);
        for (uint32_t k = item.first; k < item.first + item.count; k++) {
            const st_edit_add *add = &list->fragments[work->fragments.items[k]];
            const double live = (double)(add->fragment.rows - list->dead_count[work->fragments.items[k]]);
            const double stored = (double)st_add_row_bytes(add) + count_derived_bytes(add);
            bytes += live * (stored / (double)add->fragment.rows + ID_BYTES);
        }
        if (bytes > left)
            continue;
        left -= bytes;
        work->list.items[kept++] = item;
    }
    work->list.count = kept;
    return SLUICE_OK;
}

/* ---- after the tasks ---- */

static sluice_status measure_item(const maintain_work *work, uint32_t number, optimize_sizes *sizes, sluice_error *err)
{
    const maintain_item *item = &work->list.items[number];
    const st_edit *edit = &work->results[number].edit;
    st_table_reader *reader = NULL;

    if (edit->out_count == 0) /* a run of another item, or dropped */
        return SLUICE_OK;
    PF_TRY(maintain_item_reader(work, item, &reader, err));
    sizes->before += (double)item->size.bytes;
    for (uint32_t i = item->first; i < item->first + item->count; i++)
        sizes->before += count_derived_bytes(&st_table_reader_list(reader)->fragments[work->fragments.items[i]]);
    for (uint32_t i = 0; i < edit->add_count; i++)
        sizes->after += (double)edit->adds[i].fragment.bytes + count_derived_bytes(&edit->adds[i]);
    return SLUICE_OK;
}

/* Lists the key directories that the table has once these items are committed. */
static sluice_status list_later_directories(const maintain_work *work, uint32_t first, uint32_t end,
                                            const st_table_list *list, st_directory_set *set, sluice_error *err)
{
    bool *leaves = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(leaves, (size_t)list->count + 1, err));
    for (uint32_t i = first; i < end; i++) {
        const maintain_item *item = &work->list.items[i];
        const st_edit *edit = &work->results[i].edit;
        for (uint32_t k = 0; k < item->count && edit->out_count > 0; k++)
            leaves[work->fragments.items[item->first + k]] = true;
        for (uint32_t k = 0; k < edit->add_count; k++)
            PF_GOTO(status, done, st_directory_set_add(set, &edit->adds[k], err));
    }
    for (uint32_t i = 0; i < list->count; i++)
        if (!leaves[i])
            PF_GOTO(status, done, st_directory_set_add(set, &list->fragments[i], err));
done:
    free(leaves);
    return status;
}

sluice_status optimize_measure_table(const maintain_work *work, uint32_t first, uint32_t end, optimize_sizes *sizes,
                                     sluice_error *err)
{
    st_directory_set earlier = {0}, later = {0};
    st_table_reader *reader = NULL;
    sluice_status status;

    for (uint32_t i = first; i < end; i++)
        PF_TRY(measure_item(work, i, sizes, err));
    PF_TRY(maintain_item_reader(work, &work->list.items[first], &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count; i++)
        PF_GOTO(status, done, st_directory_set_add(&earlier, &list->fragments[i], err));
    PF_GOTO(status, done, list_later_directories(work, first, end, list, &later, err));
    const double growth = (double)st_directory_set_bytes(&later) - (double)st_directory_set_bytes(&earlier);
    if (growth > 0)
        sizes->after += growth;
    else
        sizes->before -= growth;
done:
    PF_ARRAY_FREE(&earlier);
    PF_ARRAY_FREE(&later);
    return status;
}

/* The items [first, end) are those of one table. */
static sluice_status drop_table_growth(maintain_work *work, uint32_t first, uint32_t end, sluice_error *err)
{
    optimize_sizes table = {0};

    PF_TRY(optimize_measure_table(work, first, end, &table, err));
    for (uint32_t i = first; i < end && table.after > table.before + SLACK_BYTES; i++) {
        optimize_sizes group = {0};
        PF_TRY(measure_item(work, i, &group, err));
        if (group.after <= group.before + SLACK_BYTES / (double)(end - first))
            continue;
        st_edit_free(&work->results[i].edit);
        work->results[i].edit = (st_edit){.table = work->list.items[i].table};
    }
    return SLUICE_OK;
}

sluice_status optimize_drop_growth(maintain_work *work, sluice_error *err)
{
    for (uint32_t first = 0, end; first < work->list.count; first = end) {
        end = maintain_table_end(work, first);
        if (!work->list.items[first].may_grow)
            PF_TRY(drop_table_growth(work, first, end, err));
    }
    return SLUICE_OK;
}
