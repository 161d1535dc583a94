/* See free_space.h. */
#include "platform/volume/free_space.h"
#ifdef _WIN32
#include "platform/windows/posix.h"
#else
#include "platform/volume/volume_posix.h"
#include <sys/vfs.h>
#endif

uint64_t pf_descriptor_free_bytes(int fd)
{
#ifdef _WIN32
    return win_free_bytes(fd);
#else
    struct statfs disk;
    return fstatfs(fd, &disk) != 0 || disk.f_blocks == 0 ? UINT64_MAX : disk.f_bavail * (uint64_t)disk.f_bsize;
#endif
}

uint64_t pf_volume_free_bytes(pf_volume *volume)
{
#ifdef _WIN32
    (void)volume;
    return UINT64_MAX;
#else
    pf_volume *local = volume->local ? volume->local : volume;
    return local->ops == &pf_posix_ops ? pf_descriptor_free_bytes(pf_posix_of(local)->root) : UINT64_MAX;
#endif
}
