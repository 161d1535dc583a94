/*
 * The durable steps that create and remove a graph in a host's "directory" (host/catalog/catalog.c).
 *
 * Each graph is named there by its random id, so no path holds a client's text:
 *
 *   ID/        the graph
 *   ID.new     its entry while it is created      garbage after a crash
 *   ID.json    its entry: name and settings       the graph exists
 *   ID.gone    its entry while it is removed      garbage after a crash
 *
 * Creating syncs ID.new, makes the graph, and commits by renaming the entry to ID.json. Removing commits by renaming it
 * to ID.gone, then deletes the graph, and the entry last. So only a directory with a garbage entry is ever deleted.
 *
 * Both can be repeated from any point. Whatever they return, the presence of ID.json decides the outcome.
 */
#ifndef HOST_CATALOG_ENTRY_H
#define HOST_CATALOG_ENTRY_H

#include "platform/buffer.h"
#include "platform/volume/volume.h"

/* Creates the directory ID/ with a durable graph in it. */
typedef sluice_status host_init_fn(const void *context, sluice_error *err);

sluice_status host_entry_create(pf_volume *catalog, const char *id, const pf_buffer *entry, host_init_fn *init,
                                const void *context, sluice_error *err);
/* Also deletes the garbage of a creation or removal that crashed. */
sluice_status host_entry_remove(pf_volume *catalog, const char *id, sluice_error *err);

#endif
