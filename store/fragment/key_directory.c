/*
 * Reads key directories (key_directory.h).
 *
 * Lock rules: `listing` protects the list of open directories and their holds, and nothing else is done under it. A directory's
 * mutex protects its file, and is taken only to load batches. A loaded batch is read without any lock.
 */
#include "store/fragment/key_directory.h"
#include "platform/array.h"
#include "store/fragment/attached.h"
#include "store/fragment/fragment_impl.h"
#include "store/fragment/key.h"
#include "store/fragment/substitute_directory.h"
#include "store/fragment/unpacked.h"
#include <pthread.h>
#include <stdatomic.h>

#define IDLE_MAX    4u  /* directories without a user that stay open */
#define BUDGET_PART 4u  /* of the budget for decoded columns, which an expanded directory may take */
#define AT_ONCE     64u /* keys whose cache misses overlap */

struct st_key_directory {
    st_key_directory *next;
    const pf_volume *volume; /* only compared; NULL: it is not listed */
    uint32_t holds;
    uint64_t table;
    st_directory_ref ref;
    pthread_mutex_t mutex;
    st_fragment *file;
    st_type type;
    atomic_uint_fast64_t gathered;       /* keys, by passes over many edges */
    st_ipc_owned expanded;               /* the batches that expand() has decoded */
    _Atomic(const st_texts *) batches[]; /* NULL: not loaded */
};

/* ---- sharing ---- */

static pthread_mutex_t listing = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static _Atomic(st_key_directory *) listed; /* the one that was opened last comes first */

static void lock_listing(void)
{
    PF_ALWAYS(pthread_mutex_lock(&listing) == 0);
}

static void unlock_listing(void)
{
    PF_ALWAYS(pthread_mutex_unlock(&listing) == 0);
}

static void hold_over_forks(void)
{
    PF_ALWAYS(pthread_atfork(lock_listing, unlock_listing, unlock_listing) == 0);
}

static void destroy(st_key_directory *directory)
{
    st_fragment_close(directory->file);
    st_unpacked_remove(directory->expanded.unpacked);
    st_ipc_owned_free(&directory->expanded);
    PF_ALWAYS(pthread_mutex_destroy(&directory->mutex) == 0);
    free(directory);
}

typedef enum unlisting { SURPLUS_IDLE, IDLE_OF_VOLUME, ALL_OF_VOLUME } unlisting;

/* Is called with the lock, and releases it. */
static void unlist(unlisting which, const pf_volume *volume)
{
    st_key_directory *kept = NULL, **last = &kept, *closed = NULL;
    uint32_t idle = 0;

    for (st_key_directory *at = listed, *next; at; at = next) {
        const bool is_idle = at->holds == 0, is_chosen = at->volume == volume && (is_idle || which == ALL_OF_VOLUME);
        next = at->next;
        if (which == SURPLUS_IDLE ? !is_idle || ++idle <= IDLE_MAX : !is_chosen) {
            *last = at;
            last = &at->next;
        } else if (is_idle) {
            at->next = closed;
            closed = at;
        } else {
            at->volume = NULL;
        }
    }
    *last = NULL;
    listed = kept;
    unlock_listing();
    for (st_key_directory *next; closed; closed = next) {
        next = closed->next;
        destroy(closed);
    }
}

static void unlist_volume(unlisting which, const pf_volume *volume)
{
    if (!listed) /* most graphs have no directory, and then no snapshot takes the lock */
        return;
    lock_listing();
    unlist(which, volume);
}

void st_directories_trim(const pf_volume *volume)
{
    unlist_volume(IDLE_OF_VOLUME, volume);
}

void st_directories_forget(const pf_volume *volume)
{
    unlist_volume(ALL_OF_VOLUME, volume);
}

static st_key_directory *hold_listed(const pf_volume *volume, uint64_t table, const st_directory_ref *ref)
{
    PF_ALWAYS(pthread_once(&once, hold_over_forks) == 0);
    lock_listing();
    st_key_directory *found = listed;
    while (found && !(found->volume == volume && found->table == table && st_directory_refs_equal(&found->ref, ref)))
        found = found->next;
    if (found)
        found->holds++;
    unlock_listing();
    return found;
}

void st_directory_close(st_key_directory *directory)
{
    if (!directory)
        return;
    lock_listing();
    const bool is_abandoned = --directory->holds == 0 && !directory->volume;
    unlist(SURPLUS_IDLE, NULL);
    if (is_abandoned)
        destroy(directory);
}

/* ---- opening ---- */

st_fragment_info st_directory_info(const st_directory_ref *ref)
{
    st_fragment_info info = {.rows = ref->keys, .bytes = ref->bytes, .footer = ref->footer};

    memcpy(info.name, ref->name, sizeof ref->name);
    return info;
}

static sluice_status check_shape(const st_fragment *file, sluice_error *err)
{
    bool is_valid = file->form.is_packed && !file->thin && file->columns == 1 && !file->specs[0].nullable &&
                    (file->specs[0].type == ST_STRING || file->specs[0].type == ST_BYTES);

    for (uint32_t i = 0; is_valid && i < file->batch_count; i++)
        is_valid = file->batches[i].first_row == (uint64_t)i * ST_DIRECTORY_BATCH &&
                   file->batches[i].rows <= ST_DIRECTORY_BATCH;
    return is_valid ? SLUICE_OK : st_sealed_damaged(err, file->path, "it is not a key directory");
}

static sluice_status open_unlisted(pf_volume *volume, uint64_t table, const st_directory_ref *ref, st_fetch mode,
                                   st_key_directory **ret_directory, sluice_error *err)
{
    const st_fragment_info info = st_directory_info(ref);
    st_fragment *file = NULL;

    PF_TRY(st_fragment_open_like(volume, table, &info, NULL, mode, &file, err));
    const sluice_status status = check_shape(file, err);
    st_key_directory *directory =
        status == SLUICE_OK ? calloc(1, sizeof *directory + file->batch_count * sizeof *directory->batches) : NULL;
    if (!directory) {
        st_fragment_close(file);
        return status == SLUICE_OK ? pf_fail_memory(err) : status;
    }
    *directory = (st_key_directory){.holds = 1, .table = table, .ref = *ref, .file = file, .type = file->specs[0].type};
    PF_ALWAYS(pthread_mutex_init(&directory->mutex, NULL) == 0);
    *ret_directory = directory;
    return SLUICE_OK;
}

sluice_status st_directory_open(pf_volume *volume, uint64_t table, const st_directory_ref *ref, st_fetch mode,
                                st_key_directory **ret_directory, sluice_error *err)
{
    st_key_directory *directory = hold_listed(volume, table, ref);

    if (!directory) {
        PF_TRY(open_unlisted(volume, table, ref, mode, &directory, err));
        lock_listing();
        directory->volume = volume;
        directory->next = listed;
        listed = directory;
        unlock_listing();
    }
    *ret_directory = directory;
    return SLUICE_OK;
}

sluice_status st_directory_substitute(const pf_volume *volume, pf_volume *source, uint64_t table,
                                      const st_directory_ref *ref, st_key_directory **ret_directory, sluice_error *err)
{
    st_key_directory *directory = NULL;

    PF_TRY(open_unlisted(source, table, ref, ST_FETCH_WHOLE, &directory, err));
    st_fragment_set_volume(directory->file, NULL);
    PF_ALWAYS(pthread_once(&once, hold_over_forks) == 0);
    lock_listing();
    directory->volume = volume;
    directory->next = listed; /* so it hides a damaged one that is open */
    listed = directory;
    unlock_listing();
    *ret_directory = directory;
    return SLUICE_OK;
}

/* ---- batches ---- */

/* With the mutex. */
static sluice_status load_batches(st_key_directory *directory, uint32_t first, uint32_t last, sluice_error *err)
{
    st_fragment *file = directory->file;

    PF_TRY(st_ranged_fetch(&file->map, fg_column_range(file, first, last, 0), err));
    for (uint32_t i = first; i <= last; i++) {
        const st_packed *packed = NULL;
        PF_TRY(fg_open_packed(file, i, 0, &packed, err));
        if (!packed || packed->header.form != ST_PACK_TEXTS)
            return st_sealed_damaged(err, file->path, "batch %u has no packed keys", i);
        directory->batches[i] = &packed->texts;
    }
    return SLUICE_OK;
}

sluice_status st_directory_load(st_key_directory *directory, pf_volume *volume, uint64_t first, uint64_t end,
                                sluice_error *err)
{
    if (first >= end || end > directory->ref.keys)
        return st_sealed_damaged(err, directory->file->path, "it has no key of rank %llu", (unsigned long long)first);
    uint32_t batch = (uint32_t)(first / ST_DIRECTORY_BATCH);
    const uint32_t last = (uint32_t)((end - 1) / ST_DIRECTORY_BATCH);
    while (batch <= last && directory->batches[batch])
        batch++;
    if (batch > last)
        return SLUICE_OK;
    PF_ALWAYS(pthread_mutex_lock(&directory->mutex) == 0);
    st_fragment_set_volume(directory->file, volume);
    const sluice_status status = load_batches(directory, batch, last, err);
    st_fragment_set_volume(directory->file, NULL);
    PF_ALWAYS(pthread_mutex_unlock(&directory->mutex) == 0);
    return status;
}

sluice_status st_directory_fetch(st_key_directory *directory, pf_volume *volume, sluice_error *err)
{
    st_fragment *file = directory->file;

    PF_ALWAYS(pthread_mutex_lock(&directory->mutex) == 0);
    st_fragment_set_volume(file, volume);
    const sluice_status status = st_ranged_fetch(&file->map, (st_byte_range){0, file->map.length}, err);
    st_fragment_set_volume(file, NULL);
    PF_ALWAYS(pthread_mutex_unlock(&directory->mutex) == 0);
    return status;
}

static inline sluice_status find_batch(st_key_directory *directory, pf_volume *volume, uint64_t rank,
                                       const st_texts **ret_batch, sluice_error *err)
{
    if (rank >= directory->ref.keys || !directory->batches[rank / ST_DIRECTORY_BATCH])
        PF_TRY(st_directory_load(directory, volume, rank, rank + 1, err));
    *ret_batch = directory->batches[rank / ST_DIRECTORY_BATCH];
    return SLUICE_OK;
}

/* ---- keys ---- */

uint64_t st_directory_hash(const st_key_directory *directory, uint64_t rank)
{
    const st_texts *batch = directory->batches[rank / ST_DIRECTORY_BATCH];
    uint8_t text[ST_KEY_BYTES_MAX + ST_PACK_SLACK];
    int32_t offsets[2] = {0, 0};
    st_text_output out = {offsets, text, text, text + ST_KEY_BYTES_MAX};
    const st_column key = {.type = directory->type, .length = 1, .offsets = offsets, .data = text}, *members = &key;

    PF_ASSERT(batch);
    (void)st_texts_decode(batch, st_texts_locate(batch, rank % ST_DIRECTORY_BATCH), &out);
    return st_key_hash_row(&members, 1, 0);
}

typedef struct search {
    uint64_t low, end; /* the ranks that remain */
    uint64_t from, to; /* the hashes just outside them */
    bool is_equal;     /* the key of rank `low` has the hash */
} search;

/* Hashes are spread evenly, so about five guesses by proportion find one. Keys that were chosen otherwise are bisected. */
static sluice_status search_hash(st_key_directory *directory, pf_volume *volume, uint64_t hash, search *ret_found,
                                 sluice_error *err)
{
    enum { GUESSES = 12 };
    search range = {0, directory->ref.keys, 0, UINT64_MAX, false};

    for (unsigned guesses = 0; range.low < range.end; guesses++) {
        const uint64_t count = range.end - range.low;
        const double share =
            guesses < GUESSES ? (double)(hash - range.from) / ((double)(range.to - range.from) + 1) : 0.5;
        const uint64_t rank = share < 1 ? range.low + (uint64_t)(share * (double)count) : range.end - 1;
        const st_texts *batch = NULL;
        PF_TRY(find_batch(directory, volume, rank, &batch, err));
        const uint64_t found = st_directory_hash(directory, rank);
        if (found == hash)
            range = (search){rank, rank, .is_equal = true};
        else if (found < hash)
            range = (search){rank + 1, range.end, found, .to = range.to};
        else
            range = (search){range.low, rank, range.from, .to = found};
    }
    *ret_found = range;
    return SLUICE_OK;
}

sluice_status st_directory_find(st_key_directory *directory, pf_volume *volume, uint64_t hash, uint64_t *ret_rank,
                                bool *ret_is_equal, sluice_error *err)
{
    static thread_local struct { /* every adjacency file of the table asks the same */
        pf_sha256 footer;
        uint64_t hash;
        search found;
    } last;

    if (last.hash != hash || !pf_sha256_equal(&last.footer, &directory->ref.footer)) {
        PF_TRY(search_hash(directory, volume, hash, &last.found, err));
        last.footer = directory->ref.footer;
        last.hash = hash;
    }
    *ret_rank = last.found.low;
    *ret_is_equal = last.found.is_equal;
    return SLUICE_OK;
}

sluice_status st_directory_measure(st_key_directory *directory, pf_volume *volume, const uint64_t *ranks,
                                   uint64_t count, uint64_t *ret_bytes, sluice_error *err)
{
    *ret_bytes = 0;
    for (uint64_t i = 0; i < count; i++) {
        const st_texts *batch = NULL;
        PF_TRY(find_batch(directory, volume, ranks[i], &batch, err));
        *ret_bytes += st_texts_measure(batch, st_texts_locate(batch, ranks[i] % ST_DIRECTORY_BATCH));
    }
    return SLUICE_OK;
}

/* With the mutex. A batch stays as it is if it is malformed, or if memory is short. */
static void expand_batch(st_key_directory *directory, uint32_t number)
{
    const st_texts *packed = directory->batches[number];

    if (!packed || packed->coding != ST_TEXT_SYMBOLS)
        return;
    const size_t offset_bytes = ((size_t)packed->count + 1) * sizeof(int32_t);
    st_texts *plain =
        st_ipc_owned_add(&directory->expanded, sizeof *plain + offset_bytes + packed->plain_bytes + ST_PACK_SLACK);
    if (!plain)
        return;
    int32_t *offsets = (void *)(plain + 1);
    uint8_t *data = (uint8_t *)offsets + offset_bytes;
    offsets[0] = 0;
    if (!st_texts_read(packed, 0, packed->count, &(st_text_output){offsets, data, data, data + packed->plain_bytes}))
        return;
    *plain = (st_texts){ST_TEXT_VERBATIM,
                        packed->count,
                        packed->plain_bytes,
                        packed->plain_bytes,
                        {(const uint8_t *)offsets, .scale = 1, .width = 32},
                        .stored = data};
    directory->batches[number] = plain;
}

/* Copying a key is four times as fast as decoding its symbols. So once passes have gathered as many keys as there are, all are decoded. */
static void expand_if_due(st_key_directory *directory, uint64_t count)
{
    const uint64_t before = atomic_fetch_add(&directory->gathered, count), keys = directory->ref.keys;
    const st_fragment *file = directory->file;

    if (before > keys || before + count <= keys)
        return;
    if (file->form.plain_bytes > st_unpacked_budget() / BUDGET_PART || st_unpacked_is_over_budget())
        return;
    PF_ALWAYS(pthread_mutex_lock(&directory->mutex) == 0);
    directory->expanded.keeps_many = file->form.plain_bytes >= FG_LARGE_FILE_BYTES;
    for (uint32_t i = 0; i < file->batch_count; i++)
        expand_batch(directory, i);
    st_unpacked_add(directory->expanded.unpacked);
    PF_ALWAYS(pthread_mutex_unlock(&directory->mutex) == 0);
}

sluice_status st_directory_gather(st_key_directory *directory, pf_volume *volume, const uint64_t *ranks, uint64_t count,
                                  st_text_output *out, sluice_error *err)
{
    const st_texts *batches[AT_ONCE];
    st_datum stored[AT_ONCE];
    st_text_output to = *out;

    if (count > ST_FEW_ROWS)
        expand_if_due(directory, count);
    for (uint64_t done = 0, some; done < count; done += some) {
        some = count - done < AT_ONCE ? count - done : AT_ONCE;
        for (uint64_t i = 0; i < some; i++) {
            PF_TRY(find_batch(directory, volume, ranks[done + i], &batches[i], err));
            stored[i] = st_texts_locate(batches[i], ranks[done + i] % ST_DIRECTORY_BATCH);
            __builtin_prefetch(stored[i].bytes);
            __builtin_prefetch(stored[i].bytes ? (const char *)stored[i].bytes + stored[i].length : NULL);
        }
        for (uint64_t i = 0; i < some; i++)
            if (!st_texts_decode(batches[i], stored[i], &to))
                return st_sealed_damaged(err, directory->file->path,
                                         "a key is malformed, or longer than its edge says");
    }
    *out = to;
    return SLUICE_OK;
}

static sluice_status verify_order(st_key_directory *directory, pf_volume *volume, sluice_error *err)
{
    PF_TRY(st_directory_load(directory, volume, 0, directory->ref.keys, err));
    for (uint64_t rank = 0, previous = 0; rank < directory->ref.keys; rank++) {
        const uint64_t hash = st_directory_hash(directory, rank);
        if (rank > 0 && hash <= previous)
            return st_sealed_damaged(err, directory->file->path, "key %llu is out of order", (unsigned long long)rank);
        previous = hash;
    }
    return SLUICE_OK;
}

sluice_status st_directory_verify(pf_volume *volume, uint64_t table, const st_directory_ref *ref, sluice_error *err)
{
    st_key_directory *directory = NULL;

    PF_TRY(open_unlisted(volume, table, ref, ST_FETCH_WHOLE, &directory, err));
    sluice_status status = st_fragment_verify(directory->file, err);
    if (status == SLUICE_OK)
        status = verify_order(directory, volume, err);
    destroy(directory);
    return status;
}
