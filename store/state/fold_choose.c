/*
 * Chooses the fragments that a fold rewrites (fold.h), so that a table has few fragments and few deleted rows however
 * many writes it has had. It reads list pages only.
 *
 * A *group* becomes one fragment. Its files are neighbors in the list, so inserted rows keep their order. Going back from
 * the end of the list, the longest group within the limits is taken for which one of these rules holds:
 *
 *   attached  It has the attached fragments, which must move, and each file has at most twice the rows after it.
 *   tiered    No commit has more than 1 / fan_in of its rows. So a row is rewritten a logarithmic number of times, and
 *             the fragments of one large load stay as they are.
 *   sparse    Half of its rows are deleted, so it frees as much as it writes.
 *
 * A file without a live row is dropped. A fold writes no adjacency, so a file that has it, and is not sparse itself,
 * joins only a far larger group: one search of its runs then replaces many of adjacency.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/fold.h"
#include "store/state/list_edit.h"

#define GROUP_FILES      256u /* which are open at once */
#define ADJACENCY_FAN_IN 16u
#define LAST_PAGES       2u  /* that a small write reads, besides those that its edits have changed */
#define ID_BYTES         24u /* of _row_id and _commit, for each row */

typedef struct fold_choice {
    st_list *list;
    st_merge_limits limits;
    PF_ARRAY(st_item *) files; /* with live rows, in order; NULL stands for a page that was not read */
    st_fold_size attached;
    st_fold_groups groups;
} fold_choice;

uint64_t st_item_live_rows(const st_item *item)
{
    return item->add.fragment.rows - (item->dead_loaded ? item->dead_count : item->add.dead.rows);
}

/* Estimates what the item adds to a new fragment and its runs. */
static st_fold_size measure_item(const st_item *item)
{
    const st_edit_add *add = &item->add;
    const uint64_t live = st_item_live_rows(item);
    double bytes = (double)add->fragment.bytes;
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

static sluice_status collect_item(fold_choice *choice, st_item *item, sluice_error *err)
{
    item->group = 0;
    if (item->add.fragment.attached) {
        item->group = choice->groups.count = 1;
        choice->groups.attached++;
        choice->attached = add_sizes(choice->attached, measure_item(item));
    } else if (choice->limits.merges && st_item_live_rows(item) == 0) {
        item->group = ST_GROUP_DROPPED;
        choice->groups.files++;
    } else if (choice->limits.merges) {
        return PF_ARRAY_PUSH(&choice->files, err, item);
    }
    return SLUICE_OK;
}

static sluice_status collect_items(fold_choice *choice, st_list_node *node, sluice_error *err)
{
    if (!node->loaded)
        return PF_ARRAY_PUSH(&choice->files, err, NULL);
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

/* Returns the first file of the longest group that ends before `end`, or `end` if there is none. *size has the rows that
 * join the group in any case, and receives those of the whole group. */
static size_t find_group(const fold_choice *choice, size_t end, st_fold_size spent, st_fold_size *size)
{
    st_item *const *files = choice->files.items;
    const uint64_t fan_in = choice->limits.fan_in;
    st_fold_size sum = *size;
    uint64_t dead = 0, of_commit = 0, largest = sum.rows, largest_indexed = 0;
    bool follows_attached = sum.rows > 0;
    size_t first = end;
    for (size_t i = end; i-- > 0 && files[i] && end - i <= GROUP_FILES;) {
        const st_edit_add *add = &files[i]->add;
        const st_fold_size own = measure_item(files[i]);
        follows_attached &= own.rows <= 2 * sum.rows;
        sum = add_sizes(sum, own);
        follows_attached &= is_within(sum, ST_SMALL_MERGE);
        if (!is_within(sum, choice->limits.group) || !is_within(add_sizes(spent, sum), choice->limits.total))
            break;
        dead += add->fragment.rows - own.rows;
        of_commit = own.rows + (i + 1 < end && pf_id_equal(&add->commit, &files[i + 1]->add.commit) ? of_commit : 0);
        largest = of_commit > largest ? of_commit : largest;
        if (add->index.present && 2 * own.rows > add->fragment.rows && of_commit > largest_indexed)
            largest_indexed = of_commit;
        const bool pays = (fan_in > 0 && i + 1 < end && fan_in * largest <= sum.rows) || dead >= sum.rows;
        if (follows_attached || (pays && ADJACENCY_FAN_IN * largest_indexed <= sum.rows)) {
            first = i;
            *size = sum;
        }
    }
    return first;
}

static void assign_files(fold_choice *choice, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++) {
        PF_ASSERT(choice->limits.merges && choice->files.items[i]->group == 0);
        choice->files.items[i]->group = choice->groups.count;
        choice->groups.files++;
    }
}

static void form_groups(fold_choice *choice)
{
    st_fold_size spent = choice->attached;
    size_t end = choice->files.count;
    if (choice->groups.attached > 0) {
        end = find_group(choice, end, (st_fold_size){0}, &spent);
        assign_files(choice, end, choice->files.count);
    }
    while (end > 0 && choice->groups.count < ST_GROUPS_MAX) {
        st_fold_size size = {0};
        const size_t first = find_group(choice, end, spent, &size);
        choice->groups.count += first < end;
        assign_files(choice, first, end);
        spent = add_sizes(spent, size);
        end = first < end ? first : end - 1;
    }
}

sluice_status st_fold_choose(st_list *list, const st_merge_limits *limits, st_fold_groups *ret_groups,
                             sluice_error *err)
{
    fold_choice choice = {.list = list, .limits = *limits};
    PF_TRY(read_pages(&choice, err));
    const sluice_status status = collect_items(&choice, &list->root, err);
    if (status == SLUICE_OK)
        form_groups(&choice);
    *ret_groups = choice.groups;
    PF_ARRAY_FREE(&choice.files);
    return status;
}
