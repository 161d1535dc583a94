/*
 * Free disk space, for work that can be omitted. It is a hint, and UINT64_MAX if the filesystem does not report it.
 */
#ifndef PLATFORM_VOLUME_FREE_SPACE_H
#define PLATFORM_VOLUME_FREE_SPACE_H

#include "platform/volume/volume.h"

uint64_t pf_descriptor_free_bytes(int fd);
/* For an object store, that of its local cache. It is unknown on Windows. */
uint64_t pf_volume_free_bytes(pf_volume *volume);

#endif
