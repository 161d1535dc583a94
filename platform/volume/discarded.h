/*
 * A *discarded* file has been removed as far as its volume's user can tell, and waits in trash/ to be deleted. Only NTFS
 * leaves such files (volume_ntfs.c), but they travel with a graph. pf_remove of one answers LIVE_WRITER_CONTENTION while
 * it cannot be deleted, and NOT_FOUND if its deletion is already under way.
 */
#ifndef PLATFORM_VOLUME_DISCARDED_H
#define PLATFORM_VOLUME_DISCARDED_H

#include <string.h>

#define PF_DISCARDED_PREFIX "trash/discarded-"

static inline bool pf_is_discarded(const char *path)
{
    return strncmp(path, PF_DISCARDED_PREFIX, sizeof PF_DISCARDED_PREFIX - 1) == 0;
}

#endif
