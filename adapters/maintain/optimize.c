/*
 * What optimize does to a table: which fragments go together, how they are rewritten, and which of it still holds.
 *
 * Candidates are fragments that are small (less than half of what is aimed at, in bytes and in rows), or of whose rows
 * many are deleted, or that lack their table's compression. Candidates that follow each other in the list are put
 * together until the aim is reached, so that rows keep their order, and only where it changes something: two fragments
 * or more, or one of those rewritten for its own sake. So what optimize has made is nothing for the next one to do.
 *
 * Bytes are counted without compression, so that compressing a fragment does not make it a candidate again.
 *
 * A thin fragment is as large as its rows, and is due once half of its footprint is dead. The fragment that it has
 * succeeded leaves the list by itself, so an update by column gives the next optimize no row to copy.
 *
 * A large fragment whose endpoints are text is due if a key directory pays (optimize_codes.c). That depends on the rows of all groups,
 * so they are first chosen as if it did, and again if it does not.
 *
 * Size classes: a fragment that is not due joins a group only if the others have at least as many rows
 * (maintain_outweighs). A row's fragment thus doubles with each rewrite, of which there is a logarithmic number.
 * Fragments of up to MAINTAIN_CHEAP_BYTES are exempt, and so are neighbors from one load, unless they are thin.
 */
#include "adapters/maintain/maintain_job.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include "store/read/read_ahead.h"
#include "store/read/table_compression.h"
#include "store/state/codec.h" /* st_add_copy */
#include "store/state/places.h"
#include "worker/maintain/compact.h"
#include <stdlib.h>
#include <string.h>

#define ROWS_AIMED_AT (UINT64_C(2) << 20)   /* of a fragment: bounds the memory that its runs take */
#define SPLIT_ROWS    (UINT64_C(256) << 10) /* of a group whose runs are worth tasks of their own */
#define DEAD_SHARE    10u                   /* a tenth of the rows deleted is many */

typedef struct choosing {
    const maintain_job *job;
    maintain_work *work; /* of this table alone */
    st_snapshot *base;
    const st_type_def *type;
    st_table_reader *reader;
    const st_table_list *list;
    uint64_t aim, rows_aim;
    uint64_t rows_each; /* at which a group ends: from half of rows_aim to all of it */
    uint32_t *group;    /* fragments that go together so far */
    uint32_t count;
    uint64_t bytes, rows;       /* that live in them, about */
    bool *stale;                /* per fragment: a purge must rewrite it */
    bool *due;                  /* per fragment: it is rewritten for its own sake */
    st_fragment_form *forms;    /* per fragment */
    st_footprint *sizes;        /* per fragment */
    st_compression compression; /* of the new files */
    bool converts;              /* a fragment with another compression is due */
    bool may_grow, has_vectors;
    maintain_key_check *keys;
    optimize_coding coding;
} choosing;

/* Was the file written under --compress or --no-compress? */
static bool has_chosen_form(const st_fragment_form *form)
{
    return form->compression == ST_COMPRESSION_ON || form->compression == ST_COMPRESSION_OFF;
}

static bool needs_conversion(const choosing *c, uint32_t i)
{
    const st_compression asked = c->job->spec->options->compression;
    const st_fragment_form *form = &c->forms[i];
    /* The flag is recorded in every file, so that it outlasts any of them. */
    if (c->compression == ST_COMPRESSION_OFF)
        return asked == ST_COMPRESSION_OFF ? form->compression != asked : st_form_is_compressed(form);
    if (c->compression == ST_COMPRESSION_ON)
        return form->compression != ST_COMPRESSION_ON || (asked == ST_COMPRESSION_ON && !form->is_packed);
    if (asked == ST_COMPRESSION_EAGER && has_chosen_form(form))
        return true;
    /* Vectors stay plain, so their bytes do not count. */
    return !st_form_is_compressed(form) && form->compression != ST_COMPRESSION_OFF &&
           !c->list->fragments[i].fragment.attached &&
           st_compression_packs(ST_COMPRESSION_UNSET, c->list->fragments[i].fragment.rows,
                                c->has_vectors ? 0 : form->plain_bytes);
}

static bool is_thin(const choosing *c, uint32_t i)
{
    return c->list->fragments[i].borrows.count > 0;
}

static bool needs_coding(const choosing *c, uint32_t i)
{
    const uint64_t rows = c->list->fragments[i].fragment.rows, bytes = c->has_vectors ? 0 : c->forms[i].plain_bytes;
    return optimize_would_code(&c->coding, i) && st_compression_packs(ST_COMPRESSION_UNSET, rows, bytes);
}

static bool is_due(const choosing *c, uint32_t i)
{
    const uint64_t dead = c->list->dead_count[i];
    if (c->stale[i] || (c->converts && needs_coding(c, i)))
        return true;
    return (dead > 0 && dead >= c->list->fragments[i].fragment.rows / DEAD_SHARE) ||
           (is_thin(c, i) && st_footprint_is_half_dead(c->sizes[i])) || (c->converts && needs_conversion(c, i));
}

static uint64_t live_rows(const st_table_list *list, uint32_t fragment)
{
    return list->fragments[fragment].fragment.rows - list->dead_count[fragment];
}

static uint64_t live_rows_of(const st_table_list *list, const uint32_t *group, uint32_t count)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < count; i++)
        rows += live_rows(list, group[i]);
    return rows;
}

/* A plain fragment has a footprint of 0 only if thin ones use all of its file. */
static bool is_succeeded(const choosing *c, uint32_t i)
{
    return live_rows(c->list, i) == 0 && (is_thin(c, i) || c->sizes[i].bytes == 0);
}

static bool is_futile(const choosing *c, const uint32_t *group, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (c->compression != ST_COMPRESSION_OFF && !st_form_is_compressed(&c->forms[group[i]]))
            return false;
    for (uint32_t i = 0; i < count; i++)
        if (optimize_would_code(&c->coding, group[i]))
            return false;
    return !c->may_grow && optimize_will_grow(c->list, c->sizes, group, count);
}

/* A group keeps the adjacency and far endpoints that any member had. A large one gets adjacency in any case. */
static sluice_status add_group(choosing *c, const uint32_t *group, uint32_t count, sluice_error *err)
{
    maintain_item item = {.table = c->type->table, .task = MAINTAIN_COMPACT, .count = count, .may_grow = c->may_grow};
    bool indexed = false, has_far = false, compresses = c->compression == ST_COMPRESSION_ON;
    const bool keeps_zstd =
        c->compression != ST_COMPRESSION_OFF && c->job->spec->options->compression != ST_COMPRESSION_EAGER;
    if (count == 0 || (count == 1 && !c->due[group[0]]))
        return SLUICE_OK;
    if (is_futile(c, group, count)) { /* a member with many deleted rows may still shrink alone */
        for (uint32_t i = 0; i < count && count > 1; i++)
            PF_TRY(add_group(c, &group[i], 1, err));
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < count; i++) {
        item.size.bytes += c->sizes[group[i]].bytes;
        item.size.dead += c->sizes[group[i]].dead;
        indexed |= c->list->fragments[group[i]].index.present;
        has_far |= st_adjacency_is_named_with_far(&c->list->fragments[group[i]].index.out);
        compresses |= keeps_zstd && c->forms[group[i]].compression == ST_COMPRESSION_ON;
    }
    item.only_unlists = is_succeeded(c, group[0]);
    item.compression = (uint8_t)(compresses ? ST_COMPRESSION_ON : c->compression);
    const uint64_t rows = live_rows_of(c->list, group, count);
    indexed |= c->type->edge && wk_neighbourhood_is_runs(rows);
    if (indexed && rows <= c->rows_aim + c->rows_aim / 2) /* more do not fit into a worker's part of the memory */
        item.covered = rows;
    item.omits_far = !has_far;
    item.no_ends = item.covered > 0 && (item.omits_far || wk_neighbourhood_is_runs_of(c->list));
    return maintain_work_add(c->work, item, group, err);
}

/* The fragments of one load are combined whatever their sizes, which happens to a row only once. Those of one update by
 * column are not, since the next update would make them due again. */
static bool stays_apart(const choosing *c, const uint32_t *group, uint32_t count, uint32_t i, uint64_t rows)
{
    const st_edit_add *all = c->list->fragments, *own = &all[group[i]];
    const bool continues_load = (i > 0 && optimize_are_of_one_load(&all[group[i - 1]], own)) ||
                                (i + 1 < count && optimize_are_of_one_load(own, &all[group[i + 1]]));
    return !c->due[group[i]] && (!continues_load || is_thin(c, group[i])) &&
           maintain_outweighs(live_rows(c->list, group[i]), rows, c->forms[group[i]].plain_bytes);
}

/* Splits the group at a fragment that has most of its rows. Each level of recursion halves the rows. */
static sluice_status add_by_size_class(choosing *c, const uint32_t *group, uint32_t count, sluice_error *err)
{
    const uint64_t rows = live_rows_of(c->list, group, count);
    for (uint32_t i = 0; i < count; i++) {
        if (!stays_apart(c, group, count, i, rows))
            continue;
        PF_TRY(add_by_size_class(c, group, i, err));
        return add_by_size_class(c, group + i + 1, count - i - 1, err);
    }
    return add_group(c, group, count, err);
}

static sluice_status end_group(choosing *c, sluice_error *err)
{
    const uint32_t count = c->count;
    c->count = 0;
    c->bytes = c->rows = 0;
    return add_by_size_class(c, c->group, count, err);
}

static bool is_small(const choosing *c, uint32_t i)
{
    return c->forms[i].plain_bytes < c->aim / 2 && c->list->fragments[i].fragment.rows < c->rows_aim / 2;
}

/* More rows than two fragments take go into an even number of equal ones, so that workers end together. */
static uint64_t rows_of_each(const choosing *c)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; i < c->list->count; i++)
        if (is_small(c, i))
            rows += c->list->fragments[i].fragment.rows - c->list->dead_count[i];
    if (rows <= 2 * c->rows_aim)
        return c->rows_aim;
    uint64_t groups = 2 * ((rows - 1) / (2 * c->rows_aim) + 1);
    return (rows - 1) / groups + 1;
}

static sluice_status choose_fragment(choosing *c, uint32_t i, sluice_error *err)
{
    const st_fragment_info *info = &c->list->fragments[i].fragment;
    uint64_t live = live_rows(c->list, i);
    if (info->attached) /* a fold moves its rows: it may go without an edit */
        return end_group(c, err);
    c->due[i] = is_due(c, i);
    if (is_succeeded(c, i))
        return add_group(c, &i, 1, err);
    if (!c->due[i] && !is_small(c, i))
        return end_group(c, err);
    if (c->rows >= c->rows_aim / 2 && c->rows + live / 2 > c->rows_each) /* it is nearer to its aim without this one */
        PF_TRY(end_group(c, err));
    c->group[c->count++] = i;
    c->rows += live;
    c->bytes += (uint64_t)((double)c->forms[i].plain_bytes * ((double)live / (double)info->rows));
    return c->bytes >= c->aim || c->rows >= c->rows_each ? end_group(c, err) : SLUICE_OK;
}

static uint64_t rows_aimed_at(const st_type_def *type)
{
    return type->edge ? wk_neighbourhood_edges(ROWS_AIMED_AT) : ROWS_AIMED_AT;
}

static bool is_small_file(const st_edit_add *add, const st_type_def *type, uint64_t aim)
{
    return !add->fragment.attached && st_add_plain_bytes(add) < aim / 2 && add->fragment.rows < rows_aimed_at(type) / 2;
}

/* A small file may be a full fragment, compressed. Footers are read only if the files reach the threshold. */
static sluice_status has_small_fragments(const maintain_job *job, const st_type_def *type, const st_table_list *list,
                                         bool *ret_has, sluice_error *err)
{
    const co_maintain_options *options = job->spec->options;
    const uint64_t aim = options->fragment_bytes ? options->fragment_bytes : CO_FRAGMENT_BYTES;
    uint64_t unread = 0, missing = options->if_fragments;

    for (uint32_t i = 0; i < list->count; i++)
        unread += is_small_file(&list->fragments[i], type, aim);
    for (uint32_t i = list->count; i-- > 0 && missing > 0 && unread >= missing;) {
        const st_fragment_info *info = &list->fragments[i].fragment;
        st_fragment_form form = {0};
        if (!is_small_file(&list->fragments[i], type, aim))
            continue;
        if (live_rows(list, i) > 0)
            PF_TRY(st_fragment_read_form(st_graph_volume(job->runner.graph), type->table, info, &form, err));
        unread--;
        missing -= form.plain_bytes < aim / 2;
    }
    *ret_has = missing == 0;
    return SLUICE_OK;
}

sluice_status optimize_is_wanted(const maintain_job *job, st_snapshot *base, const st_type_def *type, bool *ret_wanted,
                                 sluice_error *err)
{
    const co_maintain_options *options = job->spec->options;
    const st_table_entry *entry = st_view_table(st_snapshot_view(base), type->table);
    uint64_t dead = 0;
    st_footprint *sizes = NULL;
    st_table_reader *reader = NULL;
    *ret_wanted = options->if_fragments + options->if_edits + options->if_dead == 0;
    if (*ret_wanted || !entry)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(base, type->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    PF_TRY(st_list_footprints(list, &sizes, err));
    for (uint32_t i = 0; i < list->count; i++)
        if (!list->fragments[i].fragment.attached)
            dead += sizes[i].dead;
    free(sizes);
    *ret_wanted = (options->if_edits > 0 && st_places_edits(entry->edits, entry->edit_count) >= options->if_edits) ||
                  (options->if_dead > 0 && dead >= options->if_dead);
    return *ret_wanted || options->if_fragments == 0 ? SLUICE_OK
                                                     : has_small_fragments(job, type, list, ret_wanted, err);
}

static sluice_status read_forms(choosing *c, sluice_error *err)
{
    const st_pass pass = {.graph = c->job->runner.graph,
                          .table = c->type->table,
                          .list = c->list,
                          .end = c->list->count,
                          .columns = &st_form_choice};
    st_read_ahead ahead = {0};

    for (uint32_t i = 0; i < c->list->count; i++) {
        const st_fragment_info *info = &c->list->fragments[i].fragment;
        PF_TRY(st_read_ahead_at(&ahead, &pass, i, err));
        c->forms[i].plain_bytes = info->bytes;
        if (!info->attached && live_rows(c->list, i) > 0)
            PF_TRY(st_fragment_read_form(c->job->runner.spool.volume, c->type->table, info, &c->forms[i], err));
    }
    return SLUICE_OK;
}

/* Has the user asked for something that matters more than the table's size? */
static bool allows_growth(const choosing *c)
{
    const co_maintain_options *options = c->job->spec->options;
    bool purges = false, decompresses = false;
    for (uint32_t i = 0; i < c->list->count; i++) {
        purges |= c->stale[i];
        decompresses |= c->compression == ST_COMPRESSION_OFF && st_form_is_compressed(&c->forms[i]);
    }
    return purges || options->compression != ST_COMPRESSION_UNSET || options->keeps_compression ||
           options->fragment_bytes > 0 || decompresses;
}

static sluice_status choose_groups(choosing *c, sluice_error *err)
{
    for (uint32_t i = 0; i < c->list->count; i++)
        PF_TRY(choose_fragment(c, i, err));
    return end_group(c, err);
}

/* A quota does not count the fragments that unasked maintenance writes, but it would count a new directory. */
static bool may_write_directories(const choosing *c)
{
    return !pf_allowance_is_scheduled() || c->job->spec->options->purge;
}

static sluice_status choose_with_coding(choosing *c, sluice_error *err)
{
    c->coding = (optimize_coding){.spool = &c->job->runner.spool,
                                  .base = c->base,
                                  .type = c->type,
                                  .list = c->list,
                                  .compression = c->compression,
                                  .purge = c->job->spec->options->purge ? c->keys : NULL};
    optimize_coding_begin(&c->coding, may_write_directories(c));
    for (bool holds = false; !holds;) {
        maintain_work_drop(c->work);
        PF_TRY(choose_groups(c, err));
        PF_TRY(optimize_coding_review(&c->coding, c->work, &holds, err));
    }
    return optimize_coding_assign(&c->coding, c->work, err);
}

static sluice_status choose_with_compression(choosing *c, sluice_error *err)
{
    const co_maintain_options *options = c->job->spec->options;

    c->compression = options->compression;
    PF_TRY(st_table_compression(c->base, c->type->table, &c->compression, err));
    if (c->compression == ST_COMPRESSION_UNSET)
        c->compression = ST_COMPRESSION_EAGER;
    c->may_grow = allows_growth(c);
    c->converts = options->compression != ST_COMPRESSION_UNSET || !options->keeps_compression;
    for (uint32_t i = 0; i < c->type->property_count; i++)
        c->has_vectors |= st_vector_length(c->type->properties[i].type) > 0;
    return choose_with_coding(c, err);
}

static sluice_status find_groups(const maintain_job *job, st_snapshot *base, const st_type_def *type,
                                 maintain_key_check *keys, maintain_work *work, sluice_error *err)
{
    uint64_t aim = job->spec->options->fragment_bytes;
    choosing c = {.job = job,
                  .work = work,
                  .base = base,
                  .type = type,
                  .keys = keys,
                  .aim = aim ? aim : CO_FRAGMENT_BYTES,
                  .rows_aim = rows_aimed_at(type)};
    sluice_status status;
    PF_TRY(st_table_reader_get(base, type->table, &c.reader, err));
    c.list = st_table_reader_list(c.reader);
    PF_GOTO(status, done, PF_NEW(c.group, (size_t)c.list->count + 1, err));
    PF_GOTO(status, done, PF_NEW(c.stale, (size_t)c.list->count + 1, err));
    PF_GOTO(status, done, PF_NEW(c.due, (size_t)c.list->count + 1, err));
    PF_GOTO(status, done, PF_NEW(c.forms, (size_t)c.list->count + 1, err));
    PF_GOTO(status, done, st_list_footprints(c.list, &c.sizes, err));
    PF_GOTO(status, done, read_forms(&c, err));
    c.rows_each = rows_of_each(&c);
    if (job->spec->options->purge)
        PF_GOTO(status, done, optimize_find_stale(keys, base, type, c.list, c.stale, err));
    status = choose_with_compression(&c, err);
done:
    free(c.group);
    free(c.stale);
    free(c.due);
    free(c.forms);
    free(c.sizes);
    return status;
}

static bool is_named(const co_maintain_options *options, const st_schema *schema, const st_type_def *type)
{
    for (uint32_t i = 0; i < options->type_count; i++)
        if (st_schema_find(schema, options->types[i]) == type)
            return true;
    return options->type_count == 0;
}

/* The findings are whether the table is wanted, and then its items and their fragments. */
sluice_status optimize_inspect(const maintain_job *job, const maintain_slice *slice, pf_buffer *findings,
                               sluice_error *err)
{
    st_snapshot *base = job->survey.base;
    const st_type_def *type = st_schema_find_table(st_snapshot_view(base)->schema, slice->table);
    maintain_work work = {0};
    maintain_key_check keys = {.graph = job->runner.graph};
    bool wanted = false;
    sluice_status status;

    PF_TRY(optimize_is_wanted(job, base, type, &wanted, err));
    if (job->spec->options->purge && type->edge && !is_named(job->spec->options, st_snapshot_view(base)->schema, type))
        PF_GOTO(status, done, maintain_table_keeps_erased_key(&keys, base, type, &wanted, err));
    if (wanted)
        PF_GOTO(status, done, find_groups(job, base, type, &keys, &work, err));
    PF_GOTO(status, done, co_put(findings, &wanted, sizeof wanted, err));
    PF_GOTO(status, done, co_put(findings, work.list.items, work.list.count * sizeof(maintain_item), err));
    status = co_put(findings, work.fragments.items, work.fragments.count * sizeof(uint32_t), err);
done:
    maintain_key_check_free(&keys);
    maintain_work_drop(&work);
    return status;
}

/* For a table that will have no file. A flag gives a setting to one that never had any only if the command names it.
 * Only the leader writes the note, since a late task could replace a newer one. */
static sluice_status note_compression(const maintain_job *job, st_snapshot *base, uint64_t table, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->runner.graph);
    st_compression compression = job->spec->options->compression, noted = ST_COMPRESSION_UNSET;
    st_table_reader *reader = NULL;

    PF_TRY(st_table_reader_get(base, table, &reader, err));
    const st_largest_file largest = st_table_largest_file(st_table_reader_list(reader));
    if (largest.live_rows > 0)
        return SLUICE_OK;
    PF_TRY(st_table_compression(base, table, &compression, err));
    if (!largest.info && compression == ST_COMPRESSION_UNSET)
        return SLUICE_OK;
    PF_TRY(st_compression_read_note(volume, table, &noted, err));
    if (!largest.info && noted == ST_COMPRESSION_UNSET && job->spec->options->type_count == 0)
        return SLUICE_OK;
    if (compression == ST_COMPRESSION_EAGER)
        compression = ST_COMPRESSION_UNSET;
    return st_compression_write_note(volume, table, compression, err);
}

sluice_status optimize_choose(maintain_job *job, st_snapshot *base, const maintain_slice *slice, co_result *findings,
                              sluice_error *err)
{
    bool wanted = false;

    co_take_copy(findings, &wanted, sizeof wanted);
    const co_result list = co_take(findings);
    const maintain_item *items = (const void *)list.data;
    const uint32_t *fragments = (const void *)co_take(findings).data;
    for (size_t i = 0; i < list.length / sizeof *items; i++)
        PF_TRY(maintain_work_add(&job->work, items[i], fragments + items[i].first, err));
    return wanted ? note_compression(job, base, slice->table, err) : SLUICE_OK;
}

/* Appends the item to the job's list, followed by one for each of its runs if it is large. */
static sluice_status add_with_runs(maintain_work *work, st_snapshot *base, maintain_item item, sluice_error *err)
{
    st_table_reader *reader = NULL;
    wk_run_plan *plans = NULL;
    uint32_t count = 0;

    PF_TRY(st_table_reader_get(base, item.table, &reader, err));
    item.no_runs = live_rows_of(st_table_reader_list(reader), work->fragments.items + item.first, item.count) >=
                   co_task_work(SPLIT_ROWS);
    PF_TRY(PF_ARRAY_PUSH(&work->list, err, item));
    if (!item.no_runs)
        return SLUICE_OK;
    sluice_status status =
        wk_run_plans(st_schema_find_table(st_snapshot_view(base)->schema, item.table), &plans, &count, err);
    item.task = MAINTAIN_COMPACT_RUN;
    item.covered = 0;
    for (item.run = 0; item.run < count && status == SLUICE_OK; item.run++)
        if (!item.no_ends || (plans[item.run].use != ST_RUN_FROM && plans[item.run].use != ST_RUN_TO))
            status = PF_ARRAY_PUSH(&work->list, err, item);
    free(plans);
    return status;
}

sluice_status optimize_split(maintain_job *job, st_snapshot *base, sluice_error *err)
{
    const unsigned workers = job->runner.executor->workers;
    maintain_item *groups = job->work.list.items;
    const size_t count = job->work.list.count;
    sluice_status status = SLUICE_OK;

    if (count / 2 + 1 >= workers) /* about two rounds of tasks keep them busy */
        return SLUICE_OK;
    memset(&job->work.list, 0, sizeof job->work.list);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = add_with_runs(&job->work, base, groups[i], err);
    free(groups);
    return status;
}

/* Will the graph be clearly smaller once gc has removed the replaced fragments? */
static sluice_status reclaims_space(maintain_job *job, bool *ret_reclaims, sluice_error *err)
{
    uint64_t bytes = 0, dead = 0;
    optimize_sizes sizes = {0};
    for (uint32_t first = 0, end; first < job->work.list.count; first = end) {
        end = maintain_table_end(&job->work, first);
        PF_TRY(optimize_measure_table(&job->work, first, end, &sizes, err));
    }
    for (const maintain_item *item = job->work.list.items; item < job->work.list.items + job->work.list.count; item++) {
        if (item->task != MAINTAIN_COMPACT)
            continue;
        bytes += item->size.bytes;
        dead += item->size.dead;
    }
    *ret_reclaims = job->spec->options->compression == ST_COMPRESSION_ON || job->spec->options->purge ||
                    dead >= bytes / DEAD_SHARE || sizes.after <= sizes.before - sizes.before / DEAD_SHARE;
    return SLUICE_OK;
}

sluice_status optimize_check_disk(maintain_job *job, sluice_error *err)
{
    const co_maintain_options *options = job->spec->options;
    pf_buffer attempts = {0};
    bool reclaims = false;
    if (options->disk_limit == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(&attempts, err, "%s/attempts%c", options->graph_path, '\0'));
    uint64_t temporary = pf_folder_bytes((const char *)attempts.data), used = pf_allowance_measure(options->graph_path);
    pf_buffer_free(&attempts);
    if (used < options->disk_limit + temporary)
        return SLUICE_OK;
    PF_TRY(reclaims_space(job, &reclaims, err));
    if (reclaims)
        return SLUICE_OK;
    pf_fail(err, SLUICE_QUOTA,
            "optimize would reclaim little, and leave the graph at %llu bytes of disk; its quota is %llu",
            (unsigned long long)(used - temporary), (unsigned long long)options->disk_limit);
    pf_hint(err, PF_QUOTA_HINT);
    return SLUICE_QUOTA;
}

/* ---- the tasks ---- */

static sluice_status write_fragment(const wk_compaction *compaction, pf_buffer *result, sluice_error *err)
{
    st_edit edit = {0};
    PF_TRY(wk_compact(compaction, &edit, &(bool){false}, err));
    sluice_status status = st_edit_encode(&edit, result, err);
    st_edit_free(&edit);
    return status;
}

static sluice_status write_run(const wk_compaction *compaction, uint32_t number, pf_buffer *result, sluice_error *err)
{
    wk_run_plan *plans = NULL;
    uint32_t count = 0;
    st_run_ref run;
    PF_TRY(wk_run_plans(compaction->type, &plans, &count, err));
    PF_ALWAYS(number < count);
    sluice_status status = wk_compact_run(compaction, &plans[number], &run, err);
    free(plans);
    return status == SLUICE_OK ? co_put(result, &run, sizeof run, err) : status;
}

wk_compaction optimize_compaction(const maintain_job *job, const maintain_item *item)
{
    const st_schema *schema = st_snapshot_view(job->work.base)->schema;
    return (wk_compaction){.volume = job->runner.spool.volume,
                           .base = job->work.base,
                           .type = st_schema_find_table(schema, item->table),
                           .fragments = job->work.fragments.items + item->first,
                           .count = item->count,
                           .compression = (st_compression)item->compression,
                           .no_ends = item->no_ends,
                           .no_runs = item->no_runs,
                           .spool = &job->runner.spool,
                           .advance = job->runner.executor->advance,
                           .advance_context = job->runner.executor->context};
}

sluice_status optimize_task(maintain_job *job, uint32_t number, pf_buffer *result, sluice_error *err)
{
    const maintain_item *item = &job->work.list.items[number];
    wk_compaction compaction = optimize_compaction(job, item);
    st_table_reader *reader = NULL;
    PF_TRY(maintain_item_reader(&job->work, item, &reader, err));
    maintain_names(job, number, compaction.prefix, &compaction.number);
    if (item->task != MAINTAIN_COMPACT)
        return write_run(&compaction, item->run, result, err);
    sluice_status status = optimize_find_coders(job, number, compaction.coders, err);
    if (status == SLUICE_OK)
        status = write_fragment(&compaction, result, err);
    ad_directories_unmap(&job->work.directories);
    return status;
}

/* ---- the edit ---- */

/* Behind what *edit has: takes the insides of `more` over. */
static sluice_status append_edit(st_edit *edit, st_edit *more, sluice_error *err)
{
    if (more->out_count == 0)
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(edit->out, (size_t)edit->out_count + more->out_count, err));
    PF_TRY(PF_RESIZE(edit->adds, (size_t)edit->add_count + more->add_count, err));
    for (uint32_t i = 0; i < more->add_count; i++)
        PF_TRY(st_add_copy(&more->adds[i], &edit->adds[edit->add_count++], err));
    memcpy(edit->out + edit->out_count, more->out, more->out_count * sizeof *edit->out);
    edit->out_count += more->out_count;
    return SLUICE_OK;
}

/* Would this substitution hold at the write's base? */
static sluice_status holds(const maintain_job *job, const co_write *write, const st_edit *edit, bool *ret_holds,
                           sluice_error *err)
{
    const st_view *view = st_snapshot_view(write->base);
    st_table_list list = {0};
    sluice_error error = {0};
    *ret_holds = true;
    if (edit->out_count == 0 || view->generation == st_snapshot_view(job->work.base)->generation)
        return SLUICE_OK;
    sluice_status status = st_table_try_edit(job->runner.graph, view, edit, &list, &error);
    st_table_list_free(&list);
    *ret_holds = status == SLUICE_OK;
    if (status != SLUICE_OK && status != SLUICE_WRITE_CONFLICT && err)
        *err = error;
    return status == SLUICE_WRITE_CONFLICT ? SLUICE_OK : status;
}

sluice_status optimize_edit(maintain_job *job, co_write *write, uint32_t first, uint32_t end, st_edit *ret_edit,
                            sluice_error *err)
{
    st_edit edit = {.table = job->work.list.items[first].table};
    bool hold = false;
    sluice_status status;
    for (uint32_t i = first; i < end; i++)
        PF_GOTO(status, done, append_edit(&edit, &job->work.results[i].edit, err));
    PF_GOTO(status, done, holds(job, write, &edit, &hold, err));
    if (!hold && job->spec->options->purge) {
        status = pf_fail(err, SLUICE_WRITE_CONFLICT, "another commit replaced fragments that were being purged");
        pf_hint(err, "an overwrite, a merge or a revert committed first; run it again");
        goto done;
    }
    if (!hold) { /* something was taken away: the rest may still hold */
        st_edit_free(&edit);
        edit.table = job->work.list.items[first].table;
        for (uint32_t i = first; i < end; i++) {
            if (job->work.list.items[i].task != MAINTAIN_COMPACT)
                continue;
            PF_GOTO(status, done, holds(job, write, &job->work.results[i].edit, &hold, err));
            if (hold)
                PF_GOTO(status, done, append_edit(&edit, &job->work.results[i].edit, err));
        }
    }
    *ret_edit = edit;
    return SLUICE_OK;
done:
    st_edit_free(&edit);
    return status;
}
