/*
 * The index files that a handle keeps open, so that a query neither maps nor checks them again.
 *
 * A file is known by its definition's digest and its fragment's, so an entry is never out of date, on any branch. The
 * least recently used entries go when there are too many, and all go when they have been idle for long, which frees the
 * space of files that gc has removed. A damaged file stays until it is replaced: a reader that starts again must not
 * meet it twice.
 *
 * Whatever prevents opening a file makes it count as missing, since reading the fragment instead reports any real fault.
 */
#include "platform/process/memory.h"
#include "platform/volume/allowance.h"
#include "platform/volume/mappings.h"
#include "store/bucket/bucket.h"
#include "store/graph/caches.h"
#include "store/index/internal.h"
#include "store/state/tail.h"

#define FILES_MAX   16384u
#define MAPPED_MAX  (UINT64_C(16) << 30)
#define BUILT_MAX   (UINT64_C(256) << 20)
#define BUILT_SHARE 4u /* of the available memory, if that is less */
#define IDLE_NS     INT64_C(600000000000)
#define LISTING_NS  INT64_C(5000000000) /* for so long a listing proves that an object store lacks a file */
#define SMALL_ROWS  256u                /* fewer are always scanned */
#define MISSES_MAX  32u                 /* scans of a fragment, which cost about as much as indexing it */

typedef struct kept_file {
    pf_xxh128 key; /* first, so that a key compares like an entry */
    st_index_file *file;
    int64_t used_ns;
    uint64_t tail; /* the same for this index of all versions of a tail; 0 for another fragment */
} kept_file;

typedef struct cache {
    PF_ARRAY(kept_file) files; /* by key */
    uint64_t mapped, built;    /* bytes */
    uint64_t built_max;
    pf_budget *budget; /* counts the built ones */
    pf_cache evictable;
    int64_t swept_ns;
    st_index_listing listing; /* of an object store */
    int64_t listed_ns;        /* 0: never */
    uint64_t listed_sequence;
    uint8_t misses[4096]; /* by a hash of the key; a collision only moves a build */
} cache;

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(pf_xxh128));
}

static void release(void *data)
{
    cache *all = data;
    for (size_t i = 0; i < all->files.count; i++)
        st_index_close(all->files.items[i].file);
    if (all->built > 0)
        pf_budget_release(all->budget, all->built);
    pf_cache_unregister(&all->evictable);
    free(all->files.items);
    free(all->listing.items);
    free(all);
}

static uint64_t *total_of(cache *all, const st_index_file *file)
{
    return file->built ? &all->built : &all->mapped;
}

static void forget(cache *all, kept_file *kept)
{
    *total_of(all, kept->file) -= kept->file->map.length;
    if (kept->file->built)
        pf_budget_release(all->budget, kept->file->map.length);
    st_index_close(kept->file);
    memmove(kept, kept + 1, (size_t)(all->files.items + --all->files.count - kept) * sizeof *kept);
}

/* A reader that has one open keeps it alive. */
static void evict_built(void *context)
{
    cache *all = context;
    for (size_t i = all->files.count; i-- > 0;)
        if (all->files.items[i].file->built && !all->files.items[i].file->damaged)
            forget(all, &all->files.items[i]);
}

static bool is_full(const cache *all, const st_index_file *more)
{
    return all->files.count >= FILES_MAX ||
           (more->built ? all->built + more->map.length > all->built_max
                        : all->mapped + more->map.length > MAPPED_MAX || pf_mappings_over_budget());
}

/* False if the file cannot be kept. */
static bool make_room(cache *all, const st_index_file *more, int64_t now)
{
    for (size_t i = now - all->swept_ns > IDLE_NS ? all->files.count : 0; i-- > 0; all->swept_ns = now)
        if (now - all->files.items[i].used_ns > IDLE_NS && !all->files.items[i].file->damaged)
            forget(all, &all->files.items[i]);
    if (more->built && all->built_max == 0) {
        const uint64_t share = pf_memory_available() / BUILT_SHARE;
        all->built_max = share < BUILT_MAX ? share : BUILT_MAX;
    }
    if (more->built && more->map.length > all->built_max)
        return false;
    while (is_full(all, more)) {
        kept_file *oldest = NULL;
        for (size_t i = 0; i < all->files.count; i++) {
            kept_file *kept = &all->files.items[i];
            if (!kept->file->damaged && (all->files.count >= FILES_MAX || !kept->file->built == !more->built) &&
                (!oldest || kept->used_ns < oldest->used_ns))
                oldest = kept;
        }
        if (!oldest)
            break;
        forget(all, oldest);
    }
    return true;
}

static kept_file *find(const cache *all, pf_xxh128 key)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&all->files, &key, by_key);
    return at < all->files.count && pf_xxh128_equal(all->files.items[at].key, key) ? &all->files.items[at] : NULL;
}

/* Otherwise a search after each commit would fill the cache with the indexes of shorter tails. */
static void forget_tail(cache *all, uint64_t tail)
{
    for (size_t i = tail ? all->files.count : 0; i-- > 0;)
        if (all->files.items[i].tail == tail)
            forget(all, &all->files.items[i]);
}

/* Closes the file on failure. */
static sluice_status keep(cache *all, pf_xxh128 key, uint64_t tail, st_index_file **file, sluice_error *err)
{
    const int64_t now = pf_monotonic_ns();
    forget_tail(all, tail);
    if (!make_room(all, *file, now))
        return SLUICE_OK;
    if (find(all, key))
        forget(all, find(all, key));
    if (PF_ARRAY_RESERVE(&all->files, 1, err) != SLUICE_OK) {
        st_index_close(*file);
        *file = NULL;
        return SLUICE_RESOURCE_LIMIT;
    }
    const size_t at = PF_ARRAY_LOWER_BOUND(&all->files, &key, by_key);
    memmove(all->files.items + at + 1, all->files.items + at, (all->files.count++ - at) * sizeof(kept_file));
    all->files.items[at] = (kept_file){key, *file, now, tail};
    *total_of(all, *file) += (*file)->map.length;
    if ((*file)->built) {
        pf_budget_reserve(all->budget, (*file)->map.length);
        pf_cache_register(&all->evictable, all->budget, evict_built, all);
    }
    (*file)->shares++;
    return SLUICE_OK;
}

/* Rows in the log may have no footer. */
static pf_xxh128 key_of(const st_index *index, const st_fragment_info *fragment)
{
    PF_ASSERT(!fragment->attached || fragment->content);
    const pf_xxh128 halves[] = {index->digest,
                                fragment->attached
                                    ? pf_xxh128_of(fragment->content, fragment->bytes)
                                    : pf_xxh128_of(ix_footer_of(index, fragment), sizeof fragment->footer),
                                {fragment->rows, 0}};
    return pf_xxh128_of(halves, sizeof halves);
}

/* On an object store, one listing answers for all files: asking for each missing one would cost a request. */
static const st_index_entry *find_listed(cache *all, st_graph *graph, const char *path)
{
    const uint64_t sequence = st_bucket_sequence(st_graph_volume(graph));
    if (!st_index_listed(&all->listing, path) &&
        (all->listed_ns == 0 || sequence != all->listed_sequence || pf_monotonic_ns() - all->listed_ns > LISTING_NS)) {
        (void)st_index_list(graph, &all->listing, NULL);
        all->listed_ns = pf_monotonic_ns();
        all->listed_sequence = sequence;
    }
    return st_index_listed(&all->listing, path);
}

/* `damaged` is the file that was found at this path before, or NULL. */
static st_index_file *open_stored(cache *all, const st_index *index, const st_fragment_info *fragment,
                                  const st_index_file *damaged)
{
    pf_volume *volume = st_graph_volume(index->graph);
    st_index_file *file = NULL;
    char path[ST_INDEX_PATH];
    pf_stat stat;

    if (!st_index_wants_file(index, fragment))
        return NULL;
    st_index_path(index, fragment->name, path);
    if (!st_is_bucket(volume)) {
        if (!damaged || (pf_stat_path(volume, path, &stat, NULL) == SLUICE_OK && stat.inode != damaged->inode))
            (void)ix_file_map(index, fragment, &file, NULL);
        return file;
    }
    if (damaged)
        (void)st_bucket_evict(volume, path); /* perhaps only the copy is */
    const st_index_entry *listed = damaged ? NULL : find_listed(all, index->graph, path);
    if (listed && ix_file_open_listed(index, fragment, listed->bytes, &file, NULL) == SLUICE_CORRUPT &&
        st_bucket_repair_copy(volume, path))
        (void)ix_file_map(index, fragment, &file, NULL);
    return file;
}

static sluice_status append(void *context, const void *bytes, size_t length, sluice_error *err)
{
    return pf_buffer_append(context, bytes, length, err);
}

/* Stores a declared file if this handle may write and no quota applies, so that it is built only once. The
 * replacement of a damaged file stays in memory, where the same fault cannot recur. */
static sluice_status build(const st_index *index, const st_fragment_info *fragment, bool was_damaged,
                           st_index_file **ret_file, sluice_error *err)
{
    pf_buffer bytes = {0};
    if (!was_damaged && index->def->name[0] && st_index_wants_file(index, fragment) &&
        st_graph_access(index->graph) == PF_WRITE && pf_allowance_quota() == 0 &&
        st_index_store(index, fragment, NULL) == SLUICE_OK && ix_file_map(index, fragment, ret_file, NULL) == SLUICE_OK)
        return SLUICE_OK;
    sluice_status status = ix_build(index, fragment, append, &bytes, err);
    if (status == SLUICE_OK)
        status = ix_file_copy(index, fragment, bytes.data, bytes.length, ret_file, err);
    pf_buffer_free(&bytes);
    return status;
}

/* Nothing is built for a cache that is filling up: a pass over the fragments would evict each file before its next use. */
static bool is_missed_often(cache *all, pf_xxh128 key)
{
    return ++all->misses[pf_xxh64_of(&key, sizeof key) % sizeof all->misses] % MISSES_MAX == 0 &&
           all->built <= all->built_max / 2 && pf_budget_has_room(all->budget, 0);
}

typedef enum building { NEVER, IF_MISSED_OFTEN, IF_MISSING } building;

static sluice_status open_file(const st_index *index, const st_fragment_info *fragment, building builds,
                               st_index_file **ret_file, sluice_error *err)
{
    cache *all = st_graph_keep(index->graph, ST_KEPT_INDEXES, sizeof(cache), release);
    if (!all)
        return pf_fail_memory(err);
    all->budget = st_graph_budget(index->graph, PF_FOR_INDEXES);
    const pf_xxh128 key = key_of(index, fragment);
    kept_file *kept = find(all, key);
    if (kept && !kept->file->damaged) {
        kept->used_ns = pf_monotonic_ns();
        kept->file->shares++;
        *ret_file = kept->file;
        return SLUICE_OK;
    }
    *ret_file = open_stored(all, index, fragment, kept ? kept->file : NULL);
    if (!*ret_file && builds == IF_MISSING)
        PF_TRY(build(index, fragment, kept != NULL, ret_file, err));
    else if (!*ret_file && builds == IF_MISSED_OFTEN && index->def->name[0] && is_missed_often(all, key))
        (void)build(index, fragment, kept != NULL, ret_file, NULL); /* else it is still missing */
    const uint64_t origin = st_tail_origin(fragment);
    return *ret_file ? keep(all, key, origin ? origin ^ index->digest.low : 0, ret_file, err) : SLUICE_OK;
}

sluice_status st_index_open(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                            sluice_error *err)
{
    *ret_file = NULL;
    const bool may_exist = st_index_wants_file(index, fragment) ||
                           (index->def->kind == ST_INDEX_SORTED && !fragment->attached && fragment->rows >= SMALL_ROWS);
    return may_exist ? open_file(index, fragment, IF_MISSED_OFTEN, ret_file, err) : SLUICE_OK;
}

sluice_status st_index_open_or_build(const st_index *index, const st_fragment_info *fragment, st_index_file **ret_file,
                                     sluice_error *err)
{
    *ret_file = NULL;
    return open_file(index, fragment, IF_MISSING, ret_file, err);
}

sluice_status st_index_open_any_layout(const st_index *index, const st_fragment_info *fragment,
                                       st_index_file **ret_file, sluice_error *err)
{
    st_index earlier;
    *ret_file = NULL;
    PF_TRY(open_file(index, fragment, NEVER, ret_file, err));
    if (!*ret_file && st_index_earlier(index, &earlier))
        PF_TRY(open_file(&earlier, fragment, NEVER, ret_file, err));
    return *ret_file ? SLUICE_OK : open_file(index, fragment, IF_MISSING, ret_file, err);
}
