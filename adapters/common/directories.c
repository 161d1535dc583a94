/* See directories.h. */
#include "adapters/common/directories.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "platform/test_switch.h"
#include "store/fragment/compression.h"
#include <inttypes.h>
#include <stdio.h>

/* ---- when a directory pays ---- */

bool ad_directory_may_pay(uint64_t edges, st_compression compression)
{
    if (pf_test_without("key-directories"))
        return false;
    if (compression == ST_COMPRESSION_ON) /* it packs tiny files too, but their edges would not pay for another file */
        compression = ST_COMPRESSION_EAGER;
    return edges > 0 && st_compression_packs(compression, edges, 0);
}

bool ad_directory_fits(wk_key_size size)
{
    if (size.keys == 0 || size.keys > ST_COLUMN_ROWS_MAX)
        return false;
    if (st_packing_is_forced())
        return true;
    /* All workers share the mapped pieces, so a worker's own limit is not divided again. */
    const uint64_t bytes = wk_key_pieces_bytes(size);
    return bytes <= pf_memory_available() / 4 && bytes <= pf_memory_limit();
}

bool ad_directory_pays(wk_key_size size, uint64_t edges, uint64_t endpoints, st_compression compression)
{
    if (!ad_directory_may_pay(edges, compression) || !ad_directory_fits(size))
        return false;
    return st_packing_is_forced() || 5 * endpoints >= 6 * size.keys;
}

/* ---- pieces ---- */

static uint32_t count_pieces_before(const ad_directories *all, uint32_t set)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < set; i++)
        count += all->sets[i].pieces;
    return count;
}

sluice_status ad_directory_piece(const co_runner *runner, const ad_directories *all, co_task *task, sluice_error *err)
{
    const ad_key_set *set = all->sets;
    uint32_t number = task->index;

    PF_ALWAYS(number < count_pieces_before(all, all->set_count));
    for (; number >= set->pieces; set++)
        number -= set->pieces;
    return wk_key_piece_write(&runner->spool, task->name, &set->source, number, set->pieces, err);
}

static st_type key_type_of(const ad_key_set *set)
{
    return set->source.node->properties[set->source.node->key[0]].type;
}

static sluice_status map_pieces(const co_runner *runner, ad_directories *all, uint32_t number, sluice_error *err)
{
    ad_key_set *set = &all->sets[number];
    const uint32_t first = count_pieces_before(all, number);
    wk_key_pieces *pieces = NULL;

    if (set->mapped)
        return SLUICE_OK;
    sluice_status status = wk_key_pieces_new(key_type_of(set), set->pieces, &pieces, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < set->pieces; i++) {
        char name[WK_SPOOL_NAME];
        co_result_name(runner, all->pieces, first + i, name);
        status = wk_key_pieces_add(pieces, &runner->spool, name, err);
    }
    if (status == SLUICE_OK)
        set->mapped = pieces;
    else
        wk_key_pieces_close(pieces);
    return status;
}

void ad_directories_unmap(ad_directories *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        all->items[i].coder = (st_key_coder){0};
    for (uint32_t i = 0; i < all->set_count; i++) {
        wk_key_pieces_close(all->sets[i].mapped);
        all->sets[i].mapped = NULL;
    }
}

/* ---- files ---- */

/* Tries the directories that the table's fragments name, the newest first. One with other keys differs in its first batch. */
static sluice_status find_equal(const co_runner *runner, st_snapshot *snapshot, uint64_t table,
                                const wk_key_pieces *pieces, ad_directory_outcome *outcome, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(st_snapshot_view(snapshot), table);
    st_table_reader *reader = NULL;

    if (!entry || entry->rows == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t end = 0; end < 2; end++) {
        const st_directory_ref *tried = NULL;
        for (uint32_t i = list->count; i-- > 0;) {
            const st_directory_ref *ref = &list->fragments[i].codings.ends[end].directory;
            if (ref->name[0] == '\0' || (tried && st_directory_refs_equal(tried, ref)))
                continue;
            tried = ref;
            PF_TRY(wk_key_pieces_match(pieces, runner->spool.volume, table, ref, &outcome->is_reused, err));
            if (outcome->is_reused) {
                outcome->ref = *ref;
                return SLUICE_OK;
            }
        }
    }
    return SLUICE_OK;
}

/* Under the first of the directory's names that no earlier try has taken. */
static sluice_status create_file(const co_runner *runner, const ad_directories *all, uint32_t number,
                                 st_directory_writer **ret_writer, uint32_t *ret_tries, sluice_error *err)
{
    const ad_directory *directory = &all->items[number];
    char attempt[PF_ID_TEXT], name[sizeof(st_directory_ref){0}.name];

    pf_id_text(&runner->spool.attempt, attempt);
    for (*ret_tries = 0; *ret_tries < AD_DIRECTORY_NAMES; ++*ret_tries) {
        PF_ALWAYS(snprintf(name, sizeof name, "%s-%" PRIu64 ST_DIRECTORY_EXTENSION, attempt,
                           all->first_number + (uint64_t)number * AD_DIRECTORY_NAMES + *ret_tries) < (int)sizeof name);
        const sluice_status status = st_directory_create(runner->spool.volume, directory->table, name,
                                                         key_type_of(&all->sets[directory->set]), ret_writer, err);
        if (status != SLUICE_ALREADY_EXISTS)
            return status;
        pf_error_clear(err);
    }
    return pf_fail(err, SLUICE_INTERNAL, "a key directory was tried %u times without success", AD_DIRECTORY_NAMES);
}

static sluice_status write_file(const co_runner *runner, const ad_directories *all, uint32_t number,
                                ad_directory_outcome *outcome, sluice_error *err)
{
    st_directory_writer *writer = NULL;

    PF_TRY(create_file(runner, all, number, &writer, &outcome->tries, err));
    const sluice_status status = wk_key_pieces_append_to(all->sets[all->items[number].set].mapped, writer, err);
    if (status != SLUICE_OK) {
        st_directory_abandon(writer);
        return status;
    }
    PF_TRY(st_directory_finish(writer, &outcome->ref, err));
    return PF_FAILPOINT(KEYS_AFTER_DIRECTORY, err);
}

sluice_status ad_directory_file(const co_runner *runner, ad_directories *all, co_task *task, sluice_error *err)
{
    ad_directory_outcome outcome;

    PF_ALWAYS(task->index < all->count);
    const ad_directory *directory = &all->items[task->index];
    memset(&outcome, 0, sizeof outcome); /* its padding is stored */
    PF_TRY(map_pieces(runner, all, directory->set, err));
    const wk_key_pieces *pieces = all->sets[directory->set].mapped;
    if (all->reusable)
        PF_TRY(find_equal(runner, all->reusable, directory->table, pieces, &outcome, err));
    if (!outcome.is_reused && wk_key_pieces_keys(pieces) > 0)
        PF_TRY(write_file(runner, all, task->index, &outcome, err));
    return co_put(&task->result, &outcome, sizeof outcome, err);
}

sluice_status ad_directories_run(const co_runner *runner, const ad_directories *all, sluice_error *err)
{
    PF_ASSERT(all->pieces->streams);
    if (all->count == 0)
        return SLUICE_OK;
    PF_TRY(co_phase_run(runner, all->pieces, count_pieces_before(all, all->set_count), err));
    PF_TRY(co_phase_run(runner, all->files, all->count, err));
    for (uint32_t i = 0; i < all->count; i++) {
        char path[64];
        (void)snprintf(path, sizeof path, "tables/%" PRIu64 "/fragments", all->items[i].table);
        if (i == 0 || all->items[i].table != all->items[i - 1].table)
            PF_TRY(pf_sync_dir(runner->spool.volume, path, err));
    }
    return SLUICE_OK;
}

/* ---- results ---- */

sluice_status ad_directory_result(const co_runner *runner, const ad_directories *all, uint32_t directory,
                                  ad_directory_outcome *ret_outcome, sluice_error *err)
{
    return co_result_copy(runner, all->files, directory, ret_outcome, sizeof *ret_outcome, err);
}

sluice_status ad_directory_coder(const co_runner *runner, ad_directories *all, uint32_t directory,
                                 const st_key_coder **ret_coder, sluice_error *err)
{
    ad_directory *item = &all->items[directory];
    ad_directory_outcome outcome;

    *ret_coder = NULL;
    if (!item->coder.rank) {
        PF_TRY(ad_directory_result(runner, all, directory, &outcome, err));
        if (outcome.ref.keys == 0)
            return SLUICE_OK;
        PF_TRY(map_pieces(runner, all, item->set, err));
        item->coder = wk_key_pieces_coder(all->sets[item->set].mapped, &outcome.ref);
    }
    *ret_coder = &item->coder;
    return SLUICE_OK;
}
