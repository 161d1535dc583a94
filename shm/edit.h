/*
 * Edits: how the words under a latch are changed, so that a death in the middle leaves no trace.
 *
 * Beside each latch lies its intent record. An edit opens it with the operation's name, saves each word's value in it
 * before that word changes, and closes it with one store after the last change. While it is open, its values before are
 * what counts: undo puts them back, newest first, and then closes it. So the table is always in the state before the
 * edit or in the one after it, and undo can itself be cut off and run again: what it reads does not change while it
 * runs.
 *
 * One process at a time has an edit of a table, the holder of its latch. No allocation, no call that can fail.
 *
 * Every store is an atomic one that comes after all before it (release): compiler and processor keep their order, and a
 * process that is killed has made a prefix of them. None needs to be seen before a later load: whoever reads them has
 * got the latch, and taking and giving that back is a full barrier. The phase word says how many saved words count; it
 * moves on only after the pair that it newly counts is complete.
 */
#ifndef SHM_EDIT_H
#define SHM_EDIT_H

#include "platform/check.h"
#include "shm/layout.h"

typedef enum shm_operation { /* for whoever looks at a region */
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
    uint64_t phase; /* as in the intent: the operation above bit 32, the number of saved words below */
} shm_edit;

static inline void shm_put(shm_word *word, uint64_t value)
{
    atomic_store_explicit(word, value, memory_order_release);
}

static inline void shm_edit_begin(shm_edit *edit, shm_intent *intent, void *base, shm_operation operation)
{
    PF_ASSERT(intent->phase == 0);
    *edit = (shm_edit){.intent = intent, .base = base, .phase = (uint64_t)operation << 32};
    shm_put(&intent->phase, edit->phase);
}

/* Saves the word's value and stores the new one; a word that has it already costs nothing. */
static inline void shm_set(shm_edit *edit, shm_word *word, uint64_t value)
{
    uint64_t before = atomic_load_explicit(word, memory_order_relaxed);
    if (before == value)
        return;
    shm_intent *intent = edit->intent;
    uint32_t saved = (uint32_t)edit->phase;
    PF_ALWAYS(saved < SHM_EDIT_WORDS);
    shm_put(&intent->words[saved].offset, (uintptr_t)word - (uintptr_t)edit->base);
    shm_put(&intent->words[saved].before, before);
    shm_put(&intent->phase, ++edit->phase);
    shm_put(word, value);
}

static inline void shm_edit_commit(shm_edit *edit)
{
    shm_put(&edit->intent->phase, 0);
}

/* Puts an open edit back; `length` bounds the table from `base`. False when the record makes no sense. */
bool shm_edit_undo(shm_intent *intent, void *base, size_t length);

#endif
