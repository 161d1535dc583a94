/*
 * The user's directories on a simulated disk with NTFS's rules, below the real platform/files/ntfs_tree.c.
 *
 * A cloud folder is a reparse point only for a thread that has asked to see placeholders. A virus scanner is another actor
 * with an open file, which it closes at a time of the simulated clock; until then the disk refuses to rename its directory.
 */
#ifndef TESTS_SIMDISK_SIM_TREE_H
#define TESTS_SIMDISK_SIM_TREE_H

#include "platform/files/ntfs_tree.h"
#include "tests/simdisk/sim.h"

typedef struct pf_sim_desktop {
    pf_volume *actor;         /* paths are relative to its root */
    const char *cloud_folder; /* or NULL */
    int placeholder_mode;
    pf_file *scanned; /* or NULL */
    int64_t scan_ends_ns;
} pf_sim_desktop;

/* Valid until the next call. */
const pf_ntfs_tree *pf_sim_tree(pf_sim_desktop *desktop);

#endif
