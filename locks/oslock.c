/*
 * Byte-range locks of one lock file, counted per handle (see locks/oslock.h).
 *
 * The kernel's lock is taken with a byte's first hold and released with its last. A shared hold is never upgraded,
 * since two processes that both upgrade would deadlock.
 *
 * Waiters poll, and the byte's *turnstile* makes that fair. An exclusive waiter holds the turnstile while it waits, so
 * neither new shared holders nor a holder that returns at once can overtake it. An exclusive try-lock (one whose
 * deadline has passed) does not wait, and needs no turnstile.
 *
 * Crash rule: nothing needs repair, since the kernel releases the locks of an open file description with its last
 * descriptor. That happens up to 0.1 ms after it releases the process's robust mutexes. So a process that learns of a
 * death from a latch must wait for a file lock with a deadline, and not try it only once.
 */
#include "locks/oslock.h"
#include "locks/held.h"
#include "locks/line.h"
#include "locks/order.h"
#include "locks/region.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/volume/full_disk.h"
#include "platform/volume/parking.h"
#include "platform/volume/region.h"
#include <stdlib.h>
#include <string.h>

typedef enum file_kind { OF_BRANCH, OF_CONTROL, OF_GRAPH, OF_OTHER } file_kind;

typedef struct hold {
    uint64_t byte;
    pf_lock_mode mode;
    uint32_t count; /* 0: released, but the unlock failed (see release_kernel_lock) */
} hold;

struct lk_lockfile {
    pf_volume *volume; /* the actor in the lock order */
    pf_file *file;
    file_kind kind;
    uint64_t incarnation; /* of a branch's file, else 0 */
    hold *holds;
    uint32_t count;
    uint32_t capacity;
    char path[64];      /* empty if the path is too long */
    bool reused;        /* and not locked since, so the path may name another file by now */
    bool no_waiter;     /* the last test found all turnstiles free, and nothing was released since */
    bool calm;          /* see lk_was_calm */
    bool has_region;    /* it was found to have one */
    uint64_t last_word; /* that it has stored there; these count on from a random start. 0: none */
};

/* The byte's rank in the lock order. False if it is outside the order. */
static bool rank_of(const lk_lockfile *lockfile, uint64_t byte, lk_rank *ret_rank, uint64_t *ret_detail)
{
    static const lk_rank branch[] = {[LK_BYTE_SCHEMA] = LK_RANK_SCHEMA_GATE,
                                     [LK_BYTE_BRANCH] = LK_RANK_BRANCH_GATE,
                                     [LK_BYTE_PUBLISH] = LK_RANK_PUBLISH,
                                     [LK_BYTE_ADMISSION] = LK_RANK_ADMISSION};
    static const lk_rank graph[] = {[LK_GRAPH_REFS] = LK_RANK_REFS, [LK_GRAPH_RECLAIM] = LK_RANK_RECLAIM};
    *ret_detail = lockfile->incarnation;
    switch (lockfile->kind) {
    case OF_BRANCH:
        if (byte >= LK_LINE && byte < LK_FOLDER) /* lk_line_take checks the awaited byte instead */
            return false;
        if (byte >= LK_FOLDER) {
            *ret_rank = LK_RANK_COMPACTION;
            *ret_detail = byte == LK_FOLDER ? UINT64_MAX : byte - LK_FOLDER; /* the turn comes after all tables */
            return true;
        }
        if (byte >= 64) {
            *ret_rank = LK_RANK_TABLE_GATE;
            *ret_detail = byte;
            return true;
        }
        if (byte >= sizeof branch / sizeof branch[0])
            return false;
        *ret_rank = branch[byte];
        return true;
    case OF_GRAPH:
        if (byte >= sizeof graph / sizeof graph[0])
            return false;
        *ret_rank = graph[byte];
        return true;
    case OF_CONTROL:
        *ret_rank = LK_RANK_CONTROL_PUBLISH;
        return byte == LK_BYTE_PUBLISH;
    case OF_OTHER:
        break;
    }
    return false;
}

static void order_wait(const lk_lockfile *lockfile, uint64_t byte)
{
    lk_rank rank;
    uint64_t detail;
    if (rank_of(lockfile, byte, &rank, &detail))
        lk_order_wait(lockfile->volume, rank, detail);
}

static void order_take(const lk_lockfile *lockfile, uint64_t byte)
{
    lk_rank rank;
    uint64_t detail;
    if (rank_of(lockfile, byte, &rank, &detail))
        lk_order_take(lockfile->volume, rank, detail);
}

static void order_drop(const lk_lockfile *lockfile, uint64_t byte)
{
    lk_rank rank;
    uint64_t detail;
    if (rank_of(lockfile, byte, &rank, &detail))
        lk_order_drop(lockfile->volume, rank, detail);
}

/* Only "branches/<incarnation>/locks", "control/locks" and "locks/graph" are in the lock order. */
static void classify(lk_lockfile *lockfile, const char *path)
{
    static const char branches[] = "branches/";
    lockfile->kind = OF_OTHER;
    if (strcmp(path, "locks/graph") == 0) {
        lockfile->kind = OF_GRAPH;
    } else if (strcmp(path, "control/locks") == 0) {
        lockfile->kind = OF_CONTROL;
    } else if (strncmp(path, branches, sizeof branches - 1) == 0) {
        lockfile->kind = OF_BRANCH;
        lockfile->incarnation = strtoull(path + sizeof branches - 1, NULL, 10);
    }
}

sluice_status lk_lockfile_open(pf_volume *volume, const char *path, lk_lockfile **ret_lockfile, sluice_error *err)
{
    lk_lockfile *lockfile = calloc(1, sizeof *lockfile);
    if (!lockfile)
        return pf_fail_memory(err);
    lockfile->volume = volume;
    if (strlen(path) < sizeof lockfile->path)
        memcpy(lockfile->path, path, strlen(path) + 1);
    classify(lockfile, path);
    sluice_status status = pf_open(volume, path, PF_WRITE, &lockfile->file, err);
    if (status != SLUICE_OK) {
        free(lockfile);
        return status;
    }
    *ret_lockfile = lockfile;
    return SLUICE_OK;
}

static void forget_holds(lk_lockfile *lockfile)
{
    for (uint32_t i = 0; i < lockfile->count; i++) {
        if (lockfile->holds[i].count > 0)
            order_drop(lockfile, lockfile->holds[i].byte);
    }
    lockfile->count = 0;
}

void lk_set_aside(lk_lockfile *lockfile)
{
    forget_holds(lockfile);
    pf_set_aside(lockfile->file);
}

void lk_lockfile_close(lk_lockfile *lockfile)
{
    if (!lockfile)
        return;
    forget_holds(lockfile);
    (void)pf_close(lockfile->file, NULL); /* nothing was written; closing releases every lock */
    free(lockfile->holds);
    free(lockfile);
}

bool lk_lockfile_reuse(lk_lockfile *lockfile, const char *path)
{
    if (!lockfile->path[0] || strcmp(lockfile->path, path) != 0)
        return false;
    lockfile->reused = true;
    return true;
}

static bool reopen(lk_lockfile *lockfile)
{
    pf_file *file = NULL;
    if (pf_open(lockfile->volume, lockfile->path, PF_WRITE, &file, NULL) != SLUICE_OK)
        return false;
    (void)pf_close(lockfile->file, NULL); /* it holds no lock */
    lockfile->file = file;
    lockfile->has_region = false;
    lk_forget_tests(lockfile);
    return true;
}

static hold *find(lk_lockfile *lockfile, uint64_t byte)
{
    for (uint32_t i = 0; i < lockfile->count; i++) {
        if (lockfile->holds[i].byte == byte)
            return &lockfile->holds[i];
    }
    return NULL;
}

/* Reserves an entry before the kernel's lock is taken, so that nothing can fail afterwards. */
static sluice_status make_room(lk_lockfile *lockfile, sluice_error *err)
{
    if (lockfile->count < lockfile->capacity)
        return SLUICE_OK;
    uint32_t capacity = lockfile->capacity ? lockfile->capacity * 2 : 8;
    hold *holds = realloc(lockfile->holds, capacity * sizeof *holds);
    if (!holds)
        return pf_fail_memory(err);
    lockfile->holds = holds;
    lockfile->capacity = capacity;
    return SLUICE_OK;
}

/* If the unlock fails, the hold stays listed with count 0, so that the list still matches the kernel's locks. The
 * next lk_take of the byte retries the unlock, and closing the file releases it in any case. */
static sluice_status release_kernel_lock(lk_lockfile *lockfile, hold *held, sluice_error *err)
{
    PF_ASSERT(held->count == 0);
    lk_forget_tests(lockfile);
    PF_TRY(pf_unlock(lockfile->file, held->byte, 1, err));
    *held = lockfile->holds[--lockfile->count];
    return SLUICE_OK;
}

/* ---- the region (locks/region.h) ---- */

static sluice_status store_new_word(lk_lockfile *lockfile, unsigned word, sluice_error *err)
{
    lockfile->last_word = lockfile->last_word ? lockfile->last_word + 1 : pf_random_u64();
    return pf_write(lockfile->file, word * sizeof(uint64_t), &lockfile->last_word, sizeof(uint64_t), err);
}

/* Does nothing unless the file has a region. */
static sluice_status change_word(lk_lockfile *lockfile, unsigned word, sluice_error *err)
{
    if (lockfile->kind == OF_BRANCH && !lockfile->has_region)
        PF_TRY(pf_file_has_region(lockfile->file, &lockfile->has_region, err));
    return lockfile->has_region ? store_new_word(lockfile, word, err) : SLUICE_OK;
}

/* A full copy-on-write disk may refuse even this write, which must not stop gc. Emptying the file ends all clearances too. It
 * raises no signal, because the mapping is read only under the publish lock, which the caller holds. */
static sluice_status change_word_or_remove(lk_lockfile *lockfile, unsigned word, sluice_error *err)
{
    if (change_word(lockfile, word, NULL) == SLUICE_OK)
        return SLUICE_OK;
    lockfile->has_region = false;
    return pf_truncate(lockfile->file, 0, err);
}

sluice_status lk_announce(lk_lockfile *lockfile, sluice_error *err)
{
    return change_word(lockfile, LK_NOTICE, err);
}

/* ---- taking a lock ---- */

/* Consecutive takes share one test, until a lock is released. */
static sluice_status test_turnstile(lk_lockfile *lockfile, uint64_t byte, bool *ret_free, sluice_error *err)
{
    *ret_free = lockfile->no_waiter;
    if (*ret_free)
        return SLUICE_OK;
    PF_TRY(pf_lock_is_free(lockfile->file, LK_TURNSTILE, INT64_MAX - LK_TURNSTILE, ret_free, err));
    if (!*ret_free)
        return pf_lock_is_free(lockfile->file, LK_TURNSTILE + byte, 1, ret_free, err);
    lockfile->no_waiter = true;
    return SLUICE_OK;
}

/* The fast path: if the byte has no waiter and no conflicting holder, takes it without passing the turnstile. A
 * process that starts to wait between the test and the lock is overtaken this once. */
static sluice_status take_free_lock(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode, bool *ret_taken,
                                    sluice_error *err)
{
    PF_ERROR(busy);
    bool no_waiter = false;
    *ret_taken = false;
    PF_TRY(test_turnstile(lockfile, byte, &no_waiter, err));
    if (!no_waiter)
        return SLUICE_OK;
    sluice_status status = pf_lock(lockfile->file, byte, 1, mode, PF_AT_ONCE, &busy);
    *ret_taken = status == SLUICE_OK;
    if (status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION)
        return SLUICE_OK;
    if (err)
        *err = busy;
    return status;
}

static sluice_status take_kernel_lock(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode, pf_deadline deadline,
                                      sluice_error *err)
{
    bool at_once = pf_deadline_passed(deadline);
    bool turnstile = mode == PF_LOCK_SHARED || !at_once;
    if (!at_once)
        order_wait(lockfile, byte);
    if (turnstile) {
        bool taken = false;
        PF_TRY(take_free_lock(lockfile, byte, mode, &taken, err));
        if (taken)
            return SLUICE_OK;
        lockfile->calm = false;
        PF_TRY(pf_lock(lockfile->file, LK_TURNSTILE + byte, 1, mode, deadline, err));
    }
    if (turnstile && mode == PF_LOCK_EXCLUSIVE) /* a writer with a clearance tests no turnstile */
        (void)lk_announce(lockfile, NULL);      /* after a failure it is overtaken until that expires */
    sluice_status status = pf_lock(lockfile->file, byte, 1, mode, deadline, err);
    if (turnstile) {
        sluice_status left = pf_unlock(lockfile->file, LK_TURNSTILE + byte, 1, status == SLUICE_OK ? err : NULL);
        if (status == SLUICE_OK && left != SLUICE_OK) {
            (void)pf_unlock(lockfile->file, byte, 1, NULL); /* the first error is the one to report */
            status = left;
        }
    }
    return status;
}

static void add_hold(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode)
{
    lockfile->reused = false;
    order_take(lockfile, byte);
    PF_ASSERT(lockfile->count < lockfile->capacity);
    lockfile->holds[lockfile->count++] = (hold){.byte = byte, .mode = mode, .count = 1};
}

static sluice_status take(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode, pf_deadline deadline,
                          sluice_error *err)
{
    PF_ASSERT(byte < LK_TURNSTILE);
    hold *held = find(lockfile, byte);
    if (held && held->count == 0) {
        PF_TRY(release_kernel_lock(lockfile, held, err));
        held = NULL;
    }
    if (held) {
        if (held->mode == PF_LOCK_SHARED && mode == PF_LOCK_EXCLUSIVE)
            return pf_fail(err, SLUICE_INTERNAL, "a lock that is held shared is never upgraded");
        held->count++;
        return SLUICE_OK;
    }
    PF_TRY(make_room(lockfile, err));
    sluice_status status = take_kernel_lock(lockfile, byte, mode, deadline, err);
    if (status == SLUICE_FENCED && lockfile->reused && reopen(lockfile)) {
        pf_error_clear(err);
        status = take_kernel_lock(lockfile, byte, mode, deadline, err);
    }
    PF_TRY(status);
    add_hold(lockfile, byte, mode);
    return SLUICE_OK;
}

sluice_status lk_take(lk_lockfile *lockfile, uint64_t byte, pf_lock_mode mode, pf_deadline deadline, sluice_error *err)
{
    PF_TRY(take(lockfile, byte, mode, deadline, err));
    if (byte != LK_BYTE_PUBLISH || PF_SABOTAGE(stamp_unchanged))
        return SLUICE_OK;
    const sluice_status status = change_word_or_remove(lockfile, LK_STAMP, err);
    if (status != SLUICE_OK)
        lk_release(lockfile, byte);
    return status;
}

sluice_status lk_take_publish_to_read(lk_lockfile *lockfile, pf_deadline deadline, sluice_error *err)
{
    return take(lockfile, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, deadline, err);
}

bool lk_take_publish_if_unchanged(lk_lockfile *lockfile, lk_region *seen)
{
    lk_region now;
    if (find(lockfile, LK_BYTE_PUBLISH) || make_room(lockfile, NULL) != SLUICE_OK ||
        !pf_try_lock_region(lockfile->file, LK_BYTE_PUBLISH, now.words, LK_REGION_WORDS))
        return false;
    add_hold(lockfile, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE);
    /* The stamp changes with each commit, so that no copy of the file can bring back a value that is still expected. */
    if (memcmp(&now, seen, sizeof now) == 0 && store_new_word(lockfile, LK_STAMP, NULL) == SLUICE_OK) {
        seen->words[LK_STAMP] = lockfile->last_word;
        return true;
    }
    lk_release(lockfile, LK_BYTE_PUBLISH);
    return false;
}

sluice_status lk_announce_and_drain(lk_lockfile *lockfile, pf_deadline deadline, sluice_error *err)
{
    const bool is_announced = lk_announce(lockfile, NULL) == SLUICE_OK; /* else it is tried again below */
    if (is_announced && !lockfile->has_region)
        return SLUICE_OK;
    PF_TRY(lk_take_publish_to_read(lockfile, deadline, err));
    const sluice_status status = is_announced ? SLUICE_OK : change_word_or_remove(lockfile, LK_NOTICE, err);
    lk_release(lockfile, LK_BYTE_PUBLISH);
    return status;
}

sluice_status lk_region_create(lk_lockfile *lockfile, sluice_error *err)
{
    PF_ASSERT(lockfile->kind == OF_BRANCH && !lk_holds(lockfile, LK_BYTE_ADMISSION));
    PF_TRY(take(lockfile, LK_BYTE_ADMISSION, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, err));
    const sluice_status status = pf_zero_fill(lockfile->file, PF_REGION_BYTES, err);
    lk_release(lockfile, LK_BYTE_ADMISSION);
    return status;
}

sluice_status lk_region_observe(lk_lockfile *lockfile, lk_region *ret_seen, sluice_error *err)
{
    PF_ASSERT(lk_holds(lockfile, LK_BYTE_PUBLISH));
    PF_TRY(pf_file_has_region(lockfile->file, &lockfile->has_region, err)); /* it may have been truncated */
    if (!lockfile->has_region)
        return pf_fail(err, SLUICE_NOT_FOUND, "the lock file has no region");
    PF_TRY(store_new_word(lockfile, LK_STAMP, err)); /* a new region has only zeros */
    return pf_read_exact(lockfile->file, 0, ret_seen, sizeof *ret_seen, err);
}

/* ---- tests and releases ---- */

bool lk_is_unattended(lk_lockfile *lockfile)
{
    static_assert(LK_BYTE_SCHEMA == 0 && LK_BYTE_BRANCH == 1, "one range covers both gates");
    const uint64_t first_table = LK_BYTE_GUESTS + 1;
    bool has_free_gates = false, has_free_rest = false;
    return lk_is_free(lockfile, LK_BYTE_SCHEMA, 2, &has_free_gates, NULL) == SLUICE_OK && has_free_gates &&
           lk_is_free(lockfile, first_table, INT64_MAX - first_table, &has_free_rest, NULL) == SLUICE_OK &&
           has_free_rest;
}

bool lk_try_range(lk_lockfile *lockfile, uint64_t first, uint64_t count)
{
    bool no_waiter = false;
    PF_ASSERT(first < LK_TURNSTILE && count < LK_TURNSTILE - first);
    return pf_lock_is_free(lockfile->file, LK_TURNSTILE + first, count, &no_waiter, NULL) == SLUICE_OK && no_waiter &&
           pf_lock(lockfile->file, first, count, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) == SLUICE_OK;
}

void lk_forget_tests(lk_lockfile *lockfile)
{
    lockfile->no_waiter = lockfile->calm = false;
}

bool lk_is_calm(lk_lockfile *lockfile)
{
    static_assert(LK_RESERVATIONS < LK_FOLDER && LK_FOLDER < LK_TURNSTILE, "one range covers them all");
    bool vacant = false;
    const sluice_status status =
        pf_lock_is_free(lockfile->file, LK_RESERVATIONS, INT64_MAX - LK_RESERVATIONS, &vacant, NULL);
    lockfile->no_waiter = lockfile->calm = status == SLUICE_OK && vacant;
    return lockfile->calm;
}

bool lk_was_calm(const lk_lockfile *lockfile)
{
    return lockfile->calm;
}

sluice_status lk_is_free(lk_lockfile *lockfile, uint64_t first, uint64_t count, bool *ret_free, sluice_error *err)
{
    return pf_lock_is_free(lockfile->file, first, count, ret_free, err);
}

void lk_while_waiting(lk_lockfile *lockfile, pf_waiting_fn *work, void *context)
{
    pf_lock_while_waiting(lockfile->file, work, context);
}

void lk_will_wait(const lk_lockfile *lockfile, uint64_t byte)
{
    order_wait(lockfile, byte);
}

bool lk_holds(lk_lockfile *lockfile, uint64_t byte)
{
    const hold *held = find(lockfile, byte);
    return held && held->count > 0;
}

void lk_release(lk_lockfile *lockfile, uint64_t byte)
{
    hold *held = find(lockfile, byte);
    PF_ALWAYS(held && held->count > 0);
    if (--held->count > 0)
        return;
    order_drop(lockfile, byte);
    (void)release_kernel_lock(lockfile, held, NULL); /* on failure the hold stays listed */
}

bool lk_lockfile_clear(lk_lockfile *lockfile)
{
    lk_forget_tests(lockfile);
    for (uint32_t i = lockfile->count; i-- > 0;) {
        hold *held = &lockfile->holds[i];
        if (held->count > 0)
            order_drop(lockfile, held->byte);
        held->count = 0;
    }
    if (lockfile->count > 0 && pf_unlock(lockfile->file, 0, LK_TURNSTILE, NULL) == SLUICE_OK)
        lockfile->count = 0; /* else they stay listed */
    return lockfile->count == 0;
}
