/*
 * The memory ledger counts the heap that each consumer of a statement holds, and decides which may take more.
 *
 * A handle has a ledger for the caches that outlive its statements. Each statement has another, whose parent that is, and
 * the statement's limit applies to their sum. A consumer is one of three kinds:
 *
 *   required   it gets its memory, and caches are evicted to make room
 *   spilling   likewise, but beyond its ceiling or the statement's room it continues in mapped temporary files
 *   optional   it only saves time, so it evicts nothing. Without room it uses such files, or a slower method
 *
 * Invariants:
 *   1. The ledger decides only where bytes are kept, and never refuses a statement. That is left to qy_check_limits,
 *      which omits optional memory.
 *   2. Caches are evicted only by pf_ledger_make_room and pf_ledger_evict, which an arena of the first two kinds calls as it
 *      grows. Code that points into a cache across such a call must pin its consumer.
 *   3. A consumer that was evicted gets no more room in that statement, so it is not rebuilt and evicted in turn.
 *   4. A ledger belongs to the thread that is using its handle, and never evicts the caches of another handle.
 */
#ifndef PLATFORM_LEDGER_H
#define PLATFORM_LEDGER_H

#include <stddef.h>
#include <stdint.h>

#define PF_SPILL_FACTOR 64                    /* temporary files may take so many times the limit */
#define PF_CACHE_MAX    (UINT64_C(256) << 20) /* of one kind of cache in a handle, whatever the limit */

typedef enum pf_consumer {
    PF_FOR_VALUES,
    PF_FOR_RESULT,
    PF_FOR_WRITES,
    PF_FOR_SORTS,
    PF_FOR_JOINS,
    PF_FOR_ALGORITHMS,
    /* The optional ones, in the order of eviction: */
    PF_FOR_NOTES,
    PF_FOR_LOOKUPS,
    PF_FOR_COLUMNS,
    PF_FOR_LISTS,
    PF_FOR_REPEATS,
    PF_FOR_VECTORS,
    PF_FOR_MEMOS,
    PF_FOR_SUBQUERIES,
    PF_FOR_TOPOLOGIES,
    PF_FOR_INDEXES,
    PF_CONSUMERS
} pf_consumer;
#define PF_BIT_OF(consumer) (UINT32_C(1) << (consumer))

typedef struct pf_cache { /* a member of a cache's own struct; a zeroed one is not registered */
    struct pf_cache *next, **link;
    void (*evict)(void *context); /* frees the heap that it can, and may unregister only this cache */
    void *context;
} pf_cache;

typedef struct pf_budget { /* one consumer's line in a ledger */
    struct pf_ledger *ledger;
    uint64_t heap, mapped;
    pf_cache *caches;
} pf_budget;

typedef struct pf_peaks {
    uint64_t limit, total; /* the latter is the peak of the sum */
    uint64_t heap[PF_CONSUMERS], mapped[PF_CONSUMERS];
} pf_peaks;

typedef struct pf_ledger {
    struct pf_ledger *parent; /* NULL in a handle's */
    uint64_t limit;           /* 0: none */
    uint64_t heap;            /* of all its budgets */
    uint32_t pinned, evicted; /* sets of consumers, as are the next two */
    uint32_t always_spills;   /* for tests */
    uint32_t lacks_file;      /* an arena needed one, which exceeded the limit or could not be made */
    pf_consumer denied;       /* the last arena that could not grow, */
    uint64_t denied_bytes;    /* and by how much */
    pf_peaks *peaks;          /* NULL: they are not recorded */
    pf_budget budgets[PF_CONSUMERS];
} pf_ledger;

const char *pf_consumer_name(pf_consumer consumer); /* a JSON key */
/* The most heap that it gets under this limit (0: none) and the bound of the process. */
uint64_t pf_consumer_ceiling(pf_consumer consumer, uint64_t limit);

/* ---- ledgers ---- */

/* For a zeroed ledger, which must not move afterwards. It owns nothing. */
void pf_ledger_init(pf_ledger *ledger, pf_ledger *parent);
/* Starts a statement, and evicts what earlier ones have left beyond its limit. */
void pf_ledger_begin(pf_ledger *ledger, uint64_t limit);
/* Records the peaks from now on, in zeroed `peaks`; NULL stops that. */
void pf_ledger_record(pf_ledger *ledger, pf_peaks *peaks);
/* Sets the statement that the calling thread works for, or NULL, and returns the previous one. The handle's caches grow
 * under its limit. */
pf_ledger *pf_ledger_enter(pf_ledger *ledger);
pf_ledger *pf_ledger_current(void);
uint64_t pf_ledger_held(const pf_ledger *ledger, pf_consumer consumer); /* heap, with the parent's */
/* Evicts caches until so many more bytes fit, and returns whether they do. */
bool pf_ledger_make_room(pf_ledger *ledger, uint64_t bytes);
/* Evicts caches until the optional consumers hold at most `kept` bytes. False if it freed nothing. */
bool pf_ledger_evict(pf_ledger *ledger, uint64_t kept);

/* ---- budgets ---- */

/* Do so many more bytes fit both under its ceiling and into the statement? */
bool pf_budget_has_room(const pf_budget *budget, uint64_t bytes);
uint64_t pf_budget_ceiling(const pf_budget *budget);
/* These count heap that the caller allocates and frees, with or without room. */
void pf_budget_reserve(pf_budget *budget, uint64_t bytes);
void pf_budget_release(pf_budget *budget, uint64_t bytes);
/* For memory that is measured from time to time: `*counted` is the last measurement. */
void pf_budget_update(pf_budget *budget, uint64_t *counted, uint64_t bytes);
/* Counts a temporary file that the caller has mapped. */
void pf_budget_count_file(pf_budget *budget, uint64_t bytes);

/* Each does nothing if it is repeated. */
void pf_cache_register(pf_cache *cache, pf_budget *budget, void (*evict)(void *context), void *context);
void pf_cache_unregister(pf_cache *cache);

/* ---- extents: arrays of a fixed size, on the heap or in a mapped temporary file ---- */

typedef struct pf_extent {
    void *data; /* NULL: there is none */
    size_t bytes;
    bool mapped;
} pf_extent;

/* Zeroed bytes for an optional consumer: on the heap if there is room, else in a file, and failing that on the heap up to
 * its ceiling. */
pf_extent pf_extent_take(pf_budget *budget, size_t bytes);
/* The same in one given place, with or without room. */
pf_extent pf_extent_allocate(pf_budget *budget, size_t bytes);
pf_extent pf_extent_map(pf_budget *budget, size_t bytes);
/* Moves it to a file, which changes its address. False if it is too small for one, or none can be made. */
bool pf_extent_spill(pf_budget *budget, pf_extent *extent);
void pf_extent_free(pf_budget *budget, pf_extent *extent);

/* ---- for arenas ---- */

bool pf_budget_spills(const pf_budget *budget);
/* A file of `bytes` plus `spare` if the next block belongs in one. It may evict caches instead. */
pf_extent pf_budget_map_block(pf_budget *budget, size_t bytes, size_t spare);
/* A block of the heap, which is not zeroed. It may evict caches. */
pf_extent pf_budget_allocate_block(pf_budget *budget, size_t bytes);
void pf_budget_note_denial(pf_budget *budget, size_t bytes);

#endif
