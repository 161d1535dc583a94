/*
 * How optimize codes the endpoints of the edges that it rewrites (store/fragment/key_directory.h).
 *
 * Each endpoint of a group gets the first of these that applies:
 *
 *   1. The directory of the live nodes, if that pays for all rows of the table that are rewritten. It is written only if the table
 *      has no equal one.
 *   2. The directory of the group's largest coded fragment, unless a purge must erase one of its keys, or it would stay only for
 *      too few rows. A batch with a newer key then stores text.
 *   3. Text.
 *
 * The choice is part of each item, so every process derives the same key sets and directories from the work list. Their tasks run
 * before all others (adapters/common/directories.h).
 */
#include "adapters/maintain/maintain_job.h"
#include "platform/check.h"

/* ---- the choice ---- */

static const st_type_def *get_endpoint_type(const optimize_coding *coding, uint32_t end)
{
    return maintain_endpoint_type(st_snapshot_view(coding->base)->schema, coding->type, end);
}

static uint64_t count_live_rows(const optimize_coding *coding, uint32_t fragment)
{
    return coding->list->fragments[fragment].fragment.rows - coding->list->dead_count[fragment];
}

static uint64_t count_rewritten_rows(const optimize_coding *coding, const maintain_work *work)
{
    uint64_t rows = 0;

    for (size_t i = 0; i < work->fragments.count; i++)
        rows += count_live_rows(coding, work->fragments.items[i]);
    return rows;
}

/* Both endpoints share a directory if they have one type. */
static uint64_t count_endpoints(const optimize_coding *coding, uint64_t rows)
{
    return coding->type->from == coding->type->to ? 2 * rows : rows;
}

void optimize_coding_begin(optimize_coding *coding, bool may_write)
{
    if (!coding->type->edge || coding->compression == ST_COMPRESSION_OFF || !may_write)
        return;
    for (uint32_t end = 0; end < 2; end++)
        coding->uses_live_keys[end] = wk_has_text_key(get_endpoint_type(coding, end));
}

bool optimize_would_code(const optimize_coding *coding, uint32_t fragment)
{
    for (uint32_t end = 0; end < 2; end++) {
        const st_coding *stored = &coding->list->fragments[fragment].codings.ends[end];
        if (coding->uses_live_keys[end] && (!stored->directory.name[0] || stored->is_partial))
            return true;
    }
    return false;
}

sluice_status optimize_coding_review(optimize_coding *coding, const maintain_work *work, bool *ret_holds,
                                     sluice_error *err)
{
    const uint64_t rows = count_rewritten_rows(coding, work);

    *ret_holds = true;
    for (uint32_t end = 0; end < 2; end++) {
        wk_key_size size = {0};
        if (!coding->uses_live_keys[end])
            continue;
        const wk_key_source source = {.node = get_endpoint_type(coding, end), .base = coding->base};
        if (ad_directory_may_pay(rows, coding->compression))
            PF_TRY(wk_keys_measure(coding->spool, &source, &size, err));
        coding->uses_live_keys[end] = ad_directory_pays(size, rows, count_endpoints(coding, rows), coding->compression);
        if (coding->uses_live_keys[end])
            coding->pieces[end] = wk_key_pieces_choose(size);
        else
            *ret_holds = false;
    }
    return SLUICE_OK;
}

/* NULL if no live row of the group is coded. */
static const st_edit_add *find_largest_coded(const optimize_coding *coding, const uint32_t *group, uint32_t count,
                                             uint32_t end)
{
    const st_edit_add *largest = NULL;
    uint64_t most = 0;

    for (uint32_t i = 0; i < count; i++) {
        const st_edit_add *add = &coding->list->fragments[group[i]];
        if (add->codings.ends[end].directory.name[0] && count_live_rows(coding, group[i]) > most) {
            largest = add;
            most = count_live_rows(coding, group[i]);
        }
    }
    return largest;
}

static bool names_directory(const st_edit_add *add, const st_directory_ref *ref)
{
    return st_directory_refs_equal(&add->codings.ends[0].directory, ref) ||
           st_directory_refs_equal(&add->codings.ends[1].directory, ref);
}

/* Does a fragment that is not rewritten name the directory? */
static bool stays_in_use(const optimize_coding *coding, const maintain_work *work, const st_directory_ref *ref)
{
    uint32_t users = 0;

    for (uint32_t i = 0; i < coding->list->count; i++)
        users += names_directory(&coding->list->fragments[i], ref);
    for (size_t i = 0; i < work->fragments.count; i++)
        users -= names_directory(&coding->list->fragments[work->fragments.items[i]], ref);
    return users > 0;
}

/* Rule 2. Leaves *keys as it is if the rule does not apply. */
static sluice_status keep_directory(const optimize_coding *coding, const maintain_work *work, const st_edit_add *source,
                                    uint32_t end, maintain_keys *keys, sluice_error *err)
{
    const st_directory_ref *ref = &source->codings.ends[end].directory;
    const wk_key_source kept = {.node = get_endpoint_type(coding, end), .directory = ref, .table = coding->type->table};
    const uint64_t rows = count_rewritten_rows(coding, work);
    wk_key_size size = {0};
    bool has_erased_key = false;

    if (coding->purge)
        PF_TRY(maintain_has_erased_key(coding->purge, coding->base, coding->type, source, end, &has_erased_key, err));
    if (has_erased_key || !wk_has_text_key(kept.node))
        return SLUICE_OK;
    PF_TRY(wk_keys_measure(coding->spool, &kept, &size, err));
    const bool is_free = stays_in_use(coding, work, ref) && ad_directory_fits(size); /* it costs no disk */
    if (is_free || ad_directory_pays(size, rows, count_endpoints(coding, rows), ST_COMPRESSION_ON))
        *keys = (maintain_keys){.nodes = kept.node->table, .kept = *ref, .pieces = wk_key_pieces_choose(size)};
    return SLUICE_OK;
}

static bool has_live_row(const optimize_coding *coding, const uint32_t *group, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (count_live_rows(coding, group[i]) > 0)
            return true;
    return false;
}

sluice_status optimize_coding_assign(const optimize_coding *coding, maintain_work *work, sluice_error *err)
{
    if (!coding->type->edge || coding->compression == ST_COMPRESSION_OFF)
        return SLUICE_OK;
    for (size_t i = 0; i < work->list.count; i++) {
        maintain_item *item = &work->list.items[i];
        const uint32_t *group = work->fragments.items + item->first;
        for (uint32_t end = 0; end < 2 && has_live_row(coding, group, item->count); end++) {
            const st_edit_add *coded = find_largest_coded(coding, group, item->count, end);
            if (coding->uses_live_keys[end])
                item->keys[end] =
                    (maintain_keys){.nodes = get_endpoint_type(coding, end)->table, .pieces = coding->pieces[end]};
            else if (coded)
                PF_TRY(keep_directory(coding, work, coded, end, &item->keys[end], err));
        }
    }
    return SLUICE_OK;
}

/* ---- an item's task ---- */

sluice_status optimize_find_coders(maintain_job *job, uint32_t number, const st_key_coder *ret_coders[2],
                                   sluice_error *err)
{
    maintain_work *work = &job->work;

    for (uint32_t end = 0; end < 2; end++) {
        ret_coders[end] = NULL;
        if (work->list.items[number].keys[end].pieces > 0)
            PF_TRY(ad_directory_coder(&job->runner, &work->directories, work->results[number].directories[end],
                                      &ret_coders[end], err));
    }
    return SLUICE_OK;
}
