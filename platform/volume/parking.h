/*
 * Open files without descriptors.
 *
 * A *parked* file has closed its descriptor, and opens its path again when it is next used. A volume keeps descriptors
 * for the PF_UNPARKED_MAX parkable files that were used last. Using a parked file fails with NOT_FOUND if it has been
 * removed, and with FENCED if it has been replaced.
 *
 * A file that is *set aside* has closed its descriptor too, but keeps its locks.
 *
 * Volumes whose files have no descriptors ignore both.
 */
#ifndef PLATFORM_VOLUME_PARKING_H
#define PLATFORM_VOLUME_PARKING_H

#include "platform/volume/volume.h"

#define PF_UNPARKED_MAX 48u

typedef enum pf_parking {
    PF_PARK_NEVER,
    PF_PARK_SYNCED, /* not between a write and its sync: a new descriptor might miss a write-back error */
    PF_PARK_ALWAYS  /* for a file whose writes may be lost */
} pf_parking;

/* The file must never be locked. */
void pf_allow_parking(pf_file *file, pf_parking when);
/* Reopens the file if it is parked. Every other call on the file does that by itself. */
sluice_status pf_unpark(pf_file *file, sluice_error *err);
/* Parks all that can be parked. */
void pf_volume_park(pf_volume *volume);

/* For a holder of any number of locks. Afterwards the file can only be closed, which releases its locks, as the death of
 * the process does. It keeps its descriptor if the volume has few open files or the filesystem needs it for locks. */
void pf_set_aside(pf_file *file);

/* The soft limit of the process. */
uint64_t pf_descriptor_limit(void);

#endif
