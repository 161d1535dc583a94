/* See host/disk/ancestry.h. Unless its depth is 0, an id ends with a marker and one byte for the depth. */
#include "host/disk/ancestry.h"
#include "host/disk/entry.h"
#include "ops/op.h"
#include "store/graph/graph.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LOCK_MS 5000

static const uint8_t marker[] = {'c', 'o', 'p', 'y'};
enum { DEPTH_AT = sizeof(pf_id) - 1, MARKER_AT = DEPTH_AT - sizeof marker };

unsigned host_entry_depth(const char *id)
{
    pf_id parsed;
    bool marked = pf_id_parse(id, &parsed) && memcmp(parsed.bytes + MARKER_AT, marker, sizeof marker) == 0;
    return marked ? parsed.bytes[DEPTH_AT] : 0;
}

void host_entry_derive(char id[PF_ID_TEXT], const char *name, unsigned depth)
{
    char text[PF_ID_TEXT + 256];
    (void)snprintf(text, sizeof text, "%s/%s", id, name);
    pf_id next = op_id_of_text(text);
    if (depth > 0) {
        memcpy(next.bytes + MARKER_AT, marker, sizeof marker);
        next.bytes[DEPTH_AT] = (uint8_t)(depth < UINT8_MAX ? depth : UINT8_MAX);
    }
    pf_id_text(&next, id);
}

/* op_id_of_text makes UUIDs of version 8. */
static bool may_be_derived(const pf_id *id)
{
    return id->bytes[6] >> 4 == 8;
}

void host_entry_read_graph_id(const char *directory, const char *id, pf_id *ret_graph_id)
{
    char *path = NULL;
    pf_volume *volume = NULL;
    st_write_mode mode;
    pf_id graph_id;
    if (pf_id_parse(id, &graph_id) && !may_be_derived(&graph_id))
        *ret_graph_id = graph_id;
    if (asprintf(&path, "%s/%s", directory, id) < 0)
        return;
    if (pf_volume_open(path, PF_READ, &volume, NULL) == SLUICE_OK &&
        st_graph_info_of(volume, &graph_id, &mode, NULL) == SLUICE_OK)
        *ret_graph_id = graph_id;
    pf_volume_close(volume);
    free(path);
}

static uint64_t lock_byte_of(const pf_id *graph_id)
{
    return 1 + (pf_xxh64_of(graph_id->bytes, sizeof graph_id->bytes) >> 2);
}

/* An entry whose graph id is unknown may be anybody's relative. It locks the byte of the nil id, which all others share. */
sluice_status host_relatives_lock(const char *directory, pf_volume *catalog, const char *id, pf_file **ret_lock,
                                  sluice_error *err)
{
    pf_id graph_id = {0};
    bool has_backups = false;
    PF_TRY(pf_is_there(catalog, HOST_BACKUP_LOCK, &has_backups, err));
    if (!has_backups)
        return SLUICE_OK;
    host_entry_read_graph_id(directory, id, &graph_id);
    PF_TRY(pf_open(catalog, HOST_BACKUP_LOCK, PF_WRITE, ret_lock, err));
    const pf_deadline deadline = pf_deadline_in_ms(LOCK_MS);
    const bool is_known = !pf_id_is_nil(&graph_id);
    sluice_status status =
        pf_lock(*ret_lock, lock_byte_of(&(pf_id){0}), 1, is_known ? PF_LOCK_SHARED : PF_LOCK_EXCLUSIVE, deadline, err);
    if (status == SLUICE_OK && is_known)
        status = pf_lock(*ret_lock, lock_byte_of(&graph_id), 1, PF_LOCK_EXCLUSIVE, deadline, err);
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    pf_fail(err, SLUICE_WRITER_BUSY, "a restored copy of the graph, or its original, is being changed");
    pf_hint(err, "nothing was stored; repeat the request");
    return SLUICE_WRITER_BUSY;
}
