/* See host/disk/space.h. */
#include "host/disk/space.h"
#include "host/disk/pending.h"
#include "host/disk/spares.h"
#include "platform/s3/s3.h"

#define FULL_BYTES (UINT64_C(64) << 20) /* a disk with less is full, */
#define FULL_SHARE 10u                  /* unless that is more than a tenth of it */

bool host_disk_is_full(pf_disk_space disk)
{
    return disk.free_bytes < FULL_BYTES && disk.free_bytes < disk.size_bytes / FULL_SHARE;
}

static double free_share(pf_disk_space disk)
{
    return (double)disk.free_bytes / (double)disk.size_bytes;
}

static void keep_fullest(pf_disk_space *fullest, const char *path)
{
    const pf_disk_space disk = path && !pf_is_s3_url(path) ? pf_disk_space_at(path) : (pf_disk_space){0};
    if (disk.size_bytes == 0 || host_disk_is_full(*fullest))
        return;
    if (fullest->size_bytes == 0 || host_disk_is_full(disk) || free_share(disk) < free_share(*fullest))
        *fullest = disk;
}

static void measure_disks(host_server *host)
{
    host_space *space = &host->space;
    pf_disk_space disk = {0};
    keep_fullest(&disk, host->config.directory);
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!graph->created)
            keep_fullest(&disk, graph->config.path);
    if (host_disk_is_full(disk) != space->is_full) {
        host_log(space->is_full ? "info" : "error", space->is_full ? "disk-recovered" : "disk-full", "free_bytes=%llu",
                 (unsigned long long)disk.free_bytes);
        space->refill_ns = 0;
    }
    space->is_full = host_disk_is_full(disk);
    space->free_bytes = disk.free_bytes;
    space->size_bytes = disk.size_bytes;
    space->measure_ns = pf_deadline_in_ms(HOST_TICK_MS + (int64_t)host->graph_count).monotonic_ns;
}

void host_space_tick(host_server *host, int64_t now)
{
    host_space *space = &host->space;
    if (now >= space->measure_ns && !host_is_guest(host))
        measure_disks(host);
    if (pf_schedule_at(now) < space->refill_ns || !host->catalog || host->catalog_lost)
        return;
    sluice_status status = host_spares_refill(host->catalog, NULL);
    if (status == SLUICE_OK && (host->config.backup.lag_ms || host->role != HOST_PRIMARY))
        status = host_pending_prepare(host->catalog, NULL);
    if (status != SLUICE_OK && !space->lacks_spares)
        host_log("warn", "spares-not-kept", "code=%s", sluice_status_name(status));
    space->lacks_spares = status != SLUICE_OK;
    space->refill_ns = pf_schedule_ns() + HOST_REFILL_NS;
}
