/*
 * How the tasks of a binding pass many small entries on to other tasks, by hash.
 *
 * A task writes a *list*: a file of runs, each sorted into the same partitions. A task of the next phase gathers one partition from
 * all lists and sorts it into a hash table. That table is either used at once, or written as a file of an *index*, which all workers
 * map. So no process holds more than a run or a partition in memory.
 *
 * Entries are sorted by hash, check and place. Two values are taken for equal if their 88 bits of hash are.
 * Crash rule: these are scratch files of the attempt. If a task runs twice, the first file of each name counts. Both
 * runs write the same bytes, except in the log of sought values, where either is complete (bind_forget_searches).
 */
#ifndef OPS_INPUT_BIND_EXCHANGE_H
#define OPS_INPUT_BIND_EXCHANGE_H

#include "platform/array.h"
#include "platform/digest.h"
#include "worker/sink/spool.h"

/* ---- files ---- */

typedef struct bind_file { /* written piece by piece; it exists only if it has bytes */
    const wk_spool *spool;
    char name[WK_SPOOL_NAME];
    wk_spool_file file;
    pf_buffer pending;
    bool has_lost; /* after its end: another run of the task has published the file first */
} bind_file;

/* Names the files of a binding. All start with the same prefix for its number. */
void bind_file_name(uint32_t binding, const char *kind, uint32_t task, char ret_name[WK_SPOOL_NAME]);
void bind_file_begin(bind_file *file, const wk_spool *spool, uint32_t binding, const char *kind, uint32_t task);
sluice_status bind_file_put(bind_file *file, const void *bytes, size_t length, sluice_error *err);
static inline uint64_t bind_file_length(const bind_file *file)
{
    return file->file.length + file->pending.length;
}
/* Publishes it if `status` is SLUICE_OK, and otherwise removes it and returns that status. Safe on a zeroed one. */
sluice_status bind_file_end(bind_file *file, sluice_status status, sluice_error *err);
sluice_status bind_fail_missing_file(sluice_error *err); /* or a truncated one */
/* The map is empty if there is no such file. */
sluice_status bind_file_map(const wk_spool *spool, uint32_t binding, const char *kind, uint32_t task, pf_map *ret_map,
                            sluice_error *err);
sluice_status bind_files_remove(const wk_spool *spool, uint32_t binding, sluice_error *err);

/* ---- entries ---- */

typedef struct bind_entry { /* what `kind` and the members after it mean depends on the list (binder.h) */
    uint64_t hash;
    uint64_t check : 24, kind : 4, rule : 20, type : 16;
    uint64_t place, key;
} bind_entry;

static inline bind_entry bind_entry_of(const void *bytes, size_t length)
{
    const pf_xxh128 hash = pf_xxh128_of(bytes, length);
    return (bind_entry){hash.low, .check = hash.high & 0xFFFFFF};
}

static inline bool bind_entries_match(const bind_entry *a, const bind_entry *b)
{
    return a->hash == b->hash && a->check == b->check;
}

typedef struct bind_entries { /* borrowed */
    const bind_entry *items;
    size_t count;
} bind_entries;

uint32_t bind_partitions_for(uint64_t entries); /* at least 1 */

/* ---- lists ---- */

typedef struct bind_list {
    bind_file file;
    uint32_t partitions;
    PF_ARRAY(bind_entry) run;
    uint64_t count;
} bind_list;

sluice_status bind_list_flush(bind_list *list, sluice_error *err);
#define BIND_RUN_ENTRIES (1u << 16)
static inline sluice_status bind_list_add(bind_list *list, bind_entry entry, sluice_error *err)
{
    list->count++;
    PF_TRY(PF_ARRAY_PUSH(&list->run, err, entry));
    return list->run.count < BIND_RUN_ENTRIES ? SLUICE_OK : bind_list_flush(list, err);
}
sluice_status bind_list_end(bind_list *list, sluice_status status, sluice_error *err); /* as bind_file_end */

/* ---- tables and indexes ---- */

typedef struct bind_table { /* of one partition */
    const uint32_t *starts; /* of its buckets, and then their end */
    const bind_entry *entries;
    uint32_t buckets, count;
    uint64_t first; /* the number of its first entry in an index */
    void *block;    /* if it was gathered */
    size_t bytes;
    pf_map map; /* if it was read */
} bind_table;

typedef struct bind_exchange { /* the lists of one kind */
    const wk_spool *spool;
    uint32_t binding;
    const char *kind;
    uint32_t tasks, partitions;
    uint32_t span;    /* the adjacent partitions of the lists that form one of a table; it divides `partitions` */
    bool has_repeats; /* several tasks may list one entry, which a table then holds once */
} bind_exchange;

/* Lists are partitioned for the most entries that they could have. This sets `span` to suit those that they do have. */
void bind_exchange_fit(bind_exchange *lists, uint64_t entries);
static inline uint32_t bind_table_count(const bind_exchange *lists)
{
    return lists->partitions / lists->span;
}

/* Free the table also on failure. */
sluice_status bind_table_gather(const bind_exchange *lists, uint32_t partition, bind_table *ret_table,
                                sluice_error *err);
void bind_table_free(bind_table *table);
/* Once every partition has a result, so that no task will gather them again. */
sluice_status bind_lists_remove(const bind_exchange *lists, sluice_error *err);

typedef struct bind_index { /* zeroed: empty */
    bind_table *tables;
    uint32_t partitions;
    uint64_t count; /* of entries */
} bind_index;

sluice_status bind_index_write(const bind_exchange *lists, uint32_t partition, sluice_error *err);
/* After all partitions are written. Close it also on failure. */
sluice_status bind_index_open(const bind_exchange *lists, bind_index *ret_index, sluice_error *err);
void bind_index_close(bind_index *index);

/* ---- probes, of which each row makes several ---- */

#define BIND_FEW_ENTRIES 8u /* are searched and sorted one by one */

static inline uint32_t bind_partition_of(uint64_t hash, uint32_t partitions)
{
    return (uint32_t)((hash >> 32) * partitions >> 32);
}

static inline uint32_t bind_bucket_of(uint64_t hash, uint32_t buckets)
{
    return (uint32_t)((hash & UINT32_MAX) * buckets >> 32);
}

static inline const bind_table *bind_table_of(const bind_index *index, uint64_t hash) /* the index is not empty */
{
    return &index->tables[bind_partition_of(hash, index->partitions)];
}

static inline bind_entries bind_index_bucket(const bind_index *index, uint64_t hash)
{
    if (index->partitions == 0)
        return (bind_entries){0};
    const bind_table *table = bind_table_of(index, hash);
    const uint32_t *start = &table->starts[bind_bucket_of(hash, table->buckets)];
    return (bind_entries){table->entries + start[0], start[1] - start[0]};
}

bind_entries bind_search_bucket(bind_entries bucket, const bind_entry *sought);

/* The entries that match this one. They are valid until the index is closed. */
static inline bind_entries bind_index_find(const bind_index *index, const bind_entry *sought)
{
    const bind_entries bucket = bind_index_bucket(index, sought->hash);
    size_t before = 0, equal = 0;

    if (bucket.count == 0)
        return (bind_entries){0};
    /* Counting needs no branches, which would be mispredicted. */
    for (size_t i = 0; i < bucket.count && i < BIND_FEW_ENTRIES; i++) {
        before += bucket.items[i].hash < sought->hash;
        equal += bucket.items[i].hash == sought->hash;
    }
    if (bucket.count > BIND_FEW_ENTRIES || equal > 1)
        return bind_search_bucket(bucket, sought);
    return (bind_entries){bucket.items + before, equal && bucket.items[before].check == sought->check};
}

/* GCC removes a call to a function that does nothing but prefetch. The empty statement counts as an effect. */
static inline void bind_prefetch(const void *address)
{
    __builtin_prefetch(address);
    __asm__ volatile("");
}

/* Called in this order some time before bind_index_find, these let its two cache misses overlap with other work. */
static inline void bind_index_prefetch_bucket(const bind_index *index, uint64_t hash)
{
    const bind_table *table = index->partitions ? bind_table_of(index, hash) : NULL;

    if (table)
        bind_prefetch(&table->starts[bind_bucket_of(hash, table->buckets)]);
}

static inline void bind_index_prefetch_entries(const bind_index *index, uint64_t hash)
{
    const bind_entries bucket = bind_index_bucket(index, hash);

    if (bucket.count == 0)
        return;
    bind_prefetch(bucket.items);
    bind_prefetch(&bucket.items[bucket.count - 1]);
}

#endif
