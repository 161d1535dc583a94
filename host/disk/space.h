/*
 * Watches the free space of the disks that hold the host's directory and its listed graphs, and keeps the spare files ready.
 */
#ifndef HOST_DISK_SPACE_H
#define HOST_DISK_SPACE_H

#include "host/base/host.h"
#include "platform/volume/full_disk.h"

bool host_disk_is_full(pf_disk_space disk);
void host_space_tick(host_server *host, int64_t now); /* updates host->space */

#endif
