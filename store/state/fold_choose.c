/*
 * Chooses the fragments that a fold rewrites (fold.h), so that a table has few fragments and few deleted rows however
 * many writes it has had. It reads list pages, and the footers of the files that it is about to choose.
 *
 * A *group* becomes one fragment. Its files are neighbors in the list, so inserted rows keep their order. Going back from
 * the end of the list, the longest group within the limits is taken for which one of these rules holds:
 *
 *   attached  It has the attached fragments, which must move, and each file has at most twice the rows after it.
 *   tiered    No commit has more than 1 / fan_in of its rows. So a row is rewritten a logarithmic number of times, and
 *             the fragments of one large load stay as they are.
 *   sparse    Half of its rows are deleted, so it frees as much as it writes. With a thin fragment, the same holds if
 *             half of its footprint is dead (footprint.h).
 *
 * The tiered rule frees nothing, and history keeps each file that it replaces. So its copies are bounded by the table's
 * size. A *retained copy* is a merged file whose sources have not expired. If COPIES_MAX times their bytes exceed those of
 * all files, the rule is *rationed*, and then copies each row about once:
 *
 *   1. At most 1 / RECOPIED_SHARE of a group are retained copies.
 *   2. The files after the last such copy wait until they are as many as the retained copies. So groups grow with the
 *      table, and n equal writes leave about 2 * sqrt(n) fragments. Once history expires, later folds merge those.
 *   3. The sparse rule waits with them, while their dead bytes are at most 1 / DEAD_SHARE of all bytes. Otherwise it would
 *      turn every few writes into a small copy, which rule 1 keeps apart from its neighbors.
 *
 * Compressed files count with their plain size. One decompressed batch of each, and ADJACENCY_BYTES for each edge that
 * gets adjacency, must fit into 1 / MEMORY_SHARE of the memory.
 *
 * A file without a live row is dropped, unless it is the only record of the table's compression (compression.h).
 *
 * A file with the column of a dropped property always stays. Another branch may restore the property by a revert, and
 * a merge with that branch then needs the column (adapters/merge/schema/merge_restored.c). No write adds such files.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "platform/volume/duplicates.h"
#include "store/fragment/compression.h"
#include "store/state/expired.h"
#include "store/state/fold.h"
#include "store/state/footprint.h"
#include "store/state/list_edit.h"

#define GROUP_FILES     256u /* which are open at once */
#define LAST_PAGES      2u   /* that a small write reads, besides those that its edits have changed */
#define ID_BYTES        24u  /* of _row_id and _commit, for each row */
#define ADJACENCY_BYTES 28u  /* of memory, for each edge */
#define MEMORY_SHARE    4u   /* for decompressed batches and adjacency */
#define COPIES_MAX      4u   /* of one row, that the tiered rule makes within the limits of fold.c */
#define RECOPIED_SHARE  8u   /* so that the small files of other writes do not keep their neighbors apart */
#define DEAD_SHARE      8u   /* of a table, that may be dead in the files that wait */

typedef struct candidate {
    st_item *item;         /* NULL: a file that must stay, or a page that was not read */
    st_fragment_form form; /* zeroed until the footer is read */
    bool is_inspected;
    bool is_rationed; /* it is a retained copy, and the tiered rule is rationed */
} candidate;

typedef struct fold_choice {
    st_list *list;
    const st_schema *schema;
    st_merge_limits limits;
    PF_ARRAY(candidate) files; /* that are not dropped, in order */
    size_t waiting;            /* so many of the last ones are not ready for the tiered rule */
    bool sparse_waits;         /* nor for the sparse rule */
    st_item *first_dropped;
    st_fold_size attached;
    st_fold_groups groups;
} fold_choice;

bool st_fragment_has_dropped_column(const st_fragment *fragment, const st_type_def *type)
{
    for (uint32_t i = 0; i < st_fragment_columns(fragment); i++) {
        const uint64_t property = st_fragment_spec(fragment, i)->property;
        if (property != 0 && st_type_find_property_id(type, property) < 0)
            return true;
    }
    return false;
}

static sluice_status inspect_file(const fold_choice *choice, candidate *file, sluice_error *err)
{
    const st_list *list = choice->list;
    st_fragment *fragment = NULL;
    PF_TRY(st_fragment_open_columns(st_graph_volume(list->graph), list->table, &file->item->add.fragment,
                                    &st_form_choice, &fragment, err));
    const sluice_status status = st_fragment_get_form(fragment, &file->form, err);
    if (st_fragment_has_dropped_column(fragment, st_schema_find_table(choice->schema, list->table)))
        file->item = NULL;
    file->is_inspected = true;
    st_fragment_close(fragment);
    return status;
}

/* The memory of one decompressed batch. */
static uint64_t measure_batch(const st_fragment_form *form)
{
    if (!st_form_is_compressed(form))
        return 0;
    return form->has_large_batches || form->plain_bytes < ST_COMPRESSED_BATCH_BYTES ? form->plain_bytes
                                                                                    : ST_COMPRESSED_BATCH_BYTES;
}

uint64_t st_item_live_rows(const st_item *item)
{
    return item->add.fragment.rows - (item->dead_loaded ? item->dead_count : item->add.dead.rows);
}

/* Estimates what the item adds to a new fragment and its runs, before compression. `plain_bytes` 0: not known. */
static st_fold_size measure_item(const st_item *item, uint64_t plain_bytes)
{
    const st_edit_add *add = &item->add;
    const uint64_t live = st_item_live_rows(item);
    double bytes = (double)(plain_bytes > 0 ? plain_bytes : st_add_row_bytes(add));
    for (uint32_t i = 0; i < add->run_count && !add->index.present; i++)
        bytes += (double)add->runs[i].info.bytes;
    bytes = live > 0 ? (double)live * (bytes / (double)add->fragment.rows + !add->fragment.explicit_ids * ID_BYTES) : 0;
    return (st_fold_size){live < UINT32_MAX ? live : UINT32_MAX, bytes < UINT32_MAX ? (uint64_t)bytes : UINT32_MAX};
}

static st_fold_size add_sizes(st_fold_size a, st_fold_size b)
{
    return (st_fold_size){a.rows + b.rows, a.bytes + b.bytes};
}

static bool is_within(st_fold_size size, st_fold_size limit)
{
    return size.rows <= limit.rows && size.bytes <= limit.bytes;
}

static sluice_status drop_dead_file(fold_choice *choice, st_item *item, sluice_error *err)
{
    candidate file = {.item = item};
    PF_TRY(inspect_file(choice, &file, err));
    if (!file.item)
        return PF_ARRAY_PUSH(&choice->files, err, file);
    item->group = ST_GROUP_DROPPED;
    choice->groups.files++;
    if (!choice->first_dropped)
        choice->first_dropped = item;
    return SLUICE_OK;
}

/* Keeps one dead file if the table has a setting and would have no file left. */
static sluice_status keep_compression(fold_choice *choice, sluice_error *err)
{
    st_compression compression = ST_COMPRESSION_UNSET;
    if (choice->first_dropped && choice->files.count == 0 && choice->attached.rows == 0 && !choice->limits.borrower)
        PF_TRY(st_compression_inherit(st_graph_volume(choice->list->graph), choice->list->table,
                                      (st_largest_file){.info = &choice->first_dropped->add.fragment}, &compression,
                                      err));
    if (compression != ST_COMPRESSION_UNSET) {
        choice->first_dropped->group = 0;
        choice->groups.files--;
    }
    return SLUICE_OK;
}

/* Does the write replace this file by a thin fragment? */
static bool is_source(const fold_choice *choice, const st_edit_add *add)
{
    const st_edit *edit = choice->limits.borrower;
    for (uint32_t i = 0; edit && i < edit->add_count; i++)
        if (edit->adds[i].borrows.count > 0 && edit->adds[i].fragment.rows == add->fragment.rows &&
            strcmp(st_add_base_name(&edit->adds[i]), st_add_base_name(add)) == 0)
            return true;
    return false;
}

static sluice_status collect_item(fold_choice *choice, st_item *item, sluice_error *err)
{
    item->group = 0;
    if (item->add.fragment.attached) {
        item->group = choice->groups.count = 1;
        choice->groups.attached++;
        choice->attached = add_sizes(choice->attached, measure_item(item, 0));
    } else if (choice->limits.merges && st_item_live_rows(item) == 0) {
        return drop_dead_file(choice, item, err);
    } else if (choice->limits.merges && !is_source(choice, &item->add)) {
        return PF_ARRAY_PUSH(&choice->files, err, (candidate){.item = item});
    }
    return SLUICE_OK;
}

static sluice_status collect_items(fold_choice *choice, st_list_node *node, sluice_error *err)
{
    if (!node->loaded)
        return PF_ARRAY_PUSH(&choice->files, err, (candidate){0});
    for (uint32_t i = 0; i < node->count; i++)
        PF_TRY(node->level > 0 ? collect_items(choice, &node->children[i], err)
                               : collect_item(choice, &node->items[i], err));
    return SLUICE_OK;
}

static sluice_status read_pages(const fold_choice *choice, sluice_error *err)
{
    st_list_node *root = &choice->list->root;
    if (choice->limits.whole_list)
        return st_list_load(choice->list, err);
    for (uint32_t i = root->count; choice->limits.merges && i-- > 0 && i + LAST_PAGES >= root->count;)
        PF_TRY(st_list_node_load(choice->list, &root->children[i], err));
    return SLUICE_OK;
}

static bool is_mostly_new(uint64_t recopied_bytes, uint64_t bytes)
{
    return recopied_bytes * RECOPIED_SHARE <= bytes;
}

/* Returns the first file of the longest group that ends before `end`, or `end` if there is none. *size has the rows that
 * join the group in any case, and receives those of the whole group. */
static size_t find_group(const fold_choice *choice, size_t end, st_fold_size spent, st_fold_size *size)
{
    const candidate *files = choice->files.items;
    const uint64_t fan_in = choice->limits.fan_in, memory = pf_memory_part(MEMORY_SHARE, 0, UINT32_MAX);
    st_fold_size sum = *size;
    const bool is_waiting = end + choice->waiting > choice->files.count;
    const bool may_tier = fan_in > 0 && !is_waiting, may_reclaim = !is_waiting || !choice->sparse_waits;
    uint64_t dead = 0, of_commit = 0, largest = sum.rows, batches = 0, recopied = 0;
    bool follows_attached = sum.rows > 0, has_adjacency = false, has_thin = false;
    st_footprint stored = {.bytes = sum.bytes};
    size_t first = end;
    for (size_t i = end; i-- > 0 && files[i].item && end - i <= GROUP_FILES;) {
        const st_edit_add *add = &files[i].item->add;
        const st_fold_size own = measure_item(files[i].item, files[i].form.plain_bytes);
        follows_attached &= own.rows <= 2 * sum.rows;
        sum = add_sizes(sum, own);
        follows_attached &= is_within(sum, ST_SMALL_MERGE);
        if (!is_within(sum, choice->limits.group) || !is_within(add_sizes(spent, sum), choice->limits.total))
            break;
        batches += measure_batch(&files[i].form);
        has_adjacency |= add->index.present;
        if (batches + (has_adjacency ? sum.rows * ADJACENCY_BYTES : 0) > memory)
            break;
        dead += add->fragment.rows - own.rows;
        const st_footprint footprint = st_add_footprint(add, add->fragment.rows - own.rows);
        stored = (st_footprint){stored.bytes + footprint.bytes, stored.dead + footprint.dead};
        has_thin |= add->borrows.count > 0;
        of_commit =
            own.rows + (i + 1 < end && pf_id_equal(&add->commit, &files[i + 1].item->add.commit) ? of_commit : 0);
        largest = of_commit > largest ? of_commit : largest;
        recopied += files[i].is_rationed ? own.bytes : 0;
        const bool is_tier = may_tier && i + 1 < end && fan_in * largest <= sum.rows;
        const bool is_sparse = dead >= sum.rows || (has_thin && st_footprint_is_half_dead(stored));
        if (follows_attached || (is_sparse && may_reclaim) || (is_tier && is_mostly_new(recopied, sum.bytes))) {
            first = i;
            *size = sum;
        }
    }
    return first;
}

/* find_group, with the footers of the group's files taken into account. */
static sluice_status find_inspected_group(fold_choice *choice, size_t end, st_fold_size spent, st_fold_size *size,
                                          size_t *ret_first, sluice_error *err)
{
    const st_fold_size given = *size;
    for (bool is_final = false; !is_final;) {
        *size = given;
        *ret_first = find_group(choice, end, spent, size);
        is_final = true;
        for (size_t i = *ret_first; i < end; i++) {
            if (choice->files.items[i].is_inspected)
                continue;
            PF_TRY(inspect_file(choice, &choice->files.items[i], err));
            is_final = false;
        }
    }
    return SLUICE_OK;
}

/* ---- rationing ---- */

/* A merged file has a mark, and its name begins with the id of the attempt that wrote it. */
static bool is_merged_since(const candidate *file, int64_t since_us)
{
    char text[PF_ID_TEXT] = "";
    pf_id attempt;
    if (!file->item || !pf_has_duplicate_mark(file->item->add.fragment.name))
        return false;
    memcpy(text, file->item->add.fragment.name, PF_ID_TEXT - 1);
    return pf_id_parse(text, &attempt) && pf_id_time_ms(&attempt) > since_us / 1000;
}

static uint64_t measure_file(const candidate *file)
{
    return file->item ? measure_item(file->item, 0).bytes : 0;
}

static bool exceeds_allowed_copies(const fold_choice *choice, int64_t since_us)
{
    uint64_t bytes = 0, copied = 0;
    for (size_t i = 0; i < choice->files.count; i++) {
        const candidate *file = &choice->files.items[i];
        bytes += measure_file(file);
        copied += is_merged_since(file, since_us) ? measure_file(file) : 0;
    }
    return copied * COPIES_MAX > bytes;
}

static bool has_group_of_files(const fold_choice *choice)
{
    for (size_t end = choice->files.count; end > 0; end--)
        if (find_group(choice, end, (st_fold_size){0}, &(st_fold_size){0}) < end)
            return true;
    return false;
}

/* The last files, as far back as a rationed group could reach. */
static size_t count_new_files(const fold_choice *choice)
{
    uint64_t bytes = 0, recopied = 0;
    size_t count = 0;
    for (size_t i = choice->files.count; i-- > 0 && choice->files.items[i].item;) {
        const candidate *file = &choice->files.items[i];
        bytes += measure_file(file);
        recopied += file->is_rationed ? measure_file(file) : 0;
        if (is_mostly_new(recopied, bytes))
            count = choice->files.count - i;
    }
    return count;
}

static bool are_few_waiting_bytes_dead(const fold_choice *choice)
{
    uint64_t bytes = 0, dead = 0;
    for (size_t i = 0; i < choice->files.count; i++) {
        const st_item *item = choice->files.items[i].item;
        if (!item)
            continue;
        const st_footprint footprint = st_add_footprint(&item->add, item->add.fragment.rows - st_item_live_rows(item));
        bytes += footprint.bytes;
        if (i + choice->waiting >= choice->files.count)
            dead += footprint.dead;
    }
    return dead * DEAD_SHARE <= bytes;
}

/* The history is read only if the answer may change a group, which it rarely does for small writes. */
static void ration_copies(fold_choice *choice)
{
    if (choice->limits.fan_in < 2 || !exceeds_allowed_copies(choice, 0) || !has_group_of_files(choice))
        return;
    const int64_t since_us = st_history_retained_since(choice->list->graph, choice->limits.incarnation);
    if (!exceeds_allowed_copies(choice, since_us))
        return;
    size_t copies = 0;
    choice->groups.is_rationed = true;
    for (size_t i = 0; i < choice->files.count; i++) {
        candidate *file = &choice->files.items[i];
        file->is_rationed = is_merged_since(file, since_us);
        copies += file->is_rationed;
    }
    const size_t new_files = count_new_files(choice);
    if (new_files < copies && new_files < GROUP_FILES)
        choice->waiting = new_files;
    choice->sparse_waits = are_few_waiting_bytes_dead(choice);
}

/* ---- the choice ---- */

static void assign_files(fold_choice *choice, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++) {
        PF_ASSERT(choice->limits.merges && choice->files.items[i].item->group == 0);
        choice->files.items[i].item->group = choice->groups.count;
        choice->groups.files++;
    }
}

static sluice_status form_groups(fold_choice *choice, sluice_error *err)
{
    st_fold_size spent = choice->attached;
    size_t end = choice->files.count;
    ration_copies(choice);
    if (choice->groups.attached > 0) {
        PF_TRY(find_inspected_group(choice, end, (st_fold_size){0}, &spent, &end, err));
        assign_files(choice, end, choice->files.count);
    }
    while (end > 0 && choice->groups.count < ST_GROUPS_MAX) {
        st_fold_size size = {0};
        size_t first = end;
        PF_TRY(find_inspected_group(choice, end, spent, &size, &first, err));
        choice->groups.count += first < end;
        assign_files(choice, first, end);
        spent = add_sizes(spent, size);
        end = first < end ? first : end - 1;
    }
    return keep_compression(choice, err);
}

sluice_status st_fold_choose(st_list *list, const st_schema *schema, const st_merge_limits *limits,
                             st_fold_groups *ret_groups, sluice_error *err)
{
    fold_choice choice = {.list = list, .schema = schema, .limits = *limits};
    PF_TRY(read_pages(&choice, err));
    sluice_status status = collect_items(&choice, &list->root, err);
    if (status == SLUICE_OK)
        status = form_groups(&choice, err);
    *ret_groups = choice.groups;
    PF_ARRAY_FREE(&choice.files);
    return status;
}
