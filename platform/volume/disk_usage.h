/*
 * Bytes of disk below a directory. Links and mounts are not followed, and what vanishes meanwhile does not count.
 */
#ifndef PLATFORM_VOLUME_DISK_USAGE_H
#define PLATFORM_VOLUME_DISK_USAGE_H

#include <stdint.h>

uint64_t pf_folder_bytes(const char *path);
/* As a quota counts them: without duplicates (duplicates.h), up to as many bytes as the quota has. */
uint64_t pf_folder_charge(const char *path, uint64_t quota, uint64_t *ret_exempt);
/* The same of the entries that `counts` accepts. It gets each one's path below the directory. */
typedef bool pf_usage_filter(const void *context, const char *path);
uint64_t pf_folder_charge_if(const char *path, uint64_t quota, pf_usage_filter *counts, const void *context);

/* The same in steps, for a process that must stay responsive. */
typedef struct pf_usage_walk pf_usage_walk;
pf_usage_walk *pf_usage_open(const char *path); /* NULL: the directory cannot be read */
/* Before the first step; otherwise the walk counts duplicates too. NULL allowed. */
void pf_usage_omit_duplicates(pf_usage_walk *walk, uint64_t most);
/* Examines at most *budget entries and subtracts them. True when the walk is complete. */
bool pf_usage_step(pf_usage_walk *walk, uint64_t *budget);
uint64_t pf_usage_total(const pf_usage_walk *walk); /* so far, with the duplicates; NULL allowed */
uint64_t pf_usage_close(pf_usage_walk *walk);       /* returns the bytes found; NULL allowed */

/* From now on this process does not count a top-level entry of this name, which must stay valid; NULL: it counts all. */
void pf_usage_exclude(const char *name);

/* In the name of a file that a write uses in place of memory, and that goes with its attempt. */
#define PF_TRANSIENT ".transient"
/* From now on this process omits up to so many bytes of such files from what a quota counts. */
void pf_usage_omit_transient(uint64_t most);

/* Copies of a load's inputs in its attempt, which a load from a plain file does not need. */
#define PF_INPUT_COPY   "input"  /* begins the name of a job's copy, such as that of a pipe */
#define PF_INPUT_STORED ".input" /* ends the name of a copy that a part has stored for its load's commit */
/* Likewise for the first kind, or for both. */
void pf_usage_omit_copies(uint64_t most, bool stored_too);

#endif
