/*
 * The content of a graph's entry (host/disk/entry.h): {"format", "name", "settings"}.
 *
 * An entry is written in the newest format. One of an earlier format keeps its text until it changes, because a hash of that
 * text is in its revision (host/backup/revision.c).
 */
#ifndef HOST_DISK_DOCUMENT_H
#define HOST_DISK_DOCUMENT_H

#include "host/base/config.h"
#include "platform/ids.h"
#include "platform/volume/volume.h"

typedef struct host_document {
    st_tree *tree;
    const st_node *settings;  /* of `tree`; NULL: none */
    host_graph_config config; /* without a path */
} host_document;

/* Appends an entry whose settings are `settings` after the JSON merge patch (RFC 7396) `patch`. Either may be NULL. */
sluice_status host_document_encode(const char *name, const st_node *settings, const st_node *patch, pf_buffer *entry,
                                   sluice_error *err);
/* The same for the settings of a document, and the text of a patch that the host has made. */
sluice_status host_document_patch(const host_document *document, const char *name, const pf_buffer *patch,
                                  pf_buffer *entry, sluice_error *err);
/* Both check the entry, and the caller frees *ret_document, also on failure. `file` names the text in messages;
 * it is NULL for a request. */
sluice_status host_document_parse(const char *file, const pf_buffer *text, host_document *ret_document,
                                  sluice_error *err);
/* `suffix`: of the entry's file; NULL for that of a graph that exists. */
sluice_status host_document_read(pf_volume *catalog, const char *id, const char *suffix, host_document *ret_document,
                                 sluice_error *err);
void host_document_free(host_document *document); /* safe on a zeroed one */

pf_id host_listed_key(const char *name); /* in a backup, of a graph that the configuration lists */

#endif
