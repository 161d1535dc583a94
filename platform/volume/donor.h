/*
 * Spares the copier of a volume the files that a local directory, the donor, already has. They are read from the donor,
 * and reach the destination as hard links.
 *
 * A volume normally refuses a file with several links, since a write would change another graph too. A root that has the
 * file PF_LINKS_FILE permits reading such files. Writing them is always refused.
 */
#ifndef PLATFORM_VOLUME_DONOR_H
#define PLATFORM_VOLUME_DONOR_H

#include "platform/volume/volume.h"

#define PF_LINKS_FILE "hard-links"

typedef struct pf_donor {
    pf_volume *volume;
    void *context;
    /* Is the donor's file of this path immutable, and the same as the source's? */
    bool (*has)(void *context, const char *path);
    /* Called before each link. It must make both the donor and `to` permit links. */
    sluice_status (*prepare)(void *context, pf_volume *to, sluice_error *err);
} pf_donor;

/* From now on, pf_open of `source` returns the donor's files. Its volume must stay open while they are. NULL: no donor. */
void pf_volume_set_donor(pf_volume *source, const pf_donor *donor);
/* Links the donor's file into `to`, under the same path; the caller syncs that directory. Unless *ret_linked, the caller
 * must copy the file: no donor has it, or the filesystem cannot link it. */
sluice_status pf_link_from_donor(pf_volume *source, const char *path, pf_volume *to, bool *ret_linked,
                                 sluice_error *err);

#endif
