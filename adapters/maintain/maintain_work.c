/*
 * The work list of a maintenance job, which is the input of its tasks (adapters/maintain/maintain_job.h).
 */
#include "adapters/maintain/maintain_job.h"
#include <stdio.h>

#define LISTS_MAX      32u
#define NAMES_PER_ITEM 256u

void maintain_names(const maintain_job *job, uint32_t item, char ret_prefix[48], uint64_t *ret_number)
{
    char attempt[PF_ID_TEXT];
    pf_id_text(&job->runner.spool.attempt, attempt);
    (void)snprintf(ret_prefix, 48, "%s-", attempt);
    *ret_number = ((uint64_t)job->work.number << 40) + (uint64_t)item * NAMES_PER_ITEM;
}

void maintain_work_drop(maintain_work *work)
{
    for (size_t i = 0; work->results && i < work->list.count; i++)
        st_edit_free(&work->results[i].edit);
    free(work->results);
    ad_directories_unmap(&work->directories);
    free(work->directories.sets);
    free(work->directories.items);
    st_snapshot_close(work->base);
    free(work->list.items);
    free(work->fragments.items);
    free(work->tasks.items);
    free(work->covers.items);
    *work = (maintain_work){0};
}

sluice_status maintain_work_add(maintain_work *work, maintain_item item, const uint32_t *fragments, sluice_error *err)
{
    item.first = (uint32_t)work->fragments.count;
    PF_TRY(PF_ARRAY_PUSH(&work->list, err, item));
    return PF_ARRAY_EXTEND(&work->fragments, fragments, item.count, err);
}

uint32_t maintain_table_end(const maintain_work *work, uint32_t first)
{
    uint32_t end = first;
    while (end < work->list.count && work->list.items[end].table == work->list.items[first].table)
        end++;
    return end;
}

sluice_status maintain_item_reader(const maintain_work *work, const maintain_item *item, st_table_reader **ret_reader,
                                   sluice_error *err)
{
    PF_TRY(st_table_reader_get(work->base, item->table, ret_reader, err));
    for (uint32_t i = 0; i < item->count; i++)
        if (work->fragments.items[item->first + i] >= st_table_reader_fragments(*ret_reader))
            return pf_fail(err, SLUICE_INTERNAL, "a work list names a fragment that its base does not have");
    return SLUICE_OK;
}

static sluice_status list_tasks(maintain_work *work, maintain_task task, sluice_error *err)
{
    for (uint32_t i = 0; i < work->list.count; i++) {
        if (work->list.items[i].task != task)
            continue;
        work->results[i].task = (uint32_t)work->tasks.count;
        PF_TRY(PF_ARRAY_PUSH(&work->tasks, err, i));
    }
    return SLUICE_OK;
}

static bool is_set_of(const ad_key_set *set, uint64_t table, const maintain_keys *keys)
{
    const wk_key_source *source = &set->source;

    if (source->node->table != keys->nodes)
        return false;
    if (!keys->kept.name[0])
        return !source->directory;
    return source->directory && source->table == table && st_directory_refs_equal(source->directory, &keys->kept);
}

/* Adds the set, unless an earlier item has it. */
static sluice_status find_set(maintain_work *work, uint64_t table, const maintain_keys *keys, uint32_t *ret_set,
                              sluice_error *err)
{
    ad_directories *all = &work->directories;
    wk_key_source source = {.node = st_schema_find_table(st_snapshot_view(work->base)->schema, keys->nodes)};

    for (*ret_set = 0; *ret_set < all->set_count; ++*ret_set)
        if (is_set_of(&all->sets[*ret_set], table, keys))
            return SLUICE_OK;
    PF_ALWAYS(source.node);
    if (keys->kept.name[0]) {
        source.directory = &keys->kept;
        source.table = table;
    } else {
        source.base = work->base;
    }
    return PF_APPEND(all->sets, all->set_count, err, (ad_key_set){.source = source, .pieces = keys->pieces});
}

/* Likewise. The directories of a table follow each other, as its items do. */
static sluice_status find_directory(ad_directories *all, uint64_t table, uint32_t set, uint32_t *ret_directory,
                                    sluice_error *err)
{
    for (uint32_t i = all->count; i-- > 0 && all->items[i].table == table;) {
        if (all->items[i].set == set) {
            *ret_directory = i;
            return SLUICE_OK;
        }
    }
    *ret_directory = all->count;
    return PF_APPEND(all->items, all->count, err, (ad_directory){.table = table, .set = set});
}

/* Fills work->directories, for a list that has its base and its results. */
static sluice_status list_directories(maintain_work *work, sluice_error *err)
{
    work->directories = (ad_directories){.pieces = &optimize_keys_phase,
                                         .files = &optimize_directory_phase,
                                         .first_number = (uint64_t)work->number << 40,
                                         .reusable = work->base};
    for (size_t i = 0; i < work->list.count; i++) {
        const maintain_item *item = &work->list.items[i];
        for (uint32_t end = 0, set = 0; end < 2; end++) {
            if (item->keys[end].pieces == 0)
                continue;
            PF_TRY(find_set(work, item->table, &item->keys[end], &set, err));
            PF_TRY(find_directory(&work->directories, item->table, set, &work->results[i].directories[end], err));
        }
    }
    return SLUICE_OK;
}

/* Completes a list that has its items. */
static sluice_status open_base(maintain_job *job, const pf_id *commit, sluice_error *err)
{
    maintain_work *work = &job->work;
    char text[PF_ID_TEXT];

    PF_TRY(PF_NEW(work->results, work->list.count + 1, err));
    PF_TRY(list_tasks(work, MAINTAIN_COMPACT_RUN, err)); /* first, since sorting takes longer than copying rows */
    PF_TRY(list_tasks(work, MAINTAIN_COMPACT, err));
    PF_TRY(list_tasks(work, MAINTAIN_RUNS, err));
    for (uint32_t i = 0; i < work->list.count; i++)
        if (work->list.items[i].covered > 0)
            PF_TRY(PF_ARRAY_PUSH(&work->covers, err, i));
    pf_id_text(commit, text);
    PF_TRY(st_snapshot_open(job->runner.graph, job->spec->job.request.branch, text, &work->base, err));
    return list_directories(work, err);
}

sluice_status maintain_work_begin(maintain_job *job, const pf_id *commit, sluice_error *err)
{
    maintain_work *work = &job->work;
    pf_buffer bytes = {0};
    sluice_status status;

    PF_GOTO(status, done, co_put(&bytes, work->list.items, work->list.count * sizeof(maintain_item), err));
    PF_GOTO(status, done, co_put(&bytes, work->fragments.items, work->fragments.count * sizeof(uint32_t), err));
    PF_GOTO(status, done, co_put(&bytes, commit, sizeof *commit, err));
    PF_GOTO(status, done,
            co_input_add(&job->runner, &maintain_work_input, bytes.data, bytes.length, &work->number, err));
    status = open_base(job, commit, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status open_work(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    maintain_job *job = context;
    const co_result items = co_take(bytes), fragments = co_take(bytes);
    pf_id commit;

    co_take_copy(bytes, &commit, sizeof commit);
    maintain_work_drop(&job->work);
    job->work.number = number;
    PF_TRY(PF_ARRAY_EXTEND(&job->work.list, items.data, items.length / sizeof(maintain_item), err));
    PF_TRY(PF_ARRAY_EXTEND(&job->work.fragments, fragments.data, fragments.length / sizeof(uint32_t), err));
    return open_base(job, &commit, err);
}

static uint32_t current_work(const void *context)
{
    const maintain_job *job = context;
    return job->work.base ? job->work.number : CO_NO_INPUT;
}

const co_input maintain_work_input = {.name = "work", .limit = LISTS_MAX, .current = current_work, .open = open_work};

/* ---- the tasks that make the key directories of a list ---- */

static sluice_status write_keys(void *context, co_task *task, sluice_error *err)
{
    maintain_job *job = context;

    return ad_directory_piece(&job->runner, &job->work.directories, task, err);
}

static sluice_status write_directory(void *context, co_task *task, sluice_error *err)
{
    maintain_job *job = context;
    const sluice_status status = ad_directory_file(&job->runner, &job->work.directories, task, err);

    ad_directories_unmap(&job->work.directories);
    return status;
}

#define OF_THE_LIST .input = &maintain_work_input, .lasting = true

const co_task_phase optimize_keys_phase = {"keys", write_keys, .id = 3, .streams = true, OF_THE_LIST};
const co_task_phase optimize_directory_phase = {"directory", write_directory, .id = 4, OF_THE_LIST};
