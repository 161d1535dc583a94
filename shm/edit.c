/*
 * Rolls back the edit of a process that died holding a latch (see shm/edit.h).
 */
#include "shm/edit.h"

bool shm_edit_undo(shm_intent *intent, void *base, size_t length)
{
    uint32_t saved = (uint32_t)intent->phase;
    if (saved > SHM_EDIT_WORDS)
        return false;
    for (uint32_t i = saved; i-- > 0;) {
        uint64_t offset = intent->words[i].offset;
        if (offset % sizeof(shm_word) != 0 || length < sizeof(shm_word) || offset > length - sizeof(shm_word))
            return false;
        shm_word *word = (shm_word *)(void *)((uint8_t *)base + offset);
        *word = intent->words[i].before;
    }
    intent->phase = 0;
    return true;
}
