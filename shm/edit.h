/*
 * The undo log. It makes each update of a latched table atomic, even if the process is killed in the middle.
 *
 * Each latch has one undo log (shm_intent, which is unrelated to a write's intent on disk). An edit opens the log,
 * saves each word's old value there before it changes the word, and closes the log with one store. If a process dies
 * while the log is open, the latch's next holder restores the saved values, newest first, and closes the log. So a
 * holder always finds the table as it was before an edit or after it.
 *
 * Invariants:
 *   1. Only the latch's holder edits the table, one edit at a time. It closes the log before it releases the latch.
 *   2. An edit neither allocates nor makes a call that can fail.
 *   3. The log's `phase` counts an entry only once that is complete, and the word changes only after that.
 *   4. Undoing does not change the entries that it reads, so it can itself be killed and repeated.
 *
 * Memory order: every store is an atomic release store. Compiler and processor keep their order, so a killed process
 * has made a prefix of them. No store needs ordering before a later load, because readers hold the latch, and taking or
 * releasing it is a full barrier.
 */
#ifndef SHM_EDIT_H
#define SHM_EDIT_H

#include "platform/check.h"
#include "shm/layout.h"

typedef enum shm_operation { /* recorded only as an aid to debugging */
                             SHM_OP_TAKE = 1,
                             SHM_OP_FINISH,
                             SHM_OP_RUN,
                             SHM_OP_JOB,
                             SHM_OP_DEATH,
                             SHM_OP_GATE_ENTER,
                             SHM_OP_GATE_LEAVE,
                             SHM_OP_GATE_SETTLE,
                             SHM_OP_GATE_PASS
} shm_operation;

typedef struct shm_edit {
    shm_intent *intent;
    uint8_t *base;  /* of the table */
    uint64_t phase; /* a copy of intent->phase */
} shm_edit;

static inline void shm_put(shm_word *word, uint64_t value)
{
    atomic_store_explicit(word, value, memory_order_release);
}

static inline void shm_edit_begin(shm_edit *edit, shm_intent *intent, void *base, shm_operation operation)
{
    PF_ASSERT(intent->phase == 0); /* even after a death, since taking the latch has run the repair */
    *edit = (shm_edit){.intent = intent, .base = base, .phase = (uint64_t)operation << 32};
    shm_put(&intent->phase, edit->phase);
}

/* Logs the word's old value, and stores the new one. An unchanged word uses no entry of the log. */
static inline void shm_set(shm_edit *edit, shm_word *word, uint64_t value)
{
    uint64_t before = atomic_load_explicit(word, memory_order_relaxed);
    if (before == value)
        return;
    shm_intent *intent = edit->intent;
    uint32_t saved = (uint32_t)edit->phase;
    PF_ASSERT(intent->phase == edit->phase && (uintptr_t)word >= (uintptr_t)edit->base);
    PF_ALWAYS(saved < SHM_EDIT_WORDS);
    shm_put(&intent->words[saved].offset, (uintptr_t)word - (uintptr_t)edit->base);
    shm_put(&intent->words[saved].before, before);
    shm_put(&intent->phase, ++edit->phase);
    shm_put(word, value);
}

static inline void shm_edit_commit(shm_edit *edit)
{
    PF_ASSERT(edit->intent->phase == edit->phase);
    shm_put(&edit->intent->phase, 0);
}

/* Rolls back the open edit, if any. The table has `length` bytes from `base`. False if the log is corrupt. */
bool shm_edit_undo(shm_intent *intent, void *base, size_t length);

#endif
